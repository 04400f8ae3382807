"""Tells `_subagents` of the tools that models start inside a gated LangChain run."""

from __future__ import annotations

import threading
from collections.abc import Collection, Iterable

from langchain_core.runnables.config import var_child_runnable_config
from langchain_core.tools import BaseTool

from .._recent import Recent
from ._langchain_internals import graph_run
from ._subagents import Gated, check_start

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


def check_tool(tool: BaseTool) -> None:
    """For a tool that a model's call is about to start."""
    check_start(tool.name, functions_of(tool), _graph_runs.get(_graph_run(), {}).values())


def _graph_run() -> object:
    return graph_run(var_child_runnable_config.get() or {})
