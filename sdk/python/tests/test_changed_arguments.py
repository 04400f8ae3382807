"""Arguments that the function changes, or that reading them would use up."""

import asyncio
import dataclasses
from collections.abc import Iterable
from typing import Any

import pydantic
import pytest
from sqlalchemy import orm

from quorum_gate import InDoubt, KeyReused, Unencodable


@dataclasses.dataclass
class Invoice:
    id: str
    attempts: int = 0


def sender(gate, error=None, resource="allow.mail", **options):
    writes = []

    @gate.agent.guard(resource, **options)
    def send(invoice: Invoice) -> int:
        writes.append(invoice.attempts)
        invoice.attempts += 1
        if error is not None and invoice.attempts < 3:
            raise error
        return invoice.attempts

    return send, writes


@pytest.mark.parametrize("key", [None, "{invoice.id}"])
def test_retry_with_changed_arguments_shares_the_doubt(gate, key):
    send, writes = sender(gate, TimeoutError(), key=key)
    invoice, intents = Invoice("a"), set()
    for _ in range(3):
        with pytest.raises(InDoubt) as doubt:
            send(invoice)
        intents.add(doubt.value.intent_id)
    assert (writes, len(intents)) == ([0], 1)


def test_retry_after_a_cancellation_shares_the_doubt(gate):
    writes = []

    class Store:
        @gate.agent.guard("allow.rows")
        async def save(self, rows):
            writes.append(1)
            rows.sort()
            raise asyncio.CancelledError

    async def main():
        rows = [2, 1]
        with pytest.raises(asyncio.CancelledError):
            await Store().save(rows)
        with pytest.raises(InDoubt):
            await Store().save(rows)

    asyncio.run(main())
    assert writes == [1]


def test_retry_after_a_resolved_doubt_writes_the_new_values(real):
    send, writes = sender(real, TimeoutError())
    invoice = Invoice("a", 1)
    with pytest.raises(InDoubt) as doubt:
        send(invoice)
    real.reviewer.resolve(doubt.value.intent_id, "failed", reason="not sent")
    assert (send(invoice), writes) == (3, [1, 2])


def test_call_after_a_success_is_a_new_write(gate):
    send, writes = sender(gate)
    invoice = Invoice("a")
    assert (send(invoice), send(invoice), writes) == (1, 2, [0, 1])


def test_keyed_repeat_gets_the_result_unless_the_caller_changed_it(gate):
    send, writes = sender(gate, key="{invoice.id}")
    invoice = Invoice("a")
    assert (send(invoice), send(invoice), send(Invoice("a"))) == (1, 1, 1)
    invoice.attempts = 7
    with pytest.raises(KeyReused):
        send(invoice)
    assert writes == [0]


def test_keyed_retries_of_declared_failures_write_the_new_values(gate):
    send, writes = sender(gate, ValueError(), key="{invoice.id}", not_done=(ValueError,))
    invoice = Invoice("a")
    for _ in range(2):
        with pytest.raises(ValueError):
            send(invoice)
    assert (send(invoice), send(invoice), writes) == (3, 3, [0, 1, 2])


def test_change_by_the_caller_before_the_write_is_no_repeat(gate):
    invoice = Invoice("a")

    def change(**_):
        invoice.attempts = 7
        return {}

    send, writes = sender(gate, key="{invoice.id}", context=change)
    assert send(invoice=invoice) == 1
    with pytest.raises(KeyReused):
        send(invoice=invoice)
    assert writes == [0]


class Batch(pydantic.BaseModel):
    typed: Iterable[int] | None = None
    loose: Any = None


@pytest.mark.parametrize(
    "build",
    [
        lambda items: Batch(typed=items),
        lambda items: Batch(loose={"a": [Batch(loose=items)]}),
        lambda items: Batch(loose=Invoice(items)),
    ],
)
def test_iterator_in_a_model_is_refused_unread(gate, build):
    @gate.agent.guard("allow.rows")
    def save(batch): ...

    items = (number for number in (1, 2))
    with pytest.raises(Unencodable, match="iterator"):
        save(build(items))
    assert (list(items), list(gate.agent.intents())) == ([1, 2], [])


def test_iterator_outside_of_the_payload_arrives_whole(gate):
    class Upload(pydantic.BaseModel):
        parts: Iterable[int] = pydantic.Field(exclude=True)

    default = Batch(typed=[3])

    @gate.agent.guard("allow.rows", exclude=["extra"])
    def save(upload, extra, preset=default):
        return [*upload.parts, *extra.typed, *preset.typed]

    assert save(Upload(parts=[1]), Batch(typed=[2])) == [1, 2, 3]


@pytest.mark.parametrize("options", [{}, {"payload": lambda batch: {"to": list(batch)}}])
def test_a_change_by_the_caller_during_the_write_is_kept_but_not_written(fake, options):
    own = [Invoice("a")]

    @fake.agent.guard("allow.mail", copy_arguments=True, **options)
    def send(batch):
        own[0].id = "changed"
        own.append(Invoice("b"))
        batch[0].attempts += 1
        return batch

    assert send(own) == [Invoice("a", 1)]
    assert own == [Invoice("changed", 1), Invoice("b")]


def test_the_row_of_an_orm_is_not_copied_and_its_change_is_recorded(fake):
    class Base(orm.MappedAsDataclass, orm.DeclarativeBase):
        pass

    class Row(Base):
        __tablename__ = "rows"
        id: orm.Mapped[int] = orm.mapped_column(primary_key=True)

    @fake.agent.guard("allow.rows", key="k", scope="")
    def save(row):
        own.id = 2
        return row is own

    own = Row(1)
    assert save(own) is save(Row(1)) is True
    (intent,) = fake.agent.intents()
    assert fake.agent.execution(intent.raw["execution_id"])["result"]["arguments_changed"]
