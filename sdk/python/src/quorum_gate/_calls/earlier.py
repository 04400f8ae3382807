"""The forms in which a call may have been submitted before, though it looks different now.

Invariant: a form differs from its call only in generated values, in what its own write changed,
and in digests that do not contradict those of the call. A call with a scope never takes the form
of one without.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from .._api import Api
from .._json import same
from .._origin import MEMBER, changed, digests_in, main_digest, seal
from .._values.fields import with_values_of
from ..call import TELLING, Call
from ..errors import GateError, InDoubt, Misconfigured
from ..models import Intent
from . import altered, kept
from .settling import settled

# None stands for the newest intents in any phase.
_ALL_PHASES = ("held", "allowed", "claimed", "in_doubt", None)
_OPEN_PHASES = ("held", "allowed", "claimed", "in_doubt")
_PART_LENGTH = 8
_MARK_LENGTH = 2 * _PART_LENGTH
_NO_SCOPE = "none"


@dataclass(frozen=True)
class Form:
    """The parts of a request that can differ between two submits of one call."""

    payload: Any
    digests: Mapping[str, str]
    is_unscoped: bool = field(default=False, compare=False)
    """Whether it is the form of the call before the program stated a scope."""
    is_unrecognised: bool = field(default=False, compare=False)
    """Whether its digests are of another origin, or were made with another API key."""

    def agrees_with(self, own: Form, any_owner: bool = False) -> bool:
        """Whether no digest says that this is another call than `own`."""
        names = {"secrets"} if any_owner else {"secrets", "owner", "place"}
        pairs = {n: {main_digest(self.digests, n), main_digest(own.digests, n)} for n in names}
        # Older SDKs sent other things under these names, and no dot.
        if "." not in self.digests.get("origin", self.digests.get("place", "")):
            pairs = {name: pair - {None} for name, pair in pairs.items() if name != "place"}
        return all(len(pair) <= 1 for pair in pairs.values())


def origin_digest(secret: str, call: Call) -> str | None:
    """What the gate learns of the call's surroundings, if it has any."""
    origin = call.origin
    parts = (call.scope, None if origin.is_tool_call else call.key, origin.known, origin.presumed)
    return seal(secret, *parts) if any(parts) else None


def scope_mark(secret: str, scope: str) -> str:
    """Short digests of the API key and of the stated scope alone."""
    if not scope:
        return _NO_SCOPE
    return seal(secret, "API key")[:_PART_LENGTH] + seal(secret, "scope", scope)[:_MARK_LENGTH]


def is_marked(digests: Mapping[str, str]) -> bool:
    """False for a call without a key, and for one whose scope release 0.3.0 would have inferred."""
    return "-" in str(digests.get("origin", ""))


def has_marked_scope(secret: str, digests: Mapping[str, str], scope: str) -> bool | None:
    """None if the origin has no mark, or one that was made with another API key."""
    mark = str(digests.get("origin", "")).partition(".")[0].partition("-")[2]
    if mark == _NO_SCOPE or mark.startswith(seal(secret, "API key")[:_PART_LENGTH]):
        return mark == scope_mark(secret, scope)
    return None


def unscoped_calls(call: Call) -> list[Call]:
    """What the call was before its guard, its adapter or both stated a scope."""
    origin, found = call.origin, [call]
    if origin.unscoped_known is not None:
        # The further calls of a guarded tool have a number after the adapter's key.
        key = call.key
        if key and origin.unscoped_key:
            key = origin.unscoped_key + key[len(origin.unscoped_key) :]
        bare = changed(origin, known=origin.unscoped_known, unscoped_known=None)
        found.append(changed(call, key=key, origin=bare))
    if call.scope or origin.step != origin.unscoped_step:
        step = origin.unscoped_step
        found += [changed(one, scope="", origin=changed(one.origin, step=step)) for one in found]
    return found[1:]


def scope_was_added(call: Call, intent: Intent | None) -> GateError:
    """`intent` is that of the call without a scope, if it is known."""
    if call.has_own_key:
        otherwise = "give this call a new key"
    elif intent is not None and intent.phase in _OPEN_PHASES:
        otherwise = "finish or cancel that call first"
    else:
        otherwise = "start a new run"
    detail = (
        f"the call of {call.action} was not run, because it may repeat a call that was made "
        "without a scope, perhaps for another tenant. If it does, make it without scope= on a "
        f"Gate(require_scope=False), which continues that call. If it does not, {otherwise}"
    )
    return Misconfigured(detail) if intent is None else intent.explain(Misconfigured, detail)


