"""Gates, servers and proxies that fail: never a call without an order, never a second one."""

import json
import os
import select
import signal
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from clients import intent_in, text_of
from conftest import Shop
from processes import DEADLINE, Gate, kill, send, until

# With it the server says that a call has begun.
PROGRESS = {"progressToken": 1}


@pytest.mark.routes("stdio", "child", "handshake")
def test_an_error_may_have_changed_something_unless_the_tool_is_atomic(shop):
    for _ in range(2):
        failed = shop.connect().call("fail")
        assert failed["isError"] and "disk full\nThe call int_" in text_of(failed)
        assert "may have changed something" in text_of(failed)
    assert text_of(shop.connect("--atomic", "fail").call("fail", {"a": 1})) == "disk full"
    assert shop.outcomes() == [("failed", "unknown"), ("failed", "unknown"), ("failed", "none")]


@pytest.mark.routes("handshake")
def test_a_server_that_dies_during_a_call_leaves_it_in_doubt(shop):
    assert "in doubt" in text_of(shop.connect().call("crash"))
    assert "until a reviewer has resolved it" in text_of(shop.connect().call("crash"))
    assert shop.outcomes() == [("in_doubt", None)]
    assert len(shop.calls()) == 1


@pytest.mark.routes("http", "url", "stateless")
def test_a_server_that_is_down_is_not_a_doubt_and_uses_up_no_approval(shop, gate):
    client = shop.connect()
    intent = intent_in(client.call("held_write"))
    kill(shop.upstream)
    assert "Nothing was done" in text_of(client.call("write"))
    gate.approve(intent)
    until(lambda: "cannot start yet" in client.process.log.read_text(), "an attempt")
    assert shop.outcomes() == [("allowed", None), ("failed", "none")]


def test_proxies_that_start_later_or_die_call_once(processes, gate):
    """In one test, since each part waits five seconds."""
    routes = ["stdio-child-handshake", "http-child-handshake", "http-url-stateless"]
    shops = [Shop(processes, gate, route) for route in routes]
    held = []
    for shop in shops:
        client = shop.connect("--lease", "5s")
        held.append([intent_in(client.call("held_write", {"n": n})) for n in range(2)])
        stream = client.post(
            client.message("tools/call", name="wait", arguments={}, _meta=PROGRESS)
        )
        next(stream)
        kill(client.process)
        gate.approve(held[-1][0])
    # Its caller may have been told that the gate did not answer.
    body = {"resource": f"mcp.{shops[0].name}.write", "trigger": "write", "payload": {}}
    unasked = gate.ask("/v1/intents", body, key=gate.agent_key)["intentId"]
    clients = [[shop.connect() for _ in range(2)] for shop in shops]
    for _, second in held:
        gate.approve(second)

    for shop, intents, (client, _) in zip(shops, held, clients, strict=True):
        for intent in intents:
            gate.reaches(intent, "succeeded")
        interrupted = gate.reaches(shop.intents()[2]["id"], "in_doubt")["id"]
        assert f"{interrupted} is in doubt" in text_of(client.call("wait"))
        expected = [("held_write", {"n": 0}), ("held_write", {"n": 1}), ("wait", {})]
        assert sorted(shop.calls(), key=json.dumps) == expected
    assert gate.intent(unasked)["phase"] == "allowed"


@pytest.mark.routes("http", "child", "stateless")
def test_a_call_outlives_its_lease_and_its_client(shop, gate):
    client = shop.connect("--lease", "5s")
    message = client.message("tools/call", name="wait", arguments={}, _meta=PROGRESS)
    headers = {"MCP-Protocol-Version": "2026-07-28", "Mcp-Method": "tools/call", "Mcp-Name": "wait"}
    send(client.process.url, message, headers).close()
    intent = gate.intent(shop.intents()[0]["id"])

    def lease():
        return gate.ask(f"/v1/executions/{intent['execution_id']}")["lease_expires_at"]

    first = lease()
    until(lambda: lease() > first, "a heartbeat")
    client.call("read_release")
    gate.reaches(intent["id"], "succeeded")


@pytest.mark.routes("handshake")
def test_a_cancelled_call_is_cancelled_at_the_server_and_in_doubt(shop, gate):
    client = shop.connect()
    message = client.message("tools/call", name="wait", arguments={}, _meta=PROGRESS)
    next(client.post(message))
    client.notify("notifications/cancelled", requestId=message["id"])
    gate.reaches(shop.intents()[0]["id"], "in_doubt")
    (cancelled,) = until(lambda: shop.received("notifications/cancelled"), "the cancellation")
    sent = shop.received("tools/call")[0]["message"]
    assert cancelled["message"]["params"]["requestId"] == sent["id"]


