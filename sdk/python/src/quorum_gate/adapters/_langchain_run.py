"""What a LangChain tool and its run have besides the arguments of a call."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from langgraph.prebuilt.tool_node import ToolCallRequest

from .._scopes import refuse_tool, scope_needed


def require_scope(request: ToolCallRequest) -> None:
    """Any tool can read the run's values, with `get_config` and `get_runtime`."""
    tool, name = request.tool, request.tool_call["name"]
    # A tool that is a class of its own implements `_run`, and perhaps `_arun`.
    members = ("func", "coroutine") if hasattr(tool, "func") else ("_run", "_arun")
    bodies = [body for member in members if (body := getattr(tool, member, None))]
    for body in bodies or [None]:
        refuse_tool(name, body)
    if request.runtime.context is not None:
        raise scope_needed(name, "is called in a run with a context")
    for key in request.runtime.config.get("configurable") or {}:
        if key != "thread_id" and not str(key).startswith(("__", "checkpoint_")):
            raise scope_needed(name, f"is called in a run with the configurable value {key}")


def channels_of(state: object) -> Mapping[str, Any]:
    if isinstance(state, Mapping):
        return state
    names = getattr(state, "__dataclass_fields__", None) or getattr(state, "__dict__", ())
    return {name: getattr(state, name, None) for name in names}
