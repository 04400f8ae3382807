"""What only a real gate has: windows, freezes, connectors, workers, batches and webhooks."""

import asyncio
import copy
import itertools
import json
import pickle
import queue
import threading

import pytest
from support import DEADLINE, Server, background, http_answer

import quorum_gate as qg


def put(real, kind, name, document):
    real.admin.request("PUT", f"/v1/{kind}/{name}", yaml=json.dumps(document))


def test_a_parameter_is_a_dedup_key(real):
    calls = []

    @real.agent.guard("calls")
    def call_lead(lead_id):
        calls.append(lead_id)

    call_lead("L-1")
    with pytest.raises(qg.Duplicate) as duplicate:
        call_lead(lead_id="L-1")
    assert duplicate.value.intent_id == next(real.agent.intents()).id
    assert calls == ["L-1"]


def test_a_simulation_explains_its_count(real):
    simulation = real.agent.simulate("allow.notes", {"notes": [{"id": 1}, {"id": 2}]})
    assert (simulation.record_count, simulation.counted) == (2, "2 records in `$.notes`")


def test_a_frozen_call_runs_when_it_is_repeated_after_the_freeze(real):
    body = {"scope": "resource", "match": "allow.frozen", "reason": "vendor outage"}
    freeze = real.reviewer.request("PUT", "/v1/freezes", body)
    call = qg.Call("allow.frozen", {})
    with pytest.raises(qg.Frozen, match="vendor outage") as frozen:
        real.agent.run(call, pytest.fail)
    real.reviewer.request("POST", f"/v1/freezes/{freeze['id']}/unfreeze", {"reason": "back"})
    assert real.agent.run(call, lambda _: 1) == 1
    assert [intent.id for intent in real.agent.intents()] == [frozen.value.intent_id]


@pytest.mark.parametrize("execute", ["on_approval", "on_request"])
@pytest.mark.parametrize("decision", ["allow", "hold"])
def test_where_a_connector_serves_the_gate_writes(real, execute, decision):
    resource = f"{decision}.{execute}"
    with Server(lambda _: http_answer(200, {"ticket": 7})) as target:
        document = {"kind": "http", "execute": execute, "request": {"url": target.url}}
        put(real, "destinations", resource, document)
        call = qg.Call(resource, {"n": 1}, key="k")
        first = background(real.agent.run, call, pytest.fail)
        if decision == "hold":
            real.reviewer.approve(real.held()[0].id)
        assert first.result(DEADLINE) == real.agent.run(call, pytest.fail)
    assert "ticket" in str(first.result())
    assert [json.loads(seen.body) for seen in target.requests] == [{"n": 1}]


@pytest.mark.parametrize(("status", "kind"), [(422, qg.NotDone), (500, qg.InDoubt)])
def test_a_connectors_failure_is_the_calls(real, status, kind):
    with Server(lambda _: http_answer(status, {})) as target:
        document = {"kind": "http", "request": {"url": target.url}, "failed_without_effect": [422]}
        put(real, "destinations", f"allow.s{status}", document)
        with pytest.raises(kind):
            real.agent.run(qg.Call(f"allow.s{status}", {}), pytest.fail)


def test_a_call_is_judged_again_if_policy_changed_since_it_was_allowed(real):
    call = qg.Call("allow.tightened", {}, key="k", hold="raise")
    assert real.agent.check(call).phase == "allowed"
    rule = {"name": "t", "resource": call.resource, "policies": [{"require_approval": "always"}]}
    put(real, "policies", "tightened", {"gates": [rule]})
    with pytest.raises(qg.Held):
        real.agent.run(call, pytest.fail)


