"""Names the calls without a key that a LangGraph task makes, because a resume makes them again.

A step is the task's first, second or later write among equal calls. Only the `Idempotency-Key` has
its name, so the call joins other calls like any call without a key. This reads LangGraph's private
configuration without importing it, since a program may use guards without the adapter.
"""

from __future__ import annotations

import hashlib
import sys
import threading
import weakref
from collections.abc import Mapping
from dataclasses import dataclass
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
    settings: Mapping[str, Any]
    is_taken: bool = True
    """False after a call that did not succeed, so that its retry is the same step."""
    is_made: bool = False
    """Whether its call has returned the result of a write."""
    is_followed: bool = False
    """Whether the checkpoint has a note that a later call wrote to its resource."""


_lock = threading.Lock()
_task_runs: weakref.WeakKeyDictionary[object, dict[str, list[Step]]] = weakref.WeakKeyDictionary()


def take_step(call: Call) -> tuple[Step | None, list[Step]]:
    """The call's step, if a resume could repeat it, and the earlier steps that it may reverse.

    Call it in the caller's thread or task.
    """
    config = _configurable()
    # This function is new in each run of a task. The scratchpad allows no weak reference.
    run = getattr(config.get("__pregel_scratchpad"), "get_null_resume", None)
    if run is None or not config.get("__pregel_checkpointer"):
        return None, []
    step = _own_step(call, config, run)
    return step, _steps_before(call, step, run)


def note_followed(steps: list[Step]) -> None:
    """After a call that wrote, or may have. `steps` were made before it."""
    for step in steps:
        step.is_followed = True
    if steps:
        Attempts(_configurable()).note_followed([step.name for step in steps])


def refuse_stale_replay(step: Step, call: Call, intent: Intent) -> None:
    """A node that fails may undo its write first, and its retry then has to write again."""
    if Attempts(_configurable()).was_followed_by_failure(step.name):
        raise intent.explain(
            Misconfigured,
            f"the call of {call.action} was not run. A failed attempt of its node made it, and "
            f"then wrote to {call.resource} again, which may have reversed it. Check the target, "
            "and give the call a key=: the same in each attempt if it is to write once, or a new "
            "one if each attempt has to write",
        )


def current_thread() -> object:
    """The id of the LangGraph thread that the caller runs in, if any."""
    return _configurable().get("thread_id")


def _own_step(call: Call, config: Mapping[str, Any], run: object) -> Step | None:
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
        steps = _task_runs.setdefault(run, {}).setdefault(digest, [])
        for step in steps:
            if not step.is_taken and step.settings == origin.settings:
                step.is_taken = True
                return step
        steps.append(Step(f"{digest}-{len(steps)}", call.resource, origin.settings))
        return steps[-1]


def _steps_before(call: Call, own: Step | None, run: object) -> list[Step]:
    """The other calls of the task that have written to the call's resource."""
    with _lock:
        return [
            step
            for equal in _task_runs.get(run, {}).values()
            if not any(step is own for step in equal)
            for step in equal
            if step.is_made and not step.is_followed and step.resource == call.resource
        ]


def _configurable() -> Mapping[str, Any]:
    module = sys.modules.get("langchain_core.runnables.config")
    variable = getattr(module, "var_child_runnable_config", None)
    config = variable.get() if variable else None
    return (config or {}).get("configurable") or {}
