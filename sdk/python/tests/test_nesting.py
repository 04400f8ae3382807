"""Guards below an adapter, and below each other."""

import contextvars
from datetime import date

import pytest

import quorum_gate as qg

CALL = qg.Call("allow.notes", {"day": "2026-01-02"})
DAY = date(2026, 1, 2)


def guarded(gate, resource="allow.notes", **options):
    @gate.guard(resource, **options)
    def write(day: date, copies: int = 1):
        return copies

    return write


def count(fake):
    return len(list(fake.agent.intents()))


def test_a_guard_below_an_adapter_uses_its_claim(fake):
    assert fake.agent.run(CALL, lambda _: guarded(fake.client())(DAY, 1)) == 1
    assert count(fake) == 1


@pytest.mark.parametrize(
    ("options", "arguments"),
    [
        ({"resource": "allow.other"}, [DAY]),
        ({"trigger": "delete"}, [DAY]),
        ({"policy": "strict"}, [DAY]),
        ({"key": "own"}, [DAY]),
        ({}, [date(2026, 1, 3)]),
        ({}, [DAY, 500]),
    ],
)
def test_any_other_guarded_call_asks_by_itself(fake, options, arguments):
    fake.agent.run(CALL, lambda _: guarded(fake.agent, **options)(*arguments))
    assert count(fake) == 2


def test_another_agents_claim_does_not_count(fake):
    fake.agent.run(CALL, lambda _: guarded(fake.admin)(DAY))
    assert count(fake) == 2


def test_a_claim_covers_one_run_and_ends_with_its_write(fake):
    write = guarded(fake.agent)
    fake.agent.run(CALL, lambda _: [write(DAY), write(DAY)])
    assert count(fake) == 2
    contexts = []
    fake.agent.run(CALL, lambda _: contexts.append(contextvars.copy_context()))
    contexts[0].run(write, DAY)
    assert count(fake) == 4


def test_an_equal_call_inside_a_guarded_function_does_not_wait_for_itself(fake):
    outer = fake.agent.guard("allow.notes")(guarded(fake.agent))
    assert outer(DAY) == 1
    assert count(fake) == 2


def test_call_options_give_each_call_its_key_but_do_not_reach_nested_ones(fake):
    inner, runs = guarded(fake.agent), []

    @fake.agent.guard("allow.outer")
    def outer():
        runs.append(inner(DAY))

    for _ in range(2):
        with qg.call_options(key="thread-1:call-1"):
            outer()
            outer()
    assert (len(runs), count(fake)) == (2, 4)
    with qg.call_options(hold="raise"), pytest.raises(qg.Held):
        guarded(fake.agent, "hold.notes", hold="tell")(DAY)
