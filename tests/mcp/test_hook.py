"""`qgate hook`: with events as Claude Code sends them, and with Claude Code itself."""

import http.client
import itertools
import json
import os
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import urlsplit

import parity
import pytest
from clients import intent_in
from processes import DEADLINE, QGATE, Gate, free_ports, node_file, noting_requests, send, until

NUMBERS = itertools.count()


class Hook:
    def __init__(self, processes, gate, *options, prefix="claude", env=None, qgate=QGATE):
        self.gate = gate
        self.prefix = prefix if "." in prefix else f"{prefix}.n{next(NUMBERS)}"
        command = [qgate, "hook", "--listen", "127.0.0.1:0", "--prefix", self.prefix, *options]
        self.url = processes.listening([*command, "--read", "Read"], gate.env() | (env or {})).url

    def post(self, body, headers=None):
        response = send(self.url, body, headers)
        assert response.status == 200
        return json.load(response).get("hookSpecificOutput", {})

    def before(self, tool, arguments, use=None, **members):
        self.use = use or f"toolu_{next(NUMBERS)}"
        return self.event("PreToolUse", tool_name=tool, tool_input=arguments, **members)

    def event(self, name, **members):
        call = {"session_id": "s", "tool_use_id": self.use}
        return self.post({"hook_event_name": name, **call, **members})

    def outcomes(self):
        return [(intent["phase"], intent["effect"]) for intent in self.gate.intents(self.prefix)]


def denial(output):
    assert (output["hookEventName"], output["permissionDecision"]) == ("PreToolUse", "deny")
    return output["permissionDecisionReason"]


def test_a_call_is_claimed_before_it_runs_and_reported_after(processes, gate):
    hook = Hook(processes, gate)
    assert hook.before("Read", {"a": "confidential"}) == {}
    assert "block_if_terms" in denial(hook.before("Write", {"a": "confidential"}))
    granted = hook.before("Write", {"a": 1})
    assert granted == {"hookEventName": "PreToolUse", "updatedInput": {"a": 1}}
    assert hook.outcomes()[1] == ("claimed", None)
    hook.event("PostToolUse", tool_response={"ok": True})
    assert "Do not repeat" in denial(hook.before("Write", {"a": 1}, use=hook.use))
    hook.before("Write", {"a": 2})
    hook.event("PostToolUseFailure", error="disk full")
    hook.before("Write", {"a": 3})
    hook.event("PermissionDenied", reason="not in this mode")
    assert hook.outcomes()[1:] == [("succeeded", None), ("failed", "unknown"), ("failed", "none")]


