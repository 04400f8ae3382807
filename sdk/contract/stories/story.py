"""What a story is, and how a seed becomes one. Nothing here knows any entrance."""

from __future__ import annotations

import random
from dataclasses import dataclass, replace
from enum import Enum
from typing import TypeVar

T = TypeVar("T")

HELD_ABOVE = 10
"""The policy holds a call with a larger amount, and allows the others."""
PLACES = ("east", "west")
CLIENTS = ("ann", "bob")
_DESTINATION_EVERY = 5
"""A seed that is a multiple of this gives a story in which the gate makes the writes."""


class Destination(Enum):
    """When the gate makes a write that it has previewed. The values are those of `execute`."""

    ON_APPROVAL = "on_approval"
    ON_REQUEST = "on_request"


class IfEqual(Enum):
    """What a call asks for if an equal call has not ended."""

    IGNORE = "ignores equal calls"
    WAIT = "waits for equal calls"
    JOIN = "joins equal calls"


class Trouble(Enum):
    GATE_ANSWER_LOST = "the gate's answer is lost"
    TARGET_ANSWER_LOST = "the target's answer is lost"
    SLOW = "the target blocks"
    """It blocks the write, or the preview's read if the call has a destination."""


class Decision(Enum):
    APPROVE = "approve"
    REVISE = "revise"
    """Changes the amount, and approves."""
    REJECT = "reject"
    CANCEL = "cancel"


class Event(Enum):
    CANCEL = "the blocked caller cancels its call"
    RELEASE = "the target answers"
    RESTART = "all clients and proxies are killed"
    ROTATE = "all clients and proxies are killed, and the API key is rotated"


INTERLUDES = (Event.RESTART, Event.ROTATE)
"""The expensive events between the acts, which many stories go through together."""


@dataclass(frozen=True)
class Abilities:
    """The steps that one way of using an entrance has."""

    variant: str = "default"
    if_equal: tuple[IfEqual, ...] = (IfEqual.WAIT,)
    troubles: tuple[Trouble, ...] = tuple(Trouble)
    has_keys: bool = False
    has_undo: bool = False
    joins_retries: bool = False
    """Whether a client's equal call without a key counts as a retry while the first is held."""
    runs_on_approval: bool = False
    """Whether an approved call runs without being repeated."""
    resumes: bool = False
    """Whether the client is a script, which starts again from its first call to resume its run."""


@dataclass(frozen=True)
class Call:
    """One invocation. All attempts with the same number are retries of it."""

    number: int
    client: str
    place: str
    amount: int
    key: str | None = None
    if_equal: IfEqual = IfEqual.WAIT
    is_in_script: bool = False
    """Whether each retry belongs to a resumed run."""
    destination: Destination | None = None
    """Without one, the caller or its proxy makes the write."""

    def __str__(self) -> str:
        key = f"key {self.key}" if self.key else "no key"
        what = f"{self.client} writes {self.amount} in {self.place}"
        what += f" through a destination {self.destination.value}" if self.destination else ""
        return f"call {self.number} ({what}, {key}, {self.if_equal.value})"


@dataclass(frozen=True)
class Send:
    call: Call
    trouble: Trouble | None = None

    def __str__(self) -> str:
        return f"{self.call}: {self.trouble.value}" if self.trouble else str(self.call)


@dataclass(frozen=True)
class Start:
    """Runs a script until a call does not succeed. Each start after the first resumes its run."""

    sends: tuple[Send, ...]

    def __str__(self) -> str:
        return "\n        ".join(["the script starts", *map(str, self.sends)])


@dataclass(frozen=True)
class Decide:
    """Does nothing unless the call is held."""

    call: Call
    decision: Decision

    def __str__(self) -> str:
        return f"{self.decision.value} call {self.call.number}"


@dataclass(frozen=True)
class Undo:
    """Does nothing unless the call has succeeded."""

    call: Call

    def __str__(self) -> str:
        return f"undo call {self.call.number}"


@dataclass(frozen=True)
class Follow:
    """Waits for the gate to finish its work, and repeats the call if its answer asked for that."""

    call: Call

    def __str__(self) -> str:
        return f"the caller of call {self.call.number} does what it was told"


Step = Send | Start | Decide | Undo | Follow | Event


