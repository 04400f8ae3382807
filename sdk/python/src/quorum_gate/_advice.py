"""What errors advise if the gate may make the write by itself.

Invariant: no such advice asks for a repeat that could write twice, or says that nothing will be
written.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .errors import (
    BLOCK_UNCHECKED,
    LOOKUP_UNAVAILABLE,
    Blocked,
    Duplicate,
    Frozen,
    GateError,
    Held,
    InDoubt,
    Refused,
)

_NO_REPEAT = "Do not repeat this call."
_FOR_MODEL = "Do not work around it; tell the user."
_WAIT = 'To learn the outcome, use gate.wait(intent_id, until="done").'
_RESUME = "To continue it or learn its outcome, use gate.resume with the intent's id."
_OBSTACLES = {"nobody": "Held, and nobody can approve it", "read": "Held while a read is retried"}


def is_first_preview(waiting_for: Mapping[str, Any]) -> bool:
    """Whether the gate is reading a preview that has not failed."""
    return waiting_for.get("cause") == "preview"


def is_continued_by_gate(waiting_for: Mapping[str, Any] | None) -> bool:
    """Whether the gate will retry or resume a write in doubt, so that no reviewer is needed."""
    return waiting_for is not None and waiting_for.get("kind") != "resolution"


def name_obstacle(error: GateError, waiting_for: Mapping[str, Any]) -> None:
    """Makes a hold say that no person is awaited, if that is so."""
    kind = waiting_for.get("kind", "")
    is_unchecked = any(one.rule == BLOCK_UNCHECKED for one in error.reasons)
    # A failed read may be the cause of an unchecked rule, which otherwise says more than "nobody".
    if isinstance(error, Held) and (kind == "read" or not is_unchecked):
        error._what = _OBSTACLES.get(kind, error._what)


def advise_during_preview(error: GateError, runs_on_approval: bool) -> None:
    """Not every answer says whether the gate writes by itself, so this assumes that it may."""
    if isinstance(error, Held):
        error._what = "Not decided yet"
    state = "The gate is still reading the target, and may still make the write by itself."
    _advise(error, state, _WAIT if runs_on_approval else _RESUME)


def advise_of_gates_write(error: GateError) -> None:
    """For an intent that has not ended, and that the gate carries out as soon as it may."""
    if isinstance(error, Held) and any(one.rule == BLOCK_UNCHECKED for one in error.reasons):
        state = (
            "Nothing has been written yet. Once the rule or its look-up works, the gate may carry "
            "it out by itself. If the arguments are the cause, have it cancelled before you make a "
            "corrected call."
        )
    elif isinstance(error, Held):
        state = (
            "Nothing has been written yet. Once it is approved, the gate carries it out by itself."
        )
    elif isinstance(error, Frozen):
        _drop_retry_advice(error)
        state = "Nothing has been written yet. After the freeze, the gate carries it out by itself."
    elif isinstance(error, Refused) and error.code == LOOKUP_UNAVAILABLE:
        _drop_retry_advice(error)
        state = "Nothing has been written yet. Once it answers, the gate carries it out by itself."
    elif isinstance(error, InDoubt):
        state = "It may have been written. The gate carries it out by itself."
    elif isinstance(error, Blocked | Duplicate):
        return
    else:
        state = "The gate carries it out by itself once it is allowed, and may have done so."
    _advise(error, state, _WAIT)


def advise_of_lost_outcome(error: GateError) -> None:
    """For a submit that got no answer, if the gate makes the writes of its resource."""
    state = "The gate may have made the write by itself."
    error._next_for_model = f"{state} {_NO_REPEAT} {_FOR_MODEL}"
    if isinstance(error, InDoubt):
        error._next = (
            f"{state} If the call has a key, repeat it to learn the outcome. Otherwise, first look "
            "for its intent with `qgate intent list`."
        )


def _drop_retry_advice(error: GateError) -> None:
    """The gate's message ends with advice for a caller that makes the write."""
    error.detail = error.detail.rpartition("; retry once")[0] or error.detail
    error.args = (error.detail,)


def _advise(error: GateError, state: str, for_program: str) -> None:
    error._next = f"{state} {_NO_REPEAT} {for_program}"
    error._next_for_model = f"{state} {_NO_REPEAT} {_FOR_MODEL}"
