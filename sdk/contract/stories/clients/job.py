"""Runs a generated script, whose `post` and `get` reach the shop through `HTTP_PROXY`.

The script tells its story of each request and answer. The story can pause it before a request, and
can make a request time out, so that no story depends on a clock.
"""

from __future__ import annotations

import json
import os
import runpy
import select
import signal
import socket
import sys
from http.client import HTTPConnection, HTTPException
from typing import Any
from urllib.parse import urlsplit

# A signal that arrives just before a wait is handled only after that wait.
_WAIT_SECONDS = 1


class Client:
    def __init__(self, settings: dict[str, Any]) -> None:
        self._settings = settings
        self._story = socket.create_connection(("127.0.0.1", int(os.environ["STORY_PORT"])))
        self._orders = self._story.makefile("rb", buffering=0)
        self._pauses = 0
        self._nonce = os.urandom(8).hex()

    def get(self, what: str) -> Any:
        try:
            return self._exchange("GET", f"/read/{what}", None, {})
        except OSError as error:
            self.tell(event="cannot read", error=str(error))
            raise

    def post(self, step: int, name: str, amount: int) -> str:
        """Returns the receipt. As with most clients, every failure is an `OSError`."""
        if str(step) in self._settings["skipped"]:
            if receipt := self._settings["skipped"][str(step)]:
                return str(receipt)
            raise OSError("it failed in an earlier start")
        key = {
            "RANDOM": f"{self._nonce}-{step}",
            "RANDOM_FOR_EACH_TRY": os.urandom(8).hex(),
            "FIXED": f"step-{step}",
        }.get(self._settings["keys"])
        body = json.dumps({"story": self._settings["story"], "name": name, "amount": amount})
        self.pause(event="sends", step=step, name=name, amount=amount)
        try:
            answer = self._exchange("POST", "/write", body, {"Idempotency-Key": key} if key else {})
            if not answer["ok"]:
                raise OSError("declined")
        except OSError as error:
            self.tell(event="is told", step=step, error=str(error))
            raise
        self.tell(event="is told", step=step, receipt=answer["receipt"])
        return str(answer["receipt"])

    def tell(self, **message: object) -> None:
        self._story.sendall(json.dumps(message).encode() + b"\n")

    def pause(self, **message: object) -> None:
        self._pauses += 1
        self.tell(**message, pause=self._pauses, pid=os.getpid())
        self._wait("go", [])

    def _exchange(self, method: str, path: str, body: str | None, headers: dict[str, str]) -> Any:
        proxy = urlsplit(os.environ["HTTP_PROXY"])
        headers["Proxy-Authorization"] = f"Bearer {proxy.password}"
        if body:
            headers["Content-Type"] = "application/json"
        connection = HTTPConnection(proxy.hostname or "", proxy.port)
        try:
            connection.request(method, self._settings["origin"] + path, body, headers)
            if self._wait("time out", [connection.sock]) and body:
                raise TimeoutError("timed out")
            answer = connection.getresponse()
            if answer.status != 200:
                raise OSError(answer.headers["Qgate-Code"] or f"status {answer.status}")
            return json.load(answer)
        except HTTPException as error:
            raise OSError(repr(error)) from error
        finally:
            connection.close()

    def _wait(self, order: str, sockets: list[socket.socket]) -> bool:
        """Returns whether the story gave this order before one of the sockets had data."""
        while True:
            ready = select.select([self._story, *sockets], [], [], _WAIT_SECONDS)[0]
            if self._story in ready:
                if not (line := self._orders.readline()):
                    os._exit(1)
                if line.decode() == f"{order} {self._pauses}\n":
                    return True
            elif ready:
                return False


def main() -> None:
    # The story learns that `qgate proxy run` has ended when the pipes of that process close.
    for stream in range(3):
        os.dup2(os.open(os.devnull, os.O_RDWR), stream)
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda number, _: sys.exit(128 + number))
    with open(sys.argv[2]) as file:
        client = Client(json.load(file))
    client.pause(event="begins")
    try:
        runpy.run_path(sys.argv[1], {"post": client.post, "get": client.get})
    except BaseException as error:
        client.tell(event="raises", error=repr(error))
        raise
    client.pause(event="ends")


if __name__ == "__main__":
    main()
