"""One visible loop for everything that trains: from batches to averaged weights, resumable."""

import math
import signal
import sys
from collections.abc import Callable, Generator
from contextlib import closing, contextmanager
from pathlib import Path
from threading import Event
from typing import Any

import numpy as np
import pandas as pd
import torch
from torch import Tensor, nn
from torch.optim import AdamW
from tqdm import tqdm

from lrtl.files.code import code_of
from lrtl.files.runs import SNAPSHOTS, growing_metrics
from lrtl.files.tables import write_csv
from lrtl.machine.cores import CHOSEN_DEVICE
from lrtl.machine.device import device
from lrtl.machine.precision import autocast, is_fast, resolve_precision
from lrtl.models.building import copy_network, start_training
from lrtl.models.interface import Batch, Objective
from lrtl.settings.stages import TrainConfig
from lrtl.train.checkpoints import load_checkpoint, save_checkpoint
from lrtl.train.collapse import find_collapse
from lrtl.train.loader import Steps, read_ahead
from lrtl.train.muon import Muon
from lrtl.train.runs import save_run, settings_text
from lrtl.train.snapshots import Snapshots
from lrtl.train.watching import METRICS, Watcher

WARMUP_START = 1e-6  # of the learning rate
REMEDY = "lower training.learning_rate"
READ_EVERY = 25  # steps between readings of losses, for which a GPU is waited for
GRACE_SECONDS = 50  # from SIGTERM to the end of a training whose step or checkpoint is stuck


def fit(
    model: nn.Module,
    batch: Callable[[int, int], Batch],
    objective: Objective,
    training: TrainConfig,
    seed: int,
    settings: str,
    out: Path,
    stop: Event | None = None,
    keeps_snapshots: bool = False,
    judge: Callable[[nn.Module], dict[str, Any]] | None = None,
    shows_masks: bool = False,
) -> None:
    """Train a model and save its averaged weights.

    Writes `weights.safetensors`, `metrics.csv` and `config.yaml` into `out`. A checkpoint beside
    it, `{out}.checkpoint`, lets a killed run go on; on CPU the result is the same bit by bit.

    The losses of up to `READ_EVERY` steps are read together, for which alone, beside what an
    objective decomposes, the loop waits for a GPU; one that diverged takes the steps up to the next
    reading too, but saves none of them.

    `computed_in` of `config.yaml` names the precision of the model's passes, or all in turn where a
    run by `precision: auto` went on on another kind of machine; then its bytes are of neither.

    Args:
        model: with the weights to begin with.
        batch: of a seed and a step.
        objective: what is minimised.
        training: steps, learning rate and averaging.
        seed: of batches and of dropout.
        settings: text of all that the weights depend on, by which a checkpoint is told.
        out: the run's folder.
        stop: once it is set, the running step is finished, a checkpoint is saved and the run ends.
        keeps_snapshots: whether the run also gets its averaged weights at intervals.
        judge: describes the trained model for `config.yaml`. A `failure` there is a warning.
        shows_masks: whether the model maps `frames` to logits, which TensorBoard then shows.

    Raises:
        FloatingPointError: the loss or its gradient is not finite; the step is named.
        InterruptedError: it was told to stop; the step it goes on from is named.
    """
    where = device()
    checkpoint = Path(f"{out}.checkpoint")
    code = code_of(getattr(part, "__module__", "") for part in (fit, model, batch, objective))
    state = load_checkpoint(checkpoint, settings, code)
    on_gpu, precision = where.type == "cuda", _precision(training.precision, where, state)
    if on_gpu:
        torch.cuda.set_device(where)  # else pinned memory opens a context on the first GPU
    start_training(model).to(where)
    would_copy = any(isinstance(part, nn.InstanceNorm2d) for part in model.modules())
    if not (would_copy or hasattr(model, "keeps_layout")):
        model.to(memory_format=torch.channels_last)
    average = copy_network(model) if training.ema_every else model
    groups = parameter_groups(model, training.weight_decay)
    optimizer = Muon(groups, precision) if training.optimizer == "muon" else AdamW(groups)
    parts = {"model": model, "average": average, "optimizer": optimizer}

    start, metrics, unread, precisions = 0, [], [], []
    if state is not None:
        for name, part in parts.items():
            part.load_state_dict(state[name])
        start, metrics, precisions = state["step"], state["metrics"], state["precisions"]
    precisions = list(dict.fromkeys([*precisions, precision]))
    print(f"Training in {precision}")
    snapshots = Snapshots(out, average, training.steps, settings, (state or {}).get(SNAPSHOTS))
    # The first collapse is kept, because a run that regains its contrast can still be poor.
    collapse, has_warned = (state or {}).get("collapse"), False
    watcher = Watcher(out, training.steps, (state or {}).get("pictures", {}))

    outputs: list[Any] = []  # of the current step

    def forward(*inputs: Tensor) -> Any:
        with autocast(where, precision):
            outputs.append(model(*inputs))
        return outputs[-1]

    def save(step: int) -> None:
        state = {name: part.state_dict() for name, part in parts.items()}
        about = {"metrics": metrics, "precisions": precisions, "step": step, "code": code}
        about |= {SNAPSHOTS: snapshots.state, "collapse": collapse, "pictures": watcher.pictures}
        save_checkpoint(checkpoint, {**state, **about, "settings": settings})

    step, steps = start, range(start, training.steps)  # `step` is the next one to take
    batches = read_ahead(Steps(batch, seed), steps, training.workers, on_gpu, stop)
    bar = tqdm(desc="train", total=steps.stop, initial=start, unit="step")
    with _cancelling_deadline(stop), closing(batches), closing(watcher), bar:
        for arrays in batches:
            tensors = {name: x.to(where, non_blocking=on_gpu) for name, x in arrays.items()}
            # Dropout, too, depends on seed and step alone; a CPU takes 32 bits of a seed.
            torch.manual_seed(int(np.random.SeedSequence([seed, step]).generate_state(1)[0]))
            try:
                terms = objective(forward, tensors, step)
            except (RuntimeError, TypeError) as error:
                read_metrics(unread, out)  # the first step that diverged is named
                _explain(error, f"{out}, step {step}", outputs, tensors)
                raise
            if shows_masks:
                watcher.draw(step, tensors["frames"], outputs[0])
            outputs.clear()

            rate = learning_rate(step, training)
            taken = take_step(model, optimizer, terms["loss"], rate, training)
            if training.ema_every and step % training.ema_every == 0:
                update_average(average, model, ema_decay(step, training))
            terms = {name: term.detach() for name, term in terms.items()}
            unread.append({"step": step, **terms, **taken})
            step += 1
            bar.update()
            if keeps_snapshots:
                snapshots.take(step)
            saving = step % training.checkpoint_every == 0 and step < steps.stop
            if saving or step == steps.stop or step % READ_EVERY == 0:
                metrics += read_metrics(unread, out)
                unread = []
                watcher.update(metrics)
                bar.set_postfix({n: f"{metrics[-1][n]:.3g}" for n in terms}, refresh=False)
                collapse = collapse or find_collapse(metrics, training)
                if collapse and not has_warned:
                    bar.write(f"Warning: {out} has collapsed: {collapse}", sys.stderr)
                    has_warned = True
            if stop is not None and stop.is_set():
                break
            if saving:
                save(step)
        if step < steps.stop:
            metrics += read_metrics(unread, out)
            save(step)
            raise InterruptedError(f"stopped; run again, it goes on from step {step}")

    verdict = {"collapse": collapse} if collapse else judge(average) if judge else {}
    write_csv(pd.DataFrame(metrics), out / METRICS)
    outcome: dict[str, Any] = {"computed_in": precisions}
    outcome |= snapshots.publish() if keeps_snapshots else {}
    outcome |= verdict
    if "failure" in outcome:
        print(f"Warning: {out} may have failed: {outcome['failure']}", file=sys.stderr)
    save_run(out, average, settings + settings_text(outcome))
    checkpoint.unlink(missing_ok=True)
    growing_metrics(out).unlink(missing_ok=True)
    snapshots.discard()


