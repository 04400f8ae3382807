"""`qgate hook ask` with events as Codex, Gemini CLI and the plugin for opencode send them."""

import itertools
import json
import socket
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import pytest
from clients import intent_in
from processes import DEADLINE, QGATE, Gate, Processes, free_ports, send
from test_hook import Hook

Json = dict[str, Any]
NUMBERS = itertools.count()
SUCCEEDED, UNCONFIRMED, RUNNING = ("succeeded", None), ("failed", "unknown"), ("claimed", None)
LS = {"command": "ls"}


@dataclass(frozen=True)
class Kind:
    name: str
    shell: str
    before: str
    after: str
    idle: str


CODEX = Kind("codex", "Bash", "PreToolUse", "PostToolUse", "Stop")
GEMINI = Kind("gemini", "run_shell_command", "BeforeTool", "AfterTool", "AfterAgent")
OPENCODE = Kind("opencode", "bash", "tool.execute.before", "tool.execute.after", "session.idle")
each_agent = pytest.mark.parametrize("kind", [CODEX, GEMINI, OPENCODE], ids=lambda kind: kind.name)


class Agent:
    def __init__(self, kind: Kind, url: str, *options: str) -> None:
        self.kind, self.session = kind, f"session-{next(NUMBERS)}"
        self.command = [QGATE, "hook", "ask", "--agent", kind.name, "--url", url, *options]
        # It has no API key, and must not use a proxy.
        proxy = f"http://127.0.0.1:{free_ports(1)}"
        self.env = {"http_proxy": proxy, "HTTP_PROXY": proxy, "ALL_PROXY": proxy}

    def call(self, arguments: Json, tool: str | None = None) -> Json:
        """The event before a new call."""
        event = {"hook_event_name": self.kind.before, "session_id": self.session, "cwd": "/shop"}
        if self.kind != GEMINI:
            event["tool_use_id"] = f"call_{next(NUMBERS)}"
        if self.kind == CODEX:
            event["turn_id"] = "turn"
        return event | {"tool_name": tool or self.kind.shell, "tool_input": arguments}

    def run(self, event: Json | str) -> subprocess.CompletedProcess[str]:
        text = event if isinstance(event, str) else json.dumps(event)
        return subprocess.run(
            self.command, input=text, env=self.env, capture_output=True, text=True, timeout=DEADLINE
        )

    def proceeds(self, event: Json) -> Json:
        """The members of the answer, of which an unchanged call has none."""
        done = self.run(event)
        assert (done.returncode, done.stderr) == (0, "")
        answer = json.loads(done.stdout) if done.stdout else {}
        if self.kind == OPENCODE:
            assert answer.pop("decision") == "proceed"
        elif done.stdout:
            answer = answer["hookSpecificOutput"]
            assert answer.pop("hookEventName") == event["hook_event_name"]
        return answer

    def denied(self, event: Json | str) -> str:
        done = self.run(event)
        why = done.stderr.strip()
        assert (done.returncode, json.loads(done.stdout)) == (2, denial(self.kind, why))
        return why

    def report(self, call: Json, response: object, **members: object) -> Json:
        after = {"hook_event_name": self.kind.after, "tool_response": response}
        return self.proceeds(call | after | members)


def denial(kind: Kind, why: str) -> Json:
    if kind != CODEX:
        return {"decision": "deny", "reason": why}
    members = {"permissionDecision": "deny", "permissionDecisionReason": why}
    return {"hookSpecificOutput": members | {"hookEventName": "PreToolUse"}}


@pytest.fixture
def hook(processes: Processes, gate: Gate) -> Hook:
    return Hook(processes, gate)


@pytest.fixture
def reviewed(processes: Processes, gate: Gate) -> Hook:
    return Hook(processes, gate, prefix="reviewed")


@each_agent
def test_a_call_is_an_intent_of_the_named_agent(kind: Kind, hook: Hook, gate: Gate) -> None:
    agent = Agent(kind, hook.url)
    assert agent.proceeds(agent.call({"a": "confidential"}, "Read")) == {}
    assert agent.proceeds(agent.call(LS | ({} if kind == CODEX else {"description": "Why"}))) == {}
    (intent,) = (gate.intent(row["id"]) for row in gate.intents(hook.prefix))
    assert intent["resource"] == f"{hook.prefix}.{kind.name}.{kind.shell}"
    assert intent["payload"] == LS
    assert intent["metadata"] == {"session_id": agent.session, "cwd": "/shop"}
    assert kind == CODEX or intent["context"] == {"reason": "Why"}
    assert "Blocked by policy" in agent.denied(agent.call({"command": "echo confidential"}))
    agent.proceeds({"hook_event_name": kind.idle, "session_id": "another"})
    assert hook.outcomes()[0] == RUNNING
    agent.proceeds({"hook_event_name": kind.idle, "session_id": agent.session})
    assert hook.outcomes()[0] == UNCONFIRMED


