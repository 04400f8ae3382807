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

from .._json import canonical
from .._scope import without_objects
from ..call import Call, current_scope


@dataclass
class Step:
    name: str
    settings: Mapping[str, Any]
    is_taken: bool = True
    """False after a call that did not succeed, so that its retry is the same step."""


_lock = threading.Lock()
_task_runs: weakref.WeakKeyDictionary[object, dict[str, list[Step]]] = weakref.WeakKeyDictionary()


def take_step(call: Call) -> Step | None:
    """None unless a resume could repeat the call. Call it in the caller's thread or task."""
    origin, config = call.origin, _configurable()
    # This function is new in each run of a task. The scratchpad allows no weak reference.
    run = getattr(config.get("__pregel_scratchpad"), "get_null_resume", None)
    if run is None or not config.get("__pregel_checkpointer"):
        return None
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
        steps.append(Step(f"{digest}-{len(steps)}", origin.settings))
        return steps[-1]


def current_thread() -> object:
    """The id of the LangGraph thread that the caller runs in, if any."""
    return _configurable().get("thread_id")


def _configurable() -> Mapping[str, Any]:
    module = sys.modules.get("langchain_core.runnables.config")
    variable = getattr(module, "var_child_runnable_config", None)
    config = variable.get() if variable else None
    return (config or {}).get("configurable") or {}
