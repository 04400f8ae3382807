"""An allowed call takes two requests: a submit that claims, and a report."""

import asyncio
import cProfile
import pstats
import re
import threading

import pytest
from support import DEADLINE, SHORT_TIMEOUT, Server, background, http_answer, python

import quorum_gate as qg

SUBMIT, REPORT = "POST /v1/intents", "POST /v1/executions/*/report"


def routes(proxy):
    paths = [re.sub(r"(int|exe)_\w+", "*", seen.path.partition("?")[0]) for seen in proxy.requests]
    return [f"{seen.method} {path}" for seen, path in zip(proxy.requests, paths, strict=True)]


def writer(client, form, writes, **options):
    """A guarded write. A method asks for twins, which an older SDK may have left."""
    if form == "function":
        return lambda n: client.run(qg.Call("allow.notes", {"n": n}, **options), writes.append)

    class Notes:
        @client.guard("allow.notes", **options)
        def write(self, n):
            writes.append({"n": n})

    return Notes().write


each_form = pytest.mark.parametrize("form", ["function", "method"])


@each_form
def test_an_allowed_call_takes_two_requests_and_two_log_entries(real, form):
    with Server(lambda seen: seen.forward(real)) as proxy:
        writer(qg.Gate(proxy.url, real.keys["agent"], require_scope=False), form, writes := [])(1)
    assert (writes, routes(proxy)) == ([{"n": 1}], [SUBMIT, REPORT])
    (intent,) = real.agent.intents()
    entries = list(real.reviewer.audit(intent=intent.id))
    assert (len(entries), len({entry["index"] for entry in entries})) == (3, 2)


def test_only_a_guarded_call_asks_for_a_minimal_answer(real):
    with Server(lambda seen: seen.forward(real)) as proxy:
        client = qg.Gate(proxy.url, real.keys["agent"], require_scope=False)
        writer(client, "function", [])(1)
        intent = client.submit("allow.notes", {"n": 2})
    preferred = [seen.headers["Prefer"] for seen in proxy.requests]
    assert preferred == ["return=minimal", None, None]
    assert intent.approval_digest


def test_two_clients_under_one_key_get_one_claim(real):
    both_answered, writes = threading.Barrier(2), []

    def together(seen):
        answer = seen.forward(real)
        if seen.path.partition("?")[0] == "/v1/intents":
            both_answered.wait(DEADLINE)
        return answer

    with Server(together) as proxy:
        clients = [qg.Gate(proxy.url, real.keys["agent"], require_scope=False) for _ in range(2)]
        calls = [background(writer(one, "function", writes, key="k"), 1) for one in clients]
        for call in calls:
            call.result(DEADLINE)
    assert writes == [{"n": 1}]


@each_form
@pytest.mark.parametrize("join", [None, True])
def test_two_equal_calls_that_overlap_write_once_only_if_they_join(real, form, join):
    both_answered, writes = threading.Barrier(2), []

    def together(seen):
        answer = seen.forward(real)
        if seen in proxy.requests[:2]:
            both_answered.wait(DEADLINE)
        return answer

    with Server(together) as proxy:
        write = writer(
            qg.Gate(proxy.url, real.keys["agent"], require_scope=False), form, writes, join=join
        )
        for call in [background(write, 1) for _ in range(2)]:
            call.result(DEADLINE)
    assert len(writes) == (1 if join else 2)


def test_a_doubt_of_the_released_sdk_stops_a_retry_on_another_object(real, released):
    class Broken(list):
        def append(self, _):
            raise TimeoutError

    with pytest.raises(released.InDoubt) as first:
        writer(released.Gate(real.endpoints, real.keys["agent"]), "method", Broken())(1)
    with pytest.raises(qg.InDoubt) as second:
        writer(real.agent, "method", [])(1)
    assert second.value.intent_id == first.value.intent_id


@pytest.mark.parametrize(
    ("form", "phases"),
    [("function", ["succeeded"]), ("method", ["succeeded"]), ("method", ["succeeded", "failed"])],
)
def test_a_retry_gets_the_order_of_a_submit_that_had_no_answer(real, form, phases):
    is_back, writes = threading.Event(), []

    def lose_answers(seen):
        answer = seen.forward(real)
        return answer if is_back.is_set() else None

    has_expired = "failed" in phases
    with Server(lose_answers) as proxy:
        client = qg.Gate(proxy.url, real.keys["agent"], timeout=SHORT_TIMEOUT, require_scope=False)
        write = writer(client, form, writes, lease=5 if has_expired else 60)
        with pytest.raises(qg.Unavailable):
            write(1)
        if has_expired:
            next(change for change in real.agent.changes(after=0) if change["phase"] == "in_doubt")
        is_back.set()
        write(1)
    assert (writes, [intent.phase for intent in real.agent.intents()]) == ([{"n": 1}], phases)


def test_a_call_that_is_cancelled_during_its_submit_can_be_repeated(real):
    submitted, release = threading.Event(), threading.Event()
    call = qg.Call("allow.notes", {}, key="k")

    def delay(seen):
        answer = seen.forward(real)
        submitted.set()
        release.wait(DEADLINE)
        return answer

    async def cancel(client):
        task = asyncio.create_task(client.arun(call, pytest.fail))
        await asyncio.to_thread(submitted.wait, DEADLINE)
        task.cancel()
        await asyncio.wait([task])

    with Server(delay) as proxy:
        asyncio.run(cancel(qg.Gate(proxy.url, real.keys["agent"], require_scope=False)))
        release.set()
        assert real.agent.run(call, lambda _: 1) == 1


def test_a_call_returns_before_a_background_report_and_an_equal_one_waits_for_it(real):
    release, writes = threading.Event(), []

    def delay_reports(seen):
        if "/report" in seen.path:
            release.wait(DEADLINE)
        return seen.forward(real)

    async def on_off_on(client):
        def switch(state):
            return client.arun(qg.Call("allow.light", {"on": state}), writes.append)

        await switch(True)
        again = asyncio.create_task(switch(True))
        await asyncio.create_task(switch(False))
        assert [intent.phase for intent in real.agent.intents()] == ["claimed"] * 2
        release.set()
        await again

    with Server(delay_reports) as proxy:
        client = qg.Gate(
            proxy.url,
            real.keys["agent"],
            timeout=300,
            report_in_background=True,
            require_scope=False,
        )
        asyncio.run(asyncio.wait_for(on_off_on(client), DEADLINE))
        for intent in real.agent.intents():
            assert real.agent.wait(intent.id, until="done").phase == "succeeded"
    assert [write["on"] for write in writes] == [True, False, True]


def test_a_process_sends_its_background_reports_before_it_exits(real):
    def refuse_at_first(seen):
        is_early = "/report" in seen.path and len(proxy.sent("/report")) < 4
        return http_answer(503, {}) if is_early else seen.forward(real)

    script = """
import sys, quorum_gate as qg
qg.Gate(sys.argv[1], report_in_background=True).run(qg.Call("allow.notes", {}), print)
"""
    with Server(refuse_at_first) as proxy, python(real, "-c", script, proxy.url) as process:
        assert process.communicate(timeout=DEADLINE) == ("{}\n", "")
    assert [intent.phase for intent in real.agent.intents()] == ["succeeded"]


@each_form
def test_an_allowed_call_makes_few_python_calls_in_the_callers_thread(real, form):
    write, profile = writer(real.agent, form, []), cProfile.Profile()
    write(1)
    profile.runcall(write, 2)
    assert pstats.Stats(profile).total_calls < 450
