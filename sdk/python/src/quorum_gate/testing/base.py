"""What a test can do with either kind of gate."""

from __future__ import annotations

import functools
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from .._settings import read_endpoints
from ..client import AsyncGate, BaseGate, Gate
from ..models import Intent

# The functions in a test are usually closures.
_ONE_TENANT: dict[str, Any] = {"require_scope": False}


class LocalGate:
    """A gate on this machine.

    Attributes:
        endpoints: the URL of each node.
        keys: an API key for `agent`, `reviewer` and `admin`; a `DevGate` also has `reviewer_2`,
            `reviewer_3` and `auditor`.
    """

    endpoints: list[str]
    keys: dict[str, str]

    @property
    def env(self) -> dict[str, str]:
        """The variables with which `Gate()` in another process is this gate's agent."""
        return {"QGATE_ENDPOINT": ",".join(self.endpoints), "QGATE_API_KEY": self.keys["agent"]}

    def client(self, role: str = "agent", **options: Any) -> Gate:
        """A new client of one tenant with the key of this role; `options` are those of `Gate`."""
        return Gate(self.endpoints, self.keys[role], **(_ONE_TENANT | options))

    def async_client(self, role: str = "agent", **options: Any) -> AsyncGate:
        """The same for asyncio."""
        return AsyncGate(self.endpoints, self.keys[role], **(_ONE_TENANT | options))

    @functools.cached_property
    def agent(self) -> Gate:
        return self.client("agent")

    @functools.cached_property
    def reviewer(self) -> Gate:
        return self.client("reviewer")

    @functools.cached_property
    def admin(self) -> Gate:
        return self.client("admin")

    def held(self, count: int = 1, *, timeout: float = 60) -> list[Intent]:
        """The held intents, oldest first, as soon as there are at least `count`."""
        deadline = time.monotonic() + timeout
        while len(found := list(self.reviewer.intents(phase="held"))) < count:
            if time.monotonic() > deadline:
                raise TimeoutError(f"{len(found)} of {count} intents are held after {timeout:g} s")
            time.sleep(0.02 + len(found) / 2000)
        return found[::-1]

    @contextmanager
    def redirect(self, gate: BaseGate) -> Iterator[None]:
        """Makes a client that exists already, such as a module's `gate`, this gate's agent."""
        before = gate._settings
        endpoints = read_endpoints(self.endpoints)
        gate._settings = replace(before, endpoints=endpoints, api_key=self.keys["agent"])
        try:
            yield
        finally:
            gate._settings = before
