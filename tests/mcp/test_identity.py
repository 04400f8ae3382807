"""Which calls are the same call: across proxies, restarts and upgrades."""

import json
import shutil
from pathlib import Path
from typing import Any

import pytest
from clients import intent_in, text_of
from processes import Gate, Processes, kill
from test_hook import Hook, denial

without_roots = pytest.mark.parametrize("release", ["a23f655", "ed34ae8"])


def hold(client, **arguments):
    return intent_in(client.call("held_write", arguments))


def assert_continued(shop, asked, repeated, doubt):
    """A new proxy takes over the held calls with `a=2` and `a=1`, and a crash that is in doubt."""
    client, gate = shop.connect(), shop.gate
    assert f"{doubt} is in doubt" in text_of(client.call("crash"))
    gate.approve(asked)
    assert text_of(client.result(asked)) == 'did {"a": 2}'
    assert hold(client, a=1) == repeated
    gate.approve(repeated, payload={"a": 3})
    gate.reaches(repeated, "succeeded")


def submitter_like(release, shop):
    """Submits calls as the proxy of this release did, which recorded no client and no roots."""
    gate, members = shop.gate, {"trigger": "write", "join": True}
    if release == "ed34ae8":
        # Its digests of the server are those of today.
        probe = shop.connect()
        intent = hold(probe, is_probe=True)
        kill(probe.process)
        metadata = gate.intent(intent)["metadata"]
        keys = ("mcp_place", "mcp_server", "mcp_setup")
        members["metadata"] = {key: metadata[key] for key in keys}
        gate.ask(f"/v1/intents/{intent}/cancel", {}, key=gate.agent_key)

    def submit(tool, **arguments):
        body = {"resource": f"mcp.{shop.name}.{tool}", "payload": arguments, **members}
        return gate.ask("/v1/intents", body, key=gate.agent_key)["intentId"]

    return submit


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
    assert_continued(shop, asked, repeated, doubt)
    assert shop.calls() == [("crash", {}), ("held_write", {"a": 2}), ("held_write", {"a": 3})]
    assert len(shop.intents()) == 3


@pytest.mark.routes("stdio", "child", "handshake")
@without_roots
def test_stored_calls_without_roots_are_recognised(shop, gate, release):
    submit = submitter_like(release, shop)
    asked, repeated, doubt = submit("held_write", a=2), submit("held_write", a=1), submit("crash")
    order = gate.ask(f"/v1/intents/{doubt}/execute", {}, key=gate.agent_key)
    path = f"/v1/executions/{order['execution_id']}/report"
    gate.ask(path, {"status": "in_doubt"}, key=order["execution_token"])
    before = len(shop.intents())
    assert_continued(shop, asked, repeated, doubt)
    assert shop.calls() == [("held_write", {"a": 2}), ("held_write", {"a": 3})]
    assert len(shop.intents()) == before


@pytest.mark.routes("stdio", "child", "handshake")
@without_roots
def test_a_call_without_roots_runs_in_roots_only_if_it_is_repeated_there(shop, gate, release):
    intent = submitter_like(release, shop)("held_write")
    gate.approve(intent)
    production = shop.connect(roots=["file:///production"])
    assert "roots were not recorded" in text_of(production.result(intent, wait=0))
    assert shop.calls() == []
    assert intent_in(shop.connect(roots=["file:///staging"]).call("held_write")) == intent
    assert (shop.calls(), shop.outcomes()[-1]) == ([("held_write", {})], ("succeeded", None))


@pytest.mark.routes("stdio", "child", "handshake")
@pytest.mark.parametrize("has_state", [True, False], ids=["same-host", "new-host"])
def test_open_calls_outlast_a_rotation(
    shop: Any, gate: Gate, tmp_path: Path, has_state: bool
) -> None:
    keys, state = gate.rotating_keys(), {"XDG_STATE_HOME": str(tmp_path / "state")}
    old = shop.connect(env=next(keys) | state)
    approved, held = hold(old, a=1), hold(old, a=2)
    doubt = intent_in(old.call("crash"))
    kill(old.process)
    gate.approve(approved)
    if not has_state:
        shutil.rmtree(tmp_path / "state")
    env = next(keys) | state
    other = shop.connect(env=env | {"DATABASE": "other"})
    assert other.result(approved, wait=0)["isError"]
    client = shop.connect(env=env)
    if not has_state:
        assert hold(client, a=2) == held
    assert text_of(client.result(approved)) == 'did {"a": 1}'
    assert hold(client, a=2) == held != hold(other, a=2)
    assert f"{doubt} is in doubt" in text_of(client.call("crash"))
    assert shop.calls() == [("crash", {}), ("held_write", {"a": 1})]


def test_open_calls_of_the_hook_outlast_a_rotation(processes: Processes, gate: Gate) -> None:
    keys = gate.rotating_keys()
    old = Hook(processes, gate, env=next(keys))
    intent = intent_in(denial(old.before("held_write", {})))
    old.before("Write", {"a": 1})
    old.event("PostToolUse", tool_response={})
    ended = old.use
    old.before("Write", {"a": 2})
    hook = Hook(processes, gate, prefix=old.prefix, env=next(keys))
    assert "Do not repeat" in denial(hook.before("Write", {"a": 1}, use=ended))
    assert "being carried out" in denial(hook.before("Write", {"a": 2}))
    assert intent in denial(hook.before("held_write", {}))
    gate.approve(intent)
    assert "updatedInput" in hook.before("held_write", {})
    assert len(hook.outcomes()) == 3
