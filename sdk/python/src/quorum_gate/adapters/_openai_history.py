"""What came before a call whose id the model reuses, which OpenAI Agents does not tell a tool."""

from __future__ import annotations

import functools
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

from agents.run import AgentRunner

from .._origin import data_of
from .._recent import Recent

_WRITES_MAX = 10_000


@dataclass(frozen=True)
class Turn:
    """Within one run, all calls have the same prompt and no two have the same id."""

    call_id: str
    prompt: int
    """A hash, since the text may be long."""

    def is_of_another_run(self, other: Turn) -> bool:
        return self.call_id == other.call_id or self.prompt != other.prompt


_lock = threading.Lock()
# By intent, oldest first, with a hash of the conversation.
_writes: Recent[str, tuple[int, Turn]] = Recent(size_max=_WRITES_MAX)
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


def prompts_in(history: Sequence[Any]) -> list[Any]:
    messages = (item for item in history if isinstance(item, dict) and item.get("role") == "user")
    return [data_of(message.get("content")) for message in messages]


def has_used(history: Sequence[Any], call_id: str) -> bool:
    """Whether a call before the last prompt had this id. A session keeps only the last of them."""
    is_used = was_used = False
    for item in history:
        if isinstance(item, dict):
            is_used = is_used or item.get("call_id") == call_id
            was_used = is_used if item.get("role") == "user" else was_used
    return was_used


def note_write(conversation: str, turn: Turn, intent_id: str) -> None:
    with _lock:
        _writes[intent_id] = (hash(conversation), turn)


def is_followed(intent_id: str) -> bool:
    """Whether a later run of the same conversation has written, as far as this process knows."""
    with _lock:
        if intent_id not in _writes:
            return False
        conversation, turn = _writes[intent_id]
        later = list(_writes.values())[list(_writes).index(intent_id) + 1 :]
    return any(one == conversation and turn.is_of_another_run(other) for one, other in later)


@contextmanager
def _inside_run(options: Mapping[str, Any]) -> Iterator[None]:
    token = _runs.set((*_runs.get(), (options.get("session"), options.get("conversation_id"))))
    try:
        yield
    finally:
        _runs.reset(token)


def _watch_sessions() -> None:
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


_watch_sessions()
