"""What `config.yaml` can name: estimators, trackers, networks, features, and their weights.

A method is one line here. Its code is imported when it is called, so that the workflow, which reads
this table at every start, waits neither for torch nor for code that is not chosen.
"""

from collections.abc import Mapping
from functools import partial
from pathlib import Path
from pkgutil import resolve_name
from typing import Any, Literal, NamedTuple

from lrtl.files.sources import ReplaceableSource, Source
from lrtl.settings.custom import is_custom

FLOAT32 = ("float32",)
BFLOAT16 = (*FLOAT32, "bfloat16")
ALL_PRECISIONS = (*BFLOAT16, "float16")


class Method(NamedTuple):
    """Where the code of a method is, and what has to be there before it runs."""

    code: str  # module:callable
    weights: str | None = None  # a published file, a key of WEIGHTS
    environment: str = "lrtl"  # envs/{environment}.yaml, where the workflow runs it
    precisions: tuple[str, ...] = FLOAT32  # with several, an estimator or tracker takes a Compute

    def __call__(self, *arguments: Any) -> Any:
        """Import the code and call it."""
        return resolve_name(self.code)(*arguments)


class Network(NamedTuple):
    """An entry of `NETWORKS`: how a network is built, what it reads, and how it predicts.

    It has the fields of `Method` too. lrtl/models/interface.py has the signatures.
    """

    code: str
    weights: str | None = None
    environment: str = "lrtl"
    reads: tuple[Literal["frames", "features", "flow", "masks"], ...] = ("frames",)
    predict: str | None = "lrtl.inference.components:predict_from_frames"
    """The function that yields its components; None if the network is only part of a step."""
    per_object: bool = False
    """Whether each component but the first is one object."""
    task: str | None = None
    """Its `Task` on synthetic videos. Without one, the losses of motion train it."""
    multiple: int = 16
    """The sides of its input are multiples of this, in pixels."""
    keeps_aspect: bool = False
    """Whether its input size is an area, which takes the aspect ratio of the frames."""
    precisions: tuple[str, ...] = FLOAT32
    """Those among which `training.precision: network` chooses."""

    def __call__(self, config: Any) -> Any:
        """Build the network from a `NetworkConfig`."""
        return resolve_name(self.code)(config)

    @property
    def hints_objects(self) -> bool:
        """Whether its components are a cue for linking, as those of a decoder on features are."""
        return self.reads == ("features",)

    @property
    def is_pretrained(self) -> bool:
        """Whether it is trained on synthetic videos. Its first component is the background then."""
        return bool(self.task or {"flow", "masks"} & {*self.reads})


# These two fill a whole store from a user's files; see lrtl/motion/importing.py.
IMPORTED = {"flow": "imported_flow", "tracks": "imported_tracks"}
_PYRAMIDS = "lrtl.motion.estimators.pyramids:PyramidFlow"
_in_half = partial(Method, precisions=ALL_PRECISIONS)

# Called with FlowConfig; see the classes of lrtl/motion/estimators.
ESTIMATORS = {
    "raft_large": _in_half("lrtl.motion.estimators.raft:RaftFlow", "raft-things.pth"),
    "raft_small": _in_half("lrtl.motion.estimators.raft:RaftFlow", "raft-small.pth"),
    "raft_refined": _in_half("lrtl.motion.estimators.refined:RefinedFlow", "raft-small.pth"),
    "arflow": Method(_PYRAMIDS, "arflow_sintel_pwclite_ar.tar"),
    "pwc_net": Method(_PYRAMIDS, "pwc_net.pth.tar"),
    "imported_flow": Method("lrtl.activity.checked_import:import_checked_flow"),
    "dis_fast": Method("lrtl.motion.estimators.dis:DisFlow"),
    "dis": Method("lrtl.motion.estimators.dis:DisFlow"),
}

_COTRACKER, _TAPIR = (
    "lrtl.motion.trackers.cotracker:open_cotracker",
    "lrtl.motion.trackers.tapir:open_tapir",
)

