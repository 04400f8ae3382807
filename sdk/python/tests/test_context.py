"""Context reaches the gate, and never changes which call a call is."""

import asyncio
import json

import pytest
from support import Server

import quorum_gate as qg


def contexts(gate):
    listed = reversed(list(gate.agent.intents()))
    return [gate.agent.intent(intent.id).raw["context"] for intent in listed]


@pytest.mark.parametrize("same", [{"key": "k"}, {"join": True}])
def test_a_submit_with_other_context_is_the_same_intent(gate, same):
    first = gate.agent.submit("hold.notes", {}, context={"reason": "first"}, **same)
    again = gate.async_client().submit("hold.notes", {}, context={"reason": "again"}, **same)
    assert asyncio.run(again).id == gate.agent.submit("hold.notes", {}, **same).id == first.id
    assert contexts(gate) == [{"reason": "first"}]


@pytest.mark.parametrize("key", [None, "refund-{order}"])
@pytest.mark.parametrize("payload", [None, lambda order, reason=None: {"order": order}])
def test_a_retry_with_other_context_joins_and_writes_once(gate, key, payload):
    writes = []

    @gate.agent.guard("hold.refunds", hold="raise", key=key, payload=payload, context=["reason"])
    def refund(order: str, reason: str | None = None) -> None:
        writes.append(order)

    for attempt, reason in enumerate(["lost", "reworded", None]):
        with qg.call_context(attempt=attempt), pytest.raises(qg.Held):
            refund("A-1", reason)
    (held,) = gate.held()
    assert gate.reviewer.approve(held.id).payload == {"order": "A-1"}
    refund("A-1", "approved now")
    assert (writes, contexts(gate)) == (["A-1"], [{"attempt": 0, "reason": "lost"}])


def test_blocks_nest_and_the_guard_wins(gate):
    @gate.agent.guard("allow.notes", context=lambda text: {"reason": f"about {text}"})
    async def write(text: str) -> None: ...

    @gate.agent.guard("allow.notes", context={"team": "support"})
    def note() -> None: ...

    async def task(ticket):
        with qg.call_context(ticket=ticket):
            await asyncio.sleep(0)
            await write(ticket)

    async def both():
        await asyncio.gather(task("a"), task("b"))

    with qg.call_context({"reason": "outer", "ticket": "outer", "user": 7}):
        asyncio.run(both())
    note()
    *inside, after = contexts(gate)
    assert sorted(inside, key=lambda context: context["ticket"]) == [
        {"reason": f"about {ticket}", "ticket": ticket, "user": 7} for ticket in "ab"
    ]
    assert after == {"team": "support"}


def test_without_context_none_is_sent(fake):
    with Server(lambda seen: seen.forward(fake)) as proxy, qg.call_context():
        client = qg.Gate(proxy.url, fake.keys["agent"], require_scope=False)
        client.submit("allow.notes", {}, context={})
        client.guard("allow.notes", action="note", context=lambda: None)(lambda: 1)()
    bodies = [
        json.loads(seen.body)
        for seen in proxy.requests
        if seen.path.partition("?")[0] == "/v1/intents"
    ]
    assert ["context" in body for body in bodies] == [False, False]


@pytest.mark.parametrize(
    ("context", "kind"),
    [
        ("a reason", qg.Misconfigured),
        (["reasno"], qg.Misconfigured),
        (lambda: {}, qg.Misconfigured),
        (lambda reason: reason, qg.Misconfigured),
        ({"reason": object()}, qg.Unencodable),
        ({"reason": "x" * 16_384}, qg.Refused),
    ],
)
def test_unusable_context_means_no_write(gate, context, kind):
    def write(reason: str) -> None:
        pytest.fail("written")

    with pytest.raises(kind, match="context"):
        gate.agent.guard("allow.notes", context=context)(write)("why")
    assert contexts(gate) == []
