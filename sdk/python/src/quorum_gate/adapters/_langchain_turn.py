"""The calls of one run of a `ToolNode`. An interrupt makes LangGraph run all of them again.

Invariant: a turn that has started a tool without a gate never interrupts, and a turn that has
interrupted starts no such tool. Those tools therefore wait until the gated calls are decided.
The same is true of the turns around it, if it belongs to a subagent, also in a `ToolNode` that has
no middleware.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import copy
import threading
import weakref
from collections import deque
from collections.abc import Callable, Collection, Iterator, Mapping
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar
from typing import Any

from langchain_core.runnables import RunnableConfig
from langgraph.errors import GraphInterrupt
from langgraph.prebuilt.tool_node import ToolCallRequest, ToolNode
from langgraph.types import interrupt

from ._langchain_internals import graph_run, is_sent, resume_values, task_run
from ._langchain_started import resume_repeats_a_tool, running_tool

# A gated call may never arrive: the node may have no free thread, or a wrapper may answer it.
_ARRIVAL_SECONDS = 2.0
# A turn must also outlive the moment between two of its calls.
_RECENT_MAX = 1024

_lock = threading.Lock()
_turns: weakref.WeakValueDictionary[object, Turn] = weakref.WeakValueDictionary()
_tasks: weakref.WeakValueDictionary[object, _Started] = weakref.WeakValueDictionary()
_recent: deque[Turn] = deque(maxlen=_RECENT_MAX)
_enclosing: ContextVar[tuple[tuple[Turn, str | None], ...]] = ContextVar(
    "quorum_gate_enclosing_turns", default=()
)
# The calls of one ToolNode share their resume values, and `interrupt` is not safe from threads.
_interrupting = threading.Lock()


class _Started(set[tuple[object, str | None]]):
    """The calls without a gate that one run of a task has started, in any of its turns."""

    def __init__(self) -> None:
        super().__init__()
        self.known: set[tuple[object, str | None]] = set()
        """The calls, with or without a gate, that a middleware has seen."""
        self.denied: set[object] = set()
        """The runs of ToolNodes that have read a denial, through any middleware."""


def turn_of(
    owner: object, task_id: str, config: RunnableConfig, gated: Callable[[], Collection[str | None]]
) -> Turn:
    """The turn that is running. `gated` gives the ids of the gated calls in the model's message."""
    # A resumed task keeps its id, but is a new run for callbacks.
    run = getattr(config.get("callbacks"), "parent_run_id", None)
    key = (id(owner), task_id, run)
    task = (task_id, task_run(config) or run)
    with _lock:
        if (turn := _turns.get(key)) is None:
            turn = _turns[key] = Turn(() if is_sent(config) else gated(), run, graph_run(config))
            turn._started = _tasks.setdefault(task, turn._started)
            _recent.append(turn)
        return turn


