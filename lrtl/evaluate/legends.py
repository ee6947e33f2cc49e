"""The heading of each kind of table, and the meaning of its columns, for the table's page."""

from collections.abc import Iterable
from pathlib import Path

from lrtl.evaluate.layouts import TITLES
from lrtl.figures.pages import Legend
from lrtl.published.contents import read_paper
from lrtl.settings.labels import OF_ALL
from lrtl.settings.resolve import AS_PAPER

PAPERS = ("lrtl", "gwm", "ar")
RELEASED = "on the frames that the authors' code counts"
NAMES = {
    "experiment": "The method: an experiment of the config, or a method in a paper.",
    "dataset": "The dataset that was scored.",
    "sequence": "The video.",
    "network": "The architecture of the network.",
    "source": '"measured" for a result of this project, or else the table of a paper.',
    "seeds": "The number of runs that are averaged.",
    "sequences": "The number of videos that were scored.",
    "frames": "The number of frames that were scored.",
    "note": "How the row differs from the others, or from the benchmark.",
}
REPORTED = {
    "J_paper": "J as a paper reports it. Compare it only with J_as_paper.",
    "J_paper_by_sequence": "The paper's J as a mean over videos, where J_paper is over frames.",
    "J_paper_recall": "The recall of J that a paper reports.",
    "J_paper_decay": "The decay of J that a paper reports.",
    "J_oracle_paper": "The best union that a paper reports.",
    "fps_paper": "The frames per second that the paper reports, on its own device.",
}
ORACLE = (
    "J of the best union of the network's components, which ground truth chooses in each frame. "
    "J can be higher, because the final masks may be redrawn or post-processed."
)
SCORES = NAMES | {
    "J": "The overlap (IoU) of the final masks with the ground truth, from 0 to 100. No ground "
    "truth chooses these masks. It is the mean over frames, then over videos and seeds.",
    "J_std": "The standard deviation of J over seeds.",
    "J_low": "The lower end of the 95 % bootstrap interval of J over videos.",
    "J_high": "The upper end of that interval.",
    "J_gt_choice": "J if ground truth chooses between the mask and its complement in each frame. "
    "A paper's row repeats its reported mean over videos here.",
    "J_as_paper": "J under the paper's protocol, from 0 to 100: components are merged as in the "
    f"paper, and ground truth chooses the foreground {RELEASED}.",
    "J_as_paper_std": "The standard deviation of J_as_paper over seeds.",
    "J_as_paper_low": "The lower end of the 95 % bootstrap interval of J_as_paper over videos.",
    "J_as_paper_high": "The upper end of that interval.",
    "J_as_paper_by_sequence": "J_as_paper as a mean over videos, in place of all frames.",
    "J_as_paper_gt_checkpoint": "J_as_paper of the snapshot that ground truth chooses in each run.",
    "J_oracle": ORACLE,
    "J_oracle_as_paper": "The best union, of the components and frames of J_as_paper.",
    "J_recall": "The percentage of frames whose J is above 50.",
    "J_decay": "J in the first quarter of a video minus J in the last. Lower is better.",
    "J_released": f"J {RELEASED}, which are slightly fewer than the benchmark's.",
    "J_gt_choice_released": f"J_gt_choice {RELEASED}.",
    "J_oracle_released": f"J_oracle {RELEASED}, as in the tables that repeat a paper.",
    "J_frames": "J as a mean over all frames, so that long videos weigh more.",
    "J_headroom": "J of the video's ten best frames minus its mean J.",
    "J_crf": "J after a dense CRF has corrected the boundaries.",
    "F": "The accuracy of the masks' boundaries (the F-measure of DAVIS), from 0 to 100.",
    "F_recall": "The percentage of frames whose F is above 50.",
    "F_decay": "F in the first quarter of a video minus F in the last. Lower is better.",
    "origin": "Whether the method is that of the papers, our addition or your code.",
}
PAPER_ROWS = SCORES | {
    "row": "The name of the row in the table that is repeated.",
    "experiment": "The experiment of the config that repeats the row.",
    "source": "The table of a paper that reports J_paper.",
    "as_paper": "The experiment whose masks J_as_paper scores.",
}
RELEASED_ORACLE = (
    f"{ORACLE} It is taken {RELEASED}, so it can differ from J_oracle in a dataset's table."
)
OBJECTS = NAMES | {
    "J": "The overlap (IoU) of each object with its ground truth, from 0 to 100, as a mean over "
    "objects. Our ids are matched to the true ones once for each video.",
    "F": "The accuracy of each object's boundary, from 0 to 100.",
    "J_and_F": "The mean of J and F.",
    "J_and_F_std": "The standard deviation of J_and_F over seeds.",
    "J_gt_identity": "J if the ids are matched anew every 30 frames. Compare a paper's J with it.",
    "AP": "The average precision, from 0 to 100, with which good masks rank above bad ones.",
    "AP_std": "The standard deviation of AP over seeds.",
    "AP_propagation": "AP if masks are ranked by their agreement with earlier frames.",
    "AP_random": "AP if masks are ranked at random.",
    "objects": "The number of true objects that were scored.",
}
STILLS = NAMES | {
    "benchmark": "The benchmark of still images.",
    "accuracy": "The percentage of correct pixels.",
    "J": "The overlap (IoU) of the mask with the ground truth, from 0 to 100, over images.",
    "F": "The F-measure of the pixels, with a squared beta of 0.3. On CUB, ground truth chooses "
    "one threshold for all images, as in the papers.",
    "J_gt_choice": "J if ground truth chooses between the mask and its complement in each image.",
    "J_std": SCORES["J_std"],
    "images": "The number of images that were scored.",
}
SPEED = NAMES | {
    "parameters": "The number of the network's parameters.",
    "device": "The device on which the network was timed.",
    "threads": "The number of CPU threads.",
    "frames": "The number of frames that were timed.",
    "seconds_per_frame": "The time from a frame's file to its soft masks, without merging.",
    "fps": "The same as frames per second.",
}
TRAJECTORIES = {
    "method": "The method that groups the ground-truth trajectories.",
    "ARI": "The adjusted Rand index of all pixels, up to 100, as a mean over frames and videos.",
    "ARI_std": "The standard deviation of ARI over videos.",
    "FG_ARI": "The adjusted Rand index of the objects' pixels alone.",
    "FG_ARI_std": "The standard deviation of FG_ARI over videos.",
    "clusters": "The mean number of clusters. Where several were tried, ground truth chooses one.",
    "videos": "The number of videos that were scored.",
    "source": f"{NAMES['source']} The paper's results are for MOVi-F.",
}
DIAGNOSIS = {
    "sequence": NAMES["sequence"],
    "failure": "The step that loses the object: motion, network or merging. A good J has none.",
    "J": "The overlap (IoU) of the final masks with the ground truth, from 0 to 100.",
    "J_union": ORACLE,
    "J_union_sampled": "J_union on the frames in which the losses are compared.",
    "sampled_frames": "The number of those frames.",
    "shown_by": "The losses that clearly prefer the true mask to a shifted and a single segment.",
}
PARTITIONS = {
    "network": "the network's soft components",
    "union": "the best union of the network's components",
    "true": "the true mask",
    "shifted": "the true mask at a wrong place",
    "single": "a single segment",
}


