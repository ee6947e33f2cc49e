"""One visible loop for everything that trains: from batches to averaged weights, resumable."""

import signal
import sys
from collections.abc import Callable, Generator
from contextlib import ExitStack, closing, contextmanager, nullcontext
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
from lrtl.machine.compute import Compute
from lrtl.machine.precision import is_fast, with_tf32
from lrtl.models.building import copy_network, start_training
from lrtl.models.interface import Batch, Objective
from lrtl.settings.stages import TrainConfig
from lrtl.train.checkpoints import load_checkpoint, save_checkpoint
from lrtl.train.collapse import find_collapse
from lrtl.train.loader import Steps, read_ahead, to_device
from lrtl.train.metrics import Pace, explain, read_metrics
from lrtl.train.muon import Muon
from lrtl.train.runs import save_run, settings_text
from lrtl.train.snapshots import Snapshots
from lrtl.train.watching import METRICS, Watcher

WARMUP_START = 1e-6  # of the learning rate
READ_EVERY = 25  # steps between readings of losses, for which a GPU is waited for
GRACE_SECONDS = 50  # from SIGTERM to the end of a training whose step or checkpoint is stuck

Tensors = dict[str, Tensor]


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
    judge: Callable[[nn.Module, Compute], dict[str, Any]] | None = None,
    shows_masks: bool = False,
    build: Callable[[Tensors, Compute], Tensors] | None = None,
) -> None:
    """Train a model and save its averaged weights.

    Writes `weights.safetensors`, `metrics.csv` and `config.yaml` into `out`. A checkpoint beside
    it, `{out}.checkpoint`, lets a killed run go on; on CPU the result is the same bit by bit,
    apart from the timings among the metrics.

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
        build: turns the result of `batch`, as tensors on the host, into a batch on the device.
            By default, they are only moved there.

    Raises:
        FloatingPointError: the loss or its gradient is not finite; the step is named.
        InterruptedError: it was told to stop; the step it goes on from is named.
    """
    checkpoint = Path(f"{out}.checkpoint")
    code = code_of(getattr(part, "__module__", "") for part in (fit, model, batch, objective))
    state = load_checkpoint(checkpoint, settings, code)
    compute = _start_compute(training.precision, state)
    trainer = Trainer(model, training, compute)
    state, average = state or {}, trainer.average
    for name, part in trainer.parts.items() if state else ():
        part.load_state_dict(state[name])
    step, metrics, unread = state.get("step", 0), state.get("metrics", []), []  # `step` is the next
    precisions = list(dict.fromkeys([*state.get("precisions", []), compute.precision]))
    print(f"Training in {compute.precision}")
    snapshots = Snapshots(out, average, training.steps, settings, state.get(SNAPSHOTS))
    # The first collapse is kept, because a run that regains its contrast can still be poor.
    collapse, warned = state.get("collapse"), set[str]()
    watcher, pace = Watcher(out, training.steps, state.get("pictures", {})), Pace()

    def read() -> None:
        if rows := read_metrics(unread, out):
            timings = pace.lap(len(rows))
            metrics.extend(row | timings for row in rows)
            unread.clear()

    def warn_once(kind: str, warning: str | None) -> None:
        if warning and kind not in warned:
            bar.write(f"Warning: {out} {warning}", sys.stderr)
            warned.add(kind)

    def save() -> None:
        parts = {name: part.state_dict() for name, part in trainer.parts.items()}
        about = {"metrics": metrics, "precisions": precisions, "step": step, "code": code}
        about |= {SNAPSHOTS: snapshots.state, "collapse": collapse, "pictures": watcher.pictures}
        save_checkpoint(checkpoint, {**parts, **about, "settings": settings})

    steps = range(step, training.steps)
    batches = read_ahead(Steps(batch, seed), steps, training.workers, compute.is_gpu, stop)
    bar = tqdm(desc="train", total=steps.stop, initial=step, unit="step")
    with _cancelling_deadline(stop), closing(batches), closing(watcher), bar:
        for drawn in pace.timed(batches):
            tensors = build(drawn, compute) if build else to_device(drawn, compute.device)
            try:
                terms = trainer.losses(objective, tensors, seed, step)
            except (RuntimeError, TypeError) as error:
                read()  # the first step that diverged is named
                explain(error, f"{out}, step {step}", trainer.outputs, tensors)
                raise
            if shows_masks:
                watcher.draw(step, tensors["frames"], trainer.outputs[0])
            unread.append(trainer.descend(terms, step))
            step += 1
            bar.update()
            if keeps_snapshots:
                snapshots.take(step)
            saving = step % training.checkpoint_every == 0 and step < steps.stop
            if saving or step == steps.stop or step % READ_EVERY == 0:
                read()
                watcher.update(metrics)
                shown = {name: f"{metrics[-1][name]:.3g}" for name in terms}
                bar.set_postfix(shown | {"waiting": f"{metrics[-1]['waiting']:.0%}"}, refresh=False)
                collapse = collapse or find_collapse(metrics, training)
                warn_once("collapse", collapse and f"has collapsed: {collapse}")
                warn_once("waiting", pace.advice(training.workers))
            if stop is not None and stop.is_set():
                break
            if saving:
                save()
        if step < steps.stop:
            read()
            save()
            raise InterruptedError(f"stopped; run again, it goes on from step {step}")

    if steps:
        print(f"Trained {pace.summary()}")
    verdict = {"collapse": collapse} if collapse else judge(average, compute) if judge else {}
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


