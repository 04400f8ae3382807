"""Notices that a key was used before its function moved to another module.

A key belongs to its action, and the default action has the function's module in it. So the gate
would take the retry for a new call.
Invariant: nothing here submits, and only calls with a key and a default action pay for it.
"""

from __future__ import annotations

import asyncio
import gc
import os
import sys
import time
import weakref
from contextlib import aclosing
from dataclasses import dataclass, field
from datetime import datetime

from .._api import Api
from .._json import payload_hash, same
from .._origin import digests_in, main_digest
from .._recent import Recent
from .._settings import KEY_SECONDS, seconds_in
from ..call import Call
from ..errors import Misconfigured, Refused
from ..models import OPEN_PHASES, Intent
from .earlier import origin_digest, submitted_payload

_NEWEST_MAX = 1_000
_LATER_PAGE = "20"


@dataclass
class _Namesakes:
    """The intents of functions that have one name, in whatever module."""

    newest: str | None = None
    by_hash: dict[str | None, dict[str, Intent]] = field(default_factory=dict)
    """By the hash of the payload, which is None after a revision, and then by id."""
    is_needed: bool = True
    """False once no key of another module is left."""
    updating: asyncio.Lock = field(default_factory=asyncio.Lock)


_modules: dict[str | None, str] = {}
_guards: weakref.WeakValueDictionary[str | None, object] = weakref.WeakValueDictionary()
# Only the I/O thread uses it. Programs may make a new client for each job.
_known: Recent[object, _Namesakes] = Recent(size_max=1_000)


def note_guard(guard: object, action: str | None, function: object) -> None:
    _guards[action] = guard
    module = getattr(function, "__module__", "")
    if getattr(sys.modules.get(module), "__dict__", None) is getattr(function, "__globals__", ()):
        _modules[action] = module


async def refuse_known_key(api: Api, call: Call) -> None:
    """Raises if a function of another module, which this process lacks, has made this call."""
    if call.origin.function is None or not call.has_own_key:
        return
    settings = api.transport.settings
    slot = (settings.endpoints, settings.api_key, call.resource, call.action)
    namesakes = _known.setdefault(slot, _Namesakes())
    async with namesakes.updating:
        if not namesakes.is_needed:
            return
        try:
            await _update(api, call, namesakes)
        except Refused as error:
            # The oldest gates cannot list the intents of one resource.
            if error.status != 400:
                raise
            namesakes.is_needed = False
    rows = [
        row
        for digest in (payload_hash(call.arguments), None)
        for row in namesakes.by_hash.get(digest, {}).values()
    ]
    found = [row for row in rows if await _is_same_call(api, call, row.id)]
    if any(row.raw["action"] == call.action for row in found):
        return
    for row in found:
        if not _is_guarded_here(earlier := row.raw["action"]):
            raise row.explain(
                Misconfigured,
                f"the call was not run, because {earlier} has used its key, and a key belongs to "
                f'its action. If that function has moved, pass action="{earlier}" to the guard. '
                f'If it is another function, pass action="{call.action}"',
            )


async def _update(api: Api, call: Call, namesakes: _Namesakes) -> None:
    """While a deploy is under way, the earlier code still adds intents."""
    rows: list[Intent] = []
    known = namesakes.newest
    page = {} if known is None else {"limit": _LATER_PAGE}
    async with aclosing(api.intents(resource=call.resource, **page)) as listed:
        async for row in listed:
            if row.id == known:
                break
            rows.append(row)
            if len(rows) == _NEWEST_MAX:
                break
    for row in rows:
        is_named = f".{row.raw.get('action')}".endswith(f".{call.origin.function}")
        # The function's own intents matter only if they are older than this process.
        if is_named and (known is None or row.raw["action"] != call.action):
            digest = row.raw.get("payload_hash") if row.revision == 1 else None
            namesakes.by_hash.setdefault(digest, {})[row.id] = row
    namesakes.newest = rows[0].id if rows else known
    namesakes.is_needed = any(
        row.raw["action"] != call.action
        and _modules.get(row.raw["action"]) not in sys.modules
        and _has_key(row, call)
        for group in namesakes.by_hash.values()
        for row in group.values()
    )
    if not namesakes.is_needed:
        namesakes.by_hash.clear()


async def _is_same_call(api: Api, call: Call, intent_id: str) -> bool:
    intent = await api.intent(intent_id)
    theirs = main_digest(digests_in(intent.raw.get("metadata")), "origin")
    if theirs is None or intent.raw.get("trigger") != call.trigger or not _has_key(intent, call):
        return False
    if not same(await submitted_payload(api, intent), call.arguments):
        return False
    # The same deploy may have brought a new API key, with which the digest cannot be compared.
    is_implied = call.origin.is_key_in_payload and not call.scope
    return is_implied or theirs == origin_digest(api.transport.settings.api_key, call)


def _has_key(intent: Intent, call: Call) -> bool:
    """Whether its key still lasts, if it had the call's lifetime."""
    if intent.phase in OPEN_PHASES:
        return True
    # Python 3.10 does not read the Z.
    ended = datetime.fromisoformat(intent.raw["changed_at"].replace("Z", "+00:00")).timestamp()
    return time.time() < ended + max(seconds_in(call.asked_key_lifetime) or 0, KEY_SECONDS)


def _is_guarded_here(action: str) -> bool:
    if _modules.get(action) in sys.modules:
        return True
    if action in _guards:
        # Code that was run without a module may be garbage by now.
        gc.collect()
    return action in _guards


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_known.clear)
