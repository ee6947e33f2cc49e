"""`lrtl components`: run a network on a prepared sequence, after optional test-time adaptation."""

from functools import lru_cache
from pathlib import Path
from typing import Any

from pydantic import NonNegativeInt, PositiveInt
from torch import nn

import lrtl
from lrtl.datasets import layout
from lrtl.files.runs import CONFIG
from lrtl.files.whole import sha256_of, sha256_of_folder
from lrtl.inference.runs import load_run, predict_components
from lrtl.inference.second_look import look_again
from lrtl.machine.device import device
from lrtl.machine.precision import resolve_precision
from lrtl.models.components import ComponentStore
from lrtl.models.inputs import input_size
from lrtl.models.interface import Inputs
from lrtl.motion.store import FlowStore
from lrtl.settings.stages import NetworkConfig


def write_components(
    weights: Path,
    sequence: Path,
    out: Path,
    backbone_weights: Path | None = None,
    flow: Path | None = None,
    gap: PositiveInt = 1,
    adapt: NonNegativeInt = 0,
    masks: Path | None = None,
    mirrored: bool = False,
    features: Path | None = None,
    *,
    second_look: bool = False,
) -> None:
    """Predict the components of a sequence, once for all ways of merging them.

    Args:
        weights: the weights file in a run's folder.
        sequence: the prepared sequence.
        out: the component store to write,
            `results/components/{dataset}/{experiment}/seed{seed}/{sequence}.zarr`.
        backbone_weights: the pretrained weights of the backbone, if the network has one.
        flow: the sequence's flow store, if the network takes flow as input or adapts to it.
        gap: the frame gap of that flow.
        adapt: steps of test-time adaptation, to the masks for a refiner and to the flow otherwise.
        masks: the folder of the sequence's object masks, if the network is a refiner.
        mirrored: average the predictions for each frame and its mirror image; RGB networks only.
        features: the sequence's feature store at the size of inference, which saves running the
            backbone.
        second_look: apply the network again, to a crop around the object that it finds.

    Raises:
        ValueError: the network needs flow or masks that are not given, or flow of another gap.
    """
    frames = layout.Sequence.distinct(sequence)
    model, network = _load(weights, backbone_weights, is_changed=bool(adapt))
    takes_flow, refines = "flow" in network.reads, "masks" in network.reads
    size = input_size(network, frames.size) if takes_flow else network.at_inference.output_size
    adapts_to_flow = adapt and not refines
    if (takes_flow or adapts_to_flow) and flow is None:
        raise ValueError(f"{weights} needs flow as input or for adaptation; pass --flow")
    if refines and masks is None:
        raise ValueError(f"{weights} refines masks; pass --masks")
    if (mirrored or second_look) and (takes_flow or masks):
        raise ValueError(
            f"{weights} takes flow or masks as input; omit `mirrored` and `second_look`"
        )
    if features and network.reads == ("frames",) and not mirrored:
        raise ValueError(f"{network.network} does not read features such as {features}; omit them")
    about: dict[str, Any] = {
        "network": network.network,
        "weights_sha256": sha256_of(weights),
        "resize": network.resize,
        "content": frames.content,
        "flow": [gap, FlowStore.open(flow).attributes] if flow else None,
        "adapted": adapt,
        "mirrored": mirrored,
        "masks": sha256_of_folder(masks) if masks else None,
        "version": lrtl.__version__,
    }
    about |= {"second_look": True} if second_look else {}
    about |= {"originals": frames.originals} if frames.repeats else {}
    about |= {"stored_features": True} if network.stored_features else {}
    if "features" in network.reads and (mirrored or second_look or not features):
        about["features_precision"] = resolve_precision("auto", device())  # it encodes frames
    if adapts_to_flow and flow:
        from lrtl.train.segmenter import adapted  # a slow import

        model = adapted(weights, network, sequence, flow, adapt)
    store = ComponentStore.build(out, frames.frames, network.components, size, about)
    todo = [frame for frame in range(len(frames.frames)) if not store.is_done(frame)]
    inputs = Inputs(frames, flow, gap, masks, features, adapt, mirrored)
    predicted = predict_components(model, network, inputs, todo)
    for frame, components in zip(todo, predicted, strict=True):
        if second_look:
            components = look_again(model, network, frames.frame(frame), components)
        store.write(frame, components.numpy())
    store.finish()


def _load(
    weights: Path, backbone_weights: Path | None, is_changed: bool
) -> tuple[nn.Module, NetworkConfig]:
    """Load a network once for all sequences of a joint job, unless each changes it."""
    files = [weights, weights.with_name(CONFIG), backbone_weights or weights]
    if is_changed or not all(map(Path.exists, files)):
        return load_run(weights, backbone_weights)
    dates = tuple(file.stat().st_ctime_ns for file in files)
    return _load_once(weights, backbone_weights, dates)


@lru_cache(maxsize=1)
def _load_once(
    weights: Path, backbone_weights: Path | None, _dates: tuple[int, ...]
) -> tuple[nn.Module, NetworkConfig]:
    return load_run(weights, backbone_weights)
