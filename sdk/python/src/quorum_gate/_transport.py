"""Requests with fail-over, within one deadline and over a bounded number of connections.

Invariant: every attempt of a request has the same bytes and the same `Idempotency-Key`.
"""

from __future__ import annotations

import asyncio
import hashlib
import json
import logging
import math
import os
import re
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from typing import Any, TypeVar
from urllib.parse import urlencode

from . import _io
from ._calls import tracing
from ._failover import PROBE_SECONDS, SLOW_SECONDS, Health, Node, Nodes, Schedule
from ._http import ANSWER_BYTES_MAX, NO_ANSWER, Connection, Endpoint, Malformed, Proxy
from ._settings import Settings, default_context
from .errors import KeyReused, Misconfigured, Refused, Unavailable, Unencodable, _ArchiveUnavailable

T = TypeVar("T")

log = logging.getLogger("quorum_gate")

BODY_BYTES_MAX = 16 * 1024 * 1024
CONNECTIONS_MAX = 8
URGENT_CONNECTIONS_MAX = 4
_IDLE_SECONDS = 5.0
_WARNING_PAUSE_SECONDS = 60.0
_USER_AGENT = {"User-Agent": "quorum-gate-sdk"}
# The gate sends an event at least every five seconds.
_STREAM_SILENCE_SECONDS = 15.0


def header_key(key: str) -> str:
    """A caller's key as an `Idempotency-Key`, which takes 1 to 255 visible ASCII characters."""
    if not isinstance(key, str) or not key:
        raise Misconfigured("a key must be a text that is not empty")
    if re.fullmatch(r"[!-~]{1,255}", key):
        return key
    return "sha256:" + hashlib.sha256(key.encode(errors="surrogatepass")).hexdigest()


def random_key() -> str:
    return os.urandom(16).hex()


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    body: bytes | None = field(default=None, repr=False)
    query: Mapping[str, object] = field(default_factory=dict)
    key: str | None = None
    """The `Idempotency-Key`."""
    token: str | None = field(default=None, repr=False)
    """Sent instead of the API key."""
    wait: float = 0
    """How long the gate may hold the request. A long poll has a connection of its own."""
    urgent: bool = False
    """Heartbeats and reports, which must not queue behind new calls."""
    content_type: str = "application/json"
    may_look_up: bool = False
    """Policy judges the request, and the gate may read look-ups before it answers."""
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)
    on_send: Callable[[], None] | None = None
    """Called before each attempt leaves."""


@dataclass(frozen=True)
class Response:
    status: int
    headers: Mapping[str, str]
    content: bytes = field(repr=False)
    endpoint: str

    @property
    def is_replay(self) -> bool:
        return self.headers.get("idempotency-replayed") == "true"

    @property
    def index(self) -> int | None:
        text = self.headers.get("gate-index", "")
        return int(text) if re.fullmatch(r"[0-9]{1,20}", text) else None

    def json(self) -> dict[str, Any]:
        return read_object(self.content)


def read_object(text: bytes) -> dict[str, Any]:
    try:
        body = json.loads(text)
    except (ValueError, RecursionError):
        raise Malformed("the answer is not JSON") from None
    if not isinstance(body, dict):
        raise Malformed("the answer is not a JSON object")
    return body


def refusal(status: int, body: dict[str, Any]) -> Refused:
    """The error for an answer of 4xx."""
    is_duplicate = body.get("duplicate_of") is not None
    code = "duplicate_blocked" if is_duplicate else body.get("code") or body.get("error")
    if not isinstance(code, str):
        raise Malformed(f"status {status} without an error code")
    place = f"{body['field']}: " if body.get("field") else ""
    message = body.get("message") or body.get("block_reason") or ""
    kind = KeyReused if code == "idempotency_key_reused" else Refused
    if kind is KeyReused:
        # The gate advises a new key, which would make a retry write twice.
        message = "this Idempotency-Key was used with another body"
    error = kind(f"{status} {code}: {place}{str(message).removeprefix(place)}")
    error.status, error.code, error.body = status, code, body
    return error


def is_temporary(status: int) -> bool:
    return status in (408, 429) or status >= 500


