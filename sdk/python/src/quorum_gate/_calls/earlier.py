"""The forms in which a call may have been submitted before, though it looks different now.

Invariant: a form differs from its call only in generated values, in what its own write changed,
and in digests that do not contradict those of the call.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from .._api import Api
from .._json import same
from .._origin import changed, digests_in, main_digest, seal
from .._values.fields import with_values_of
from ..call import TELLING, WAITING, Call
from ..errors import InDoubt, Misconfigured
from ..models import Intent
from . import altered, kept
from .settling import settled

# None stands for the newest intents in any phase.
_ALL_PHASES = ("held", "allowed", "claimed", "in_doubt", None)
_OPEN_PHASES = ("held", "allowed", "claimed", "in_doubt")
_PART_LENGTH = 8
_MARK_LENGTH = 2 * _PART_LENGTH
_NO_SCOPE = "none"
_PARTS_MAX = 512
_RELEASED_PARTS_MAX = 64


@dataclass(frozen=True)
class Form:
    """The parts of a request that can differ between two submits of one call."""

    payload: Any
    digests: Mapping[str, str]
    released: Sequence[Form] = field(default=(), compare=False)
    """The other forms that releases f03a59e and ed34ae8 gave the same call."""
    lasting: str | None = field(default=None, compare=False)
    """Its `Gate-Call-Metadata`, if that is not the call's own."""

    @property
    def settings(self) -> set[str] | None:
        """A short digest of each setting. Those of earlier versions cannot be compared."""
        _, dot, parts = self.digests.get("origin", self.digests.get("place", "")).partition(".")
        starts = range(0, len(parts), _PART_LENGTH)
        return {parts[at : at + _PART_LENGTH] for at in starts} if dot else None

    def has_settings_of(self, own: Form) -> bool:
        """A client that connects on first use gains settings without becoming another client."""
        theirs, ours = self.settings or set(), own.settings or set()
        is_released = any(theirs == form.settings for form in own.released)
        return theirs <= ours or ours <= theirs or is_released

    def agrees_with(self, own: Form, any_owner: bool = False) -> bool:
        """Whether no digest says that this is another call than `own`."""
        names = {"secrets"} if any_owner else {"secrets", "owner", "place"}
        pairs = {n: {main_digest(self.digests, n), main_digest(own.digests, n)} for n in names}
        if self.settings is None:
            pairs = {name: pair - {None} for name, pair in pairs.items() if name != "place"}
        return all(len(pair) <= 1 for pair in pairs.values()) and self.has_settings_of(own)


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


def has_marked_scope(secret: str, digests: Mapping[str, str], scope: str) -> bool | None:
    """None if the origin has no mark, or one that was made with another API key."""
    mark = str(digests.get("origin", "")).partition(".")[0].partition("-")[2]
    if mark == _NO_SCOPE or mark.startswith(seal(secret, "API key")[:_PART_LENGTH]):
        return mark == scope_mark(secret, scope)
    return None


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
    may_differ = any((origin.is_tool_call, origin.settings, origin.secrets, origin.fields))
    return call.join is not False and not call.has_own_key and may_differ


async def first_form(api: Api, call: Call, twins: Sequence[Intent] | None) -> Form:
    """The form of the open call that this one repeats, else the call's own."""
    own, repeated = own_form(api, call), repeated_phases(call)
    phases = _OPEN_PHASES if may_miss_join(call) else repeated
    if not phases:
        return own
    async for intent, form in _matches(api, call, phases, twins):
        is_equal, agrees = same(form.payload, own.payload), form.agrees_with(own)
        if intent.phase == "claimed" and is_equal and not agrees and not kept.is_kept(intent.id):
            # Its process may have died, and this may be the retry, with new objects around it.
            intent = await settled(api, intent, call.timeout)
            if intent.phase == "claimed":
                raise intent.explain(InDoubt, "an equal call, which this may repeat, is running")
        if intent.phase == "in_doubt":
            is_repeat = is_equal or "in_doubt" in repeated
        else:
            # What policy allowed at once is about to be written by its own caller.
            is_repeat = agrees and (is_equal or (intent.was_held and intent.phase in repeated))
        if is_repeat:
            return form
    return own


