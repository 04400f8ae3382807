"""A real gate, and a client that records and validates every exchange with it."""

import json
import os
import random
import socket
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from decimal import Decimal
from functools import partialmethod
from http.client import HTTPConnection, HTTPMessage, HTTPResponse
from itertools import chain, pairwise
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from document import Document
from goldens import Recording

JSON = "application/json"
LINES = "application/x-ndjson"
FORM = "application/x-www-form-urlencoded"
EVENTS = "text/event-stream"
SECRET = "a-secret-of-the-contract-tests"
TIMEOUT_SECONDS = 180


class Gate:
    def __init__(self, folder: Path, validates: bool) -> None:
        self.recording = Recording()
        self.headers = HTTPMessage()
        self.keys: dict[str, str] = {}
        self._folder = folder
        self._validates = validates

    def start(self, nodes: int) -> None:
        self.port = _free_ports(10 * nodes)
        self._spawn(
            "dev",
            f"--data={self._folder}/dev",
            f"--base-port={self.port}",
            f"--nodes={nodes}",
            "--secret=shared=env:SHARED_SECRET",
        )
        file = self._folder / "dev/dev.json"
        self._wait(lambda: file.read_text().rstrip().endswith("}"))
        dev = json.loads(file.read_text())
        self.keys = {role: dev[f"{role}_key"] for role in ("admin", "agent", "auditor")}
        self.keys.update(zip(("ann", "bob", "cy"), dev["reviewer_keys"], strict=True))
        self.document = Document(self.peek("/openapi.json"))

    def restart_with(self, section: str, settings: dict[str, Any]) -> None:
        """Adds a section to the node's configuration, for which `qgate dev` has no flag."""
        self.stop()
        file = self._folder / "dev/node-1/node.yaml"
        file.write_text(f"{file.read_text()}{section}: {json.dumps(settings)}\n")
        self._spawn("serve", f"--config={file}")
        self.until("/readyz", lambda answer: answer["status"] == "ok")

    def stop(self) -> None:
        self._process.terminate()
        self._process.wait(TIMEOUT_SECONDS)

    def call(
        self,
        method: str,
        target: str,
        body: Any = None,
        *,
        by: str = "admin",
        status: int = 200,
        headers: dict[str, str] | None = None,
        volatile: str = "",
        record: bool = True,
    ) -> Any:
        """Sends a request and checks the answer.

        A list is sent as lines, a string as YAML, and bytes as they are, without validation.
        `by` is the name of a key or a token. `volatile` names more members to mask.
        """
        path, _, query = target.partition("?")
        route = self.document.route(method, path)
        media_types: dict[type, str] = {list: LINES, str: "application/yaml"}
        headers = {"Content-Type": media_types.get(type(body), JSON), **(headers or {})}
        found, media_type, parts = self._send(method, target, body, by, headers)
        assert found == status, (target, found, parts)
        answer = parts if media_type in (LINES, EVENTS) else next(iter(parts), None)
        if record:
            shown = media_type if isinstance(answer, str) or path == "/openapi.json" else answer
            self.recording.add(route or target, status, shown, volatile.split())
        if route and self._validates:
            self.document.check_answer(route, status, media_type, parts)
            self.document.check_headers(route, status, headers, self.headers)
            if status < 400 and not isinstance(body, bytes):
                sent = body if isinstance(body, list) else [] if body is None else [body]
                self.document.check_request(route, query, headers["Content-Type"], sent)
        return answer

    get = partialmethod(call, "GET")
    post = partialmethod(call, "POST")
    put = partialmethod(call, "PUT")
    delete = partialmethod(call, "DELETE")

    def peek(self, target: str, by: str = "admin") -> Any:
        """Reads without recording."""
        return self._send("GET", target, None, by, {})[2][0]

    def until(self, target: str, condition: Callable[[Any], Any]) -> None:
        """Waits for background work, so that the next answer is the same in every run."""
        self._wait(lambda: condition(self.peek(target)))

    def id_of(self, key: str) -> str:
        return str(self.peek("/v1/agents/self", key)["id"])

    def apply(self, policy: str) -> None:
        self.put("/v1/policies", {"policies": {"gates": policy}}, record=False)

    def submit(self, resource: str, payload: Any, **more: Any) -> str:
        """Submits an intent without recording, and returns its path."""
        body = {"resource": resource, "payload": payload, **more}
        return (
            f"/v1/intents/{self.post('/v1/intents', body, by='agent', record=False)['intent_id']}"
        )

    def _send(
        self, method: str, target: str, body: Any, by: str, headers: dict[str, str]
    ) -> tuple[int, str, list[Any]]:
        if by:
            headers = {"Authorization": f"Bearer {self.keys.get(by, by)}", **headers}
        if isinstance(body, dict):
            body = urlencode(body) if headers["Content-Type"] == FORM else json.dumps(body)
        elif isinstance(body, list):
            body = "\n".join(map(json.dumps, body))
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT_SECONDS)) as connection:
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            self.headers = response.headers
            return response.status, response.headers.get_content_type(), _read(response)

    def _spawn(self, *arguments: str) -> None:
        with (self._folder / "log").open("a") as log:
            self._process = subprocess.Popen(
                [os.environ["QGATE_BIN"], *arguments],
                env={"SHARED_SECRET": SECRET},
                stdout=log,
                stderr=log,
            )

    def _wait(self, condition: Callable[[], Any]) -> None:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while time.monotonic() < deadline and self._process.poll() is None:
            with suppress(OSError):
                if condition():
                    return
            with suppress(subprocess.TimeoutExpired):
                self._process.wait(0.02)
        raise AssertionError(
            f"the gate stopped or timed out:\n{(self._folder / 'log').read_text()}"
        )


def _read(response: HTTPResponse) -> list[Any]:
    """Returns the lines of a body, or the data of a stream's first event other than `progress`."""
    media_type = response.headers.get_content_type()
    if media_type == EVENTS:
        pairs = pairwise(chain([b""], response))
        events = (line for before, line in pairs if before != b"event: progress\n")
        lines = [next(line[5:] for line in events if line.startswith(b"data:"))]
    elif media_type in (JSON, LINES):
        lines = response.read().splitlines()
    else:
        return [text] if (text := response.read().decode("latin-1")) else []
    return [json.loads(line, parse_float=Decimal, object_pairs_hook=_object) for line in lines]


def _object(members: list[tuple[str, Any]]) -> dict[str, Any]:
    # Two flattened structs could write the same member, and most parsers would hide that.
    assert len(dict(members)) == len(members), f"a member is repeated: {members}"
    return dict(members)


def _free_ports(count: int) -> int:
    """Finds consecutive free ports below the range that outgoing connections use."""
    for first in random.sample(range(18_100, 19_900, count), 50):
        with suppress(OSError), ExitStack() as sockets:
            for port in range(first, first + count):
                sockets.enter_context(socket.socket()).bind(("127.0.0.1", port))
            return first
    raise AssertionError("no free ports")