@pytest.mark.parametrize(("status", "outcome"), [(200, "in place of the tool"), (400, "in doubt")])
def test_a_model_learns_the_outcome_of_a_write_by_the_gate(processes, gate, status, outcome):
    class Target(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(status)
            self.end_headers()

    hook = Hook(processes, gate)
    with ThreadingHTTPServer(("127.0.0.1", 0), Target) as target:
        threading.Thread(target=target.serve_forever, args=(0.02,), daemon=True).start()
        request = {"method": "POST", "url": f"http://127.0.0.1:{target.server_port}", "body": "{}"}
        document = json.dumps({"kind": "http", "request": request})
        body = {"destinations": {f"{hook.prefix}.Write": document}}
        gate.ask("/v1/destinations", body, key=gate.admin_key, method="PUT")
        told = denial(hook.before("Write", {"a": 1}))
        target.shutdown()
    assert outcome in told and "did not run it again" not in told


def test_a_request_for_changes_reaches_a_model_that_repeats_its_call(processes, gate):
    hook = Hook(processes, gate, prefix="reviewed")
    intent = intent_in(denial(hook.before("Write", {"a": 7})))
    gate.ask(f"/v1/intents/{intent}/reject", {"reason": "use 8", "request_changes": True})
    told = denial(hook.before("Write", {"a": 7}))
    assert "requested changes" in told and "use 8" in told


def test_an_approval_is_for_its_session_and_directory(processes, gate):
    hook = Hook(processes, gate, prefix="reviewed")

    def reset(session, cwd):
        hook.use = f"toolu_{next(NUMBERS)}"
        call = {"tool_name": "Bash", "tool_input": {"command": "git reset --hard"}}
        return hook.event("PreToolUse", session_id=session, cwd=cwd, **call)

    intent = intent_in(denial(reset("a", "/scratch")))
    assert gate.intent(intent)["metadata"] == {"session_id": "a", "cwd": "/scratch"}
    assert gate.intent(intent)["run"] == "a"
    gate.approve(intent)
    for elsewhere in [("b", "/scratch"), ("a", "/prod")]:
        assert intent_in(denial(reset(*elsewhere))) != intent
    assert "updatedInput" in reset("a", "/scratch")


def test_a_reworded_description_is_the_same_command(processes, gate):
    hook = Hook(processes, gate, prefix="reviewed")

    def ask(tool, command, description):
        return hook.before(tool, {"command": command, "description": description})

    intent = intent_in(denial(ask("Bash", "b", "One")))
    assert gate.intent(intent)["context"] == {"reason": "One"}
    gate.approve(intent)
    assert ask("Bash", "b", "Two")["updatedInput"] == {"command": "b", "description": "Two"}
    tickets = {intent_in(denial(ask("mcp__tickets__create", "a", text))) for text in "xy"}
    assert len(tickets) == 2


def test_a_held_command_of_the_released_hook_is_recognised(processes, gate, released):
    def ask(hook, description):
        return hook.before("Bash", {"command": "a", "description": description})

    old = Hook(processes, gate, prefix="reviewed", qgate=released)
    intent = intent_in(denial(ask(old, "Old")))
    hook = Hook(processes, gate, prefix=old.prefix)
    assert intent_in(denial(ask(hook, "New"))) == intent
    gate.approve(intent)
    assert ask(hook, "Newer")["updatedInput"]["command"] == "a"


def test_an_interrupted_command_has_an_unknown_effect_and_asks_again(processes, gate):
    hook = Hook(processes, gate, prefix="reviewed")

    def start(command, **members):
        intent = intent_in(denial(hook.before("Bash", {"command": command}, **members)))
        gate.approve(intent)
        assert "updatedInput" in hook.before("Bash", {"command": command}, **members)

    running, interrupted = ("claimed", None), ("failed", "unknown")
    start("in a subagent", agent_id="a")
    start("test")
    hook.event("UserPromptSubmit", session_id="another")
    assert hook.outcomes() == [running, running]
    hook.event("UserPromptSubmit")
    assert hook.outcomes() == [running, interrupted]
    # Settings without that event still show a new prompt by its id.
    start("test", prompt_id="1")
    start("test", prompt_id="2")
    hook.event("SubagentStop", agent_id="a")
    assert hook.outcomes() == [interrupted] * 3 + [running]
    hook.event("SessionEnd")
    assert hook.outcomes() == [interrupted] * 4
    start("in a subagent", agent_id="b")
    hook.event("Stop", background_tasks=[{"id": "b"}])
    assert hook.outcomes()[-1] == running
    hook.event("Stop", background_tasks=[])
    assert hook.outcomes()[-1] == interrupted


def test_a_held_call_that_claude_code_gives_up_is_withdrawn(processes, gate):
    hook = Hook(processes, gate, prefix="reviewed")
    intent = intent_in(denial(hook.before("Write", {"a": 1})))
    hook.event("PostToolBatch", tool_calls=[{"tool_use_id": hook.use}])
    assert gate.intent(intent)["phase"] == "held"
    hook.event("PermissionDenied", reason="not in this mode")
    assert gate.intent(intent)["phase"] == "cancelled"

    hook = Hook(processes, gate, "--wait", "1h", prefix="reviewed")
    event = {"hook_event_name": "PreToolUse", "session_id": "s", "tool_use_id": "interrupted"}
    event |= {"tool_name": "Write", "tool_input": {}}
    connection = http.client.HTTPConnection(urlsplit(hook.url).netloc)
    connection.request("POST", "/", json.dumps(event), {"Content-Type": "application/json"})
    (held,) = until(lambda: gate.intents(hook.prefix), "the call")
    connection.close()
    gate.reaches(held["id"], "cancelled")


def test_only_the_approved_call_that_ran_to_its_end_succeeds(processes, gate):
    hook = Hook(processes, gate)
    asked = {"command": "echo asked"}
    for ran, response, outcome in [
        (asked | {"description": "Says it"}, {}, ("succeeded", None)),
        (asked, {"backgroundTaskId": "b1"}, ("failed", "unknown")),
        (asked, {"interrupted": True}, ("failed", "unknown")),
        ({"command": "echo other"}, {}, ("failed", "unknown")),
    ]:
        hook.before("Bash", asked)
        response["stdout"] = "what it printed"
        told = hook.event("PostToolUse", tool_name="Bash", tool_input=ran, tool_response=response)
        assert hook.outcomes()[-1] == outcome
        stored = json.dumps(gate.intent(gate.intents(hook.prefix)[-1]["id"]))
        assert "what it printed" not in stored
        assert ("other arguments" in told.get("additionalContext", "")) == ("echo other" in stored)
    assert "echo other" in stored


def test_output_is_stored_on_request(processes, gate):
    hook = Hook(processes, gate, "--keep", "result")
    hook.before("Bash", {"command": "echo"})
    hook.event("PostToolUse", tool_response={"stdout": "what it printed"})
    assert "what it printed" in json.dumps(gate.intent(gate.intents(hook.prefix)[0]["id"]))


def test_the_key_of_a_call_lasts_30_days(processes, gate):
    with noting_requests() as (endpoint, queries):
        hook = Hook(processes, gate, env={"QGATE_ENDPOINT": endpoint})
        denial(hook.before("Write", {"a": 1}))
    assert queries[0]["key_lifetime"] == [f"{30 * 86_400}s"]


def test_a_managed_hook_is_asked_again_when_the_input_changes(processes, gate):
    hook = Hook(processes, gate)
    assert "updatedInput" in hook.before("Write", {"file_path": "note"}, cwd="/shop")
    assert "being carried out" in denial(
        hook.before("Write", {"file_path": "note"}, hook.use, cwd="/shop")
    )
    assert hook.before("Write", {"file_path": "/shop/note"}, hook.use, cwd="/shop") == {}
    assert "were changed" in denial(hook.before("Write", {"file_path": "/note"}, hook.use))
    assert hook.outcomes() == [("claimed", None)]


def test_whatever_is_wrong_is_a_deny_with_status_200(processes, gate):
    event = {"hook_event_name": "PreToolUse", "session_id": "s", "tool_use_id": "t"}
    event |= {"tool_name": "Write", "tool_input": {}}
    hook = Hook(processes, gate)
    for body in [b"", b"[", b"[]", b" " * 17_000_000, *({**event, key: None} for key in event)]:
        denial(hook.post(body))
    denial(hook.post(event, {"Origin": "https://page.example"}))
    denial(hook.post(event, {"Content-Type": "text/plain"}))
    denial(Hook(processes, gate, "--token-env", "TOKEN", env={"TOKEN": "t"}).post(event))
    denial(Hook(processes, gate, env={"QGATE_API_KEY": "gate_sk_unknown"}).post(event))
    with ThreadingHTTPServer(("127.0.0.1", 0), BaseHTTPRequestHandler) as other:
        threading.Thread(target=other.serve_forever, args=(0.02,), daemon=True).start()
        endpoint = {"QGATE_ENDPOINT": f"http://127.0.0.1:{other.server_port}"}
        hook = Hook(processes, gate, env=endpoint)
        denial(hook.post(event))
        other.shutdown()
    assert "no endpoint answered" in denial(hook.post(event))


def test_an_unknown_event_is_denied_if_it_carries_a_call(processes, gate):
    hook = Hook(processes, gate)
    call = {"tool_name": "run_shell_command", "tool_input": {"command": "ls"}}
    for name, members in [("BeforeTool", call), ("beforeShellExecution", {"command": "ls"})]:
        answer = json.load(send(hook.url, {"hook_event_name": name, **members}))
        assert "PreToolUse" in denial(answer["hookSpecificOutput"])
        assert (answer["decision"], answer["permission"]) == ("block", "deny")
    for name, members in [("PermissionRequest", call), ("Notification", {"message": "Done"})]:
        assert json.load(send(hook.url, {"hook_event_name": name, **members})) == {}


def test_forty_calls_are_decided_as_through_curl(processes):
    first, second = Gate(processes, parity.POLICIES), Gate(processes, parity.POLICIES)
    hook = Hook(processes, first, prefix=f"mcp.{parity.SERVER}")

    def use(call):
        told = hook.before(call.tool, call.arguments)
        hook.event("PostToolUse", tool_response="done")
        return told

    ours = parity.observe(first.endpoints[0], first.agent_key, use)
    parity.assert_equal(ours, parity.through_curl(second.endpoints[0], second.agent_key))


class Model(BaseHTTPRequestHandler):
    """The Messages API with a model that makes the server's `call`, and then stops."""

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        is_first = request.get("tools") and "tool_result" not in json.dumps(request["messages"])
        self.server.requests.append(request)
        block = {"type": "text", "text": ""}
        delta = {"type": "text_delta", "text": "done"}
        if is_first:
            block = {"type": "tool_use", "id": "toolu_1", "name": self.server.tool, "input": {}}
            delta = {"type": "input_json_delta", "partial_json": json.dumps(self.server.call)}
        usage = {"input_tokens": 1, "output_tokens": 1}
        message = {"id": f"msg_{next(NUMBERS)}", "role": "assistant", "content": [], "usage": usage}
        stop = {"stop_reason": "tool_use" if is_first else "end_turn"}
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.end_headers()
        for kind, members in {
            "message_start": {"message": message | {"type": "message", "model": request["model"]}},
            "content_block_start": {"index": 0, "content_block": block},
            "content_block_delta": {"index": 0, "delta": delta},
            "content_block_stop": {"index": 0},
            "message_delta": {"delta": stop, "usage": usage},
            "message_stop": {},
        }.items():
            data = json.dumps({"type": kind, **members})
            self.wfile.write(f"event: {kind}\ndata: {data}\n\n".encode())


@pytest.fixture
def claude(processes, tmp_path):
    """Runs Claude Code with a hook, and returns what its model was told of the call."""
    (program,) = Path(node_file("node_modules/@anthropic-ai")).glob("claude-agent-sdk-*/claude")

    def run(url, call, *options, tool="Write"):
        settings = [QGATE, "hook", "settings", "--agent", "claude", "--url", url, "--wait", "90s"]
        settings = subprocess.check_output([*settings, "--token-env", "HOOK_TOKEN"], text=True)
        with ThreadingHTTPServer(("127.0.0.1", 0), Model) as model:
            model.tool, model.call, model.requests = tool, call, []
            threading.Thread(target=model.serve_forever, args=(0.02,), daemon=True).start()
            env = {
                "PATH": os.environ["PATH"],
                "HOME": tmp_path,
                "HOOK_TOKEN": "secret",
                "ANTHROPIC_BASE_URL": f"http://127.0.0.1:{model.server_port}",
                "ANTHROPIC_API_KEY": "unused",
                "CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC": 1,
            }
            command = ["env", "-i", *(f"{name}={value}" for name, value in env.items()), program]
            command += ["-p", "write", "--settings", settings]
            command += ["--permission-mode", "default", *options]
            assert processes.start(command, cwd=tmp_path).wait(DEADLINE) == 0
            model.shutdown()
        return json.dumps(model.requests[-1]["messages"][1:])

    return run


def test_claude_code_writes_what_the_reviewer_approved(processes, gate, claude, tmp_path):
    hook = Hook(processes, gate, "--wait", "90s", prefix="reviewed")
    call = {"file_path": str(tmp_path / "note"), "content": "asked"}
    with ThreadPoolExecutor(1) as pool:
        told = pool.submit(claude, hook.url, call, "--allowedTools", "Write")
        (intent,) = until(lambda: gate.intents(hook.prefix) or (told.done() and [told]), "a call")
        assert not (tmp_path / "note").exists()
        gate.approve(intent["id"], payload={"file_path": "note", "content": "approved"})
        assert "A reviewer changed the arguments" in told.result()
    assert (tmp_path / "note").read_text() == "approved"
    assert hook.outcomes() == [("succeeded", None)]


def test_claude_code_obeys_the_gate_and_its_own_permissions(processes, gate, claude, tmp_path):
    hook = Hook(processes, gate, "--token-env", "TOKEN", env={"TOKEN": "secret"})
    call = {"file_path": str(tmp_path / "note"), "content": "text"}
    told = claude(hook.url, call | {"content": "confidential"}, "--allowedTools", "Write")
    assert "Blocked by policy" in told
    assert "permission" in claude(hook.url, call)
    assert hook.outcomes() == [("blocked", None), ("failed", "unknown")]
    claude(f"http://127.0.0.1:{free_ports(1)}/", call, "--allowedTools", "Write")
    assert not (tmp_path / "note").exists()


def test_a_background_command_of_claude_code_does_not_succeed(processes, gate, claude):
    hook = Hook(processes, gate)
    call = {"command": "exit 7", "description": "Fails", "run_in_background": True}
    claude(hook.url, call, "--allowedTools", "Bash", tool="Bash")
    (intent,) = gate.intents(hook.prefix)
    assert hook.outcomes() == [("failed", "unknown")]
    assert "continues in the background" in json.dumps(gate.intent(intent["id"]))
