"""OpenAI Agents SDK: a held call is an interruption of the run.

    agent = Agent(..., tools=[guard_tool(gate, update_contacts, "crm.contacts")])
    state = (await Runner.run(agent, prompt)).to_state()
    for intent in await held_intents(state): ...
    result = await Runner.run(agent, await wake(state))

Prefer `wake` to `state.approve`: after that the SDK cannot pause the call again, so if it is still
held, the model is told so. `state.reject` withdraws the call at the gate.
"""

from __future__ import annotations

import copy
import json
import re
from collections.abc import Callable, Coroutine
from dataclasses import replace
from typing import Any

from .. import _io
from .._calls import withdrawal
from .._calls.earlier import is_overtaken
from .._failures import ErrorTypes, Failures, ResultTest, describe_error
from .._json import canonical, encode
from .._origin import Origin, data_of
from .._recent import Recent
from .._scopes import refuse_tool, scope_needed
from .._values.objects import everything_in, token_of
from ..client import BaseGate
from ..errors import GateError, InDoubt, KeyReused, Misconfigured, NotDone
from ..models import Intent
from ..outcomes import with_note
from ._schema import Schema, invalid
from ._tool_call import (
    Recorded,
    Route,
    Target,
    ToolCall,
    ToolContextSource,
    ToolHold,
    check_options,
    check_run_id,
    for_model,
    read_scope,
    stops_the_run,
    with_scope,
)
from ._versions import importing_framework

with importing_framework("openai-agents"):
    from agents import (
        FunctionTool,
        RunContextWrapper,
        RunState,
        ToolApprovalItem,
        ToolGuardrailFunctionOutput,
        ToolInputGuardrail,
        ToolInputGuardrailData,
        ToolOutputFileContent,
        ToolOutputImage,
        ToolOutputText,
    )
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

    from ._openai_history import Turn, has_used, is_followed, note_write, prompts_in
    from ._openai_internals import context_of, current_sessions, watch_rejections, watch_sessions

__all__ = ["guard_tool", "held_intents", "wake"]

RunId = str | Callable[[RunContextWrapper[Any]], str]

