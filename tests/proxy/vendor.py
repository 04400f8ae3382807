"""One mock for all vendors, which records each request and can delay or lose its answers."""

import contextlib
import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

TOKEN = "token-that-only-the-proxy-has"
# Every client accepts this as the result of its write.
ANSWER = {
    "ok": True,
    "id": "1",
    "object": "refund",
    "properties": {},
    "createdAt": "2026-01-01T00:00:00Z",
    "updatedAt": "2026-01-01T00:00:00Z",
    "kind": "ConfigMap",
    "apiVersion": "v1",
    "metadata": {"name": "settings"},
}


class Vendor(ThreadingHTTPServer):
    """It ignores idempotency keys, so that every repeated request shows as a second write."""

    request_queue_size = 64

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.bodies: list[bytes] = []
        self.loses_answers = False
        self.may_answer = threading.Event()
        self.may_answer.set()

    def writes(self, marker: str) -> int:
        return sum(marker.encode() in body for body in self.bodies)


class Handler(BaseHTTPRequestHandler):
    server: Vendor

    def respond(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.headers["Authorization"] != f"Bearer {TOKEN}":
            self.send_error(401)
            return
        self.server.bodies.append(body)
        if body:
            self.server.may_answer.wait()
            if self.server.loses_answers:
                return
        content = json.dumps(ANSWER).encode()
        with contextlib.suppress(ConnectionError):
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            self.wfile.write(content)

    do_GET = do_POST = do_PATCH = do_PUT = do_DELETE = respond


@contextlib.contextmanager
def serving(server: ThreadingHTTPServer) -> Iterator[None]:
    with server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()
