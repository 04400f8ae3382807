"""One tool call on its way through the gate: what all adapters share."""

from __future__ import annotations

import asyncio
import hashlib
import json
import logging
from collections.abc import (
    Awaitable,
    Callable,
    Collection,
    Coroutine,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
)
from contextlib import contextmanager
from dataclasses import KW_ONLY, dataclass, field, replace
from functools import partial
from typing import Any, Literal

from .. import _run
from .._calls import withdrawal
from .._context import Context, ContextSource, check_source, merge, names_in, read_context
from .._failures import ErrorResult, ErrorTypes, Failures, ResultTest
from .._json import canonical, encode, same
from .._origin import Origin
from .._runs import current_run, in_run
from .._values.fields import Path
from .._values.secrets import masked_in
from ..call import WAITING, Call, Cancellation, Options, current_scope, scope
from ..client import BaseGate
from ..errors import (
    PREVIEW_PENDING,
    AlreadyDone,
    GateError,
    Held,
    InDoubt,
    Misconfigured,
    Refused,
    Unavailable,
)
from ..guard import Guard, guard_of
from ..models import Intent
from ..outcomes import Outcome, record_outcomes
from ._schema import Schema

log = logging.getLogger("quorum_gate")

ToolHold = Literal["suspend", "wait", "tell", "wait_or_tell"]
"""What a held call does: pause the run as the framework does, block, or return text.

An adapter always tells the model of a refusal, so `wait_or_tell` is the same as `wait`.
"""

ToolContextSource = ContextSource | Collection[str]
"""Context, a function of the tool's arguments by name, or the names of arguments."""

# Refusals that the arguments can cause. Others, such as a wrong API key, are not for a model.
_ABOUT_THE_CALL = (400, 409, 413, 422)


@dataclass(frozen=True)
class Target:
    """A resource with options, where its name alone will not do. `Call` explains them.

    `context` may also be a function, which gets the tool's arguments by name, or a list of
    the arguments that are labels. Those are sent as context instead of in the payload.
    """

    resource: str
    _: KW_ONLY
    trigger: str = "write"
    policy: str | None = None
    metadata: Mapping[str, Any] | None = None
    expires_in: str = "3d"
    timeout: float | None = None
    lease: float = 30
    join: bool | None = None
    keep_result: bool = True
    context: ToolContextSource | None = None
    not_done: ErrorTypes = ()
    atomic: bool | None = None
    not_done_if: ResultTest | None = None


@dataclass(frozen=True)
class Recorded:
    """The result of a write that an earlier run, or a connector, carried out."""

    value: Any


@dataclass(frozen=True)
class Route:
    """How the calls of one tool reach the gate."""

    gate: BaseGate
    template: Call
    guard: Guard | None = None
    """Set if the tool's guard asks the gate, with all its options, in place of the adapter."""
    contexts: tuple[ToolContextSource | None, ...] = ()
    """The adapter's, then the target's."""
    failures: Failures = field(default_factory=Failures)
    """What the adapter declares."""

    @staticmethod
    def find(
        gate: BaseGate,
        target: str | Target | None,
        function: object,
        context: ToolContextSource | None,
        failures: Failures,
    ) -> Route | None:
        """None for a tool that has neither a target nor a guard."""
        guard = guard_of(function)
        if guard is not None and isinstance(guard.gate, BaseGate):
            is_same = target == guard.template.resource and gate._is_same_agent(guard.gate)
            if target is None or is_same:
                return Route(guard.gate, guard.template, guard, (context,), failures)
        contexts = (context, target.context if isinstance(target, Target) else None)
        if target is None:
            return None
        return Route(gate, template_of(target), None, contexts, failures.raised_by(function))

    def needs_scope(self, gate: BaseGate, scope: object) -> bool:
        """Whether a scope is required, but neither this adapter nor the tool's guard has one."""
        has_scope = scope is not None or (self.guard is not None and self.guard.has_scope)
        return not has_scope and (gate._requires_scope or self.gate._requires_scope)

    @property
    def labels(self) -> set[str]:
        """The arguments that are context, and so no part of a call's payload and identity."""
        if self.guard is not None:
            return set(self.guard.context_names)
        return {name for source in self.contexts for name in names_in(source)}

    @property
    def names_errors(self) -> bool:
        return bool(self.template.not_done or self.failures.errors or self.gate._failures.errors)


