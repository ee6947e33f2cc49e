"""Turn a job's settings into the flags of its command."""

from functools import cache
from typing import Any

from lrtl.settings.excerpts import gaps_in, split_name
from lrtl.settings.flags import flag, to_flags
from lrtl.settings.methods import IMPORTED
from lrtl.settings.resolve import at_preset
from lrtl.settings.stages import PACE
from lrtl.workflow.inputs.job_settings import JobSettings
from lrtl.workflow.inputs.params import PerJob, Wildcards, each_of, given

SETTINGS_WILDCARDS = ("dataset", "experiment", "flow", "tracks")  # the others change no setting


class JobFlags(JobSettings):
    """The params functions of the rules."""

    def flags(self, *sections: str) -> PerJob:
        """Params: sections of a job's settings, but for those of `pace` and `tracking`."""
        apart = (*PACE, "windows")

        def of(wildcards: Any) -> str:
            named = ((name, wildcards.get(name)) for name in SETTINGS_WILDCARDS)
            return of_kind(**{name: value for name, value in named if value})

        @cache
        def of_kind(**named: str) -> str:
            wildcards = Wildcards(named)
            stated = [self.settings(wildcards)[section] for section in sections]
            if "training" in sections:
                stated[sections.index("training")] = self.training(wildcards)
            store = wildcards.get("flow") or wildcards.get("tracks") or ""
            if stated[0].get("davis_frames") == "480p":  # so flow in a bucket stays current
                stated[0] = {key: stated[0][key] for key in stated[0] if key != "davis_frames"}
            if gaps := gaps_in(store):
                stated = [stated[0] | {"gaps": gaps}]
            if excerpts := split_name(store)[1]:
                stated.append({"excerpts": excerpts} | ({"only_quads": True} if gaps else {}))
            return " ".join(to_flags({k: s[k] for k in s if k not in apart}) for s in stated)

        return of

    # Params of functions that take `output` do not make Snakemake run a job again when they change:
    # these settings leave the products the same.

    def pace(self, wildcards: Any, output: Any) -> str:
        """Params: settings of a training on which its result does not depend."""
        training = self.settings(wildcards)["training"]
        return to_flags({name: training[name] for name in PACE})

    def tracking(self, wildcards: Any, input: Any) -> str:
        """Params: the files that a tracker reads, and its windows.

        Snakemake does not compare these either, so tracks in a bucket outlast a new default.
        """
        is_shifted = self.settings(wildcards)["tracks"].get("windows") == "shifted"
        files = given("weights", "sequence", "features", "positions")(wildcards, input)
        return f"{files} --windows=shifted" if is_shifted else files

    def mirror(self, _wildcards: Any, output: Any) -> str:
        """Params: where published files are looked for first."""
        return flag("mirror", self.config["mirror"]) if self.config["mirror"] else ""

    def repeats(self, wildcards: Any, output: Any) -> str:
        """Params: whether to skip repeated frames. Benchmarks and imported motion keep theirs."""
        settings = self.resolve(wildcards.dataset)
        methods = settings["flow"]["estimator"], settings["tracks"]["tracker"]
        is_own = self.is_folder(wildcards)
        skips = self.config.get("repeated_frames") == "skip" and not {*methods} & {
            *IMPORTED.values()
        }
        return "--skip-repeats" if is_own and skips else ""

    def video_source(self, wildcards: Any) -> str:
        """Params: where MOVi-F's videos are; those of its stand-in are rendered."""
        source = self.config["movi_source"] if wildcards.dataset == "movi" else None
        return flag("source", source) if source else ""

    def gaps(self, wildcards: Any) -> str:
        """Params: the gaps at which each sequence is learnt from, if they are of many data sets."""
        learnt, gaps = self.learnt(wildcards), []
        for dataset, names in learnt.items():
            samples = self.resolve(dataset, wildcards.experiment)["samples"]
            gaps += [",".join(map(str, samples["quad_gaps"]))] * len(names)
        return to_flags({"gaps": gaps}) if len(learnt) > 1 else ""

    def adapt(self, wildcards: Any) -> str:
        """Params: steps that a network learns from a sequence before it segments that, if any."""
        stated = self.config["experiments"][wildcards.experiment]
        steps = (stated | at_preset(self.config, stated)).get("adapt")
        return flag("adapt", steps) if steps else ""

    def corrected(self, wildcards: Any) -> str:
        """Params: the frames that a score leaves out, because their masks were trained on."""
        return self._corrected(wildcards.dataset, [wildcards.experiment])

    def corrected_in_table(self, wildcards: Any) -> str:
        """Params: those of all rows, for means from which a table cannot remove frames later."""
        rows = self.config["tables"].get(wildcards.dataset, [])
        return self._corrected(wildcards.dataset, [wildcards.experiment, *rows])

    def row_name(self, wildcards: Any) -> str:
        """Params: the name of an experiment, with a mark if it has learned from corrections."""
        is_corrected = self.corrections_behind(wildcards.dataset, wildcards.experiment)
        return wildcards.experiment + " (not label-free)" * bool(is_corrected)

    def _corrected(self, dataset: str, experiments: list[str]) -> str:
        found = {one for name in experiments for one in self.corrections_behind(dataset, name)}
        own = (f"{name}/{frame}" for home, name, frame in sorted(found) if home == dataset)
        return each_of("corrected", own)

    def count(self, wildcards: Any) -> str:
        """Params: `objects.count`, only where it can change the masks: before a fixed camera."""
        settings = self.settings(wildcards)
        count = settings["objects"].get("count")
        is_used = count and settings["merge"].get("fixed_camera") == "detect"
        return flag("count", count) if is_used else ""

    def mirrored(self, wildcards: Any) -> str:
        """Params: whether a network sees the mirror images of frames, too."""
        stated = self.config["experiments"][wildcards.experiment]
        return "--mirrored" if stated.get("mirrored") else ""

    def second_look(self, wildcards: Any) -> str:
        """Params: whether a network is also applied to a crop of each frame."""
        stated = self.config["experiments"][wildcards.experiment]
        return "--second-look" if stated.get("second_look") else ""

    def gap(self, wildcards: Any) -> str:
        """Params: of which gap flow is looked at, the smallest that a data set is trained on."""
        return flag("gap", min(self.settings(wildcards)["samples"]["quad_gaps"]))

    def other_gap(self, wildcards: Any) -> str:
        """Params: another gap to learn from than `gap`, if there is flow of one both ways."""
        settings = self.settings(wildcards)
        gaps, usual = {*settings["flow"]["gaps"]}, settings["samples"]["quad_gaps"]
        others = [gap for gap in gaps if gap > 0 and -gap in gaps and gap != min(usual)]
        return flag("gap", max(others, key=lambda gap: (gap in usual, gap), default=min(usual)))

    def composes(self, wildcards: Any) -> str:
        """Params: whether a corrector of masks learns to make up features, too."""
        return flag("composes", self.settings(wildcards)["network"].get("composes", True))