def _precision(wanted: str, where: torch.device, state: dict | None) -> str:
    """Resolve a precision. A resumed `auto` run keeps its own, unless that is slow here."""
    if wanted == "auto" and state and state["precisions"]:
        before = state["precisions"][-1]
        if is_fast(before, where):
            return before
    return resolve_precision(wanted, where)


def _explain(error: Exception, where: str, outputs: list[Any], batch: dict[str, Tensor]) -> None:
    """Raise an error with the cause and remedy of an objective's failure, if they are known."""
    if isinstance(error, TypeError) and "MPS" in str(error):
        raise ValueError(f"training needs float64, which mps lacks; set {CHOSEN_DEVICE}=cpu")
    if not isinstance(error, torch.linalg.LinAlgError):
        return
    if not _is_finite(list(batch.values())):
        advice = "the batch is not finite; check the inputs with lrtl verify"
    elif not _is_finite(outputs):
        advice = f"the network's output is not finite; {REMEDY}"
    else:
        advice = (
            "the network has not diverged, so the solver failed; run again to resume from the last "
            "checkpoint. If that fails on a GPU, check its free memory and torch's CUDA build"
        )
    raise FloatingPointError(f"{where}: {error}; {advice}") from error


def _is_finite(values: Any) -> bool:
    if isinstance(values, list | tuple):
        return all(map(_is_finite, values))
    return not isinstance(values, Tensor) or bool(values.isfinite().all())


class _Terminated(Event):
    """Set by SIGTERM, which also starts a timer that kills the process."""


