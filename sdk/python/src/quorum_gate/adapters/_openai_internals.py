"""All uses of OpenAI Agents that are not public.

Importing this module changes nothing. The first `guard_tool` that needs a watcher installs it.
"""

from __future__ import annotations

import copy
import functools
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import Any

from agents import ItemHelpers, RunContextWrapper, RunState, ToolApprovalItem
from agents.run import AgentRunner

# The session and the conversation id of each run around a tool, outermost first.
_runs: ContextVar[tuple[tuple[Any, str | None], ...]] = ContextVar("quorum_gate_runs", default=())


def current_sessions() -> tuple[str, ...]:
    """The names of the conversations that this run, and the runs that started it, belong to."""
    names = []
    for session, conversation_id in _runs.get():
        names.append(conversation_id)
        # A session that a server stores has no id before its first use.
        with suppress(AttributeError, ValueError):
            names.append(session.session_id)
    return tuple(str(name) for name in names if name is not None)


def context_of(state: RunState[Any, Any], item: ToolApprovalItem) -> RunContextWrapper[Any]:
    """There is no public way from a restored state to the context of its call."""
    while nested := state._find_nested_approval_state(item):
        state, item = nested
    context = copy.copy(state._context or RunContextWrapper(None))
    context.turn_input = ItemHelpers.input_to_new_input_list(state._original_input)
    return context


@functools.cache
def watch_rejections(notify: Callable[[RunState[Any, Any], ToolApprovalItem], None]) -> None:
    """A tool is told nothing of `state.reject`, and the run may never be resumed."""
    reject = RunState.reject

    @functools.wraps(reject)
    def rejecting(
        self: RunState[Any, Any], approval_item: ToolApprovalItem, *args: Any, **kwargs: Any
    ) -> None:
        reject(self, approval_item, *args, **kwargs)
        notify(self, approval_item)

    RunState.reject = rejecting  # type: ignore[method-assign]


@contextmanager
def _inside_run(options: Mapping[str, Any]) -> Iterator[None]:
    token = _runs.set((*_runs.get(), (options.get("session"), options.get("conversation_id"))))
    try:
        yield
    finally:
        _runs.reset(token)


@functools.cache
def watch_sessions() -> None:
    """Only the runner knows the session. Its `run_sync` calls `run`."""
    run, run_streamed = AgentRunner.run, AgentRunner.run_streamed

    @functools.wraps(run)
    async def running(*args: Any, **options: Any) -> Any:
        with _inside_run(options):
            return await run(*args, **options)

    @functools.wraps(run_streamed)
    def streaming(*args: Any, **options: Any) -> Any:
        with _inside_run(options):
            return run_streamed(*args, **options)

    AgentRunner.run = running  # type: ignore[method-assign]
    AgentRunner.run_streamed = streaming  # type: ignore[method-assign]
