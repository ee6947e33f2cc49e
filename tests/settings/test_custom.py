"""Names of a user's own code: their digests, their import, and mistakes in that code."""

import importlib
import sys
from dataclasses import replace
from pathlib import Path

import pytest
import torch

from lrtl.models.building import build_network
from lrtl.settings.custom import load_custom, pinned
from lrtl.settings.loading import load_config
from lrtl.settings.resolve import resolve, resolve_store, stores_of
from lrtl.train.objective import TERMS
from tests.small import LOSSES, NETWORK

FILES = {
    "idea/__init__.py": "BASE = 1\n",
    "idea/scale.py": "import far_helper\nFACTOR = 2\n",
    "far_helper.py": "POWER = 3\n",
    "idea/unused.py": "LIMIT = 4\n",
    "idea/terms.py": '''
from . import scale
open("imported", "w").close()
def helper(x):
    return x + 5
def loss(masks, batch, config):
    """Version 6."""
    return helper(masks.mean()) * scale.FACTOR  # and 7
def other(masks, batch, config):
    return masks * 8
def constant(masks, batch, config):
    return masks.detach().mean()
def network(config):
    import torch
    return torch.nn.Conv2d(3, 4, 16, 16)
''',
}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    Path("idea").mkdir()
    for name, text in FILES.items():
        Path(name).write_text(text)
    importlib.invalidate_caches()
    yield
    for name in [name for name in sys.modules if name.startswith(("idea", "far_helper"))]:
        del sys.modules[name]


@pytest.mark.parametrize("digit", "12345678")
def test_a_digest_covers_the_code_that_runs_and_imports_none(digit):
    before = pinned("idea.terms:loss")
    for name, text in FILES.items():
        Path(name).write_text(text.replace(digit, "99"))
    assert (pinned(before) != before) == (digit in "1235") and not Path("imported").exists()


def test_code_that_was_edited_after_planning_is_refused():
    name = pinned("idea.terms:loss")
    Path("far_helper.py").write_text("")
    with pytest.raises(ValueError, match="edited"):
        load_custom(name)
    assert load_custom(pinned(name))(torch.ones(1), {}, None) == 12


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("absent:loss", r"absent\.py"),
        ("idea.terms:los", r"terms\.py has no .* los;"),
        ("random:loss", r"random\.py is hidden"),
        ("idea.terms:other", "scalar"),
        ("idea.terms:constant", "no gradient"),
    ],
)
def test_a_mistaken_loss_is_named(name, text):
    Path("random.py").touch()
    losses = replace(LOSSES, custom_loss=name, custom_weight=1)
    with pytest.raises(ValueError, match=text):
        TERMS["custom"](torch.ones(1, 2, 3, 3, requires_grad=True), {}, losses)


@pytest.mark.parametrize("half", [{"custom_loss": "idea.terms:loss"}, {"custom_weight": 1}])
def test_a_loss_and_its_weight_need_each_other(half):
    with pytest.raises(ValueError, match="custom_weight"):
        replace(LOSSES, **half)


def test_logits_may_have_any_size_but_must_have_all_components():
    config, frames = replace(NETWORK, network="idea.terms:network"), torch.zeros(2, 3, 32, 48)
    assert build_network(replace(config, components=4))(frames).shape == (2, 4, 32, 48)
    with pytest.raises(ValueError, match=r"return logits \(2, 3, h, w\)"):
        build_network(replace(config, components=3))(frames)


def test_a_dataset_may_name_a_tracker_and_a_network_keeps_the_excerpts():
    own = "{tracks: {tracker: 'idea.terms:Fast'}, network: {network: 'idea.terms:network'}}"
    Path("config.yaml").write_text(f"preset: laptop\ndatasets: {{davis: {own}}}\n")
    config = load_config(Path())
    store = stores_of(config, "davis", "lrtl")["tracks"]
    assert resolve_store(config, "davis", "tracks", store)["tracks"]["tracker"] == "idea.terms:Fast"
    assert resolve(config, "davis", "lrtl")["samples"]["excerpts"] == 3
    assert store.isidentifier() and not Path("imported").exists()
