"""Checks that a webhook comes from the gate."""

from __future__ import annotations

import hashlib
import hmac
import json
import re
import time
from typing import Any

from .errors import GateError, Misconfigured

_HEADER = re.compile(r"t=([0-9]{1,16}),v1=([0-9a-f]{64})")


class InvalidSignature(GateError):
    """A webhook is forged, changed, too old, or signed with another secret."""

    _what = "The webhook's signature is invalid"
    _next = "Answer 401 and ignore it. If it is genuine, check the secret and this machine's clock."


def verify_webhook(
    body: bytes,
    signature: str | None,
    secret: str,
    *,
    tolerance: float = 300,
    now: float | None = None,
) -> dict[str, Any]:
    """Returns the event, or raises `InvalidSignature`.

    Delivery is at least once: recognise repeats by the event's `deliveryId`.

    Args:
        body: the request's bytes as they arrived, not parsed and written again.
        signature: its header `X-Gate-Signature`.
        secret: the channel's or the webhook's secret.
        tolerance: seconds by which the signature's time may differ from `now`.
        now: Unix seconds; default: this machine's clock.
    """
    if not secret:
        raise Misconfigured("the webhook's secret is empty, so anybody could sign")
    parts = _HEADER.fullmatch((signature or "").strip())
    if parts is None:
        raise InvalidSignature("X-Gate-Signature is missing or malformed")
    expected = hmac.new(secret.encode(), parts[1].encode() + b"." + body, hashlib.sha256)
    if not hmac.compare_digest(expected.hexdigest(), parts[2]):
        raise InvalidSignature("it does not match the body")
    if not abs((time.time() if now is None else now) - int(parts[1]) / 1000) <= tolerance:
        raise InvalidSignature(f"its time is more than {tolerance:g} seconds off")
    try:
        event = json.loads(body)
    except ValueError:
        event = None
    if not isinstance(event, dict):
        raise InvalidSignature("what it signs is no event")
    return event
