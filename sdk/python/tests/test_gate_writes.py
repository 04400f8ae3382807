"""The round trips of a write that the gate makes, and of a wait for an approval.

Each log entry takes a round trip to the majority, and so does each read that is not `stale`.
"""

import json
import re
import threading
import uuid
from contextlib import contextmanager

import pytest
from support import DEADLINE, SHORT_TIMEOUT, Server, background, http_answer

import quorum_gate as qg

SUBMIT, READ = "POST /v1/intents", "GET /v1/intents/*"
LOCAL_ORDER = "GET /v1/executions/* stale"


@contextmanager
def destination(real, prefix, answer=lambda: None):
    """A resource that the gate writes, and the requests at its target."""
    resource, receipt = f"{prefix}.{uuid.uuid4().hex}", http_answer(200, {"receipt": 7})
    with Server(lambda _: answer() or receipt) as target:
        document = {"kind": "http", "request": {"url": target.url}, "failed_without_effect": [400]}
        real.admin.request("PUT", f"/v1/destinations/{resource}", yaml=json.dumps(document))
        yield resource, target.requests


def patiently(seen, real):
    """Forwards with longer waits, so that a busy machine does not change the counts."""
    if "Gate-Wait" in seen.headers:
        seen.headers.replace_header("Gate-Wait", "6s")
    seen.path = seen.path.replace("wait=2000ms", "wait=6s")
    return seen.forward(real)


def take_routes(proxy):
    """The requests since the last call, without ids and without the feed of changes."""
    requests, proxy.requests = proxy.requests, []
    return [
        f"{seen.method} {re.sub(r'(int|exe)_[0-9a-f]+|[?].*', _blank, seen.path)}"
        + " stale" * ("consistency=stale" in seen.path and "min_index=" in seen.path)
        for seen in requests
        if "/v1/changes" not in seen.path
    ]


def _blank(found):
    return "*" if found[1] else ""


def write(client, resource, n, **options):
    return client.write(resource, {"n": n}, **options).value


def guarded(client, resource, n, **options):
    return client.run(qg.Call(resource, {"n": n}, **options), pytest.fail)


def test_a_write_takes_three_entries_and_one_request(real):
    with (
        destination(real, "allow") as (resource, writes),
        Server(lambda s: patiently(s, real)) as proxy,
    ):
        client = qg.Gate(proxy.url, real.keys["agent"], require_scope=False)
        first = guarded(client, resource, 1)
        # The gate confirms that read while it makes the write.
        assert take_routes(proxy) == [SUBMIT, READ, LOCAL_ORDER, LOCAL_ORDER]
        with qg.record_outcomes() as outcomes:
            assert write(client, resource, 2) == first
        assert take_routes(proxy) == [SUBMIT]
    assert (len(writes), outcomes[0].is_replay) == (2, False)
    entries = real.reviewer.audit(intent=outcomes[0].intent_id)
    assert len({entry["index"] for entry in entries}) <= 3


def test_a_failure_comes_with_the_submit_too(real):
    refusals = [http_answer(400, {}), None]
    with (
        destination(real, "allow", refusals.pop) as (resource, _),
        Server(lambda seen: patiently(seen, real)) as proxy,
    ):
        client = qg.Gate(proxy.url, real.keys["agent"], require_scope=False)
        write(client, resource, 1)
        take_routes(proxy)
        with pytest.raises(qg.NotDone, match="400"):
            write(client, resource, 2)
        assert take_routes(proxy) == [SUBMIT]


def test_a_released_sdk_gets_the_result_too(real, released):
    with destination(real, "allow") as (resource, writes):
        client = released.Gate(real.endpoints, real.keys["agent"])
        result = client.run(released.Call(resource, {"n": 1}), pytest.fail)
        assert result == write(real.agent, resource, 2)
    assert len(writes) == 2


def test_more_calls_than_may_wait_get_their_results_from_a_slow_target(real):
    release = threading.Event()

    def hurried(seen):
        if "Gate-Wait" in seen.headers:
            seen.headers.replace_header("Gate-Wait", "1ms")
        seen.path = seen.path.replace("wait=2000ms", "wait=1ms")
        if "/v1/changes?after" in seen.path:
            release.set()
        return seen.forward(real)

    def slowly():
        release.wait(DEADLINE)

    with destination(real, "allow", slowly) as (resource, writes), Server(hurried) as proxy:
        client = qg.Gate(proxy.url, real.keys["agent"], require_scope=False)
        first = write(client, resource, 0)
        release.clear()
        calls = [background(write, client, resource, n) for n in range(1, 11)]
        assert [call.result(DEADLINE) for call in calls[:1]] == [first]
        release.set()
        assert [call.result(DEADLINE) for call in calls] == [first] * 10
    assert len(writes) == 11