# The ids of most providers, which no other run has. Some count from 0 in every run instead.
_RANDOM_ID = re.compile(r"[A-Za-z0-9]{20}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_OWNERS_MAX = 1024


def guard_tool(
    gate: BaseGate,
    tool: FunctionTool,
    target: str | Target | None = None,
    *,
    hold: ToolHold = "suspend",
    run_id: RunId | None = None,
    scope: RunId | None = None,
    context: ToolContextSource | None = None,
    not_done: ErrorTypes = (),
    atomic: bool | None = None,
    not_done_if: ResultTest | None = None,
) -> FunctionTool:
    """A copy of the tool that runs only as the gate allows.

    With `suspend` the gate is asked before the tool's input guardrails run. A call that they
    reject is withdrawn, but a connector may already have written it.

    Args:
        target: the resource; not needed for a guarded function.
        run_id: names the conversation, or reads its name from the context, also after a resume.
            The SDK has no such id. Without it a model's repeat of a held call is another intent,
            so `tell` needs it. So does a provider that reuses call ids, as `call_0`: else an equal
            call of a run with another session, context or prompt stops that run.
        scope: where the tool writes, given like `run_id`. A closure needs it, and so does a run
            with a context.
        context: for rules and reviewers, as in `Target`.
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
    if hold == "suspend":
        watch_rejections(_withdraw_rejected)
    if run_id is None:
        watch_sessions()
    if needs_scope := route.needs_scope(gate, scope):
        refuse_tool(tool.name, getattr(tool, "__wrapped__", None))
    gated = _Gated(tool, route, hold, run_id, scope, needs_scope)
    guarded = copy.copy(tool)
    # With its own invokers the SDK skips `needs_approval`, and pauses, if defaults fill arguments.
    guarded.on_invoke_tool = gated.invoke
    guarded.needs_approval = gated.is_held if hold == "suspend" else False
    if hold == "suspend" and tool.tool_input_guardrails:
        guarded.tool_input_guardrails = list(map(gated.withdrawing, tool.tool_input_guardrails))
    # The timeout is for the write, not for people.
    guarded.timeout_seconds = None
    return guarded


async def held_intents(state: RunState[Any, Any]) -> list[Intent]:
    """The intents that a paused run still waits for."""
    return [intent for _, intent in await _paused(state) if intent and intent.awaits_approval]


async def wake(state: RunState[Any, Any]) -> RunState[Any, Any]:
    """Approves in the SDK each guarded call that is no longer held, and returns the state.

    That permits nothing: a rejected call then tells the model so. Calls that are still held, and
    interruptions of other tools, interrupt again. Calls that you have rejected stay rejected.
    """
    for item, intent in await _paused(state):
        if intent is None or not intent.awaits_approval:
            state.approve(item)
    return state


async def _paused(state: RunState[Any, Any]) -> list[tuple[ToolApprovalItem, Intent | None]]:
    found = []
    for item in state.get_interruptions():
        if call := _paused_call(state, item):
            gated, context, sent, call_id = call
            if context.is_tool_approved(gated.name, call_id) is not False:
                found.append((item, await gated.check(context, sent, call_id, is_paused=True)))
    return found


def _paused_call(
    state: RunState[Any, Any], item: ToolApprovalItem
) -> tuple[_Gated, RunContextWrapper[Any], str, str] | None:
    """The tool, context, arguments and id of an interruption, if its tool is guarded."""
    for tool in item.agent.tools:
        gated = getattr(getattr(tool, "on_invoke_tool", None), "__self__", None)
        if isinstance(gated, _Gated) and gated.name == item.qualified_name and item.call_id:
            return gated, context_of(state, item), item.arguments or "", item.call_id
    return None


def _withdraw_rejected(state: RunState[Any, Any], item: ToolApprovalItem) -> None:
    if call := _paused_call(state, item):
        gated, context, sent, call_id = call
        if work := gated.withdrawal(context, sent, call_id, is_paused=True):
            withdrawal.block_on(work)


class _Gated:
    def __init__(
        self,
        tool: FunctionTool,
        route: Route,
        hold: ToolHold,
        run_id: RunId | None,
        scope: RunId | None,
        needs_scope: bool,
    ):
        self.name = tool.qualified_name
        self._original = tool
        self._route = route
        self._has_own_key = route.guard is not None and route.guard.has_key
        self._hold = hold
        self._run_id = run_id
        self._scope, self._needs_scope = scope, needs_scope
        self._owners: Recent[tuple[str, str], dict[str, Any]] = Recent(size_max=_OWNERS_MAX)
        self._schema = Schema(tool.params_json_schema)
        self._function = _signature(tool)
        # By default the SDK turns exceptions and timeouts into results, which would be successes.
        self._tool = set_function_tool_failure_error_function(copy.copy(tool), None)
        self._tool.timeout_behavior = "raise_exception"

    async def is_held(
        self, context: RunContextWrapper[Any], sent: dict[str, Any], call_id: str
    ) -> bool:
        intent = await self.check(context, json.dumps(sent), call_id)
        return intent is not None and intent.awaits_approval and not intent.awaits_preview

    async def check(
        self, context: RunContextWrapper[Any], sent: str, call_id: str, is_paused: bool = False
    ) -> Intent | None:
        """None if the call has no intent of its own; `invoke` tells the model why."""
        if self._route.template.dry_run:
            return None
        try:
            call, payload = self._call(context, sent, call_id, is_paused)
            args, kwargs = self._bind(context, payload)
            return await call.check(*args, **kwargs)
        except GateError as error:
            self._raise_if_fatal(error, call_id)
            return None

    def withdrawal(
        self, context: RunContextWrapper[Any], sent: str, call_id: str, is_paused: bool = False
    ) -> Coroutine[Any, Any, None] | None:
        """None for a call with invalid arguments, which has never reached the gate."""
        try:
            call, payload = self._call(context, sent, call_id, is_paused)
            return call.withdrawal(withdrawal.DENIED, *self._bind(context, payload))
        except GateError:
            return None

    def withdrawing(self, guardrail: ToolInputGuardrail[Any]) -> ToolInputGuardrail[Any]:
        """The guardrail, which also withdraws the calls that it does not allow."""

        async def judge(data: ToolInputGuardrailData) -> ToolGuardrailFunctionOutput:
            output, context = await guardrail.run(data), data.context
            if output.behavior["type"] == "allow":
                return output
            if work := self.withdrawal(context, context.tool_arguments, context.tool_call_id):
                await withdrawal.wait_on(work)
            return output

        return ToolInputGuardrail(judge, guardrail.get_name())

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

        call = None
        try:
            call, payload = self._call(context, sent, context.tool_call_id)
            self._bind(context, payload)
            result = await call.arun(write)
            await self._refuse_stale_replay(context, call)
        except GateError as error:
            self._raise_if_fatal(error, context.tool_call_id)
            cause = error.__cause__ if isinstance(error, InDoubt) else None
            if isinstance(cause, Exception) and (text := await self._formatted(context, cause)):
                error.detail = text
            result = for_model(error)
        except Exception as error:
            handler = resolve_function_tool_failure_error_function(self._original, context)
            if handler is None or error not in raised:
                raise
            result = (
                await self._formatted(context, error) or NotDone(describe_error(error)).for_model
            )
        value = result.value if isinstance(result, Recorded) else result
        return _noted(value, call.note_for(value) if call else "")

    async def _refuse_stale_replay(self, context: ToolContext[Any], call: ToolCall) -> None:
        """After on and off under one call id, another "on" may be a retry or a new call."""
        call_id, outcome = context.tool_call_id, call.outcome
        if outcome is None or not outcome.succeeded or self._is_random(call_id):
            return
        if not outcome.is_replay:
            conversation = self._run(context) or self._owner(context, call_id)["owner"][0]
            turn = Turn(call_id.replace(self.name, ""), hash(canonical(_prompt(context))))
            note_write(canonical(conversation), turn, outcome.intent_id)
            return
        if self._has_own_key or context.is_tool_approved(self.name, call_id):
            return

        async def ask_gate() -> bool:
            return await is_overtaken(self._route.gate._api(), outcome.intent_id)

        # Without a run id, the origin is the call id, so the gate knows of other processes too.
        if is_followed(outcome.intent_id) or (
            self._run_id is None and await _io.wait_on(ask_gate())
        ):
            raise Misconfigured(
                f"an earlier run has called {self.name} with the same arguments and the same call "
                f"id, {call_id!r}, and another run has written since. This call may be a retry or "
                "a new write, so it was not run. Pass the conversation's history to the run, or "
                "give each run a run_id= of its own"
            )

    def _run(self, context: RunContextWrapper[Any]) -> Any:
        return encode(self._run_id(context) if callable(self._run_id) else self._run_id, "run_id")

    def _raise_if_fatal(self, error: GateError, call_id: str) -> None:
        if isinstance(error, KeyReused) and self._may_be_reused(call_id) and not self._has_own_key:
            raise Misconfigured(
                f"another run has called {self.name} with the same arguments and the same call id, "
                f"{call_id!r}, so this call was not run. The model reuses its call ids: pass "
                "run_id= to guard_tool, to name the conversation"
            ) from error
        if stops_the_run(error):
            raise error

    def _may_be_reused(self, call_id: str) -> bool:
        return self._run_id is None and not self._is_random(call_id)

    def _is_random(self, call_id: str) -> bool:
        return _RANDOM_ID.search(call_id.replace(self.name, "")) is not None

    def _owner(self, context: RunContextWrapper[Any], call_id: str) -> dict[str, Any]:
        """As it was when the call was made: other tools of its turn may change the context."""
        key = (token_of(context.usage), call_id)
        if key not in self._owners:
            self._owners[key] = {
                "owner": (_data_in(context.context), _prompt(context)),
                "run": (everything_in(context.context), current_sessions()),
            }
        return self._owners[key]

    async def _formatted(self, context: ToolContext[Any], error: Exception) -> str | None:
        """What the application's own error function or formatter makes of the tool's error."""
        text = await maybe_invoke_function_tool_failure_error_function(
            function_tool=self._original, context=context, error=error
        )
        # The SDK's default hides the message that a model needs to correct its call.
        return None if text == default_tool_error_function(context, error) else text

    def _call(
        self, context: RunContextWrapper[Any], sent: str, call_id: str, is_paused: bool = False
    ) -> tuple[ToolCall, dict[str, Any]]:
        if self._needs_scope and context.context is not None:
            raise scope_needed(self.name, "is called in a run with a context")
        try:
            arguments = json.loads(sent.strip() or "{}")
        except (ValueError, RecursionError):
            arguments = None
        if not isinstance(arguments, dict):
            raise NotDone("the arguments are not a JSON object")
        payload = self._schema.of_sent(arguments)
        # Within one run the SDK itself refuses a reused call id.
        run = self._run(context)
        origin = Origin(presumed=(call_id,)) if run is None else Origin(known=(run,))
        identity = ["openai-agents", run, call_id, self.name, arguments]
        # Another owner's call with this key is refused before it can pause.
        is_resumed = is_paused or bool(context.is_tool_approved(self.name, call_id))
        is_unique = is_resumed or self._is_random(call_id)
        origin = replace(origin, has_unique_key=is_unique)
        if has_used(context.turn_input, call_id):
            identity.append(prompts_in(context.turn_input))
            # After `always_approve` every id counts as approved, also that of a new call.
            was_paused = is_paused or (is_resumed and not context.is_tool_approved(self.name, ""))
            origin = replace(origin, may_have_older_key=was_paused)
        if self._may_be_reused(call_id):
            origin = replace(origin, **self._owner(context, call_id))
        scopes = [] if self._scope is None else [read_scope(self._scope, context)]
        if scopes:
            origin = with_scope(origin, scopes[0])
        session = next(iter(current_sessions()), token_of(context.usage))
        call = ToolCall(
            self._route,
            self._schema,
            payload,
            [*identity, *scopes],
            self._hold,
            self.name,
            origin,
            conversation=session if run is None else run,
            unscoped_identity=identity,
        )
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


def _data_in(context: object) -> object:
    attributes = getattr(context, "__dict__", {})
    return data_of(context) or {name: data_of(value) for name, value in attributes.items()}


def _prompt(context: RunContextWrapper[Any]) -> object:
    prompts = prompts_in(context.turn_input)
    return prompts[-1] if prompts else None


def _noted(result: Any, note: str) -> Any:
    parts = result if isinstance(result, list) else [result]
    kinds = (ToolOutputText, ToolOutputImage, ToolOutputFileContent)
    if note and parts and all(isinstance(part, kinds) for part in parts):
        return [*parts, ToolOutputText(text=note)]
    return with_note(result, note)


def _signature(tool: FunctionTool) -> FuncSchema | None:
    """None for a tool that was not made from a function, and so checks its arguments itself."""
    function = getattr(tool, "__wrapped__", None)
    if function is None or not hasattr(function, "__name__"):
        return None
    return function_schema(function, use_docstring_info=False, strict_json_schema=False)
