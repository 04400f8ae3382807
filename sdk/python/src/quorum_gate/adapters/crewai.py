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
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any, Literal

from .._failures import ErrorResult, ErrorTypes, Failures, ResultTest
from .._json import canonical, encode
from .._origin import Origin
from .._scopes import refuse_tool
from .._values.fields import without
from ..client import BaseGate
from ..errors import GateError, Misconfigured
from ..outcomes import with_note
from ._schema import Schema, invalid
from ._tool_call import (
    Recorded,
    Route,
    Target,
    ToolCall,
    ToolContextSource,
    check_options,
    check_run_id,
    for_model,
    read_scope,
    with_scope,
)
from ._versions import importing_framework

with importing_framework("crewai"):
    from crewai.context import get_current_task_id
    from crewai.execution import get_execution_uuid
    from crewai.tools import BaseTool
    from crewai.tools.tool_failure import ToolFailure
    from pydantic import PrivateAttr, ValidationError

    from ._crewai_calls import current_history, generated_in, noting_generated

__all__ = ["guard_tool"]


def guard_tool(
    gate: BaseGate,
    tool: BaseTool,
    target: str | Target | None = None,
    *,
    hold: Literal["wait", "tell", "wait_or_tell"] = "wait",
    run_id: str | Callable[[], str] | None = None,
    scope: str | Callable[[], str] | None = None,
    context: ToolContextSource | None = None,
    not_done: ErrorTypes = (),
    atomic: bool | None = None,
    not_done_if: ResultTest | None = None,
) -> BaseTool:
    """A tool with the same name and schema, that runs `tool` only as the gate allows.

    CrewAI gives tools no call ids, so an equal call within one task of one kickoff may be a retry.
    It is refused, unless the agent has made another write since the first succeeded. With
    `join=False` on the target or the guard it writes, and with `join=True` it gets the result.

    Args:
        target: the resource; not needed for a guarded function.
        hold: a held call blocks until people decide, or returns text for the model.
        run_id: names the job, such as a ticket, in place of kickoff and task. Equal calls are then
            one call also after a restart. `tell` needs it.
        scope: where the tool writes. A closure needs it, and so does a tool that is a class.
        context: for rules and reviewers, as in `Target`.
        not_done, atomic, not_done_if: the failures that wrote nothing, as in `Call`.
    """
    check_options({}, hold, ("wait", "tell", "wait_or_tell"), context=context)
    check_run_id(run_id, hold)
    if not isinstance(tool, BaseTool):
        raise Misconfigured(
            "guard_tool takes a CrewAI tool: decorate the function with @tool first"
        )
    failures = Failures.from_options(not_done, atomic, not_done_if)
    route = Route.find(gate, target, getattr(tool, "func", None), context, failures)
    if route is None:
        raise Misconfigured(f"name the resource that {tool.name} writes to")
    if route.needs_scope(gate, scope):
        refuse_tool(tool.name, getattr(tool, "func", tool._run))
    fields = {name: getattr(tool, name) for name in BaseTool.model_fields}
    # A cached answer would keep saying "held" after the approval.
    fields["cache_function"] = _never
    fields["args_schema"] = noting_generated(tool.args_schema)
    guarded = GuardedTool(**fields)
    guarded._scope = scope
    guarded._tool, guarded._route, guarded._hold, guarded._run_id = tool, route, hold, run_id
    return guarded


class ToolReportedError(ErrorResult):
    """The tool returned a `ToolFailure`, so it may have written."""


class _NotedText(str):
    """A result that is already formatted for the agent."""


