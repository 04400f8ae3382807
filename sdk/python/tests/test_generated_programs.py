"""Generated programs give the same results, arguments and writes with an allowing guard as without.

A program makes rounds of calls on objects that refer to each other. The calls of a round overlap:
once all have started, they and their caller take turns in an order that the seed decides.
"""

import asyncio
import dataclasses
import os
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pydantic
import pytest
from support import DEADLINE

import quorum_gate as qg

SEEDS = 400 if os.environ.get("QGATE_LONG") else 25
OPTIONS = [{}, {"scope": ""}, {"key": "{number}", "scope": ""}, {"copy_arguments": False}]


class Declined(Exception):
    pass


@dataclasses.dataclass
class Account:
    balance: int
    part: Any


class Ticket(pydantic.BaseModel):
    balance: int = 0
    part: Any = None


def make_objects(rng):
    """Each may contain an earlier one."""
    objects = [{1, 2}, [3]]
    makers = [
        lambda part: {"balance": 100, "part": part},
        lambda part: [part, part],
        lambda part: Account(100, part),
        lambda part: Ticket(part=part),
        lambda part: (part, 1),
    ]
    for _ in range(5):
        objects.append(rng.choice(makers)(rng.choice(objects)))
    return objects


def change(value, amount):
    if isinstance(value, tuple):
        change(value[0], amount)
    elif isinstance(value, set):
        value ^= {amount}
    elif isinstance(value, list):
        value.insert(amount % 3, amount) if amount % 2 else value.reverse()
    elif amount % 3 == 0:
        change(value["part"] if isinstance(value, dict) else value.part, amount + 1)
    elif isinstance(value, dict):
        value["balance"] -= amount
    else:
        value.balance -= amount


class Turns:
    """Everybody's first turn is to start, in any order. The others come as they are listed."""

    def __init__(self, players, order):
        self._missing, self._order = set(players), order
        self._changed = threading.Condition()

    def wait(self, player):
        with self._changed:
            self._missing.discard(player)
            self._changed.notify_all()
            assert self._changed.wait_for(
                lambda: not self._missing and self._order[0] == player, DEADLINE
            )

    def end(self):
        with self._changed:
            self._order.pop(0)
            self._changed.notify_all()


class Program:
    def __init__(self, seed, guard):
        self.rng = rng = random.Random(seed)
        self.objects, self.writes, self.plans = make_objects(rng), [], {}
        self.functions = [
            guard(function, action=f"f{seed}", **rng.choice(OPTIONS))
            for function in (self.write, self.write_async)
        ]

    def write(self, number, first, *, second):
        for step in self.steps(number, first, second):
            self.turns.wait(number)
            result = self.take_turn(step)
        return result

    async def write_async(self, number, first, *, second):
        for step in self.steps(number, first, second):
            await asyncio.to_thread(self.turns.wait, number)
            result = self.take_turn(step)
        return result

    def take_turn(self, step):
        try:
            return step()
        finally:
            self.turns.end()

    def steps(self, number, first, second):
        def fail(error):
            raise error

        *kinds, ending = self.plans[number]
        steps = {
            "first": lambda: change(first, number),
            "second": lambda: change(second, number + 1),
            "save arguments": lambda: self.writes.append(repr((first, second, first is second))),
            "save all": lambda: self.writes.append(repr(self.objects)),
            "return argument": lambda: first,
            "return text": lambda: repr(second),
            "decline": lambda: fail(Declined(number)),
            "crash": lambda: fail(TimeoutError(number)),
        }
        return [steps[kind] for kind in (*kinds, ending)]

    async def call(self, number, is_async, first, second):
        try:
            if is_async:
                result = await self.functions[1](number, first, second=second)
            else:
                result = await asyncio.to_thread(self.functions[0], number, first, second=second)
        except Exception as error:
            # The guard's one difference: it wraps an error that was not declared.
            return repr(error.__cause__ if isinstance(error, qg.InDoubt) else error)
        return result if isinstance(result, str) else [result is one for one in self.objects]

    async def meddle(self, changes):
        for value, amount in changes:
            await asyncio.to_thread(self.turns.wait, "caller")
            change(value, amount)
            self.turns.end()

    async def run(self):
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(4))
        rng, results = self.rng, []
        for _ in range(3):
            numbers = range(len(self.plans), len(self.plans) + rng.randint(1, 3))
            for number in numbers:
                kinds = rng.choices(["first", "second", "save arguments", "save all"], k=3)
                ending = rng.choice(["return argument", "return text"] * 2 + ["decline", "crash"])
                self.plans[number] = [*kinds, ending]
            changes = [(rng.choice(self.objects), rng.randrange(9))] * rng.randrange(3)
            order = [*numbers] * 4 + ["caller"] * len(changes)
            rng.shuffle(order)
            self.turns = Turns(numbers, order)
            calls = [
                self.call(n, rng.random() < 0.5, *rng.choices(self.objects, k=2)) for n in numbers
            ]
            results += await asyncio.gather(*calls, self.meddle(changes))
        return results, repr(self.objects), self.writes


@pytest.mark.timeout(1800)
def test_a_generated_program_does_the_same_with_an_allowing_guard(real):
    client = real.client(not_done=Declined)

    def guard(function, **options):
        return client.guard("allow.everything", **options)(function)

    for seed in range(SEEDS):
        unguarded = asyncio.run(Program(seed, lambda function, **_: function).run())
        assert asyncio.run(Program(seed, guard).run()) == unguarded, f"seed {seed}"
    assert {intent.phase for intent in real.agent.intents()} == {"succeeded", "failed", "in_doubt"}
