"""What the server does and what agents are told, with LiteLLM in front of the proxy."""

import re
from pathlib import Path

import pytest
from agent import Agent, Answer, connect
from deployment import Deployment
from guide import PAGE, shows
from mcp import MCPError
from processes import kill, send


def assert_replayed(repeat: Answer, intent: str, amount: int) -> None:
    """The shop's output schema has no room for a note, so a replay is marked as an error."""
    assert (repeat.is_error, repeat.structured) == (True, None)
    assert repeat.text.startswith("The write was made, so do not repeat it.")
    assert "The tool was not called again" in repeat.text
    assert repeat.text.endswith(f'{{"refunded":{amount}}}')
    assert repeat.intent == {"id": intent, "phase": "succeeded", "replayed": True}


def test_guide_names_the_tested_version() -> None:
    pins = Path(__file__).with_name("litellm.txt").read_text()
    [version] = re.findall(r"^litellm==(\S+)", pins, re.M)
    assert f"'litellm[proxy]=={version}'" in PAGE


def test_tools_are_listed_with_the_result_tool(agent: Agent) -> None:
    assert agent.tools() == ["shop-list_refunds", "shop-refund", "shop-gate_result"]


def test_proxy_refuses_the_key_of_an_agent(shop: Deployment) -> None:
    ping = {"jsonrpc": "2.0", "id": 1, "method": "ping"}
    headers = {"Authorization": f"Bearer {shop.key}"}
    assert send("http://127.0.0.1:4010/mcp", ping, headers).status == 401


def test_allowed_call_returns_progress_and_result(shop: Deployment, agent: Agent) -> None:
    steps: list[float] = []

    async def note(progress: float, total: float | None, message: str | None) -> None:
        steps.append(progress)

    answer = agent.refund("order-allowed", progress_callback=note)
    assert (answer.is_error, answer.structured, steps) == (False, {"refunded": 50}, [1])
    assert answer.intent["id"] == shop.wait_for("order-allowed", "succeeded")
    assert shop.refunded("order-allowed") == [50]
    listed = agent.call("shop-list_refunds", {})
    assert "order-allowed 50" in listed.text
    assert not listed.intent


def test_blocked_call_writes_nothing(shop: Deployment, agent: Agent) -> None:
    answer = agent.refund("order-blocked", 5000)
    assert answer.is_error
    assert f"Blocked by policy as {shop.wait_for('order-blocked', 'blocked')}" in answer.text
    assert shop.refunded("order-blocked") == []


def test_held_call_runs_once_after_approval(shop: Deployment, agent: Agent) -> None:
    held = agent.refund("order-held", 500)
    intent = shop.wait_for("order-held", "held")
    assert held.is_error
    assert shows("Held for", held.text), held.text
    assert intent in held.text
    assert agent.refund("order-held", 500).intent == {"id": intent, "phase": "held"}
    assert shop.refunded("order-held") == []

    shop.review("qgate intent approve", intent)
    shop.wait_for("order-held", "succeeded")
    assert_replayed(agent.refund("order-held", 500), intent, 500)
    # The proxy's messages name this tool without LiteLLM's prefix.
    for tool in "shop-gate_result", "gate_result":
        assert agent.call(tool, {"intent_id": intent}).structured == {"refunded": 500}, tool
    assert shop.refunded("order-held") == [500]


def test_callers_share_a_held_call_that_outlives_their_sessions(shop: Deployment) -> None:
    with connect(shop.key) as first, connect(shop.key) as second:
        intent = first.refund("order-shared", 500).intent["id"]
        assert second.refund("order-shared", 500).intent["id"] == intent
    shop.review("qgate intent approve", intent)
    shop.wait_for("order-shared", "succeeded")
    with connect(shop.key) as third:
        assert third.call("shop-gate_result", {"intent_id": intent}).structured == {"refunded": 500}
    assert shop.refunded("order-shared") == [500]


def test_call_that_times_out_is_in_doubt_until_resolved(shop: Deployment, agent: Agent) -> None:
    with shop.slow_server():
        answer = agent.refund("order-slow")
        assert (answer.is_error, answer.text) == (True, "Error: timeout")
        intent = shop.wait_for("order-slow", "in_doubt")
    repeat = agent.refund("order-slow")
    assert repeat.is_error
    assert shows("is in doubt", repeat.text), repeat.text

    shop.review("qgate intent resolve", intent)
    shop.wait_for("order-slow", "succeeded")
    # The first repeat gets the resolved outcome, so the second is a new intent.
    agent.refund("order-slow")
    assert f"Refused as a duplicate of {intent}" in agent.refund("order-slow").text
    assert shop.refunded("order-slow") == [50]


def test_agent_is_told_that_a_resolved_call_succeeded(shop: Deployment, agent: Agent) -> None:
    with shop.slow_server():
        with pytest.raises(MCPError, match="timed out"):
            agent.refund("order-cancelled", read_timeout_seconds=10)
        intent = shop.wait_for("order-cancelled", "in_doubt")
    shop.review("qgate intent resolve", intent)
    assert f"The call was carried out as {intent}" in agent.refund("order-cancelled").text


def test_dedup_rule_refuses_the_repeat_of_a_killed_agent(shop: Deployment) -> None:
    with shop.slow_server():
        kill(shop.start_agent("order-crash"))
    intent = shop.wait_for("order-crash", "succeeded")
    with connect(shop.key) as agent:
        repeat = agent.refund("order-crash")
    assert f"Refused as a duplicate of {intent}" in repeat.text
    assert shop.refunded("order-crash") == [50]


def test_running_and_held_calls_survive_a_restart_of_the_gateway(shop: Deployment) -> None:
    with connect(shop.key) as agent:
        held = agent.refund("order-waiting", 500).intent["id"]
    with shop.slow_server():
        interrupted = shop.start_agent("order-running")
        shop.kill_gateway()
        kill(interrupted)
    try:
        running = shop.wait_for("order-running", "succeeded")
        shop.review("qgate intent approve", held)
        shop.wait_for("order-waiting", "succeeded")
    finally:
        shop.start_gateway()

    with connect(shop.key) as agent:
        for order, amount, intent in ("order-running", 50, running), ("order-waiting", 500, held):
            assert_replayed(agent.refund(order, amount), intent, amount)
            assert shop.refunded(order) == [amount]
