"""The evidence of one story: what the target received, and what each caller was told.

Times count the story's events, so they say only what came first.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from enum import Enum

from .story import Call


class Answer(Enum):
    SUCCESS = "success"
    HELD = "held"
    UNKNOWN = "running or in doubt"
    UNDONE = "undone"
    REFUSED = "refused"
    NOTHING = "nothing"
    """The answer was lost, or the caller was gone."""


@dataclass(frozen=True)
class Told:
    answer: Answer
    intent: str | None = None
    receipt: str | None = None
    """Of a success: the target's name for the write."""
    is_earlier: bool = False
    """Whether the caller was told that the result is an earlier call's."""
    detail: str = ""
    asks_for_repeat: bool = False
    """Whether the caller was told to come back, because the write would not run otherwise."""

    def __str__(self) -> str:
        earlier = "as an earlier call's result" if self.is_earlier else None
        repeat = "with the advice to repeat" if self.asks_for_repeat else None
        parts = (self.answer.value, self.receipt, earlier, repeat, self.intent, self.detail[:500])
        return ", ".join(part for part in parts if part)


@dataclass(eq=False)
class Attempt:
    call: Call
    began: int
    ended: float = math.inf
    told: Told = field(default_factory=lambda: Told(Answer.NOTHING))


@dataclass(eq=False)
class Write:
    receipt: str
    place: str
    amount: int
    at: int
    is_answer_lost: bool = False
    is_by_gate: bool = False
    undone_at: float = math.inf


@dataclass(eq=False)
class Review:
    """The decision about a held intent."""

    intent: str
    call: Call
    """The first call that was told to wait for this intent."""
    approved_amount: int | None
    at: int


@dataclass
class History:
    attempts: list[Attempt] = field(default_factory=list)
    writes: list[Write] = field(default_factory=list)
    reviews: list[Review] = field(default_factory=list)
    lines: list[str] = field(default_factory=list)

    def note(self, line: str) -> int:
        """Adds a line for the reader of a failure, and returns its time."""
        self.lines.append(line)
        return len(self.lines)

    def begin(self, call: Call) -> Attempt:
        self.attempts.append(Attempt(call, self.note(f"{call} is sent")))
        return self.attempts[-1]

    def end(self, attempt: Attempt, told: Told) -> None:
        attempt.told = told
        attempt.ended = self.note(f"call {attempt.call.number} is told: {told}")

    def write(
        self, place: str, amount: int, is_answer_lost: bool = False, is_by_gate: bool = False
    ) -> Write:
        receipt = f"receipt-{len(self.writes) + 1}"
        lost = ", but its answer is lost" if is_answer_lost else ""
        maker = " for the gate" if is_by_gate else ""
        at = self.note(f"the target writes {amount} in {place}{maker} as {receipt}{lost}")
        self.writes.append(Write(receipt, place, amount, at, is_answer_lost, is_by_gate))
        return self.writes[-1]

    def undo(self, write: Write) -> None:
        write.undone_at = self.note(f"the target undoes {write.receipt}")

    def review(self, intent: str, approved_amount: int | None) -> Review:
        call = next(one.call for one in self.attempts if one.told.intent == intent)
        what = "refuses" if approved_amount is None else f"approves {approved_amount} for"
        at = self.note(f"a reviewer {what} {intent}")
        self.reviews.append(Review(intent, call, approved_amount, at))
        return self.reviews[-1]