def test_only_a_reported_success_is_recorded_as_one(hook: Hook) -> None:
    applied = "Exit code: 0\nWall time: 0.1 seconds\nOutput:\nSuccess."
    for kind, tool, response, outcome in [
        (CODEX, "Bash", applied, UNCONFIRMED),
        (CODEX, "apply_patch", applied, SUCCEEDED),
        (CODEX, "apply_patch", "Exit code: 1\nOutput:\n", UNCONFIRMED),
        (CODEX, "mcp__crm__add", {"content": []}, SUCCEEDED),
        (CODEX, "mcp__crm__add", {"content": [], "isError": True}, UNCONFIRMED),
        (GEMINI, "run_shell_command", {"llmContent": "Output: a"}, UNCONFIRMED),
        (GEMINI, "replace", {"llmContent": "Successfully modified file"}, SUCCEEDED),
        (GEMINI, "replace", {"llmContent": "Not found", "error": {"message": "a"}}, UNCONFIRMED),
        (GEMINI, "replace", None, UNCONFIRMED),
        (OPENCODE, "bash", {"metadata": {"exit": 0}}, SUCCEEDED),
        (OPENCODE, "bash", {"metadata": {"exit": 3}}, UNCONFIRMED),
        (OPENCODE, "bash", {"metadata": {"exit": None}}, UNCONFIRMED),
        (OPENCODE, "edit", {"output": "Edit applied successfully."}, SUCCEEDED),
        (OPENCODE, "task", {"metadata": {"background": True}}, UNCONFIRMED),
        (OPENCODE, "crm_add", {"content": [], "isError": True}, UNCONFIRMED),
    ]:
        agent = Agent(kind, hook.url)
        agent.proceeds(call := agent.call(LS, tool))
        agent.report(call, response)
        assert hook.outcomes()[-1] == outcome, (tool, response)


@each_agent
def test_equal_allowed_calls_are_two_intents_also_side_by_side(kind: Kind, hook: Hook) -> None:
    agent = Agent(kind, hook.url)
    calls = [agent.call(LS, "mcp__shop__add") for _ in range(3)]
    with ThreadPoolExecutor(3) as pool:
        assert list(pool.map(agent.proceeds, calls)) == [{}] * 3
    assert hook.outcomes() == [RUNNING] * 3
    for call, has_failed in zip(calls, (False, True, False), strict=True):
        failure = {"isError": True, "error": {}} if has_failed else {}
        agent.report(call, {"content": [], "llmContent": ""} | failure)
    assert sorted(hook.outcomes()) == [UNCONFIRMED, SUCCEEDED, SUCCEEDED]


@each_agent
def test_an_approved_call_runs_once(kind: Kind, reviewed: Hook, gate: Gate) -> None:
    agent = Agent(kind, reviewed.url)
    gate.approve(intent := intent_in(agent.denied(agent.call(LS))))
    call = agent.call(LS)
    assert agent.proceeds(call) == {}
    assert "being carried out" in agent.denied(agent.call(LS))
    agent.report(call, "")
    assert intent_in(agent.denied(agent.call(LS))) != intent
    assert reviewed.outcomes() == [UNCONFIRMED, ("held", None)]


@each_agent
def test_a_revision_reaches_the_tool_and_the_model(kind: Kind, reviewed: Hook, gate: Gate) -> None:
    agent, revised = Agent(kind, reviewed.url), {"command": "ls one"}
    gate.approve(intent_in(agent.denied(agent.call(LS))), payload=revised)
    before = agent.proceeds(call := agent.call(LS))
    after = agent.report(call, "", tool_input=revised)
    assert "ls one" in (before if kind == CODEX else after).pop("additionalContext")
    allowed = {"permissionDecision": "allow", "updatedInput": revised}
    assert (before, after) == (allowed if kind == CODEX else {"tool_input": revised}, {})


def test_a_revision_that_an_agent_might_not_obey_is_denied(reviewed: Hook, gate: Gate) -> None:
    for kind, asked, revised in [
        (CODEX, LS, LS | {"workdir": "/scratch"}),
        (GEMINI, LS | {"dir_path": "/production"}, LS),
    ]:
        agent = Agent(kind, reviewed.url)
        gate.approve(intent_in(agent.denied(agent.call(asked))), payload=revised)
        assert "Make a new call" in agent.denied(agent.call(asked))
        assert reviewed.outcomes()[-1] == ("failed", "none")


@each_agent
def test_a_call_that_ran_with_other_arguments_is_recorded(kind: Kind, hook: Hook) -> None:
    agent, response = Agent(kind, hook.url), {"content": [], "llmContent": ""}
    first, second = (agent.call({"a": number}, "mcp__shop__add") for number in (1, 2))
    assert (agent.proceeds(first), agent.proceeds(second)) == ({}, {})
    assert agent.report(first, response) == {}
    told = agent.report(second, response, tool_input={"a": "swapped"})
    assert "other arguments" in told["additionalContext"]
    assert hook.outcomes() == [SUCCEEDED, UNCONFIRMED]
    assert "swapped" in json.dumps(hook.gate.intent(hook.gate.intents(hook.prefix)[1]["id"]))


