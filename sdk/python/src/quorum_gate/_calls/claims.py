"""The claim that a submit carries, so that an allowed call needs no request for its order.

Invariant: a nonce belongs to one attempt at a time, and passes to another only if it got no order.
"""

from __future__ import annotations

import hashlib
import time
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from .._bodies import duration
from .._http import Malformed
from .._json import canonical
from .._origin import changed
from .._transport import Request, Response, random_key
from ..models import Intent, Order, member, read_execution, read_intent, read_order

if TYPE_CHECKING:
    from ..call import Call

_UNANSWERED_MAX = 1_000


@dataclass
class Claim:
    nonce: str
    lease: float
    is_repeat: bool = False
    """Whether an earlier attempt sent this nonce and got no answer."""
    is_in_flight: bool = False
    """Whether a request with it has left, and has no answer."""
    is_wanted: bool = True
    """False once its caller is gone, after which no further submit begins."""
    made_at: float = field(default_factory=time.monotonic)
    wait: float = 0
    """How long the submit waits for the outcome, if the gate makes the write."""
    order: Order | None = None
    ended: Intent | None = None
    """The intent of the last answer, if it has ended during that wait."""

    def add_to(self, request: Request) -> Request:
        headers = {"Gate-Claim": self.nonce, "Gate-Lease": duration(self.lease)}
        # The caller of a guarded function never sees the intent, and so cannot miss a member.
        headers["Prefer"] = "return=minimal"
        if self.wait:
            headers["Gate-Wait"] = duration(self.wait)
        return changed(request, headers={**request.headers, **headers}, on_send=self._note_sent)

    def answered(self, intent: Intent, order: object, ended: object, response: Response) -> bool:
        """Takes an answer's `order` and `ended`, and returns whether there was an order."""
        self.ended = None if ended is None else _read_ended(ended, intent.id, response)
        if order is not None:
            found = read_order(order)
            if found.intent_id != intent.id or found.run_by != "caller":
                raise Malformed("the order is for another intent")
            self.order = found
        self.is_in_flight = False
        return order is not None

    def _note_sent(self) -> None:
        self.is_in_flight = True


class Claims:
    """Makes the claims of one client. It lives on the I/O thread."""

    def __init__(self) -> None:
        self._unanswered: list[tuple[bytes, str]] = []

    def new(self, call: Call) -> Claim:
        """With the nonce of an equal call that got no answer, since that may have its order."""
        wanted = _digest(call) if self._unanswered else None
        for index, (digest, nonce) in enumerate(self._unanswered):
            if digest == wanted:
                del self._unanswered[index]
                return Claim(nonce, call.lease, is_repeat=True)
        return Claim(random_key(), call.lease)

    def keep_unanswered(self, call: Call, claim: Claim) -> None:
        if claim.order is None and (claim.is_in_flight or claim.is_repeat):
            self._unanswered.append((_digest(call), claim.nonce))
            del self._unanswered[:-_UNANSWERED_MAX]


def _read_ended(ended: Any, intent_id: str, response: Response) -> Intent:
    intent = read_intent(member(ended, "intent", dict), response.endpoint, response.index)
    if intent.id != intent_id:
        raise Malformed("the outcome is that of another intent")
    if "order" not in ended:
        return intent
    return replace(intent, _order=read_execution(ended["order"], intent.raw.get("execution_id")))


def _digest(call: Call) -> bytes:
    return hashlib.sha256(canonical([call.resource, call.action, call.arguments]).encode()).digest()
