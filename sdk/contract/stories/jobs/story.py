"""What the story of a job is, and how a seed becomes one."""

from __future__ import annotations

import random
from dataclasses import dataclass
from enum import Enum

from ..story import HELD_ABOVE
from .script import Author, Outcome, Write, run_once


class Keys(Enum):
    RANDOM = "a random key for each write"
    RANDOM_FOR_EACH_TRY = "a random key for each request"
    FIXED = "the same keys in each start"
    NONE = "no keys"


class Moment(Enum):
    BEFORE = "before a request"
    HELD = "while a request is held"
    AT_TARGET = "while the target has a write"
    END = "just before the script exits"


class Event(Enum):
    TIME_OUT = "the client times out"
    EXPIRY = "the hold expires"
    OUTAGE = "the gate becomes unreachable"
    GATE_ANSWER_LOST = "the gate's answer is lost"
    TARGET_ANSWER_LOST = "the target's answer is lost"
    SIGNAL_SCRIPT = "the script gets SIGTERM"
    SIGNAL_RUN = "`run` gets SIGTERM"
    SIGNAL_GROUP = "`run` and the script get SIGINT"
    KILL_SCRIPT = "the script is killed"
    KILL_RUN = "`run` is killed"
    KILL_GROUP = "`run` and the script are killed"
    STOP_PROXY = "the proxy gets SIGTERM"
    KILL_PROXY = "the proxy is killed"
    SECOND_START = "the job is also started through the second proxy"


class Review(Enum):
    """When a reviewer decides the hold during which an event happens."""

    AT_ONCE = "at once"
    AFTER_START = "when the start has ended"
    AT_REPEAT = "when the request is repeated"


@dataclass(frozen=True)
class Trouble:
    """It happens in one start, at the first such moment from this step on."""

    event: Event
    moment: Moment
    step: int = 0
    review: Review = Review.AT_ONCE

    def __str__(self) -> str:
        step = f", from step {self.step} on" if self.step else ""
        is_reviewed = self.moment is Moment.HELD and self.event is not Event.EXPIRY
        review = f"; the review comes {self.review.value}" if is_reviewed else ""
        return f"{self.event.value} {self.moment.value}{step}{review}"


@dataclass(frozen=True)
class Refusal:
    """A reviewer rejects this write if it is large, and otherwise the target declines it."""

    write: Write
    is_lasting: bool
    """If not, only the first request is refused."""

    def __str__(self) -> str:
        return f"{self.write} is refused {'every time' if self.is_lasting else 'once'}"


@dataclass(frozen=True)
class Job:
    source: str
    keys: Keys = Keys.RANDOM
    honours_keys: bool = False
    """Whether the target answers a repeated key with its first answer, and its file says so."""
    refusal: Refusal | None = None
    troubles: tuple[Trouble, ...] = ()
    """One for each of the first starts."""

    def outcomes(self) -> list[Outcome]:
        """What a single run may do. An interrupted start can use up a single refusal."""
        if self.refusal is None:
            return [run_once(self.source)]
        if self.refusal.is_lasting:
            return [run_once(self.source, self.refusal.write)]
        return [run_once(self.source, self.refusal.write, times=1), run_once(self.source)]

    def detour(self) -> Outcome | None:
        """A run with an error that the script handles, and that later starts do not meet again."""
        if self.is_refused_once:
            return self.outcomes()[0]
        for trouble in self.troubles:
            # The proxy cannot see this signal, and so lets the clean-up pass.
            if (trouble.event, trouble.moment) == (Event.SIGNAL_SCRIPT, Moment.BEFORE):
                return run_once(self.source, signal=trouble.step)
        return None

    @property
    def is_refused_once(self) -> bool:
        return self.refusal is not None and not self.refusal.is_lasting

    @property
    def skips_its_writes(self) -> bool:
        return "if not get(" in self.source

    def describe(self) -> list[str]:
        target = "honours" if self.honours_keys else "ignores"
        lines = [f"the script sends {self.keys.value}, and the target {target} keys"]
        lines += [str(self.refusal)] if self.refusal else []
        return lines + [str(trouble) for trouble in self.troubles]


_ANY_TIME = (Moment.BEFORE, Moment.HELD, Moment.HELD, Moment.AT_TARGET)
_MOMENTS = {
    Event.TIME_OUT: (Moment.HELD, Moment.HELD, Moment.AT_TARGET),
    Event.EXPIRY: (Moment.HELD,),
    Event.OUTAGE: (*_ANY_TIME, Moment.BEFORE, Moment.END),
    Event.GATE_ANSWER_LOST: (Moment.BEFORE,),
    Event.TARGET_ANSWER_LOST: (Moment.AT_TARGET,),
    Event.SIGNAL_SCRIPT: (Moment.HELD, Moment.HELD, Moment.AT_TARGET),
    Event.KILL_RUN: (*_ANY_TIME, Moment.END),
    Event.KILL_PROXY: (*_ANY_TIME, Moment.AT_TARGET, Moment.END),
    Event.SECOND_START: (*_ANY_TIME, Moment.BEFORE, Moment.END),
}
_LATER_EVENTS = (
    *(event for event in Event if event is not Event.EXPIRY),
    *(Event.TIME_OUT, Event.TIME_OUT, Event.SECOND_START),
)
"""A hold gets its expiry when it is submitted, so only the first start can choose a short one."""


def generate(seed: int) -> Job:
    chance = random.Random(f"job {seed}")
    keys = list(Keys)[(seed + seed // len(Event)) % len(Keys)]
    is_refused, is_lasting = chance.random() < 0.35, chance.random() < 0.5
    # Stories with a refusal spend their few steps on the patterns that handle errors.
    source = Author(chance, chance.random() < 0.5, uses_receipts=not is_refused).write()
    writes = run_once(source).writes
    large = [write for write in writes if write.amount > HELD_ABOVE] or writes
    refused = chance.choice(chance.choice((large, large, writes)))
    refusal = Refusal(refused, is_lasting) if is_refused else None
    sent = Job(source, refusal=refusal).outcomes()[0].sent
    # Any row of as many seeds as there are events has each event.
    events = [
        list(Event)[seed % len(Event)],
        *chance.choices(_LATER_EVENTS, k=chance.randint(0, 2)),
    ]
    troubles: list[Trouble] = []
    for event in events:
        moment = chance.choice(_MOMENTS.get(event, _ANY_TIME))
        # The model knows one reason for a clean-up in each story.
        if event is Event.SIGNAL_SCRIPT and not troubles and not refusal:
            moment = chance.choice((Moment.BEFORE, Moment.BEFORE, moment))
        # Earlier steps are replayed, and so are neither held nor sent to the target again.
        first = 0 if moment is Moment.BEFORE or not troubles else troubles[-1].step
        steps = [
            step
            for step, write in sent
            if step >= first and (moment is not Moment.HELD or write.amount > HELD_ABOVE)
        ]
        is_placed = steps and moment is not Moment.END and event is not Event.EXPIRY
        step = chance.choice(steps[: 3 if len(events) > 1 else None]) if is_placed else 0
        troubles.append(Trouble(event, moment, step, chance.choice(list(Review))))
    return Job(source, keys, chance.random() < 0.5, refusal, tuple(troubles))
