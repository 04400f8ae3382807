"""When a function works on copies, and what is recorded if the caller's objects change."""

import asyncio
import dataclasses

import numpy as np
import pydantic
import pytest

import quorum_gate as qg


def result_of(gate):
    (intent,) = (gate.agent.intent(row.id) for row in gate.agent.intents())
    return intent.phase, gate.agent.execution(intent.raw["execution_id"])["result"]


def call(gate, function, *args):
    """Approves the call if it is held."""
    while True:
        try:
            result = function(*args)
            return asyncio.run(result) if asyncio.iscoroutine(result) else result
        except qg.Held as held:
            gate.reviewer.approve(held.intent_id)


@pytest.mark.parametrize(
    ("resource", "is_async", "options", "is_own"),
    [
        ("allow.r", False, {}, True),
        ("allow.r", True, {}, True),
        ("hold.r", False, {}, True),
        ("hold.r", True, {}, False),
        ("hold.r", True, {"key": "k"}, False),
        ("hold.r", True, {"copy_arguments": False}, True),
        ("allow.r", False, {"copy_arguments": True}, False),
        ("allow.r", False, {"payload": lambda ticket: ticket}, True),
        ("hold.r", True, {"payload": lambda ticket: ticket}, False),
    ],
)
def test_only_an_approved_async_call_gets_copies(gate, resource, is_async, options, is_own):
    own = {"status": "open"}

    def close(ticket):
        ticket["status"] = "closed"
        return ticket is own

    async def aclose(ticket):
        return close(ticket)

    guard = gate.agent.guard(resource, hold="raise", scope="", **options)
    assert call(gate, guard(aclose if is_async else close), own) is is_own
    assert own == {"status": "closed"}
    remark = {"arguments_changed": True} if is_own else {}
    assert result_of(gate) == ("succeeded", {"value": is_own} | remark)


@dataclasses.dataclass
class Account:
    balance: int = 100
    note: str = ""


def debit(account):
    account.balance -= 10


def note(account):
    account.note = "seen"


def double(array):
    array *= 2


@pytest.mark.parametrize(
    ("make", "of_function", "of_caller", "merged"),
    [
        (Account, debit, note, Account(90, "seen")),
        (Account, note, note, Account(100, "seen")),
        (Account, debit, debit, None),
        (lambda: [1], lambda v: v.append(2), lambda v: v.append(3), [1, 3, 2]),
        (lambda: [2, 1], list.sort, list.pop, None),
        (lambda: {"a": 1}, dict.clear, lambda v: v.update(a=2), None),
        (lambda: np.ones(2), double, double, None),
    ],
)
def test_a_conflict_with_the_caller_is_a_doubt(fake, make, of_function, of_caller, merged):
    own, expected = make(), make()
    of_caller(expected)

    @fake.agent.guard("hold.r", hold="raise", scope="")
    async def write(value):
        of_caller(own)
        of_function(value)

    if merged is None:
        with pytest.raises(qg.InDoubt, match="copy_arguments=False"):
            call(fake, write, own)
    else:
        call(fake, write, own)
    phase, result = result_of(fake)
    assert (phase, result["arguments_changed"]) == ("succeeded" if merged else "in_doubt", True)
    assert repr(own) == repr(merged or expected)


class Contact(pydantic.BaseModel):
    phone: str = ""
    tags: list[str] = []


def test_changes_to_an_argument_that_had_changed_before_reach_the_caller(fake):
    own = Contact(tags=["old"])
    fake.rules["allow.*"] = lambda _: own.tags.append("later") or "allow"

    @fake.agent.guard("allow.r")
    def update(contacts):
        contacts[0].phone = "555"
        return list(contacts[0].tags)

    assert update([own]) == ["old"]
    assert own.model_dump(exclude_unset=True) == {"phone": "555", "tags": ["old", "later"]}
    assert result_of(fake)[1]["arguments_changed"]


@pytest.mark.parametrize("outcome", ["allow", "hold"])
def test_a_change_that_cannot_reach_the_caller_is_not_silent(fake, caplog, outcome):
    own = Account()

    @fake.agent.guard("r")
    async def write(account):
        debit(account)

    async def main():
        writing = asyncio.create_task(write(own))
        for intent in await asyncio.to_thread(fake.held, int(outcome == "hold")):
            fake.reviewer.approve(intent.id)
        return await asyncio.gather(writing, return_exceptions=True)

    fake.rules["r"] = lambda _: debit(own) or outcome
    (told,) = asyncio.run(main())
    assert own.balance == 90
    assert told is None and result_of(fake)[0] == "succeeded"
    assert "lack its changes" in caplog.text
