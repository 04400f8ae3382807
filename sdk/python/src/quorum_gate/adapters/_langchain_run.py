"""The functions of a LangChain tool and the values of its run, from which a scope is inferred."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from langchain_core.tools import BaseTool
from langgraph.prebuilt.tool_node import ToolCallRequest

from .._inference import Settings, SettingsReader
from .._origin import data_of


def bodies_of(tool: BaseTool | None) -> list[object]:
    # A tool that is a class of its own implements `_run`, and perhaps `_arun`.
    names = ("func", "coroutine") if hasattr(tool, "func") else ("_run", "_arun")
    return [body for name in names if (body := getattr(tool, name, None))]


def settings_of(request: ToolCallRequest) -> Settings:
    """Any tool can read the run's values, with `get_config` and `get_runtime`."""
    tool, context = request.tool, request.runtime.context
    configurable = request.runtime.config.get("configurable") or {}
    own = {k: v for k, v in configurable.items() if not str(k).startswith(("__", "checkpoint_"))}
    found: Settings = {}
    for body in bodies_of(tool):
        found |= SettingsReader(body).read_in_run(configurable=own, context=context)
    return found


def context_data(request: ToolCallRequest) -> tuple[Any, ...]:
    """The data in the run's context, if the tool takes the runtime."""
    context, tool = request.runtime.context, request.tool
    if context is None or tool is None:
        return ()
    fields = getattr(tool.get_input_schema(), "model_fields", {})
    if not any(n == "runtime" or "Runtime" in str(f.annotation) for n, f in fields.items()):
        return ()
    return (data_of(context) or {n: data_of(v) for n, v in channels_of(context).items()},)


def channels_of(state: object) -> Mapping[str, Any]:
    if isinstance(state, Mapping):
        return state
    names = getattr(state, "__dataclass_fields__", None) or getattr(state, "__dict__", ())
    return {name: getattr(state, name, None) for name in names}
