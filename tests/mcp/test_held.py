"""Held calls: the order in which they run, how they are withdrawn, and what is kept of them."""

import json

import pytest
from clients import TASKS, HttpClient, intent_in, text_of
from processes import kill


def hold(client, value):
    return intent_in(client.call("held_write", {"set": value}))


def written(shop):
    return [arguments["set"] for _, arguments in shop.calls()]


@pytest.mark.routes("child")
def test_held_calls_run_in_the_order_in_which_they_were_made(shop, gate):
    client = shop.connect()
    first, rejected, last = (hold(client, value) for value in ["first", "rejected", "last"])
    gate.approve(last)
    assert f"waits for the earlier call {first}" in text_of(client.result(last, wait=0))
    assert hold(client, "last") == last
    gate.approve(first)
    gate.reaches(first, "succeeded")
    assert written(shop) == ["first"]
    gate.ask(f"/v1/intents/{rejected}/reject", {})
    gate.reaches(last, "succeeded")
    assert written(shop) == ["first", "last"]


@pytest.mark.routes("stdio", "child", "handshake")
def test_calls_that_are_sent_together_keep_their_order(shop, gate):
    client = shop.connect()
    for value in range(12):
        # The larger a call is, the longer its submit takes.
        arguments = {"set": value, "padding": "x" * 20_000 * (12 - value)}
        answers = client.post(client.message("tools/call", name="held_write", arguments=arguments))
    answered = sorted((next(answers) for _ in range(12)), key=lambda answer: answer["id"])
    for answer in reversed(answered):
        gate.approve(intent_in(answer))
    gate.reaches(intent_in(answered[-1]), "succeeded")
    assert written(shop) == list(range(12))


@pytest.mark.routes("stdio", "child", "handshake")
@pytest.mark.parametrize("restarts", [False, True])
def test_on_off_on_ends_as_on(shop, gate, restarts):
    client = shop.connect()
    on, off, again = (hold(client, value) for value in ["on", "off", "on"])
    assert again == on
    if restarts:
        kill(client.process)
        client = shop.connect()
    gate.approve(on)
    assert f"waits for the earlier call {off}" in text_of(client.result(on, wait=0))
    gate.approve(off)
    client.result(off)
    gate.reaches(on, "succeeded")
    assert written(shop) == ["off", "on"]


@pytest.mark.routes("http", "url")
def test_a_call_does_not_wait_for_those_of_another_client(shop, gate):
    client = shop.connect()
    first = hold(client, "undecided")
    other = HttpClient(client.process, shop.stateless)
    intent = intent_in(other.call("held_write", {"set": 1}, _meta={"quorum-gate/client": "other"}))
    gate.approve(intent)
    gate.reaches(intent, "succeeded")
    runs = [gate.intent(one)["run"] for one in (first, hold(client, "second"), intent)]
    assert runs[0] == runs[1] != runs[2]
    named = intent_in(client.call("held_write", {"set": 2}, _meta={"quorum-gate/run": "chat 7"}))
    assert gate.intent(named)["run"] == "chat 7"


@pytest.mark.routes("child", "handshake")
def test_a_held_call_is_withdrawn_on_request_and_by_its_cancellation(shop, gate):
    client = shop.connect()

    def withdraw(intent, value=True):
        return client.call("gate_result", {"intent_id": intent, "withdraw": value})

    def cancel(value):
        message = client.message("tools/call", name="held_write", arguments={"set": value})
        intent = intent_in(client.response(client.post(message)))
        client.notify("notifications/cancelled", requestId=message["id"])
        return intent

    asked, wanted = hold(client, "asked"), hold(client, "wanted")
    assert withdraw(asked, "yes")["isError"]
    assert "is withdrawn" in text_of(withdraw(asked))
    assert cancel("wanted") == wanted, "only the repeat is cancelled"
    gate.reaches(cancel("cancelled"), "cancelled")
    gate.approve(wanted)
    client.result(wanted)
    assert "too late" in text_of(withdraw(wanted))
    assert written(shop) == ["wanted"]
    assert [phase for phase, _ in shop.outcomes()] == ["cancelled", "succeeded", "cancelled"]