# Called with the folder of a sequence, or its flow store for `FOLLOW_FLOW`, and with TracksConfig;
# gives a `Tracker` of lrtl/motion/windows.py.
TRACKERS = {
    "chained_flow": Method("lrtl.motion.trackers.chained:ChainedFlow.open"),
    "joint_flow": Method("lrtl.motion.trackers.joint:JointFlow.open"),
    "long_flow": Method("lrtl.tracker.long_flow:LongFlow.open"),
    "long_dis": Method("lrtl.tracker.long_dis:LongDis", "dinov2_small.safetensors"),
    "rendered": Method("lrtl.motion.trackers.rendered:RenderedTracks"),
    "imported_tracks": Method("lrtl.activity.checked_import:import_checked_tracks"),
    "cotracker2": _in_half(_COTRACKER, "cotracker2.pth", "cotracker"),
    "cotracker3_offline": _in_half(_COTRACKER, "scaled_offline.pth", "cotracker"),
    "cotracker3_online": _in_half(_COTRACKER, "scaled_online.pth", "cotracker"),
    "tapir": _in_half(_TAPIR, "tapir_checkpoint_panning.pt", "tapnet"),
    "bootstapir": _in_half(_TAPIR, "bootstapir_checkpoint_v2.pt", "tapnet"),
    "pips2": _in_half("lrtl.motion.trackers.pips:open_pips", "reference_model.tar.gz", "pips2"),
    "alltracker": _in_half(
        "lrtl.motion.trackers.alltracker:open_alltracker", "alltracker.pth", "alltracker"
    ),
}
FOLLOW_FLOW = ("chained_flow", "joint_flow", "long_flow")
MATCH_FEATURES = ("long_flow",)  # they also read the frames, and stored features

_DINO_BASE, _DINOV2_SMALL = "dino_vitbase8_pretrain.pth", "dinov2_small.safetensors"
_CLUSTERS = "lrtl.models.clusters:Clusters"
_STORED_CLUSTERS = "lrtl.models.clusters:StoredClusters"
_PUBLISHED_REFINER = "lrtl.refinement.refiner:build_published_refiner"
# Of a MaskFormer, only a frozen backbone takes half precision.
_maskformer = partial(
    Network, "lrtl.models.maskformer:build_maskformer", multiple=32, precisions=BFLOAT16
)
_clusters = partial(Network, _CLUSTERS, precisions=BFLOAT16)
_on_features = partial(
    Network,
    weights=_DINOV2_SMALL,
    reads=("features",),
    predict="lrtl.inference.components:predict_from_features",
    precisions=BFLOAT16,
)
_proposer = partial(Network, reads=("frames", "flow"), keeps_aspect=True, precisions=BFLOAT16)
_layers = partial(
    Network, reads=("flow",), predict="lrtl.refinement.layered_inference:predict", per_object=True
)
_refiner = partial(
    Network,
    reads=("frames", "masks"),
    predict="lrtl.refinement.adaptation:predict",
    per_object=True,
    task="lrtl.refinement.tasks:REFINER_TASK",
)

# Called with NetworkConfig. A `Method` here stands for a network that reads frames: it maps RGB
# (B, 3, H, W) in 0..255 to logits of the components (B, K, H, W), which may be smaller in training.
NETWORKS: dict[str, Network | Method] = {
    "unet": Method("lrtl.models.unet:build_unet"),
    "unet_dino": Network("lrtl.models.unet_dino:build_unet_dino", _DINOV2_SMALL, multiple=64),
    "dino_decoder": _on_features("lrtl.models.dino_decoder:DinoDecoder"),
    "flow_unet": _proposer(
        "lrtl.proposer.flow_unet:build_flow_unet",
        predict="lrtl.proposer.components:predict_by_one_gap",
        task="lrtl.proposer.flow_unet_task:TASK",
    ),
    "gaps_net": _proposer(
        "lrtl.proposer.gaps_net:GapsNet",
        predict="lrtl.proposer.components:predict_by_gaps",
        task="lrtl.proposer.gaps_task:TASK",
    ),
    "boundary_net": Network(
        "lrtl.models.boundary_net:BoundaryNet", predict=None, task="lrtl.train.boundaries:TASK"
    ),
    "layered": _layers(
        "lrtl.refinement.layered:build_layered",
        task="lrtl.refinement.tasks:LAYERED_TASK",
        keeps_aspect=True,
    ),
    "layered_released": _layers("lrtl.refinement.layered:build_layered_released"),
    "refiner_correspondence": _refiner("lrtl.refinement.refiner:build_correspondence_refiner"),
    "refiner_cues": _refiner(
        "lrtl.refinement.cue_refiner:CueRefiner",
        _DINOV2_SMALL,
        reads=("features", "masks"),
        predict="lrtl.refinement.cue_inference:predict",
        task="lrtl.refinement.cue_task:TASK",
    ),
    "refiner_descriptors": _refiner("lrtl.refinement.refiner:build_descriptor_refiner"),
    "refiner_dino": _refiner(_PUBLISHED_REFINER, "dino_deitsmall8_pretrain.pth"),
    "refiner_dinov2": _refiner(_PUBLISHED_REFINER, _DINOV2_SMALL),
    "refiner_mae": _refiner(_PUBLISHED_REFINER, "mae_base.safetensors"),
    "refiner_released": _refiner("lrtl.refinement.refiner:ReleasedRefiner", task=None),
    "maskformer_dino": _maskformer(_DINO_BASE),
    "maskformer_dinov2": _on_features("lrtl.models.maskformer:build_maskformer"),
    "maskformer_swin": _maskformer("swin_tiny_patch4_window7_224.pth"),
    "maskformer_swin_moby": _maskformer("moby_swin_t_300ep_pretrained.pth"),
    "maskformer_swin_scratch": _maskformer(),
    "maskformer_resnet": _maskformer("resnet50-0676ba61.pth"),
    "kmeans_dino": _clusters(_DINO_BASE),  # these learn nothing
    "spectral_dino": _clusters(_DINO_BASE),
    "kmeans_dinov2": _on_features(_STORED_CLUSTERS),
    "spectral_dinov2": _on_features(_STORED_CLUSTERS),
    "kmeans_colour": _clusters(),
    "spectral_colour": _clusters(),
}


