"""LangChain and LangGraph: a held call interrupts the graph.

    gated = GateMiddleware(gate, {"send_mail": "email.batch"})
    agent = create_agent(model, tools, middleware=[gated], checkpointer=saver)
    node = ToolNode(tools, wrap_tool_call=gated.wrap_tool_call,       # in a graph of your own
                    awrap_tool_call=gated.awrap_tool_call)

Each interrupt's value has `intent_id`, `url`, `reason`, `tool` and `tool_call_id`. Resume with
`agent.invoke(None, config)` or any `Command(resume=...)`: a call that is still held interrupts
again. The value is ignored, except that `False` and LangChain's decision `reject` withdraw it,
even if a reviewer has approved it.
"""

from __future__ import annotations

import asyncio
import json
import uuid
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from contextvars import copy_context
from dataclasses import replace
from typing import Any, TypeVar

from .._calls import withdrawal
from .._failures import ErrorResult, ErrorTypes, Failures, ResultTest
from .._json import encode
from .._origin import Origin
from ..client import BaseGate
from ..errors import GateError, Held, KeyReused, Misconfigured
from ..guard import guard_of
from ._schema import Schema, invalid
from ._subagents import Gated, inside_tool_call, passing_gate
from ._tool_call import (
    Recorded,
    Route,
    Target,
    ToolCall,
    ToolContextSource,
    ToolHold,
    awaits_people,
    check_names,
    check_options,
    describe,
    for_model,
    read_scope,
    stops_the_run,
)
from ._versions import importing_framework

with importing_framework("langchain"):
    from langchain.agents.middleware import AgentMiddleware, ModelRequest
    from langchain_core.messages import AIMessage, ToolMessage
    from langchain_core.tools import BaseTool, Tool
    from langgraph.prebuilt.tool_node import ToolCallRequest, ToolRuntime
    from langgraph.types import Command
    from pydantic import BaseModel, ValidationError

    from ._langchain_internals import watch_tool_nodes, watch_tools
    from ._langchain_kept import Kept
    from ._langchain_once import Once
    from ._langchain_paused import Paused, left_behind, note_paused, note_resumed, withdraw_all
    from ._langchain_results import append_note, are_blocks, content_of, messages_in
    from ._langchain_run import channels_of, require_scope
    from ._langchain_started import watch_start
    from ._langchain_subagents import check_tool, watch
    from ._langchain_turn import Turn, around_tool, turn_of

__all__ = ["GateMiddleware"]

T = TypeVar("T")
_Request = ModelRequest[Any]
_Result = ToolMessage | Command[Any]
_Scope = str | Callable[[ToolRuntime[Any, Any]], str]


class ToolReportedError(ErrorResult):
    """The tool answered with an error message, so it may have written."""


