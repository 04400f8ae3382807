"""Input that must not reach the server, and secrets that must not leave the proxy."""

import json
import subprocess

import pytest
from clients import intent_in, text_of
from conftest import Shop
from processes import DEADLINE, QGATE, python_server, send

WRITE = '{"jsonrpc":"2.0","id":9,"method":"tools/call","params":{"name":"write","arguments":{}}}'


@pytest.mark.routes("child", "handshake")
def test_ambiguous_messages_are_refused(shop):
    client = shop.connect()
    for text in [
        f"[{WRITE}]",
        WRITE.replace('"id":9,', ""),
        WRITE.replace('"method"', '"method":"ping","method"'),
        WRITE.replace('"method"', '"method":"ping","Method"'),
        WRITE.replace("tools/call", "Tools/Call"),
        WRITE.replace('"name"', '"name":"read_stock","name"'),
        WRITE.replace('"name"', '"name":"read_stock","Name"'),
        WRITE.replace('"write"', '"read_\\u0000"'),
        WRITE.replace("{}", '{"a":"' + "a" * 17_000_000 + '"}'),
        '{"method":"ping","params":{"id":1,"a":"' + "a" * 17_000_000 + '"},"id":9}',
        WRITE.replace("{}", '{"a":NaN}'),
    ]:
        refusal = client.response(client.post(text.encode()))
        assert "error" in refusal and refusal["id"] == (9 if '"id"' in text else None), text[:200]
    twice = client.response(client.post(WRITE.replace("{}", '{"a":1,"a":2}').encode()))
    assert "Nothing was done" in text_of(twice["result"])
    assert (shop.calls(), shop.intents()) == ([], [])


@pytest.mark.routes("child", "handshake")
def test_each_request_of_a_batch_is_refused(shop):
    answers = shop.connect().post(f"[{WRITE},{WRITE.replace('9', '10')}]".encode())
    refusals = next(answers) if shop.front == "http" else [next(answers), next(answers)]
    assert [refusal["id"] for refusal in refusals] == [9, 10]


@pytest.mark.routes("http", "child", "handshake")
def test_a_call_between_line_breaks_stays_part_of_its_message(shop):
    client = shop.connect()
    outer = '{"jsonrpc":"2.0","id":"x","method":"ping","params":{"n":1.50,"a":\r' + WRITE + "\n}}"
    assert client.response(client.post(outer.encode()))["result"] == {}
    assert shop.received("ping")[0]["line"] == outer.replace("\r", " ").replace("\n", " ")
    assert shop.calls() == []


@pytest.mark.routes("http", "url", "stateless")
def test_headers_must_agree_with_the_body(shop):
    client = shop.connect()
    for name, headers in [
        ("read_stock", {"Mcp-Name": "write"}),
        ("write", {"Mcp-Name": "read_stock"}),
        ("write", {"Mcp-Method": "tools/list"}),
        ("write", {"MCP-Protocol-Version": "2025-11-25"}),
    ]:
        message = client.message("tools/call", name=name, arguments={})
        assert client.response(client.post(message, headers))["error"]["code"] == -32020
        assert client.status == 400
    assert (shop.calls(), shop.intents()) == ([], [])


@pytest.mark.routes("stdio", "child", "handshake")
def test_only_what_was_judged_is_sent_under_any_name(shop, gate):
    client = shop.connect()
    client.call("READ_stock", {"a": 1}, extra={"b": 2})
    assert "extra" not in shop.received("tools/call")[0]["message"]["params"]
    intent = intent_in(client.call("held_a b/é*"))
    assert gate.intent(intent)["resource"] == f"mcp.{shop.name}.held_a%20b%2F%C3%A9%2A"
    gate.approve(intent)
    client.result(intent)
    assert shop.calls() == [("READ_stock", {"a": 1}), ("held_a b/é*", {})]
    assert shop.outcomes() == [("succeeded", None)] * 2


@pytest.mark.routes("stdio", "child", "stateless")
def test_calls_of_another_server_are_neither_read_nor_cancelled(shop, processes, gate, route):
    client = shop.connect()
    client.call("write", {"a": "secret"})
    client.call("held_write")
    other = Shop(processes, gate, route)
    other.name = shop.name[:-1]
    client = other.connect()
    for intent in [*(row["id"] for row in shop.intents()), "int_0000000000000001"]:
        assert "No call of this server" in text_of(client.result(intent))
        for method in ["tasks/get", "tasks/cancel"]:
            assert client.request(method, taskId=intent)["error"]["code"] == -32602
    assert "No call of this server" in text_of(client.result("../agents"))
    assert shop.outcomes() == [("succeeded", None), ("held", None)]


