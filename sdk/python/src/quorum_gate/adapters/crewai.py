"""CrewAI: a wrapped tool.

    agent = Agent(..., tools=[guard_tool(gate, update_contacts, "crm.contacts")])

Not a hook, since a hook that raises lets the call through. And the wrapper raises nothing about the
gate or the write, since CrewAI runs a tool that raises up to six times: it returns a `ToolFailure`.
Only errors that are declared to have written nothing are raised, and CrewAI may retry those.
"""

from __future__ import annotations

import asyncio
import contextvars
import inspect
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Literal

from crewai.context import get_current_task_id
from crewai.execution import get_execution_uuid
from crewai.tools import BaseTool
from crewai.tools.tool_failure import ToolFailure
from pydantic import PrivateAttr, ValidationError

from .._context import ContextSource
from .._failures import ErrorResult, ErrorTypes, Failures, ResultTest
from .._json import encode
from .._origin import Origin
from ..client import BaseGate
from ..errors import GateError, Misconfigured
from ._schema import Schema, invalid
from ._tool_call import Recorded, Route, Target, ToolCall, check_options, check_run_id, for_model

__all__ = ["guard_tool"]


def guard_tool(
    gate: BaseGate,
    tool: BaseTool,
    target: str | Target | None = None,
    *,
    hold: Literal["wait", "tell"] = "wait",
    run_id: str | Callable[[], str] | None = None,
    context: ContextSource | None = None,
    not_done: ErrorTypes = (),
    atomic: bool | None = None,
    not_done_if: ResultTest | None = None,
) -> BaseTool:
    """A tool with the same name and schema, that runs `tool` only as the gate allows.

    CrewAI gives tools no call ids. So equal calls within one task of one kickoff are one call: the
    first writes, and the others get its outcome.

    Args:
        target: the resource; not needed for a guarded function.
        hold: a held call blocks until people decide, or returns text for the model.
        run_id: names the job, such as a ticket, in place of kickoff and task. Equal calls are then
            one call also after a restart. `tell` needs it.
        context: for rules and reviewers: a mapping, or a function of the tool's arguments by name.
        not_done, atomic, not_done_if: the failures that wrote nothing, as in `Call`.
    """
    check_options({}, hold, ("wait", "tell"), context=context)
    check_run_id(run_id, hold)
    if not isinstance(tool, BaseTool):
        raise Misconfigured(
            "guard_tool takes a CrewAI tool: decorate the function with @tool first"
        )
    failures = Failures.from_options(not_done, atomic, not_done_if)
    route = Route.find(gate, target, getattr(tool, "func", None), context, failures)
    if route is None:
        raise Misconfigured(f"name the resource that {tool.name} writes to")
    fields = {name: getattr(tool, name) for name in BaseTool.model_fields}
    # A cached answer would keep saying "held" after the approval.
    fields["cache_function"] = _never
    guarded = GuardedTool(**fields)
    guarded._tool, guarded._route, guarded._hold, guarded._run_id = tool, route, hold, run_id
    return guarded


class ToolReportedError(ErrorResult):
    """The tool returned a `ToolFailure`, so it may have written."""


class GuardedTool(BaseTool):
    """What `guard_tool` returns."""

    _tool: BaseTool = PrivateAttr()
    _route: Route = PrivateAttr()
    _hold: Literal["wait", "tell"] = PrivateAttr()
    _run_id: str | Callable[[], str] | None = PrivateAttr()

    def _run(self, /, *args: Any, **kwargs: Any) -> Any:
        def invoke(revised: dict[str, Any] | None) -> Any:
            result = self._tool._run(**self._arguments(kwargs, revised))
            return self._checked(_finish(result) if inspect.iscoroutine(result) else result)

        try:
            return _value(self._call(args, kwargs).run(invoke))
        except GateError as error:
            return _failure(error)

    async def _arun(self, /, *args: Any, **kwargs: Any) -> Any:
        async def invoke(revised: dict[str, Any] | None) -> Any:
            tool, arguments = self._tool, self._arguments(kwargs, revised)
            # The `_arun` of a function tool runs a sync function, and raises afterwards.
            has_own = type(tool)._arun is not BaseTool._arun and not hasattr(tool, "func")
            if has_own:
                return self._checked(await tool._arun(**arguments))
            result = await asyncio.to_thread(lambda: tool._run(**arguments))
            return self._checked(await result if inspect.isawaitable(result) else result)

        try:
            return _value(await self._call(args, kwargs).arun(invoke))
        except GateError as error:
            return _failure(error)

    def format_output_for_agent(self, raw_result: Any) -> str:
        if isinstance(raw_result, ToolFailure):
            return super().format_output_for_agent(raw_result)
        return self._tool.format_output_for_agent(raw_result)

    def _call(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> ToolCall:
        if args:
            raise TypeError(f"pass the arguments of {self.name} by name")
        if self._run_id is not None:
            run = [self._run_id() if callable(self._run_id) else self._run_id]
            origin = Origin(known=(encode(run, "run_id"),))
        else:
            run = [get_execution_uuid() or uuid.uuid4().hex, get_current_task_id() or ""]
            # A new kickoff may be the restart of one that crashed.
            origin = Origin(presumed=(run,))
        schema = Schema(self.args_schema.model_json_schema())
        payload = schema.of_validated(kwargs)
        identity = ["crewai", run, self.name, payload]
        return ToolCall(self._route, schema, payload, identity, self._hold, self.name, origin)

    def _arguments(self, asked: dict[str, Any], revised: dict[str, Any] | None) -> dict[str, Any]:
        if revised is None:
            return asked
        try:
            return self.args_schema.model_validate(revised, by_name=True).model_dump()
        except ValidationError as error:
            raise invalid(error.errors()) from None

    def _checked(self, result: Any) -> Any:
        if isinstance(result, ToolFailure) and self._route.guard is None:
            raise ToolReportedError(result.message, result, result)
        return result


def _finish(coroutine: Any) -> Any:
    """In a thread of its own, since `akickoff` may call sync tools from a running event loop."""
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(contextvars.copy_context().run, asyncio.run, coroutine).result()


def _value(result: Any) -> Any:
    return result.value if isinstance(result, Recorded) else result


def _failure(error: GateError) -> ToolFailure:
    details = {"error": type(error).__name__, "intent_id": error.intent_id, "url": error.url}
    return ToolFailure(message=for_model(error), details=details)


def _never(_arguments: Any = None, _result: Any = None) -> bool:
    return False
