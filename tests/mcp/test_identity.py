"""Which calls are the same call: across proxies, restarts and upgrades."""

import json

import pytest
from clients import intent_in, text_of
from processes import kill


def hold(client, **arguments):
    return intent_in(client.call("held_write", arguments))


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_call_belongs_to_its_command_and_environment(shop, gate):
    staging = {"DATABASE": "staging", "TERM_SESSION_ID": "1"}
    first = shop.connect(env=staging)
    intent = hold(first)
    assert "staging" not in json.dumps(gate.intent(intent))
    kill(first.process)

    production = shop.connect(env={"DATABASE": "production"})
    assert "only such a proxy runs it" in text_of(production.result(intent, wait=0))
    own = hold(production)
    server, shop.server = shop.server, ["--", "env", *shop.server[1:]]
    other = shop.connect(env=staging)
    assert len({intent, own, hold(other)}) == 3
    gate.approve(intent)
    assert "No call of this server" in text_of(other.result(intent))
    gate.ask(f"/v1/intents/{own}/approve", {"repeat": True})
    production.result(own)
    assert gate.intent(intent)["phase"] == "allowed"

    shop.server = server
    assert text_of(shop.connect(env=staging | {"TERM_SESSION_ID": "2"}).result(intent)) == "did {}"
    assert len(shop.calls()) == 2


@pytest.mark.routes("stdio", "url", "handshake")
def test_a_call_belongs_to_its_credentials_unless_a_scope_is_named(shop):
    def held(token, *options):
        return hold(shop.connect("--upstream-token-env", "TOKEN", *options, env={"TOKEN": token}))

    assert held("ann") == held("ann") != held("bob")
    assert held("old", "--scope", "a") == held("new", "--scope", "a") != held("new", "--scope", "b")


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_doubt_outlasts_a_change_of_the_environment(shop):
    doubt = intent_in(shop.connect(env={"RUN": "1"}).call("crash"))
    assert f"{doubt} is in doubt" in text_of(shop.connect(env={"RUN": "2"}).call("crash"))
    assert len(shop.calls()) == 1


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_reworded_label_is_the_same_call(shop, gate):
    client = shop.connect("--label", "why")
    intent = hold(client, a=1, why="first")
    assert hold(client, why="second", a=1) == intent != hold(client, a=2, why="first")
    gate.approve(intent)
    client.result(intent)
    assert shop.calls() == [("held_write", {"a": 1, "why": "first"})]


@pytest.mark.routes("stdio", "child", "handshake")
def test_calls_of_the_released_proxy_are_recognised(shop, gate, released):
    old = shop.connect(qgate=released)
    asked, repeated = hold(old, a=2), hold(old, a=1)
    doubt = intent_in(old.call("crash"))
    kill(old.process)
    client = shop.connect()
    assert f"{doubt} is in doubt" in text_of(client.call("crash"))
    gate.approve(asked)
    assert text_of(client.result(asked)) == 'did {"a": 2}'
    assert hold(client, a=1) == repeated
    gate.approve(repeated, payload={"a": 3})
    gate.reaches(repeated, "succeeded")
    assert shop.calls() == [("crash", {}), ("held_write", {"a": 2}), ("held_write", {"a": 3})]
    assert len(shop.intents()) == 3
