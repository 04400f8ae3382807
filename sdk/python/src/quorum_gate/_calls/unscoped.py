"""Notices that a call's key was used before the program stated a scope.

A scope is part of a key, so the gate would take the retry for a new call. Nothing says whose call
the earlier one was, so only a call whose scope is empty continues it.
"""

from __future__ import annotations

from .._api import Api
from ..call import Call
from .earlier import scope_was_added, unscoped_calls
from .ownership import call_key


async def under_known_key(api: Api, call: Call) -> Call:
    """The call, or the unscoped call that it continues. Raises if that may be another tenant's."""
    own = call_key(call)
    for earlier in unscoped_calls(call):
        if (key := call_key(earlier)) is None or own is None or key == own:
            continue
        if await _is_taken(api, key) and not await _is_taken(api, own):
            if call.has_scope:
                raise scope_was_added(call, None)
            return earlier
    return call


async def _is_taken(api: Api, key: str) -> bool:
    return bool((await api.request("GET", f"/v1/call-keys/{key}"))["taken"])
