"""HTTP/1.1 over asyncio streams, which the standard library lacks. It follows no redirects."""

from __future__ import annotations

import asyncio
import base64
import os
import re
import ssl
from collections.abc import AsyncGenerator, Mapping
from dataclasses import dataclass, field
from urllib.parse import unquote, urlsplit
from urllib.request import proxy_bypass_environment  # type: ignore[attr-defined]

from .errors import Misconfigured

ANSWER_BYTES_MAX = 64 * 1024 * 1024
_PIECE_BYTES = 64 * 1024
_STATUS_LINE = re.compile(r"HTTP/1\.([01]) ([2-5][0-9][0-9])(?: .*)?")


class Malformed(Exception):
    """An answer that no gate gives."""


NO_ANSWER = (OSError, EOFError, asyncio.LimitOverrunError, Malformed)
"""What an exchange raises if another attempt may fare better."""


@dataclass(frozen=True)
class Endpoint:
    """The address of one node."""

    url: str
    host: str
    port: int
    authority: str
    prefix: str
    tls: bool

    @staticmethod
    def parse(url: str) -> Endpoint:
        # The text is not repeated: it may contain a password, or be a misplaced API key.
        invalid = Misconfigured(
            "an endpoint must look like http://127.0.0.1:4000 or https://gate.example, "
            "without user, query or fragment; separate several with commas"
        )
        # Other clients are configured with the route of a submit. Any other path is a proxy's.
        url = re.sub(r"(?<!/)/v1(/intents|/propose)?$", "", url.strip().rstrip("/"))
        if not re.fullmatch(r"[!-~]+", url) or re.search(r"[@?#]", url):
            raise invalid
        try:
            parts = urlsplit(url)
            port = parts.port
            (parts.hostname or "").encode("idna")
        except ValueError:
            raise invalid from None
        if parts.scheme not in ("http", "https") or not parts.hostname:
            raise invalid
        tls = parts.scheme == "https"
        port = port if port is not None else 443 if tls else 80
        return Endpoint(url, parts.hostname, port, parts.netloc, parts.path, tls)


@dataclass(frozen=True)
class Proxy:
    """The HTTP proxy that the environment names for an endpoint."""

    host: str
    port: int
    headers: Mapping[str, str] = field(repr=False)

    @staticmethod
    def variable_for(endpoint: Endpoint) -> str | None:
        """The name of the variable that applies to the endpoint, if one does."""
        if proxy_bypass_environment(endpoint.authority):
            return None
        own = "https_proxy" if endpoint.tls else "http_proxy"
        names = (own, own.upper(), "all_proxy", "ALL_PROXY")
        # Under CGI, a request's header `Proxy` becomes HTTP_PROXY.
        unsafe = "HTTP_PROXY" if "REQUEST_METHOD" in os.environ else None
        return next((name for name in names if os.environ.get(name) and name != unsafe), None)

    @staticmethod
    def from_variable(name: str) -> Proxy:
        # The value is not repeated: it may contain a password.
        invalid = Misconfigured(
            f"{name} must name an HTTP proxy, such as http://proxy.example:3128"
        )
        url = os.environ[name]
        try:
            parts = urlsplit(url if "://" in url else f"http://{url}")
            port = parts.port or 80
        except ValueError:
            raise invalid from None
        if parts.scheme != "http" or not parts.hostname:
            raise invalid
        if parts.username is None:
            return Proxy(parts.hostname, port, {})
        login = base64.b64encode(unquote(f"{parts.username}:{parts.password or ''}").encode())
        return Proxy(parts.hostname, port, {"Proxy-Authorization": f"Basic {login.decode()}"})


