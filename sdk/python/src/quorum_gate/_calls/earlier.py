"""The forms in which a call may have been submitted before, though it looks different now.

Invariant: a form differs from its call only in generated values and in its owner. An approval for
another owner is used only under a key that names exactly one call.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass
from typing import Any

from .._api import Api
from .._json import same
from .._origin import MEMBER, seal
from .._values.fields import with_values_of
from ..call import Call
from ..models import Intent

# None stands for the newest intents in any phase.
_ALL_PHASES = ("held", "allowed", "claimed", "in_doubt", None)


@dataclass(frozen=True)
class Form:
    """The parts of a request that can differ between two submits of one call."""

    payload: Any
    owner: str | None
    """The digest of `Origin.owner`. Earlier versions of the SDK sent none."""


def origin_digest(secret: str, call: Call) -> str | None:
    """What the gate learns of the call's surroundings, if it has any."""
    origin = call.origin
    parts = (call.scope, None if origin.is_tool_call else call.key, origin.known, origin.presumed)
    return seal(secret, *parts) if any(parts) else None


def repeated_phases(call: Call) -> list[str]:
    """The phases in which a call may repeat an intent that has another form."""
    origin = call.origin
    if not call.join or not (origin.generated or origin.owner):
        return []
    if call.hold == "tell" or origin.is_told:
        return ["held", "allowed", "in_doubt"]
    return ["in_doubt"] if origin.is_tool_call else []


async def first_form(api: Api, call: Call, twins: Sequence[Intent] | None) -> Form:
    """The form of the open call that a model is repeating, else the call's own."""
    own, phases = own_form(api, call), repeated_phases(call)
    if not phases:
        return own
    async for intent, form in _matches(api, call, phases, twins):
        # What policy allowed at once is about to be written by its own caller.
        was_held = any(reason.outcome == "hold" for reason in intent.reasons)
        if intent.phase == "in_doubt" or (was_held and form.owner in (own.owner, None)):
            return form
    return own


async def other_forms(api: Api, call: Call) -> AsyncIterator[Form]:
    """What to try if the call's key is taken. The gate accepts only the form that the key has."""
    own, origin = own_form(api, call), call.origin
    if own.owner is not None:
        yield Form(own.payload, None)
    may_change_owner = origin.is_tool_call and origin.has_unique_key
    if origin.generated or may_change_owner:
        async for _, form in _matches(api, call, _ALL_PHASES):
            if may_change_owner or form.owner in (own.owner, None):
                yield form


def own_form(api: Api, call: Call) -> Form:
    owner = call.origin.owner
    return Form(call.arguments, seal(api.transport.settings.api_key, owner) if owner else None)


async def _matches(
    api: Api, call: Call, phases: Sequence[str | None], twins: Sequence[Intent] | None = None
) -> AsyncIterator[tuple[Intent, Form]]:
    digest = origin_digest(api.transport.settings.api_key, call)
    for phase in phases:
        rows = api.twins.marked(call.resource, call.action, ("origin", digest), phase, twins)
        async for row in rows:
            intent = await api.intent(row.id)
            submitted = await _submitted_payload(api, intent)
            payload = with_values_of(submitted, call.arguments, call.origin.generated)
            if intent.raw.get("trigger") == call.trigger and same(payload, submitted):
                digests = (intent.raw.get("metadata") or {}).get(MEMBER) or {}
                yield intent, Form(payload, digests.get("owner"))


async def _submitted_payload(api: Api, intent: Intent) -> Any:
    if intent.revision == 1:
        return intent.raw.get("payload")
    return (await api.request("GET", f"/v1/intents/{intent.id}/revisions/1")).get("payload")
