"""Many held calls, and a cluster that changes under them."""

import asyncio
import itertools
import threading
import time

import pytest
from support import DEADLINE, POLICIES, Server, background

import quorum_gate as qg


def test_500_held_calls_share_one_connection_and_leave_the_loop_running(real):
    polls, most_polls = set(), []

    def watch(seen):
        if "/v1/changes" in seen.path:
            polls.add(seen)
            most_polls.append(len(polls))
        try:
            return seen.forward(real)
        finally:
            polls.discard(seen)

    async def main(gate):
        @gate.guard("hold.notes")
        async def write(n: int) -> int:
            writes.append(n)
            return n

        threads = threading.active_count()
        calls = asyncio.gather(*(write(n) for n in range(500)))
        held = await asyncio.to_thread(real.held, 500, timeout=DEADLINE)
        # The loop's own thread time, so that a busy machine does not count against the SDK.
        before = time.thread_time()
        for _ in range(1000):
            await asyncio.sleep(0)
        assert time.thread_time() - before < 0.5
        assert threading.active_count() - threads < 30
        assert (writes, calls.done()) == ([], False)
        reviewer = real.async_client("reviewer")
        paths = [f"/v1/intents/{intent.id}/approve" for intent in held]
        await asyncio.gather(*(reviewer.request("POST", path, {}) for path in paths))
        return await calls

    writes = []
    with Server(watch) as proxy:
        assert asyncio.run(
            main(qg.AsyncGate(proxy.url, real.keys["agent"], require_scope=False))
        ) == list(range(500))
    assert sorted(writes) == list(range(500))
    assert max(most_polls) == 1
    assert not [seen for seen in proxy.sent("/v1/intents/") if "wait=" in seen.path]
    # Eight for requests, four for heartbeats and reports, and the one that waits.
    assert proxy.most_connections <= 13


@pytest.mark.qgate(POLICIES, nodes=3)
def test_held_calls_and_an_audit_tail_survive_the_leaders_death(qgate):
    leader = qgate.leader()
    nodes = sorted(qgate.endpoints, key=lambda url: url != qgate.endpoints[leader - 1])
    gate, writes = qg.Gate(nodes, timeout=DEADLINE), []
    auditor = qg.Gate(nodes, qgate.keys["auditor"])
    tail = auditor.tail(after=0, resource="hold.notes")
    calls = [
        background(gate.run, qg.Call("hold.notes", {"n": n}), writes.append) for n in range(20)
    ]
    held = qgate.held(20)
    entries = [next(tail)]
    for intent in held[:10]:
        qgate.reviewer.approve(intent.id)
    qgate.kill(leader)
    for intent in held[10:]:
        qgate.reviewer.approve(intent.id)
    assert [call.result(DEADLINE) for call in calls] == [None] * 20
    assert sorted(write["n"] for write in writes) == list(range(20))
    assert [intent.phase for intent in gate.intents()] == ["succeeded"] * 20
    assert qgate.leader() != leader
    recorded = list(auditor.audit(resource="hold.notes", limit=7))
    assert entries + list(itertools.islice(tail, len(recorded) - 1)) == recorded


@pytest.mark.qgate(POLICIES)
def test_a_held_call_outlasts_a_restart_of_the_gate(qgate):
    gate = qg.Gate(timeout=2)
    waiting = background(gate.run, qg.Call("hold.notes", {}), lambda _: 1)
    (intent,) = qgate.held()
    qgate.restart(env={"TZ": "UTC"})
    qgate.reviewer.approve(intent.id)
    assert waiting.result(DEADLINE) == 1