def network_entry(name: str | None) -> Network:
    """Look up a network. Components that another program wrote count as predicted from frames."""
    return Network(**NETWORKS.get(name or "", Method(""))._asdict())


def network_in(settings: Mapping[str, Any]) -> Network:
    """Describe the network of a section `network` or of a store's attributes, without an import."""
    name = settings.get("network")
    on_features = is_custom(name) and settings.get("stored_features")
    return _on_features("") if on_features else network_entry(name)


SYNTHETIC = "synthetic"  # the dataset of runs on synthetic videos
SHIPPED = Path(__file__).parents[1] / "models/shipped"  # the runs that come with lrtl
PRETRAINED = SHIPPED / "pretrained/seed0"  # LRTL, trained on DAVIS by workflow/pretraining.yaml
PHOTO_NETWORK = SHIPPED / "pretrained_regularised/seed0"  # its variant for `lrtl predict`

RIGID = ("movi", "movi_mini")  # data sets of videos with exact trajectories, see lrtl/exact

_FEATURES = "lrtl.masks.foreground:by_features"

# What says which components are foreground: motion, or the cosine of features of their pixels, by
# how well components go together; or proposals, by what they have in common.
AFFINITIES = {
    "motion": Method("lrtl.masks.foreground:by_motion"),
    "proposals": Method("lrtl.masks.foreground:by_proposals"),
    "gap_proposals": Method("lrtl.masks.foreground:by_proposals"),
    "fitted_proposals": Method("lrtl.masks.foreground:by_proposals"),
    "attention": Method("lrtl.masks.foreground:by_attention"),
    "dino_vits8": Method(_FEATURES, "dino_deitsmall8_pretrain.pth"),
    "dino_vitb8": Method(_FEATURES, "dino_vitbase8_pretrain.pth"),
    "dinov2": Method("lrtl.masks.foreground:by_stored_features"),
    "dinov2_salience": Method("lrtl.masks.foreground:by_stored_features"),
    "dinov2_contrast": Method("lrtl.masks.foreground:by_stored_features"),
    "colour": Method(_FEATURES),
    "pseudo_labels": Method("lrtl.masks.foreground:by_labels"),
}
BY_LABELS = "pseudo_labels"  # they have trained the last half of the components as the foreground
# The affinities that read a proposer's components, and the experiment that predicts those.
PROPOSERS = {
    "proposals": "proposals",
    "gap_proposals": "gap_proposals",
    "fitted_proposals": "gap_proposals",
}
# Our substitutes for the papers' features.
DINOV2_AFFINITIES = ("dinov2", "dinov2_salience", "dinov2_contrast")
ON_STORED_FEATURES = (*DINOV2_AFFINITIES, "fitted_proposals")  # they read them for any network
PAPER_AFFINITIES = ("dino_vits8", "dino_vitb8", *DINOV2_AFFINITIES)

# Refinement steps, built from a MergeConfig; see lrtl/postprocess/probe.py.
REFINEMENTS = {
    "none": Method("lrtl.postprocess.step:Step"),
    "probe": Method("lrtl.postprocess.probe:Probe", "dinov2_small.safetensors"),
}

