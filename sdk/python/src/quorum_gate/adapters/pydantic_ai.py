"""Pydantic AI: a held call ends the run with `DeferredToolRequests`.

    agent = Agent(model, output_type=[str, DeferredToolRequests],
                  capabilities=[GateCapability(gate, {"update_contacts": "crm.contacts"})])

`requests.metadata[tool_call_id]` has `intent_id`, `url` and `reason`. Resume with the history and
`deferred_tool_results=requests.build_results(approve_all=True)`: a call that is still held is
deferred again, and one that you deny is withdrawn. `override_args` are refused; reviewers
revise at the gate.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, field, replace
from typing import Any

from .._calls import withdrawal
from .._failures import ErrorTypes, Failures, ResultTest
from .._json import dump, encode, same
from .._origin import Origin
from .._scopes import refuse_tool, scope_needed
from .._values.fields import Path, keep_unset
from .._values.restore import with_first_values
from .._values.secrets import masked_in
from ..call import current_scope
from ..client import BaseGate
from ..errors import GateError, Held, NotDone
from ..guard import guard_of
from ..outcomes import with_note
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
    with_scope,
)
from ._versions import importing_framework

with importing_framework("pydantic-ai"):
    from pydantic import ValidationError
    from pydantic_ai import CallToolsNode, RunContext, ToolDenied
    from pydantic_ai.capabilities import AbstractCapability
    from pydantic_ai.exceptions import ApprovalRequired, ToolFailed
    from pydantic_ai.messages import ModelResponse, ToolCallPart, ToolReturn, ToolReturnPart
    from pydantic_ai.toolsets import AbstractToolset, ToolsetTool, WrapperToolset

    from ._pydantic_ai_internals import bind, function_of, watch_subagents

__all__ = ["GateCapability"]

# The outcomes of a call that Pydantic AI has answered without running its tool.
_NOT_RUN = {
    "denied": withdrawal.DENIED,
    "interrupted": withdrawal.ABANDONED,
    "skipped": withdrawal.ABANDONED,
}


@dataclass
class GateCapability(AbstractCapability[Any]):
    """Sends the calls of the named tools, and of guarded functions, through the gate.

    The payload is the validated arguments. Generated defaults keep their first values. `ModelRetry`
    from a tool is a doubt like any exception, unless `not_done` or `atomic` covers it.

    Attributes:
        tools: tool names with their resources. Other tools run as before. A delegate that shares
            a named tool but lacks this capability stops the run, unless the function is guarded.
        hold: `suspend` needs `DeferredToolRequests` among the agent's output types.
        allow_missing: accepts names that are not among the tools, instead of stopping the run.
        scope: where a write goes, as a text or a function of the `RunContext`.
            A run with `deps` needs it, and it must be the same on a resume.
        context: for rules and reviewers, as in `Target`.
        not_done, atomic, not_done_if: the failures that wrote nothing, as in `Call`.
    """

    gate: BaseGate
    tools: Mapping[str, str | Target] = field(default_factory=dict)
    _: KW_ONLY
    hold: ToolHold = "suspend"
    allow_missing: bool = False
    scope: str | Callable[[RunContext[Any]], str] | None = None
    context: ToolContextSource | None = None
    not_done: ErrorTypes = ()
    atomic: bool | None = None
    not_done_if: ResultTest | None = None

    def __post_init__(self) -> None:
        check_options(self.tools, self.hold, context=self.context)
        if self.tools:
            watch_subagents()
        self._failures = Failures.from_options(self.not_done, self.atomic, self.not_done_if)
        self._denied: dict[str | None, list[tuple[ToolCallPart, str]]] = {}

    @classmethod
    def get_serialization_name(cls) -> None:
        # It holds an API key, and so has no place in an agent's specification.
        return None

    def get_wrapper_toolset(self, toolset: AbstractToolset[Any]) -> AbstractToolset[Any]:
        # Below all hooks, so that none changes arguments after the approval, or hides an error.
        return _GateToolset(toolset, self)

    async def before_node_run(self, ctx: RunContext[Any], *, node: Any) -> Any:
        # If another call is deferred again, the denial never shows in this run's messages. The
        # tools are not known yet, so the toolset withdraws the call when the node asks for them.
        if isinstance(node, CallToolsNode) and (results := node.tool_call_results):
            calls = node.model_response.tool_calls
            if denied := [c for c in calls if isinstance(results.get(c.tool_call_id), ToolDenied)]:
                self._denied[ctx.run_id] = [(call, withdrawal.DENIED) for call in denied]
        return node


@dataclass
class _GateToolset(WrapperToolset[Any]):
    options: GateCapability

    async def get_tools(self, ctx: RunContext[Any]) -> dict[str, ToolsetTool[Any]]:
        tools = await super().get_tools(ctx)
        if not self.options.allow_missing:
            check_names(self.options.tools, tools)
        for call, reason in self.options._denied.pop(ctx.run_id, None) or _not_run(ctx):
            if call.tool_name in tools:
                await self._withdraw(call, reason, ctx, tools[call.tool_name])
        return tools

    async def call_tool(
        self, name: str, tool_args: dict[str, Any], ctx: RunContext[Any], tool: ToolsetTool[Any]
    ) -> Any:
        if (route := self._route(name, tool)) is not None:
            return await self._call_gated(route, name, tool_args, ctx, tool)
        with inside_tool_call(self._gated(ctx)):
            return await self.wrapped.call_tool(name, tool_args, ctx, tool)

    def _route(self, name: str, tool: ToolsetTool[Any]) -> Route | None:
        options = self.options
        target, function = options.tools.get(name), function_of(tool)
        return Route.find(options.gate, target, function, options.context, options._failures)

    def _gated(self, ctx: RunContext[Any]) -> Gated:
        tools = (ctx.tool_manager and ctx.tool_manager.tools) or {}
        functions = [function_of(tools[name]) for name in self.options.tools if name in tools]
        return Gated((), [one for one in functions if one is not None and not guard_of(one)])

    async def _withdraw(
        self, part: ToolCallPart, reason: str, ctx: RunContext[Any], tool: ToolsetTool[Any]
    ) -> None:
        if (route := self._route(part.tool_name, tool)) is None:
            return
        ctx = replace(
            ctx, tool_name=part.tool_name, tool_call_id=part.tool_call_id, tool_call_approved=True
        )
        # A call with invalid arguments has never reached the gate.
        with suppress(GateError, ValidationError):
            sent, context = part.args_as_json_str(), ctx.validation_context
            values = tool.args_validator.validate_json(sent, context=context)
            call, _, _ = self._call(route, part.tool_name, values, ctx, tool)
            bound: Any = bind(tool, values, ctx) if route.guard else ((), {})
            await withdrawal.wait_on(call.withdrawal(reason, *bound))

    def _call(
        self,
        route: Route,
        name: str,
        tool_args: dict[str, Any],
        ctx: RunContext[Any],
        tool: ToolsetTool[Any],
    ) -> tuple[ToolCall, dict[str, Any], tuple[Path, ...]]:
        """The call, its payload, and the places in it that have generated values."""
        schema, hold = Schema(tool.tool_def.parameters_json_schema), self.options.hold
        payload = schema.of_validated(tool_args)
        uses, origin = _uses(ctx), _origin(ctx, self.options, route, tool)
        # With what the model sent, `override_args` cannot make a second call of it.
        sent = uses[-1].args_as_dict() if uses else payload
        # A resumed run has a new `run_id`, but the conversation's id and the history stay.
        identity = ["pydantic-ai", ctx.conversation_id, len(uses), ctx.tool_call_id, name, sent]
        generated = functools.partial(schema.generated, sent=sent)
        call = ToolCall(
            route,
            schema,
            payload,
            identity,
            hold,
            name,
            origin,
            generated,
            conversation=ctx.conversation_id,
        )
        return call, payload, tuple(generated(payload))

    async def _call_gated(
        self,
        route: Route,
        name: str,
        tool_args: dict[str, Any],
        ctx: RunContext[Any],
        tool: ToolsetTool[Any],
    ) -> Any:
        options = self.options

        async def invoke(revised: dict[str, Any] | None) -> Any:
            arguments = tool_args
            if revised is not None:
                own = with_first_values(payload, current_scope().submitted or revised, generated)
                arguments = _revised(revised, tool_args | own, ctx, tool)
            with inside_tool_call(self._gated(ctx)), passing_gate([function_of(tool)]):
                return await self.wrapped.call_tool(name, arguments, ctx, tool)

        call = None
        try:
            call, payload, generated = self._call(route, name, tool_args, ctx, tool)
            result = await call.arun(invoke, _return_value)
        except GateError as error:
            if stops_the_run(error):
                raise
            if isinstance(error, Held) and options.hold == "suspend" and awaits_people(error):
                raise ApprovalRequired(describe(error)) from None
            raise ToolFailed(with_note(for_model(error), call.note if call else "")) from error
        value = result.value if isinstance(result, Recorded) else result
        return _noted(value, call.note_for(_return_value(value)))


def _uses(ctx: RunContext[Any]) -> list[ToolCallPart]:
    """The calls with this call's id. Some providers number their calls from 0 in every turn."""
    return [
        call
        for message in ctx.messages
        if isinstance(message, ModelResponse)
        for call in message.tool_calls
        if call.tool_call_id == ctx.tool_call_id
    ]