class GateMiddleware(AgentMiddleware[Any, Any]):
    """Sends the calls of the named tools, and of guarded functions, through the gate.

    Put it last in `middleware`. Middleware after it can neither run a tool twice nor change its
    arguments. A tool behind it must not call `interrupt` itself: that leaves its write in doubt.
    A repeated call gets the recorded content. Artifacts and updates of the state survive only the
    interrupt of a sibling.

    Args:
        tools: tool names with their resources. Other tools run as before. A subagent that calls a
            named tool without this middleware stops the run, unless the tool's function is guarded.
        hold: `suspend` needs a checkpointer; in a run without a `thread_id` it waits.
        allow_missing: accepts names that are not among the tools, instead of stopping the run.
        scope: where a write goes, as a text or a function of the `ToolRuntime`.
            A run with a `context` or with `configurable` values of its own needs it. A resume
            with another scope raises `KeyReused`.
        context: for rules and reviewers, as in `Target`.
        not_done, atomic, not_done_if: the failures that wrote nothing, as in `Call`.
    """

    def __init__(
        self,
        gate: BaseGate,
        tools: Mapping[str, str | Target] | None = None,
        *,
        hold: ToolHold = "suspend",
        allow_missing: bool = False,
        scope: _Scope | None = None,
        context: ToolContextSource | None = None,
        not_done: ErrorTypes = (),
        atomic: bool | None = None,
        not_done_if: ResultTest | None = None,
    ) -> None:
        super().__init__()
        self._gate = gate
        self._targets = dict(tools or {})
        self._hold = hold
        self._allow_missing = allow_missing
        self._scope = scope
        self._context = context
        self._failures = Failures.from_options(not_done, atomic, not_done_if)
        self._running: dict[str, set[asyncio.Future[None]]] = {}
        check_options(self._targets, hold, context=context)
        watch_tool_nodes(around_tool)
        watch_tools(check_tool, watch_start)

    def wrap_model_call(self, request: _Request, handler: Callable[[_Request], T]) -> T:
        if left := self._before_model(request):
            withdrawal.block_on(withdraw_all(left))
        return handler(request)

    async def awrap_model_call(
        self, request: _Request, handler: Callable[[_Request], Awaitable[T]]
    ) -> T:
        if left := self._before_model(request):
            await withdrawal.wait_on(withdraw_all(left))
        return await handler(request)

    def wrap_tool_call(
        self, request: ToolCallRequest, handler: Callable[[ToolCallRequest], _Result]
    ) -> _Result:
        route, turn, call_id = self._route(request), self._turn(request), request.tool_call["id"]
        gated = self._watch(request.runtime.tools)
        if route is None:
            turn.admit_ungated(call_id)
            with turn.ungated_call(call_id), inside_tool_call(gated):
                return handler(request)
        run = self._new_run(request, route, turn)

        def invoke(revised: dict[str, Any] | None) -> _Result:
            with inside_tool_call(gated), passing_gate([request.tool_call["name"]]):
                return run.checked(handler(run.request_for(revised)))

        with turn.gated_call(call_id):
            while True:
                try:
                    return run.kept(run.call().run(invoke, content_of))
                except GateError as error:
                    if (answer := run.refused(error)) is not None:
                        return answer
                    withdrawal.block_on(run.withdrawal(error))
                except Exception as error:
                    return run.handled(error)

    async def awrap_tool_call(
        self, request: ToolCallRequest, handler: Callable[[ToolCallRequest], Awaitable[_Result]]
    ) -> _Result:
        route, turn, call_id = self._route(request), self._turn(request), request.tool_call["id"]
        gated = self._watch(request.runtime.tools)
        if route is None:
            await turn.aadmit_ungated(call_id)
            with turn.ungated_call(call_id), inside_tool_call(gated):
                return await handler(request)
        run = self._new_run(request, route, turn)

        async def invoke(revised: dict[str, Any] | None) -> _Result:
            with inside_tool_call(gated), passing_gate([request.tool_call["name"]]):
                return run.checked(await handler(run.request_for(revised)))

        with turn.gated_call(call_id):
            while True:
                try:
                    with self._among_siblings(run.task_id):
                        return await run.akept(await run.call().arun(invoke, content_of))
                except GateError as error:
                    # A ToolNode ends at its first exception, and would abandon other calls' writes.
                    if siblings := self._running.get(run.task_id):
                        await asyncio.wait(siblings)
                    if (answer := run.refused(error)) is not None:
                        return answer
                    await withdrawal.wait_on(run.withdrawal(error))
                except Exception as error:
                    return run.handled(error)

    def _before_model(self, request: _Request) -> list[Paused]:
        self._watch(request.tools)
        info = getattr(request.runtime, "execution_info", None)
        return left_behind(str(info.thread_id), request.state["messages"]) if info else []

    def _route(self, request: ToolCallRequest) -> Route | None:
        name = request.tool_call["name"]
        if not self._allow_missing:
            check_names(self._targets, {name, *(known.name for known in request.runtime.tools)})
        target, function = self._targets.get(name), _function(request.tool)
        return Route.find(self._gate, target, function, self._context, self._failures)

    def _new_run(self, request: ToolCallRequest, route: Route, turn: Turn) -> _Run:
        if route.needs_scope(self._gate, self._scope):
            require_scope(request)
        return _Run(request, route, self._hold, self._scope, turn)

    def _watch(self, tools: Sequence[object]) -> Gated:
        return watch(self, self._targets.keys() - _guarded_names(tools), tools)

    def _turn(self, request: ToolCallRequest) -> Turn:
        info = request.runtime.execution_info
        if self._hold != "suspend" or info is None or info.thread_id is None:
            return Turn(())

        def gated() -> list[str | None]:
            names = self._targets.keys() | _guarded_names(request.runtime.tools)
            calls = [call for message in _turns(request)[-1:] for call in message.tool_calls]
            return [call["id"] for call in calls if call["name"] in names]

        return turn_of(self, info.task_id, request.runtime.config, gated)

    @contextmanager
    def _among_siblings(self, task_id: str) -> Iterator[None]:
        ended: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        siblings = self._running.setdefault(task_id, set())
        siblings.add(ended)
        try:
            yield
        finally:
            ended.set_result(None)
            siblings.remove(ended)
            if not siblings:
                del self._running[task_id]


