"""Who gets an earlier call's result: its own client if the result never arrived, and no other."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from clients import Client, intent_in, text_of
from processes import DEADLINE, Gate, kill, until

Json = dict[str, Any]


def begin(client: Client, tool: str = "wait") -> tuple[int, Iterator[Json]]:
    """Returns the request's id and its messages once the server has begun the call."""
    message = client.message("tools/call", name=tool, arguments={}, _meta={"progressToken": 1})
    messages = client.post(message)
    next(messages)
    return message["id"], messages


def is_replayed(result: Json) -> bool:
    assert not result.get("isError"), result
    return bool(result["_meta"]["quorum-gate/intent"].get("replayed"))


def writes(shop: Any) -> int:
    return sum(not name.startswith("read_") for name, _ in shop.calls())


def release(shop: Any) -> None:
    shop.connect().call("read_release")


@pytest.mark.routes("url", "handshake")
@pytest.mark.parametrize("name", ["test", "another"])
def test_another_clients_equal_call_makes_its_own_write(shop: Any, gate: Gate, name: str) -> None:
    first = shop.connect()
    _, messages = begin(first)
    intent = shop.intents()[0]["id"]
    second = ThreadPoolExecutor(1).submit(shop.beside(first, name=name).call, "wait")

    def has_arrived() -> bool:
        return "intent_joined" in str(gate.intent(intent)) or len(shop.intents()) == 2

    until(has_arrived, "the second call")
    release(shop)
    assert not is_replayed(first.response(messages)["result"])
    assert not is_replayed(second.result(DEADLINE))
    assert writes(shop) == 2


@pytest.mark.routes("http", "child")
def test_an_approval_is_for_one_clients_write(shop: Any, gate: Gate) -> None:
    ann = shop.connect(name="ann")
    intent = intent_in(ann.call("held_write"))
    assert gate.intent(intent)["metadata"]["mcp_client"] == "ann"
    assert intent_in(shop.beside(ann, name="bob").call("held_write")) != intent
    namesake = shop.beside(ann, name="ann")
    assert f"{intent} is an earlier, equal call" in text_of(namesake.call("held_write"))
    gate.approve(intent)
    assert is_replayed(namesake.result(intent))
    assert writes(shop) == 1


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_shared_result_is_marked_after_a_restart(shop: Any, gate: Gate) -> None:
    client = shop.connect()
    shared = intent_in(client.call("held_write", {"a": 1}))
    assert intent_in(client.call("held_write", {"a": 1})) == shared
    single = intent_in(client.call("held_write", {"a": 2}))
    kill(client.process)
    restarted = shop.connect()
    for intent, is_marked in [(shared, True), (single, False)]:
        gate.approve(intent)
        assert is_replayed(restarted.result(intent)) == is_marked


@pytest.mark.routes("stdio", "url", "handshake")
@pytest.mark.parametrize("how", ["end of input", "killed after a cancellation", "killed proxy"])
def test_a_restarted_client_gets_the_result_that_it_missed(shop: Any, gate: Gate, how: str) -> None:
    client, bystander = shop.connect("--lease", "5s"), shop.connect()
    request, _ = begin(client)
    intent = shop.intents()[0]["id"]
    if how == "end of input":
        client.process.stdin.close()
    elif how == "killed after a cancellation":
        client.notify("notifications/cancelled", requestId=request)
        gate.reaches(intent, "in_doubt")
    else:
        kill(client.process)
        gate.reaches(intent, "in_doubt")
        gate.ask(f"/v1/intents/{intent}/resolve", {"outcome": "succeeded", "reason": "checked"})
    bystander.call("read_release")
    gate.reaches(intent, "succeeded")
    if how == "end of input":
        client.process.wait(DEADLINE)
    kill(client.process)

    assert not is_replayed(bystander.call("wait"))
    assert not is_replayed(shop.connect(name="another").call("wait"))
    restarted = shop.connect()
    restarted.call("write")
    assert is_replayed(restarted.call("wait"))
    assert not is_replayed(restarted.call("wait"))
    assert writes(shop) == 5


@pytest.mark.routes("http", "url")
def test_a_closed_connection_keeps_the_result(shop: Any, gate: Gate) -> None:
    client = shop.connect()
    begin(client)
    client.stream.close()
    release(shop)
    gate.reaches(shop.intents()[0]["id"], "succeeded")
    assert is_replayed(client.call("wait"))
    assert not is_replayed(client.call("wait"))
    assert writes(shop) == 2


@pytest.mark.routes("stdio", "child", "handshake")
@pytest.mark.parametrize("state", [{}, {"XDG_STATE_HOME": "/dev/null"}], ids=["disk", "memory"])
def test_an_answer_that_crosses_its_cancellation_is_kept(shop: Any, state: Json) -> None:
    client = shop.connect(env=state)
    request = client.request("tools/call", name="write")["id"]
    client.notify("notifications/cancelled", requestId=request)
    assert not is_replayed(shop.connect(env=state).call("write")), "the first is still connected"
    assert [is_replayed(client.call("write")) for _ in range(2)] == [True, False]


@pytest.mark.routes("stdio", "child", "handshake")
@pytest.mark.parametrize("restarts", [False, True])
def test_each_unfetched_result_answers_one_repeat(shop: Any, gate: Gate, restarts: bool) -> None:
    client, calls = shop.connect(), [{"set": "a"}, {"set": "b"}]
    for intent in [intent_in(client.call("held_write", call)) for call in calls]:
        gate.approve(intent)
        gate.reaches(intent, "succeeded")
    client.call("write")
    if restarts:
        kill(client.process)
        client = shop.connect()
    assert all(is_replayed(client.call("held_write", call)) for call in calls)
    assert writes(shop) == len(shop.intents()) == 3
    assert "Held" in text_of(client.call("held_write", calls[0]))


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_doubt_bars_another_client_before_the_feed_announces_it(shop: Any, relay: Any) -> None:
    relay.has_feed = False
    other = shop.connect(env=relay.env, name="other")
    # A proxy lists the open calls once, before its first one.
    other.call("write")
    doubt = intent_in(shop.connect().call("crash"))
    assert f"{doubt} is in doubt" in text_of(other.call("crash"))
    assert shop.calls() == [("write", {}), ("crash", {})]


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_late_success_outweighs_a_resolution_as_not_done(shop: Any, gate: Gate) -> None:
    client = shop.connect()
    request, _ = begin(client)
    client.notify("notifications/cancelled", requestId=request)
    intent = gate.reaches(shop.intents()[0]["id"], "in_doubt")["id"]
    resolution = {"outcome": "failed", "effect": "none", "reason": "saw nothing"}
    gate.ask(f"/v1/intents/{intent}/resolve", resolution)
    client.call("read_release")
    until(lambda: "the report was refused" in client.process.log.read_text(), "the late answer")
    assert is_replayed(client.call("wait"))
    assert writes(shop) == 1


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_cancellation_outlasts_an_outage_and_a_restart(shop: Any, gate: Gate, relay: Any) -> None:
    client, relay.refuses = shop.connect(env=relay.env), "/cancel"
    held = client.request("tools/call", name="held_write")
    client.notify("notifications/cancelled", requestId=held["id"])
    until(lambda: any(route.endswith("/cancel") for route in relay.routes), "the withdrawal")
    kill(client.process)
    gate.approve(intent_in(held))
    assert "was cancelled" in text_of(shop.connect().result(intent_in(held)))
    assert shop.calls() == []
