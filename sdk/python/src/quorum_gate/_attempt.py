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
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass
from typing import Any

from . import _io
from ._api import Api
from ._calls import kept, ownership, previews
from ._calls.claims import Claim
from ._calls.gate_writes import NO_DESTINATION, lacks_destination, missing_destination, order_of
from ._calls.settling import settled
from ._calls.submit import submit
from ._calls.unscoped import under_known_key
from ._calls.withdrawal import ABANDONED, DENIED, was_abandoned, withdraw
from ._json import same
from ._lease import ARGUMENTS_CHANGED, RETRYABLE, Lease, Report, log
from ._runs import in_run
from .call import WAITING, Call, Cancellation
from .errors import (
    LOOKUP_UNAVAILABLE,
    AlreadyDone,
    Cancelled,
    GateError,
    Held,
    InDoubt,
    NotDone,
    Refused,
    Unavailable,
    Undone,
)
from .models import Intent, Order, Simulation
from .outcomes import revision_note

# Claims of one approval. One is refused and tried again only when policy changes at that moment.
_CLAIMS_MAX = 8
# The feed of changes does not announce that a look-up answers again.
_LOOKUP_POLL_SECONDS = 2.0


@dataclass(frozen=True)
class Recorded:
    """The result of a write that somebody else carried out."""

    value: Any
    is_returned: bool
    """Whether a guarded function returned it, rather than a connector's target."""
    intent: Intent
    is_replay: bool = True


class _SubmitAgain(Exception):
    """The write that this call waited for was another call's, a declared failure or abandoned."""


