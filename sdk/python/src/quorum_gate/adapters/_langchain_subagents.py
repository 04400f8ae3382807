"""Tells `_subagents` of every tool that starts inside a LangChain tool call.

A subagent makes tools of its own from the same functions, so only a callback sees them all.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.tracers.context import register_configure_hook

from ._subagents import check_start, inside_tool_call


class _ToolStarts(BaseCallbackHandler):
    raise_error = True
    run_inline = True

    def on_tool_start(self, serialized: dict[str, Any], input_str: str, **details: Any) -> None:
        # Without an id, it is not a model's call but a step of the tool around it.
        if details.get("tool_call_id") is not None:
            check_start(serialized["name"])


_handler: ContextVar[_ToolStarts | None] = ContextVar("quorum_gate_tool_starts", default=None)
register_configure_hook(_handler, inheritable=False)


@contextmanager
def watching_subagents(gated: Collection[str], passing: str | None) -> Iterator[None]:
    token = _handler.set(_ToolStarts())
    try:
        with inside_tool_call(gated, passing):
            yield
    finally:
        _handler.reset(token)
