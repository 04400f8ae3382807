"""What a result alone does not show: that it is a replay, or that a reviewer revised the call."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

from ._json import encode, same
from .errors import Unencodable, one_line

_CHANGES_CHARS_MAX = 4_000

_recorders: ContextVar[tuple[list[Outcome], ...]] = ContextVar("quorum_gate_outcomes", default=())


@dataclass(frozen=True)
class Outcome:
    """How a call was carried out.

    Attributes:
        intent_id: its intent.
        succeeded: false if the write raised an error, or returned a declared failure.
        is_replay: whether the write was made earlier, so that this call wrote nothing.
        asked: the payload that was submitted.
        revised: the payload that a reviewer put in its place, or None.
        value: what the function returned. For a replay, or a write that the gate made, the
            recorded JSON.
    """

    intent_id: str
    succeeded: bool
    is_replay: bool
    asked: Mapping[str, Any] = field(repr=False)
    revised: Any = field(default=None, repr=False)
    value: Any = field(default=None, repr=False, compare=False)

    @property
    def for_model(self) -> str:
        """What a model has to know in addition to the result. Usually it is empty."""
        notes = []
        if self.is_replay:
            notes.append(
                f"This is the recorded result of an earlier write ({self.intent_id}). The call was "
                "not run again, and nothing was changed now."
            )
        if self.revised is not None:
            notes.append(revision_note(self.asked, self.revised))
        return " ".join(notes)


@contextmanager
def record_outcomes() -> Iterator[list[Outcome]]:
    """Collects an `Outcome` for each call in the block that runs or gets a recorded result.

        with record_outcomes() as outcomes:
            refund("A-1", 30)
        if outcomes[-1].is_replay: ...

    They are in the order in which the calls end, so a call follows those nested in it.
    """
    outcomes: list[Outcome] = []
    token = _recorders.set((*_recorders.get(), outcomes))
    try:
        yield outcomes
    finally:
        _recorders.reset(token)


def record(outcome: Outcome) -> None:
    for outcomes in _recorders.get():
        outcomes.append(outcome)


def revision_note(asked: Any, revised: Any) -> str:
    changes = one_line("; ".join(_changes(asked, revised, "")), _CHANGES_CHARS_MAX)
    return (
        f"A reviewer revised this call before it ran: {changes}. "
        "Do not repeat it to undo the revision."
    )


def with_note(result: Any, note: str) -> Any:
    """The result as text that ends with the note. Without a note it is unchanged."""
    if not note:
        return result
    try:
        text = result if isinstance(result, str) else json.dumps(encode(result), ensure_ascii=False)
    except Unencodable:
        text = str(result)
    return f"{text}\n\n{note}"


def _changes(asked: Any, revised: Any, path: str) -> Iterator[str]:
    if same(asked, revised):
        return
    if isinstance(asked, Mapping) and isinstance(revised, Mapping):
        for name in {**asked, **revised}:
            place = f"{path}.{name}" if path else name
            if name not in revised:
                yield f"{place} was removed"
            elif name not in asked:
                yield f"{place} is {_shown(revised[name])}"
            else:
                yield from _changes(asked[name], revised[name], place)
    elif isinstance(asked, list) and isinstance(revised, list):
        if len(asked) != len(revised):
            yield f"{path} has {len(revised)} items instead of {len(asked)}: {_shown(revised)}"
            return
        for index, (before, after) in enumerate(zip(asked, revised, strict=True)):
            yield from _changes(before, after, f"{path}[{index}]")
    else:
        yield f"{path or 'the payload'} is {_shown(revised)} instead of {_shown(asked)}"


def _shown(value: Any) -> str:
    return one_line(json.dumps(value, ensure_ascii=False))