async def other_forms(api: Api, call: Call) -> AsyncIterator[Form]:
    """What to try if the call's key is taken. The gate accepts only the form that the key has."""
    own, origin = own_form(api, call), call.origin
    for original in altered.originals(api, call):
        yield own_form(api, original)
    for released in own.released:
        yield released
    # The first version of the SDK sent only these.
    first = {n: digest for n in ("origin", "twin") if (digest := main_digest(own.digests, n))}
    if first != own.digests:
        yield Form(own.payload, first)
    is_resumed = origin.is_tool_call and origin.has_unique_key
    elsewhere = None
    async for intent, form in _matches(api, call, _ALL_PHASES):
        # A call that wrote nothing has neither an approval nor a result to give away.
        if form.agrees_with(own, any_owner=is_resumed) or intent.raw.get("effect") == "none":
            yield form
        elif is_resumed and not form.has_settings_of(own):
            elsewhere = elsewhere or (intent, form)
    if elsewhere is not None:
        intent, form = elsewhere
        parts = _parts(api.transport.settings.api_key, origin.settings)
        names = [name for name, part in parts.items() if part not in (form.settings or ())]
        raise intent.explain(
            Misconfigured,
            f"the call of {call.action} was not run, because it was made with a tool that was "
            f"built for another place or person (it differs in: {', '.join(names)}). "
            "Resume the run with that tool. If both write to the same place, set scope= on the "
            "adapter for future runs",
        )


async def forms_with_other_objects(api: Api, call: Call) -> AsyncIterator[Form]:
    """The forms of earlier calls that may differ from this one in their objects and settings."""
    own = own_form(api, call)
    name = "twin" if "twin" in own.digests else "origin"
    digest = (name, main_digest(own.digests, name))
    for phase in _ALL_PHASES:
        async for row in api.twins.marked(call.resource, call.action, digest, phase, None):
            yield Form(own.payload, digests_in((await api.intent(row.id)).raw.get("metadata")))


async def unused_approval(api: Api, call: Call, own: Form, twins: Sequence[Intent] | None) -> str:
    """Advice if an equal call with another inferred scope is approved. Raises if they look alike.

    Otherwise a program that builds new objects for each attempt would ask for approvals forever.
    """
    if not is_repeated_by_caller(call) or not (call.origin.presumed or call.origin.settings):
        return ""
    name = "twin" if "twin" in own.digests else "origin"
    digest, approved = (name, main_digest(own.digests, name)), []
    for phase in ("held", "allowed"):
        async for row in api.twins.marked(call.resource, call.action, digest, phase, twins):
            intent = await api.intent(row.id)
            form = Form(await submitted_payload(api, intent), digests_in(intent.raw["metadata"]))
            if form == own:
                return ""
            if intent.phase == "allowed" and intent.was_held and same(form.payload, own.payload):
                approved.append((intent, form))
    for intent, form in approved:
        if not call.origin.is_tool_call and form.settings == own.settings and form.agrees_with(own):
            raise intent.explain(
                Misconfigured,
                "an equal call is approved, but it was made with other objects, and the SDK cannot "
                "tell whether they write to the same place. Say where the call writes, as "
                'scope="{self.region}", or pass scope="" if that is always the same place',
            )
    return "".join(
        f" (An equal call with other settings is approved, {intent.id}. If this call repeats it, "
        "the program has to set scope=)"
        for intent, _ in approved[:1]
    )


def is_repeated_by_caller(call: Call) -> bool:
    """Whether only an equal call can use its approval, because it neither waits nor has a key."""
    if call.join is False or call.key is not None:
        return call.join is not False and call.origin.is_told
    return call.hold not in WAITING or call.timeout is not None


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
    # The owner and the settings of a paused run may have changed since it made the call.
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
    digest = ("origin", main_digest(digests_in(raw.get("metadata")), "origin"))
    async for row in api.twins.marked(raw["resource"], raw.get("action"), digest, None, None):
        if row.id == intent_id or row.phase == "succeeded":
            return row.id != intent_id
    return False