@pytest.mark.parametrize(("call", "kind"), [(write, qg.InDoubt), (guarded, qg.Unavailable)])
def test_a_lost_answer_says_that_the_write_may_have_happened(real, call, kind):
    is_lost = threading.Event()

    def lose_answers(seen):
        answer = seen.forward(real)
        return None if is_lost.is_set() else answer

    with destination(real, "allow") as (resource, writes), Server(lose_answers) as proxy:
        client = qg.Gate(proxy.url, real.keys["agent"], timeout=SHORT_TIMEOUT, require_scope=False)
        first = call(client, resource, 1)
        is_lost.set()
        with pytest.raises(kind, match="key") as lost:
            call(client, resource, 2, key="k")
        assert "may have made the write" in lost.value.for_model
        is_lost.clear()
        assert call(client, resource, 2, key="k") == first
    assert len(writes) == 2


def test_a_guard_names_its_intent_if_the_gate_stops_during_the_write(real):
    is_doomed, has_stopped = threading.Event(), threading.Event()

    def stop_at_the_first_wait(seen):
        answer = seen.forward(real)
        if is_doomed.is_set() and ("Gate-Wait" in seen.headers or seen.method == "GET"):
            has_stopped.set()
        return None if has_stopped.is_set() else answer

    with destination(real, "allow") as (resource, writes), Server(stop_at_the_first_wait) as proxy:
        client = qg.Gate(
            proxy.url, real.keys["agent"], timeout=SHORT_TIMEOUT, max_outage=0, require_scope=False
        )
        guarded(client, resource, 1)
        is_doomed.set()
        with pytest.raises(qg.InDoubt) as doubt:
            guarded(client, resource, 2)
        assert real.agent.wait(doubt.value.intent_id, until="done").phase == "succeeded"
    assert len(writes) == 2


def test_a_write_that_was_never_sent_is_not_in_doubt(fake):
    fake.close()
    with pytest.raises(qg.Unavailable):
        fake.client(timeout=0.2).write("allow.notes", {})


@pytest.mark.parametrize("decision", ["approve", "reject"])
def test_a_waiter_learns_of_a_decision_without_a_confirmed_read(real, decision):
    is_waiting = threading.Event()

    def forward(seen):
        if "/v1/changes?after" in seen.path:
            is_waiting.set()
        return seen.forward(real)

    intent = real.agent.submit("hold.notes", {"n": 1})
    with Server(forward) as proxy:
        waiting = background(
            qg.Gate(proxy.url, real.keys["agent"], require_scope=False).wait, intent.id
        )
        is_waiting.wait(DEADLINE)
        decided = getattr(real.reviewer, decision)(intent.id)
        assert waiting.result(DEADLINE).phase == decided.phase
        assert take_routes(proxy).count(READ) == 1


def test_a_waiter_reads_again_if_no_node_reaches_the_index_of_the_feed(real):
    is_waiting = threading.Event()

    def restored(seen):
        if "min_index" in seen.path:
            is_waiting.set()
            return http_answer(503, {"error": "no_quorum"})
        return seen.forward(real)

    intent = real.agent.submit("hold.notes", {"n": 1})
    with Server(restored) as proxy:
        client = qg.Gate(proxy.url, real.keys["agent"], timeout=2, require_scope=False)
        waiting = background(client.wait, intent.id)
        is_waiting.wait(DEADLINE)
        real.reviewer.approve(intent.id)
        assert waiting.result(DEADLINE).phase == "allowed"


def test_an_approved_write_is_not_claimed_by_its_caller(real):
    with (
        destination(real, "hold") as (resource, writes),
        Server(lambda s: patiently(s, real)) as proxy,
    ):
        call = background(
            write, qg.Gate(proxy.url, real.keys["agent"], require_scope=False), resource, 1
        )
        real.reviewer.approve(real.held()[0].id)
        call.result(DEADLINE)
        confirmed = [route for route in take_routes(proxy) if not route.endswith("stale")]
    assert confirmed in ([SUBMIT], [SUBMIT, READ]) and len(writes) == 1
