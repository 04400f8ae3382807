"""What `qgate proxy` adds to a write and to a read, and its memory while many calls wait.

    python3 benches/proxy.py --gate target/dist/qgate

Three nodes and a mock service run on loopback. Clients use CONNECT and TLS, but the mock has no
TLS, so a real service also costs each write a handshake.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import ssl
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from http.client import HTTPConnection, HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "sdk/python/src"))

from quorum_gate.testing import DevGate

POLICIES = "gates: [{name: notes, resource: notes, policies: [require_approval_over: 100]}]"
TOKEN = "token-of-the-benchmark"
CONFIG = """
listen: 127.0.0.1:0
outbound: { allow: [127.0.0.0/8] }
secrets: { notes: { env: SECRET, hosts: [127.0.0.1] } }
clients: { bench: { token: { env: TOKEN }, api_key: { env: AGENT_KEY } } }
services:
  notes:
    origin: http://127.0.0.1:PORT
    wait: 10m
    credentials: { Authorization: "Bearer ${secret:notes}" }
    routes: [{ match: GET /notes, read: true }, { match: POST /notes, resource: notes }]
"""


class Service(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 1024\r\n\r\n" + b"note" * 256)

    def do_POST(self) -> None:
        self.do_GET()


def send(connection: HTTPConnection, path: str, body: object = None, key: str = "none") -> None:
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {key}"}
    method, text = ("GET", None) if body is None else ("POST", json.dumps(body))
    connection.request(method, path, text, headers)


def call(connection: HTTPConnection, path: str, body: object = None, key: str = "none") -> bytes:
    send(connection, path, body, key)
    response = connection.getresponse()
    assert response.status == 200, response.read()
    return response.read()


def print_latencies(subjects: dict[str, Callable[[int], object]], calls: int) -> None:
    samples: dict[str, list[float]] = {name: [] for name in subjects}
    for number in range(calls):
        for name, subject in subjects.items():
            began = time.perf_counter()
            subject(number)
            samples[name].append(time.perf_counter() - began)
    median = {name: statistics.median(times) for name, times in samples.items()}
    print(f"a submit takes {median['submit'] * 1_000:.2f} ms")
    for kind, target in [("write", 2.5), ("read", 0.5)]:
        added = (median[kind] - median[f"direct {kind}"]) / median["submit"]
        print(f"the proxy adds {added:.2f} submits to a {kind} (target: {target})")


def memory(pid: int) -> str:
    words = Path(f"/proc/{pid}/status").read_text().split()
    peak, code = (int(words[words.index(name) + 1]) * 1024 / 1e6 for name in ["VmHWM:", "RssFile:"])
    return f"{peak:.0f} MB, of which {code:.0f} MB are code"


def measure(options: argparse.Namespace, cluster: DevGate, home: Path, port: int) -> None:
    key, leader = cluster.keys["agent"], cluster.endpoints[cluster.leader() - 1]
    (home / "proxy.yaml").write_text(CONFIG.replace("PORT", str(port)))
    env = {**os.environ, "TOKEN": TOKEN, "AGENT_KEY": key, "SECRET": "secret-of-the-service"}
    words = [options.gate, "proxy", "--endpoint", leader, "--config", str(home / "proxy.yaml")]
    proxy = subprocess.Popen(words, env=env, stdout=subprocess.PIPE, text=True)
    try:
        assert proxy.stdout
        address = proxy.stdout.readline().split()[-1]
        context = ssl.create_default_context(cafile=home / "proxy-ca/ca.pem")

        def connect() -> HTTPConnection:
            connection = HTTPSConnection(address, context=context)
            connection.set_tunnel("127.0.0.1", port, {"Proxy-Authorization": TOKEN})
            return connection

        gate = HTTPConnection(leader.removeprefix("http://"))
        direct, proxied = HTTPConnection("127.0.0.1", port), connect()
        intent = {"resource": "notes", "payload": {"number": 1}}
        subjects: dict[str, Callable[[int], object]] = {
            "submit": lambda _: call(gate, "/v1/intents", intent, key),
            "direct write": lambda number: call(direct, "/notes", {"number": number}),
            "write": lambda number: call(proxied, "/notes", {"number": number}),
            "direct read": lambda _: call(direct, "/notes"),
            "read": lambda _: call(proxied, "/notes"),
        }
        print_latencies(subjects, options.calls)
        print(f"without waiting calls, it uses {memory(proxy.pid)}")
        waiting = [connect() for _ in range(options.waiting)]
        for number, connection in enumerate(waiting):
            send(connection, "/held", {"number": number})
        gate.close()
        held = "/v1/intents?phase=held&limit=1000"
        for _ in range(60):
            time.sleep(1)
            count = len(json.loads(call(gate, held, key=key))["intents"])
            if count == options.waiting:
                break
        print(f"with {count} waiting calls, it uses {memory(proxy.pid)} (target: 100 MB)")
    finally:
        proxy.terminate()
        proxy.wait()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gate", required=True, help="the qgate program")
    parser.add_argument("--calls", type=int, default=1_000, help="calls of each kind")
    parser.add_argument("--waiting", type=int, default=1_000, help="held calls, at most 1,000")
    options = parser.parse_args()
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    service = ThreadingHTTPServer(("127.0.0.1", 0), Service)
    threading.Thread(target=service.serve_forever, daemon=True).start()
    cluster = DevGate(POLICIES, nodes=3, binary=options.gate)
    with cluster, tempfile.TemporaryDirectory() as home:
        measure(options, cluster, Path(home), service.server_port)


if __name__ == "__main__":
    main()
