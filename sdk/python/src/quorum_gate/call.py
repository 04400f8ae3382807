"""One call that needs the gate's permission, and what adapters tell the guards below them."""

from __future__ import annotations

import itertools
import json
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import KW_ONLY, dataclass, field, replace
from typing import Any, Literal

from ._context import Context, check_context, merge
from ._failures import NONE_DECLARED, ErrorTypes, Failures, ResultTest
from ._origin import Origin, changed
from ._settings import KEY_LIFETIME, check_key_lifetime, check_seconds, seconds_in
from ._transport import header_key
from ._values.fields import Path, generated_paths
from .errors import Misconfigured
from .undo import Capture

Hold = Literal["wait", "raise", "tell", "wait_or_tell"]
WAITING = ("wait", "wait_or_tell")
TELLING = ("tell", "wait_or_tell")
_HOLDS = ("wait", "raise", *TELLING)


@dataclass(frozen=True)
class Call:
    """A write for `Gate.run` and `Gate.check`.

    Attributes:
        resource: what is written to, as policies name it.
        arguments: the payload.
        trigger: the kind of action.
        action: what carries it out, such as a function's name. Reviewers see it.
        scope: what else decides where the write goes, such as a tenant or a conversation. The gate
            gets only a digest, keyed with the API key.
        key: names the call across retries and restarts, within all of the above and the agent.
            A repeat gets the first one's outcome. Any text.
        key_lifetime: how long the key lasts after the call has ended, from `24h` to `90d`.
            Default: `30d`.
        hold: what a held call does. `wait` for the decision; `raise` `Held`; or `tell`, which
            returns the `for_model` text of `Held`, and of every other `GateError`.
            `wait_or_tell` waits like `wait`, and returns errors as text like `tell`.
        timeout: seconds to wait for people, a connector or another process that runs this call.
            Then it raises `Held` or `InDoubt`, and a repeat continues it.
        join: by default, a call without a key uses the approval of an equal call but never its
            result. With True it shares the result too. With False it ignores equal calls.
        replay: whether a call that a LangGraph node repeats returns its recorded result even if a
            later write may have reversed it.
        keep_result: whether the gate stores the result. If not, a repeat raises `AlreadyDone`.
        dry_run: returns a `Simulation`, and writes nothing.
        expires_in: how long people may take, at most `30d`.
        lease: seconds after this process dies until the write is in doubt, from 5 to 900.
        policy: a named policy to apply in addition to the gates.
        metadata: data for rules that is part of the call, and so must be the same in a repeat.
        context: your claim about the call for rules and reviewers, usually with a `reason`; at most
            16 KiB. It may differ in a repeat, and the intent keeps the first.
        record_count: the number of records, if the payload does not have them.
        not_done: errors that mean that nothing was written. They are raised unchanged, dedup
            windows are released, and a repeat runs the write again, also under the same key.
        atomic: whether that is true of every error. Default: as the adapter or the gate says.
        not_done_if: says of a result whether it is such a failure. It is returned unchanged.
        run: the conversation or job by which people find the call. Default: see `in_run`.
        origin: set by guards and adapters.
    """

    resource: str
    arguments: Mapping[str, Any] = field(repr=False)
    _: KW_ONLY
    trigger: str = "write"
    action: str | None = None
    scope: str = field(default="", repr=False)
    key: str | None = None
    key_lifetime: str | None = None
    hold: Hold = "wait"
    timeout: float | None = None
    join: bool | None = None
    replay: bool = False
    keep_result: bool = True
    dry_run: bool = False
    expires_in: str = "3d"
    lease: float = 30
    policy: str | None = None
    metadata: Mapping[str, Any] | None = None
    context: Mapping[str, Any] | None = field(default=None, repr=False, compare=False)
    record_count: int | None = None
    not_done: ErrorTypes = ()
    atomic: bool | None = None
    not_done_if: ResultTest | None = None
    run: str | None = field(default=None, compare=False)
    origin: Origin = field(default_factory=Origin, repr=False)

    def __post_init__(self) -> None:
        if not isinstance(self.resource, str) or not self.resource:
            raise Misconfigured('name a resource, as in @gate.guard(resource="crm.contacts")')
        if not isinstance(self.arguments, Mapping):
            raise Misconfigured("a payload must be a mapping of names to values")
        if self.hold not in _HOLDS:
            raise Misconfigured('hold must be "wait", "raise", "tell" or "wait_or_tell"')
        if not isinstance(self.scope, str):
            raise Misconfigured("a scope must be a text")
        if not isinstance(self.metadata, Mapping | None):
            raise Misconfigured("metadata must be a mapping of names to values")
        check_context(self.context)
        if self.key is not None:
            header_key(self.key)
        check_key_lifetime(self.key_lifetime)
        if self.timeout is not None:
            check_seconds("timeout", self.timeout)
        check_seconds("lease", self.lease, 5, 900)
        Failures.from_options(self.not_done, self.atomic, self.not_done_if)

    @property
    def failures(self) -> Failures:
        return Failures.from_options(self.not_done, self.atomic, self.not_done_if)

    @property
    def has_own_key(self) -> bool:
        """Whether the program gave it a key, rather than an adapter."""
        return self.key is not None and not self.origin.is_tool_call

    @property
    def has_scope(self) -> bool:
        """Whether its guard or its adapter states a scope that is not empty."""
        return bool(self.scope or self.origin.stated_scope)

    @property
    def asked_key_lifetime(self) -> str:
        """A program can shorten only a key of its own, since a resume depends on the others."""
        stated = self.key_lifetime or KEY_LIFETIME
        is_shorter = (seconds_in(stated) or 0) < (seconds_in(KEY_LIFETIME) or 0)
        return KEY_LIFETIME if is_shorter and not self.has_own_key else stated

    @property
    def idempotency_key(self) -> str | None:
        """The `Idempotency-Key` without the scope: two tools may use the same order number."""
        if self.key is None:
            return None
        parts = [self.resource, self.trigger, self.action, self.key]
        return header_key(json.dumps(parts, separators=(",", ":")))


