"""Writes inside the caller's transaction, with Django and SQLAlchemy."""

import asyncio
import threading
from contextlib import asynccontextmanager, nullcontext, suppress
from types import SimpleNamespace

import django
import pytest
from django.conf import settings
from django.db import connection, transaction
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session
from support import DEADLINE

import quorum_gate as qg
from quorum_gate import _io


class Deadlock(Exception):
    pass


@pytest.fixture(params=["django", "sqlalchemy"])
def db(request):
    if not settings.configured:
        database = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
        settings.configure(DATABASES={"default": database})
        django.setup()
    with Session(create_engine("sqlite://")) as session:
        db = SimpleNamespace(
            begin=session.begin,
            savepoint=session.begin_nested,
            run=lambda sql: session.execute(text(sql)),
        )
        if request.param == "django":
            db.begin = db.savepoint = transaction.atomic
            db.run = connection.cursor().execute
        with db.begin():
            db.run("drop table if exists credit")
            db.run("create table credit (amount)")
        yield db


def crediting(gate, db, **options):
    @gate.agent.guard("allow.credits", scope="", **options)
    def credit(amount: int) -> None:
        db.run(f"insert into credit values ({amount})")

    return credit


def phases(gate):
    return [intent.phase for intent in gate.agent.intents()][::-1]


def test_a_write_that_was_rolled_back_runs_again_but_a_mail_does_not(real, db):
    credit, mails = crediting(real, db, key="k"), []
    for attempt in range(3):
        with suppress(Deadlock), qg.Transaction(db.begin(), "allow.credits"):
            credit(5)
            real.agent.run(qg.Call("allow.mail", {}, key="k"), mails.append)
            if attempt == 0:
                assert phases(real) == ["claimed", "succeeded"]
                raise Deadlock
    assert (db.run("select * from credit").fetchall(), len(mails)) == ([(5,)], 1)
    assert phases(real) == ["failed", "succeeded", "succeeded"]


@pytest.mark.parametrize(("key", "rows"), [(None, 2), ("k", 1)])
def test_an_equal_call_does_not_wait_for_its_own_transaction(real, db, key, rows):
    credit = crediting(real, db, key=key)
    with qg.Transaction(db.begin(), "allow.*"):
        credit(5)
        credit(5)
    assert len(db.run("select * from credit").fetchall()) == rows


def test_a_savepoint_leaves_its_report_to_the_transaction_around_it(real, db):
    outer = qg.Transaction(db.begin(), "allow.*")
    with outer:
        with qg.Transaction(db.savepoint(), "allow.*"):
            crediting(real, db)(5)
        outer.mark_rolled_back()
    assert phases(real) == ["failed"]


def test_a_commit_that_fails_is_in_doubt(real):
    @asynccontextmanager
    async def losing_its_connection():
        yield
        raise ConnectionError

    async def main():
        async with qg.Transaction(losing_its_connection(), "allow.*"):
            await real.agent.arun(qg.Call("allow.credits", {}, atomic=True), len)

    with pytest.raises(ConnectionError):
        asyncio.run(main())
    assert phases(real) == ["in_doubt"]


def test_a_dry_run_does_not_get_the_result_of_an_uncommitted_write(real):
    with qg.Transaction(nullcontext(), "allow.*"):
        real.agent.run(qg.Call("allow.credits", {}, key="k"), len)
        result = real.agent.run(qg.Call("allow.credits", {}, key="k", dry_run=True), len)
    assert isinstance(result, qg.Simulation)


def test_a_commit_is_reported_although_its_task_is_cancelled(real):
    has_left = threading.Event()

    async def delay_reports():
        has_left.wait(DEADLINE)

    async def main():
        async with qg.Transaction(nullcontext(), "allow.*"):
            await real.agent.arun(qg.Call("allow.credits", {}, key="k"), len)
            _io.start(delay_reports())
            asyncio.current_task().cancel()

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(main())
    has_left.set()
    assert real.agent.run(qg.Call("allow.credits", {}, key="k", timeout=DEADLINE), pytest.fail) == 0
