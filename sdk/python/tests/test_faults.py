"""A gate that is gone, slow or wrong, and callers that die: never a write too many."""

import asyncio
import json
import signal
import socket
import ssl
import threading
from contextlib import ExitStack

import pytest
import trustme
from support import DEADLINE, SHORT_TIMEOUT, Server, background, http_answer, python

import quorum_gate as qg

CALL = qg.Call("allow.notes", {"n": 1}, key="k")
ALLOWED = {"intentId": "int_1", "phase": "allowed", "revision": 1, "status": "approved"}


@pytest.fixture
def serve():
    with ExitStack() as servers:
        yield lambda *args: servers.enter_context(Server(*args))


def assert_no_write(endpoint, key="gate_sk_secret", **options):
    with pytest.raises(qg.Unavailable) as caught:
        qg.Gate(endpoint, key, **{"timeout": 0.2} | options).run(CALL, pytest.fail)
    assert key not in str(caught.value)
    return caught.value


def test_an_unreachable_gate_means_no_write():
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        error = assert_no_write(f"http://localhost:{unused.getsockname()[1]}")
    assert "localhost" in str(error)
    assert "localhost" not in error.for_model


def test_a_silent_gate_fails_all_queued_calls_within_the_timeout(serve):
    server = serve(lambda _: server.closed.wait() and None)
    gate = qg.AsyncGate(server.url, "key", timeout=0.5)

    async def main():
        calls = [gate.arun(CALL, pytest.fail) for _ in range(400)]
        # One after the other, over the bounded connections, they would need 25 seconds.
        return await asyncio.wait_for(asyncio.gather(*calls, return_exceptions=True), 15)

    assert {type(error) for error in asyncio.run(main())} == {qg.Unavailable}


NONSENSE = {
    "hang-up": None,
    "not HTTP": b"SSH-2.0\r\n\r\n",
    "endless head": b"HTTP/1.1 200 OK\r\nX: " + b"x" * 100_000,
    "cut off": b'HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 99\r\n\r\n{"phase"',
    "huge": b"HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\n",
    "bad chunk": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
    "page": http_answer(200, b"<html>approved</html>"),
    "page of a proxy": http_answer(404, b"<html>"),
    "list": http_answer(200, [ALLOWED]),
    "deep": http_answer(200, b"[" * 100_000),
    "status only": http_answer(200, {"status": "approved"}),
    "unknown phase": http_answer(200, ALLOWED | {"phase": "fine"}),
    "id with a path": http_answer(200, ALLOWED | {"intentId": "../x"}),
    "allowed, but no order": http_answer(200, ALLOWED),
    "allowed with 500": http_answer(500, ALLOWED),
    "overloaded": http_answer(503, {"error": "overloaded"}, "Retry-After: 9999\r\n"),
}


@pytest.mark.parametrize("name", NONSENSE)
def test_nonsense_means_no_write(serve, name):
    assert_no_write(serve(lambda _: NONSENSE[name]).url)


def test_an_unavailable_archive_is_not_blamed_on_the_endpoint(serve):
    answer = http_answer(503, {"error": "archive_unavailable"}, "Retry-After: 9\r\n")
    gate = qg.Gate(serve(lambda _: answer).url, "key", timeout=2)
    with pytest.raises(qg.Unavailable, match="cannot read its archive"):
        gate.intent("int_0000000000000001")


@pytest.mark.parametrize(
    "change",
    [{"intent_id": "int_1"}, {"resource": "x"}, {"run_by": None}, {"execution_token": "a\r\nb"}],
)
@pytest.mark.parametrize("claims", [True, False])
def test_an_order_that_is_not_for_this_call_means_no_write(real, serve, change, claims):
    proxy = serve(lambda seen: seen.forward(real, change, claims))
    assert_no_write(proxy.url, real.keys["agent"], timeout=0.5)


def test_a_redirect_is_not_followed(serve):
    elsewhere = serve(lambda _: http_answer(200, ALLOWED))
    assert_no_write(serve(lambda _: http_answer(307, b"", f"Location: {elsewhere.url}\r\n")).url)
    assert elsewhere.requests == []