class ToolCall:
    """A call of a tool, named by `identity`: what tells it from others and survives a resume.

    It joins only calls of the tool `name` with an equal `origin`, which must survive a resume too.
    `find_generated` is needed if the payload has been validated since the model sent it.
    `unscoped_identity` is needed if the adapter's scope is part of `identity`.
    """

    def __init__(
        self,
        route: Route,
        schema: Schema,
        payload: Mapping[str, Any],
        identity: Sequence[object],
        hold: ToolHold,
        name: str,
        origin: Origin,
        find_generated: Callable[[Mapping[str, Any]], Iterable[Path]] | None = None,
        *,
        conversation: object,
        unscoped_identity: Sequence[object] | None = None,
    ) -> None:
        self._route = route
        self._schema = schema
        self._payload = payload
        self._find_generated = find_generated or partial(schema.generated, sent=payload)
        self._labels = {name: payload[name] for name in route.labels if name in payload}
        asked = {name: value for name, value in payload.items() if name not in self._labels}
        unscoped = origin.unscoped_known
        self._call = replace(
            route.template,
            # A guard makes its own payload, and may leave out what is not JSON.
            arguments={} if route.guard else encode(asked, "arguments"),
            key=_key(identity),
            hold="wait" if hold in WAITING else "raise",
            action=name,
            run=current_run(conversation),
            origin=replace(
                origin,
                known=(*origin.known, name),
                unscoped_known=None if unscoped is None else (*unscoped, name),
                unscoped_key=_key(unscoped_identity) if unscoped_identity else None,
                is_tool_call=True,
                is_told=hold == "tell",
                generated=tuple(self._find_generated(payload)),
                secrets=() if route.guard else masked_in(asked),
            ),
        )
        self._results: list[Any] = []
        self._outcomes: list[Outcome] = []
        self._cancellation = Cancellation()

    @property
    def outcome(self) -> Outcome | None:
        return self._outcomes[-1] if self._outcomes else None

    @property
    def has_succeeded(self) -> bool:
        return bool(self._outcomes) and self._outcomes[-1].succeeded

    @property
    def note(self) -> str:
        """What the model has to read after the result or the error, if anything."""
        return self._outcomes[-1].for_model if self._outcomes else ""

    def withdraw_if(self, is_denied: Callable[[], bool]) -> None:
        """For a framework that runs a paused call again even if the user has denied it."""
        self._cancellation.is_denied = is_denied

    def note_for(self, result: object) -> str:
        """The note for a result. A replay leaves JSON as it is, because programs read it too."""
        outcome = self.outcome
        if outcome is not None and outcome.is_replay and not _is_prose(result):
            return replace(outcome, is_replay=False).for_model
        return self.note

    def run(
        self,
        invoke: Callable[[dict[str, Any] | None], Any],
        record: Callable[[Any], Any] = lambda result: result,
    ) -> Any:
        """The tool's result or a `Recorded`; raises a `GateError` if there is neither.

        `invoke` runs the tool, with the revised payload if there is one. `record` makes what the
        gate keeps of its result.
        """

        def perform(approved: dict[str, Any]) -> Any:
            self._results.append(invoke(self._revision(approved)))
            return record(self._results[0])

        try:
            with self._options():
                if self._route.guard is None:
                    return self._result(self._route.gate.run(self._with_context(), perform))
                return invoke(None)
        except ErrorResult as failure:
            return failure.result
        except AlreadyDone as done:
            return Recorded(done.for_model)
        except KeyboardInterrupt:
            withdrawal.block_on(self._cancellation.carry_out())
            raise

    async def arun(
        self,
        invoke: Callable[[dict[str, Any] | None], Awaitable[Any]],
        record: Callable[[Any], Any] = lambda result: result,
    ) -> Any:
        """`run` for an event loop."""

        async def perform(approved: dict[str, Any]) -> Any:
            self._results.append(await invoke(self._revision(approved)))
            return record(self._results[0])

        try:
            with self._options():
                if self._route.guard is None:
                    return self._result(await self._route.gate.arun(self._with_context(), perform))
                work = invoke(None)
                return await (work if self._route.guard.is_async else self._in_own_task(work))
        except ErrorResult as failure:
            return failure.result
        except AlreadyDone as done:
            return Recorded(done.for_model)
        except asyncio.CancelledError:
            await withdrawal.wait_on(self._cancellation.carry_out())
            raise

    async def check(self, *args: Any, **kwargs: Any) -> Intent:
        """Submits without claiming. The arguments are those that a guarded function would get."""
        return await self._route.gate.acheck(self._as_submitted(args, kwargs))

    def withdrawal(
        self, reason: str, args: Sequence[Any], kwargs: Mapping[str, Any]
    ) -> Coroutine[Any, Any, None]:
        """Work for the I/O thread that withdraws the call. The arguments are those of `check`."""
        call = _run.snapshot(self._as_submitted(args, kwargs))
        return withdrawal.withdraw_call(self._route.gate._api, call, reason)

    async def _in_own_task(self, work: Awaitable[Any]) -> Any:
        """A framework may delay a cancellation until the call's thread has ended."""
        task = asyncio.ensure_future(work)
        try:
            return await asyncio.shield(task)
        finally:
            task.cancel()
            task.add_done_callback(lambda done: done.cancelled() or done.exception())

    def _as_submitted(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Call:
        if self._route.guard is None:
            return self._with_context()
        with self._options():
            return self._route.guard.call(*args, **kwargs)

    @contextmanager
    def _options(self) -> Iterator[None]:
        call, route, running = self._call, self._route, current_scope().running
        options = Options(running=running, failures=route.failures, cancellation=self._cancellation)
        if route.guard is not None:
            options = replace(
                options,
                key=call.key,
                hold=call.hold,
                origin=call.origin,
                context=self._context(),
                find_generated=self._find_generated,
            )
        with scope(options), in_run(call.run), record_outcomes() as self._outcomes:
            yield

    def _with_context(self) -> Call:
        return replace(self._call, context=self._context())

    def _context(self) -> Context | None:
        """Not read before the call is made: adapters validate the model's arguments first."""
        return merge(*map(self._read_context, self._route.contexts))

    def _read_context(self, source: ToolContextSource | None) -> Context | None:
        if source is None or isinstance(source, Mapping) or callable(source):
            return read_context(source, **self._payload)
        return {name: self._payload[name] for name in source if name in self._payload}

    def _revision(self, approved: dict[str, Any]) -> dict[str, Any] | None:
        if same(approved, self._call.arguments):
            return None
        approved = {**encode(self._labels), **approved}
        self._schema.check_revision(self._payload, approved)
        return approved

    def _result(self, returned: Any) -> Any:
        return self._results[0] if self._results else Recorded(returned)


def _key(identity: Sequence[object]) -> str:
    return hashlib.sha256(canonical(encode(identity, "arguments")).encode()).hexdigest()


def _is_prose(result: object) -> bool:
    if not isinstance(result, str):
        return False
    try:
        json.loads(result)
    except (ValueError, RecursionError):
        return True
    return False


def template_of(target: str | Target) -> Call:
    if isinstance(target, str):
        target = Target(target)
    if not isinstance(target, Target):
        raise Misconfigured('name a tool\'s resource by a text, as "crm.contacts", or a Target')
    check_source(target.context)
    return Call(arguments={}, **vars(replace(target, context=None)))


def check_options(
    targets: Mapping[str, str | Target],
    hold: str,
    holds: Sequence[str] = ("suspend", "wait", "tell", "wait_or_tell"),
    *,
    context: ToolContextSource | None = None,
) -> None:
    """Fails when the agent is built, rather than at its first write."""
    if hold not in holds:
        raise Misconfigured(f"hold must be one of {', '.join(holds)}")
    check_source(context)
    for target in targets.values():
        template_of(target)


def read_scope(option: str | Callable[..., str], *context: object) -> str:
    """The value of an adapter's `scope=` for one call."""
    return str(option(*context) if callable(option) else option)


def with_scope(origin: Origin, scope: str) -> Origin:
    known = origin.known
    return replace(origin, known=(*known, scope), unscoped_known=known, stated_scope=scope)


def check_run_id(run_id: object, hold: str) -> None:
    """For frameworks that do not name their conversations."""
    if run_id is None and hold == "tell":
        raise Misconfigured(
            'hold="tell" needs run_id=: only a repeat in the same conversation may carry out an '
            "approved call"
        )
    if not (run_id is None or callable(run_id) or (isinstance(run_id, str) and run_id)):
        raise Misconfigured("run_id must be a text that is not empty, or a function that gives one")


def check_names(targets: Collection[str], tools: Collection[str]) -> None:
    """A misspelled name would leave the real tool without a gate."""
    if missing := set(targets) - set(tools):
        raise Misconfigured(
            f"the agent has no tool {min(missing)!r}. Correct the name, or pass allow_missing=True "
            f"if tools come and go. Its tools: {', '.join(sorted(tools))}"
        )


def stops_the_run(error: GateError) -> bool:
    """Whether it is the application's matter. A run that stops can resume under the same key."""
    if isinstance(error, Refused):
        return error.status not in _ABOUT_THE_CALL
    return isinstance(error, Unavailable | Misconfigured)


def for_model(error: GateError) -> str:
    """The error as a tool's result. What the model must not or cannot pass on goes to the log."""
    if isinstance(error, InDoubt) or stops_the_run(error):
        log.warning("%s", error, exc_info=error.__cause__)
    return error.for_model


def awaits_people(held: Held) -> bool:
    """False while the gate reads the target. A pause would offer to deny what it may then write."""
    return all(reason.rule != PREVIEW_PENDING for reason in held.reasons)


def describe(held: Held) -> dict[str, Any]:
    """What an application needs to know of a paused call, as JSON."""
    return {"intent_id": held.intent_id, "url": held.url, "reason": held.detail}