def _not_run(ctx: RunContext[Any]) -> list[tuple[ToolCallPart, str]]:
    """The calls of the model's last response that will not run, with the reasons."""
    outcomes: dict[str, str] = {}
    for message in reversed(ctx.messages):
        if isinstance(message, ModelResponse):
            ended = [(call, outcomes.get(call.tool_call_id)) for call in message.tool_calls]
            return [(call, _NOT_RUN[outcome]) for call, outcome in ended if outcome in _NOT_RUN]
        returns = (part for part in message.parts if isinstance(part, ToolReturnPart))
        outcomes |= {part.tool_call_id: part.outcome for part in returns}
    return []


def _origin(
    ctx: RunContext[Any], options: GateCapability, route: Route, tool: ToolsetTool[Any]
) -> Origin:
    if options.scope is not None:
        return with_scope(Origin((ctx.conversation_id,)), read_scope(options.scope, ctx))
    if route.needs_scope(options.gate, None):
        refuse_tool(tool.tool_def.name, function_of(tool))
        if ctx.deps is not None:
            raise scope_needed(tool.tool_def.name, "is called in a run with deps")
    owner = (ctx.user_id,) if ctx.user_id else ()
    # Another owner's call with this key is refused before it can be deferred.
    return Origin((ctx.conversation_id,), owner=owner, has_unique_key=ctx.tool_call_approved)


def _revised(
    revised: dict[str, Any], asked: dict[str, Any], ctx: RunContext[Any], tool: ToolsetTool[Any]
) -> Any:
    try:
        made = tool.args_validator.validate_json(dump(revised), context=ctx.validation_context)
    except ValidationError as error:
        raise invalid(error.errors()) from None
    for name in asked.keys() & revised.keys():
        if same(encode(asked[name]), revised[name]):
            made[name] = asked[name]
        elif masked_in({name: asked[name]}):
            raise NotDone(f"{name} has values that its JSON does not show, such as secrets")
    keep_unset(made, asked, current_scope().submitted is not None)
    return made


def _noted(result: Any, note: str) -> Any:
    if not note:
        return result
    returned = result if isinstance(result, ToolReturn) else ToolReturn(result)
    value: Any = returned.return_value
    if isinstance(value, str):
        return replace(returned, return_value=with_note(value, note))
    # Other values may be files, which must not become text.
    return replace(
        returned, return_value=[*value, note] if isinstance(value, list) else [value, note]
    )


def _return_value(result: Any) -> Any:
    return result.return_value if isinstance(result, ToolReturn) else result
