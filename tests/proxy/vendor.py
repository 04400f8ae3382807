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
    "object": "refund",
    "properties": {},
    "createdAt": "2026-01-01T00:00:00Z",
    "updatedAt": "2026-01-01T00:00:00Z",
    "kind": "ConfigMap",
    "apiVersion": "v1",
    "metadata": {"name": "settings"},
}


class Vendor(ThreadingHTTPServer):
    """It ignores idempotency keys, so that every repeated request shows as a second write.

    The `id` in an answer is the number of its request. A body with "declined" gets status 402.
    One with "locked" gets status 409, until there has been one with "unlock".
    """

    request_queue_size = 64

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.bodies: list[bytes] = []
        self.headers: list[dict[str, str]] = []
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
        self.server.headers.append({name.lower(): value for name, value in self.headers.items()})
        self.server.bodies.append(body)
        answer = ANSWER | {"id": str(len(self.server.bodies))}
        if body:
            self.server.may_answer.wait()
            if self.server.loses_answers:
                return
        is_locked = b'"locked"' in body and not self.server.writes("unlock")
        send_json(self, answer, 402 if b"declined" in body else 409 if is_locked else 200)

    do_GET = do_POST = do_PATCH = do_PUT = do_DELETE = respond


def send_json(handler: BaseHTTPRequestHandler, answer: object, status: int = 200) -> None:
    content = json.dumps(answer).encode()
    with contextlib.suppress(ConnectionError):
        handler.send_response(status)
        handler.send_header("Content-Type", "application/json")
        handler.send_header("Content-Length", str(len(content)))
        handler.end_headers()
        handler.wfile.write(content)


@contextlib.contextmanager
def serving(server: ThreadingHTTPServer) -> Iterator[None]:
    with server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()