@contextmanager
def call_options(
    *, key: str | None = None, key_lifetime: str | None = None, hold: Hold | None = None
) -> Iterator[None]:
    """Gives the guarded functions that are called inside the block a key and a hold mode.

    The first call gets `key`, further ones `key#2` and so on; a guard's own `key=` and
    `key_lifetime=` win. Guarded functions that those call in turn are not affected.
    """
    check_key_lifetime(key_lifetime)
    with scope(Options(key, hold, current_scope().running, key_lifetime=key_lifetime)):
        yield


@dataclass
class Cancellation:
    """Lets an adapter withdraw the call of its tool, which may be waiting in another thread."""

    withdrawals: list[Callable[[], Awaitable[None]]] = field(default_factory=list)
    has_happened: bool = False
    is_denied: Callable[[], bool] = lambda: False
    """Whether the user has denied it. Asked on the I/O thread, if it was submitted before."""

    async def carry_out(self) -> None:
        """On the I/O thread."""
        self.has_happened = True
        for withdraw in self.withdrawals:
            await withdraw()


@dataclass(frozen=True)
class Options:
    """What `call_options` set."""

    key: str | None = None
    hold: Hold | None = None
    running: frozenset[str] = frozenset()
    """The resources of the writes that this code is part of."""
    permit: Permit | None = None
    origin: Origin | None = None
    """Set by an adapter."""
    context: Context | None = None
    """Set by an adapter."""
    failures: Failures = NONE_DECLARED
    """Set by an adapter."""
    find_generated: Callable[[Mapping[str, Any]], Iterable[Path]] = generated_paths
    """Replaced by an adapter, which knows what the model sent."""
    cancellation: Cancellation | None = None
    """Set by an adapter."""
    submitted: Mapping[str, Any] | None = None
    """If a reviewer revised the write that this code is part of, its payload before that."""
    was_held: bool = False
    """Whether the write that this code is part of needed an approval."""
    key_lifetime: str | None = None
    _calls: Iterator[int] = field(default_factory=lambda: itertools.count(1))

    def apply(self, call: Call, context: Context | None) -> Call:
        key = call.key
        if key is None and self.key is not None:
            number = next(self._calls)
            key = self.key if number == 1 else f"{self.key}#{number}"
        context, hold = merge(self.context, context), self.hold or call.hold
        if hold not in _HOLDS or (key is not None and not (isinstance(key, str) and key)):
            # That raises the error which names the option.
            return replace(call, key=key, hold=hold)
        lifetime = call.key_lifetime or self.key_lifetime
        return changed(call, key=key, key_lifetime=lifetime, hold=hold, context=context)


class Permit:
    """The claim that `Gate.run` holds, for the guard of the same call to use instead of asking."""

    def __init__(self, gate: object, call: Call, approved: Mapping[str, Any]) -> None:
        self.gate = gate
        self.call = call
        self.approved = approved
        self.failures = NONE_DECLARED
        """What the guard that took it declares."""
        self.keep_result = True
        self.capture: Capture | None = None
        self._unused = [True]

    def take(self) -> bool:
        """True at most once, whichever threads ask."""
        try:
            return self._unused.pop()
        except IndexError:
            return False


_NO_OPTIONS = Options()
_scope: ContextVar[Options] = ContextVar("quorum_gate_scope", default=_NO_OPTIONS)


def current_scope() -> Options:
    return _scope.get()


@contextmanager
def scope(options: Options) -> Iterator[None]:
    token = _scope.set(options)
    try:
        yield
    finally:
        _scope.reset(token)
        # Tasks that were started inside keep a copy of the context, and may outlive the claim.
        if options.permit is not None:
            options.permit.take()
