"""What becomes of a call, over every pair of transports and in both kinds of revisions."""

import json

import parity
import pytest
from clients import TASKS, intent_in, text_of
from conftest import Shop
from processes import Gate, until


def test_a_call_is_allowed_blocked_or_held(shop, gate):
    client = shop.connect()
    assert text_of(client.call("read_stock", {"a": "confidential"})).startswith("did")
    assert shop.intents() == []

    written = client.call("write", {"z": 1, "a": 2}, _meta={"progressToken": 7})
    named = {"id": shop.intents()[0]["id"], "phase": "succeeded"}
    assert written.pop("_meta") == {"quorum-gate/intent": named}
    assert written == {"content": [{"type": "text", "text": 'did {"z": 1, "a": 2}'}]}
    assert [message["params"]["progressToken"] for message in client.seen] == [7]
    assert shop.outcomes() == [("succeeded", None)]

    blocked = client.call("write", {"a": "confidential"})
    assert blocked["isError"] and "block_if_terms, gates.yaml:" in text_of(blocked)

    held = client.call("held_write", {"a": 1})
    intent = intent_in(held)
    assert held["isError"] and "require_approval" in text_of(held)
    assert ("resultType" in held) == shop.stateless
    assert intent_in(client.call("held_write", {"a": 1})) == intent
    assert "Held" in text_of(client.result(intent, wait=0))
    assert len(shop.calls()) == 2

    gate.approve(intent)
    gate.reaches(intent, "succeeded")
    assert text_of(client.result(intent)) == text_of(client.result(intent)) == 'did {"a": 1}'
    assert shop.calls()[2:] == [("held_write", {"a": 1})]
    sessions = {one["headers"].get("mcp-session-id") for one in shop.received("tools/call")}
    assert len(sessions) == 1, "it runs in the session that asked for it"


@pytest.mark.routes("url", "stateless")
def test_what_the_reviewer_approved_is_sent_and_mirrored(shop, gate):
    client = shop.connect()
    intent = intent_in(client.call("held_route", {"region": "us"}))
    gate.approve(intent, payload={"region": "Zürich"})
    assert "A reviewer changed the arguments" in text_of(client.result(intent))
    assert shop.calls() == [("held_route", {"region": "Zürich"})]
    headers = shop.received("tools/call")[0]["headers"]
    assert headers["mcp-param-region"] == "=?base64?WsO8cmljaA==?="
    assert headers["mcp-name"] == "held_route"


@pytest.mark.routes("stdio", "url", "stateless")
def test_headers_are_mirrored_for_a_client_on_stdio(shop):
    shop.connect().call("read_route", {"region": "us"})
    assert shop.received("tools/call")[0]["headers"]["mcp-param-region"] == "us"


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_call_that_is_not_approved_never_runs(shop, gate):
    client = shop.connect("--expires-in", "1s")
    expired = intent_in(client.call("held_write", {"a": 1}))
    assert "expired" in text_of(client.result(expired))
    client = shop.connect()
    rejected = intent_in(client.call("held_write", {"a": 2}))
    gate.ask(f"/v1/intents/{rejected}/reject", {"reason": "wrong customer"})
    assert "wrong customer" in text_of(client.result(rejected))
    changed = intent_in(client.call("held_write", {"a": 4}))
    gate.ask(f"/v1/intents/{changed}/reject", {"reason": "use 5", "request_changes": True})
    told = text_of(client.result(changed))
    assert "requested changes" in told and "use 5" in told and "Make a new call" in told
    not_arguments = intent_in(client.call("held_write", {"a": 3}))
    gate.approve(not_arguments, payload=[1])
    assert "changed nothing" in text_of(client.result(not_arguments))
    assert shop.calls() == []


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_frozen_call_waits_for_the_end_of_the_freeze(shop, gate):
    client = shop.connect()
    intent = intent_in(client.call("held_write"))
    body = {"scope": "resource", "match": f"mcp.{shop.name}.*", "reason": "incident"}
    freeze = gate.ask("/v1/freezes", body, key=gate.admin_key, method="PUT")
    gate.approve(intent)
    assert "not started (frozen)" in text_of(client.result(intent, wait=0))
    assert shop.calls() == []
    gate.ask(f"/v1/freezes/{freeze['id']}/unfreeze", {}, key=gate.admin_key)
    assert text_of(client.result(intent)) == "did {}"


@pytest.mark.routes("child", "handshake")
def test_the_result_tool_is_listed_once_and_can_be_renamed(shop):
    def pages(client):
        first = client.request("tools/list")["result"]
        assert first["tools"][0]["x-new"] == 1.5
        second = client.request("tools/list", cursor=first["nextCursor"])["result"]
        return [[tool["name"] for tool in page["tools"]] for page in (first, second)]

    assert pages(shop.connect()) == [["write", "gate_result"], ["held_route", "read_route"]]
    renamed = shop.connect("--result-tool", "later")
    assert pages(renamed) == [["write", "later"], ["gate_result", "held_route", "read_route"]]
    assert text_of(renamed.call("gate_result")) == "did {}"
    assert shop.outcomes() == [("succeeded", None)]
    assert "later with intent_id" in text_of(renamed.call("held_write"))


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_result_that_the_gate_cannot_store_does_not_lose_the_report(shop):
    client = shop.connect()
    for code, times, is_kept in [(0, 3, True), (97, 1_000_000, True), (97, 5_000_000, False)]:
        expected = chr(code) * times
        assert text_of(client.call("repeat", {"code": code, "times": times})) == expected
        intent = shop.intents()[-1]
        assert intent["phase"] == "succeeded"
        later = client.result(intent["id"])
        assert not later.get("isError")
        assert text_of(later) == expected if is_kept else "too large" in text_of(later)