def test_https_verifies_the_certificate_and_keeps_a_path(real, serve):
    authority, tls = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1").configure_cert(tls)

    def below_prefix(seen):
        assert seen.path.startswith("/gate/v1/")
        seen.path = seen.path.removeprefix("/gate")
        return seen.forward(real)

    proxy = serve(below_prefix, tls)
    assert_no_write(proxy.url + "/gate", timeout=1)
    assert proxy.requests == []
    trusting = ssl.create_default_context(cadata=authority.cert_pem.bytes().decode())
    gate = qg.Gate(proxy.url + "/gate/", real.keys["agent"], ssl_context=trusting)
    assert gate.run(CALL, lambda _: 1) == 1


@pytest.mark.parametrize("claims", [True, False])
def test_lost_answers_are_retried_under_the_same_key(real, serve, claims):
    def lose_each_first_answer(seen):
        answer = seen.forward(real, claims=claims)
        return answer if sum(other.path == seen.path for other in proxy.requests) > 1 else None

    proxy, writes = serve(lose_each_first_answer), []
    qg.Gate(proxy.url, real.keys["agent"]).run(qg.Call("allow.notes", {}), writes.append)
    assert writes == [{}]
    assert [intent.phase for intent in real.agent.intents()] == ["succeeded"]
    first, second = proxy.sent("/v1/intents" if claims else "/execute")
    assert first.headers["Idempotency-Key"] == second.headers["Idempotency-Key"]


def test_a_silent_node_is_passed_over(real, serve):
    silent = serve(lambda _: silent.closed.wait() and None)
    gate = qg.Gate([silent.url, *real.endpoints], real.keys["agent"])
    assert gate.run(CALL, lambda _: 1) == 1
    assert len(silent.requests) == 1


def test_an_order_that_ended_on_its_way_is_not_run(fake, serve):
    def late(seen):
        if "/execute" not in seen.path:
            return seen.forward(fake)
        answer = seen.forward(fake)
        if len(proxy.sent("/execute")) > 1:
            return answer
        fake.advance(6)
        return proxy.closed.wait() and None

    proxy = serve(late)
    gate = qg.Gate([proxy.url] * 3, fake.keys["agent"], timeout=6)
    with pytest.raises(qg.NotDone) as caught:
        gate.run(qg.Call("allow.notes", {}, lease=5), pytest.fail)
    assert fake.agent.wait(caught.value.intent_id, until="done").raw["effect"] == "none"


def test_a_write_succeeds_while_its_report_is_still_retried(fake, serve, caplog):
    is_back = threading.Event()
    proxy = serve(lambda s: s.forward(fake) if "report" not in s.path or is_back.is_set() else None)
    gate = qg.Gate(proxy.url, fake.keys["agent"], timeout=SHORT_TIMEOUT)
    assert gate.run(CALL, lambda _: 7) == 7
    assert "has not confirmed the report" in caplog.text
    is_back.set()
    assert fake.agent.run(CALL, pytest.fail) == 7


def test_a_result_that_the_gate_refuses_does_not_lose_the_report(real):
    assert real.agent.run(CALL, lambda _: "\0") == "\0"
    with pytest.raises(qg.AlreadyDone, match="refused the result"):
        real.agent.run(CALL, pytest.fail)


def test_a_wait_ends_when_the_outage_is_too_long(fake, serve):
    proxy = serve(lambda seen: None if proxy.sent("after=") else seen.forward(fake))
    gate = qg.Gate(proxy.url, fake.keys["agent"], timeout=SHORT_TIMEOUT, max_outage=0.5)
    with pytest.raises(qg.Unavailable) as caught:
        gate.run(qg.Call("hold.notes", {}), pytest.fail)
    assert caught.value.intent_id == fake.held()[0].id


def test_a_decision_before_the_feed_has_a_cursor_is_not_missed(real, serve):
    def approve_first(seen):
        if "/v1/changes" in seen.path and len(proxy.sent("/v1/changes")) == 1:
            real.reviewer.approve(real.held()[0].id)
        return seen.forward(real)

    proxy = serve(approve_first)
    call = qg.Call("hold.notes", {}, timeout=DEADLINE)
    assert qg.Gate(proxy.url, real.keys["agent"]).run(call, lambda _: 1) == 1


