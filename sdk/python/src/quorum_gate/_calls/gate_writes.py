"""Gets the outcome of a write that the gate makes, with no round trip to the majority for it.

Only `Gate.write` waits for that outcome in its submit. A guard waits afterwards, since programs
rely on the intent's id in its error if the gate stops during the write.
Invariant: these waits are short. What has not started by then is claimed, which tells why.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from .._advice import advise_of_lost_outcome
from .._bodies import as_of, duration, intent_path
from .._recent import Recent
from .._transport import Request
from ..errors import GateError, InDoubt, Misconfigured, Unavailable
from ..models import OPEN_PHASES, Intent

if TYPE_CHECKING:
    from .._api import Api
    from ..call import Call
    from .claims import Claim

WAIT_SECONDS = 2.0
# Each of these waits takes a connection. Further calls share the feed of changes.
_WAITS_MAX = 4
_UNDER_WAY = ("allowed", "claimed")
NO_DESTINATION = "the resource has no destination that makes its writes"


class GateWrites:
    """Lives on the I/O thread."""

    def __init__(self, api: Api) -> None:
        self._api = api
        self._is_written_by_gate: Recent[str, bool] = Recent()
        self._waits = 0

    def note_writer(self, resource: str, intent: Intent) -> None:
        if intent.phase in OPEN_PHASES:
            self._is_written_by_gate[resource] = intent.runs_on_approval

    @contextmanager
    def in_submit(self, call: Call, claim: Claim, left: float | None) -> Iterator[None]:
        """Lets the submit of this claim wait for its outcome, if it can."""
        settings = self._api.transport.settings
        # A waiting node must not pass for a silent one.
        patience = (settings.timeout or math.inf) / len(settings.endpoints)
        has_time = patience > WAIT_SECONDS and (left is None or left > WAIT_SECONDS)
        if not (has_time and call.origin.is_for_gate and self._waits < _WAITS_MAX):
            yield
            return
        claim.wait = WAIT_SECONDS
        with self._counted():
            yield

    def explain_unanswered(self, call: Call, claim: Claim, error: Unavailable) -> None:
        """Says that the gate may have written. Raises `InDoubt` if that is all the call asked."""
        if error.intent_id is not None or not (claim.is_in_flight or claim.is_repeat):
            return
        if call.origin.is_for_gate:
            doubt = InDoubt("the request was sent, but the gate did not confirm it")
            advise_of_lost_outcome(doubt)
            raise doubt from error
        if self._is_written_by_gate.get(call.resource):
            advise_of_lost_outcome(error)

    async def wait(self, intent: Intent, left: float | None) -> Intent:
        """The intent after a short wait for the gate's write, if that is under way."""
        seconds = WAIT_SECONDS if left is None else min(left, WAIT_SECONDS)
        is_under_way = intent.runs_on_approval and intent.phase in _UNDER_WAY
        if not is_under_way or intent.raw.get("held_back") or seconds <= 0:
            return intent
        if self._waits >= _WAITS_MAX:
            return await self._api.watcher.wait(intent, _UNDER_WAY, seconds)
        query = {"wait": duration(seconds), "until": "done"}
        request = Request("GET", intent_path(intent.id), None, query, wait=seconds)
        with self._counted():
            return await self._api.read_intent(request, intent.id)

    @contextmanager
    def _counted(self) -> Iterator[None]:
        self._waits += 1
        try:
            yield
        finally:
            self._waits -= 1


def lacks_destination(intent: Intent) -> bool:
    """For an unstarted intent that was read in full."""
    is_served = intent.runs_on_approval or intent.raw.get("runs_on_request") is True
    return intent.phase in ("held", "allowed") and not is_served


def missing_destination(intent: Intent, resource: str) -> GateError:
    return intent.explain(
        Misconfigured,
        f"nothing was written, because {resource} has no destination that makes its writes. Check "
        "the name, or have an admin add one with `qgate destination put`, and call again. If your "
        "own code makes the write, use guard, and if a worker does, use submit",
    )


async def order_of(api: Api, intent: Intent) -> dict[str, Any]:
    """An intent's last order, or nothing. That of an intent that has ended needs no majority."""
    order_id = intent.raw.get("execution_id")
    if intent._order is not None or not order_id:
        return intent._order or {}
    query = as_of(None if intent.phase in OPEN_PHASES else intent._index)
    return await api.read_execution(order_id, query)