@pytest.mark.routes("stateless")
def test_a_held_call_is_a_task_for_clients_that_know_tasks(shop, gate):
    client = shop.connect(capabilities=TASKS)
    assert client.request("server/discover")["result"]["capabilities"] == TASKS
    task = client.call("held_write", {"a": 1})
    assert (task["resultType"], task["status"]) == ("task", "working")
    assert task["taskId"] == shop.intents()[0]["id"]
    gate.approve(task["taskId"])
    assert text_of(awaited(client, task, "completed")["result"]) == 'did {"a": 1}'

    task = client.call("held_write", {"a": 2})
    assert "result" in client.request("tasks/cancel", taskId=task["taskId"])
    awaited(client, task, "cancelled")
    assert shop.outcomes() == [("succeeded", None), ("cancelled", None)]


@pytest.mark.routes("child", "handshake")
def test_a_held_call_is_a_task_where_an_older_client_asks_for_one(shop, gate):
    client = shop.connect()
    task = client.call("held_write", task={"ttl": 1000})["task"]
    gate.approve(task["taskId"])
    assert text_of(client.request("tasks/result", taskId=task["taskId"])["result"]) == "did {}"
    awaited(client, task, "completed")
    assert client.request("tasks/cancel", taskId=task["taskId"])["error"]["code"] == -32602


@pytest.mark.routes("http")
def test_a_task_of_the_server_is_reported_when_it_ends(shop, gate):
    client = shop.connect(capabilities=TASKS)
    result = client.call("job") if shop.stateless else client.call("job", task={})["task"]
    assert result["taskId"] == "job-1"
    assert shop.outcomes() == [("claimed", None)]
    client.call("read_release")
    intent = gate.reaches(shop.intents()[0]["id"], "succeeded")
    assert text_of(client.result(intent["id"])) == "job done"


@pytest.mark.routes("stateless")
def test_all_rounds_of_a_call_have_one_order_and_its_state_works_once(shop):
    client = shop.connect()
    answers = {"inputResponses": {"sure": {"action": "accept"}}, "requestState": "asked"}
    assert client.call("confirm", {"a": 1})["requestState"] == "asked"
    other = client.request("tools/call", name="confirm", arguments={"a": 2}, **answers)
    assert other["error"]["code"] == -32602
    assert text_of(client.call("confirm", {"a": 1}, **answers)) == 'did {"a": 1}'
    again = client.request("tools/call", name="confirm", arguments={"a": 1}, **answers)
    assert again["error"]["code"] == -32602
    assert shop.calls() == [("confirm", {"a": 1})] * 2
    assert shop.outcomes() == [("succeeded", None)]


@pytest.mark.routes("child", "stateless")
@pytest.mark.parametrize("capabilities", [{}, TASKS], ids=["tool", "task"])
def test_an_approved_call_can_still_ask_its_client(shop, gate, capabilities):
    client = shop.connect(capabilities=capabilities)
    held = client.call("held_confirm")
    intent, answers = intent_in(held), {"sure": {"action": "accept"}}
    gate.approve(intent)
    if capabilities:
        assert "sure" in awaited(client, held, "input_required")["inputRequests"]
        client.request("tasks/update", taskId=intent, inputResponses=answers)
        result = awaited(client, held, "completed")["result"]
    else:
        state = client.result(intent)["requestState"]
        arguments = {"intent_id": intent}
        result = client.call("gate_result", arguments, inputResponses=answers, requestState=state)
    assert text_of(result) == "did {}"
    last = shop.received("tools/call")[-1]["message"]["params"]
    assert (last["name"], last["requestState"]) == ("held_confirm", "asked")
    assert shop.outcomes() == [("succeeded", None)]


@pytest.mark.routes("http", "child", "stateless")
def test_clients_that_share_a_process_may_use_equal_ids(shop):
    client = shop.connect()
    meta = {"progressToken": "same"}
    messages = [
        client.message("tools/call", name="read_wait", arguments={"who": who}, _meta=meta)
        for who in "ab"
    ]
    streams = [client.post(message | {"id": 1}) for message in messages]
    client.call("read_release")
    for who, (progress, response) in zip("ab", streams, strict=True):
        assert progress["params"]["progressToken"] == "same"
        assert (response["id"], text_of(response["result"])) == (1, f'did {{"who": "{who}"}}')


def test_forty_calls_are_decided_as_through_curl(processes):
    first, second = Gate(processes, parity.POLICIES), Gate(processes, parity.POLICIES)
    shop = Shop(processes, first, "stdio-child-handshake")
    shop.name = parity.SERVER
    client = shop.connect()

    def send(call):
        return json.dumps(client.call(call.tool, call.arguments))

    ours = parity.observe(first.endpoints[0], first.agent_key, send)
    parity.assert_equal(ours, parity.through_curl(second.endpoints[0], second.agent_key))
    allowed = [call for call in parity.CALLS if call.status == "approved"]
    assert shop.calls() == [(call.tool, call.arguments) for call in allowed]


def awaited(client, task, status):
    def polled():
        now = client.request("tasks/get", taskId=task["taskId"])["result"]
        return now["status"] == status and now

    return until(polled, f"the task to be {status}")
