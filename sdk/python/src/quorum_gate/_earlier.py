"""The forms in which a call may have been submitted before, though it looks different now.

Invariant: a form differs from its call only in generated values. It is used only if an intent has
exactly that form.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from typing import Any

from ._api import Api
from ._json import same
from ._origin import seal
from ._values.fields import with_values_of
from .call import Call
from .models import Intent

ALL_PHASES = ("held", "allowed", "claimed", "in_doubt", None)
"""None stands for the newest intents in any phase."""


def origin_digest(secret: str, call: Call) -> str | None:
    """What the gate learns of the call's surroundings, if it has any."""
    origin = call.origin
    parts = (call.scope, None if origin.is_tool_call else call.key, origin.known, origin.presumed)
    return seal(secret, *parts) if any(parts) else None


async def open_form(api: Api, call: Call) -> Call:
    """The form of the open call that a model is repeating, else the call itself."""
    if not call.join or not call.origin.generated:
        return call
    if call.hold == "tell" or call.origin.is_told:
        phases = ["held", "allowed", "in_doubt"]
    else:
        phases = ["in_doubt"] if call.origin.is_tool_call else []
    async for intent, form in earlier_forms(api, call, phases):
        # What policy allowed at once is about to be written by its own caller.
        if intent.phase != "allowed" or any(r.outcome == "hold" for r in intent.reasons):
            return form
    return call


async def earlier_forms(
    api: Api, call: Call, phases: Sequence[str | None]
) -> AsyncIterator[tuple[Intent, Call]]:
    """The intents in these phases that are this call in some form, each with that form."""
    digest = origin_digest(api.transport.settings.api_key, call)
    for phase in phases:
        async for row in api.twins.marked(call.resource, call.action, "origin", digest, phase):
            intent = await api.intent(row.id)
            submitted = await _submitted_payload(api, intent)
            arguments = with_values_of(submitted, call.arguments, call.origin.generated)
            if intent.raw.get("trigger") == call.trigger and same(arguments, submitted):
                yield intent, replace(call, arguments=arguments)


async def _submitted_payload(api: Api, intent: Intent) -> Any:
    if intent.revision == 1:
        return intent.raw.get("payload")
    return (await api.request("GET", f"/v1/intents/{intent.id}/revisions/1")).get("payload")
