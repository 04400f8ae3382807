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
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from .._json import canonical
from ..call import Call, current_scope
from ..errors import Held, Misconfigured
from ..models import Intent
from .attempts import Attempts, Suspicion


@dataclass
class Step:
    name: str
    unscoped_name: str
    resource: str
    action: str | None
    is_taken: bool = True
    """False after a call that did not succeed, so that its retry is the same step."""
    noted: Suspicion = Suspicion.NONE
    """The highest in this attempt's notes about it."""

    def is_equal_to(self, other: Step | None) -> bool:
        return other is not None and self.name.partition("-")[0] == other.name.partition("-")[0]


@dataclass(frozen=True)
class _Hold:
    actions: frozenset[str | None]
    """Those of the held call and of the calls before it."""
    made_count: int
    """How many steps were made before it."""


@dataclass
class _TaskRun:
    steps: dict[str, list[Step]] = field(default_factory=dict)
    """By the digest of equal calls."""
    unscoped_counts: Counter[str] = field(default_factory=Counter)
    """How many steps have each digest without their scopes."""
    made: list[Step] = field(default_factory=list)
    """Those whose call has returned the result of a write, in that order."""
    actions: set[str | None] = field(default_factory=set)
    """Those of the calls that have ended."""
    holds: dict[str, _Hold] = field(default_factory=dict)
    """By held intent whose call has ended without a write."""
    carried_out: set[str] = field(default_factory=set)
    """The intents that were in `holds` until a repeat made their write."""


class Position:
    """Where a call is among the calls of its task. Its write may reverse an earlier step."""

    def __init__(self, call: Call, task: _TaskRun, step: Step | None) -> None:
        self.step = step
        self._call, self._task = call, task
        self._made_count, self._holds = len(task.made), dict(task.holds)
        self._handled = _handled_exceptions() - task.carried_out

    def note_end(self, intent_id: str | None, *, is_made: bool, was_held: bool) -> None:
        """Leaves the call's step to a retry, unless the write has been made."""
        with _lock:
            self._task.actions.add(self._call.action)
            if self.step is not None:
                self.step.is_taken = is_made
                self._task.made += [self.step] * is_made
            if intent_id and is_made:
                if self._task.holds.pop(intent_id, None):
                    self._task.carried_out.add(intent_id)
            elif intent_id and was_held:
                hold = _Hold(frozenset(self._task.actions), len(self._task.made))
                self._task.holds[intent_id] = hold

    def note_write(self, intent_id: str | None) -> None:
        """After a call that wrote, or may have."""
        followed: dict[Suspicion, list[str]] = {}
        for index, step in enumerate(self._task.made[: self._made_count]):
            if step.resource != self._call.resource or step.is_equal_to(self.step):
                continue
            if (suspicion := self._suspicion(step, index, intent_id)) > step.noted:
                step.noted = suspicion
                followed.setdefault(suspicion, []).append(step.name)
        for suspicion, names in followed.items():
            Attempts(_configurable()).note_followed(names, suspicion)

    def _suspicion(self, step: Step, index: int, intent_id: str | None) -> Suspicion:
        # A call that carries out a held call does not clean up after it.
        if self._handled - {intent_id}:
            return Suspicion.CLEANUP
        action = self._call.action
        others = (hold for held, hold in self._holds.items() if held != intent_id)
        holds = [hold for hold in others if index < hold.made_count]
        # A loop that goes on after a hold calls the same functions for its next item.
        if any(action not in hold.actions for hold in holds):
            return Suspicion.CLEANUP
        if holds:
            return Suspicion.AFTER_HOLD
        return Suspicion.NONE if action == step.action else Suspicion.OTHER_FUNCTION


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


def refuse_stale_replay(call: Call, intent: Intent) -> None:
    """A node may undo its write before it fails or pauses, and then has to write again."""
    names = filter(None, {call.origin.step, call.origin.unscoped_step})
    if not call.replay and any(map(Attempts(_configurable()).may_have_reversed, names)):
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
    ]
    digest, unscoped = (
        hashlib.sha256(canonical([*parts, [scope, origin.secrets, data]]).encode()).hexdigest()
        for scope, data in [(call.scope, []), ("", origin.surroundings())]
    )
    with _lock:
        steps = task.steps.setdefault(digest, [])
        for step in steps:
            if not step.is_taken:
                step.is_taken = True
                return step
        names = f"{digest}-{len(steps)}", f"{unscoped}-{task.unscoped_counts[unscoped]}"
        task.unscoped_counts[unscoped] += 1
        steps.append(Step(*names, call.resource, call.action))
        return steps[-1]


def _handled_exceptions() -> set[str]:
    """The intent id of each `Held` that the node is handling, and "" for any other exception."""
    # Only a handler inside the node counts, since a program may resume its graph in another.
    frames, frame = set(), inspect.currentframe()
    error = sys.exc_info()[1]
    while error is not None and frame is not None:
        if str(frame.f_globals.get("__name__")).startswith("langgraph."):
            break
        frames.add(id(frame))
        frame = frame.f_back
    handled, seen = set(), set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        if error.__traceback__ is not None and id(error.__traceback__.tb_frame) in frames:
            handled.add((error.intent_id or "") if isinstance(error, Held) else "")
        error = error.__context__
    return handled


def _configurable() -> Mapping[str, Any]:
    module = sys.modules.get("langchain_core.runnables.config")
    variable = getattr(module, "var_child_runnable_config", None)
    config = variable.get() if variable else None
    return (config or {}).get("configurable") or {}
