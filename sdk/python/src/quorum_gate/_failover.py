"""Which node a request asks next, and for how long. `sdk/contract/failover.json` has the scenarios.

Invariant: a node's health only changes its place in the order. Every round can reach every node.
"""

from __future__ import annotations

import enum
import math
import random
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator
from dataclasses import dataclass

from . import _io
from ._http import NO_ANSWER, Endpoint
from ._settings import Settings

SLOW_SECONDS = 1.0
"""When an answer is this late, the other nodes are probed."""
PROBE_SECONDS = 3.0
_PROBE_PAUSE_SECONDS = 1.0
_PROBE_PAUSE_SECONDS_MAX = 8.0
_CONNECT_SECONDS = 2.0
_ATTEMPT_SECONDS = 5.0
# The gate reads look-ups for up to five seconds before it commits.
_LOOKUP_ATTEMPT_SECONDS = 6.5
# During an election, a node keeps a request for five seconds. Without a majority, it refuses it
# at once.
_ELECTION_SIGN_SECONDS = 4.0
_BACKOFF_SECONDS = 0.05
_BACKOFF_SECONDS_MAX = 2.0


class Health(enum.IntEnum):
    """What a node did last, from best to worst."""

    UP = 0
    BUSY = 1
    SILENT = 2


@dataclass(eq=False)
class Node:
    endpoint: Endpoint
    health: Health = Health.UP
    probe_at: float = -math.inf
    probe_pause: float = _PROBE_PAUSE_SECONDS

    def answered(self) -> None:
        self.health, self.probe_pause = Health.UP, _PROBE_PAUSE_SECONDS

    def failed(self, health: Health) -> None:
        if self.health is Health.UP:
            self.probe_at = time.monotonic() + self.probe_pause
        self.health = health


class Nodes:
    """Lives on the I/O thread. Only requests start probes, so an idle client sends nothing."""

    def __init__(
        self, endpoints: Iterable[Endpoint], probe: Callable[[Endpoint], Awaitable[Health]]
    ) -> None:
        self._nodes = [Node(endpoint) for endpoint in endpoints]
        self._probe = probe

    @property
    def best(self) -> Node:
        return _best(self._nodes)

    def round(self) -> Iterator[Node]:
        """Each node once, and always the best of those that are left."""
        self.probe_failed()
        left = list(self._nodes)
        while left:
            left.remove(node := _best(left))
            yield node

    def probe_failed(self) -> None:
        if len(self._nodes) > 1:
            self._start_probes(node for node in self._nodes if node.health is not Health.UP)

    def probe_others(self, slow: Node) -> None:
        """Finds the next node in advance, so that several silent ones cost the time of one."""
        self._start_probes(node for node in self._nodes if node.endpoint != slow.endpoint)

    def _start_probes(self, nodes: Iterable[Node]) -> None:
        for node in nodes:
            if node.probe_at <= time.monotonic():
                node.probe_at = math.inf
                _io.spawn(self._check(node))

    async def _check(self, node: Node) -> None:
        try:
            node.health = await _io.within(PROBE_SECONDS, self._probe(node.endpoint))
        except NO_ANSWER:
            node.health = Health.SILENT
        finally:
            # Only an answer to a request resets the pause: a ready node may still fail requests.
            node.probe_pause = min(2 * node.probe_pause, _PROBE_PAUSE_SECONDS_MAX)
            node.probe_at = time.monotonic() + node.probe_pause


class Schedule:
    """The time limits of one request. A slow node or link gets more time in each round."""

    def __init__(self, settings: Settings, started: float, wait: float, may_look_up: bool) -> None:
        self._timeout, self._wait = settings.timeout_min, wait
        self._ends = started + wait + settings.timeout_min
        self._ends_max = started + wait + settings.timeout_max
        self._sent_at = math.inf
        self._backoff = _BACKOFF_SECONDS
        timeout, nodes = settings.timeout_max, len(settings.endpoints)
        self.connect_seconds = _CONNECT_SECONDS if nodes > 1 else _ATTEMPT_SECONDS
        # Silent nodes must leave time for the others.
        self._patience = min(_ATTEMPT_SECONDS, timeout / nodes)
        if may_look_up and timeout >= _LOOKUP_ATTEMPT_SECONDS * min(nodes, 2):
            self._patience = _LOOKUP_ATTEMPT_SECONDS

    @property
    def left(self) -> float:
        return self._ends - time.monotonic()

    @property
    def attempt_seconds(self) -> float:
        return min(self.left, self._patience + self._wait)

    def connected(self) -> None:
        self._sent_at = time.monotonic()

    def failed(self) -> None:
        """Ends an attempt. If the node may be waiting for a new leader, so does the request."""
        now = time.monotonic()
        if now - self._sent_at >= _ELECTION_SIGN_SECONDS:
            self._ends = max(self._ends, min(now + self._timeout, self._ends_max))
        self._sent_at = math.inf

    def next_round(self, retry_after: float) -> float:
        """Returns the pause before it."""
        pause = max(retry_after, self._backoff * random.uniform(0.5, 1))
        self._backoff = min(2 * self._backoff, _BACKOFF_SECONDS_MAX)
        self._patience *= 2
        self.connect_seconds = min(2 * self.connect_seconds, _ATTEMPT_SECONDS)
        return min(pause, self.left)


def _best(nodes: list[Node]) -> Node:
    return min(nodes, key=lambda node: node.health)
