"""A client's roots are part of the place of its calls."""

import json
from typing import Any

import pytest
from clients import HttpClient, intent_in, text_of
from processes import Gate, kill, until

STAGING, PRODUCTION = ["file:///staging"], ["file:///production"]
CHANGED = "notifications/roots/list_changed"


def roots_in(result: dict[str, Any]) -> list[str]:
    return [root["uri"] for root in json.loads(result["content"][0]["text"])["roots"]]


@pytest.mark.routes("child")
def test_equal_calls_in_other_roots_are_other_calls(shop: Any, gate: Gate) -> None:
    first = shop.connect(roots=STAGING)
    others = [shop.beside(first, roots=roots) for roots in (PRODUCTION, None, STAGING)]
    intents = [intent_in(client.call("held_write")) for client in (first, *others)]
    assert len(set(intents)) == 3 and intents[0] == intents[3]
    recorded = [gate.intent(intent)["metadata"].get("mcp_roots") for intent in intents[:3]]
    assert recorded == [STAGING, PRODUCTION, None]
    gate.approve(intents[1])
    assert text_of(others[0].result(intents[1])) == "did {}", "it waits for none in other roots"


@pytest.mark.routes("handshake")
def test_an_approved_call_waits_for_a_session_with_its_roots(shop: Any, gate: Gate) -> None:
    first = shop.connect(roots=STAGING)
    intent = intent_in(first.call("held_write"))
    kill(first.process)
    gate.approve(intent)
    client = shop.connect(roots=PRODUCTION)
    assert "made for other roots" in text_of(client.result(intent, wait=0))
    if shop.front == "stdio":
        until(lambda: "cannot start yet" in client.process.log.read_text(), "the takeover")
    assert shop.calls() == []
    client.roots = STAGING
    client.notify(CHANGED)
    assert text_of(client.result(intent)) == "did {}"


@pytest.mark.routes("stdio", "child", "handshake")
def test_roots_that_change_unannounced_do_not_reach_a_running_call(shop: Any) -> None:
    client = shop.connect(roots=STAGING)
    assert roots_in(client.call("where")) == STAGING
    client.roots = PRODUCTION
    assert text_of(client.call("where")) == "null"
    until(lambda: shop.received(CHANGED), "the server to be told of the change")
    assert roots_in(client.call("where")) == PRODUCTION


@pytest.mark.routes("http", "url", "handshake")
def test_a_session_keeps_its_calls_when_the_proxy_restarts(shop: Any) -> None:
    client: HttpClient = shop.connect(roots=STAGING)
    intent = intent_in(client.call("held_write"))
    kill(client.process)
    client.process = shop.connect().process
    assert intent_in(client.call("held_write")) == intent


@pytest.mark.routes("http", "stateless")
def test_without_sessions_the_server_is_told_the_approved_roots(shop: Any, gate: Gate) -> None:
    staging = shop.connect(roots=STAGING)
    production = shop.beside(staging, roots=PRODUCTION)
    intent = intent_in(staging.call("held_where"))
    gate.approve(intent)
    assert roots_in(production.result(intent)) == STAGING

    intent = intent_in(staging.call("held_where_confirm"))
    gate.approve(intent)
    state = production.result(intent)["requestState"]

    def answer(client: HttpClient) -> Any:
        answers = {"where": client.listed_roots(), "sure": {"action": "accept"}}
        params = {"inputResponses": answers, "requestState": state}
        arguments = {"intent_id": intent}
        return client.request("tools/call", name="gate_result", arguments=arguments, **params)

    assert "other roots" in answer(production)["error"]["message"]
    assert roots_in(answer(staging)["result"]) == STAGING


@pytest.mark.routes("stdio", "child", "stateless")
def test_an_allowed_call_has_roots_once_its_tool_has_asked_for_them(shop: Any, gate: Gate) -> None:
    client = shop.connect(roots=STAGING)
    assert [roots_in(client.call("where")) for _ in range(2)] == [STAGING] * 2
    recorded = [gate.intent(row["id"])["metadata"].get("mcp_roots") for row in shop.intents()]
    assert recorded == [None, STAGING]


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_doubt_stops_the_equal_calls_that_may_be_in_its_roots(shop: Any) -> None:
    doubt = intent_in(shop.connect(roots=STAGING).call("crash"))
    for roots in (STAGING, None):
        assert intent_in(shop.connect(roots=roots, name="another").call("crash")) == doubt
    assert intent_in(shop.connect(roots=PRODUCTION).call("crash")) != doubt
