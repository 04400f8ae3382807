"""The judge finds each kind of bad history, and accepts the good one that is closest to it."""

from __future__ import annotations

import unittest
from dataclasses import replace

from .history import Answer, History, Told
from .judge import judge
from .story import Call, Destination, IfEqual

ANN = Call(1, "ann", "east", 1)
BOB = Call(2, "bob", "east", 1)
HELD = Call(1, "ann", "east", 11)
FIRST = replace(ANN, is_in_script=True)
SECOND = replace(FIRST, number=2)
CREDIT = replace(ANN, destination=Destination.ON_APPROVAL)
LARGE = replace(HELD, destination=Destination.ON_APPROVAL)
REQUESTED = replace(HELD, destination=Destination.ON_REQUEST)


class Script(History):
    def writes_itself(self, call: Call) -> Script:
        attempt = self.begin(call)
        self.end(attempt, Told(Answer.SUCCESS, receipt=self.write(call.place, call.amount).receipt))
        return self

    def gets(self, call: Call, answer: Answer, intent: str = "a") -> Script:
        self.end(self.begin(call), Told(answer, intent))
        return self

    def gets_first_result(self, call: Call, is_earlier: bool = True) -> Script:
        self.end(self.begin(call), Told(Answer.SUCCESS, "a", "receipt-1", is_earlier))
        return self

    def gets_no_answer(self, call: Call) -> Script:
        attempt = self.begin(call)
        self.write(call.place, call.amount, is_answer_lost=True)
        self.end(attempt, Told(Answer.UNKNOWN))
        return self

    def shares(self, first: Call, second: Call) -> Script:
        running = self.begin(first)
        self.write(first.place, first.amount)
        self.gets_first_result(second).end(running, Told(Answer.SUCCESS, receipt="receipt-1"))
        return self

    def approves(self, amount: int = HELD.amount) -> Script:
        return self.gets(HELD, Answer.HELD).decides(amount)

    def decides(self, amount: int | None = HELD.amount) -> Script:
        self.review("a", amount)
        return self

    def is_asked_to_repeat(self, call: Call, answer: Answer = Answer.HELD) -> Script:
        self.end(self.begin(call), Told(answer, "a", asks_for_repeat=True))
        return self

    def gate_writes(self, amount: int) -> Script:
        self.write("east", amount, is_by_gate=True)
        return self

    def waits_for_gate(self, call: Call) -> Script:
        attempt = self.begin(call)
        self.gate_writes(call.amount).end(attempt, Told(Answer.SUCCESS, "a"))
        return self

    def undoes(self) -> Script:
        self.undo(self.writes[-1])
        return self


def keyed(call: Call, key: str = "k") -> Call:
    return replace(call, key=key)


def west(call: Call) -> Call:
    return replace(call, number=3, place="west")