class Turn:
    def __init__(
        self, gated: Collection[str | None], run: object = None, graph: object = None
    ) -> None:
        self._run = run
        self._graph = graph
        self._started = _Started()
        self._lock = threading.RLock()
        self._arrived: dict[str | None, Future[None]] = {name: Future() for name in gated}
        self._decided: dict[str | None, Future[None]] = {name: Future() for name in gated}
        self._has_ungated = False
        self._stop: Exception | None = None

    @contextmanager
    def gated_call(self, call_id: str | None) -> Iterator[None]:
        # Another middleware further out may have counted it as a call without a gate.
        self._started.discard((self._run, call_id))
        self._started.known.add((self._run, call_id))
        self._finish(self._arrived.get(call_id))
        try:
            with running_tool(is_gated=True):
                yield
        finally:
            self.decided(call_id)

    @contextmanager
    def ungated_call(self, call_id: str | None) -> Iterator[None]:
        self._started.known.add((self._run, call_id))
        token = _enclosing.set((*_enclosing.get(), (self, call_id)))
        try:
            yield
        finally:
            _enclosing.reset(token)

    def interrupt(self, call_id: str | None, value: dict[str, Any]) -> bool:
        """Interrupts the graph if it may. Otherwise returns whether a resume denied the call."""
        # A subagent with a thread of its own is another run, whose interrupt ends only that run.
        calls = [call for call in _enclosing.get() if call[0]._graph is self._graph]
        calls.append((self, call_id))
        with ExitStack() as stack:
            for turn, _ in calls:
                stack.enter_context(turn.stopping())
            has_sibling = any(turn._started - {(turn._run, own)} for turn, own in calls)
            if has_sibling or resume_repeats_a_tool():
                return self._run in self._started.denied
            # `interrupt` returns once for each earlier resume, and the gate has been asked since.
            with _interrupting:
                self._read_until_denial(value)
        return True

    def is_denied(self, config: RunnableConfig) -> bool:
        """Whether a resume denies the turn's paused calls. This never interrupts."""
        with _interrupting:
            own, shared = resume_values(config)
            # Reading consumes values, which the program's own interrupts may be waiting for.
            if any(map(_is_denial, [*own, shared])):
                with suppress(GraphInterrupt):
                    self._read_until_denial(None)
            # Only one task gets a value without an id, although it may be meant for any of them.
            return self._run in self._started.denied or _is_denial(shared)

    def _read_until_denial(self, value: dict[str, Any] | None) -> None:
        while self._run not in self._started.denied:
            if _is_denial(interrupt(value)):
                self._started.denied.add(self._run)

    def decided(self, call_id: str | None) -> None:
        """This call will not interrupt any more."""
        self._finish(self._decided.get(call_id))

    @contextmanager
    def stopping(self) -> Iterator[None]:
        """The waiting calls raise what the block raises."""
        with self._lock:
            try:
                yield
            except Exception as error:
                # A copy, because the traceback would keep the graph's state in memory.
                self._stop = self._stop or copy.copy(error)
                raise

    def admit_ungated(self, call_id: str | None) -> None:
        """Returns when a tool without a gate may run, and raises if the turn has stopped."""
        if not self._has_ungated:
            concurrent.futures.wait(self._arrived.values(), _ARRIVAL_SECONDS)
            concurrent.futures.wait(self._undecided())
        self._admit(call_id)

    async def aadmit_ungated(self, call_id: str | None) -> None:
        if self._arrived and not self._has_ungated:
            arrivals = [asyncio.wrap_future(future) for future in self._arrived.values()]
            await asyncio.wait(arrivals, timeout=_ARRIVAL_SECONDS)
            if undecided := self._undecided():
                await asyncio.wait([asyncio.wrap_future(future) for future in undecided])
        self._admit(call_id)

    def _undecided(self) -> list[Future[None]]:
        return [self._decided[name] for name, future in self._arrived.items() if future.done()]

    def _admit(self, call_id: str | None) -> None:
        with self._lock:
            if self._stop is not None:
                raise copy.copy(self._stop)
            self._has_ungated = True
            self._started.add((self._run, call_id))

    def _finish(self, future: Future[None] | None) -> None:
        with self._lock:
            if future is not None and not future.done():
                future.set_result(None)


def _is_denial(resume: object) -> bool:
    """`False`, or a rejection in the form that LangChain's own review of tool calls takes."""
    if not isinstance(resume, Mapping):
        return resume is False
    decisions = resume.get("decisions")
    is_listed = isinstance(decisions, list) and any(map(_is_denial, decisions))
    return is_listed or resume.get("type") == "reject"


@contextmanager
def around_tool(node: ToolNode, request: ToolCallRequest) -> Iterator[None]:
    """Counts a call that no middleware has seen as one without a gate."""
    info, call_id = getattr(request.runtime, "execution_info", None), request.tool_call["id"]
    with ExitStack() as stack:
        if info is not None and info.thread_id is not None:
            turn = turn_of(node, info.task_id, request.runtime.config, tuple)
            if (turn._run, call_id) not in turn._started.known:
                turn._admit(call_id)
                stack.enter_context(turn.ungated_call(call_id))
        yield
