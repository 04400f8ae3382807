"""Waits for the outcome of a write that somebody else is carrying out."""

from __future__ import annotations

import math
import time

from .._api import Api
from ..models import Intent

# For a destination that is safe to repeat, the gate pauses for 1, 5, 30 and 120 seconds before its
# further attempts. These are the waits for them, by the number of attempts so far.
RETRY_SECONDS = {1: 3.0, 2: 10.0, 3: 35.0, 4: 125.0}


async def settled(api: Api, intent: Intent, timeout: float | None) -> Intent:
    """The intent after its running write, and after the retries that the gate is about to make."""
    deadline = time.monotonic() + (math.inf if timeout is None else timeout)
    while (left := deadline - time.monotonic()) > 0:
        if intent.phase == "claimed":
            intent = await api.watcher.wait(intent, ("claimed",), None if timeout is None else left)
        elif seconds := await _retry_seconds(api, intent):
            attempts = intent.raw["attempts"]
            await api.watcher.wait(intent, ("in_doubt",), min(left, seconds))
            intent = await api.intent(intent.id)
            if intent.phase == "in_doubt" and intent.raw.get("attempts") == attempts:
                break
        else:
            break
    return intent


async def _retry_seconds(api: Api, intent: Intent) -> float:
    """How long the gate may take to try an intent in doubt again, or 0 if it will not."""
    attempts, order_id = intent.raw.get("attempts"), intent.raw.get("execution_id")
    if intent.phase != "in_doubt" or not order_id or attempts not in RETRY_SECONDS:
        return 0
    if (await api.execution(order_id)).get("run_by") != "gate":
        return 0
    # An agent cannot read whether a destination is safe to repeat. A second attempt shows it.
    return RETRY_SECONDS[attempts]