class _Busy(Exception):
    """The node asks to try again, perhaps elsewhere."""

    def __init__(self, response: Response) -> None:
        try:
            code = response.json().get("code") or response.json().get("error")
        except Malformed:
            code = None
        super().__init__(f"status {response.status} {code or ''}".strip())
        after = response.headers.get("retry-after", "")
        self.retry_after = int(after[:6]) if after.isascii() and after.isdigit() else 0


class Transport:
    """Lives on the I/O thread."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self._tls = settings.ssl_context
        self._nodes = Nodes(settings.endpoints, self._probe)
        self._warned_at = -math.inf
        self._answered_at = 0.0
        self._slots = asyncio.Semaphore(CONNECTIONS_MAX)
        self._urgent_slots = asyncio.Semaphore(URGENT_CONNECTIONS_MAX)
        self._idle: dict[Connection, asyncio.TimerHandle] = {}

    @property
    def endpoint(self) -> str:
        """The node that is asked first."""
        return self._nodes.best.endpoint.url

    async def send(self, request: Request, read: Callable[[Response], T]) -> T:
        """What `read` makes of the first usable answer; it raises `Malformed` for others."""
        if request.body is not None and len(request.body) > BODY_BYTES_MAX:
            raise Unencodable(f"{len(request.body):,} bytes are more than a request's 16 MiB")

        async def attempt(node: Node, connection: Connection) -> T:
            response = await self._exchange(connection, request)
            try:
                return read(_checked(response))
            except Refused as error:
                is_submit = request.path.partition("?")[0] == "/v1/intents"
                if error.status == 404 and node.endpoint.prefix and is_submit:
                    error.detail += "; the endpoint has a path, which only a proxy needs"
                raise

        started = time.monotonic()
        async with AsyncExitStack() as stack:
            if not request.wait:
                await stack.enter_async_context(
                    self._urgent_slots if request.urgent else self._slots
                )
            # Time in the queue counts only while the gate answers nobody.
            return await self._fail_over(attempt, max(started, self._answered_at), request)

    async def events(self, request: Request) -> AsyncGenerator[dict[str, str], None]:
        """Server-sent events by field name, until the stream ends or another node is better."""

        async def attempt(
            node: Node, connection: Connection
        ) -> tuple[Node, Connection, dict[str, str]]:
            try:
                status, headers = await self._ask(connection, request)
                if status == 200 and "text/event-stream" in headers.get("content-type", ""):
                    return node, connection, headers
                content = await connection.body(status, headers)
                _checked(Response(status, headers, content, node.endpoint.url))
                raise Malformed("the answer is no event stream")
            except BaseException:
                connection.close()
                raise

        node, connection, headers = await self._fail_over(attempt, time.monotonic(), request)
        pieces, pending = connection.pieces(headers), b""
        try:
            while len(pending) <= ANSWER_BYTES_MAX:
                pending += await _io.within(_STREAM_SILENCE_SECONDS, anext(pieces))
                *complete, pending = pending.split(b"\n\n")
                for event in complete:
                    lines = event.decode(errors="replace").split("\n")
                    fields = (line.partition(":") for line in lines)
                    yield {name: value.removeprefix(" ") for name, _, value in fields}
                self._nodes.probe_failed()
                if complete and self._nodes.best is not node:
                    return
        except (*NO_ANSWER, StopAsyncIteration):
            node.failed(Health.SILENT)
        finally:
            connection.close()

    def close_idle(self) -> None:
        for connection in list(self._idle):
            self._take(connection).close()

    async def _fail_over(
        self, use: Callable[[Node, Connection], Awaitable[T]], started: float, request: Request
    ) -> T:
        schedule = Schedule(self.settings, started, request.wait, request.may_look_up)
        failures: dict[str, str] = {}
        found = ""

        async def attempt(node: Node) -> T:
            connection = await self._connect(node.endpoint, schedule.connect_seconds)
            schedule.connected()
            return await use(node, connection)

        while schedule.left > 0:
            retry_after = 0
            for node in self._nodes.round():
                if schedule.left <= 0:
                    break
                slow = asyncio.get_running_loop().call_later(
                    request.wait + SLOW_SECONDS, self._nodes.probe_others, node
                )
                try:
                    answer = await _io.within(schedule.attempt_seconds, attempt(node))
                except Refused:
                    self._answered(node)
                    raise
                except (*NO_ANSWER, _Busy) as error:
                    note = self._proxy_note(node.endpoint, error)
                    failures[node.endpoint.url] = _describe(error) + note
                    schedule.failed()
                    node.failed(Health.BUSY if isinstance(error, _Busy) else Health.SILENT)
                    if isinstance(error, _Busy):
                        retry_after = max(retry_after, error.retry_after)
                else:
                    self._answered(node)
                    return answer
                finally:
                    slow.cancel()
            found = "; ".join(f"{url}: {failure}" for url, failure in failures.items())
            pause = schedule.next_round(retry_after)
            if pause > 0 and time.monotonic() + pause > started + SLOW_SECONDS:
                self._warn(found)
            await asyncio.sleep(pause)
        if "status 503 archive_unavailable" in found:
            raise _ArchiveUnavailable(found)
        raise Unavailable(found or "no answer in time, also to earlier requests")

    def _answered(self, node: Node) -> None:
        node.answered()
        self._answered_at = time.monotonic()

    def _warn(self, failures: str) -> None:
        if time.monotonic() - self._warned_at >= _WARNING_PAUSE_SECONDS:
            self._warned_at = time.monotonic()
            log.warning("The gate is unavailable (%s). Retrying.", failures)

    async def _probe(self, endpoint: Endpoint) -> Health:
        connection = await self._connect(endpoint, PROBE_SECONDS)
        try:
            status, _ = await connection.ask("GET", "/readyz", _USER_AGENT, None)
        finally:
            connection.close()
        # A proxy in front of the node may refuse this route, and still pass requests on.
        return Health.BUSY if is_temporary(status) else Health.UP

    def _proxy_note(self, endpoint: Endpoint, error: Exception) -> str:
        variable = Proxy.variable_for(endpoint)
        if variable is None:
            return ""
        if self.settings.trust_env:
            return f" (through the proxy in {variable})"
        ignored = f" ({variable} is set but was ignored; pass trust_env=True to use that proxy)"
        return "" if isinstance(error, _Busy) else ignored

    async def _exchange(self, connection: Connection, request: Request) -> Response:
        try:
            status, headers = await self._ask(connection, request)
            content = await connection.body(status, headers)
        except BaseException:
            connection.close()
            raise
        if connection.is_reusable:
            self._idle[connection] = asyncio.get_running_loop().call_later(
                _IDLE_SECONDS, lambda: self._take(connection).close()
            )
        else:
            connection.close()
        return Response(status, headers, content, connection.endpoint.url)

    async def _ask(self, connection: Connection, request: Request) -> tuple[int, dict[str, str]]:
        headers = {
            "Authorization": f"Bearer {request.token or self.settings.api_key}",
            **_USER_AGENT,
            **request.headers,
        }
        if traceparent := tracing.traceparent.get():
            headers["traceparent"] = traceparent
        if request.on_send is not None:
            request.on_send()
        if request.body is not None:
            headers["Content-Type"] = request.content_type
        if request.key is not None:
            headers["Idempotency-Key"] = request.key
        query = {name: value for name, value in request.query.items() if value is not None}
        target = f"{request.path}?{urlencode(query)}" if query else request.path
        return await connection.ask(request.method, target, headers, request.body)

    async def _connect(self, endpoint: Endpoint, seconds: float) -> Connection:
        for idle in [idle for idle in reversed(self._idle) if idle.endpoint == endpoint]:
            if self._take(idle).is_reusable:
                return idle
            idle.close()
        if endpoint.tls and self._tls is None:
            self._tls = default_context()
        variable = Proxy.variable_for(endpoint) if self.settings.trust_env else None
        proxy = Proxy.from_variable(variable) if variable else None
        opening = Connection.open(endpoint, self._tls if endpoint.tls else None, proxy)
        return await _io.within(seconds, opening)

    def _take(self, connection: Connection) -> Connection:
        self._idle.pop(connection).cancel()
        return connection


def _checked(response: Response) -> Response:
    if is_temporary(response.status):
        raise _Busy(response)
    if response.status >= 400:
        raise refusal(response.status, response.json())
    if response.status >= 300:
        raise Malformed(f"status {response.status}; redirects are not followed")
    return response


def _describe(error: BaseException) -> str:
    if isinstance(error, ConnectionRefusedError):
        return "connection refused"
    if isinstance(error, EOFError):
        return "connection closed before the answer was complete"
    return str(error) or type(error).__name__
