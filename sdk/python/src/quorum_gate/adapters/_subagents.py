"""Keeps another agent from using a gated tool without the gate.

A subagent may inherit its parent's tools, but not the middleware or capability that guards them.
Context variables show which runs a gated agent has started. Other runs are left alone.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from types import MethodType

from ..errors import Misconfigured
from ._threads import carry_into_threads


@dataclass(frozen=True, eq=False)
class Gated:
    """The tools that only an adapter guards: their names, and the functions behind them."""

    names: Collection[str]
    functions: Collection[object]


_enclosing: ContextVar[tuple[Gated, ...]] = ContextVar("quorum_gate_gated_tools", default=())
# The gated functions of the tool calls that have started this thread, until those calls end.
_inherited: ContextVar[tuple[list[object], ...]] = ContextVar("quorum_gate_inherited", default=())
_passing: ContextVar[Collection[object]] = ContextVar("quorum_gate_passing_tool", default=())


@contextmanager
def inside_tool_call(gated: Gated) -> Iterator[None]:
    """In the block these tools may not start, except through `passing_gate`."""
    functions = list(gated.functions)
    if functions:
        carry_into_threads(_inherited)
    token = _enclosing.set((*_enclosing.get(), gated))
    inherited = _inherited.set((*filter(None, _inherited.get()), functions))
    try:
        yield
    finally:
        functions.clear()
        _inherited.reset(inherited)
        _enclosing.reset(token)


@contextmanager
def passing_gate(tool: Collection[object]) -> Iterator[None]:
    """In the block this tool may start. It is given by its name or by its functions."""
    token = _passing.set(tool)
    try:
        yield
    finally:
        _passing.reset(token)


def check_start(name: str, functions: Collection[object], nearby: Iterable[Gated] = ()) -> None:
    """Refuses a model's call that has not passed the gate. `nearby` are other agents of its run."""
    if _overlap([name, *functions], _passing.get()):
        return
    enclosing = _enclosing.get()
    gated = [f for agent in (*enclosing, *nearby) for f in agent.functions]
    gated += [function for call in _inherited.get() for function in call]
    if _overlap(functions, gated) or any(name in agent.names for agent in enclosing):
        raise Misconfigured(
            f"a subagent called {name} without the gate, so the call was not run. Guard the tool "
            "itself by putting @gate.guard on its function, or give the subagent the adapter too. "
            "If that agent is meant to run without the gate, give it a function of its own"
        )


def _overlap(ours: Collection[object], theirs: Collection[object]) -> bool:
    return any(
        one is other or (isinstance(one, str | MethodType) and one == other)
        for one in ours
        for other in theirs
    )
