"""Modules of earlier releases that have moved. Importing one gives its documented names."""

import sys
from collections.abc import Sequence
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from pkgutil import resolve_name
from types import ModuleType


def _from(module: str, *names: str) -> dict[str, str]:
    return {name: f"lrtl.{module}:{name}" for name in names}


MOVED = {
    "lrtl.config": {
        **_from("settings.stages", "FlowConfig", "TracksConfig", "NetworkConfig", "LossConfig"),
        **_from("settings.stages", "TrainConfig", "MergeConfig", "ObjectsConfig"),
        **_from("settings.rigid", "MoviConfig", "FeasibilityConfig"),
        **_from("settings.types", "require"),
        **_from("settings.flags", "to_flags"),
    },
    "lrtl.methods": _from("settings.methods", "Method", "ESTIMATORS", "TRACKERS", "NETWORKS"),
    "lrtl.datasets.archive": _from("files.archive", "Archive"),
    "lrtl.datasets.fetch": {
        "Published": "lrtl.files.sources:Source",
        **_from("files.sources", "recorded"),
        **_from("datasets.registry", "ARCHIVES"),
        **_from("settings.methods", "WEIGHTS"),
        **_from("commands.fetch", "fetch"),
    },
    "lrtl.motion.learned": _from("motion.trackers.learned", "both_ways", "Learned"),
}

# Whole modules that have moved, by their names within the package.
RENAMED = {
    "inference.threads": "machine.threads",
    "postprocess.threads": "machine.threads",
    "compat.retired": "retired",
    "postprocess.regions": "masks.regions",
    "postprocess.pixels": "masks.pixels",
    "postprocess.points": "motion.points",
    "postprocess.linking": "objects.linking",
    "postprocess.tracklets": "objects.tracklets",
    "postprocess.grouping": "objects.grouping",
    "postprocess.bundles": "objects.bundles",
    "postprocess.long_tracks": "objects.long_tracks",
    "postprocess.splitting": "objects.splitting",
    "postprocess.standing": "objects.standing",
    "postprocess.held": "objects.held",
    "postprocess.labels": "objects.labels",
    "postprocess.stability": "objects.stability",
    "postprocess.fixed_camera.prediction": "objects.prediction",
    "models.flow_unet": "proposer.flow_unet",
    "models.gaps_net": "proposer.gaps_net",
    "models.gaps_input": "proposer.gaps_input",
    "inference.proposer": "proposer.inference",
    "inference.proposals": "proposer.proposals",
    "inference.blending": "proposer.blending",
    "train.videos": "proposer.gaps_task",
    "models.refiner": "refinement.refiner",
    "models.corrector": "refinement.corrector",
    "models.coarse_corrector": "refinement.coarse_corrector",
    "models.cue_refiner": "refinement.cue_refiner",
    "models.exemplar_cues": "refinement.exemplar_cues",
    "models.label_propagation": "refinement.label_propagation",
    "models.layered": "refinement.layered",
    "models.oclr_blocks": "refinement.oclr_blocks",
    "models.patch_features": "refinement.patch_features",
    "inference.refiner": "refinement.inference",
    "inference.cue_refiner": "refinement.cue_inference",
    "inference.layers": "refinement.layered_inference",
    "train.adaptation": "refinement.adaptation",
    "train.cue_refiner": "refinement.cue_task",
    "synthetic.proposed": "refinement.proposed",
    "synthetic.mistakes": "refinement.mistakes",
    "losses.refinement": "refinement.losses",
    "losses.robust": "retired.robust_tracks",
    "losses.robust_flow": "retired.robust_flow",
    "motion.trackers.multi": "retired.multi_flow",
    "models.unet_dino": "retired.unet_dino",
    "clips.cuts": "activity.cuts",
    "postprocess.fixed_camera.camera": "activity.camera",
    "motion.agreement": "activity.agreement",
    "motion.checked_import": "activity.checked_import",
    "settings.paths": "workflow.paths",
    "settings.tables": "workflow.tables",
    "settings.params": "workflow.params",
    "settings.learning": "workflow.learning",
    "settings.imported": "workflow.imported",
}


class _MovedModules(MetaPathFinder, Loader):
    """Imports a module of `MOVED` or `RENAMED` after every other way to find it has failed."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        is_renamed = fullname.startswith("lrtl.") and fullname.removeprefix("lrtl.") in RENAMED
        return ModuleSpec(fullname, self) if is_renamed or fullname in MOVED else None

    def exec_module(self, module: ModuleType) -> None:
        if new := RENAMED.get(module.__name__.removeprefix("lrtl.")):
            sys.modules[module.__name__] = resolve_name(f"lrtl.{new}:")
            return
        for name, place in MOVED[module.__name__].items():
            setattr(module, name, resolve_name(place))


def install() -> None:
    """Let Python import the moved modules."""
    sys.meta_path.append(_MovedModules())
