"""Runs and undo, beyond the scenarios that both SDKs share."""

import asyncio
import uuid
from typing import Any

import pytest
from support import DEADLINE

import quorum_gate as qg
from quorum_gate.testing import DevGate


class Notes:
    def __init__(self, gate: qg.Gate) -> None:
        self.texts = {"a": "first", "b": "first"}
        self.resource = f"allow.notes{uuid.uuid4().hex}"

        async def read(args: dict[str, Any]) -> str:
            await asyncio.sleep(0)
            return self.texts[args["name"]]

        async def restore(args: dict[str, Any], state: str) -> None:
            await asyncio.sleep(0)
            self.texts[args["name"]] = state

        @gate.guard(self.resource, undo=qg.Undo(read, restore))
        async def put(name: str, text: str) -> None:
            self.texts[name] = text

        self.put = put

    def write(self, name: str, text: str) -> str:
        with qg.record_outcomes() as outcomes:
            asyncio.run(self.put(name, text))
        return outcomes[0].intent_id


def test_an_undo_restores_a_run_except_for_what_others_changed(real: DevGate) -> None:
    notes, run = Notes(real.agent), uuid.uuid4().hex
    with qg.in_run(run):
        for name, text in [("a", "second"), ("b", "second"), ("a", "third")]:
            notes.write(name, text)
    notes.texts["b"] = "corrected"
    body = {"selection": {"run": run}}
    plan = real.reviewer.request("POST", "/v1/undos/plan", body)
    assert '"text":"third"' in plan["items"][0]["arguments"]
    undo = real.reviewer.request("POST", "/v1/undos", body | {"digest": plan["digest"]})
    real.reviewer.approve(undo["intent_id"], digest=undo["approval_digest"])
    worker = qg.AsyncGate(real.endpoints, real.register("restorer", "worker"))
    asyncio.run(asyncio.wait_for(worker.work(qg.rollbacks_of(notes.put), limit=3), DEADLINE))
    assert notes.texts == {"a": "first", "b": "corrected"}
    real.reviewer.wait(undo["intent_id"], until="done", timeout=DEADLINE)
    ended = real.reviewer.request("GET", f"/v1/undos/{undo['intent_id']}")
    assert ended["counts"] == {"restored": 2, "changed": 1}


def test_reviewers_see_a_rollback_and_released_workers_do_not(real: DevGate, released: Any) -> None:
    notes = Notes(real.agent)
    path = f"/v1/intents/{notes.write('a', 'second')}/rollback"
    rollback = real.reviewer.request("POST", path, {})["intentId"]
    (record,) = real.reviewer.request("GET", f"/v1/intents/{rollback}/diff")["records"]
    assert [(one["before"], one["after"]) for one in record["fields"]] == [("second", "first")]
    assert released.Gate(real.endpoints, real.keys["admin"]).claim([notes.resource]) is None
    assert real.reviewer.intent(rollback).phase == "allowed"


def test_a_rule_against_the_call_says_how_to_exempt_its_rollback(real: DevGate) -> None:
    notes = Notes(real.agent)
    path = f"/v1/intents/{notes.write('a', 'wrong')}/rollback"

    def block_when(condition: str) -> None:
        gate = f'{{name: stop, resource: {notes.resource}, policies: [block_when: "{condition}"]}}'
        real.admin.request("PUT", "/v1/policies/stop.yaml", yaml=f"gates: [{gate}]")

    block_when("payload.text == 'wrong'")
    body = {"selection": {"resource": notes.resource}}
    (item,) = real.reviewer.request("POST", "/v1/undos/plan", body)["items"]
    assert item["state"] == "blocked" and "`!rollback`" in item["reason"]
    assert "`!rollback`" in real.reviewer.request("POST", path, {})["reasons"][0]["message"]
    block_when("!rollback && payload.text == 'wrong'")
    assert real.reviewer.request("POST", path, {})["phase"] == "allowed"


def test_a_blocked_undo_names_the_look_up_that_failed(real: DevGate) -> None:
    notes = Notes(real.agent)
    notes.write("a", "wrong")
    policy = f"""
        lookups: {{note: {{destination: absent-api, path: "/notes/{{payload.name}}"}}}}
        gates:
          - {{name: locks, resource: {notes.resource}, policies: [block_when: lookup.note.locked]}}
    """
    real.admin.request("PUT", "/v1/policies/locks.yaml", yaml=policy)
    body = {"selection": {"resource": notes.resource}}
    plan = real.reviewer.request("POST", "/v1/undos/plan", body)
    undo = real.reviewer.request("POST", "/v1/undos", body | {"digest": plan["digest"]})
    real.reviewer.approve(undo["intent_id"], digest=undo["approval_digest"])
    real.reviewer.wait(undo["intent_id"], until="done", timeout=DEADLINE)
    (item,) = real.reviewer.request("GET", f"/v1/undos/{undo['intent_id']}")["rest"]
    assert item["state"] == "blocked" and "`note`" in item["reason"]


def test_the_earlier_state_is_searched_and_erased(real: DevGate) -> None:
    notes = Notes(real.agent)
    notes.texts["a"] = text = f"private{uuid.uuid4().hex}"
    call = notes.write("a", "second")
    # Reading the intents of all other tests can take longer than a request may.
    filters = {"search": text, "agent": real.agent.intent(call).raw["sender_agent_id"]}
    assert [intent.id for intent in real.admin.intents(**filters)] == [call]
    real.admin.request("POST", f"/v1/intents/{call}/redact", {"reason": "asked"})
    assert list(real.admin.intents(**filters)) == []
    with pytest.raises(qg.Refused):
        real.reviewer.request("POST", f"/v1/intents/{call}/rollback", {})


def test_a_state_that_is_too_large_stops_the_write(real: DevGate) -> None:
    notes = Notes(real.agent)
    notes.texts["a"] = "x" * 2**20
    with pytest.raises(qg.NotDone, match="larger than 1 MiB"):
        notes.write("a", "second")
    assert notes.texts["a"] != "second"


def test_a_block_wins_over_the_environment(gate: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("QGATE_RUN", "nightly")
    outside = gate.agent.submit("allow.notes", {"a": 1})
    with qg.in_run("\ud800\r\n" + "🙂" * 100_000):
        inside = gate.agent.submit("allow.notes", {"a": 2})
    assert gate.agent.intent(inside.id).raw["run"] == "?\r\n" + "🙂" * 253
    assert [intent.id for intent in gate.agent.intents(run="nightly")] == [outside.id]
