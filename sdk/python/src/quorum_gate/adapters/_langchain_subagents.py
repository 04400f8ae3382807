"""Tells `_subagents` of every tool that a model starts in LangChain.

A subagent makes tools of its own from the same functions, so only a callback sees them all.
"""

from __future__ import annotations

import inspect
import threading
from collections.abc import Collection, Iterable
from contextvars import ContextVar
from typing import Any

from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.runnables.config import RunnableConfig, var_child_runnable_config
from langchain_core.tools import BaseTool
from langchain_core.tracers.context import register_configure_hook

from .._recent import Recent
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


def graph_run(config: RunnableConfig) -> object:
    """An object that a run of a graph shares with its subgraphs, and with no other run."""
    return getattr((config.get("configurable") or {}).get("__pregel_runtime"), "control", None)


class _ToolStarts(BaseCallbackHandler):
    raise_error = True
    run_inline = True
    ignore_llm = ignore_chat_model = ignore_chain = ignore_retriever = ignore_custom_event = True

    def on_tool_start(self, serialized: dict[str, Any], input_str: str, **details: Any) -> None:
        # Without an id, it is not a model's call but a step of the tool around it.
        if details.get("tool_call_id") is not None:
            nearby = _graph_runs.get(_graph_run(), {}).values()
            check_start(serialized["name"], functions_of(_starting_tool()), nearby)


# As a default, the handler also reaches threads that have no context variables.
_HANDLER = _ToolStarts()
register_configure_hook(ContextVar("quorum_gate_tool_starts", default=_HANDLER), inheritable=False)


def _starting_tool() -> BaseTool | None:
    # A callback is told only the name, which unrelated agents may use for tools of their own.
    frame = inspect.currentframe()
    while frame is not None:
        if frame.f_code.co_name in ("run", "arun"):
            tool = frame.f_locals.get("self")
            if isinstance(tool, BaseTool):
                return tool
        frame = frame.f_back
    return None


def _graph_run() -> object:
    return graph_run(var_child_runnable_config.get() or {})