class _Run:
    """What the sync and the async hook share for one call."""

    def __init__(
        self,
        request: ToolCallRequest,
        route: Route,
        hold: ToolHold,
        scope: _Scope | None,
        turn: Turn,
    ) -> None:
        self._route = route
        self._turn = turn
        info = request.runtime.execution_info
        self.task_id = info.task_id if info else uuid.uuid4().hex
        self._thread_id = info.thread_id if info else None
        self._hold: ToolHold = "wait" if hold == "suspend" and self._thread_id is None else hold
        self._request = request
        self._scope = scope
        # Without the ids of tasks. Agents in one thread may have tools of the same name.
        self._nodes = [part.split(":")[0] for part in info.checkpoint_ns.split("|")] if info else []
        self._name, self._id = request.tool_call["name"], request.tool_call["id"]
        self._schema = Schema(_json_schema(request.tool))
        self._payload = self._schema.of_sent(request.tool_call["args"])
        self._call: ToolCall | None = None
        self._once: Once | None = None
        self._answer: _Result | None = None
        self._is_denied = False
        self._is_guarded = route.guard is not None
        self._names_errors = route.guard is None and route.names_errors
        self._has_own_key = route.guard is not None and route.guard.has_key
        self._position: tuple[str, str | None, str | None] = ("", None, None)

    def call(self) -> ToolCall:
        self._validate(self._payload)
        # Some providers number their calls from 0 in every turn; the message tells turns apart.
        # Unlike the task's id, it also survives `update_state` and a replay of the checkpoint.
        turns = _turns(self._request)
        turn = self.task_id if self._thread_id is None else turns and turns[-1].id
        if not turn:
            raise Misconfigured(
                f"the call of {self._name} has no name that survives a resume, and could write "
                "twice. Keep the AIMessage that makes it last in one list of the tool node's "
                "state, with an id: use the reducer add_messages, or set id="
            )
        self._position = (str(self._thread_id), turn, self._id)
        note_resumed(*self._position)
        sent = self._request.tool_call["args"]
        identity = ["langchain", str(self._thread_id), turn, self._id, self._name, sent]
        origin = self._origin(turns)
        first_turn = turns[0].id if turns else None
        self._call = ToolCall(
            self._route,
            self._schema,
            self._payload,
            identity,
            self._hold,
            self._name,
            origin,
            conversation=first_turn if self._thread_id is None else self._thread_id,
        )
        if self._hold == "suspend":
            context, config = copy_context(), self._request.runtime.config
            self._call.withdraw_if(lambda: context.run(self._turn.is_denied, config))
        return self._call

    def _origin(self, turns: list[AIMessage]) -> Origin:
        request = self._request
        scope = None if self._scope is None else read_scope(self._scope, request.runtime)
        where = (self._nodes,) if self._thread_id is None else (str(self._thread_id), self._nodes)
        unscoped = None if scope is None else (*where, None)
        origin = Origin((*where, scope), stated_scope=scope, unscoped_known=unscoped)
        if self._thread_id is not None:
            return origin
        # Without a thread, only the history shows that a call is a repeat.
        asked = (m for m in turns if any(_are_equal(c, request.tool_call) for c in m.tool_calls))
        first = next((message.id for message in asked), None)
        return replace(origin, presumed=(first or self.task_id,))

    def request_for(self, revised: dict[str, Any] | None) -> ToolCallRequest:
        if not self._is_guarded:
            self._turn.decided(self._id)
        if revised is not None:
            self._validate(revised)
        arguments = encode(self._payload if revised is None else revised)
        request = self._request.override(tool_call={**self._request.tool_call, "args": arguments})
        if request.tool is None:
            return request
        self._once = Once(request.tool, self._schema, encode(arguments))
        if self._names_errors:
            self._once.keep_handled_error()
        return request.override(tool=self._once.tool)

    def checked(self, result: _Result) -> _Result:
        """Raises what the tool raised, even if the node or a middleware made a message of it."""
        self._answer = result
        if self._once is not None and self._once.error is not None:
            raise self._once.error
        if isinstance(result, ToolMessage) and result.status == "error" and not self._is_guarded:
            cause = self._once.handled_error if self._once else None
            raise ToolReportedError(result.text, result, result.content) from cause
        return result

    def handled(self, error: Exception) -> _Result:
        """For an error that wrote nothing: the message that the node made of it, if it made one."""
        if self._answer is None or self._once is None or error is not self._once.error:
            raise error
        return self._noted(self._answer)

    def kept(self, result: _Result | Recorded) -> _Result:
        """The node's answer. After a sibling's interrupt, that is the call's first answer."""
        answer = self._message(result)
        if (is_replay := self._is_replay(result)) is not None:
            answer = Kept(self._request.runtime, self._position).exchange(answer, is_replay)
        return answer

    async def akept(self, result: _Result | Recorded) -> _Result:
        answer = self._message(result)
        if (is_replay := self._is_replay(result)) is not None:
            answer = await Kept(self._request.runtime, self._position).aexchange(answer, is_replay)
        return answer

    def _is_replay(self, result: _Result | Recorded) -> bool | None:
        """None if the call has not succeeded."""
        outcome = self._call.outcome if self._call else None
        if outcome is None:
            return isinstance(result, Recorded) or None
        return outcome.is_replay if outcome.succeeded else None

    def _message(self, result: _Result | Recorded) -> _Result:
        if not isinstance(result, Recorded):
            return self._noted(result)
        content = result.value
        if not isinstance(content, str) and not are_blocks(content):
            content = json.dumps(content, ensure_ascii=False)
        return self._noted(ToolMessage(content, name=self._name, tool_call_id=self._id))

    def _noted(self, result: _Result) -> _Result:
        if self._call is not None and self._call.note:
            for message in messages_in(result):
                if message.tool_call_id == self._id and (note := self._call.note_for(message.text)):
                    append_note(message, note)
        return result

    def refused(self, error: GateError) -> _Result | None:
        """None if the resume denies the call, which then has to be withdrawn and read again."""
        # Under the adapter's key only the context can differ, and a resume can put that right.
        if stops_the_run(error) or (isinstance(error, KeyReused) and not self._has_own_key):
            with self._turn.stopping():
                raise error
        may_pause = self._hold == "suspend" and not self._is_denied
        if isinstance(error, Held) and may_pause and awaits_people(error):
            note_paused(*self._position, (self._route.gate, str(error.intent_id)))
            value = {**describe(error), "tool": self._name, "tool_call_id": self._id}
            self._is_denied = self._turn.interrupt(self._id, value)
            note_resumed(*self._position)
            if self._is_denied:
                return None
        text = for_model(error)
        return self._noted(
            ToolMessage(text, name=self._name, tool_call_id=self._id, status="error")
        )

    def withdrawal(self, held: GateError) -> Coroutine[Any, Any, None]:
        return withdrawal.withdraw(self._route.gate._api, str(held.intent_id), withdrawal.DENIED)

    def _validate(self, arguments: dict[str, Any]) -> None:
        """Before the tool starts, so that a mistake neither bothers a reviewer nor is a doubt."""
        tool = self._request.tool
        if tool is None or _is_untyped(tool) or isinstance(tool.args_schema, dict):
            return
        model = tool.get_input_schema()
        if not issubclass(model, BaseModel):
            return
        # A validator may need an injected value, which only the node can supply.
        with suppress(LookupError, AttributeError, TypeError):
            try:
                model.model_validate(encode(arguments))
            except ValidationError as error:
                injected = {(n,) for n in model.model_fields if not self._schema.declares(n)}
                if found := [p for p in error.errors() if p["loc"][:1] not in injected]:
                    raise invalid(found) from None