class GuardedTool(BaseTool):
    """What `guard_tool` returns."""

    _tool: BaseTool = PrivateAttr()
    _route: Route = PrivateAttr()
    _hold: Literal["wait", "tell", "wait_or_tell"] = PrivateAttr()
    _run_id: str | Callable[[], str] | None = PrivateAttr()
    _scope: str | Callable[[], str] | None = PrivateAttr()

    def _run(self, /, *args: Any, **kwargs: Any) -> Any:
        def invoke(revised: dict[str, Any] | None) -> Any:
            result = self._tool._run(**self._arguments(kwargs, revised))
            return self._checked(_finish(result) if inspect.iscoroutine(result) else result)

        call = None
        try:
            with self._call(args, kwargs) as (call, is_ambiguous):
                result = self._noted(call.run(invoke), call)
                return _refused_repeat(result, call) if is_ambiguous else result
        except GateError as error:
            return self._noted(_failure(error), call)

    async def _arun(self, /, *args: Any, **kwargs: Any) -> Any:
        async def invoke(revised: dict[str, Any] | None) -> Any:
            tool, arguments = self._tool, self._arguments(kwargs, revised)
            # The `_arun` of a function tool runs a sync function, and raises afterwards.
            has_own = type(tool)._arun is not BaseTool._arun and not hasattr(tool, "func")
            if has_own:
                return self._checked(await tool._arun(**arguments))
            result = await asyncio.to_thread(lambda: tool._run(**arguments))
            return self._checked(await result if inspect.isawaitable(result) else result)

        call = None
        try:
            with self._call(args, kwargs) as (call, is_ambiguous):
                result = self._noted(await call.arun(invoke), call)
                return _refused_repeat(result, call) if is_ambiguous else result
        except GateError as error:
            return self._noted(_failure(error), call)

    def format_output_for_agent(self, raw_result: Any) -> str:
        if isinstance(raw_result, _NotedText):
            return str(raw_result)
        if isinstance(raw_result, ToolFailure):
            return super().format_output_for_agent(raw_result)
        return self._tool.format_output_for_agent(raw_result)

    @contextmanager
    def _call(
        self, args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> Iterator[tuple[ToolCall, bool]]:
        """The call, and whether it may be either a retry or a second write."""
        if args:
            raise TypeError(f"pass the arguments of {self.name} by name")
        if self._run_id is not None:
            run = [self._run_id() if callable(self._run_id) else self._run_id]
            origin = Origin(known=(encode(run, "run_id"),))
            conversation: object = run[0]
        else:
            run = [get_execution_uuid() or uuid.uuid4().hex, get_current_task_id() or ""]
            # A new kickoff may be the restart of one that crashed.
            origin = Origin(presumed=(run,))
            conversation = get_execution_uuid()
        schema = Schema(self.args_schema.model_json_schema())
        payload = schema.of_validated(kwargs)
        route, generated = self._route, generated_in(kwargs)
        essential = {name: value for name, value in payload.items() if name not in route.labels}
        # The keys of a guarded function's calls have always included its labels.
        identity: list[object] = ["crewai", run, self.name, payload if route.guard else essential]
        scopes = [] if self._scope is None else [read_scope(self._scope)]
        if scopes:
            origin = with_scope(origin, scopes[0])
        history = current_history()
        equal = canonical(
            [
                encode(run),
                self.name,
                origin.known,
                without(encode(essential, "arguments"), generated),
            ]
        )
        with history.running(equal, identity, route.template.join) as entry:
            identity, is_repeat = entry.identity, entry.has_succeeded
            rounds = [] if entry.round == 1 else [entry.round]
            call = ToolCall(
                route,
                schema,
                payload,
                [*identity, *scopes, *rounds],
                self._hold,
                self.name,
                origin,
                lambda _: generated,
                conversation=conversation,
                unscoped_identity=[*identity, *rounds],
            )
            has_key = route.guard is not None and route.guard.has_key
            yield call, is_repeat and not has_key and not route.template.join
            if call.has_succeeded:
                history.succeeded(equal, entry)

    def _noted(self, result: Any, call: ToolCall | None) -> Any:
        value = result.value if isinstance(result, Recorded) else result
        if call is None or not call.note:
            return value
        # Without a key of its own, the model may have meant a second write, and has to be told.
        if self._route.guard and self._route.guard.has_key and not call.note_for(value):
            return value
        if isinstance(value, ToolFailure):
            return value.model_copy(update={"message": with_note(value.message, call.note)})
        return _NotedText(with_note(self._tool.format_output_for_agent(value), call.note))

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


def _failure(error: GateError) -> ToolFailure:
    details = {"error": type(error).__name__, "intent_id": error.intent_id, "url": error.url}
    return ToolFailure(message=for_model(error), details=details)


def _refused_repeat(result: Any, call: ToolCall) -> Any:
    if not isinstance(result, _NotedText) or call.outcome is None or not call.outcome.is_replay:
        return result
    advice = (
        "A second write was refused, because it looks like a retry. If you meant one, tell the "
        "user that it was not made, and that the tool needs join=False."
    )
    details = {"error": "Duplicate", "intent_id": call.outcome.intent_id}
    return ToolFailure(message=f"{result} {advice}", details=details)


def _never(_arguments: Any = None, _result: Any = None) -> bool:
    return False