def stop_at_sigterm() -> Event:
    """Return an event for `fit` that SIGTERM sets from now on.

    If `fit` has not saved a checkpoint `GRACE_SECONDS` later, the process is killed.
    """
    stop = _Terminated()

    def terminate(*_: object) -> None:
        if not stop.is_set():
            stop.set()
            signal.signal(signal.SIGALRM, signal.SIG_DFL)  # ends even a call that is stuck in C
            signal.alarm(GRACE_SECONDS)

    signal.signal(signal.SIGTERM, terminate)
    return stop


@contextmanager
def _cancelling_deadline(stop: Event | None) -> Generator[None]:
    try:
        yield
    finally:
        if isinstance(stop, _Terminated) and stop.is_set():
            signal.alarm(0)


def take_step(
    model: nn.Module,
    optimizer: torch.optim.Optimizer,
    loss: Tensor,
    rate: float,
    training: TrainConfig,
) -> dict[str, float | Tensor]:
    """Go down the gradient of a loss, clipped; the learning rate and the norm before clipping."""
    for group in optimizer.param_groups:
        group["lr"] = rate
    optimizer.zero_grad()
    loss.backward()
    norm = nn.utils.clip_grad_norm_(model.parameters(), training.gradient_clip)
    optimizer.step()
    return {"rate": rate, "gradient_norm": norm}


def read_metrics(rows: list[dict], out: Path) -> list[dict]:
    """Rows with numbers for their scalar tensors, fetched from the device all at once.

    Raises:
        FloatingPointError: a gradient norm is not finite; the first such step is named.
    """
    if not rows:
        return []
    names = [name for name, value in rows[0].items() if isinstance(value, Tensor)]
    values = torch.stack([row[name] for row in rows for name in names]).view(len(rows), -1)
    rows = [
        row | dict(zip(names, numbers, strict=True))
        for row, numbers in zip(rows, values.tolist(), strict=True)
    ]
    for row in rows:
        if not math.isfinite(row["gradient_norm"]):
            loss, norm = row["loss"], row["gradient_norm"]
            where = f"{out}, step {row['step']}"
            raise FloatingPointError(f"{where}: loss {loss}, gradient norm {norm}; {_blame(row)}")
    return rows


def _blame(row: dict) -> str:
    """Name the terms of a step that are not finite, with a remedy."""
    others = ("loss", "gradient_norm", "contrast", "largest")
    terms = [name for name in row if name not in others and not math.isfinite(row[name])]
    has_masks = math.isfinite(row.get("contrast", 0))
    if has_masks and "custom" in row and terms in ([], ["custom"]):
        what = "is not finite" if terms else "may have no finite gradient"
        return f"your custom_loss {what}; look for a logarithm, root or division at 0 or below"
    said = f"these terms are not finite: {', '.join(terms)}; " if terms else ""
    return said + (REMEDY if row["step"] else "check the network's first output, and its inputs")


def parameter_groups(model: nn.Module, weight_decay: float) -> list[dict]:
    """Weights of convolutions and linear layers decay; norms, biases and embeddings do not.

    Released, biases decay as well. Frozen parameters are in no group.
    """
    trained = {name: p for name, p in model.named_parameters() if p.requires_grad}
    embeddings = {p for m in model.modules() if isinstance(m, nn.Embedding) for p in m.parameters()}
    decayed, kept = [], []
    for name, p in trained.items():
        bare = p.ndim <= 1 or p in embeddings or name.endswith("relative_position_bias_table")
        (kept if bare else decayed).append(p)
    return [
        {"params": decayed, "weight_decay": weight_decay},
        {"params": kept, "weight_decay": 0.0},
    ]


def learning_rate(step: int, training: TrainConfig) -> float:
    """Linear warm-up from `WARMUP_START`, times polynomial decay towards zero at `decay_steps`."""
    done = min(1.0, step / training.warmup_steps) if training.warmup_steps else 1.0
    warmup = WARMUP_START + (1 - WARMUP_START) * done
    decay = (1 - step / training.decay_steps) ** training.decay_power
    return training.learning_rate * warmup * decay


def ema_decay(step: int, training: TrainConfig) -> float:
    """Decay 1 - (1 + step - warmup)^-power of the moving average after a step, counted from 0.

    0, a copy, during the warm-up and at the first update behind it, as in the released code.
    """
    after = step - training.ema_warmup
    first = after <= training.ema_every
    return 0.0 if first else min(1 - (1 + after) ** -training.ema_power, training.ema_cap)


@torch.no_grad()
def update_average(average: nn.Module, model: nn.Module, decay: float) -> None:
    """Move the averaged weights and batch statistics towards the model's, in place."""
    current = model.state_dict()
    for name, value in average.state_dict().items():
        if value.is_floating_point():
            value.lerp_(current[name], 1 - decay)
        else:
            value.copy_(current[name])