@pytest.mark.routes("stdio", "child", "handshake")
def test_an_intent_that_other_rules_may_have_judged_is_not_carried_out(shop, gate):
    client = shop.connect()
    body = {"resource": f"mcp.{shop.name}.write", "trigger": "write", "payload": {}}
    for other in [{"trigger": "read"}, {"metadata": {"environment": "test"}}]:
        intent = gate.ask("/v1/intents", body | other, key=gate.agent_key)["intentId"]
        assert "No call of this server" in text_of(client.result(intent))
    assert shop.calls() == []


@pytest.mark.routes("http", "child", "handshake")
def test_the_child_inherits_no_key(shop, gate):
    env = {"QGATE_REVIEWER_KEY": gate.reviewer_key, "TOKEN": "s3cret", "OWN": "kept"}
    client = shop.connect(
        "--token-env", "TOKEN", env=env, headers={"Authorization": "Bearer s3cret"}
    )
    seen = text_of(client.call("read_environment"))
    assert json.loads(seen)["OWN"] == "kept"
    assert "gate_sk_" not in seen and "s3cret" not in seen


@pytest.mark.routes("http", "url", "handshake")
def test_the_server_gets_its_own_credentials_and_not_the_clients(shop):
    headers = {"Authorization": "Bearer client", "Cookie": "client", "X-Api-Key": "client"}
    shop.connect(headers=headers).call("write", {"n": 1})
    options = ["--upstream-token-env", "TOKEN", "--upstream-header-env", "X-Api-Key=KEY"]
    shop.connect(*options, env={"TOKEN": "t", "KEY": "k"}, headers=headers).call("write", {"n": 2})
    bare, own = (one["headers"] for one in shop.received("tools/call"))
    assert not {"authorization", "cookie", "x-api-key"} & set(bare)
    assert (own["authorization"], own["x-api-key"]) == ("Bearer t", "k")
    assert "Bearer client" not in shop.journal.read_text()


@pytest.mark.routes("http", "url", "handshake")
def test_web_pages_and_callers_without_the_token_are_refused(shop):
    def status(client, headers):
        response = send(client.process.url, WRITE.encode(), headers)
        assert response.status == 200 or json.load(response)["id"] == 9
        return response.status

    client = shop.connect()
    assert status(client, {"Origin": "https://page.example"}) == 403
    assert status(client, {"Origin": "null"}) == 403
    assert status(client, {"Host": "page.example:4010"}) == 403
    assert status(client, {"Content-Type": "text/plain"}) == 415
    token = {"Authorization": "Bearer s3cret"}
    client = shop.connect("--token-env", "TOKEN", env={"TOKEN": "s3cret"}, headers=token)
    assert status(client, {}) == status(client, {"Authorization": "Bearer s3cre"}) == 401
    assert shop.intents() == []
    assert status(client, token | {"Host": "proxy.example"}) == 200


def test_an_unsafe_or_incomplete_start_is_refused(gate):
    for options, env, said in [
        (["--listen", "0.0.0.0:0", "--", "true"], {}, "--token-env"),
        (["--listen", "127.0.0.1:0", "--token-env", "UNSET", "--", "true"], {}, "UNSET is not set"),
        (["--", "true"], {"QGATE_API_KEY": ""}, "set QGATE_API_KEY"),
        (["--", "./no-such-server"], {}, "cannot start"),
    ]:
        command = [QGATE, "mcp", "--name", "x", *options]
        ended = subprocess.run(
            command,
            env=gate.env() | env,
            input="",
            capture_output=True,
            text=True,
            timeout=DEADLINE,
        )
        assert ended.returncode in (1, 2) and said in ended.stderr and not ended.stdout


@pytest.mark.routes("stdio", "child", "stateless")
def test_an_https_server_needs_a_trusted_certificate(shop, processes, tmp_path):
    def certificate(name):
        files = tmp_path / f"{name}.pem", tmp_path / f"{name}.key"
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=x"
        command += " -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
        subprocess.run([*command.split(), "-out", files[0], "-keyout", files[1]], check=True)
        return files

    own, other = certificate("own"), certificate("other")
    server = processes.listening(python_server("shop", shop.journal, "http", *own))
    shop.server = ["--upstream", server.url]
    refused = shop.connect(env={"SSL_CERT_FILE": str(other[0])}).call("write")
    assert "Nothing was done" in text_of(refused) and "certificate" in text_of(refused)
    assert text_of(shop.connect(env={"SSL_CERT_FILE": str(own[0])}).call("write")) == "did {}"
    assert shop.outcomes() == [("failed", "none"), ("succeeded", None)]