def repeated_phases(call: Call) -> list[str]:
    """The phases in which a call may repeat an intent that has another form."""
    origin = call.origin
    if call.join is False or not origin.generated:
        return []
    if call.hold in TELLING or origin.is_told:
        return ["held", "allowed", "in_doubt"]
    return ["in_doubt"] if origin.is_tool_call else []


def may_miss_join(call: Call) -> bool:
    """Whether its digests may keep the gate from joining it to an open call that it repeats."""
    origin = call.origin
    may_differ = any((origin.is_tool_call, origin.secrets, call.scope, origin.stated_scope == ""))
    return call.join is not False and not call.has_own_key and may_differ


async def first_form(
    api: Api, call: Call, twins: Sequence[Intent] | None
) -> tuple[Form, list[Call]]:
    """The form of the open call that this one repeats, else the call's own.

    With its own comes the call with the generated values of each unrecognised, equal call in doubt.
    """
    own, repeated, may_miss = own_form(api, call), repeated_phases(call), may_miss_join(call)
    phases = _OPEN_PHASES if may_miss else repeated
    if not phases:
        return own, []
    unscoped, doubts = [], []
    async for intent, form in _matches(api, call, phases, twins, may_miss and bool(repeated)):
        if form.is_unrecognised:
            doubts.append(changed(call, arguments=form.payload))
            continue
        is_equal, agrees = same(form.payload, own.payload), form.agrees_with(own)
        is_foreign = form.is_unscoped and call.has_scope
        may_be_other = is_equal and (is_foreign or not agrees)
        if intent.phase == "claimed" and may_be_other and not kept.is_kept(intent.id):
            # Its process may have died, and this may be the retry.
            intent = await settled(api, intent, call.timeout)
            if intent.phase == "claimed":
                raise intent.explain(InDoubt, "an equal call, which this may repeat, is running")
        if intent.phase == "in_doubt":
            is_repeat = is_equal or "in_doubt" in repeated
        else:
            # What policy allowed at once is about to be written by its own caller.
            is_repeat = agrees and (is_equal or (intent.was_held and intent.phase in repeated))
        if is_repeat and not is_foreign:
            return form, []
        if is_repeat and intent.phase in _OPEN_PHASES:
            unscoped.append(intent)
    if unscoped and unscoped[-1].phase == "in_doubt":
        raise unscoped[-1].explain(InDoubt, "an equal call without a scope has no outcome")
    if unscoped:
        raise scope_was_added(call, unscoped[-1])
    return own, doubts


async def other_forms(api: Api, call: Call) -> AsyncIterator[Form]:
    """What to try if the call's key is taken. The gate accepts only the form that the key has."""
    own, origin = own_form(api, call), call.origin
    for original in altered.originals(api, call):
        yield own_form(api, original)
    if (unmarked := origin_digests(api.transport.settings.api_key, call)) != own.digests:
        yield Form(own.payload, unmarked)
    is_resumed = origin.is_tool_call and origin.has_unique_key
    unscoped = None
    async for intent, form in _matches(api, call, _ALL_PHASES):
        if form.is_unscoped and call.has_scope:
            unscoped = unscoped or intent
        # A call that wrote nothing has neither an approval nor a result to give away.
        elif form.agrees_with(own, any_owner=is_resumed) or intent.raw.get("effect") == "none":
            yield form
    if unscoped is not None and origin.is_tool_call:
        raise scope_was_added(call, unscoped)


async def ended_under_older_key(api: Api, call: Call) -> tuple[Intent, Form] | None:
    """The intent of a resumed call, if an earlier version submitted it and it has ended since.

    An intent that is still open needs no search, because the call joins it.
    """
    own = own_form(api, call)
    async for intent, form in _matches(api, call, [None]):
        if (
            form.digests.get("origin") != main_digest(form.digests, "origin")
            or intent.phase in _OPEN_PHASES
        ):
            break
        if form.agrees_with(own):
            return intent, form
    return None


