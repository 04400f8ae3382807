"""What CrewAI does not tell a tool: which call this is, and which values the model left out.

All uses of CrewAI that are not public are here. None of them changes CrewAI itself.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

from crewai.events import event_context
from pydantic import BaseModel

from .._recent import Recent
from .._values.fields import Path, generated_paths

_EXECUTIONS_MAX = 1024

_lock = threading.Lock()
_histories: Recent[str, History] = Recent(size_max=_EXECUTIONS_MAX)
_validated: ContextVar[tuple[Any, tuple[Path, ...]]] = ContextVar(
    "quorum_gate_validated", default=(None, ())
)


@dataclass
class _Entry:
    identity: list[object]
    round: int
    has_succeeded: bool = False
    is_running: bool = False


class History:
    """The gated calls of one attempt of an agent at its task.

    An equal call is a repeat, unless it has succeeded and another write has followed it, as in
    on, off, on. It is also new while the first is running, unless `join` is true, and after the
    first has succeeded if `join` is false.
    A retry of the task starts a new history, and so arrives at the same keys again.
    """

    def __init__(self) -> None:
        self._entries: dict[str, _Entry] = {}
        self._last_written: str | None = None

    @contextmanager
    def running(self, call: str, identity: list[object], join: bool | None) -> Iterator[_Entry]:
        """`call` is the same for equal calls. `identity` names the first of them."""
        with _lock:
            entry = self._entries.setdefault(call, _Entry(identity, 1))
            is_overtaken = entry.has_succeeded and self._last_written != call
            if (
                is_overtaken
                or (entry.is_running and not join)
                or (entry.has_succeeded and join is False)
            ):
                entry = self._entries[call] = _Entry(entry.identity, entry.round + 1)
            entry.is_running = True
        try:
            yield entry
        finally:
            entry.is_running = False

    def succeeded(self, call: str, entry: _Entry) -> None:
        with _lock:
            entry.has_succeeded = True
            self._last_written = call


def current_history() -> History:
    """Outside of an agent it is empty, so that equal calls are always repeats."""
    # CrewAI has no public name for one attempt at a task.
    stack = getattr(event_context, "_event_id_stack", None)
    scopes = stack.get() if stack else ()
    attempts = [name for name, kind in scopes if kind.endswith("agent_execution_started")]
    if not attempts:
        return History()
    with _lock:
        history = _histories[attempts[-1]] = _histories.get(attempts[-1], History())
        return history


def noting_generated(schema: type[BaseModel]) -> type[BaseModel]:
    """The schema for CrewAI, which passes a tool only the dump of its validated arguments."""
    if not _has_factory(schema.__pydantic_core_schema__):
        return schema

    def model_dump(self: BaseModel, **options: Any) -> Any:
        dumped = schema.model_dump(self, **options)
        _validated.set((dumped, tuple(generated_paths(self))))
        return dumped

    members = {"model_dump": model_dump, "__doc__": schema.__doc__, "__module__": schema.__module__}
    return type(schema.__name__, (schema,), members)


def generated_in(arguments: Mapping[str, Any]) -> tuple[Path, ...]:
    """The places that a `default_factory` filled when CrewAI validated these arguments."""
    dumped, paths = _validated.get()
    return paths if dumped == arguments else ()


def _has_factory(schema: object) -> bool:
    if isinstance(schema, Mapping):
        return "default_factory" in schema or any(map(_has_factory, schema.values()))
    return isinstance(schema, list) and any(map(_has_factory, schema))