_SAM = "lrtl.postprocess.sam:SamBoundaries"

# Boundary steps, built from a MergeConfig; see lrtl/postprocess/boundaries.py.
OUTLINES = {
    "components": Method("lrtl.postprocess.boundaries:BilinearBoundaries"),
    "appearance": Method("lrtl.postprocess.boundaries:ColourBoundaries"),
    "learned": Method("lrtl.postprocess.boundaries:LearnedBoundaries"),
    "crf": Method("lrtl.postprocess.boundaries:CrfBoundaries"),
    "sam": Method(_SAM, "sam_vit_huge.safetensors"),
    "sam_base": Method(_SAM, "sam_vit_base.safetensors"),
    "sam_hq": Method(_SAM, "sam_hq_vit_huge.safetensors"),
}

# Steps that follow each object, built from a MergeConfig; see lrtl/postprocess/sam2/step.py.
TRACKING = {
    "none": Method("lrtl.postprocess.step:Step"),
    "sam2": Method("lrtl.postprocess.sam2.step:Sam2Tracking", "sam2.1_hiera_tiny.safetensors"),
}
# By the settings that name them.
MERGING = {
    "affinity": AFFINITIES,
    "refinement": REFINEMENTS,
    "outlines": OUTLINES,
    "tracking": TRACKING,
}

_RAFT = "https://dl.dropboxusercontent.com/s/4j4z58wuv8o0mfz/models.zip"
_RAW = "https://raw.githubusercontent.com"
_ARFLOW = f"{_RAW}/lliuz/ARFlow/e92a8bbe66f0ced244267f43e3e55ad0fe46ff3e"
_PWC_NET = f"{_RAW}/NVlabs/PWC-Net/07df6eb8b22b83f4a62d18231ae4ecf9cbecce05"
_TAPNET = "https://storage.googleapis.com/dm-tapnet"
_DINO = "https://dl.fbaipublicfiles.com/dino"
_SWIN = "https://github.com/SwinTransformer/storage/releases/download"
_HUB, _MODEL = "https://huggingface.co", "resolve/main/model.safetensors"
_DINOV2 = f"{_HUB}/facebook/dinov2-small/resolve/ed25f3a31f01632728cabb09d1542f84ab7b0056"
_MAE = f"{_HUB}/facebook/vit-mae-base/resolve/25b184bea5538bf5c4c852c79d221195fdd2778d"
_SAM_BASE = f"{_HUB}/facebook/sam-vit-base/resolve/70c1a07f894ebb5b307fd9eaaee97b9dfc16068f"
_SAM_HUGE = f"{_HUB}/facebook/sam-vit-huge/resolve/87aecf0df4ce6b30cd7de76e87673c49644bdf67"
_SAM2 = f"{_HUB}/facebook/sam2.1-hiera-tiny/resolve/de431c4043854a71d8101e17995dfe596bf101a5"
_FACEBOOK = f"{_HUB}/facebook/cotracker"  # CC BY-NC 4.0, as CoTracker's code
_COTRACKER3 = f"{_FACEBOOK}3/resolve/bf55ea50d4390e1820a267f131cd6587240fb2c5"
_PIPS = "https://www.dropbox.com/scl/fi/czdlt2zc2ji2b7zd0pvoe"
_PIPS_KEY = "rlkey=56ebq4g5dk01kyq8kuismev14"  # part of the published link
_LRTL = "https://thor.robots.ox.ac.uk/lrtl/pytorch_checkpoints"
_GWM = f"{_RAW}/karazijal/guess-what-moves/e80e01b5087165ffdf05ad55466411f7fb4d063d/checkpoints"
_ALLTRACKER = f"{_HUB}/aharley/alltracker/resolve/c8ba31225828cab9ec512d0627f0f826e641a877"

