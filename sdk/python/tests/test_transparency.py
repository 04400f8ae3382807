"""Under a policy that allows everything, a program does the same with and without the guard.

Each program gets a decorator and a seeded source of random numbers. It returns what it observed:
results, exceptions, and the state of its own objects.
"""

import asyncio
import contextvars
import dataclasses
import random
import sqlite3
import threading
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import date, timedelta
from decimal import Decimal
from types import MappingProxyType

import numpy as np
import pandas as pd
import pydantic
import pytest


class Declined(Exception):
    pass


@dataclasses.dataclass
class Invoice:
    number: int
    due: date
    total: Decimal
    sent: bool = False


class Contact(pydantic.BaseModel):
    id: int
    phone: str | None = None
    email: str | None = None
    _visits: int = 0


def outcome(function, *args, **kwargs):
    try:
        return function(*args, **kwargs)
    except Exception as error:
        return type(error), error.args, type(error.__cause__)


def scheduler(guard, rng):
    outbox = []

    @guard
    def send(invoice: Invoice) -> Invoice:
        outbox.append(invoice.number)
        invoice.sent = True
        return invoice

    due = [date(2026, 1, 1) + timedelta(rng.randrange(3)) for _ in range(4)]
    invoices = [Invoice(n, day, Decimal(rng.randrange(999)) / 100) for n, day in enumerate(due)]
    same = [send(i) is i for day in sorted(due) for i in invoices if i.due <= day and not i.sent]
    return outbox, invoices, same


def bank(guard, rng):
    class Bank:
        def __init__(self, db):
            self.db = db

        @guard
        def transfer(self, source: str, target: str, amount: int = 10) -> None:
            with self.db:
                for name, change in ((target, amount), (source, -amount)):
                    try:
                        self.db.execute("update a set n = n + ? where name = ?", (change, name))
                    except sqlite3.IntegrityError as error:
                        raise Declined(source) from error

    with closing(sqlite3.connect(":memory:")) as db:
        db.executescript(
            "create table a (name, n check (n >= 0)); insert into a values ('x', 15), ('y', 0)"
        )
        seen = [outcome(Bank(db).transfer, *rng.sample("xy", 2)) for _ in range(6)]
        return seen, outcome(Bank(db).transfer, "x")[0], db.execute("select * from a").fetchall()


def retries(guard, rng):
    failures, charges = [Declined(n) for n in range(rng.randrange(1, 4))], []

    @guard
    async def charge(order: str, *, cents: int) -> dict:
        await asyncio.sleep(0)
        if failures:
            raise failures.pop()
        charges.append(cents)
        return {"order": order}

    async def main():
        caught = []
        while True:
            try:
                return caught, await charge("A-1", cents=250)
            except Declined as error:
                caught.append(error.args)

    return asyncio.run(main()), charges


def patches(guard, rng):
    stored = {1: {"phone": "1", "email": "a"}}

    @guard
    def update(contact: Contact, log: list[str], counts: Counter):
        stored[contact.id].update(contact.model_dump(exclude_unset=True))
        contact._visits += 1
        log.append(sorted(contact.model_fields_set)[0])
        counts["updates"] += 1
        return dict(stored[contact.id])

    choices = [Contact(id=1, phone="2"), Contact(id=1, email=None), Contact(id=1)]
    log, counts = [], Counter()
    seen = [update(rng.choice(choices), log, counts) for _ in range(5)]
    return seen, log, counts, [contact._visits for contact in choices]


def switch(guard, rng):
    states = []

    @guard
    def turn(is_on: bool):
        states.append(is_on)
        return len(states)

    return [turn(rng.random() < 0.5) for _ in range(6)], states


def frames(guard, rng):
    @guard
    def normalize(frame: pd.DataFrame, weights: np.ndarray, first):
        frame["score"] = frame["score"].fillna(0) * weights
        weights[0] = first
        return frame["score"].sum()

    frame = pd.DataFrame({"id": [7, 8, 9], "score": [rng.random(), None, 1.0]})
    weights = np.arange(3.0)
    total = normalize(frame, weights, frame["id"][0])
    return total, type(total), frame.to_dict(), weights.tolist()


def shared_objects(guard, rng):
    @guard
    def merge(left, right, *more, settings, groups, **options):
        left.append(len(more))
        groups["new"].append(settings["mode"])
        return left is right, more, list(options)

    items, groups = [rng.randrange(9)], defaultdict(list)
    settings = MappingProxyType({"mode": "fast"})
    return (
        merge(items, items, (1, 2), {3}, settings=settings, groups=groups, z=1, a=2),
        items,
        groups,
    )


def threads_and_nesting(guard, rng):
    user, local, done = contextvars.ContextVar("user"), threading.local(), []

    @guard
    def note(text: str):
        done.append((text, user.get(), local.number))

    @guard
    def close(number: int):
        note(f"closed {number}")
        user.set("system")

    def work(number):
        user.set(f"user {number}")
        local.number = number
        close(number)
        return user.get()

    with ThreadPoolExecutor(3) as pool:
        return list(pool.map(work, rng.sample(range(99), 3))), sorted(done)


PROGRAMS = [scheduler, bank, retries, patches, switch, frames, shared_objects, threads_and_nesting]


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("program", PROGRAMS)
def test_the_guard_changes_nothing_but_the_decision(real, program, seed):
    guard = real.client(not_done=Declined).guard("allow.everything")
    unguarded = program(lambda function: function, random.Random(seed))
    assert program(guard, random.Random(seed)) == unguarded
    assert {intent.phase for intent in real.agent.intents()} in (
        {"succeeded"},
        {"succeeded", "failed"},
    )
