"""Tells `_subagents` of the tools that models start inside a gated LangChain run."""

from __future__ import annotations

import functools
import threading
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.runnables.config import var_child_runnable_config
from langchain_core.tools import BaseTool
from langchain_core.tracers.context import register_configure_hook
from langgraph.prebuilt.tool_node import ToolCallRequest

from .._recent import Recent
from ._langchain_internals import graph_run
from ._subagents import Gated, check_start, inside_tool_call

_GRAPH_RUNS_MAX = 256

_lock = threading.Lock()
_graph_runs: Recent[object, dict[int, Gated]] = Recent(size_max=_GRAPH_RUNS_MAX)


def watch(owner: object, names: Collection[str], tools: Iterable[object]) -> Gated:
    """The named tools, which the other nodes of the graph may not start for the rest of its run."""
    named = [tool for tool in tools if isinstance(tool, BaseTool) and tool.name in names]
    gated = Gated(names, [function for tool in named for function in functions_of(tool)])
    if gated.functions and (run := _graph_run()) is not None:
        with _lock:
            _graph_runs[run] = _graph_runs.get(run, {}) | {id(owner): gated}
    return gated


def functions_of(tool: BaseTool | None) -> list[object]:
    """What copies of a tool share with it. A tool that is a class of its own stands for itself."""
    found = [getattr(tool, "func", None), getattr(tool, "coroutine", None)]
    return [function for function in found if function is not None] or [tool]


def check_tool(request: ToolCallRequest) -> None:
    """For a tool that a `ToolNode` is about to start."""
    nearby = _graph_runs.get(_graph_run(), {}).values()
    check_start(request.tool_call["name"], functions_of(request.tool), nearby)


@contextmanager
def watching_subagents(gated: Gated) -> Iterator[None]:
    token = _callback().set(_ToolStarts())
    try:
        with inside_tool_call(gated):
            yield
    finally:
        _callback().reset(token)


class _ToolStarts(BaseCallbackHandler):
    """Sees the tools of a subagent that has no `ToolNode`, though only by their names."""

    raise_error = True
    run_inline = True
    ignore_llm = ignore_chat_model = ignore_chain = ignore_retriever = ignore_custom_event = True

    def on_tool_start(self, serialized: dict[str, Any], input_str: str, **details: Any) -> None:
        # Without an id, it is not a model's call but a step of the tool around it.
        if details.get("tool_call_id") is not None:
            check_start(serialized["name"], ())


@functools.cache
def _callback() -> ContextVar[Any]:
    handler: ContextVar[Any] = ContextVar("quorum_gate_tool_starts", default=None)
    register_configure_hook(handler, inheritable=False)
    return handler


def _graph_run() -> object:
    return graph_run(var_child_runnable_config.get() or {})