def test_a_batch_answers_each_item(real):
    bodies = [
        {"resource": "allow.notes", "trigger": "write", "payload": {"text": "a\u2028\n"}},
        {"resource": "hold.notes", "trigger": "write", "payload": {}, "request_key": "k"},
        {"resource": "calls", "trigger": "write", "payload": {"lead_id": "batch"}},
        {"resource": "calls", "trigger": "write", "payload": {"lead_id": "batch"}},
        {"resource": 5},
    ]
    items = real.agent.batch(bodies)
    found = [getattr(item, "phase", type(item)) for item in items]
    assert found == ["allowed", "held", "allowed", qg.Duplicate, qg.Refused]
    real.reviewer.reject(items[1].id)
    assert real.agent.batch(bodies[1:2])[0].phase == "rejected"


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_a_worker_reports_each_order_and_outlives_failures(real, kind):
    real.register(f"worker-{kind}", "worker")
    resource = f"allow.{kind}"
    intents = [real.agent.submit(resource, {"n": n}) for n in (0, 2)]

    def handle(order):
        return 6 // order.payload["n"]

    async def handle_async(order):
        return handle(order)

    if kind == "sync":
        assert real.client("worker-sync").work(handle, [resource], limit=2) == 2
    else:
        worker = real.async_client("worker-async")
        assert asyncio.run(worker.work(handle_async, [resource], limit=2)) == 2
    failed, succeeded = (real.agent.intent(intent.id) for intent in intents)
    assert (failed.phase, failed.raw["effect"]) == ("in_doubt", None)
    assert real.agent.execution(succeeded.raw["execution_id"])["result"] == {"value": 3}
    assert real.client(f"worker-{kind}").claim([resource]) is None


def test_a_worker_ends_when_it_is_stopped_or_refused(real):
    stop = threading.Event()
    real.agent.submit("allow.stop", {})
    assert real.admin.work(lambda _: stop.set(), "allow.stop", stop=stop) == 1
    with pytest.raises(qg.Refused, match="403"):
        real.agent.work(pytest.fail)


def test_changes_and_the_audit_log_follow_an_intent(real):
    intent = real.agent.submit("hold.notes", {})
    real.reviewer.reject(intent.id)
    change = next(real.agent.changes(after=intent.raw["audit_leaf"]))
    assert (change["intent_id"], change["phase"]) == (intent.id, "rejected")

    async def kinds():
        auditor = real.async_client("auditor")
        return [entry["event_type"] async for entry in auditor.audit(intent=intent.id, limit=1)]

    assert asyncio.run(kinds()) == ["intent_submitted", "rejected"]
    with pytest.raises(qg.Refused, match="403"):
        next(real.agent.tail())


def test_a_tail_starts_now(real):
    real.agent.submit("allow.tail", {})
    before = next(real.agent.intents()).id
    first = background(next, real.reviewer.tail(resource="allow.tail"))
    for n in itertools.takewhile(lambda _: not first.done(), range(2000)):
        real.agent.submit("allow.tail", {"n": n})
    assert first.result(DEADLINE)["intent_id"] != before


def test_a_real_delivery_has_a_valid_signature(real):
    deliveries = queue.Queue()
    with Server(lambda seen: deliveries.put(seen) or http_answer(200, {})) as receiver:
        intent = real.agent.submit("hold.notes", {})
        body = {"intentId": intent.id, "url": receiver.url, "secret": "whsec-é"}
        real.agent.request("POST", "/v1/webhooks/register", body)
        real.reviewer.approve(intent.id)
        seen = deliveries.get(timeout=DEADLINE)
    event = qg.verify_webhook(seen.body, seen.headers["X-Gate-Signature"], "whsec-é")
    assert (event["intentId"], event["event"]) == (intent.id, "approved")


BODY = b'{"intentId":"int_2c2846cac3071a90","event":"approved"}'
SIGNATURE = "t=1790000000000,v1=3e9cc0050d02998aa6884237cbe72f2c046bd9015b8889699d31cd2755f48c40"
GENUINE = {"body": BODY, "signature": SIGNATURE, "secret": "whsec-4711", "now": 1790000300}


@pytest.mark.parametrize(
    "change",
    [
        {"body": BODY + b" "},
        {"secret": "other"},
        {"signature": None},
        {"signature": SIGNATURE.replace("t=179", "t=180"), "now": 1800000000},
        {"signature": SIGNATURE[:-1] + "é"},
        {"now": 1790000301},
        {"now": 1789999699},
    ],
)
def test_a_webhook_that_is_not_genuine_is_refused(change):
    assert qg.verify_webhook(**GENUINE)["event"] == "approved"
    with pytest.raises(qg.InvalidSignature):
        qg.verify_webhook(**GENUINE | change)


