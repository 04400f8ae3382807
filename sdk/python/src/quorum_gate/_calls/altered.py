"""Remembers how writes left their arguments, so that a retry with the same objects is recognised.

Invariant: nothing here creates an intent. It only leads a call to one that already exists.
"""

from __future__ import annotations

import json
from typing import Any

from .._api import Api
from .._json import dump, same
from .._origin import changed, seal
from ..call import Call
from ..errors import InDoubt, Refused
from .settling import settled

_CALLS_MAX = 1_000
_RETRIES_MAX = 32
_PAYLOAD_BYTES_MAX = 32 << 20

# Threads share these without a lock, which a fork could leave locked.
_doubts: dict[str, tuple[str, str]] = {}
"""The resource and the id of each intent that was left in doubt."""
_keyed: dict[str, list[tuple[bytes, tuple[Any, ...]]]] = {}
"""The payloads and secrets that were submitted under a key."""


def remember(api: Api, call: Call, left: Call, submitted: Any, doubt: str | None) -> None:
    """Notes that `left` repeats `call`. `doubt` is its intent if the outcome is unknown."""
    if same(left.arguments, call.arguments) and left.origin.secrets == call.origin.secrets:
        return
    if doubt is not None:
        _doubts[_doubt_digest(api, left)] = (call.resource, doubt)
        for digest in list(_doubts)[:-_CALLS_MAX]:
            _doubts.pop(digest, None)
    if call.key is not None:
        before = _keyed.get(_key_digest(api, call), [])
        forms = [*before, (dump(submitted), call.origin.secrets)]
        _keyed[_key_digest(api, left)] = forms[:_RETRIES_MAX]
        size = 0
        for count, (digest, forms) in enumerate(reversed(_keyed.copy().items())):
            size += sum(len(payload) for payload, _ in forms)
            if count >= _CALLS_MAX or size > _PAYLOAD_BYTES_MAX:
                _keyed.pop(digest, None)


def originals(api: Api, call: Call) -> list[Call]:
    """The calls under this key whose writes changed their arguments into those of this one."""
    return [
        changed(call, arguments=json.loads(payload), origin=changed(call.origin, secrets=secrets))
        for payload, secrets in _keyed.get(_key_digest(api, call), [])
    ]


async def refuse_retry_of_doubt(api: Api, call: Call) -> None:
    """Raises `InDoubt` if a write without an outcome left its arguments like these."""
    # A key of its own leads to its intent through `originals`.
    if not _doubts or call.join is False or call.has_own_key:
        return
    if all(resource != call.resource for resource, _ in _doubts.copy().values()):
        return
    digest = _doubt_digest(api, call)
    if (found := _doubts.get(digest)) is None:
        return
    try:
        intent = await settled(api, await api.intent(found[1]), call.timeout)
    except Refused as error:
        # The gate forgets only intents that have ended.
        if error.status != 404:
            raise
    else:
        if intent.phase in ("claimed", "in_doubt"):
            raise intent.explain(InDoubt, "an earlier call with these arguments has no outcome")
    _doubts.pop(digest, None)


def _doubt_digest(api: Api, call: Call) -> str:
    return _digest(api, call, call.origin.known, None if call.origin.is_tool_call else call.key)


def _key_digest(api: Api, call: Call) -> str:
    return _digest(api, call, call.key, call.origin.secrets)


def _digest(api: Api, call: Call, *parts: object) -> str:
    name = (call.resource, call.trigger, call.action, call.scope)
    return seal(api.transport.settings.api_key, name, call.arguments, parts)