WEIGHTS = {
    "raft-small.pth": Source(
        _RAFT,
        "c7d41b9cc88442bb8aa911dbb33086dac55a226394b142937ff22d5578717332",
        "models/raft-small.pth",
    ),
    "raft-things.pth": ReplaceableSource(
        _RAFT,
        "fcfa4125d6418f4de95d84aec20a3c5f4e205101715a79f193243c186ac9a7e1",
        "models/raft-things.pth",
    ),
    "arflow_sintel_pwclite_ar.tar": Source(f"{_ARFLOW}/checkpoints/Sintel/pwclite_ar.tar"),
    "pwc_net.pth.tar": Source(f"{_PWC_NET}/PyTorch/pwc_net.pth.tar"),  # CC BY-NC-SA 4.0
    "cotracker2.pth": ReplaceableSource(
        f"{_FACEBOOK}/resolve/60495999ebd33af25fc51d89f83d1d6de3bc18a5/cotracker2.pth",
        "362f5274376d610dc987b6daf2c2fefe63e06e1835f4ec1a10d0a15c5a4eef4f",
    ),
    "scaled_offline.pth": Source(f"{_COTRACKER3}/scaled_offline.pth"),
    "scaled_online.pth": Source(f"{_COTRACKER3}/scaled_online.pth"),
    "tapir_checkpoint_panning.pt": Source(f"{_TAPNET}/tapir_checkpoint_panning.pt"),
    "bootstapir_checkpoint_v2.pt": Source(f"{_TAPNET}/bootstap/bootstapir_checkpoint_v2.pt"),
    "reference_model.tar.gz": Source(f"{_PIPS}/reference_model.tar.gz?{_PIPS_KEY}&dl=1"),
    "alltracker.pth": ReplaceableSource(
        f"{_ALLTRACKER}/alltracker.pth",
        "ffd9ebcfb6d206d594b646999a150540f92c049cf9b2bf940facf7123f62aa1d",
    ),
    "dino_deitsmall16_pretrain.pth": Source(
        f"{_DINO}/dino_deitsmall16_pretrain/dino_deitsmall16_pretrain.pth"
    ),
    "dino_deitsmall8_pretrain.pth": Source(
        f"{_DINO}/dino_deitsmall8_pretrain/dino_deitsmall8_pretrain.pth"
    ),
    "dino_vitbase8_pretrain.pth": Source(
        f"{_DINO}/dino_vitbase8_pretrain/dino_vitbase8_pretrain.pth"
    ),
    "swin_tiny_patch4_window7_224.pth": Source(
        f"{_SWIN}/v1.0.0/swin_tiny_patch4_window7_224.pth",
        "9f71c168d837d1b99dd1dc29e14990a7a9e8bdc5f673d46b04fe36fe15590ad3",
    ),
    "moby_swin_t_300ep_pretrained.pth": Source(f"{_SWIN}/v1.0.3/moby_swin_t_300ep_pretrained.pth"),
    "resnet50-0676ba61.pth": Source(
        "https://download.pytorch.org/models/resnet50-0676ba61.pth",
        "0676ba61b6795bbe1773cffd859882e5e297624d384b6993f7c9e683e722fb8a",
    ),
    # Apache 2.0
    "dinov2_small.safetensors": Source(
        f"{_DINOV2}/model.safetensors",
        "ae1e99fcefd534ed978cdeb8326f08030c96e28b7a81ffcbc98a857c84d14be1",
    ),
    "mae_base.safetensors": Source(
        f"{_MAE}/model.safetensors",
        "479dcef4bd5df06259399027b789f21e9d9a1b79f37155a64176d55bc26fdae8",
    ),
    "sam2.1_hiera_tiny.safetensors": Source(
        f"{_SAM2}/model.safetensors",
        "48c14467e5cf9e51870511feb72c89688e82dd74523142c0538b663e193ac2a7",
    ),
    "sam_vit_huge.safetensors": ReplaceableSource(
        f"{_SAM_HUGE}/model.safetensors",
        "edfb0462392541fca9af44ff039bfb32dbd0c939997f3abb77a26e23af7afd7c",
    ),
    "sam_vit_base.safetensors": Source(f"{_SAM_BASE}/model.safetensors"),
    "sam_hq_vit_huge.safetensors": Source(f"{_HUB}/syscv-community/sam-hq-vit-huge/{_MODEL}"),
    # Trained by the papers' authors; `lrtl convert` reads them.
    "davis_best_ckpt.pth": Source(f"{_LRTL}/davis_best_ckpt.pth"),
    "stv2_best_ckpt.pth": Source(f"{_LRTL}/stv2_best_ckpt.pth"),
    "fbms_best_ckpt.pth": Source(f"{_LRTL}/fbms_best_ckpt.pth"),
    **{
        f"gwm_{name}.pth": Source(f"{_GWM}/{folder}/checkpoints/checkpoint_best.pth")
        for name, folder in (
            *(("davis", "DAVIS"), ("stv2", "STv2"), ("fbms", "FBMS")),
            ("joint", "DAVIS%2BFBMS%2BSTv2"),
        )
    },
}
