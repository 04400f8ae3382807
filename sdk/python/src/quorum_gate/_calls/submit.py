"""Finds the intent of a call: one that it repeats, or else a new one.

Some repeats differ from their first call, so that the gate does not join them. Such a call is first
submitted on the condition that it has no twins. Only if it has some does the SDK look at them.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from .._api import Api
from .._bodies import intent_body, submit_members
from .._lease import RETRYABLE
from .._origin import MEMBER, digests_in, seal
from .._runs import run_headers
from .._transport import header_key, random_key
from ..call import Call
from ..errors import InDoubt, KeyReused, Refused, Unavailable
from ..models import OPEN_PHASES, Intent
from . import altered, background, kept, renamed
from .claims import Claim
from .earlier import (
    Form,
    ended_under_older_key,
    first_form,
    is_marked,
    lasting_digest,
    may_miss_join,
    other_forms,
    own_form,
    repeated_phases,
)
from .ownership import belongs_to_another, call_key, call_name
from .settling import settled
from .withdrawal import was_abandoned

# The gate names at most this many twins. With fewer, a list is incomplete only while the gate is
# indexing a namespace's open intents, and every submit that asks for twins advances that.
_TWINS_LISTED_MAX = 16
_INDEXING_SUBMITS_MAX = 4_096


@dataclass(frozen=True)
class Submitted:
    intent: Intent
    payload: Any
    """As it was first submitted."""
    has_joined: bool = False
    is_earlier: bool = False
    """Whether the gate had the intent before this submit."""


async def submit(api: Api, call: Call, claim: Claim | None = None) -> Submitted:
    """Finds or creates the call's intent. If that has claimed it, `claim` has the order afterwards.

    Under a key, it skips declared failures, abandoned intents and the writes of other calls.
    """
    if call.origin.intent_id is not None:
        return Submitted(await api.intent(call.origin.intent_id), call.arguments)
    settings, key = api.transport.settings, call.idempotency_key or call_name(call)
    await background.wait_for_equal(call, settings.timeout_max)
    await altered.refuse_retry_of_doubt(api, call)
    await renamed.refuse_known_key(api, call)
    ended = await ended_under_older_key(api, call) if call.origin.may_have_older_key else None
    if ended is not None and not await _is_retryable(api, ended[0]):
        return Submitted(ended[0], ended[1].payload)
    found = await _Submit.under(key, "", api, call, claim).in_any_form()
    while key is not None and (
        _step_asks_again(call, found)
        or await _is_retryable(api, found.intent)
        or await belongs_to_another(api, call, found.intent, found.has_joined)
    ):
        # Every process derives the same key, so the retries of one call stay one call.
        found = await _Submit.under(key, f"#{found.intent.id}", api, call, claim).in_any_form()
    if found.intent.phase in OPEN_PHASES and not found.has_joined:
        api.was_returned[found.intent.id] = False
    return found


def _step_asks_again(call: Call, found: Submitted) -> bool:
    """Unlike a key, a step does not keep the outcome of an attempt that wrote nothing."""
    if call.origin.step is None or not found.is_earlier:
        return False
    was_refused = found.intent.phase in ("blocked", "rejected", "cancelled", "expired")
    has_failed = found.intent.phase == "failed" and found.intent.raw.get("effect") == "none"
    return was_refused or has_failed


async def _is_retryable(api: Api, intent: Intent) -> bool:
    if was_abandoned(intent):
        return True
    order_id = intent.raw.get("execution_id")
    if intent.phase != "failed" or intent.raw.get("effect") != "none" or not order_id:
        return False
    result = (await api.execution(order_id)).get("result")
    return isinstance(result, dict) and result.get(RETRYABLE) is True


@dataclass(frozen=True)
class _Submit:
    """The requests under one `Idempotency-Key`, of which at most one creates an intent."""

    api: Api
    call: Call
    key: str
    claim: Claim | None
    headers: Mapping[str, str]
    key_lifetime: str | None = None

    @classmethod
    def under(
        cls, key: str | None, suffix: str, api: Api, call: Call, claim: Claim | None
    ) -> _Submit:
        headers = run_headers(call.run)
        # These two headers outlast a rotation of the API key. The gate shows them to nobody.
        headers["Gate-Call-Metadata"] = lasting_digest(call)
        if (lasting_key := call_key(call, suffix)) is None:
            return cls(api, call, random_key(), claim, headers)
        headers["Gate-Call-Key"] = lasting_key
        scope = seal(api.transport.settings.api_key, call.scope) if call.scope else ""
        sent = header_key(f"{key}{scope}{suffix}")
        return cls(api, call, sent, claim, headers, call.asked_key_lifetime)

    async def in_any_form(self) -> Submitted:
        api, call, form, twins = self.api, self.call, None, None
        candidates = [call] if may_miss_join(call) else []
        # With generated defaults, a repeat is a twin only once it has the values of the first call.
        if repeated_phases(call):
            form, candidates = await first_form(api, call, None)
        # The gate joins a candidate to its own intent, and refuses any other as a twin.
        for candidate in candidates:
            try:
                return await self._with_digest_of(candidate)._unless_twins(own_form(api, candidate))
            except KeyReused:
                break
            except Refused as error:
                if error.code != "twins_open":
                    raise
                twins = await api.twins.named_by(error) if candidate is call else None
                await self._refuse_doubt_of_other_key(error.body)
        if form is None:
            form, _ = await first_form(api, call, twins)
        try:
            return await self._after_search(form, twins)
        except KeyReused:
            async for form in other_forms(api, call):
                with suppress(KeyReused):
                    return await self._after_search(form, None)
            raise

    def _with_digest_of(self, call: Call) -> _Submit:
        if call is self.call:
            return self
        return replace(self, headers={**self.headers, "Gate-Call-Metadata": lasting_digest(call)})

    async def _unless_twins(self, form: Form) -> Submitted:
        found = await self._send_once_indexed(form)
        # The gate replays an answer without looking for twins.
        if found.is_earlier and found.intent.phase in ("held", "allowed"):
            await self._refuse_doubtful_retry(form, None)
        return found

    async def _send_once_indexed(self, form: Form) -> Submitted:
        for _ in range(_INDEXING_SUBMITS_MAX):
            try:
                return await self._send(form, refuse_twins=True)
            except Refused as error:
                is_full = len(error.body.get("twins", ())) >= _TWINS_LISTED_MAX
                if error.code != "twins_open" or error.body.get("complete") or is_full:
                    raise
        raise Unavailable("it has not indexed its open intents yet")

    async def _after_search(self, form: Form, twins: Sequence[Intent] | None) -> Submitted:
        await self._refuse_doubtful_retry(form, twins)
        return await self._send(form, refuse_twins=False)

    async def _refuse_doubtful_retry(self, form: Form, twins: Sequence[Intent] | None) -> None:
        """A retry may come with a new connection, or from a new process, and so would not join."""
        api, call = self.api, self.call
        if call.join is False or "twin" not in form.digests:
            return
        for row in await api.twins.find(call.resource, call.action, form.digests["twin"], twins):
            twin = await api.intent(row.id)
            # This may be the attempt that got no answer. The submit joins it, and gets its order.
            if self.claim and self.claim.is_repeat and twin.raw["metadata"] == self._metadata(form):
                continue
            await self._refuse_if_unsettled(twin)

    async def _refuse_doubt_of_other_key(self, refusal: Mapping[str, Any]) -> None:
        """Digests that were made with another API key do not say whether it is another call."""
        origin = self.call.origin
        may_differ = origin.presumed or origin.secrets or origin.owner
        for twin_id in refusal.get("twins_of_other_keys", ()):
            twin = await self.api.intent(twin_id)
            digests = digests_in(twin.raw.get("metadata"))
            is_older = twin_id in refusal.get("twins_without_call_metadata", ()) or (
                origin.is_tool_call and not is_marked(digests)
            )
            # Unless something may differ in a retry, the gate joins it by `Gate-Call-Metadata`.
            if digests and (may_differ or is_older):
                await self._refuse_if_unsettled(twin)

    async def _refuse_if_unsettled(self, twin: Intent) -> None:
        if kept.is_kept(twin.id):
            return
        twin = await settled(self.api, twin, self.call.timeout)
        if twin.phase in ("claimed", "in_doubt"):
            raise twin.explain(InDoubt, "an equal call, which this may repeat, has no outcome")

    async def _send(self, form: Form, refuse_twins: bool) -> Submitted:
        call = self.call
        if self.claim is not None and not self.claim.is_wanted:
            raise asyncio.CancelledError
        # The call's snapshot has already encoded its payload and metadata.
        body = intent_body(
            call.resource, None, call.trigger, call.policy, None, call.record_count, call.context
        )
        body["payload"] = form.payload
        if (metadata := self._metadata(form)) is not None:
            body["metadata"] = metadata
        body |= submit_members(call.action, call.expires_in, call.join is not False)
        query = {"twins": "refuse" if refuse_twins else None, "key_lifetime": self.key_lifetime}
        answer = await self.api.send_submit(body, self.key, self.headers, query, self.claim)
        intent, is_earlier, has_joined = answer
        return Submitted(intent, form.payload, has_joined, is_earlier=is_earlier)

    def _metadata(self, form: Form) -> Mapping[str, Any] | None:
        own = self.call.metadata
        return {**(own or {}), MEMBER: form.digests} if form.digests else own
