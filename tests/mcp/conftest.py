"""One gate for all tests; each test has a server name, and so resources, of its own."""

from __future__ import annotations

import itertools
import json
import signal
import sys
import threading
from collections.abc import Iterator
from http.server import ThreadingHTTPServer
from subprocess import PIPE, check_output

import pytest
from clients import Client, HttpClient, StdioClient
from gate_relay import Relay
from oauth import Provider, SharedShop
from processes import HERE, QGATE, Gate, Processes, python_server

RELEASE = "48072b32"
NAMES = (f"shop{number}" for number in itertools.count())


def pytest_addoption(parser):
    parser.addoption("--released", action="store_true", help="also test with the latest release")
    parser.addoption("--conformance", action="store_true", help="also run the conformance suite")


class Shop:
    """servers/shop.py behind proxies of one name, over the transports of `route`."""

    def __init__(self, processes, gate, route):
        self.processes, self.gate = processes, gate
        self.name = next(NAMES)
        self.front, back, revision = route.split("-")
        self.stateless = revision == "stateless"
        self.journal = processes.directory / f"{self.name}.jsonl"
        self.journal.touch()
        self.server = ["--", *python_server("shop", self.journal)]
        if back == "url":
            self.upstream = processes.listening(python_server("shop", self.journal, "http"))
            self.server = ["--upstream", self.upstream.url]

    def connect(self, *options, capabilities=None, env=None, headers=None, qgate=QGATE, **identity):
        """Starts a proxy, and returns a client of it."""
        command = [qgate, "mcp", "--name", self.name, "--read", "read_*", *options]
        env = self.gate.env() | (env or {})
        if self.front == "stdio":
            process = self.processes.start([*command, *self.server], env, stdin=PIPE, stdout=PIPE)
            return StdioClient(process, self.stateless, capabilities, **identity)
        command += ["--listen", "127.0.0.1:0", *self.server]
        process = self.processes.listening(command, env)
        return HttpClient(process, self.stateless, capabilities, headers, **identity)

    def beside(self, client: Client, **identity: object) -> Client:
        """Another client: of the same proxy if that serves HTTP, else of a second one."""
        if self.front == "stdio":
            return self.connect(**identity)
        return HttpClient(client.process, self.stateless, **identity)

    def received(self, method):
        """What the server got: each with `line`, `message` and `headers`."""
        lines = self.journal.read_text().split("\n")[:-1]
        return [one for one in map(json.loads, lines) if one["message"].get("method") == method]

    def calls(self):
        params = (one["message"]["params"] for one in self.received("tools/call"))
        return [(call["name"], call["arguments"]) for call in params]

    def intents(self):
        return self.gate.intents(f"mcp.{self.name}")

    def outcomes(self):
        return [(intent["phase"], intent["effect"]) for intent in self.intents()]


@pytest.fixture(scope="session")
def gate(tmp_path_factory):
    processes = Processes(tmp_path_factory.mktemp("gate"))
    try:
        yield Gate(processes)
    finally:
        processes.close()


@pytest.fixture(scope="session")
def provider(tmp_path_factory):
    processes = Processes(tmp_path_factory.mktemp("provider"))
    try:
        yield Provider(processes)
    finally:
        processes.close()


@pytest.fixture(scope="session")
def conformance_child(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[str]]:
    """A command that serves servers/conformance.py on its standard streams, and starts at once."""
    processes = Processes(tmp_path_factory.mktemp("fork"))
    try:
        processes.listening(python_server("fork", processes.directory))
        yield [sys.executable, "-IS", str(HERE / "servers/relay.py"), str(processes.directory)]
    finally:
        processes.close()


@pytest.fixture(scope="session")
def users_key(gate):
    """The API key of an agent that verifies users."""
    agent = {"name": "shared-proxy", "verifies_users": True}
    return gate.ask("/v1/agents/register", agent, key=gate.admin_key)["apiKey"]


@pytest.fixture(scope="session")
def released(request):
    """The `qgate` of the latest release, whose open calls an upgrade finds."""
    if not request.config.getoption("--released"):
        pytest.skip("needs git history: --released builds the latest release")
    return check_output([HERE / "../../scripts/build-commit", RELEASE], text=True).strip()


@pytest.fixture
def processes(tmp_path):
    processes = Processes(tmp_path)
    yield processes
    processes.close()


@pytest.fixture
def shop(processes, gate, route):
    return Shop(processes, gate, route)


@pytest.fixture
def shared(shop, provider, users_key):
    return SharedShop(shop, provider, users_key)


@pytest.fixture
def relay(gate):
    with ThreadingHTTPServer(("127.0.0.1", 0), Relay) as server:
        server.gate, server.routes, server.garbles = gate.endpoints[0], [], False
        server.refuses, server.has_feed = None, True
        server.env = {"QGATE_ENDPOINT": f"http://127.0.0.1:{server.server_port}"}
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


def pytest_configure(config):
    # So that the fixtures end their processes.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    config.addinivalue_line("markers", "routes(*words): only the routes that have all these words")


def pytest_generate_tests(metafunc):
    if "route" in metafunc.fixturenames:
        marker = metafunc.definition.get_closest_marker("routes")
        routes = itertools.product(("stdio", "http"), ("child", "url"), ("handshake", "stateless"))
        wanted = [route for route in routes if set(marker.args if marker else ()) <= set(route)]
        metafunc.parametrize("route", ["-".join(route) for route in wanted])
