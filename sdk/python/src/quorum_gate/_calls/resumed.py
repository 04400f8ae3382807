"""The call that continues an intent, once the intent's scope has been compared with the given one.

The origin of a call without a key is a digest of its scope alone. That of a call with a key has a
mark of its scope. Invariant: comparing only reads, so a refusal leaves the intent as it was.
"""

from __future__ import annotations

from .._api import Api
from .._origin import Origin, digests_in, main_digest
from ..call import Call
from ..errors import Misconfigured
from ..models import Intent
from .earlier import has_marked_scope, origin_digest, submitted_payload


async def resumed_call(api: Api, intent_id: str, resource: str, scope: str | None) -> Call:
    intent = await api.intent(intent_id)
    if intent.raw.get("resource") != resource:
        raise intent.explain(Misconfigured, f"the intent is not a call to {resource}")
    if scope is not None or api.transport.settings.requires_scope:
        _check_scope(api.transport.settings.api_key, intent, scope)
    return Call(
        resource,
        await submitted_payload(api, intent) or {},
        trigger=intent.raw.get("trigger") or "write",
        action=intent.raw.get("action"),
        hold="raise",
        timeout=0,
        join=True,
        origin=Origin(intent_id=intent_id),
    )


def _check_scope(secret: str, intent: Intent, scope: str | None) -> None:
    stated = Call(intent.raw["resource"], {}, scope="" if scope is None else scope)
    has_scope = _has_scope(secret, intent, stated)
    if has_scope:
        return
    if scope is None:
        why = (
            "it may have been submitted with a scope. Pass the scope of the original call as "
            'scope=, or scope="" if it had none'
        )
    elif has_scope is False:
        why = "it was submitted with another scope. Pass the scope of the original call"
    else:
        why = (
            "its scope cannot be confirmed. Either scope= is wrong, or the call had another API "
            "key or an older SDK"
        )
        if not (intent.runs_on_approval or intent.awaits_preview):
            why += ". If scope= is right, make the original call again, which uses the approval"
    raise intent.explain(Misconfigured, f"the intent was not resumed, because {why}")


def _has_scope(secret: str, intent: Intent, stated: Call) -> bool | None:
    """None if the intent does not say."""
    digests = digests_in(intent.raw.get("metadata"))
    if any(digests.get(name, "-") != "-" for name in ("origin", "place", "owner")):
        if stated.scope and main_digest(digests, "origin") == origin_digest(secret, stated):
            return True
        return has_marked_scope(secret, digests, stated.scope)
    # A redaction may have removed the digests.
    return None if intent.raw.get("redacted") and not digests else not stated.scope
