"""The choice of a node: the scenarios that all clients share, and the warning about an outage."""

import asyncio
import itertools
import json
import os
import socket
from contextlib import ExitStack, closing
from urllib.parse import parse_qs, urlsplit

import pytest
from clock import simulated
from support import DEADLINE, ROOT, Request, Server, http_answer

import quorum_gate as qg

SCENARIOS = [
    scenario
    for scenario in json.loads((ROOT / "sdk/contract/failover.json").read_text())
    if os.environ.get("QGATE_LONG") or not scenario.get("long")
]
LATENCY_SECONDS = 0.05
LEADER_WAIT_SECONDS = 4.5
ELECTION_SECONDS = 30
NO_QUORUM = http_answer(503, {"error": "no_quorum"}, "Retry-After: 1\r\n")


class StandIns:
    """The nodes of one scenario."""

    def __init__(self, states, clock, stack):
        self.states, self.asked, self.probed = states, [], set()
        self.clock = clock
        self.urls = [self.start(number, stack) for number in range(len(states))]

    def start(self, number, stack):
        if self.states[number] in ("closed", "no_handshake"):
            port = stack.enter_context(socket.socket())
            port.bind(("127.0.0.1", 0))
            if self.states[number] == "closed":
                return f"http://127.0.0.1:{port.getsockname()[1]}"
            port.listen()
            self.clock.deaf_addresses.add(port.getsockname())
            return f"https://127.0.0.1:{port.getsockname()[1]}"
        server = stack.enter_context(Server(None))
        server.RequestHandlerClass = type("Node", (Handler,), {"nodes": self, "number": number})
        return server.url


class Handler(Request):
    sent_bytes = 0

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.close_connection = True
        is_probe = self.path == "/readyz" and "Authorization" not in self.headers
        (self.nodes.probed.add if is_probe else self.nodes.asked.append)(self.number)
        state, clock = self.nodes.states[self.number], self.nodes.clock
        if state == "electing" and not is_probe:
            clock.keep(self, min(LEADER_WAIT_SECONDS, ELECTION_SECONDS - clock.now))
        if state == "electing":
            state = "up" if clock.now >= ELECTION_SECONDS else "no_quorum"
        if state == "silent":
            clock.keep(self)
        elif state == "no_quorum":
            self.send(NO_QUORUM)
        elif state == "bad_gateway":
            self.send(http_answer(502, b"<html>"))
        elif state != "hangs_up" and is_probe:
            self.send(http_answer(404 if state == "only_api" else 200, {}))
        elif state != "hangs_up":
            self.serve()

    do_POST = do_GET

    def send(self, answer):
        closing_answer = answer.replace(b"\r\n", b"\r\nConnection: close\r\n", 1)
        self.sent_bytes += self.wfile.write(closing_answer)

    def serve(self):
        if self.command == "POST":
            self.nodes.clock.keep(self, LATENCY_SECONDS)
            intent = {"intentId": f"int_{self.number}", "phase": "allowed", "revision": 1}
            return self.send(http_answer(200, intent))
        self.send(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n")
        for sequence in itertools.count(int(parse_qs(urlsplit(self.path).query)["after"][0]) + 1):
            self.nodes.clock.keep(self, LATENCY_SECONDS)
            if self.server.closed.is_set() or self.nodes.states[self.number] != "up":
                return
            entry = json.dumps({"sequence": sequence, "node": self.number})
            self.send(f"id: {sequence}\ndata: {entry}\n\n".encode())


@pytest.fixture
def clock(monkeypatch):
    with simulated(monkeypatch) as clock:
        yield clock


@pytest.mark.parametrize("kind", [qg.Gate, qg.AsyncGate])
@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario["name"])
def test_scenario(clock, scenario, kind):
    with ExitStack() as stack:
        nodes = StandIns(scenario["nodes"], clock, stack)
        options = {"timeout": scenario["timeout"]} if "timeout" in scenario else {}
        call = caller(kind(nodes.urls, "key", **options), scenario.get("stream"), stack)
        for step in scenario["steps"]:
            nodes.states = step.get("nodes", nodes.states)
            ends = clock.now + DEADLINE
            while not play_call(step, nodes, call):
                assert clock.now < ends, step


def caller(gate, is_stream, stack):
    """A function that makes the next call, and returns the node that answered it."""
    is_async = isinstance(gate, qg.AsyncGate)
    result = stack.enter_context(closing(asyncio.new_event_loop())).run_until_complete
    if not is_stream:
        done = result if is_async else lambda intent: intent
        return lambda: int(done(gate.submit("notes", {})).id.removeprefix("int_"))
    entries, sequences = gate.tail(after=0), itertools.count(1)
    stack.callback(lambda: result(entries.aclose()) if is_async else entries.close())

    def read():
        entry = result(anext(entries)) if is_async else next(entries)
        assert entry["sequence"] == next(sequences)
        return entry["node"]

    return read


def play_call(step, nodes, call):
    """Makes one call, and returns whether the step has ended."""
    nodes.asked.clear()
    is_probed = step.get("probes") in nodes.probed
    try:
        node = call()
    except qg.Unavailable:
        node = None
    assert (node is None) == step.get("fails", False), step
    assert node == step.get("answered_by", node), step
    assert nodes.asked == step.get("asked", nodes.asked), step
    return node == step.get("returns_to", node) and (is_probed or "probes" not in step)


def test_a_gate_that_is_not_running_causes_one_warning(clock, caplog):
    with ExitStack() as stack, pytest.raises(qg.Unavailable):
        [url] = StandIns(["closed"], clock, stack).urls
        qg.Gate(url, "key", timeout=2).submit("notes", {})
    warnings = [message for message in caplog.messages if url in message]
    assert warnings == [f"The gate is unavailable ({url}: connection refused). Retrying."]
