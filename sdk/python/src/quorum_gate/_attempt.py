"""The gate's side of one call: submit, wait, claim, and afterwards report.

Invariant: `begin` yields a lease only for an order that this attempt's own claim created. Whoever
finds the intent claimed waits for its outcome instead.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

from . import _io
from ._api import Api
from ._earlier import Form, first_form, origin_digest, other_forms
from ._lease import RETRYABLE, Lease, Report, log
from ._origin import MEMBER, seal
from .call import Call
from .errors import AlreadyDone, GateError, Held, InDoubt, KeyReused, NotDone, Refused, Unavailable
from .models import OPEN_PHASES, Intent, Simulation

# Claims of one approval. One is refused and tried again only when policy changes at that moment.
_CLAIMS_MAX = 8
_RECENT_MAX = 10_000
# How often the gate claims an intent for a destination that is safe to repeat.
_GATE_ATTEMPTS_MAX = 5
# The gate pauses for one second before its second attempt, and for five before its third.
_FIRST_RETRY_SECONDS = 3.0
_LATER_RETRY_SECONDS = 10.0


@dataclass(frozen=True)
class Recorded:
    """The result of a write that somebody else carried out."""

    value: Any
    is_returned: bool
    """Whether a guarded function returned it, rather than a connector's target."""
    intent: Intent
    is_replay: bool = True


class _FailedElsewhere(Exception):
    """The write that this call waited for was a declared failure, so this call gets its turn."""


async def submit(api: Api, call: Call) -> tuple[Intent, Form]:
    """The call's intent, and the form in which the call was submitted.

    That is the first intent under its key that has not ended in a declared failure.
    """
    secret, key = api.transport.settings.api_key, call.idempotency_key
    if key is not None and call.scope:
        key = f"{key}{seal(secret, call.scope)}"
    intent, form = await _submit_any_form(api, call, key)
    while key is not None and await _is_retryable(api, intent):
        # Every process derives the same key, so the retries of one failure are one call.
        intent, form = await _submit_any_form(api, call, f"{key}#{intent.id}")
    if intent.phase in OPEN_PHASES:
        _remember(api, intent, was_returned=False)
    return intent, form


def _remember(api: Api, intent: Intent, was_returned: bool) -> None:
    api.was_returned[intent.id] = was_returned
    if len(api.was_returned) > _RECENT_MAX:
        del api.was_returned[next(iter(api.was_returned))]


async def _submit_any_form(api: Api, call: Call, key: str | None) -> tuple[Intent, Form]:
    form = await first_form(api, call)
    try:
        return await _submit_once(api, call, form, key), form
    except KeyReused:
        async for form in other_forms(api, call):
            with suppress(KeyReused):
                return await _submit_once(api, call, form, key), form
        raise


async def _is_retryable(api: Api, intent: Intent) -> bool:
    order_id = intent.raw.get("execution_id")
    if intent.phase != "failed" or intent.raw.get("effect") != "none" or not order_id:
        return False
    result = (await api.execution(order_id)).get("result")
    return isinstance(result, dict) and result.get(RETRYABLE) is True


async def _submit_once(api: Api, call: Call, form: Form, key: str | None) -> Intent:
    secret, origin = api.transport.settings.api_key, call.origin
    own_key = None if origin.is_tool_call else call.key
    digests = {}
    if digest := origin_digest(secret, call):
        digests["origin"] = digest
    if form.owner is not None:
        digests["owner"] = form.owner
    # Under a key of its own, a retry from another origin is refused by the gate.
    if origin.presumed and own_key is None:
        digests["twin"] = seal(secret, call.scope, origin.known, call.trigger, form.payload)
        if call.join:
            await _refuse_doubtful_retry(api, call, digests["twin"])
    return await api.submit(
        call.resource,
        form.payload,
        trigger=call.trigger,
        action=call.action,
        key=key,
        join=call.join,
        expires_in=call.expires_in,
        policy=call.policy,
        metadata={**(call.metadata or {}), MEMBER: digests} if digests else call.metadata,
        record_count=call.record_count,
        context=call.context,
    )


async def _refuse_doubtful_retry(api: Api, call: Call, mark: str) -> None:
    """A retry may come with a new connection, or from a new process, and so would not join."""
    for twin in await api.twins.find(call.resource, call.action, mark):
        twin = await _settled(api, await api.intent(twin.id), call.timeout)
        if twin.phase in ("claimed", "in_doubt"):
            raise twin.explain(InDoubt, "an equal call, which this may repeat, has no outcome")


async def _settled(api: Api, intent: Intent, timeout: float | None) -> Intent:
    """The intent after its running write, and after the retries that the gate is about to make."""
    deadline = time.monotonic() + (math.inf if timeout is None else timeout)
    while (left := deadline - time.monotonic()) > 0:
        if intent.phase == "claimed":
            intent = await api.watcher.wait(intent, ("claimed",), None if timeout is None else left)
        elif seconds := await _retry_seconds(api, intent):
            attempts = intent.raw["attempts"]
            await api.watcher.wait(intent, ("in_doubt",), min(left, seconds))
            intent = await api.intent(intent.id)
            if intent.phase == "in_doubt" and intent.raw.get("attempts") == attempts:
                break
        else:
            break
    return intent


async def _retry_seconds(api: Api, intent: Intent) -> float:
    """How long the gate may take to try an intent in doubt again, or 0 if it will not."""
    attempts, order_id = intent.raw.get("attempts"), intent.raw.get("execution_id")
    if intent.phase != "in_doubt" or not order_id or attempts not in range(1, _GATE_ATTEMPTS_MAX):
        return 0
    if (await api.execution(order_id)).get("run_by") != "gate":
        return 0
    # An agent cannot read whether a destination is safe to repeat. A second attempt shows it.
    return _FIRST_RETRY_SECONDS if attempts == 1 else _LATER_RETRY_SECONDS