def test_a_command_that_codex_turns_into_a_patch_ends_there(hook: Hook) -> None:
    agent = Agent(CODEX, hook.url)
    agent.proceeds(agent.call(LS))
    agent.proceeds(command := agent.call({"command": "apply_patch <<EOF"}))
    patch = agent.call({"command": "*** Begin Patch"}, "apply_patch")
    agent.proceeds(patch | {"parent_tool_use_id": command["tool_use_id"]})
    assert hook.outcomes() == [RUNNING, UNCONFIRMED, RUNNING]


def test_an_event_of_codex_does_not_pass_as_one_of_claude_code(hook: Hook) -> None:
    answer = json.load(send(hook.url, Agent(CODEX, hook.url).call(LS)))
    why = answer["hookSpecificOutput"]["permissionDecisionReason"]
    assert answer == denial(CODEX, why) and "qgate hook settings --agent codex" in why
    assert hook.outcomes() == []


def test_the_wait_for_a_reviewer_ends_before_the_time_out(processes: Processes, gate: Gate) -> None:
    hook = Hook(processes, gate, "--wait", "1h", prefix="reviewed")
    agent = Agent(GEMINI, hook.url, "--timeout", "26s")
    assert gate.intent(intent_in(agent.denied(agent.call(LS))))["phase"] == "held"


@each_agent
def test_bad_input_and_bad_options_are_denied(kind: Kind, hook: Hook) -> None:
    agent = Agent(kind, hook.url)
    call = agent.call(LS)
    lacking = [call | {key: None} for key in call if key not in ("cwd", "turn_id")]
    large = [agent.call({"a": "a" * 17_000_000}), " " * 68_000_000] if kind == GEMINI else []
    for event in ["", "[", "[]", call | {"hook_event_name": "Other"}, *lacking, *large]:
        assert "cannot check this call" in agent.denied(event)
    for options in (["--timeout", "soon"], ["--json", "--unknown"], ["--output", "csv"]):
        done = Agent(kind, hook.url, *options).run(call)
        assert (done.returncode, done.stdout, done.stderr[:6]) == (2, "", "error:")
    assert hook.outcomes() == []


def test_a_token_is_sent(processes: Processes, gate: Gate) -> None:
    hook = Hook(processes, gate, "--token-env", "TOKEN", env={"TOKEN": "secret"})
    agent = Agent(CODEX, hook.url, "--token-env", "TOKEN")
    assert "TOKEN is not set" in agent.denied(agent.call(LS))
    agent.env["TOKEN"] = "wrong"
    assert "send the token" in agent.denied(agent.call(LS))
    agent.env["TOKEN"] = "secret"
    assert agent.proceeds(agent.call(LS)) == {}


class Agreeable(BaseHTTPRequestHandler):
    """Answers with the status and the body in its path, in which `+` is a quotation mark."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        _, status, body = self.path.split("/")
        self.send_response(int(status))
        self.end_headers()
        self.wfile.write(body.translate(str.maketrans("+()", '"{}')).encode())


@pytest.fixture
def other_server() -> Iterator[str]:
    with HTTPServer(("127.0.0.1", 0), Agreeable) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@each_agent
def test_a_call_is_denied_without_an_answer_of_the_hook(kind: Kind, other_server: str) -> None:
    for answer in ["200/", "200/()", "200/(+decision+:+allow+)", "500/(+proceed+:())"]:
        agent = Agent(kind, f"{other_server}/{answer}")
        assert "not that of `qgate hook`" in agent.denied(agent.call(LS))
    with socket.create_server(("127.0.0.1", 0)) as silent:
        agent = Agent(kind, f"http://127.0.0.1:{silent.getsockname()[1]}/", "--timeout", "1s")
        assert "timed out" in agent.denied(agent.call(LS))
    agent = Agent(kind, f"http://127.0.0.1:{free_ports(1)}/")
    assert "refused" in agent.denied(agent.call(LS))
    # A denial would hide the result of a call that has run.
    done = agent.run(agent.call(LS) | {"hook_event_name": kind.after})
    assert (done.returncode, done.stdout) == (1, "") and "did not accept" in done.stderr


def test_input_that_never_ends_is_denied(hook: Hook) -> None:
    command, pipe = Agent(GEMINI, hook.url, "--timeout", "1s").command, subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe) as process:
        assert process.wait(DEADLINE) == 2


def test_gemini_is_denied_if_the_command_is_killed(tmp_path: Path) -> None:
    printed = subprocess.check_output([QGATE, "hook", "settings", "--agent", "gemini"], text=True)
    (command,) = json.loads(printed)["hooks"]["BeforeTool"][0]["hooks"]
    assert "--timeout 25s" in command["command"] and command["timeout"] == 30_000
    (killed := tmp_path / "killed").write_text("kill -KILL $$")
    line = f"sh {killed} {command['command']}"
    done = subprocess.run(["bash", "-c", line], capture_output=True, text=True)
    assert done.returncode == 2 and "did not allow" in done.stderr