def test_a_decision_that_the_feed_has_passed_is_not_missed(real, serve):
    def answer_late(seen):
        answer = seen.forward(real)
        if b"hold.late" in seen.body:
            for intent in reversed(real.held(3)[1:]):
                real.reviewer.approve(intent.id)
            # Approved after the late one, so the feed is past that when this returns.
            earlier.result(DEADLINE)
        return answer

    gate = qg.Gate(serve(answer_late).url, real.keys["agent"])
    background(gate.run, qg.Call("hold.stays", {}), pytest.fail)
    real.held(1)
    earlier = background(gate.run, qg.Call("hold.earlier", {}), lambda _: 1)
    real.held(2)
    assert gate.run(qg.Call("hold.late", {}, timeout=DEADLINE), lambda _: 2) == 2


def test_a_feed_that_announces_an_approval_permits_nothing(real, serve):
    def announce(seen):
        if "after=" not in seen.path:
            return seen.forward(real)
        change = {"intent_id": real.held()[0].id, "phase": "allowed"}
        return http_answer(200, {"changes": [change], "next": 0})

    with pytest.raises(qg.Unavailable):
        qg.Gate(serve(announce).url, real.keys["agent"]).run(qg.Call("hold.r", {}), pytest.fail)


KILLED = """
import os, signal, quorum_gate

@quorum_gate.Gate().guard("allow.notes", key="k", scope="", lease=5)
def write(n):
    print("written", flush=True)
    os.kill(os.getpid(), signal.SIGKILL)

write(1)
"""


def test_killed_between_write_and_report_is_in_doubt_while_a_slow_write_is_not(real):
    release = threading.Event()
    started = threading.Event()

    async def blocks_its_loop(_):
        started.set()
        return release.wait(DEADLINE)

    slow_call = qg.Call("allow.slow", {}, key="slow", lease=5)
    slow = background(asyncio.run, real.agent.arun(slow_call, blocks_its_loop))
    assert started.wait(DEADLINE)
    with python(real, "-c", KILLED) as killed:
        assert killed.communicate()[0] == "written\n"
    assert killed.returncode == -signal.SIGKILL
    repeat = qg.Call("allow.notes", {"n": 1}, action="write", key="k")
    with pytest.raises(qg.InDoubt) as doubt:
        real.agent.run(repeat, pytest.fail)
    # A later lease has ended, so only heartbeats can have kept this one.
    assert real.agent.check(slow_call).phase == "claimed"
    release.set()
    assert slow.result(DEADLINE) is True
    real.reviewer.resolve(doubt.value.intent_id, "succeeded", reason="found at the target")
    with pytest.raises(qg.AlreadyDone):
        real.agent.run(repeat, pytest.fail)


KILLED_METHOD = """
import os, signal, quorum_gate

class Crm:
    @quorum_gate.Gate().guard("allow.notes", scope="", lease=5)
    def write(self, n):
        print("written", flush=True)
        os.kill(os.getpid(), signal.SIGKILL)

Crm().write(1)
"""


def test_a_killed_method_without_a_key_is_not_written_again_by_a_restart(real):
    with python(real, "-c", KILLED_METHOD) as killed:
        assert killed.communicate(timeout=DEADLINE)[0] == "written\n"
    with python(real, "-c", KILLED_METHOD) as restarted:
        printed, errors = restarted.communicate(timeout=DEADLINE)
    assert printed == "" and "InDoubt" in errors


def test_an_interrupt_during_the_write_passes_through_and_is_recorded(real):
    def interrupted(_):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        real.agent.run(CALL, interrupted)
    with pytest.raises(qg.InDoubt, match="KeyboardInterrupt"):
        real.agent.run(CALL, pytest.fail)


def test_ctrl_c_ends_a_wait_and_leaves_the_intent_held(real):
    script = """
import signal, quorum_gate as qg
signal.signal(signal.SIGINT, signal.default_int_handler)
qg.Gate().run(qg.Call("hold.notes", {}), print)
"""
    with python(real, "-c", script) as waiting:
        assert "Waiting for a decision" in waiting.stderr.readline()
        waiting.send_signal(signal.SIGINT)
        output, errors = waiting.communicate(timeout=DEADLINE)
    assert (output, errors.splitlines()[-1]) == ("", "KeyboardInterrupt")
    assert len(real.held()) == 1