class Trainer:
    """A network on its device, with its optimiser and EMA weights, and the two halves of a step.

    In half precision, a GPU may use TF32 for what the network keeps in float32. The losses never
    do, in either direction.
    """

    def __init__(self, model: nn.Module, training: TrainConfig, compute: Compute) -> None:
        self.model, self.training, self.compute = model, training, compute
        precision = compute.precision
        start_training(model).to(compute.device)
        would_copy = any(isinstance(part, nn.InstanceNorm2d) for part in model.modules())
        if not (would_copy or hasattr(model, "keeps_layout")):
            model.to(memory_format=torch.channels_last)
        self.average = copy_network(model) if training.ema_every else model
        groups = parameter_groups(model, training.weight_decay)
        self.optimizer = Muon(groups, precision) if training.optimizer == "muon" else AdamW(groups)
        self.parts = {"model": model, "average": self.average, "optimizer": self.optimizer}
        self.allows_tf32 = compute.is_gpu and precision != "float32"
        self.outputs: list[Any] = []  # of the network, in the current step

    def losses(self, objective: Objective, batch: Tensors, seed: int, step: int) -> Tensors:
        """Compute the terms of a step's objective."""
        # Dropout, too, depends on seed and step alone; a CPU takes 32 bits of a seed.
        torch.manual_seed(int(np.random.SeedSequence([seed, step]).generate_state(1)[0]))
        return objective(self._forward, batch, step)

    def descend(self, terms: Tensors, step: int) -> dict[str, Any]:
        """Update the weights and their average. Return the step's metrics, still on the device."""
        training, rate = self.training, learning_rate(step, self.training)
        with ExitStack() as tf32:
            for output in self.outputs if self.allows_tf32 else ():
                if isinstance(output, Tensor) and output.requires_grad:  # where the losses end
                    output.register_hook(lambda _: tf32.enter_context(with_tf32()))
            self.outputs.clear()
            taken = take_step(self.model, self.optimizer, terms["loss"], rate, training)
        if training.ema_every and step % training.ema_every == 0:
            update_average(self.average, self.model, ema_decay(step, training))
        return {"step": step, **{name: term.detach() for name, term in terms.items()}, **taken}

    def _forward(self, *inputs: Tensor) -> Any:
        tf32 = with_tf32() if self.allows_tf32 else nullcontext()
        with self.compute.autocast(), tf32:
            self.outputs.append(self.model(*inputs))
        return self.outputs[-1]


def _start_compute(wanted: str, state: dict | None) -> Compute:
    """Open the device. A resumed `auto` run keeps its precision, unless that is slow here."""
    if wanted == "network":
        raise ValueError("the precision network is for configs; pass auto, float32 or bfloat16")
    compute = Compute.start(wanted)
    if wanted == "auto" and state and state["precisions"]:
        before = state["precisions"][-1]
        if is_fast(before, compute.device):
            return compute.in_precision(before)
    return compute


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
