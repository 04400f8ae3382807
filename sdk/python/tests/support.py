"""Policies, servers and helpers that the tests of the SDK's core share."""

import http.client
import json
import os
import subprocess
import sys
import threading
from concurrent.futures import Future
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

SDK = Path(__file__).resolve().parents[1]
ROOT = SDK.parents[1]
DEADLINE = 180
# For a client that must time out in one step of a test, and must be answered in the others.
SHORT_TIMEOUT = 5

POLICIES = """
gates:
  - {name: allow, resource: "allow.*", policies: [block_if_terms: [forbidden]]}
  - {name: hold, resource: "hold.*", policies: [require_approval: always]}
  - name: dedup
    resource: calls
    policies: [idempotency_key: {window_seconds: 300, key: lead_id}]
"""
RULES = {"allow.*": lambda payload: "block" if "forbidden" in str(payload) else "allow"}


def background(function, *args, **kwargs):
    """A call in a thread that cannot keep a failed test run from ending."""
    future = Future()

    def run():
        try:
            future.set_result(function(*args, **kwargs))
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return future


def python(gate, *args, **options):
    """A Python process that is the gate's agent."""
    env = os.environ | gate.env | {"PYTHONPATH": str(SDK / "src")}
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    return subprocess.Popen([sys.executable, *map(str, args)], env=env, **pipes, **options)


def http_answer(status, body, headers=""):
    content = body if isinstance(body, bytes) else json.dumps(body).encode()
    head = f"HTTP/1.1 {status} X\r\nContent-Length: {len(content)}\r\n{headers}\r\n"
    return head.encode() + content


class Server(ThreadingHTTPServer):
    """Answers with the bytes that `answer(request)` returns; hangs up for None."""

    request_queue_size = 128

    def __init__(self, answer, tls=None):
        super().__init__(("127.0.0.1", 0), Request)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.answer = answer
        self.url = f"http{'s' if tls else ''}://127.0.0.1:{self.server_port}"
        self.requests = []
        self.closed = threading.Event()
        self.connections = set()
        self.most_connections = 0
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def __exit__(self, *error):
        self.closed.set()
        self.shutdown()
        self.server_close()

    def sent(self, part):
        return [request for request in self.requests if part in request.path]


class Request(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        server = self.server
        server.connections.add(self)
        server.most_connections = max(server.most_connections, len(server.connections))
        with suppress(OSError, http.client.HTTPException):
            super().handle()
        server.connections.discard(self)

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        seen = Seen(self.command, self.path, self.headers, body)
        self.server.requests.append(seen)
        answer = self.server.answer(seen)
        self.wfile.write(answer or b"")
        self.close_connection = not answer or b"Connection: close" in answer

    do_POST = do_GET

    def log_message(self, *args):
        pass


class Seen:
    def __init__(self, method, path, headers, body):
        self.method, self.path, self.headers, self.body = method, path, headers, body

    def forward(self, gate, change=None, claims=True):
        """The real gate's answer, with the members of `change` in its order.

        Without `claims`, a submit claims nothing, so that the claim takes a request of its own.
        """
        if not claims:
            for name in ("Gate-Claim", "Gate-Lease", "Gate-Wait", "Prefer"):
                del self.headers[name]
        connection = http.client.HTTPConnection(gate.endpoints[0].removeprefix("http://"))
        try:
            connection.request(self.method, self.path, self.body or None, dict(self.headers))
            answer = connection.getresponse()
            body = answer.read()
        finally:
            connection.close()
        passed = [name for name in ("Idempotency-Replayed", "Gate-Index") if name in answer.headers]
        headers = "".join(f"{name}: {answer.headers[name]}\r\n" for name in passed)
        if change:
            body = json.loads(body)
            (body if "/execute" in self.path else body.get("order", {})).update(change)
        return http_answer(answer.status, body, headers)


def rotate_key(dev, agent, **options):
    """Rotates the API key of an agent, and returns the new one."""
    path = f"/v1/agents/{agent.request('GET', '/v1/agents/self')['id']}/rotate-key"
    return dev.admin.request("POST", path, options)["apiKey"]
