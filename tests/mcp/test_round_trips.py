"""An allowed call takes a submit that claims, and a report: through the proxy and the hook."""

import re

import pytest
from clients import text_of
from test_hook import Hook

SUBMIT, REPORT = "POST /v1/intents", "POST /v1/executions/*/report"


def routes_about(relay, intents):
    """The requests so far, without ids. All tests share an agent, so a proxy also reads the
    intents that other tests left open, whenever they change; those reads are left out."""
    own = {intent["id"] for intent in intents}
    about_own = (route for route in relay.routes if own.issuperset(re.findall(r"int_\w+", route)))
    return [re.sub(r"(int|exe)_\w+", "*", route) for route in about_own]


@pytest.mark.routes("stdio", "child", "handshake")
def test_an_allowed_call_takes_two_requests_and_two_log_entries(shop, processes, gate, relay):
    hook = Hook(processes, gate, env=relay.env)
    assert hook.before("Write", {"a": 1})["updatedInput"] == {"a": 1}
    hook.event("PostToolUse", tool_response={})
    lasting = f"{SUBMIT}?key_lifetime={30 * 86400}s"
    assert routes_about(relay, gate.intents(hook.prefix)) == [lasting, REPORT]

    client = shop.connect(env=relay.env)
    # A proxy lists the open calls once, before its first one.
    client.call("write", {"a": 0})
    relay.routes.clear()
    assert text_of(client.call("write", {"a": 1})) == 'did {"a": 1}'
    assert routes_about(relay, shop.intents()) == [SUBMIT, REPORT]
    for intent in [*gate.intents(hook.prefix), *shop.intents()]:
        entries = gate.ask(f"/v1/audit/entries?intent={intent['id']}")["entries"]
        assert len({entry["index"] for entry in entries}) == 2


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_repeat_gets_the_order_of_a_submit_whose_answer_was_unusable(shop, relay):
    client, relay.garbles = shop.connect(env=relay.env), True
    assert "Nothing was done" in text_of(client.call("write", {"a": 1}))
    assert (shop.calls(), shop.outcomes()) == ([], [("claimed", None)])
    relay.garbles = False
    assert text_of(client.call("write", {"a": 1})) == 'did {"a": 1}'
    assert shop.outcomes() == [("succeeded", None)]