class Attempt:
    """Its coroutines run on the I/O thread."""

    def __init__(
        self, api: Callable[[], Api], call: Call, cancellation: Cancellation | None
    ) -> None:
        self._has_joined = False
        self._cancellation = cancellation
        self._connect = api
        self._call = call
        self._claiming: asyncio.Task[Lease | None] | None = None
        self._is_claiming_approval = False
        self._is_abandoned = False
        self._started = time.monotonic()
        self.intent: Intent | None = None
        self.phase: str | None = None
        """The phase in which the intent was last seen."""
        self.submitted: Any = call.arguments
        """The payload that the intent was submitted with."""
        self.is_earlier = False
        """Whether the gate had the intent before this call."""
        self.was_held = False
        """Whether the intent needed an approval."""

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
        if self._cancellation is not None:
            self._cancellation.withdrawals.append(self._withdraw)
        self._call, turn = await under_known_key(api, call), asyncio.Lock()
        while True:
            if self._cancellation is not None and self._cancellation.has_happened:
                raise Cancelled(ABANDONED)
            self.intent = None
            try:
                async with turn:
                    begun = await self._submit_and_proceed(api)
                if isinstance(begun, Lease) and call.origin.is_for_gate:
                    assert self.intent is not None, "a lease has an intent"
                    await begun.finish(begun.unused(NO_DESTINATION, may_repeat=True))
                    raise missing_destination(self.intent, call.resource)
                return begun
            except _SubmitAgain:
                # If all calls that waited submitted at once, all but one would have to wait again.
                if (
                    self.intent
                    and call.key is None
                    and call.hold in WAITING
                    and call.timeout is None
                ):
                    turn = api.queues.setdefault(self.intent.id, asyncio.Lock())
            except GateError as error:
                if self.intent is not None and error.intent_id in (None, self.intent.id):
                    error.intent_id, error.url = self.intent.id, self.intent.url
                raise

    async def abandon(self, report: Report | None) -> None:
        """The caller is gone. Without a report its write has not started, and never will."""
        self._is_abandoned = True
        if (claiming := self._claiming) is None:
            return
        # An adapter withdraws a cancelled call instead, and a resume asks again.
        if report is None and self._is_claiming_approval and self._cancellation is None:
            assert self.intent is not None, "an approval has an intent"
            kept.keep(self.intent.id, claiming)
            return
        await asyncio.wait([claiming])
        if not claiming.cancelled() and not claiming.exception() and (lease := claiming.result()):
            unused = lease.unused("interrupted before it started", may_repeat=self.was_held)
            await lease.finish(report or unused)

    async def _withdraw(self) -> None:
        self._is_abandoned = True
        if self._claiming is not None:
            await asyncio.wait([self._claiming])
        if self.intent is not None and self.intent.phase in ("held", "allowed"):
            await withdraw(self._connect, self.intent.id, ABANDONED)

    async def _submit_and_proceed(self, api: Api) -> Lease | Recorded:
        claim, self._is_claiming_approval = api.claims.new(self._call), False
        self._claiming = claiming = _io.spawn(self._submit(api, claim))
        try:
            lease = await asyncio.shield(claiming)
        except asyncio.CancelledError:
            # A claim that is on its way must be followed to its end, or it would become a doubt.
            claim.is_wanted = False
            if not claim.is_in_flight and claim.order is None:
                claiming.cancel()
            raise
        assert self.intent is not None, "the submit was answered"
        if lease:
            return lease
        with self.intent.advising():
            intent = await self._withdraw_if_denied(api, self.intent)
            intent = await self._withdraw_without_destination(api, intent)
            self.intent = intent = await self._after_preview(api, intent)
        with intent.advising():
            return await self._proceed(api, intent)

    async def _after_preview(self, api: Api, intent: Intent) -> Intent:
        if not intent.awaits_preview:
            return intent
        waits = self._call.hold in WAITING
        outage = api.transport.settings.max_outage if waits else 0
        if not api.slow_previews.pop(intent.id, False):
            intent = await previews.previewed(api, intent, previews.patience(self._left()), outage)
        if waits and intent.awaits_preview:
            log.warning("%s", intent.error())
            intent = await previews.previewed(api, intent, self._left(), outage)
        return intent

    async def _withdraw_if_denied(self, api: Api, intent: Intent) -> Intent:
        # A withdrawn call reads its denial again, so that no later call takes it for its own.
        may_be_denied = self.is_earlier and (
            intent.phase in ("held", "allowed") or intent.raw.get("block_reason") == DENIED
        )
        if not (may_be_denied and self._cancellation and self._cancellation.is_denied()):
            return intent
        await withdraw(self._connect, intent.id, DENIED)
        intent = await api.intent(intent.id)
        if intent.phase in ("held", "allowed"):
            # The withdrawal has failed, but this call still must not write.
            raise intent.explain(Cancelled, DENIED)
        return intent

    async def _withdraw_without_destination(self, api: Api, intent: Intent) -> Intent:
        """Nobody is to approve what nobody would write, or what a later destination would."""
        is_unstarted = intent.phase in ("held", "allowed")
        if not (self._call.origin.is_for_gate and is_unstarted) or intent.runs_on_approval:
            return intent
        intent = await api.intent(intent.id)
        if not lacks_destination(intent):
            return intent
        await withdraw(self._connect, intent.id, ABANDONED)
        intent = await api.intent(intent.id)
        # Otherwise a worker has claimed it meanwhile, or people have rejected it.
        if intent.phase in ("held", "allowed", "cancelled"):
            raise missing_destination(intent, self._call.resource)
        return intent

    async def _submit(self, api: Api, claim: Claim) -> Lease | None:
        """None unless the submit has claimed the intent."""
        resource, writes = self._call.resource, api.gate_writes
        # To withdraw a call, its framework needs the intent's id at once.
        may_wait = self._cancellation is None
        try:
            with writes.in_submit(self._call, claim, self._left()) if may_wait else nullcontext():
                found = await submit(api, self._call, claim)
        except Unavailable as error:
            api.claims.keep_unanswered(self._call, claim)
            writes.explain_unanswered(self._call, claim, error)
            raise
        writes.note_writer(resource, found.intent)
        self.intent = claim.ended or found.intent
        self.submitted, self.phase = found.payload, self.intent.phase
        self._has_joined = found.has_joined
        self.is_earlier, self.was_held = found.is_earlier, False
        if claim.order is None:
            return None
        lease = self._lease(api, claim.order, came_with_submit=True)
        try:
            await lease.confirm_if_old(-math.inf if claim.is_repeat else claim.made_at)
        except NotDone as error:
            if not claim.is_repeat:
                raise
            # The order of the unanswered attempt has ended unused, so this one starts afresh.
            await lease.finish(lease.unused(error.detail))
            raise _SubmitAgain from error
        return lease

    async def _proceed(self, api: Api, intent: Intent) -> Lease | Recorded:
        claims: Counter[str | None] = Counter()
        # Changed look-ups hold an intent again under a new digest, as often as people approve it.
        while claims[intent.approval_digest] < _CLAIMS_MAX:
            claims[intent.approval_digest] += 1
            self.was_held = self.was_held or (intent.was_held and not intent.awaits_preview)
            if intent.awaits_approval and not intent.awaits_preview and self._call.hold in WAITING:
                held = intent.error()
                assert isinstance(held, Held), "the phase is held"
                log.warning("%s Waiting for a decision at %s", held.summary, intent.url)
                intent = await self._wait_while(api, intent, "held")
            if intent.phase != "held":
                intent = await self._after_gates_write(api, intent)
                if intent.phase == "held":
                    intent = await self._after_preview(api, intent)
                    continue
            if intent.phase != "allowed" and not (
                intent.phase == "claimed" and kept.is_kept(intent.id)
            ):
                return await self._outcome(api, intent)
            if self._is_abandoned:
                raise asyncio.CancelledError
            self.phase = intent.phase
            self._claiming = _io.spawn(self._claim(api, intent))
            self._is_claiming_approval = self.was_held
            try:
                if lease := await asyncio.shield(self._claiming):
                    return lease
            except Refused as error:
                self._is_claiming_approval = False
                if error.status != 409:
                    raise
                intent = await api.intent(intent.id)
                if error.code == LOOKUP_UNAVAILABLE:
                    intent = await self._after_lookup(api, intent, error)
                    claims.clear()
                elif intent.phase == "allowed" and error.code not in (
                    "policy_changed",
                    "not_allowed",
                ):
                    raise
            else:
                self._is_claiming_approval = False
                with _as_doubt(intent):
                    intent = await self._wait_while(api, intent, "allowed", "claimed")
                if intent.phase != "held":
                    return await self._outcome(api, intent)
            intent = await self._after_preview(api, intent)
        raise Unavailable("it shows the intent as allowed, but refuses to hand it out")

    async def _after_gates_write(self, api: Api, intent: Intent) -> Intent:
        self.phase = intent.phase
        with _as_doubt(intent):
            try:
                return await api.gate_writes.wait(intent, self._left())
            except Unavailable:
                # The feed outlasts an outage.
                return await self._wait_while(api, intent, "allowed", "claimed")

    async def _after_lookup(self, api: Api, intent: Intent, refusal: Refused) -> Intent:
        """Waits while the gate retries a look-up. A call that may not wait raises the refusal."""
        if self._call.hold in WAITING:
            log.warning("%s See %s", refusal.summary, intent.url)
        while intent.phase == "allowed":
            left = self._left()
            if self._call.hold not in WAITING or (left is not None and left <= 0):
                raise refusal
            pause = min(_LOOKUP_POLL_SECONDS, math.inf if left is None else left)
            await api.watcher.wait(intent, ("allowed",), pause)
            intent = await api.intent(intent.id)
            if intent.raw.get("held_back") != LOOKUP_UNAVAILABLE:
                break
        return intent

    async def _claim(self, api: Api, intent: Intent) -> Lease | None:
        """None if a connector writes."""
        order = await kept.take(intent.id)
        asked_at = time.monotonic() if order is None else -math.inf
        with in_run(self._call.run):
            order = order or await api.execute(intent.id, lease=self._call.lease)
        if order.run_by == "gate":
            return None
        lease = self._lease(api, order, came_with_submit=False)
        await lease.confirm_if_old(asked_at)
        return lease

    def _lease(self, api: Api, order: Order, came_with_submit: bool) -> Lease:
        if order.resource != self._call.resource or order.token is None:
            raise Unavailable("its order is not for this call")
        lease = Lease(api, order, self._call.lease, came_with_submit)
        lease.remarks |= ownership.signature(self._call, self._has_joined)
        return lease

    async def _outcome(self, api: Api, intent: Intent) -> Recorded:
        with _as_doubt(intent):
            intent = await settled(api, intent, self._left())
        self.phase = intent.phase
        if intent.phase in ("allowed", "claimed"):
            advice = "" if intent.runs_on_approval else "; a repeat waits for that"
            raise intent.explain(InDoubt, f"it is still being carried out{advice}")
        may_submit = self._call.origin.intent_id is None
        if may_submit and was_abandoned(intent):
            raise _SubmitAgain
        error = intent.error()
        if error is not None and intent.phase not in ("failed", "in_doubt"):
            raise error
        with _as_doubt(intent):
            if await ownership.belongs_to_another(api, self._call, intent, self._has_joined):
                raise _SubmitAgain
        if error is None and (rollback := intent.undone_by):
            raise intent.explain(Undone, f"{rollback} has undone some or all of it, or may have")
        try:
            order = await order_of(api, intent)
        except Unavailable as unavailable:
            raise error or self._already_done(
                intent, "its result cannot be read now"
            ) from unavailable
        result = order.get("result")
        members = result if isinstance(result, dict) else {}
        if may_submit and isinstance(error, NotDone) and members.get(RETRYABLE) is True:
            raise _SubmitAgain
        if error is not None:
            raise intent.explain(type(error), str(members.get("error") or error.detail))
        if order.get("status") == "in_doubt":
            # Its result is the error that caused the doubt.
            raise self._already_done(intent, "a reviewer found that the write had happened")
        names = members.keys() - {ownership.WRITER, ARGUMENTS_CHANGED}
        if names == {"value"}:
            return Recorded(members["value"], is_returned=True, intent=intent)
        if result is None or names == {"omitted"}:
            raise self._already_done(
                intent, str(members.get("omitted") or "no result was recorded")
            )
        # A connector writes as soon as it may, so even the first call can find its result there.
        is_replay = api.was_returned.get(intent.id, not intent.was_held)
        api.was_returned[intent.id] = True
        return Recorded(result, is_returned=False, intent=intent, is_replay=is_replay)

    def _already_done(self, intent: Intent, why: str) -> GateError:
        error, payload = intent.explain(AlreadyDone, why), intent.raw.get("payload")
        if intent.revision > 1 and payload is not None and not same(payload, self.submitted):
            error._next_for_model += f" {revision_note(self.submitted, payload)}"
        return error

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
