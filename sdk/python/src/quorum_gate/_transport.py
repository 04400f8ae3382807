"""Requests with fail-over, within one deadline and over a bounded number of connections.

Invariant: every attempt of a request has the same bytes and the same `Idempotency-Key`.
"""

from __future__ import annotations

import asyncio
import hashlib
import json
import os
import random
import re
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from typing import Any, TypeVar
from urllib.parse import urlencode

from . import _io
from ._calls import tracing
from ._http import ANSWER_BYTES_MAX, NO_ANSWER, Connection, Endpoint, Malformed, Proxy
from ._settings import Settings, default_context
from .errors import KeyReused, Misconfigured, Refused, Unavailable, Unencodable, _ArchiveUnavailable

T = TypeVar("T")

BODY_BYTES_MAX = 16 * 1024 * 1024
CONNECTIONS_MAX = 8
URGENT_CONNECTIONS_MAX = 4
_IDLE_SECONDS = 5.0
_ATTEMPT_SECONDS = 5.0
# The gate reads look-ups for up to five seconds before it commits.
_LOOKUP_ATTEMPT_SECONDS = 6.5
_BACKOFF_SECONDS_MAX = 2.0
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
        self._preferred = 0
        self._answered_at = 0.0
        self._slots = asyncio.Semaphore(CONNECTIONS_MAX)
        self._urgent_slots = asyncio.Semaphore(URGENT_CONNECTIONS_MAX)
        self._idle: dict[Connection, asyncio.TimerHandle] = {}

    @property
    def endpoint(self) -> str:
        """The node that is asked first."""
        return self.settings.endpoints[self._preferred].url

    async def send(self, request: Request, read: Callable[[Response], T]) -> T:
        """What `read` makes of the first usable answer; it raises `Malformed` for others."""
        if request.body is not None and len(request.body) > BODY_BYTES_MAX:
            raise Unencodable(f"{len(request.body):,} bytes are more than a request's 16 MiB")

        async def attempt(endpoint: Endpoint) -> T:
            response = await self._exchange(endpoint, request)
            try:
                return read(_checked(response))
            except Refused as error:
                is_submit = request.path.partition("?")[0] == "/v1/intents"
                if error.status == 404 and endpoint.prefix and is_submit:
                    error.detail += "; the endpoint has a path, which only a proxy needs"
                raise

        started = time.monotonic()
        async with AsyncExitStack() as stack:
            if not request.wait:
                await stack.enter_async_context(
                    self._urgent_slots if request.urgent else self._slots
                )
            # Time in the queue counts only while the gate answers nobody.
            deadline = max(started, self._answered_at) + self.settings.timeout + request.wait
            return await self._fail_over(attempt, deadline, request)

    async def events(self, request: Request) -> AsyncGenerator[dict[str, str], None]:
        """Server-sent events by field name, until the node ends the stream or falls silent."""

        async def attempt(endpoint: Endpoint) -> tuple[Connection, dict[str, str]]:
            connection = await self._connect(endpoint)
            try:
                status, headers = await self._ask(connection, request)
                if status == 200 and "text/event-stream" in headers.get("content-type", ""):
                    return connection, headers
                content = await connection.body(status, headers)
                _checked(Response(status, headers, content, endpoint.url))
                raise Malformed("the answer is no event stream")
            except BaseException:
                connection.close()
                raise

        deadline = time.monotonic() + self.settings.timeout
        connection, headers = await self._fail_over(attempt, deadline, request)
        pieces, pending = connection.pieces(headers), b""
        try:
            while len(pending) <= ANSWER_BYTES_MAX:
                pending += await _io.within(_STREAM_SILENCE_SECONDS, anext(pieces))
                *complete, pending = pending.split(b"\n\n")
                for event in complete:
                    lines = event.decode(errors="replace").split("\n")
                    fields = (line.partition(":") for line in lines)
                    yield {name: value.removeprefix(" ") for name, _, value in fields}
        except (*NO_ANSWER, StopAsyncIteration):
            self._pass_over(connection.endpoint)
        finally:
            connection.close()

    def close_idle(self) -> None:
        for connection in list(self._idle):
            self._take(connection).close()

    async def _fail_over(
        self, attempt: Callable[[Endpoint], Awaitable[T]], deadline: float, request: Request
    ) -> T:
        endpoints = self.settings.endpoints
        failures: dict[str, str] = {}
        patience, wait, backoff = self._patience(request), request.wait, 0.05
        while time.monotonic() < deadline:
            pause = backoff * random.uniform(0.5, 1)
            for endpoint in endpoints[self._preferred :] + endpoints[: self._preferred]:
                left = deadline - time.monotonic()
                if left <= 0:
                    break
                try:
                    answer = await _io.within(min(left, patience + wait), attempt(endpoint))
                except Refused:
                    self._answered_at = time.monotonic()
                    raise
                except (*NO_ANSWER, _Busy) as error:
                    failures[endpoint.url] = _describe(error) + self._proxy_note(endpoint, error)
                    self._pass_over(endpoint)
                    if isinstance(error, _Busy):
                        pause = max(pause, error.retry_after)
                else:
                    self._answered_at = time.monotonic()
                    return answer
            await asyncio.sleep(min(pause, deadline - time.monotonic()))
            patience, backoff = patience * 2, min(backoff * 2, _BACKOFF_SECONDS_MAX)
        found = "; ".join(f"{url}: {failure}" for url, failure in failures.items())
        if "status 503 archive_unavailable" in found:
            raise _ArchiveUnavailable(found)
        raise Unavailable(found or "no answer in time, also to earlier requests")

    def _proxy_note(self, endpoint: Endpoint, error: Exception) -> str:
        variable = Proxy.variable_for(endpoint)
        if variable is None:
            return ""
        if self.settings.trust_env:
            return f" (through the proxy in {variable})"
        ignored = f" ({variable} is set but was ignored; pass trust_env=True to use that proxy)"
        return "" if isinstance(error, _Busy) else ignored

    def _patience(self, request: Request) -> float:
        """Seconds for a node in the first round. A slow one gets more in each further round."""
        # One silent node must leave time for the others.
        timeout, nodes = self.settings.timeout, len(self.settings.endpoints)
        if request.may_look_up and timeout >= _LOOKUP_ATTEMPT_SECONDS * min(nodes, 2):
            return _LOOKUP_ATTEMPT_SECONDS
        return min(_ATTEMPT_SECONDS, timeout / nodes)

    def _pass_over(self, endpoint: Endpoint) -> None:
        endpoints = self.settings.endpoints
        if endpoints[self._preferred] == endpoint:
            self._preferred = (self._preferred + 1) % len(endpoints)

    async def _exchange(self, endpoint: Endpoint, request: Request) -> Response:
        connection = await self._connect(endpoint)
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
        return Response(status, headers, content, endpoint.url)

    async def _ask(self, connection: Connection, request: Request) -> tuple[int, dict[str, str]]:
        headers = {
            "Authorization": f"Bearer {request.token or self.settings.api_key}",
            "User-Agent": "quorum-gate-sdk",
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

    async def _connect(self, endpoint: Endpoint) -> Connection:
        for idle in [idle for idle in reversed(self._idle) if idle.endpoint == endpoint]:
            if self._take(idle).is_reusable:
                return idle
            idle.close()
        if endpoint.tls and self._tls is None:
            self._tls = default_context()
        variable = Proxy.variable_for(endpoint) if self.settings.trust_env else None
        proxy = Proxy.from_variable(variable) if variable else None
        opening = Connection.open(endpoint, self._tls if endpoint.tls else None, proxy)
        # A long poll's patience is for the answer, not for a node that is gone.
        return await _io.within(_ATTEMPT_SECONDS, opening)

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
