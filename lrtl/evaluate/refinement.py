"""Draw the intermediate results of a selector and a corrector (Xie et al. 2024, Fig. 10)."""

from collections import defaultdict
from pathlib import Path

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.datasets.layout import Sequence
from lrtl.figures.segments import draw_components, draw_objects
from lrtl.figures.sheets import SHEET_FRAMES, spaced, swatch, write_sheet
from lrtl.inference.runs import load_run
from lrtl.machine.device import device
from lrtl.refinement.adaptation import adapt_to_video
from lrtl.refinement.cue_inference import correct_clip, read_clips, select_exemplars
from lrtl.refinement.cue_refiner import CueRefiner
from lrtl.refinement.inference import correct, read_parts, refine
from lrtl.refinement.refiner import MISSED, WRONG, Refiner

RED, BLUE = (255, 40, 40), (40, 140, 255)
LEGEND = [("judged wrong", swatch(RED, 6)), ("judged missing", swatch(BLUE, 6))]
DIM = 0.5  # of a frame's brightness, behind errors


def write_refinement_sheet(
    weights: Path,
    sequence: Path,
    masks: Path,
    out: Path,
    backbone_weights: Path | None = None,
    adapt: int = 0,
) -> None:
    """Draw proposed objects, their errors by the selector, the corrector's queries, and its masks.

    Columns are evenly spaced frames of the first part of a video, and the best exemplar of its
    largest object. A network without error maps, or without queries, has no such row.

    Args:
        weights: the weights file in a refiner's run folder.
        sequence: the prepared sequence.
        masks: the folder of the object masks to refine.
        out: the picture to write.
        backbone_weights: the pretrained weights of the backbone, if the network has one.
        adapt: steps of the corrector's test-time adaptation to the sequence.

    Raises:
        ValueError: the run's network refines no masks.
    """
    video, (model, network) = Sequence.distinct(sequence), load_run(weights, backbone_weights)
    if isinstance(model, CueRefiner):
        clip, covered = next(read_clips(model, video, masks, network))
        (errors, *_), scores, exemplars = select_exemplars(model, clip, covered)
        best = int(scores[0].masked_fill(~exemplars[:, 0], -torch.inf).argmax())
        refined = correct_clip(model, clip, covered, exemplars, adapt)
        chosen, shares = _columns(len(covered), best), None
    elif isinstance(model, Refiner):
        frames, covered = next(read_parts(video, masks, network, model.objects))
        model = adapt_to_video(model, frames, covered, adapt)
        _, exemplars, scores = correct(model, frames, covered.round())
        best, refined = int(exemplars[0, scores[0].argmax()]), refine(model, frames, covered)
        chosen = _columns(len(frames), best)
        errors, shares = _inside(
            model, frames, covered.round(), torch.tensor(chosen), exemplars, scores
        )
    else:
        raise ValueError(f"{weights} is a {network.network}; pass a run that refines masks")
    proposed, rows = torch.cat([1 - covered.sum(1, keepdim=True), covered], 1), defaultdict(list)

    def enlarged(maps: Tensor) -> np.ndarray:
        return F.interpolate(maps[None].cpu(), video.size, mode="bilinear")[0].numpy()

    for column, t in enumerate(chosen):
        frame = video.frame(t)
        rows["proposed"].append(draw_objects(frame, enlarged(proposed[t]).argmax(0)))
        if errors is not None:
            rows["errors"].append(draw_errors(frame, enlarged(errors[t])))
        if shares is not None:
            rows["queries"].append(draw_components(frame, 1 + enlarged(shares[column]).argmax(0)))
        rows["refined"].append(draw_objects(frame, enlarged(refined[t]).argmax(0)))
    captions = [video.frames[t] + ", best exemplar" * (t == best) for t in chosen]
    write_sheet(video.name, captions, rows, LEGEND, out, video.aspect)


def _columns(count: int, best: int) -> list[int]:
    return sorted({best, *spaced(count, SHEET_FRAMES - 1).tolist()})


def draw_errors(frame: np.ndarray, errors: np.ndarray) -> np.ndarray:
    """Colour a dimmed frame (H, W, 3) by an error map (3, H, W), 0 to 1."""
    picture = DIM * frame
    for kind, colour in ((WRONG, RED), (MISSED, BLUE)):
        picture = picture + errors[kind, ..., None] * (np.array(colour) - picture)
    return picture.round().astype(np.uint8)


@torch.inference_mode()
def _inside(model: Refiner, *given: Tensor) -> tuple[Tensor | None, Tensor | None]:
    """Errors (T, 3, h, w) of the first object and shares (W, Q, h', w'); see `Refiner.forward`."""
    errors, (_, composed), _ = model(*(part.to(device()) for part in given))
    return errors[0] if errors.ndim > 2 else None, composed and composed.shares
