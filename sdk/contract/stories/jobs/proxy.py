"""One of a job's two proxies, which keeps its address and its file when it is restarted."""

from __future__ import annotations

import json
import signal
import socket
from asyncio.subprocess import STDOUT, Process

from ..drivers.base import Processes
from ..staff import Document
from ..wire import HOST

TOKEN = {"TOKEN": "the-token-of-the-stories"}


class Proxy:
    def __init__(self, processes: Processes, file: str, service: Document) -> None:
        self.file = file
        self._processes, self._service = processes, service
        self._process: Process | None = None
        self._expires_in = ""
        # It never listens, and only keeps the port from others while the proxy is down.
        self._reservation = socket.socket()
        self._reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self._reservation.bind((HOST, 0))

    async def start(self, expires_in: str = "1h") -> None:
        """Does nothing if it is running with this setting."""
        if self._process and expires_in == self._expires_in:
            return
        await self.end(signal.SIGTERM)
        config = {
            "listen": f"{HOST}:{self._reservation.getsockname()[1]}",
            "expires_in": expires_in,
            "outbound": {"allow": [f"{HOST}/32"]},
            "clients": {"job": {"token": {"env": "TOKEN"}, "api_key": {"env": "QGATE_API_KEY"}}},
            "services": {"shop": self._service},
        }
        world = self._processes.world
        (world.directory / self.file).write_text(json.dumps(config))
        command = [world.qgate, "proxy", "--config", self.file]
        process = await self._processes.start(command, TOKEN, log=STDOUT)
        await self._processes.port_in_log(process, "proxy listening on")
        self._process, self._expires_in = process, expires_in

    @property
    def is_running(self) -> bool:
        return self._process is not None

    async def end(self, number: signal.Signals) -> None:
        if process := self._process:
            process.send_signal(number)
            await process.wait()
            self._process = None

    def close(self) -> None:
        self._reservation.close()
