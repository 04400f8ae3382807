"""Calls whose target the gate reads first, and what they are told if the gate makes the write."""

import re
from collections.abc import Iterator
from typing import Any

import pytest
from previewed import CHANGE, CLEARING, POLICIES, Contacts, previewed_target
from support import DEADLINE, Seen, Server, background

import quorum_gate as qg
from quorum_gate.testing import DevGate

MISLEADING = re.compile(
    "Nothing was written|did not run|same call|[Rr]epeat the call|a repeat|retry once"
)
READING = "still reading the target, and may still make the write by itself"


@pytest.fixture(scope="module")
def dev(qgate_factory: Any) -> DevGate:
    return qgate_factory(POLICIES)


@pytest.fixture
def target(dev: DevGate) -> Iterator[Contacts]:
    with previewed_target(dev) as contacts:
        yield contacts


def run(gate: qg.Gate, target: Contacts, payload: Any, **options: Any) -> Any:
    return gate.run(qg.Call(target.resource, payload, **options), pytest.fail)


def assert_advice(error: qg.GateError, expected: str) -> None:
    for text in (str(error), error.for_model):
        assert expected in text and "Do not repeat this call." in text
        assert not MISLEADING.search(text)


def assert_written_once(dev: DevGate, target: Contacts, error: qg.GateError) -> None:
    """Follows the error's advice."""
    assert 'gate.wait(intent_id, until="done")' in str(error)
    assert dev.agent.wait(error.intent_id, until="done", timeout=DEADLINE).phase == "succeeded"
    assert len(target.writes) == 1


@pytest.mark.parametrize("hold", ["raise", "tell", "wait"])
def test_a_write_that_its_preview_allows_is_not_reported_as_held(dev, target, hold, caplog):
    with qg.record_outcomes() as outcomes:
        result = run(dev.agent, target, CHANGE, hold=hold)
    assert isinstance(result, dict) and not outcomes[0].is_replay
    assert (target.writes, caplog.text) == ([{"phone": "556"}], "")


def test_check_waits_for_the_preview(dev, target):
    call = qg.Call(target.resource, CHANGE, key="k")
    assert not dev.agent.check(call).awaits_approval
    with qg.record_outcomes() as outcomes:
        dev.agent.run(call, pytest.fail)
    assert (len(target.writes), outcomes[0].is_replay) == (1, False)


def test_a_plain_submit_does_not_wait(dev, target):
    target.may_read.clear()
    assert dev.agent.submit(target.resource, CHANGE).awaits_preview


def test_a_hold_after_the_preview_asks_for_no_repeat(dev, target):
    with pytest.raises(qg.Held) as held:
        run(dev.agent, target, CLEARING, hold="raise")
    assert_advice(held.value, "Once it is approved, the gate carries it out by itself.")
    dev.reviewer.approve(held.value.intent_id)
    assert_written_once(dev, target, held.value)


def test_a_write_on_request_still_asks_for_its_repeat(dev):
    with previewed_target(dev, execute="on_request") as target:
        with pytest.raises(qg.Held, match="the same call carries it out") as held:
            run(dev.agent, target, CLEARING, hold="raise")
        dev.reviewer.approve(held.value.intent_id)
        run(dev.agent, target, CLEARING, hold="raise")
    assert target.writes == [{"phone": ""}]


@pytest.mark.parametrize(("hold", "timeout"), [("raise", None), ("raise", 0.2), ("wait", 0.2)])
def test_a_slow_preview_says_that_the_gate_may_write(dev, target, hold, timeout, monkeypatch):
    if timeout is None:
        monkeypatch.setattr("quorum_gate._calls.previews.PREVIEW_SECONDS", 0.2)
    target.may_read.clear()
    with pytest.raises(qg.Held) as held:
        run(dev.agent, target, CHANGE, hold=hold, timeout=timeout)
    assert_advice(held.value, READING)
    assert "approval" not in held.value.summary
    target.may_read.set()
    assert_written_once(dev, target, held.value)


def test_a_waiting_call_outlasts_a_slow_preview(dev, target, monkeypatch):
    logged = []

    def warning(text: str, *values: object) -> None:
        logged.append(text % values)
        target.may_read.set()

    monkeypatch.setattr("quorum_gate._calls.previews.PREVIEW_SECONDS", 0.1)
    monkeypatch.setattr("quorum_gate._attempt.log.warning", warning)
    target.may_read.clear()
    background(run, dev.agent, target, CHANGE).result(DEADLINE)
    assert [READING in line for line in logged] == [True] and len(target.writes) == 1


@pytest.mark.parametrize(
    ("payload", "lost", "expected"),
    [(CHANGE, "wait=", READING), (CLEARING, "/v1/changes", "carries it out by itself")],
)
def test_an_outage_during_a_wait_says_that_the_gate_may_write(dev, target, payload, lost, expected):
    def forward(seen: Seen) -> bytes | None:
        return None if lost in seen.path else seen.forward(dev)

    with Server(forward) as proxy, pytest.raises(qg.Unavailable) as outage:
        run(qg.Gate(proxy.url, dev.keys["agent"], timeout=3, max_outage=0), target, payload)
    assert_advice(outage.value, expected)
    if payload is CLEARING:
        dev.reviewer.approve(outage.value.intent_id)
    assert_written_once(dev, target, outage.value)


def test_a_freeze_asks_for_no_repeat(dev, target):
    body = {"scope": "resource", "match": target.resource, "reason": "test"}
    freeze = dev.admin.request("PUT", "/v1/freezes", body)
    with pytest.raises(qg.Frozen) as frozen:
        run(dev.agent, target, CHANGE)
    assert_advice(frozen.value, "After the freeze, the gate carries it out by itself.")
    dev.admin.request("POST", f"/v1/freezes/{freeze['id']}/unfreeze", {"reason": "test"})
    assert_written_once(dev, target, frozen.value)


def test_a_running_write_asks_for_no_repeat(dev, target):
    target.may_write.clear()
    intent = dev.agent.wait(dev.agent.submit(target.resource, CHANGE).id)
    with pytest.raises(qg.InDoubt) as doubt:
        dev.agent.resume(intent.id, target.resource, pytest.fail)
    assert_advice(doubt.value, "The gate carries it out by itself.")
    target.may_write.set()
    assert_written_once(dev, target, doubt.value)


def test_a_rule_that_cannot_be_checked_asks_for_no_repeat(dev):
    with previewed_target(dev, "unchecked") as target, pytest.raises(qg.Held) as held:
        run(dev.agent, target, CHANGE, hold="raise")
    assert_advice(held.value, "the gate may carry it out by itself")


@pytest.mark.parametrize(("kind", "continues"), [("freeze", True), ("resolution", False)])
def test_a_doubt_says_whether_the_gate_continues_the_write(kind, continues):
    intent = qg.Intent("int_1", "in_doubt", "", 1, None, (), {"waiting_for": {"kind": kind}})
    told = str(intent.error())
    assert ("carries it out by itself" in told) == continues
    assert ("qgate intent resolve" in told) != continues
