"""Names the calls without a key that a LangGraph task makes, because a resume makes them again.

A step is the task's first, second or later write among equal calls. Only the `Idempotency-Key` has
its name, so the call joins other calls like any call without a key. This reads LangGraph's private
configuration without importing it, since a program may use guards without the adapter.
"""

from __future__ import annotations

import hashlib
import inspect
import sys
import threading
import weakref
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from .._inference import without_objects
from .._json import canonical
from ..call import Call, current_scope
from ..errors import Misconfigured
from ..models import Intent
from .attempts import Attempts


@dataclass
class Step:
    name: str
    resource: str
    action: str | None
    settings: Mapping[str, Any]
    is_taken: bool = True
    """False after a call that did not succeed, so that its retry is the same step."""
    noted: set[bool] = field(default_factory=set)
    """The values of `is_cleanup` in the checkpoint's notes about it."""

    def is_equal_to(self, other: Step | None) -> bool:
        return other is not None and self.name.partition("-")[0] == other.name.partition("-")[0]


@dataclass
class _TaskRun:
    steps: dict[str, list[Step]] = field(default_factory=dict)
    """By the digest of equal calls."""
    made: list[Step] = field(default_factory=list)
    """Those whose call has returned the result of a write, in that order."""
    holds: dict[str, int] = field(default_factory=dict)
    """By held intent whose call has ended without a write: how many steps were made before that."""


class Position:
    """Where a call is among the calls of its task.

    A later write may reverse a step. It is taken to be a cleanup if it follows a hold, or is made
    while the node handles an exception. Otherwise it counts only if it is another function's, and
    the node then fails.
    """

    def __init__(self, call: Call, task: _TaskRun, step: Step | None) -> None:
        self.step = step
        self._call, self._task = call, task
        self._made_count, self._holds = len(task.made), dict(task.holds)
        self._is_in_handler = _is_handling_exception()

    def note_end(self, intent_id: str | None, *, is_made: bool, was_held: bool) -> None:
        """Leaves the call's step to a retry, unless the write has been made."""
        with _lock:
            if self.step is not None:
                self.step.is_taken = is_made
                self._task.made += [self.step] * is_made
            if is_made:
                self._task.holds.pop(intent_id or "", None)
            elif was_held and intent_id:
                self._task.holds[intent_id] = len(self._task.made)

    def note_write(self, intent_id: str | None) -> None:
        """After a call that wrote, or may have."""
        before_hold = max((n for held, n in self._holds.items() if held != intent_id), default=0)
        followed: dict[bool, list[str]] = {}
        for index, step in enumerate(self._task.made[: self._made_count]):
            is_cleanup = self._is_in_handler or index < before_hold
            is_suspect = is_cleanup or step.action != self._call.action
            if not is_suspect or is_cleanup in step.noted or step.resource != self._call.resource:
                continue
            if not step.is_equal_to(self.step):
                step.noted.add(is_cleanup)
                followed.setdefault(is_cleanup, []).append(step.name)
        for is_cleanup, names in followed.items():
            Attempts(_configurable()).note_followed(names, is_cleanup=is_cleanup)


_lock = threading.Lock()
_task_runs: weakref.WeakKeyDictionary[object, _TaskRun] = weakref.WeakKeyDictionary()


def take_position(call: Call) -> Position | None:
    """None unless a resume could repeat the call's task. Call it in the caller's thread or task."""
    config = _configurable()
    # This function is new in each run of a task. The scratchpad allows no weak reference.
    run = getattr(config.get("__pregel_scratchpad"), "get_null_resume", None)
    if run is None or not config.get("__pregel_checkpointer"):
        return None
    with _lock:
        task = _task_runs.setdefault(run, _TaskRun())
    return Position(call, task, _own_step(call, config, task))


def refuse_stale_replay(step: str, call: Call, intent: Intent) -> None:
    """A node that fails may undo its write first, and its retry then has to write again."""
    if not call.replay and Attempts(_configurable()).may_have_reversed(step):
        raise intent.explain(
            Misconfigured,
            f"the call of {call.action} was not run. An unfinished attempt of its node made it, "
            f"and then wrote to {call.resource} again, which may have reversed it. Check the "
            "target. If the write still stands, pass replay=True to the guard, and the call "
            "returns its recorded result. If it was reversed, give only this call a new key=, and "
            "it writes again",
        )


def current_thread() -> object:
    """The id of the LangGraph thread that the caller runs in, if any."""
    return _configurable().get("thread_id")


def _own_step(call: Call, config: Mapping[str, Any], task: _TaskRun) -> Step | None:
    origin = call.origin
    # A resume skips the calls inside another write, so they must not be counted.
    if call.key is not None or call.dry_run or origin.intent_id or current_scope().running:
        return None
    # Reviewers can read a step's name. The task's random id in `checkpoint_ns` salts it.
    parts = [
        [str(config.get("thread_id")), config.get("checkpoint_ns")],
        [call.resource, call.trigger, call.action, call.arguments, call.metadata],
        [call.policy, call.record_count, call.expires_in, call.join],
        [call.scope, origin.secrets, without_objects(origin.presumed)],
    ]
    digest = hashlib.sha256(canonical(parts).encode()).hexdigest()
    with _lock:
        steps = task.steps.setdefault(digest, [])
        for step in steps:
            if not step.is_taken and step.settings == origin.settings:
                step.is_taken = True
                return step
        steps.append(Step(f"{digest}-{len(steps)}", call.resource, call.action, origin.settings))
        return steps[-1]


def _is_handling_exception() -> bool:
    """Only a handler inside the node counts, since a program may resume its graph in another."""
    traceback, frame = sys.exc_info()[2], inspect.currentframe()
    while traceback is not None and frame is not None:
        if str(frame.f_globals.get("__name__")).startswith("langgraph."):
            break
        if frame is traceback.tb_frame:
            return True
        frame = frame.f_back
    return False


def _configurable() -> Mapping[str, Any]:
    module = sys.modules.get("langchain_core.runnables.config")
    variable = getattr(module, "var_child_runnable_config", None)
    config = variable.get() if variable else None
    return (config or {}).get("configurable") or {}