class Connection:
    """One connection, for one exchange at a time."""

    def __init__(
        self,
        endpoint: Endpoint,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        proxy: Proxy | None = None,
    ) -> None:
        self._proxy = proxy
        self.endpoint = endpoint
        self._reader = reader
        self._writer = writer
        self._keep_alive = False

    @staticmethod
    async def open(
        endpoint: Endpoint, tls: ssl.SSLContext | None, proxy: Proxy | None
    ) -> Connection:
        if proxy is None:
            reader, writer = await asyncio.open_connection(endpoint.host, endpoint.port, ssl=tls)
            return Connection(endpoint, reader, writer)
        reader, writer = await asyncio.open_connection(proxy.host, proxy.port)
        connection = Connection(endpoint, reader, writer, proxy)
        return connection if tls is None else await connection._tunnel(tls)

    async def _tunnel(self, tls: ssl.SSLContext) -> Connection:
        """A connection with TLS to the endpoint, inside this one to its proxy."""
        endpoint = self.endpoint
        host = f"[{endpoint.host}]" if ":" in endpoint.host else endpoint.host
        try:
            status, _ = await self._exchange(f"CONNECT {host}:{endpoint.port}", {}, None)
            if status >= 300:
                raise Malformed(f"the proxy refused the tunnel with status {status}")
            # Streams cannot start TLS before Python 3.11, so new ones take the socket over.
            tunnel = self._writer.get_extra_info("socket").dup()
        finally:
            self.close()
        streams = await asyncio.open_connection(sock=tunnel, ssl=tls, server_hostname=endpoint.host)
        return Connection(endpoint, *streams)

    @property
    def is_reusable(self) -> bool:
        return self._keep_alive and not self._reader.at_eof() and not self._writer.is_closing()

    def close(self) -> None:
        self._writer.transport.abort()

    async def ask(
        self, method: str, target: str, headers: Mapping[str, str], body: bytes | None
    ) -> tuple[int, dict[str, str]]:
        """Sends a request; returns the answer's status, and its headers by lower-case name."""
        base = self.endpoint.prefix if self._proxy is None else self.endpoint.url
        return await self._exchange(f"{method} {base}{target}", headers, body)

    async def _exchange(
        self, request: str, headers: Mapping[str, str], body: bytes | None
    ) -> tuple[int, dict[str, str]]:
        lines = [f"{request} HTTP/1.1", f"Host: {self.endpoint.authority}"]
        headers = headers if self._proxy is None else {**headers, **self._proxy.headers}
        lines += [f"{name}: {value}" for name, value in headers.items()]
        if body is not None:
            lines.append(f"Content-Length: {len(body)}")
        # Without waiting for the buffer to drain: a refusal may arrive before the body has left.
        self._writer.write("\r\n".join([*lines, "", ""]).encode("ascii") + (body or b""))
        head = await self._reader.readuntil(b"\r\n\r\n")
        first, *rest = head.decode("latin-1").split("\r\n")[:-2]
        status = _STATUS_LINE.fullmatch(first)
        if status is None:
            raise Malformed("the answer is not HTTP")
        pairs = (line.partition(":") for line in rest)
        found = {name.lower(): value.strip() for name, _, value in pairs}
        closes = "close" in found.get("connection", "").lower()
        is_sent = self._writer.transport.get_write_buffer_size() == 0
        self._keep_alive = status[1] == "1" and not closes and is_sent
        return int(status[2]), found

    async def body(self, status: int, headers: Mapping[str, str]) -> bytes:
        """The whole body of the answer."""
        whole = bytearray()
        if status not in (204, 304):
            async for piece in self.pieces(headers):
                whole += piece
                if len(whole) > ANSWER_BYTES_MAX:
                    raise Malformed("the answer is too large")
        return bytes(whole)

    async def pieces(self, headers: Mapping[str, str]) -> AsyncGenerator[bytes, None]:
        """The body of the answer as it arrives."""
        if headers.get("transfer-encoding", "").lower() == "chunked":
            while size := _size((await self._line()).partition(";")[0], 16):
                yield await self._reader.readexactly(size)
                if await self._line():
                    raise Malformed("a chunk is longer than announced")
            if await self._line():
                # Trailers follow, which nothing here needs.
                self._keep_alive = False
        elif "content-length" in headers:
            yield await self._reader.readexactly(_size(headers["content-length"], 10))
        else:
            self._keep_alive = False
            while piece := await self._reader.read(_PIECE_BYTES):
                yield piece

    async def _line(self) -> str:
        return (await self._reader.readuntil(b"\r\n"))[:-2].decode("latin-1")


def _size(text: str, base: int) -> int:
    try:
        size = int(text[:20], base)
    except ValueError:
        raise Malformed("the answer has an invalid length") from None
    if not 0 <= size <= ANSWER_BYTES_MAX:
        raise Malformed("the answer is too large")
    return size
