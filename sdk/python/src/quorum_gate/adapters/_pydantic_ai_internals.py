"""All uses of Pydantic AI that are not public.

Importing this module changes nothing. The first `GateCapability` calls `watch_subagents`.
"""

from __future__ import annotations

import functools
from typing import Any

from pydantic_ai import RunContext
from pydantic_ai._function_schema import FunctionSchema
from pydantic_ai.toolsets import ToolsetTool

from ._subagents import check_start


def bind(tool: ToolsetTool[Any], values: dict[str, Any], ctx: RunContext[Any]) -> Any:
    """The positional and the named arguments of a tool's function."""
    return _function_schema(tool)._call_args(values, ctx)


def _function_schema(tool: ToolsetTool[Any]) -> Any:
    while hasattr(tool, "source_tool"):
        tool = tool.source_tool
    return getattr(getattr(tool, "call_func", None), "__self__", None)


def function_of(tool: ToolsetTool[Any]) -> Any:
    """The function behind a tool, if there is one."""
    return getattr(_function_schema(tool), "function", None)


@functools.cache
def watch_subagents() -> None:
    """Pydantic AI has no hook for the runs of other agents, so all function tools have to check."""
    call = FunctionSchema.call

    @functools.wraps(call)
    async def checked(self: FunctionSchema, /, *args: Any, **kwargs: Any) -> Any:
        check_start(self.name, [self.function])
        return await call(self, *args, **kwargs)

    FunctionSchema.call = checked  # type: ignore[assignment]
