"""Each motion loss alone teaches a network to find the object of a synthetic video.

Flow and tracks are estimated. Motion chooses the foreground components, so neither the proposer nor
post-processing nor ground truth helps.
"""

from dataclasses import replace

import pytest

from lrtl.commands.components import write_components
from lrtl.evaluate.score import score
from lrtl.inference.runs import WEIGHTS
from lrtl.inference.sequences import write_foreground
from lrtl.settings.resolve import resolve
from lrtl.settings.stages import LossConfig
from lrtl.train import objective
from lrtl.train.segmenter import train
from tests.conftest import merge_config
from tests.small import NETWORK, SAMPLES, TRAINING, read_config

pytestmark = pytest.mark.full_training

STEPS, FOUND, MISSED = 120, 0.65, 0.35
LOSSES = {"flow_only": "flow", "tracks_only": "trajectory"}


@pytest.fixture
def jaccard_after(motions, comet, tmp_path):
    def run(experiment, steps=STEPS, seed=0):
        # A small U-Net needs the modified trajectory loss.
        config = read_config(preset="cpu" if experiment == "tracks_only" else "laptop")
        losses = LossConfig(**resolve(config, "davis", experiment)["losses"])
        samples = replace(SAMPLES, track_count=256, window_sides="one", moving_share=0.5)
        training = replace(
            TRAINING, steps=steps, decay_steps=STEPS, learning_rate=2e-2, checkpoint_every=STEPS
        )
        run, components, masks = (tmp_path / name for name in ("run", "components.zarr", "masks"))
        train(motions, samples, NETWORK, losses, training, seed, run)
        write_components(run / WEIGHTS, comet.folder, components)
        write_foreground(
            components, comet.folder, motions[0].flow.path, out=masks, config=merge_config()
        )
        return score([comet.folder], [masks])["J"].mean()

    return run


def test_an_untrained_network_misses_the_object(jaccard_after):
    assert jaccard_after("flow_only", steps=0) < MISSED


@pytest.mark.parametrize("experiment", LOSSES)
def test_one_loss_alone_finds_the_object(jaccard_after, experiment):
    assert jaccard_after(experiment) > FOUND


@pytest.mark.parametrize("experiment", LOSSES)
def test_a_loss_that_reads_masks_upside_down_misses_it(jaccard_after, monkeypatch, experiment):
    loss = objective.TERMS[term := LOSSES[experiment]]
    monkeypatch.setitem(objective.TERMS, term, lambda m, *rest: loss(m.flip(2, 3), *rest))
    assert jaccard_after(experiment) < MISSED