def _function(tool: BaseTool | None) -> object:
    function = getattr(tool, "func", None) or getattr(tool, "coroutine", None)
    # With two functions, a guard on one says nothing of the other.
    return function if getattr(tool, "coroutine", None) in (None, function) else None


def _guarded_names(tools: Sequence[object]) -> set[str]:
    return {tool.name for tool in tools if isinstance(tool, BaseTool) and guard_of(_function(tool))}


def _json_schema(tool: BaseTool | None) -> Mapping[str, Any]:
    schema: Any = {} if tool is None or _is_untyped(tool) else tool.tool_call_schema
    if isinstance(schema, dict):
        return schema
    return dict(schema.model_json_schema() if issubclass(schema, BaseModel) else schema.schema())


def _is_untyped(tool: BaseTool) -> bool:
    """Such a tool takes one text under any name, whatever its schema says."""
    return isinstance(tool, Tool) and tool.args_schema is None


def _turns(request: ToolCallRequest) -> list[AIMessage]:
    """The model's messages up to the one with this call; none if that is not certain."""
    state, call = request.state, request.tool_call
    # The node does not tell its `messages_key`.
    found, equal = [], []
    for channel in [state] if isinstance(state, list) else channels_of(state).values():
        listed = channel if isinstance(channel, list | tuple) else ()
        turns = [message for message in listed if isinstance(message, AIMessage)]
        for made in turns[-1].tool_calls if turns else ():
            if made["id"] == call["id"]:
                found.append(turns)
                if _are_equal(made, call):
                    equal.append(turns)
    found = equal or found
    return found[0] if len({turns[-1].id for turns in found}) == 1 else []


def _are_equal(one: Mapping[str, Any], other: Mapping[str, Any]) -> bool:
    return bool((one["name"], one["args"]) == (other["name"], other["args"]))
