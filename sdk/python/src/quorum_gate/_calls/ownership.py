"""Decides whose outcome it is when several equal calls have shared one intent.

The gate joins equal calls, so that a repeat finds its approval and a doubt stops a retry.
Invariant: only one of them gets the outcome, unless they have one key or asked to join. The others
submit again.
"""

from __future__ import annotations

from .._api import Api
from .._origin import seal
from .._transport import random_key
from ..call import Call
from ..errors import Duplicate
from ..models import Intent
from .gate_writes import order_of

WRITER = "written_by"
"""The member of a result that names the call that wrote, if it did not create the intent."""
_RESUMED = "resume"
# The gate's label for an order that a guarded call claimed, rather than a worker or a connector.
_CALLER_MODE = "runner_exec"


def call_name(call: Call) -> str | None:
    """What a retry has too, in any process and with any API key."""
    return call.origin.step or call.key


def call_key(call: Call, suffix: str = "") -> str | None:
    """The `Gate-Call-Key` of a call that has a name."""
    key = call.idempotency_key or call_name(call)
    return None if key is None else seal("", key, call.scope or None, suffix)


def signature(call: Call, has_joined: bool) -> dict[str, str]:
    """What a call adds to its report, so that a retry in any process knows whose write it was."""
    if call.origin.intent_id is not None:
        return {WRITER: _RESUMED}
    name = call_name(call)
    return {WRITER: name} if has_joined and name and not call.has_own_key else {}


async def belongs_to_another(api: Api, call: Call, intent: Intent, has_joined: bool) -> bool:
    """For an intent that this attempt has not carried out. Raises if nobody can tell."""
    has_ended = intent.phase == "succeeded" or intent.raw.get("effect") == "none"
    order_id = intent.raw.get("execution_id")
    if call.join is not None or call.has_own_key or not has_ended or not order_id:
        return False
    order = await order_of(api, intent)
    if order.get("status") == "in_doubt":
        return False
    result, name = order.get("result") or {}, call_name(call)
    is_of_a_call = order.get("run_by") == "caller" and order.get("mode") == _CALLER_MODE
    if is_of_a_call and result.keys() & {"value", "omitted", "error"}:
        if WRITER not in result:
            return has_joined or name is None
        if result[WRITER] != _RESUMED:
            return bool(result[WRITER] != name)
    # It was written for its caller, who may have come back for it after an approval or a timeout.
    may_be_own = intent.was_held or (call.key is None and intent.id in api.was_returned)
    name = name or random_key()
    if (has_joined and not may_be_own) or api.receivers.setdefault(intent.id, name) != name:
        return True
    is_foreign = has_joined and call.key is None and intent.id not in api.was_returned
    if is_foreign and intent.phase == "succeeded":
        raise intent.explain(
            Duplicate,
            "one write was made for an equal call of another client or an earlier process, and "
            "none for this call. Give calls a key to tell a retry from a second write, or pass "
            "join=True to share the result",
        )
    return False
