"""A `rest` destination, which the gate previews and writes, with reads that a test can block."""

import json
import threading
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from support import DEADLINE, Seen, Server, http_answer

from quorum_gate.testing import DevGate

POLICIES = """
gates:
  - {name: rest, resource: "rest.*", policies: [require_approval_if_clears: {over: 0}]}
  - {name: unchecked, resource: "unchecked.*", policies: [block_when: payload.absent > 1]}
"""
CHANGE = {"records": [{"id": "1", "set": {"phone": "556"}}]}
"""Policy allows it once the gate has read the record."""
CLEARING = {"records": [{"id": "1", "set": {"phone": ""}}]}
"""Policy holds it once the gate has read the record."""


class Contacts:
    def __init__(self, resource: str) -> None:
        self.resource = resource
        self.writes: list[Any] = []
        self.is_read, self.may_read = threading.Event(), threading.Event()
        self.may_write = threading.Event()
        self.may_read.set()
        self.may_write.set()
        self._record = {"phone": "555"}

    def answer(self, seen: Seen) -> bytes:
        if seen.method == "GET":
            self.is_read.set()
            self.may_read.wait(DEADLINE)
        else:
            self.may_write.wait(DEADLINE)
            self.writes.append(json.loads(seen.body))
            self._record |= self.writes[-1]
        return http_answer(200, self._record, "Content-Type: application/json\r\n")


@contextmanager
def previewed_target(dev: DevGate, prefix: str = "rest", **keys: str) -> Iterator[Contacts]:
    contacts = Contacts(f"{prefix}.{uuid.uuid4().hex}")
    with Server(contacts.answer) as server:
        request = {"url": server.url + "/{{ record.id }}"}
        document = {"kind": "rest", "read": request, "write": request | {"method": "POST"}, **keys}
        dev.admin.request("PUT", f"/v1/destinations/{contacts.resource}", yaml=json.dumps(document))
        try:
            yield contacts
        finally:
            contacts.may_read.set()
            contacts.may_write.set()
