"""The forms in which a call may have been submitted before, though it looks different now.

Invariant: a form differs from its call only in generated values, in what its own write changed,
and in its marks. An approval for another owner or place is used only under a key that names exactly
one call, and never for another target.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from .._api import Api
from .._json import same
from .._origin import seal, unpack_digests
from .._values.fields import with_values_of
from ..call import Call
from ..errors import InDoubt, Misconfigured
from ..models import Intent
from . import altered, target_digest
from .settling import settled

# None stands for the newest intents in any phase.
_ALL_PHASES = ("held", "allowed", "claimed", "in_doubt", None)
_OPEN_PHASES = ("held", "allowed", "claimed", "in_doubt")
# The members of `Origin` that have digests of their own, in the order in which the SDK gained them.
_MARKS = ("owner", "place", "secrets", "target")


@dataclass(frozen=True)
class Form:
    """The parts of a request that can differ between two submits of one call."""

    payload: Any
    marks: Mapping[str, str]
    """Digests of the call's origin, by name. Earlier versions of the SDK sent fewer."""

    def agrees_with(self, own: Form, names: Sequence[str] = _MARKS) -> bool:
        """Whether no digest says that this is another call than `own`."""
        return all(
            target_digest.agree(mark, own.marks.get(name, ""))
            if name == "target"
            else mark == own.marks.get(name)
            for name, mark in self.marks.items()
            if name in names
        )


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


def may_miss_join(call: Call) -> bool:
    """Whether its marks may keep the gate from joining it to an open call that it repeats."""
    origin = call.origin
    is_found_by_key = call.key is not None and not origin.is_tool_call
    return call.join and not is_found_by_key and any((origin.place, origin.secrets, origin.target))


async def first_form(api: Api, call: Call, twins: Sequence[Intent] | None) -> Form:
    """The form of the open call that this one repeats, else the call's own."""
    own, repeated = own_form(api, call), repeated_phases(call)
    phases = _OPEN_PHASES if may_miss_join(call) else repeated
    if not phases:
        return own
    async for intent, form in _matches(api, call, phases, twins):
        is_equal, agrees = same(form.payload, own.payload), form.agrees_with(own)
        if intent.phase == "claimed" and is_equal and not agrees:
            # Its process may have died, and this may be the retry, with new objects around it.
            intent = await settled(api, intent, call.timeout)
            if intent.phase == "claimed":
                raise intent.explain(InDoubt, "an equal call, which this may repeat, is running")
        if intent.phase == "in_doubt":
            is_repeat = is_equal or "in_doubt" in repeated
        else:
            # What policy allowed at once is about to be written by its own caller.
            was_held = any(reason.outcome == "hold" for reason in intent.reasons)
            is_repeat = agrees and (is_equal or (was_held and intent.phase in repeated))
        if is_repeat:
            return form
    return own


async def other_forms(api: Api, call: Call) -> AsyncIterator[Form]:
    """What to try if the call's key is taken. The gate accepts only the form that the key has."""
    own, origin = own_form(api, call), call.origin
    for original in altered.originals(api, call):
        yield own_form(api, original)
    if "target" in own.marks and len(own.marks) > 1:
        yield Form(own.payload, {name: v for name, v in own.marks.items() if name != "target"})
    if "owner" in own.marks and len(own.marks) > 1:
        yield Form(own.payload, {"owner": own.marks["owner"]})
    if own.marks:
        yield Form(own.payload, {})
    may_change_owner = origin.is_tool_call and origin.has_unique_key
    if not (origin.generated or may_change_owner):
        return
    elsewhere = None
    async for intent, form in _matches(api, call, _ALL_PHASES):
        if form.agrees_with(own, ["secrets", "target"] if may_change_owner else _MARKS):
            yield form
        elif may_change_owner and not form.agrees_with(own, ["target"]):
            elsewhere = elsewhere or (intent, form)
    if elsewhere is not None:
        intent, form = elsewhere
        secret = api.transport.settings.api_key
        names = target_digest.differing(secret, origin.target, form.marks["target"])
        raise intent.explain(
            Misconfigured,
            f"the call of {call.action} was not run, because it was made with a tool that was "
            f"built for another place or person (it differs in: {', '.join(names) or 'settings'}). "
            "Resume the run with that tool. If both write to the same place, set scope= on the "
            "adapter for future runs",
        )


async def ended_under_older_key(api: Api, call: Call) -> tuple[Intent, Form] | None:
    """The intent of a resumed call, if an earlier version submitted it and it has ended since.

    An intent that is still open needs no search, because the call joins it.
    """
    own = own_form(api, call)
    async for intent, form in _matches(api, call, [None]):
        if "target" in form.marks or intent.phase in _OPEN_PHASES:
            break
        if form.agrees_with(own):
            return intent, form
    return None


async def unstarted(api: Api, call: Call) -> list[Intent]:
    """The intents of a call that are held or allowed, found without submitting it."""
    own = own_form(api, call)
    found = [match async for match in _matches(api, call, ("held", "allowed"))]
    # The owner and the place of a paused run may have changed since it made the call.
    for names in [_MARKS, ["secrets"]] if call.origin.has_unique_key else [_MARKS]:
        if intents := [intent for intent, form in found if form.agrees_with(own, names)]:
            return intents
    return []


async def is_overtaken(api: Api, intent_id: str) -> bool:
    """Whether a later write with the same origin has succeeded."""
    raw = (await api.intent(intent_id)).raw
    digest = ("origin", unpack_digests(raw.get("metadata")).get("origin"))
    async for row in api.twins.marked(raw["resource"], raw.get("action"), digest, None, None):
        if row.id == intent_id or row.phase == "succeeded":
            return row.id != intent_id
    return False


def own_form(api: Api, call: Call) -> Form:
    secret, origin = api.transport.settings.api_key, call.origin
    parts = {"owner": origin.owner, "place": origin.place, "secrets": origin.secrets}
    marks = {name: seal(secret, part) for name, part in parts.items() if part}
    if origin.target:
        marks["target"] = target_digest.digest(secret, origin.target)
    return Form(call.arguments, marks)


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
                digests = unpack_digests(intent.raw.get("metadata"))
                yield intent, Form(payload, {n: digests[n] for n in _MARKS if n in digests})


async def _submitted_payload(api: Api, intent: Intent) -> Any:
    if intent.revision == 1:
        return intent.raw.get("payload")
    return (await api.request("GET", f"/v1/intents/{intent.id}/revisions/1")).get("payload")
