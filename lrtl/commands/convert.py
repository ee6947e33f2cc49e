"""`lrtl convert`: checkpoints that the authors released as the folder of a run."""

from pathlib import Path
from typing import Any

from torch import nn

import lrtl
from lrtl.evaluate.checkpoint import describe_weights
from lrtl.files.formats import FORMAT
from lrtl.files.runs import CHECKPOINTS
from lrtl.files.whole import check_free, new_path, sha256_of
from lrtl.models.released import describe_checkpoint, load_refiner, load_released, released_network
from lrtl.settings.methods import NETWORKS
from lrtl.settings.stages import NetworkConfig
from lrtl.train.runs import network_settings, save_run, settings_text

REFINER = NetworkConfig("refiner_released", 64, 4, (128, 224), "released", "paper")


def convert(
    checkpoints: list[Path], *, out: Path, backbone_weights: list[Path] | None = None
) -> None:
    """Turn what the authors of one of the papers released into a run.

    The run has the checkpoint's averaged weights, if there are any.

    Args:
        checkpoints: one of the authors' checkpoints, such as davis_best_ckpt.pth, gwm_davis.pth
            (as the workflow downloads it) or OCLR's; or two, a selector's and a corrector's. Give
            them before any flag.
        out: or -o, the run folder to create.
        backbone_weights: the pretrained weights of DINO's ViT-B/8, or of ViT-S/8 and ViT-S/16 for
            a selector and a corrector. OCLR needs none.

    Raises:
        ValueError: `out` is there already, or one of the files is not what it should be.
    """
    check_free(out)
    model, config = _open(checkpoints, backbone_weights or [])
    files: list[dict[str, Any]] = [{"name": p.name, "sha256": sha256_of(p)} for p in checkpoints]
    if config.network == "maskformer_dino":
        files[0] |= describe_checkpoint(checkpoints[0])
        print(describe_weights(files[0]))
    settings = {
        "network": network_settings(config),
        CHECKPOINTS: files,
        "version": lrtl.__version__,
        "format": FORMAT,
    }
    with new_path(out) as folder:
        folder.mkdir()
        save_run(folder, model, settings_text(settings))


def _open(checkpoints: list[Path], dino: list[Path]) -> tuple[nn.Module, NetworkConfig]:
    """The network of one checkpoint or of two, and its settings."""
    if len(checkpoints) == 1 and len(dino) <= 1:
        config = released_network(*checkpoints, *(dino or [None]))
        return load_released(NETWORKS[config.network](config), *checkpoints), config
    if len(checkpoints) == len(dino) == 2:
        selector, corrector = checkpoints
        return load_refiner(REFINER, selector, corrector, dino), REFINER
    raise ValueError(
        f"checkpoints: {len(checkpoints)}, backbone weights: {len(dino)}; expected one checkpoint, "
        "with DINO's ViT-B/8 unless it is OCLR's, or a selector and a corrector, with DINO's "
        "ViT-S/8 and ViT-S/16"
    )
