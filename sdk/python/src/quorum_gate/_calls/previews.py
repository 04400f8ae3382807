"""Waits while the gate reads an intent's target, after which policy may allow the write.

The feed of changes does not announce a preview that ends in a hold, and a long poll ends early only
if the phase changes. So this reads the intent again and again, with growing waits.
"""

from __future__ import annotations

import asyncio
import math
import time
from contextlib import suppress

from .. import _io
from .._api import Api
from .._bodies import duration, intent_path
from .._transport import Request
from ..call import Call
from ..errors import Unavailable
from ..models import Intent
from .submit import submit
from .unscoped import under_known_key

PREVIEW_SECONDS = 30.0
_FIRST_POLL_SECONDS = 0.025
_POLL_SECONDS_MAX = 1.0


async def previewed(api: Api, intent: Intent, timeout: float | None, outage: float = 0) -> Intent:
    """The intent after its preview, or as last seen after `timeout` seconds.

    Raises if no node answers for `outage` seconds.
    """
    answered_at, wait = time.monotonic(), _FIRST_POLL_SECONDS
    deadline = answered_at + (math.inf if timeout is None else timeout)
    with intent.advising(), suppress(TimeoutError):
        while intent.awaits_preview and (left := deadline - time.monotonic()) > 0:
            try:
                reading = _read(api, intent, wait)
                intent = await _io.within(None if timeout is None else left, reading)
                answered_at, wait = time.monotonic(), min(2 * wait, _POLL_SECONDS_MAX)
            except Unavailable:
                if time.monotonic() - answered_at >= outage:
                    raise
    return intent


def patience(timeout: float | None) -> float:
    """How long a call with this timeout waits before it says that the gate is still reading."""
    return PREVIEW_SECONDS if timeout is None else min(timeout, PREVIEW_SECONDS)


async def check(api: Api, call: Call) -> Intent:
    """Submits without claiming. The run that follows does not wait for a slow preview again."""
    found = await submit(api, await under_known_key(api, call))
    intent = await previewed(api, found.intent, patience(call.timeout))
    if intent.awaits_preview:
        api.slow_previews[intent.id] = True
    return intent


async def _read(api: Api, intent: Intent, wait: float) -> Intent:
    ends_at = time.monotonic() + wait
    request = Request("GET", intent_path(intent.id), None, {"wait": duration(wait)}, wait=wait)
    intent = await api.read_intent(request, intent.id)
    if intent.awaits_preview:
        # A node that is shutting down, or a proxy, may answer long polls at once.
        await asyncio.sleep(ends_at - time.monotonic())
    return intent