@pytest.mark.parametrize(
    ("endpoint", "key"),
    [
        ("gate_sk_secret", "k"),
        ("http://user:secret@localhost", "k"),
        ("http://localhost:secret", "k"),
        ("http://localhost/a b", "k"),
        ([], "k"),
        ("http://localhost", "secret\r\nX: 1"),
    ],
)
def test_wrong_settings_are_refused_without_being_quoted(endpoint, key):
    with pytest.raises(qg.Misconfigured) as caught:
        qg.Gate(endpoint, key)
    assert "secret" not in str(caught.value)


def test_a_gate_made_at_import_finds_its_key_later_or_is_redirected(fake, monkeypatch):
    monkeypatch.delenv("QGATE_API_KEY")
    gate, call = qg.Gate(), qg.Call("allow.notes", {})
    with fake.redirect(gate):
        assert gate.run(call, lambda _: 1) == 1
    with pytest.raises(qg.Misconfigured, match="QGATE_API_KEY"):
        gate.run(call, pytest.fail)
    monkeypatch.setenv("QGATE_API_KEY", fake.keys["agent"])
    with gate:
        assert gate.run(call, lambda _: 2) == 2
    assert copy.deepcopy(gate) is gate
    with pytest.raises(TypeError, match="QGATE_API_KEY"):
        pickle.dumps(fake.admin)


def test_errors_are_one_line_and_cross_processes():
    error = qg.Rejected("no\n\x1b[2J" + "x" * 5000, intent_id="int_1", url="http://localhost/")
    assert str(error).isprintable()
    assert len(error.for_model) < 1200
    assert str(pickle.loads(pickle.dumps(error))) == str(error)


def test_an_endpoint_may_end_in_the_route_of_a_submit(real):
    def submit(path):
        return qg.Gate(real.endpoints[0] + path, real.keys["agent"]).submit("allow.notes", {})

    assert {submit(path).phase for path in ("/v1", "/v1/intents/", "/v1/propose")} == {"allowed"}
    with pytest.raises(qg.Refused, match="the endpoint has a path"):
        submit("/api")


def test_a_request_for_changes_is_a_rejection_with_its_reason(real):
    intent = real.agent.submit("hold.notes", {"amount": 600}, trigger="write")
    error = real.reviewer.request_changes(intent.id, "refund only shipping").error()
    assert isinstance(error, qg.ChangesRequested) and isinstance(error, qg.Rejected)
    assert error.detail == "refund only shipping"
    repeated = real.agent.submit("hold.notes", {"amount": 600}, trigger="write").error()
    assert isinstance(repeated, qg.Held) and "refund only shipping" in repeated.for_model


def test_only_an_agent_that_verifies_users_can_mark_one_as_verified(real):
    user = {"on_behalf_of": "ada", "on_behalf_of_verified": True}
    with pytest.raises(qg.Refused):
        real.agent.submit("allow.notes", {}, **user)
    body = {"name": "portal", "verifies_users": True}
    portal = qg.Gate(
        real.endpoints, real.admin.request("POST", "/v1/agents/register", body)["apiKey"]
    )
    assert portal.simulate("allow.notes", {}, **user).outcome == "allow"
    raw = portal.intent(portal.submit("allow.notes", {}, **user).id).raw
    assert {name: raw[name] for name in user} == user


def test_concurrent_calls_each_get_the_id_of_their_own_intent(real):
    async def write(n):
        with qg.record_outcomes() as outcomes:
            await real.agent.arun(qg.Call("allow.notes", {"n": n}), len)
        (outcome,) = outcomes
        return real.agent.intent(outcome.intent_id).payload["n"]

    async def main():
        return await asyncio.gather(*map(write, range(10)))

    assert asyncio.run(main()) == list(range(10))


def test_a_refusal_names_its_field_once(real):
    with pytest.raises(qg.Refused, match="invalid_request: key_lifetime: expected"):
        real.agent.submit("allow.r", {}, key="k", key_lifetime="91d")


def test_a_reused_key_names_the_options_that_must_not_change(real):
    real.agent.run(qg.Call("allow.r", {}, key="options"), len)
    with pytest.raises(qg.KeyReused, match="expires_in and join"):
        real.agent.run(qg.Call("allow.r", {}, key="options", expires_in="7d"), len)
