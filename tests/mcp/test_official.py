"""The official clients and servers on both sides of the proxy."""

import contextlib
import json
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from subprocess import PIPE

import pytest
from anyio.from_thread import start_blocking_portal
from clients import intent_in, text_of
from mcp import Client, StdioServerParameters
from mcp_types import ElicitResult
from processes import DEADLINE, QGATE, Gate, filesystem_server, node_file, python_server


@contextlib.contextmanager
def python_client(processes, target, env, **options):
    """Yields a function that calls a tool; `target` is a command, or a URL in a list."""
    command, *args = target
    server = StdioServerParameters(command=command, args=args, env=env) if args else command
    client = Client(server, read_timeout_seconds=DEADLINE, **options)
    with start_blocking_portal() as portal, portal.wrap_async_context_manager(client):
        portal.call(client.list_tools)

        def call(name, arguments):
            return portal.call(client.call_tool, name, arguments).model_dump(by_alias=True)

        yield call


@contextlib.contextmanager
def typescript_client(processes, target, env, version="2", sign_in=None):
    """`sign_in` turns the URL of an authorization request into the query of its callback."""
    env = env | ({"SIGN_IN": "1"} if sign_in else {})
    command = ["node", node_file("client.mjs"), version, *target]
    process = processes.start(command, env, stdin=PIPE, stdout=PIPE, text=True)
    reader = ThreadPoolExecutor(1)
    if sign_in:
        asked = json.loads(reader.submit(process.stdout.readline).result(DEADLINE))
        print(json.dumps(sign_in(asked["authorize"])), file=process.stdin, flush=True)

    def call(name=None, arguments=None, **other):
        print(json.dumps(other or {"name": name, "arguments": arguments}), file=process.stdin)
        process.stdin.flush()
        return json.loads(reader.submit(process.stdout.readline).result(DEADLINE))

    yield call
    process.stdin.close()
    assert process.wait(DEADLINE) == 0


def test_approve_on_b_kill_a_and_read_the_result_from_c(processes, tmp_path):
    gate = Gate(processes, nodes=3)
    leader = gate.ask("/v1/cluster", key=gate.admin_key)["leader_id"]
    a = next(at for at, node in enumerate(gate.nodes) if node["id"] == leader)
    b, c = (at for at in range(3) if at != a)
    data = tmp_path / "data"
    data.mkdir()

    def proxy(*options):
        options = ["--name", "files", "--read", "read_*,list_*", *options]
        return [QGATE, "mcp", *options, "--", *filesystem_server(data)]

    with contextlib.ExitStack() as stack:
        first = gate.env(a, b)
        writers = {
            "python": python_client(processes, proxy(), first),
            "typescript-2": typescript_client(processes, proxy(), first),
            "typescript-1": typescript_client(processes, proxy(), first, "1"),
        }
        intents = {}
        for name, writer in writers.items():
            call, path = stack.enter_context(writer), str(data / name)
            assert not call("write_file", {"path": path, "content": "x"}).get("isError")
            # Carried out twice, this would leave three.
            held = call("edit_file", {"path": path, "edits": [{"oldText": "x", "newText": "xx"}]})
            assert held["isError"] and "Held" in text_of(held)
            assert text_of(call("read_text_file", {"path": path})) == "x"
            intents[name] = intent_in(held)

        # One is approved while the leader lives, the others after its death.
        gate.approve(intents["python"], node=b)
        os.kill(gate.nodes[a]["pid"], signal.SIGKILL)
        gate.approve(intents["typescript-2"], node=b)
        gate.approve(intents["typescript-1"], node=b)

        other = processes.listening(proxy("--listen", "127.0.0.1:0"), gate.env(c))
        for reader in (python_client, typescript_client):
            call = stack.enter_context(reader(processes, [other.url], {}))
            for name, intent in intents.items():
                result = call("gate_result", {"intent_id": intent, "wait_seconds": 45})
                assert not result.get("isError") and "+xx" in result["structuredContent"]["content"]
                assert (data / name).read_text() == "xx"


def test_the_typescript_client_follows_a_held_call_as_a_task(processes, gate, conformance_child):
    command = [QGATE, "mcp", "--name", "tasks", "--listen", "127.0.0.1:0"]
    proxy = processes.listening([*command, "--", *conformance_child], gate.env())
    with typescript_client(processes, [proxy.url], {}, "tasks") as call:
        task = call("held_sum", {"a": 1, "b": 2})["task"]
        gate.approve(task["taskId"], payload={"a": 1, "b": 5})
        ended = call(taskId=task["taskId"])
    structured = ended["result"]["structuredContent"]
    assert (ended["status"], structured["result"]) == ("completed", 6)
    assert '{"a":1,"b":5}' in structured["quorum-gate/note"]


@pytest.mark.parametrize("mode", ["auto", "legacy"])
def test_a_client_on_stdio_answers_the_questions_of_a_server_at_a_url(processes, gate, mode):
    async def accept(context, params):
        return ElicitResult(
            action="accept", content={"name": "Ada", "username": "Ada", "email": ""}
        )

    server = processes.listening(python_server("conformance", "http"))
    proxy = [QGATE, "mcp", "--name", f"asks-{mode}", "--upstream", server.url]
    options = {"mode": mode, "elicitation_callback": accept}
    with python_client(processes, proxy, gate.env(), **options) as call:
        if mode == "legacy":
            assert "Ada" in text_of(call("test_elicitation", {"message": "Who?"}))
            assert text_of(call("test_reconnection", {})) == "resumed"
        else:
            assert "Ada" in text_of(call("test_input_required_result_multi_round", {}))
    assert {intent["phase"] for intent in gate.intents(f"mcp.asks-{mode}")} == {"succeeded"}
