"""The paths and bodies of requests, as the gate spells them."""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

from ._context import merge
from ._json import encode
from ._settings import check_seconds
from .errors import Misconfigured
from .models import IDENTIFIER


def intent_body(
    resource: str,
    payload: Any,
    trigger: str,
    policy: str | None,
    metadata: Mapping[str, Any] | None,
    record_count: int | None,
    context: Mapping[str, Any] | None,
) -> dict[str, Any]:
    body = given(
        resource=resource,
        trigger=trigger,
        policy=policy,
        metadata=metadata,
        recordCount=record_count,
        context=merge(context),
    )
    return body | {"payload": encode(payload, "payload")}


def submit_members(action: str | None, expires_in: str, join: bool) -> dict[str, Any]:
    """What a submit has, and a simulation has not."""
    return given(action=action, expiresIn=expires_in) | ({"join": True} if join else {})


def user_members(on_behalf_of: str | None, is_verified: bool) -> dict[str, Any]:
    return given(on_behalf_of=on_behalf_of, on_behalf_of_verified=is_verified or None)


def given(**members: Any) -> dict[str, Any]:
    return {name: encode(value, name) for name, value in members.items() if value is not None}


def duration(seconds: float) -> str:
    return f"{math.ceil(check_seconds('a duration', seconds) * 1000)}ms"


def as_of(index: int | None) -> dict[str, object]:
    """The query with which a node answers by itself once it has applied this log index, if any."""
    return {} if index is None else {"consistency": "stale", "min_index": index}


def intent_path(intent_id: str, rest: str = "") -> str:
    return f"/v1/intents/{segment(intent_id)}{rest}"


def segment(text: str) -> str:
    if not isinstance(text, str) or not IDENTIFIER.fullmatch(text):
        raise Misconfigured("expected an id such as int_2c2846cac3071a90")
    return text