class Attempt:
    """Its coroutines run on the I/O thread."""

    def __init__(self, api: Callable[[], Api], call: Call) -> None:
        self._connect = api
        self._call = call
        self._claiming: asyncio.Task[Lease | None] | None = None
        self._is_abandoned = False
        self._started = time.monotonic()
        self.intent: Intent | None = None
        self.submitted: Any = call.arguments
        """The payload that the intent was submitted with."""

    async def begin(self) -> Lease | Recorded | Simulation:
        api, call = self._connect(), self._call
        if call.dry_run:
            return await api.simulate(
                call.resource,
                call.arguments,
                trigger=call.trigger,
                policy=call.policy,
                metadata=call.metadata,
                record_count=call.record_count,
                context=call.context,
            )
        while True:
            self.intent, form = await submit(api, call)
            self.submitted = form.payload
            try:
                return await self._proceed(api, self.intent)
            except _FailedElsewhere:
                continue
            except GateError as error:
                if error.intent_id in (None, self.intent.id):
                    error.intent_id, error.url = self.intent.id, self.intent.url
                raise

    async def abandon(self, report: Report | None) -> None:
        """The caller is gone. Without a report its write has not started, and never will."""
        self._is_abandoned = True
        if self._claiming is None:
            return
        try:
            lease = await asyncio.shield(self._claiming)
        except GateError:
            return
        if lease is not None:
            await lease.finish(report or Report.of_error(NotDone("interrupted before it started")))

    async def _proceed(self, api: Api, intent: Intent) -> Lease | Recorded:
        claims: Counter[str | None] = Counter()
        # Changed look-ups hold an intent again under a new digest, as often as people approve it.
        while claims[intent.approval_digest] < _CLAIMS_MAX:
            claims[intent.approval_digest] += 1
            if intent.awaits_approval and self._call.hold == "wait":
                held = intent.error()
                assert isinstance(held, Held), "the phase is held"
                log.warning("%s Waiting for a decision at %s", held.summary, intent.url)
                intent = await self._wait_while(api, intent, "held")
            if intent.phase != "allowed":
                return await self._outcome(api, intent)
            if self._is_abandoned:
                raise asyncio.CancelledError
            # A claim that was sent must be followed to its end, or it would become a doubt.
            self._claiming = _io.spawn(self._claim(api, intent))
            try:
                if lease := await asyncio.shield(self._claiming):
                    return lease
            except Refused as error:
                if error.status != 409:
                    raise
                intent = await api.intent(intent.id)
                if intent.phase == "allowed" and error.code not in (
                    "policy_changed",
                    "not_allowed",
                ):
                    raise
            else:
                with _as_doubt(intent):
                    intent = await self._wait_while(api, intent, "allowed", "claimed")
                if intent.phase != "held":
                    return await self._outcome(api, intent)
        raise Unavailable("it shows the intent as allowed, but refuses to hand it out")

    async def _claim(self, api: Api, intent: Intent) -> Lease | None:
        """None if a connector writes."""
        asked_at = time.monotonic()
        order = await api.execute(intent.id, lease=self._call.lease)
        if order.run_by == "gate":
            return None
        if order.resource != self._call.resource or order.token is None:
            raise Unavailable("its order is not for this call")
        lease = Lease(api, order, self._call.lease)
        # After retries the order may be a replay whose lease has ended since.
        is_late = time.monotonic() - asked_at > self._call.lease / 3
        if is_late or order.raw.get("status") != "scheduled":
            await lease.confirm()
        return lease

    async def _outcome(self, api: Api, intent: Intent) -> Recorded:
        with _as_doubt(intent):
            intent = await _settled(api, intent, self._left())
        if intent.phase in ("allowed", "claimed"):
            raise intent.explain(InDoubt, "it is still being carried out; a repeat waits for that")
        error = intent.error()
        if error is not None and intent.phase not in ("failed", "in_doubt"):
            raise error
        try:
            order_id = intent.raw.get("execution_id")
            order = await api.execution(order_id) if order_id else {}
        except Unavailable as unavailable:
            raise error or intent.explain(
                AlreadyDone, "its result cannot be read now"
            ) from unavailable
        result = order.get("result")
        members = result if isinstance(result, dict) else {}
        if isinstance(error, NotDone) and members.get(RETRYABLE) is True:
            raise _FailedElsewhere
        if error is not None:
            raise intent.explain(type(error), str(members.get("error") or error.detail))
        if members.keys() == {"value"}:
            return Recorded(members["value"], is_returned=True, intent=intent)
        if result is None or members.keys() == {"omitted"}:
            raise intent.explain(
                AlreadyDone, str(members.get("omitted") or "no result was recorded")
            )
        # A connector writes as soon as it may, so even the first call can find its result there.
        was_held = any(reason.outcome == "hold" for reason in intent.reasons)
        is_replay = api.was_returned.get(intent.id, not was_held)
        _remember(api, intent, was_returned=True)
        return Recorded(result, is_returned=False, intent=intent, is_replay=is_replay)

    async def _wait_while(self, api: Api, intent: Intent, *phases: str) -> Intent:
        return await api.watcher.wait(intent, phases, self._left(), claims="held" in phases)

    def _left(self) -> float | None:
        timeout = self._call.timeout
        return None if timeout is None else timeout - (time.monotonic() - self._started)


@contextmanager
def _as_doubt(intent: Intent) -> Iterator[None]:
    try:
        yield
    except (Unavailable, Refused) as error:
        # Somebody else is writing, so "nothing was written" would be wrong.
        detail = "it was being carried out when the gate stopped answering"
        raise intent.explain(InDoubt, detail) from error
