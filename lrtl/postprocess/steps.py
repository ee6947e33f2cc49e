"""The steps that some settings enable. Each is built at its first use, as most import torch."""

from collections.abc import Iterator, Mapping
from pkgutil import resolve_name
from typing import Any

from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Proposer, Runner, Window
from lrtl.settings.stages import MergeConfig
from lrtl.settings.steps import STEPS, Stage, enabled_steps


class Steps(Mapping[str, Step]):
    """The enabled steps by name, in the order in which they run.

    Args:
        config: the settings, with the paths of any pretrained weights.
        propose: segments the frames inside a masked field of view, and a background's samples.
        count: the user-specified number of individuals, for steps that survey a sequence.
    """

    def __init__(self, config: MergeConfig, propose: Proposer, count: int = 0) -> None:
        self.methods = enabled_steps(config)
        self.parts = {"config": config, "propose": propose, "count": count, "draw": self._draw}
        self.built: dict[str, Step] = {}
        self.waiting: dict[str, Any] = {}  # restored states of steps that are not built yet

    def __getitem__(self, name: str) -> Step:
        if name not in self.built:
            self.built[name] = self.methods[name](*map(self._part, STEPS[name].takes))
        if name in self.waiting:
            self.built[name].restore(self.waiting.pop(name))
        return self.built[name]

    def __contains__(self, name: object) -> bool:
        return name in self.methods

    def __iter__(self) -> Iterator[str]:
        return iter(self.methods)

    def __len__(self) -> int:
        return len(self.methods)

    def names(self, *stages: Stage) -> list[str]:
        """Name the steps of some stages."""
        return [name for name in self if STEPS[name].stage in stages]

    def of(self, *stages: Stage) -> list[Step]:
        """List the steps of some stages."""
        return [self[name] for name in self.names(*stages)]

    def needs_flow(self, name: str) -> bool:
        """Tell whether a step needs the flow of every frame, without building it."""
        return resolve_name(self.methods[name].code).needs_flow

    def state(self) -> dict[str, Any]:
        """Return what the steps carry to the next window, by name."""
        states = {name: step.state() for name, step in self.built.items()}
        return {name: own for name, own in states.items() if own is not None} | self.waiting

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        self.waiting = dict(state)
        for name in self.built.keys() & state:
            self.built[name].restore(self.waiting.pop(name))

    def _part(self, name: str) -> Any:
        """Give an argument of a step; see `Entry.takes`."""
        if name == "inside":
            return self.of("inside")
        return self.parts[name] if name in self.parts else self[name]

    def _draw(self, window: Window, runner: Runner) -> Window:
        return self["boundaries"](window, runner)
