"""Generates a script, and is the model of what that script does if it runs once without a gate."""

from __future__ import annotations

import itertools
import math
import random
from dataclasses import dataclass, field
from textwrap import indent
from typing import NamedTuple

from ..story import HELD_ABOVE

STOCK = 2
"""What the shop answers to `get("stock")`."""


class Write(NamedTuple):
    name: str
    amount: int

    def __str__(self) -> str:
        return f"{self.name} ({self.amount})"


@dataclass
class Outcome:
    """What one run of a script does."""

    sent: list[tuple[int, Write]] = field(default_factory=list)
    """Each request, with the number of its step."""
    writes: list[Write] = field(default_factory=list)
    succeeds: bool = True
    writes_after_refusal: bool = False


def run_once(
    source: str, refused: Write | None = None, times: float = math.inf, signal: float = math.inf
) -> Outcome:
    """Every write is made at once, except that the first `times` requests for one are refused.

    A signal interrupts the first request from the step `signal` on.
    """
    outcome, refusals = Outcome(), 0

    def post(step: int, name: str, amount: int) -> str:
        nonlocal refusals, signal
        if step >= signal:
            signal = math.inf
            raise SystemExit
        outcome.sent.append((step, write := Write(name, amount)))
        if write == refused and refusals < times:
            refusals += 1
            raise OSError("refused")
        outcome.writes.append(write)
        outcome.writes_after_refusal |= refusals > 0
        return last_receipt(outcome.writes)

    try:
        exec(source, {"post": post, "get": lambda what: read(what, outcome.writes)})
    except (OSError, SystemExit):
        outcome.succeeds = False
    return outcome


def read(what: str, writes: list[Write]) -> int:
    """The stock, or the number of writes with this name."""
    return STOCK if what == "stock" else sum(write.name == what for write in writes)


def last_receipt(writes: list[Write]) -> str:
    """It tells equal writes apart, and does not depend on other writes."""
    return f"{writes[-1].name}.{writes.count(writes[-1])}"


def takes_back(writes: list[Write]) -> bool:
    """Whether one of these writes takes back or replaces a write that came before them all."""
    kinds = [write.name.partition("-")[0] for write in writes]
    return "refund" in kinds or "substitute" in kinds or kinds.count("unlock") > kinds.count("lock")


class Author:
    """Writes a script from the patterns with which real scripts handle errors."""

    def __init__(self, chance: random.Random, has_equal_writes: bool, uses_receipts: bool) -> None:
        self._chance = chance
        self._steps = itertools.count(1)
        self._names = itertools.count(1)
        self._retries = chance.random() < 0.5
        self._has_large_write = False
        self._patterns = [self._payment, self._transfer, self._transfer, self._lock]
        self._patterns += [self._swallowed, self._branch, self._unless_paid]
        self._patterns += [self._equal_writes] * 3 * has_equal_writes
        self._patterns += [self._with_receipt] * uses_receipts

    def write(self) -> str:
        parts = [self._chance.choice(self._patterns)() for _ in range(self._chance.randint(2, 3))]
        if not self._has_large_write:
            parts.append(self._post(self._new("pay", is_large=True)))
        body = "".join(parts) + self._post(self._new("pay", is_large=False))
        if self._chance.random() < 0.4:
            return body
        notice = self._post(Write("job-failed", 0))
        if self._chance.random() < 0.3:
            return _try(body, "except OSError", notice)
        return _try(body, "except BaseException", notice + "raise\n")

    def _payment(self) -> str:
        return self._post(self._new("pay"))

    def _equal_writes(self) -> str:
        fee = self._new("fee")
        first = self._post(fee)
        if self._chance.random() < 0.3:
            first = _try(first, "except OSError", "pass\n")
        return first + (self._payment() if self._chance.random() < 0.5 else "") + self._post(fee)

    def _transfer(self) -> str:
        debit = self._post(self._new("debit", is_large=False))
        credit = self._post(self._new("credit", is_large=self._chance.random() < 0.8))
        refund = self._post(self._new("refund", is_large=False))
        return debit + _try(credit, "except BaseException", refund + "raise\n")

    def _lock(self) -> str:
        lock, work = self._post(self._new("lock", is_large=False)), self._payment()
        return lock + _try(work, "finally", self._post(self._new("unlock", is_large=False)))

    def _swallowed(self) -> str:
        first = self._payment()
        handler = self._post(self._new("substitute")) if self._chance.random() < 0.5 else "pass\n"
        return _try(first, "except OSError", handler)

    def _branch(self) -> str:
        condition = f'if get("stock") > {self._chance.choice((STOCK - 1, STOCK))}'
        return _block(condition, self._payment()) + _block("else", self._payment())

    def _unless_paid(self) -> str:
        invoice = self._new("invoice")
        return _block(f'if not get("{invoice.name}")', self._post(invoice))

    def _with_receipt(self) -> str:
        order, label = self._post(self._new("order"), "receipt = "), self._new("label")
        call = f'post({next(self._steps)}, f"{label.name} for {{receipt}}", {label.amount})\n'
        return order + call

    def _new(self, kind: str, is_large: bool | None = None) -> Write:
        is_large = self._chance.random() < 0.4 if is_large is None else is_large
        self._has_large_write |= is_large and kind != "substitute"
        amount = self._chance.randint(1, HELD_ABOVE) + (100 if is_large else 0)
        return Write(f"{kind}-{next(self._names)}", amount)

    def _post(self, write: Write, assignment: str = "") -> str:
        call = f'{assignment}post({next(self._steps)}, "{write.name}", {write.amount})\n'
        is_retried = self._retries and self._chance.random() < 0.7
        return _try(call, "except OSError", call) if is_retried else call


def _try(body: str, clause: str, handler: str) -> str:
    return _block("try", body) + _block(clause, handler)


def _block(head: str, body: str) -> str:
    return f"{head}:\n{indent(body, '    ')}"
