"""The choice of a node: the scenarios that all clients share, and the warning about an outage."""

import asyncio
import itertools
import json
import os
import socket
import time
from contextlib import ExitStack, closing
from urllib.parse import parse_qs, urlsplit

import pytest
from support import DEADLINE, ROOT, Request, Server, background, http_answer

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

    def __init__(self, states, stack):
        self.states, self.asked, self.probed = states, [], set()
        self.elected_at = time.monotonic() + ELECTION_SECONDS
        self.urls = [self.start(number, stack) for number in range(len(states))]

    def start(self, number, stack):
        if self.states[number] in ("closed", "no_handshake"):
            port = stack.enter_context(socket.socket())
            port.bind(("127.0.0.1", 0))
            if self.states[number] == "closed":
                return f"http://127.0.0.1:{port.getsockname()[1]}"
            port.listen()
            return f"https://127.0.0.1:{port.getsockname()[1]}"
        # Dozens of these run at once, and frequent polling would delay the calls.
        server = stack.enter_context(Server(None, poll_seconds=0.5))
        server.RequestHandlerClass = type("Node", (Handler,), {"nodes": self, "number": number})
        return server.url


class Handler(Request):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.close_connection = True
        is_probe = self.path == "/readyz" and "Authorization" not in self.headers
        (self.nodes.probed.add if is_probe else self.nodes.asked.append)(self.number)
        state = self.nodes.states[self.number]
        if state == "electing" and not is_probe:
            left = self.nodes.elected_at - time.monotonic()
            self.server.closed.wait(min(LEADER_WAIT_SECONDS, left))
        if state == "electing":
            state = "up" if time.monotonic() >= self.nodes.elected_at else "no_quorum"
        if state == "silent":
            self.server.closed.wait()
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
        self.wfile.write(answer.replace(b"\r\n", b"\r\nConnection: close\r\n", 1))

    def serve(self):
        if self.command == "POST":
            self.server.closed.wait(LATENCY_SECONDS)
            intent = {"intentId": f"int_{self.number}", "phase": "allowed", "revision": 1}
            return self.send(http_answer(200, intent))
        self.send(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n")
        for sequence in itertools.count(int(parse_qs(urlsplit(self.path).query)["after"][0]) + 1):
            if self.server.closed.wait(LATENCY_SECONDS) or self.nodes.states[self.number] != "up":
                return
            entry = json.dumps({"sequence": sequence, "node": self.number})
            self.wfile.write(f"id: {sequence}\ndata: {entry}\n\n".encode())


def play(scenario, kind):
    with ExitStack() as stack:
        nodes = StandIns(scenario["nodes"], stack)
        options = {"timeout": scenario["timeout"]} if "timeout" in scenario else {}
        call = caller(kind(nodes.urls, "key", **options), scenario.get("stream"), stack)
        for step in scenario["steps"]:
            nodes.states = step.get("nodes", nodes.states)
            ends = time.monotonic() + DEADLINE
            while not play_call(step, nodes, call):
                assert time.monotonic() < ends, step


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


@pytest.fixture(scope="module")
def plays():
    """The scenarios mostly wait, so they all run at once."""
    pairs = itertools.product(SCENARIOS, (qg.Gate, qg.AsyncGate))
    return {(scenario["name"], kind): background(play, scenario, kind) for scenario, kind in pairs}


@pytest.mark.parametrize("kind", [qg.Gate, qg.AsyncGate])
@pytest.mark.parametrize("name", [scenario["name"] for scenario in SCENARIOS])
def test_scenario(plays, name, kind):
    plays[name, kind].result(2 * DEADLINE)


def test_a_gate_that_is_not_running_causes_one_warning(caplog):
    with ExitStack() as stack, pytest.raises(qg.Unavailable):
        [url] = StandIns(["closed"], stack).urls
        qg.Gate(url, "key", timeout=2).submit("notes", {})
    warnings = [message for message in caplog.messages if url in message]
    assert warnings == [f"The gate is unavailable ({url}: connection refused). Retrying."]
