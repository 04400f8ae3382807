"""The processes of a test: gates, proxies and servers, all on loopback."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

HERE = Path(__file__).parent
QGATE = os.path.abspath(shutil.which(os.environ.get("QGATE_BIN", "qgate")) or "qgate")
DEADLINE = 180


def until(probe, what):
    """Returns the first true value of `probe`."""
    ends = time.monotonic() + DEADLINE
    while not (found := probe()):
        assert time.monotonic() < ends, f"timed out waiting for {what}"
        time.sleep(0.02)
    return found


def node_file(path):
    """A file of the installed Node packages; the suite's script names their directory."""
    return str(Path(os.environ["QGATE_NODE_DIR"], path))


def filesystem_server(directory):
    script = node_file("node_modules/@modelcontextprotocol/server-filesystem/dist/index.js")
    return ["node", script, str(directory)]


def python_server(name, *arguments):
    return [sys.executable, str(HERE / "servers" / f"{name}.py"), *map(str, arguments)]


def send(url, body=None, headers=None, method=None):
    """One HTTP request; returns the response unread."""
    parts = urlsplit(url)
    connection = http.client.HTTPConnection(parts.netloc, timeout=DEADLINE)
    if body is not None and not isinstance(body, bytes):
        body = json.dumps(body).encode()
    headers = {"Content-Type": "application/json", **(headers or {})}
    path = parts.path + (f"?{parts.query}" if parts.query else "")
    connection.request(method or ("GET" if body is None else "POST"), path, body, headers)
    return connection.getresponse()


@contextlib.contextmanager
def noting_requests() -> Iterator[tuple[str, list[dict[str, list[str]]]]]:
    """The URL of a server that refuses each POST, and the queries that it has received."""
    queries: list[dict[str, list[str]]] = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["Content-Length"]))
            queries.append(parse_qs(urlsplit(self.path).query))
            self.send_error(400)

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", queries
        finally:
            server.shutdown()


def free_ports(count):
    """The first of a row of ports below those that the system hands out."""
    while True:
        # The fetch() of Node.js clients refuses some ports, of which the highest is 10080.
        first = random.randrange(15_000, 17_000)
        with contextlib.ExitStack() as sockets, contextlib.suppress(OSError):
            for port in range(first, first + count):
                sockets.enter_context(socket.socket()).bind(("127.0.0.1", port))
            return first


class Processes:
    """Starts processes, each in a group of its own, and ends these groups."""

    def __init__(self, directory):
        self.directory = directory
        self.started = []

    def start(self, command, env=None, **options):
        log = self.directory / f"process-{len(self.started)}.log"
        inherited = {k: v for k, v in os.environ.items() if not k.startswith("QGATE_")}
        with log.open("wb") as file:
            options = {"stdin": subprocess.DEVNULL, "stdout": file, **options}
            process = subprocess.Popen(
                command, env=inherited | (env or {}), stderr=file, start_new_session=True, **options
            )
        process.log = log
        self.started.append(process)
        return process

    def listening(self, command, env=None):
        """Starts a process that says where it listens, and notes that as its `url`."""
        process = self.start(command, env)

        def address():
            assert process.poll() is None, process.log.read_text()
            return re.search(r"listening on (\S+)\n", process.log.read_text())

        process.url = until(address, f"{command} to listen")[1]
        return process

    def close(self):
        for process in self.started:
            kill(process)
            print(f"--- {process.args}\n{process.log.read_text(errors='replace')[-3000:]}")


def kill(process):
    if process.returncode is None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


class Gate:
    """A real `qgate dev`."""

    def __init__(self, processes, policies=HERE / "policies", nodes=1, options=()):
        data = processes.directory / f"gate-{len(processes.started)}"
        self.state = processes.directory / "state"
        command = [QGATE, "dev", "--data", data, "--policies", policies, "--nodes", str(nodes)]
        command += options
        self.process = processes.start([*command, "--base-port", str(free_ports(10 * nodes))])

        def is_ready():
            assert self.process.poll() is None, self.process.log.read_text()
            return (data / "dev.json").exists()

        until(is_ready, "the gate")
        described = json.loads((data / "dev.json").read_text())
        self.nodes = described["nodes"]
        self.endpoints = [node["http"] for node in self.nodes]
        self.agent_key = described["agent_key"]
        self.reviewer_key, self.second_reviewer_key = described["reviewer_keys"][:2]
        self.admin_key = described["admin_key"]

    def env(self, *nodes):
        endpoints = [self.endpoints[node] for node in nodes] or self.endpoints
        return {
            "QGATE_ENDPOINT": ",".join(endpoints),
            "QGATE_API_KEY": self.agent_key,
            "XDG_STATE_HOME": str(self.state),
        }

    def rotating_keys(self) -> Iterator[dict[str, str]]:
        """The variables for a new agent. Each next one revokes the previous API key."""
        agent = self.ask("/v1/agents/register", {"name": os.urandom(8).hex()}, key=self.admin_key)
        path = f"/v1/agents/{agent['agentId']}/rotate-key"
        while True:
            yield {"QGATE_API_KEY": agent["apiKey"]}
            agent = self.ask(path, {}, key=self.admin_key)

    def ask(self, path, body=None, *, node=0, key=None, method=None):
        headers = {"Authorization": f"Bearer {key or self.reviewer_key}"}
        if body is not None and method is None:
            headers["Idempotency-Key"] = os.urandom(8).hex()

        def answered():
            response = send(self.endpoints[node] + path, body, headers, method)
            return response.status != 503 and response

        response = until(answered, "a leader")
        answer = json.load(response)
        assert response.status < 300, answer
        return answer

    def intent(self, intent_id, node=0):
        return self.ask(f"/v1/intents/{intent_id}", node=node)

    def intents(self, prefix):
        """Those whose resource begins so, oldest first."""
        rows = self.ask("/v1/intents?limit=1000")["intents"]
        return [row for row in reversed(rows) if row["resource"].startswith(f"{prefix}.")]

    def approve(self, intent_id, node=0, payload=None):
        path, body = f"/v1/intents/{intent_id}", {}
        if payload is not None:
            body["digest"] = self.ask(f"{path}/revise", {"payload": payload})["approval_digest"]
        self.ask(f"{path}/approve", body, node=node)

    def reaches(self, intent_id, phase):
        until(lambda: self.intent(intent_id)["phase"] == phase, f"{intent_id} to be {phase}")
        return self.intent(intent_id)

    def work(self, intent: str, restores: list[str] | None = None, **report: Any) -> None:
        """Approves an intent if it is held, and carries it out as a worker."""
        if (found := self.intent(intent))["phase"] == "held":
            self.approve(intent)
        claim = {"destinations": [found["resource"]]} | ({"restores": restores} if restores else {})
        order = self.ask("/v1/executions/claim", claim, key=self.admin_key)
        path = f"/v1/executions/{order['execution_id']}/report"
        self.ask(path, {"status": "succeeded", **report}, key=order["execution_token"])

    def write_and_undo(self, intent: str, agent_key: str | None = None) -> None:
        self.work(intent, undo={"function": "write", "before": 0, "after": 1})
        rollback = self.ask(f"/v1/intents/{intent}/rollback", {}, key=agent_key or self.agent_key)
        self.work(rollback["intentId"], ["write"])