async def unstarted(api: Api, call: Call) -> list[Intent]:
    """The intents of a call that are held or allowed, found without submitting it."""
    own = own_form(api, call)
    found = [match async for match in _matches(api, call, ("held", "allowed"))]
    # The owner of a paused run may have changed since it made the call.
    secrets = own.digests.get("secrets")
    alike = [intent for intent, form in found if form.digests.get("secrets", secrets) == secrets]
    equal = [intent for intent, form in found if form.agrees_with(own)]
    return equal or (alike if call.origin.has_unique_key else [])


async def newest_intent(api: Api, call: Call) -> Intent | None:
    """The newest intent of a call, found without submitting it."""
    own = own_form(api, call)
    async for intent, form in _matches(api, call, [None]):
        if form.agrees_with(own):
            return intent
    return None


async def is_overtaken(api: Api, intent_id: str) -> bool:
    """Whether a later write with the same origin has succeeded."""
    raw = (await api.intent(intent_id)).raw
    origin = main_digest(digests_in(raw.get("metadata")), "origin")

    def fits(digests: Mapping[str, str]) -> bool:
        return main_digest(digests, "origin") == origin

    async for row in api.twins.marked(raw["resource"], raw.get("action"), fits, None, None):
        if row.id == intent_id or row.phase == "succeeded":
            return row.id != intent_id
    return False


def own_form(api: Api, call: Call) -> Form:
    secret = api.transport.settings.api_key
    digests = origin_digests(secret, call)
    if call.key is not None:
        main, dot, _ = digests["origin"].partition(".")
        mark = scope_mark(secret, call.scope or call.origin.stated_scope or "")
        digests["origin"] = f"{main}-{mark}{dot}"
    return Form(call.arguments, digests)


def lasting_digest(call: Call) -> str:
    """The `Gate-Call-Metadata` of a call, which outlasts a rotation of the API key."""
    return seal("", call.metadata, origin_digests("", call))


def origin_digests(secret: str, call: Call) -> dict[str, str]:
    """The call's digests without the mark of its scope."""
    origin = call.origin
    parts = {"owner": origin.owner, "place": origin.run, "secrets": origin.secrets}
    digests = {name: seal(secret, part) for name, part in parts.items() if part}
    if text := origin_digest(secret, call):
        digests["origin"] = f"{text}." if origin.owner else text
    if origin.presumed:
        digests["twin"] = _twin_digest(secret, call)
    return digests


def _twin_digest(secret: str, call: Call) -> str:
    return seal(secret, call.scope, call.origin.known, call.trigger, call.arguments)


async def _matches(
    api: Api,
    call: Call,
    phases: Sequence[str | None],
    twins: Sequence[Intent] | None = None,
    any_doubt: bool = False,
) -> AsyncIterator[tuple[Intent, Form]]:
    """The intents of the call, and those that it may have had before it stated a scope."""
    secret, unscoped = api.transport.settings.api_key, unscoped_calls(call)
    own = origin_digest(secret, call)
    origins = {own, *(origin_digest(secret, one) for one in unscoped)}
    # Release 0.3.0 put an inferred scope into the origin, but not into the digest of twins.
    twin_digests = {_twin_digest(secret, one) for one in (call, *unscoped)}

    def is_inferred(digests: Mapping[str, str]) -> bool:
        if is_marked(digests):
            return False
        if call.origin.is_tool_call:
            return digests.get("twin") in twin_digests
        return call.has_own_key or "twin" in digests

    def fits(digests: Mapping[str, str]) -> bool:
        return main_digest(digests, "origin") in origins or is_inferred(digests)

    for phase in phases:
        takes = (lambda _: True) if any_doubt and phase == "in_doubt" else fits
        async for row in api.twins.marked(call.resource, call.action, takes, phase, twins):
            intent = await api.intent(row.id)
            metadata, submitted = intent.raw.get("metadata"), await submitted_payload(api, intent)
            payload = with_values_of(submitted, call.arguments, call.origin.generated)
            digests = digests_in(metadata)
            stated = {name: one for name, one in (metadata or {}).items() if name != MEMBER}
            is_own = main_digest(digests, "origin") == own
            is_equal = intent.raw.get("trigger") == call.trigger and same(payload, submitted)
            if is_equal and (is_own or same(stated, call.metadata or {})):
                yield intent, Form(payload, digests, not is_own, is_unrecognised=not fits(digests))


async def submitted_payload(api: Api, intent: Intent) -> Any:
    if intent.revision == 1:
        return intent.raw.get("payload")
    return (await api.request("GET", f"/v1/intents/{intent.id}/revisions/1")).get("payload")
