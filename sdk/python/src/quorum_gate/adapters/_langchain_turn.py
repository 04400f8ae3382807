"""The calls of one run of a `ToolNode`. An interrupt makes LangGraph run all of them again.

Invariant: a turn that has started a tool without a gate never interrupts, and a turn that has
interrupted starts no such tool. Those tools therefore wait until the gated calls are decided.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import copy
import threading
import weakref
from collections import deque
from collections.abc import Callable, Collection, Iterator
from concurrent.futures import Future
from contextlib import contextmanager

from langchain_core.runnables import RunnableConfig

# A gated call may never arrive: the node may have no free thread, or a wrapper may answer it.
_ARRIVAL_SECONDS = 2.0
# A turn must also outlive the moment between two of its calls.
_RECENT_MAX = 1024

_lock = threading.Lock()
_turns: weakref.WeakValueDictionary[object, Turn] = weakref.WeakValueDictionary()
_recent: deque[Turn] = deque(maxlen=_RECENT_MAX)


def turn_of(
    owner: object, task_id: str, config: RunnableConfig, gated: Callable[[], Collection[str | None]]
) -> Turn:
    """The turn that is running. `gated` gives the ids of the gated calls in the model's message."""
    # A resumed task keeps its id, but is a new run for callbacks.
    key = (id(owner), task_id, getattr(config.get("callbacks"), "parent_run_id", None))
    # A task that `Send` started has only its own call, as those of `create_agent` do.
    is_sent = "__pregel_push" in (config.get("metadata") or {}).get("langgraph_path", ())
    with _lock:
        if (turn := _turns.get(key)) is None:
            turn = _turns[key] = Turn(() if is_sent else gated())
            _recent.append(turn)
        return turn


class Turn:
    def __init__(self, gated: Collection[str | None]) -> None:
        self._lock = threading.RLock()
        self._arrived: dict[str | None, Future[None]] = {name: Future() for name in gated}
        self._decided: dict[str | None, Future[None]] = {name: Future() for name in gated}
        self._has_ungated = False
        self._stop: Exception | None = None

    @contextmanager
    def gated_call(self, call_id: str | None) -> Iterator[None]:
        self._finish(self._arrived.get(call_id))
        try:
            yield
        finally:
            self.decided(call_id)

    def decided(self, call_id: str | None) -> None:
        """This call will not interrupt any more."""
        self._finish(self._decided.get(call_id))

    @contextmanager
    def stopping(self) -> Iterator[bool]:
        """Yields whether the turn may interrupt. The waiting calls raise what the block raises."""
        with self._lock:
            try:
                yield not self._has_ungated
            except Exception as error:
                # A copy, because the traceback would keep the graph's state in memory.
                self._stop = self._stop or copy.copy(error)
                raise

    def admit_ungated(self) -> None:
        """Returns when a tool without a gate may run, and raises if the turn has stopped."""
        if not self._has_ungated:
            concurrent.futures.wait(self._arrived.values(), _ARRIVAL_SECONDS)
            concurrent.futures.wait(self._undecided())
        self._admit()

    async def aadmit_ungated(self) -> None:
        if self._arrived and not self._has_ungated:
            arrivals = [asyncio.wrap_future(future) for future in self._arrived.values()]
            await asyncio.wait(arrivals, timeout=_ARRIVAL_SECONDS)
            if undecided := self._undecided():
                await asyncio.wait([asyncio.wrap_future(future) for future in undecided])
        self._admit()

    def _undecided(self) -> list[Future[None]]:
        return [self._decided[name] for name, future in self._arrived.items() if future.done()]

    def _admit(self) -> None:
        with self._lock:
            if self._stop is not None:
                raise copy.copy(self._stop)
            self._has_ungated = True

    def _finish(self, future: Future[None] | None) -> None:
        with self._lock:
            if future is not None and not future.done():
                future.set_result(None)