@pytest.mark.routes("stdio", "child", "handshake")
@pytest.mark.parametrize("order", [[0, 1], [1, 0]])
def test_a_repeated_call_is_withdrawn_when_all_its_requests_are_cancelled(shop, gate, order):
    client = shop.connect()
    requests = [client.message("tools/call", name="held_write", arguments={}) for _ in order]
    (intent,) = {intent_in(client.response(client.post(request))) for request in requests}
    client.notify("notifications/cancelled", requestId=requests[order[0]]["id"])
    hold(client, "submitted after the cancellation")
    assert [phase for phase, _ in shop.outcomes()] == ["held", "held"]
    client.notify("notifications/cancelled", requestId=requests[order[1]]["id"])
    gate.reaches(intent, "cancelled")


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_new_call_waits_for_those_made_before_a_restart(shop, gate):
    client = shop.connect()
    old = hold(client, "old")
    kill(client.process)
    client = shop.connect()
    new = hold(client, "new")
    gate.approve(new)
    assert f"waits for the earlier call {old}" in text_of(client.result(new, wait=0))
    gate.approve(old)
    client.result(old)
    gate.reaches(new, "succeeded")
    assert written(shop) == ["old", "new"]


@pytest.mark.routes("stdio", "child")
def test_with_run_on_repeat_an_approval_only_permits(shop, gate):
    client = shop.connect("--run-on", "repeat", capabilities=TASKS)
    held = client.call("held_write", {"set": "undecided"})
    undecided = intent_in(held)
    assert "does not run by itself" in text_of(held)
    intent = hold(client, "asked")
    gate.approve(intent, payload={"set": "approved"})
    assert "repeat it with exactly the same arguments" in text_of(client.result(intent))
    assert "only such a proxy" in text_of(shop.connect().result(undecided, wait=0))
    assert shop.calls() == []
    told = text_of(client.call("held_write", {"set": "asked"}))
    assert 'instead of yours: {"set":"approved"}' in told and "recorded result" not in told
    assert written(shop) == ["approved"]
    assert hold(client, "asked") != intent


@pytest.mark.routes("stdio", "child", "handshake")
def test_with_keep_outcome_only_the_model_gets_the_output(shop, gate):
    client = shop.connect("--keep", "outcome")
    assert text_of(client.call("repeat", {"code": 122, "times": 9})) == "z" * 9
    failing = intent_in(client.call("held_fail", {"a": 1}))
    gate.approve(failing, payload={"a": 2})
    told = text_of(client.result(failing))
    assert "disk full" in told and '{"a":2}' in told
    assert shop.outcomes() == [("succeeded", None), ("failed", "unknown")]
    for row in shop.intents():
        intent = gate.intent(row["id"])
        order = gate.ask(f"/v1/executions/{intent['execution_id']}", key=gate.agent_key)
        assert not any(text in json.dumps([intent, order]) for text in ["z" * 9, "disk full"])
    assert "was not stored" in text_of(shop.connect().result(failing))


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_running_call_that_is_repeated_keeps_its_place(shop, gate):
    client = shop.connect()
    on, off = intent_in(client.call("held_wait", {"set": "on"})), hold(client, "off")
    gate.approve(on)
    gate.approve(off)
    gate.reaches(on, "claimed")
    assert "was not sent" in text_of(client.call("held_wait", {"set": "on"}))
    client.call("read_release", {"set": "released"})
    gate.reaches(off, "succeeded")
    assert written(shop)[2:] == ["off"]


@pytest.mark.routes("http", "child", "handshake")
def test_a_call_in_a_session_that_has_ended_is_not_submitted(shop):
    client = shop.connect()
    client.headers["Mcp-Session-Id"] = "ended"
    assert "error" in client.request("tools/call", name="held_write")
    assert (client.status, shop.intents()) == (404, [])
