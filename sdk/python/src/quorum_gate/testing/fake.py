"""A stand-in for the gate inside the test's process. The real client speaks HTTP to it."""

from __future__ import annotations

import json
import secrets
import socket
import threading
from collections.abc import Mapping
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

from ._ledger import Destination, Ledger, Problem, Request, Rule
from .base import LocalGate


class FakeGate(LocalGate):
    """The life of intents without a binary: keys, joins, decisions, revisions, leases, results.

    It reads no policies, and has no dedup windows, freezes, previews, batches, workers or audit
    log: routes that it lacks are refused with the code `not_in_fake`.

    Attributes:
        rules: for a resource or a pattern, `allow`, `hold` or `block`, or a function of the
            payload that returns one of them. The first match counts; without one it holds.
        destinations: for a resource or a pattern, a function that stands in for the target. It gets
            each allowed payload, and returns the result. If it raises `NotDone`, the write has
            failed, and after any other error it is in doubt.
    """

    def __init__(
        self,
        rules: Mapping[str, Rule] | None = None,
        destinations: Mapping[str, Destination] | None = None,
    ) -> None:
        self.rules = dict(rules or {})
        self.destinations = dict(destinations or {})
        roles = ("agent", "reviewer", "admin")
        self.keys = {role: f"gate_sk_{secrets.token_hex(24)}" for role in roles}
        by_key = {key: role for role, key in self.keys.items()}
        self._ledger = Ledger(lambda: self.rules, lambda: self.destinations, by_key)
        self._server = _Server(self._ledger)
        self.endpoints = [f"http://127.0.0.1:{self._server.server_port}"]
        threading.Thread(target=self._server.serve_forever, args=(0.02,), daemon=True).start()

    def __enter__(self) -> FakeGate:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    def advance(self, seconds: float) -> None:
        """Moves its clock forward, so that intents expire and leases end."""
        self._ledger.advance(seconds)

    def close(self) -> None:
        """From now on it is unavailable."""
        self._server.shutdown()
        self._server.server_close()
        for connection in list(self._server.connections):
            with suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
        self._ledger.close()


class _Server(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, ledger: Ledger) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.ledger = ledger
        self.connections: set[socket.socket] = set()


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: _Server

    def handle(self) -> None:
        self.server.connections.add(self.connection)
        # Clients hang up on long polls that they no longer need.
        with suppress(ConnectionError):
            super().handle()
        self.server.connections.discard(self.connection)

    def do_GET(self) -> None:
        content = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        url = urlsplit(self.path)
        request = Request(
            method=self.command,
            path=url.path,
            query=dict(parse_qsl(url.query)),
            bearer=self.headers.get("Authorization", "").removeprefix("Bearer "),
            keys=list(filter(None, map(self.headers.get, ("Idempotency-Key", "Gate-Call-Key")))),
            content=content,
            run=unquote(self.headers.get("Gate-Run", "")),
        )
        try:
            status, body, is_replay = self.server.ledger.answer(request)
        except Problem as problem:
            status, body, is_replay = problem.status, problem.body, False
        answer = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(answer)))
        if is_replay:
            self.send_header("Idempotency-Replayed", "true")
        self.end_headers()
        self.wfile.write(answer)

    do_POST = do_PUT = do_DELETE = do_GET

    def log_message(self, format: str, *args: Any) -> None:
        """Keeps the test's output clean."""