HISTORIES = {
    "": [
        Script().writes_itself(ANN).writes_itself(BOB),
        Script().shares(ANN, replace(BOB, if_equal=IfEqual.JOIN)),
        Script().shares(ANN, replace(BOB, client="ann")),
        Script().gets_no_answer(ANN).gets_first_result(BOB),
        Script().writes_itself(keyed(ANN)).gets_first_result(keyed(BOB)),
        Script().writes_itself(keyed(ANN)).writes_itself(west(keyed(ANN))),
        Script().writes_itself(keyed(ANN)).undoes().gets(keyed(ANN), Answer.UNDONE),
        Script().approves().writes_itself(HELD).gets(HELD, Answer.HELD, "b"),
        Script().approves().writes_itself(replace(HELD, number=2)).gets_first_result(HELD),
        Script().approves().gets(west(HELD), Answer.HELD, "b").gets(west(HELD), Answer.UNKNOWN),
        Script().approves().gets_no_answer(HELD).gets(HELD, Answer.UNKNOWN),
        Script().writes_itself(FIRST).gets_first_result(FIRST).writes_itself(SECOND),
        Script().gets_no_answer(FIRST).gets(FIRST, Answer.REFUSED),
        Script().waits_for_gate(keyed(CREDIT)).gets(keyed(CREDIT), Answer.SUCCESS),
        Script().gets(CREDIT, Answer.UNKNOWN).gate_writes(1),
        Script().gets(CREDIT, Answer.NOTHING),
        Script().gets(LARGE, Answer.HELD).decides().gate_writes(11),
        Script().gets(LARGE, Answer.HELD).decides(111).gate_writes(111),
        Script().gets(LARGE, Answer.HELD).decides(None).gets(LARGE, Answer.REFUSED),
        Script().is_asked_to_repeat(REQUESTED).decides().waits_for_gate(REQUESTED),
    ],
    "told that nothing was written": [
        Script().gets(CREDIT, Answer.HELD).gate_writes(1),
        Script().gets(CREDIT, Answer.REFUSED).gate_writes(1),
        Script().gets(LARGE, Answer.HELD).decides().gate_writes(11).gets(LARGE, Answer.HELD),
    ],
    "asked to repeat the gate's write": [
        Script().is_asked_to_repeat(LARGE).decides().gate_writes(11),
        Script().is_asked_to_repeat(CREDIT, Answer.UNKNOWN).gate_writes(1),
    ],
    "hold not reported": [Script().gets(LARGE, Answer.UNKNOWN)],
    "call wrote twice": [
        Script().waits_for_gate(CREDIT).gate_writes(1),
        Script().gets(LARGE, Answer.HELD).decides().gate_writes(11).waits_for_gate(LARGE),
    ],
    "caller wrote instead of the gate": [Script().writes_itself(CREDIT)],
    "success without its write": [
        Script().gets(CREDIT, Answer.SUCCESS).gate_writes(1),
        Script().gets_first_result(HELD),
        Script().writes_itself(keyed(ANN)).gets_first_result(west(keyed(ANN))),
        Script().writes_itself(keyed(ANN)).gets_first_result(replace(keyed(BOB), amount=2)),
    ],
    "success of another's write": [
        Script().shares(ANN, BOB),
        Script().writes_itself(ANN).gets_first_result(replace(BOB, client="ann")),
        Script().writes_itself(keyed(ANN)).gets_first_result(keyed(BOB, "other")),
        Script().gets_no_answer(ANN).gets_first_result(BOB, is_earlier=False),
        Script().approves().writes_itself(replace(HELD, number=2)).gets_first_result(HELD, False),
    ],
    "success of an undone write": [
        Script().writes_itself(keyed(ANN)).undoes().gets_first_result(keyed(ANN)),
    ],
    "key or attempt wrote twice": [Script().writes_itself(keyed(ANN)).writes_itself(keyed(BOB))],
    "write in doubt repeated": [
        Script().gets_no_answer(ANN).writes_itself(ANN),
        Script().approves().gets_no_answer(HELD).approves().writes_itself(HELD),
    ],
    "resume wrote again": [Script().writes_itself(FIRST).writes_itself(FIRST)],
    "resume lost a result": [
        Script().writes_itself(FIRST).gets(FIRST, Answer.REFUSED),
        Script().writes_itself(FIRST).gets_first_result(FIRST, is_earlier=False),
    ],
    "resume held an allowed call": [Script().writes_itself(FIRST).gets(SECOND, Answer.HELD)],
    "approval used twice": [Script().approves().writes_itself(HELD).writes_itself(HELD)],
    "write not allowed": [
        Script().gets(LARGE, Answer.NOTHING).gate_writes(11),
        Script().waits_for_gate(CREDIT).gate_writes(2),
        Script().writes_itself(HELD),
        Script().approves().writes_itself(west(HELD)),
        Script().approves(amount=12).writes_itself(replace(HELD, number=2)),
    ],
    "allowed call not completed": [
        Script().gets(CREDIT, Answer.HELD),
        Script().gets(CREDIT, Answer.UNKNOWN),
        Script().gets(ANN, Answer.REFUSED),
        Script().gets_no_answer(ANN).gets(west(ANN), Answer.UNKNOWN),
    ],
    "approved call not completed": [
        Script().gets(LARGE, Answer.HELD).decides(),
        Script().gets(REQUESTED, Answer.HELD).decides(),
        Script().approves().gets(HELD, Answer.HELD, "b"),
        Script().approves().gets(HELD, Answer.HELD, "a"),
        Script().approves().gets(HELD, Answer.UNKNOWN),
    ],
}


class JudgeTest(unittest.TestCase):
    def test_each_history_has_exactly_its_violation(self) -> None:
        for expected, histories in HISTORIES.items():
            for history in histories:
                with self.subTest(history=history.lines):
                    found = [violation.kind for violation in judge(history)]
                    self.assertEqual(found, [expected] if expected else [])
