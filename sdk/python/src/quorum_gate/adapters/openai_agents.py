"""OpenAI Agents SDK: a held call is an interruption of the run.

    agent = Agent(..., tools=[guard_tool(gate, update_contacts, "crm.contacts")])
    state = (await Runner.run(agent, prompt)).to_state()
    for intent in await held_intents(state): ...
    result = await Runner.run(agent, await wake(state))

Prefer `wake` to `state.approve`: after that the SDK cannot pause the call again, so if it is still
held, the model is told so.
"""

from __future__ import annotations

import copy
import json
from collections.abc import Callable
from typing import Any

from agents import FunctionTool, RunContextWrapper, RunState, ToolApprovalItem
from agents.exceptions import ToolTimeoutError
from agents.function_schema import FuncSchema, function_schema
from agents.tool import (
    default_tool_error_function,
    invoke_function_tool,
    maybe_invoke_function_tool_failure_error_function,
    resolve_function_tool_failure_error_function,
    set_function_tool_failure_error_function,
)
from agents.tool_context import ToolContext
from pydantic import ValidationError

from .._context import ContextSource
from .._failures import ErrorTypes, Failures, ResultTest, describe_error
from .._json import encode
from .._origin import Origin
from ..client import BaseGate
from ..errors import GateError, InDoubt, Misconfigured, NotDone
from ..models import Intent
from ._schema import Schema, invalid
from ._tool_call import (
    Recorded,
    Route,
    Target,
    ToolCall,
    ToolHold,
    check_options,
    check_run_id,
    for_model,
    stops_the_run,
)

__all__ = ["guard_tool", "held_intents", "wake"]

RunId = str | Callable[[RunContextWrapper[Any]], str]


def guard_tool(
    gate: BaseGate,
    tool: FunctionTool,
    target: str | Target | None = None,
    *,
    hold: ToolHold = "suspend",
    run_id: RunId | None = None,
    context: ContextSource | None = None,
    not_done: ErrorTypes = (),
    atomic: bool | None = None,
    not_done_if: ResultTest | None = None,
) -> FunctionTool:
    """A copy of the tool that runs only as the gate allows.

    With `suspend` the gate is asked before the tool's input guardrails run, so those cannot stop a
    connector's write.

    Args:
        target: the resource; not needed for a guarded function.
        run_id: names the conversation, or reads its name from the context, also after a resume.
            The SDK has no such id. Without it a model's repeat of a held call is another intent,
            so `tell` needs it. So does a provider that reuses call ids, as `call_0`: else an equal
            call of another run gets the first one's approval and outcome.
        context: for rules and reviewers: a mapping, or a function of the tool's arguments by name.
        not_done, atomic, not_done_if: the failures that wrote nothing, as in `Call`.
    """
    check_options({}, hold, context=context)
    check_run_id(run_id, hold)
    if not isinstance(tool, FunctionTool):
        raise Misconfigured("guard_tool takes a FunctionTool: decorate with @function_tool first")
    if tool.needs_approval is not False:
        raise Misconfigured(f"{tool.name} sets needs_approval: move that rule to the gate's policy")
    failures = Failures.from_options(not_done, atomic, not_done_if)
    route = Route.find(gate, target, getattr(tool, "__wrapped__", None), context, failures)
    if route is None:
        raise Misconfigured(f"name the resource that {tool.name} writes to")
    gated = _Gated(tool, route, hold, run_id)
    guarded = copy.copy(tool)
    # With its own invokers the SDK skips `needs_approval`, and pauses, if defaults fill arguments.
    guarded.on_invoke_tool = gated.invoke
    guarded.needs_approval = gated.is_held if hold == "suspend" else False
    # The timeout is for the write, not for people.
    guarded.timeout_seconds = None
    return guarded


async def held_intents(state: RunState[Any, Any]) -> list[Intent]:
    """The intents that a paused run still waits for."""
    return [intent for _, intent in await _paused(state) if intent and intent.awaits_approval]


async def wake(state: RunState[Any, Any]) -> RunState[Any, Any]:
    """Approves in the SDK each guarded call that is no longer held, and returns the state.

    That permits nothing: a rejected call then tells the model so. Calls that are still held, and
    interruptions of other tools, interrupt again.
    """
    for item, intent in await _paused(state):
        if intent is None or not intent.awaits_approval:
            state.approve(item)
    return state


async def _paused(state: RunState[Any, Any]) -> list[tuple[ToolApprovalItem, Intent | None]]:
    # The SDK has no public way from a restored state to its context.
    context = state._context or RunContextWrapper(None)
    found = []
    for item in state.get_interruptions():
        for tool in item.agent.tools:
            gated = getattr(getattr(tool, "on_invoke_tool", None), "__self__", None)
            if isinstance(gated, _Gated) and gated.name == item.qualified_name and item.call_id:
                found.append((item, await gated.check(context, item.arguments or "", item.call_id)))
    return found