def legend(csv: Path, heading: str, columns: dict[str, str]) -> Legend:
    """Describe a table. One that repeats a paper's table has that table's heading."""
    name = csv.stem.removesuffix(AS_PAPER)
    for paper in map(read_paper, PAPERS):
        for part in paper.parts:
            if (part.table == name and not part.sheet) or part.file == f"tables/{name}.md":
                heading = f"{paper.title}, {part.label}: {part.caption}"
    return Legend(heading, columns | REPORTED, REPORTED.keys())


def of_scores(csv: Path, dataset: str, by_video: bool = False) -> Legend:
    """Describe a dataset's table, or its version with a row for each video."""
    place = f"{'each video of ' * by_video}{TITLES.get(dataset, dataset)}"
    return legend(csv, f"Scores on {place}", SCORES)


def of_differences(csv: Path, dataset: str, harm: float) -> Legend:
    """Describe the differences of experiments, given the loss of J that counts as harm."""
    columns = {
        "experiment": "The experiment whose gain is given.",
        "compared_with": "The experiment whose score is subtracted.",
        "higher_in": "The number of videos in which J of the experiment is higher.",
        "harmed_in": f"The number of videos in which it is lower by more than {harm:g} points. "
        "Smaller losses count in neither column.",
        "sequences": NAMES["sequences"],
        "low": "The lower end of its 95 % interval over videos and seeds.",
        "high": "The upper end of that interval. If it contains 0, the two may be equal.",
    }
    meanings = {
        "J": "J, the overlap (IoU) of the label-free masks with the ground truth",
        "J_as_paper": "J under the paper's protocol",
        "J_oracle": "J of the best union of components, which ground truth chooses",
    }
    for score, meaning in meanings.items():
        columns[f"{score}_difference"] = f"The mean gain in {meaning}, in points of 100."
        columns |= {f"{score}_{end}": columns[end] for end in ("low", "high")}
    heading = f"Differences between experiments on {TITLES.get(dataset, dataset)}"
    return legend(csv, heading, columns)


def of_paper_table(csv: Path, name: str) -> Legend:
    """Describe a table of `paper_tables` with a row for each method and dataset."""
    columns = dict(PAPER_ROWS)
    if name.startswith(OF_ALL):
        columns["J_as_paper"] = "J of the experiment as_paper. No ground truth chooses its masks."
    else:
        columns["J_oracle"] = RELEASED_ORACLE
    for score in ("J_as_paper", "J_oracle"):
        columns[f"{score}_gain"] = f"{score} of the second row minus that of the first."
        for infix, over in (("_seeds", "seeds"), ("", "seeds and videos")):
            gain = f"{score}_gain{infix}"
            columns[f"{gain}_low"] = f"The lower end of that gain's 95 % interval over {over}."
            columns[f"{gain}_high"] = "The upper end of that interval."
    return legend(csv, f"The table {name}", columns)


def of_diagnosis(csv: Path, losses: Iterable[str]) -> Legend:
    """Describe a diagnosis that compares some losses."""
    columns = {
        f"{loss}_{name}": f"The {loss} loss, without its weight, for {masks}. Lower is better."
        for loss in losses
        for name, masks in PARTITIONS.items()
    }
    return legend(
        csv, f"Diagnosis of each video: {csv.parent.name}, {csv.stem}", DIAGNOSIS | columns
    )