@pytest.mark.routes("http", "handshake")
def test_a_late_answer_settles_a_doubt_and_answers_the_repeat(shop, gate):
    client = shop.connect()
    for tool in ["wait_fail", "wait"]:
        message = client.message("tools/call", name=tool, arguments={}, _meta=PROGRESS)
        next(client.post(message))
        client.notify("notifications/cancelled", requestId=message["id"])
        intent = gate.reaches(shop.intents()[-1]["id"], "in_doubt")["id"]
    client.call("read_release")
    until(lambda: shop.outcomes() == [("failed", "unknown"), ("succeeded", None)], "late answers")
    replayed = client.call("wait")
    assert f"did {{}}\nThis is the recorded result of the equal call {intent}" in text_of(replayed)
    assert replayed["_meta"]["quorum-gate/intent"]["replayed"]
    assert text_of(client.call("wait")) == "did {}"
    assert [name for name, _ in shop.calls()].count("wait") == 2


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_doubt_that_the_gate_settles_by_itself_is_not_told(shop, gate):
    statuses = [200, 500]

    class Target(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(statuses.pop())
            self.end_headers()

    with ThreadingHTTPServer(("127.0.0.1", 0), Target) as target:
        threading.Thread(target=target.serve_forever, args=(0.02,), daemon=True).start()
        request = {"method": "POST", "url": f"http://127.0.0.1:{target.server_port}", "body": "{}"}
        document = {"kind": "http", "request": request, "idempotency": "header"}
        body = {"destinations": {f"mcp.{shop.name}.write": json.dumps(document)}}
        gate.ask("/v1/destinations", body, key=gate.admin_key, method="PUT")
        assert "was carried out" in text_of(shop.connect().call("write"))
        target.shutdown()
    assert (statuses, shop.calls()) == ([], [])


@pytest.mark.routes("stdio", "child", "handshake")
def test_the_servers_process_group_ends_with_the_proxy(shop, tmp_path):
    server, clients, pipes = shop.server[1:], [], []
    for name in ["closed", "killed"]:
        os.mkfifo(tmp_path / name)
        pipes.append(os.open(tmp_path / name, os.O_RDONLY | os.O_NONBLOCK))
        # The pipe ends when the server and its helper, which ignores SIGTERM, are both gone.
        script = f'exec 3>"$0"; trap "" TERM; sleep {2 * DEADLINE} >/dev/null & exec "$@"'
        shop.server = ["--", "sh", "-c", script, str(tmp_path / name), *server]
        clients.append(shop.connect())
    clients[0].process.stdin.close()
    kill(clients[1].process)
    for pipe in pipes:
        assert select.select([pipe], [], [], DEADLINE)[0]
        os.close(pipe)


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_crash_is_noticed_while_a_helper_keeps_the_output_open(shop):
    shop.server = ["--", "sh", "-c", f'sleep {2 * DEADLINE} & exec "$@"', "sh", *shop.server[1:]]
    assert "in doubt" in text_of(shop.connect().call("crash"))


@pytest.mark.routes("url", "stateless")
def test_a_proxy_that_is_stopped_finishes_its_calls(shop):
    client = shop.connect()
    stream = client.post(client.message("tools/call", name="wait", arguments={}, _meta=PROGRESS))
    next(stream)
    client.process.terminate()
    release = {"id": 1, "method": "tools/call", "params": {"name": "release"}}
    send(shop.upstream.url, release).read()
    assert text_of(client.response(stream)["result"]) == "did {}"
    assert client.process.wait(DEADLINE) == 0
    assert shop.outcomes() == [("succeeded", None)]


@pytest.mark.routes("stdio", "child", "handshake")
def test_the_proxy_ends_with_its_input_and_with_its_server(shop):
    client = shop.connect()
    stream = client.post(client.message("tools/call", name="write", arguments={}))
    client.process.stdin.close()
    assert text_of(client.response(stream)["result"]) == "did {}"
    assert client.process.wait(DEADLINE) == 0
    client = shop.connect()
    assert "error" in client.request("tools/call", name="read_crash")
    assert client.process.wait(DEADLINE) == 1
    assert "the MCP server has ended" in client.process.log.read_text()


@pytest.mark.routes("stdio", "url", "handshake")
def test_a_session_that_the_server_ended_is_replaced(shop):
    client = shop.connect()
    client.call("read_forget")
    assert "result" in client.request("tools/list")
    client.call("read_forget")
    assert "404" in client.request("tools/call", name="write")["error"]["message"]
    assert text_of(client.call("write")) == "did {}"
    assert shop.outcomes() == [("failed", "none"), ("succeeded", None)]
    handshakes = [one["message"]["params"] for one in shop.received("initialize")]
    assert handshakes == [handshakes[0]] * 3


def test_without_the_gate_reads_pass_and_writes_do_not(processes):
    gate = Gate(processes)
    shop = Shop(processes, gate, "stdio-child-handshake")
    client = shop.connect()
    os.kill(gate.nodes[0]["pid"], signal.SIGKILL)
    refused = client.call("write")
    assert refused["isError"] and "Nothing was done" in text_of(refused)
    client.call("read_stock")
    assert shop.calls() == [("read_stock", {})]


ALLOWED = {"status": "approved", "phase": "allowed", "intentId": "int_0000000000000001"}


@pytest.mark.routes("stdio", "child", "handshake")
@pytest.mark.parametrize(
    "answer",
    [
        "<html>",
        "{}",
        json.dumps(ALLOWED),
        json.dumps(ALLOWED | {"execution_id": "exe_1", "run_by": "caller", "payload": {}}),
    ],
    ids=["html", "empty", "no-order", "no-token"],
)
def test_nonsense_from_the_gate_allows_nothing(shop, answer):
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(answer.encode())

        do_GET = do_POST

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        client = shop.connect(env={"QGATE_ENDPOINT": f"http://127.0.0.1:{server.server_port}"})
        assert "Nothing was done" in text_of(client.call("write"))
        server.shutdown()
    assert shop.calls() == []
