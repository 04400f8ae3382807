"""Just enough HTTP/1.1 for asyncio, on loopback, with one request on each connection."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable, Callable, Mapping
from contextlib import closing, suppress
from dataclasses import dataclass
from typing import Any

HOST = "127.0.0.1"

Connected = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


@dataclass(frozen=True)
class Message:
    start: list[str]
    """The words of the first line."""
    headers: dict[str, str]
    body: bytes

    @property
    def status(self) -> int:
        return int(self.start[1])

    def json(self) -> Any:
        return json.loads(self.body)


async def post(port: int, path: str, body: object, headers: Mapping[str, str]) -> Message:
    return await request(port, f"POST {path}", json.dumps(body).encode(), headers)


async def request(port: int, line: str, body: bytes, headers: Mapping[str, str]) -> Message:
    reader, writer = await asyncio.open_connection(HOST, port)
    with closing(writer):
        writer.write(_encode(f"{line} HTTP/1.1", {"Host": f"{HOST}:{port}", **headers}, body))
        return await _read(reader)


def bearer(key: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {key}"}


async def listen(connected: Connected) -> asyncio.Server:
    """Serves connections on a free port. Peers get killed, so a broken connection is no error."""
    # Once its peer is gone, nothing else keeps a task from the garbage collector.
    tasks: set[asyncio.Task[None]] = set()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(ConnectionError, EOFError):
            await connected(reader, writer)

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.create_task(serve(reader, writer))
        tasks.add(task)
        task.add_done_callback(tasks.discard)

    return await asyncio.start_server(accept, HOST, 0, backlog=1024)


async def serve_json(answer: Callable[[Message], Awaitable[object]]) -> asyncio.Server:
    """If `answer` raises `ConnectionError`, the connection closes without an answer."""

    async def connected(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        body = json.dumps(await answer(await _read(reader))).encode()
        writer.write(_encode("HTTP/1.1 200 OK", {}, body))

    return await listen(connected)


def port_of(server: asyncio.Server) -> int:
    return int(server.sockets[0].getsockname()[1])


def _encode(start: str, headers: Mapping[str, str], body: bytes) -> bytes:
    fixed = {"Content-Type": "application/json", "Content-Length": len(body), "Connection": "close"}
    lines = [start, *(f"{name}: {value}" for name, value in {**fixed, **headers}.items())]
    return "\r\n".join([*lines, "", ""]).encode() + body


async def _read(reader: asyncio.StreamReader) -> Message:
    start, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
    fields = (line.partition(":") for line in lines)
    headers = {name.lower(): value.strip() for name, _, value in fields}
    body = await reader.readexactly(int(headers.get("content-length", 0)))
    if headers.get("transfer-encoding") == "chunked":
        while size := int(await reader.readuntil(b"\r\n"), 16):
            body += (await reader.readexactly(size + 2))[:-2]
    return Message(start.split(), headers, body)