@dataclass(frozen=True)
class Story:
    entrance: str
    seed: int
    abilities: Abilities
    acts: tuple[tuple[Step, ...], ...]
    """The steps before, between and after the interludes."""

    @property
    def name(self) -> str:
        """It is in every payload, and so keeps the calls of different stories apart."""
        return f"story_{self.entrance.replace('-', '_')}_{self.seed}"

    @property
    def has_destination(self) -> bool:
        return any(isinstance(step, Send) and step.call.destination for step in self.acts[0])

    @property
    def last_act(self) -> int:
        return max(number for number, act in enumerate(self.acts) if act)

    def describe(self) -> list[str]:
        steps: list[Step] = []
        for number, act in enumerate(self.acts[: self.last_act + 1]):
            steps += [INTERLUDES[number - 1], *act] if steps else act
        return [step.value if isinstance(step, Event) else str(step) for step in steps]


def generate(entrance: str, seed: int, variants: tuple[Abilities, ...]) -> Story:
    chance = random.Random(f"{entrance} {seed}")
    acts: list[tuple[Step, ...]] = [()] * (len(INTERLUDES) + 1)
    if seed % _DESTINATION_EVERY == 0:
        # The variants take turns, so that a short run has more than one of them.
        usable = [variant for variant in variants if not variant.resumes]
        author = _Author(chance, usable[seed // _DESTINATION_EVERY % len(usable)])
        acts[0] = author.act_with_destination()
        return Story(entrance, seed, author.abilities, tuple(acts))
    author = _Author(chance, chance.choice(variants))
    first, last = chance.choice([(0, 0), (0, 0), (0, 1), (1, 2), (1, 2), (0, 2)])
    if author.abilities.resumes:
        acts[first : last + 1] = author.script(last - first + 1)
        return Story(entrance, seed, author.abilities, tuple(acts))
    for number in range(first, last + 1):
        scenes = chance.randint(2, 4) if first == last else chance.randint(1, 2)
        acts[number] = author.act(scenes, may_crash=number < last)
    acts[last] += author.epilogue([step for act in acts[:last] for step in act])
    return Story(entrance, seed, author.abilities, tuple(acts))


class _Author:
    """Prefers calls that are equal or differ in one respect, because those can be confused."""

    def __init__(self, chance: random.Random, abilities: Abilities) -> None:
        self.chance = chance
        self.abilities = abilities
        is_held = abilities.runs_on_approval or chance.random() < 0.5
        self.amounts = (HELD_ABOVE + 1, HELD_ABOVE + 2) if is_held else (1, 2)
        self.keys = (None, None, "k1", "k1", "k2") if abilities.has_keys else (None,)
        self.calls: list[Call] = []
        self.due: list[Call] = []
        """The calls that have a reason to be repeated, such as an approval or a lost answer."""

    def act(self, scenes: int, may_crash: bool) -> tuple[Step, ...]:
        steps = [step for _ in range(scenes) for step in self._scene()]
        if may_crash and Trouble.SLOW in self.abilities.troubles and self._odds(0.15):
            self.due.append(call := self._next_call())
            steps.append(Send(call, Trouble.SLOW))
        return tuple(steps)

    def script(self, acts: int) -> list[tuple[Step, ...]]:
        """The acts of one script, which starts again after each round of decisions."""
        pick = self.chance.choice
        amounts = (1, 1, 2, HELD_ABOVE + 1, HELD_ABOVE + 1, HELD_ABOVE + 2)
        self.calls = [
            Call(number + 1, CLIENTS[0], pick(PLACES), pick(amounts), is_in_script=True)
            for number in range(self.chance.randint(3, 6))
        ]
        written = []
        for act in range(acts):
            steps: list[Step] = []
            for _ in range(self.chance.randint(1, 2)):
                steps.append(self._start([Trouble.GATE_ANSWER_LOST, Trouble.TARGET_ANSWER_LOST]))
                held = [call for call in self.calls if call.amount > HELD_ABOVE]
                steps += [Decide(call, self._decision()) for call in held if self._odds(0.85)]
            steps.append(self._start([Trouble.SLOW] if act < acts - 1 else []))
            written.append(tuple(steps))
        return written

    def act_with_destination(self) -> tuple[Step, ...]:
        """Always has a call that its preview allows, and one that a person has to approve."""
        pick = self.chance.choice
        troubles = (None, Trouble.SLOW, Trouble.GATE_ANSWER_LOST)
        destination = Destination.ON_REQUEST if self._odds(0.6) else Destination.ON_APPROVAL
        decision = self._decision() if self._odds(0.6) else None
        scenes = [
            self._destination_scene(Destination.ON_APPROVAL, Trouble.SLOW, None),
            self._destination_scene(Destination.ON_APPROVAL, pick(troubles), Decision.APPROVE),
            self._destination_scene(destination, pick(troubles), decision),
        ]
        self.chance.shuffle(scenes)
        return tuple(step for scene in scenes for step in scene)

    def epilogue(self, earlier: list[Step]) -> tuple[Step, ...]:
        """A call in the other place, which a doubt from before an interlude must not stop."""
        troubles = (Trouble.TARGET_ANSWER_LOST, Trouble.SLOW)
        calls = [
            step.call for step in earlier if isinstance(step, Send) and step.trouble in troubles
        ]
        if not calls or self._odds(0.4):
            return ()
        like = calls[-1]
        return (Send(replace(like, number=len(self.calls) + 1, place=_other(PLACES, like.place))),)

    def _start(self, troubles: list[Trouble]) -> Start:
        def trouble() -> Trouble | None:
            return self.chance.choice(troubles) if troubles and self._odds(0.15) else None

        return Start(tuple(Send(call, trouble()) for call in self.calls))

    def _decision(self) -> Decision:
        return self.chance.choices(list(Decision), (6, 2, 1, 1))[0]

    def _scene(self) -> list[Step]:
        call = self._next_call()
        trouble = self.chance.choice([None, None, None, Trouble.SLOW, *Trouble])
        trouble = trouble if trouble in self.abilities.troubles else None
        steps: list[Step] = [Send(call, trouble)]
        if trouble is Trouble.SLOW:
            steps += [Event.CANCEL] if self._odds(0.25) else []
            steps += [Send(self._new_call(like=call)), Event.RELEASE]
        is_due = trouble is not None
        if call.amount > HELD_ABOVE and self._odds(0.75):
            call = call if self._odds(0.7) else self.chance.choice(self.calls)
            steps.append(Decide(call, self._decision()))
            if self._odds(0.3):
                steps.append(Send(self._new_call(like=call, may_be_equal=False)))
            is_due = True
        elif self.abilities.has_undo and self._odds(0.2):
            steps.append(Undo(call))
            is_due = True
        self.due += [call] if is_due else []
        return steps

    def _destination_scene(
        self, destination: Destination, trouble: Trouble | None, decision: Decision | None
    ) -> list[Step]:
        """A call that is held if there is a decision. Its client retries only if that is safe."""
        number = len(self.calls) + 1
        call = Call(
            number=number,
            client=self.chance.choice(CLIENTS),
            place=self.chance.choice(PLACES),
            # The amounts differ, so that the judge knows the call of each write.
            amount=HELD_ABOVE + number if decision else number,
            key=f"k{number}" if self.abilities.has_keys and self._odds(0.5) else None,
            if_equal=self.chance.choice(self.abilities.if_equal),
            destination=destination,
        )
        self.calls.append(call)
        steps: list[Step] = [Send(call, trouble)]
        joins = call.if_equal is IfEqual.JOIN or self.abilities.joins_retries
        may_retry = call.key or (joins and trouble is Trouble.SLOW)
        if may_retry and (trouble is Trouble.GATE_ANSWER_LOST or self._odds(0.4)):
            steps.append(Send(call))
        steps += [Event.RELEASE] if trouble is Trouble.SLOW else []
        steps += [Decide(call, decision)] if decision else []
        steps.append(Follow(call))
        return [*steps, Send(call), Follow(call)] if call.key and self._odds(0.6) else steps

    def _next_call(self) -> Call:
        if not self.calls:
            return self._new_call()
        earlier = self.due.pop() if self.due and self._odds(0.7) else self.chance.choice(self.calls)
        return earlier if self._odds(0.55) else self._new_call(like=earlier)

    def _new_call(self, like: Call | None = None, may_be_equal: bool = True) -> Call:
        pick = self.chance.choice
        call = Call(
            number=len(self.calls) + 1,
            client=pick(CLIENTS),
            place=pick(PLACES),
            amount=pick(self.amounts),
            key=pick(self.keys),
            if_equal=pick(self.abilities.if_equal),
        )
        if like:
            client = _other(CLIENTS, like.client) if self._odds(0.7) else like.client
            equal = replace(like, number=call.number, client=client)
            changed = [
                replace(equal, place=_other(PLACES, like.place)),
                replace(equal, amount=_other(self.amounts, like.amount)),
                replace(equal, key=call.key, if_equal=call.if_equal),
            ]
            call = pick([equal, equal, *changed] if may_be_equal else changed)
        self.calls.append(call)
        return call

    def _odds(self, probability: float) -> bool:
        return self.chance.random() < probability


def _other(pair: tuple[T, T], one: T) -> T:
    return pair[1] if one == pair[0] else pair[0]