def own_form(api: Api, call: Call) -> Form:
    secret, origin = api.transport.settings.api_key, call.origin
    digests = origin_digests(secret, call)
    marked, released = _with_scope_mark(api, call, digests), []
    settings = {**origin.settings, **origin.ignored_settings}
    if origin.ignored_settings:
        earlier = changed(call, origin=changed(origin, settings=settings))
        of_f03a59e = _with_scope_mark(api, call, origin_digests(secret, earlier))
        released.append(Form(call.arguments, of_f03a59e, lasting=lasting_digest(earlier)))
    if origin.newer_settings or origin.ignored_settings or len(settings) > _RELEASED_PARTS_MAX:
        settings = {n: one for n, one in settings.items() if n not in origin.newer_settings}
        earlier = changed(call, origin=changed(origin, settings=settings))
        released.append(Form(call.arguments, origin_digests(secret, earlier, _RELEASED_PARTS_MAX)))
    elif marked != digests:
        released.append(Form(call.arguments, digests))
    return Form(call.arguments, marked, released)


def lasting_digest(call: Call) -> str:
    """The `Gate-Call-Metadata` of a call, which outlasts a rotation of the API key."""
    return seal("", call.metadata, origin_digests("", call))


def _with_scope_mark(api: Api, call: Call, digests: dict[str, str]) -> dict[str, str]:
    """`Gate-Call-Metadata` lacks the mark, since the keys of release ed34ae8 are bound to it."""
    settings, scope = api.transport.settings, call.scope or call.origin.stated_scope
    if call.key is None or (scope is None and not settings.requires_scope):
        return digests
    main, dot, parts = digests["origin"].partition(".")
    return digests | {"origin": f"{main}-{scope_mark(settings.api_key, scope or '')}{dot}{parts}"}


def origin_digests(secret: str, call: Call, parts_max: int = _PARTS_MAX) -> dict[str, str]:
    origin = call.origin
    parts = {"owner": origin.owner, "place": origin.run, "secrets": origin.secrets}
    digests = dict.fromkeys(sorted(origin.fields), "-")
    digests |= {name: seal(secret, part) for name, part in parts.items() if part}
    text = origin_digest(secret, call) or ""
    if origin.settings or origin.owner:
        text += "." + "".join(_parts(secret, origin.settings, parts_max).values())
    if text:
        # A further member would change the intent's kind.
        digests["place" if text.startswith(".") and origin.fields else "origin"] = text
    # Under a key of its own, a retry from another origin is refused by the gate.
    if origin.presumed and not call.has_own_key:
        digests["twin"] = seal(secret, call.scope, origin.known, call.trigger, call.arguments)
    return digests


def _parts(secret: str, settings: Mapping[str, Any], limit: int = _PARTS_MAX) -> dict[str, str]:
    """Settings beyond the limit share one part, and so have to be equal."""
    items = sorted(settings.items())
    if rest := items[limit:]:
        items[limit:] = [("other settings", rest)]
    return {name: seal(secret, name, value)[:_PART_LENGTH] for name, value in items}


async def _matches(
    api: Api, call: Call, phases: Sequence[str | None], twins: Sequence[Intent] | None = None
) -> AsyncIterator[tuple[Intent, Form]]:
    digest = origin_digest(api.transport.settings.api_key, call)
    for phase in phases:
        rows = api.twins.marked(call.resource, call.action, ("origin", digest), phase, twins)
        async for row in rows:
            intent = await api.intent(row.id)
            submitted = await submitted_payload(api, intent)
            payload = with_values_of(submitted, call.arguments, call.origin.generated)
            if intent.raw.get("trigger") == call.trigger and same(payload, submitted):
                yield intent, Form(payload, digests_in(intent.raw.get("metadata")))


async def submitted_payload(api: Api, intent: Intent) -> Any:
    if intent.revision == 1:
        return intent.raw.get("payload")
    return (await api.request("GET", f"/v1/intents/{intent.id}/revisions/1")).get("payload")
