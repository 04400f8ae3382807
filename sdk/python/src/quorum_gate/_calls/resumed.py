"""Checks that a resumed intent was submitted with the scope of the guard that is about to write.

The origin of a call without a key is a digest of its scope alone. That of a call with a key is
followed by a mark of its scope. Both depend on the API key, so after a rotation the gate decides.
Invariant: the gate is asked only while the caller has the intent's claim. The intent is then an
open twin of the question, which therefore creates no intent.
"""

from __future__ import annotations

from .._api import Api
from .._origin import MEMBER, changed, digests_in, main_digest
from ..call import Call
from ..errors import KeyReused, Misconfigured, Refused
from ..models import Intent
from .earlier import origin_digest, scope_mark
from .submit import submit_unless_twins
from .withdrawal import ABANDONED


async def check_scope(api: Api, intent_id: str, call: Call) -> bool:
    """Raises if the intent may have another scope. Returns False if nothing can be compared."""
    intent = await api.intent(intent_id)
    has_scope = await _has_scope(api, intent, call)
    if has_scope is False:
        raise intent.explain(
            Misconfigured,
            f"the call of {call.action} was not run, because the resumed intent was submitted with "
            "another scope, or with an API key that rules out a comparison. Make the original call "
            "again, and resume its new intent with the guarded function that made it",
        )
    return has_scope is True


async def _has_scope(api: Api, intent: Intent, call: Call) -> bool | None:
    secret, metadata = api.transport.settings.api_key, intent.raw.get("metadata")
    digests = digests_in(metadata)
    if main_digest(digests, "origin") == origin_digest(secret, call):
        return True
    if intent.raw.get("action") != call.action and not (digests and call.scope):
        # Other code has submitted it, and only one of the two says where it writes.
        return True
    mark, (api_key_part, scope_part) = _mark_in(digests), scope_mark(secret, call)
    if mark.startswith(api_key_part):
        return mark == api_key_part + scope_part
    lacks_key = len(mark) == len(api_key_part + scope_part) and call.key is None
    # The question has to be a twin, so the intent must be joinable and show its real payload.
    if lacks_key or not intent.was_held or intent.raw.get("redacted"):
        return None
    question = changed(
        call,
        action=intent.raw.get("action"),
        metadata={n: one for n, one in (metadata or {}).items() if n != MEMBER} or call.metadata,
    )
    return await _ask_gate(api, intent, question)


def _mark_in(digests: dict[str, str]) -> str:
    return digests.get("origin", "").partition(".")[2]


async def _ask_gate(api: Api, intent: Intent, call: Call) -> bool | None:
    try:
        return await _finds(api, intent, changed(call, join=True), None)
    except Refused as error:
        api.twins.expect_refusal(error)
        refusal = error.body
    # The gate joins nothing while the intent has twins, but it still replays a key.
    if call.key is not None:
        try:
            if await _finds(api, intent, call, call.idempotency_key):
                return True
        except KeyReused:
            pass
        except Refused as error:
            api.twins.expect_refusal(error)
    if intent.id not in refusal.get("twins_without_call_metadata", [intent.id]):
        return False
    # An older SDK may have given it a key or a conversation, which the digest has too.
    has_same_api_key = intent.id not in refusal.get("twins_of_other_keys", [intent.id])
    return False if has_same_api_key and call.origin.is_key_in_payload else None


async def _finds(api: Api, intent: Intent, call: Call, key: str | None) -> bool:
    found = await submit_unless_twins(api, call, key)
    if not found.is_earlier and found.intent.phase in ("held", "allowed"):
        # The claim was lost meanwhile, and a reviewer has ended the intent.
        await api.cancel(found.intent.id, reason=ABANDONED)
    return found.intent.id == intent.id
