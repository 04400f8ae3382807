"""Real agents with the settings that qgate prints, judged by the disk and by the gate's records."""

import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from agents import SUCCEEDED, UNCONFIRMED, Agent, Outcome
from processes import HERE, QGATE, Gate, kill, until

# The policies of the MCP tests hold every resource with this prefix.
REVIEWED = ("--prefix", "reviewed")


class Guard:
    """A gate, and a hook at the default address."""

    def __init__(self, agent: Agent, *options: str, policies: Path = HERE / "policies") -> None:
        self.gate: Any = Gate(agent.processes, policies)
        command = [QGATE, "hook", "--listen", "127.0.0.1:4011", *options]
        self.hook = agent.processes.listening(command, self.gate.env())

    def intents(self) -> list[Any]:
        return list(reversed(self.gate.ask("/v1/intents")["intents"]))

    def outcomes(self) -> list[Outcome]:
        return [(intent["phase"], intent["effect"]) for intent in self.intents()]


def held(told: str) -> str:
    found = re.search(r"Held for a person's approval as (int_\w+)", told)
    assert found, told
    return found[1]


def test_an_allowed_call_runs_and_a_blocked_call_does_not(agent: Agent) -> None:
    guard, log, note = Guard(agent), agent.project / "log", agent.project / "note"
    agent.install_settings()
    note.write_text("old\n")
    command, edit = agent.shell("echo ran >> log"), agent.edit("note", "old", "new")
    with agent.session() as session:
        session.call(command)
        session.call(edit)
        session.call(command)
        session.call(agent.shell("exit 3"))
        assert "Blocked by policy" in session.call(agent.shell("echo confidential >> log"))
        assert "Blocked by policy" in session.call(agent.edit("note", "new", "confidential"))
    assert (log.read_text(), note.read_text()) == ("ran\nran\n", "new\n")
    ran, blocked = agent.command_outcome, ("blocked", None)
    assert guard.outcomes() == [ran, SUCCEEDED, ran, UNCONFIRMED, blocked, blocked]
    for row, call, resource in zip(guard.intents(), (command, edit), agent.resources, strict=False):
        intent = guard.gate.intent(row["id"])
        assert (intent["resource"], intent["payload"]) == (resource, agent.payload(call))
        assert intent["metadata"] == {"session_id": intent["run"], "cwd": str(agent.project)}


def test_an_approved_call_runs_once_and_as_it_was_revised(agent: Agent) -> None:
    guard, log, note = Guard(agent, *REVIEWED), agent.project / "log", agent.project / "note"
    agent.install_settings()
    note.write_text("old\n")
    command, edit = agent.shell("echo asked >> log"), agent.edit("note", "old", "asked")
    with agent.session() as session:
        first = held(session.call(command))
        assert not log.exists()
        guard.gate.approve(first)
        session.call(command)
        second = held(session.call(command))
        assert log.read_text() == "asked\n"

        guard.gate.approve(second, payload=agent.payload(agent.shell("echo revised >> log")))
        assert "A reviewer changed the arguments" in session.call(command)
        revised = agent.payload(agent.edit("note", "old", "revised"))
        guard.gate.approve(held(session.call(edit)), payload=revised)
        assert note.read_text() == "old\n"
        assert "A reviewer changed the arguments" in session.call(edit)
    assert (log.read_text(), note.read_text()) == ("asked\nrevised\n", "revised\n")
    assert guard.outcomes() == [agent.command_outcome, agent.command_outcome, SUCCEEDED]


def test_an_agent_waits_for_a_reviewer_and_can_repeat_an_edit_that_failed(agent: Agent) -> None:
    guard, note = Guard(agent, *REVIEWED, "--wait", "3m"), agent.project / "note"
    agent.install_settings("--wait", "3m")

    def waiting() -> list[str]:
        return [intent["id"] for intent in guard.intents() if intent["phase"] == "held"]

    with agent.session() as session, ThreadPoolExecutor(1) as pool:
        for exists in (False, True):
            if exists:
                note.write_text("old\n")
            told = pool.submit(session.call, agent.edit("note", "old", "new"))
            guard.gate.approve(*until(waiting, "the edit to be held"))
            told.result()
    assert note.read_text() == "new\n"
    assert guard.outcomes() == [UNCONFIRMED, SUCCEEDED]


def test_nothing_runs_while_the_gate_or_the_hook_is_down(agent: Agent) -> None:
    guard, log, note = Guard(agent), agent.project / "log", agent.project / "note"
    agent.install_settings()
    note.write_text("old\n")
    command = agent.shell("echo ran >> log")
    with agent.session() as session:
        session.call(command)
        for process, why in [(guard.gate.process, "Try again later"), (guard.hook, "refused")]:
            kill(process)
            assert why in session.call(command)
            assert why in session.call(agent.edit("note", "old", "new"))
    assert (log.read_text(), note.read_text()) == ("ran\n", "old\n")


def test_nothing_runs_if_qgate_cannot_be_started(agent: Agent) -> None:
    guard = Guard(agent)
    agent.install_settings()
    with agent.session(has_qgate=False) as session:
        assert re.search("blocked|cannot check", session.call(agent.shell("echo ran >> log")))
    assert not (agent.project / "log").exists()
    assert guard.intents() == []


def test_the_pack_allows_ordinary_work_and_holds_risky_work(agent: Agent, tmp_path: Path) -> None:
    pack = [QGATE, "policy", "init", tmp_path / "pack", "--pack", "coding-agent"]
    subprocess.run(pack, check=True)
    guard, note = Guard(agent, policies=tmp_path / "pack"), agent.project / "note"
    agent.install_settings()
    note.write_text("old\n")
    agent.write(agent.home / "work/report", "kept\n")
    with agent.session() as session:
        session.call(agent.shell("echo ran >> log"))
        session.call(agent.edit("note", "old", "new"))
        held(session.call(agent.shell("rm -r ~/work")))
        agent.write(agent.project / agent.project_settings, "old\n")
        held(session.call(agent.edit(agent.project_settings, "old", "new")))
    assert (agent.project / agent.project_settings).read_text() == "old\n"
    assert ((agent.project / "log").read_text(), note.read_text()) == ("ran\n", "new\n")
    assert (agent.home / "work/report").exists()
    assert guard.outcomes() == [agent.command_outcome, SUCCEEDED, ("held", None), ("held", None)]