async def cancelled_after(event, call):
    task = asyncio.create_task(call)
    await asyncio.to_thread(event)
    task.cancel()
    await asyncio.wait([task])
    assert task.cancelled()


def test_a_call_that_is_cancelled_while_held_can_be_continued(real):
    call = qg.Call("hold.notes", {})
    asyncio.run(cancelled_after(real.held, real.agent.arun(call, pytest.fail)))
    intent = real.reviewer.approve(real.held()[0].id)
    assert real.agent.wait(intent.id, until="done", timeout=0.2).phase == "allowed"
    assert real.agent.run(call, lambda _: 1) == 1


def test_a_call_that_is_cancelled_during_its_claim_did_nothing(real, serve):
    claimed, release = threading.Event(), threading.Event()

    def delay_the_order(seen):
        answer = seen.forward(real, claims=False)
        if "/execute" in seen.path:
            claimed.set()
            release.wait(DEADLINE)
        return answer

    gate = qg.Gate(serve(delay_the_order).url, real.keys["agent"])
    asyncio.run(cancelled_after(claimed.wait, gate.arun(CALL, pytest.fail)))
    release.set()
    with pytest.raises(qg.NotDone, match="before it started"):
        real.agent.run(CALL, pytest.fail)


def test_a_call_that_is_cancelled_during_its_write_is_in_doubt(real):
    started = threading.Event()

    async def write(_):
        started.set()
        await asyncio.Event().wait()

    asyncio.run(cancelled_after(started.wait, real.agent.arun(CALL, write)))
    with pytest.raises(qg.InDoubt, match="CancelledError"):
        real.agent.run(CALL, pytest.fail)


FORKS = """
import json, os, sys, threading, warnings, quorum_gate as qg

warnings.simplefilter("ignore", DeprecationWarning)
gate, results = qg.Gate(), []
gate.check(held := qg.Call("hold.notes", {}))
waiting = threading.Thread(target=lambda: results.append(gate.run(held, lambda _: "parent")))
waiting.start()
gate.run(qg.Call("allow.notes", {}), lambda _: None)
if os.fork() == 0:
    sys.exit(gate.run(qg.Call("allow.notes", {}), lambda _: 7))
print(os.waitstatus_to_exitcode(os.wait()[1]), flush=True)
waiting.join()
print(json.dumps(results))
"""


def test_a_forked_child_works_and_does_not_disturb_its_parent(real):
    with python(real, "-c", FORKS) as parent:
        assert parent.stdout.readline() == "7\n"
        real.reviewer.approve(real.held()[0].id)
        assert json.loads(parent.stdout.read()) == ["parent"]


LOST = {"error": "invalid_request", "field": "after", "message": "restored", "resume_after": 3}


def test_a_waiting_call_recovers_from_a_lost_cursor(real, serve):
    def answer(seen):
        if "/v1/changes" in seen.path and len(proxy.sent("/v1/changes")) == 1:
            return http_answer(200, {"changes": [], "next": 9}, "Gate-Index: 7\r\n")
        if seen.headers["Gate-Seen-Index"] == "7":
            real.reviewer.approve(real.held()[0].id)
            return http_answer(400, LOST)
        return seen.forward(real)

    proxy = serve(answer)
    call = qg.Call("hold.notes", {}, timeout=DEADLINE)
    assert qg.Gate(proxy.url, real.keys["agent"]).run(call, lambda _: 1) == 1


def test_a_tail_resumes_with_the_index_of_its_last_entry(serve):
    def answer(seen):
        if "after=8" not in seen.path:
            return http_answer(400, LOST)
        head = b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nContent-Length: 25\r\n\r\n"
        return head + b'id: 9\ndata: {"index":7}\n\n'

    server = serve(answer)
    with pytest.raises(qg.Refused) as caught:
        list(qg.Gate(server.url, "key").tail(after=8, seen_index=6))
    assert caught.value.body["resume_after"] == 3
    assert [seen.headers["Gate-Seen-Index"] for seen in server.sent("/stream")] == ["6", "7"]