class _Gated:
    def __init__(self, tool: FunctionTool, route: Route, hold: ToolHold, run_id: RunId | None):
        self.name = tool.qualified_name
        self._original = tool
        self._route = route
        self._hold = hold
        self._run_id = run_id
        self._schema = Schema(tool.params_json_schema)
        self._function = _signature(tool)
        # By default the SDK turns exceptions and timeouts into results, which would be successes.
        self._tool = set_function_tool_failure_error_function(copy.copy(tool), None)
        self._tool.timeout_behavior = "raise_exception"

    async def is_held(
        self, context: RunContextWrapper[Any], sent: dict[str, Any], call_id: str
    ) -> bool:
        intent = await self.check(context, json.dumps(sent), call_id)
        return intent is not None and intent.awaits_approval

    async def check(
        self, context: RunContextWrapper[Any], sent: str, call_id: str
    ) -> Intent | None:
        """None if the call has no intent of its own; `invoke` tells the model why."""
        if self._route.template.dry_run:
            return None
        try:
            call, payload = self._call(context, sent, call_id)
            args, kwargs = self._bind(context, payload)
            return await call.check(*args, **kwargs)
        except GateError as error:
            if stops_the_run(error):
                raise
            return None

    async def invoke(self, context: ToolContext[Any], sent: str) -> Any:
        raised: list[Exception] = []

        async def write(revised: dict[str, Any] | None) -> Any:
            if revised is not None:
                self._bind(context, revised)
            context.tool_arguments = json.dumps(payload if revised is None else revised)
            try:
                return await invoke_function_tool(
                    function_tool=self._tool, context=context, arguments=context.tool_arguments
                )
            except ToolTimeoutError as error:
                # No declaration covers this: the tool was stopped midway, or is still running.
                raise InDoubt(str(error)) from error
            except Exception as error:
                raised.append(error)
                raise

        try:
            call, payload = self._call(context, sent, context.tool_call_id)
            self._bind(context, payload)
            result = await call.arun(write)
        except GateError as error:
            if stops_the_run(error):
                raise
            cause = error.__cause__ if isinstance(error, InDoubt) else None
            if isinstance(cause, Exception) and (text := await self._formatted(context, cause)):
                error.detail = text
            return for_model(error)
        except Exception as error:
            handler = resolve_function_tool_failure_error_function(self._original, context)
            if handler is None or error not in raised:
                raise
            return await self._formatted(context, error) or NotDone(describe_error(error)).for_model
        return result.value if isinstance(result, Recorded) else result

    async def _formatted(self, context: ToolContext[Any], error: Exception) -> str | None:
        """What the application's own error function or formatter makes of the tool's error."""
        text = await maybe_invoke_function_tool_failure_error_function(
            function_tool=self._original, context=context, error=error
        )
        # The SDK's default hides the message that a model needs to correct its call.
        return None if text == default_tool_error_function(context, error) else text

    def _call(
        self, context: RunContextWrapper[Any], sent: str, call_id: str
    ) -> tuple[ToolCall, dict[str, Any]]:
        try:
            arguments = json.loads(sent.strip() or "{}")
        except (ValueError, RecursionError):
            arguments = None
        if not isinstance(arguments, dict):
            raise NotDone("the arguments are not a JSON object")
        payload = self._schema.of_sent(arguments)
        # Within one run the SDK itself refuses a reused call id.
        run = encode(self._run_id(context) if callable(self._run_id) else self._run_id, "run_id")
        origin = Origin(presumed=(call_id,)) if run is None else Origin(known=(run,))
        identity = ["openai-agents", run, call_id, self.name, arguments]
        call = ToolCall(self._route, self._schema, payload, identity, self._hold, self.name, origin)
        return call, payload

    def _bind(
        self, context: RunContextWrapper[Any], payload: dict[str, Any]
    ) -> tuple[list[Any], dict[str, Any]]:
        """The function's arguments. Invalid ones neither bother a reviewer nor become a doubt."""
        function = self._function
        if function is None:
            return [], {}
        try:
            parsed = function.params_pydantic_model.model_validate_json(json.dumps(payload))
        except ValidationError as error:
            raise invalid(error.errors()) from None
        args, kwargs = function.to_call_args(parsed)
        return [context, *args] if function.takes_context else args, kwargs


def _signature(tool: FunctionTool) -> FuncSchema | None:
    """None for a tool that was not made from a function, and so checks its arguments itself."""
    function = getattr(tool, "__wrapped__", None)
    if function is None or not hasattr(function, "__name__"):
        return None
    return function_schema(function, use_docstring_info=False, strict_json_schema=False)
