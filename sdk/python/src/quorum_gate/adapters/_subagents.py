"""Keeps an agent that runs inside a tool call from using a gated tool without the gate.

A subagent may inherit its parent's tools, but not the middleware or capability that guards them.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from ..errors import Misconfigured

_gated: ContextVar[frozenset[str]] = ContextVar("quorum_gate_gated_tools", default=frozenset())


@contextmanager
def inside_tool_call(gated: Collection[str], passing: str | None) -> Iterator[None]:
    """In the block, the `gated` tools may not start, except the one that is `passing` the gate."""
    token = _gated.set(_gated.get().union(gated) - {passing})
    try:
        yield
    finally:
        _gated.reset(token)


def check_start(name: str) -> None:
    if name in _gated.get():
        raise Misconfigured(
            f"a subagent called {name} without the gate, so the call was not run. Guard the tool "
            "itself by putting @gate.guard on its function, or give the subagent the adapter too"
        )
