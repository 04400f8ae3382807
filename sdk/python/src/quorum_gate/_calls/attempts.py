"""What earlier attempts of a LangGraph task left in its checkpoint, and notes for later ones.

A note is stored as LangGraph stores the result of a `@task`: as a pending write under an id of its
own, which never reaches the graph's state. Like `steps`, this uses LangGraph's private
configuration without importing it.
"""

from __future__ import annotations

import asyncio
import hashlib
import uuid
from collections.abc import Mapping
from enum import IntEnum
from typing import Any

from .._failures import log

_NOTE, _INTERRUPT, _ERROR, _RESUME = "__return__", "__interrupt__", "__error__", "__resume__"
_FOLLOWED = "quorum_gate_followed"
# A checkpoint has the `repr` of an error. After these, the node itself has not failed.
_STOPPED = ("Held(", "CancelledError(")
_storing: set[asyncio.Future[None]] = set()


class Suspicion(IntEnum):
    """How likely a later write is to have reversed a step. Checkpoints store the numbers."""

    NONE = 0
    OTHER_FUNCTION = 1
    """It counts if the node then fails."""
    AFTER_HOLD = 2
    """It counts unless the node then pauses."""
    CLEANUP = 3
    """It counts however the attempt ends."""


class Attempts:
    """Made from the configuration of the running attempt."""

    def __init__(self, config: Mapping[str, Any]) -> None:
        self._saver = config["__pregel_checkpointer"]
        self._task = config.get("__pregel_task_id")
        namespace = str(config.get("checkpoint_ns")).rpartition("|")[0]
        public = {name: one for name, one in config.items() if not name.startswith("__")}
        checkpoint = (config.get("checkpoint_map") or {}).get(namespace)
        self._checkpoint = {
            "configurable": public | {"checkpoint_ns": namespace, "checkpoint_id": checkpoint}
        }
        writes = _pending_writes(config["__pregel_scratchpad"].get_null_resume)
        self._own = {channel: value for task, channel, value in writes if task == self._task}
        notes = (v for _, channel, v in writes if channel == _NOTE and isinstance(v, dict))
        self._notes = [note for note in notes if note.get(_FOLLOWED) == self._task]

    def note_followed(self, steps: list[str], suspicion: Suspicion) -> None:
        """Notes that this attempt has written to the resource of these steps after them."""
        last = self._last_interrupt()
        note = {_FOLLOWED: self._task, "steps": steps, "interrupt": last, "level": int(suspicion)}
        arguments = (self._checkpoint, [(_NOTE, note)], str(uuid.uuid4()))
        try:
            # An async checkpointer's blocking method would wait for the loop that it blocks.
            if getattr(self._saver, "loop", ()) is not _running_loop():
                try:
                    self._saver.put_writes(*arguments)
                    return
                except NotImplementedError:
                    pass
            storing = asyncio.get_running_loop().create_task(self._saver.aput_writes(*arguments))
            _storing.add(storing)
            storing.add_done_callback(_storing.discard)
        except Exception as error:
            # The write has been made, so its caller has to get the result in any case.
            log.warning("a retry of this node may skip a call that it has reversed: %r", error)

    def may_have_reversed(self, step: str) -> bool:
        """Whether an unfinished attempt made a later write that counts, given how it ended."""
        if self._own.keys() - {_INTERRUPT, _ERROR, _RESUME}:
            return False
        notes = [one for one in self._notes if step in one["steps"]]
        if any(note.get("level") == Suspicion.CLEANUP for note in notes):
            return True
        if _INTERRUPT in self._own and _ERROR not in self._own:
            return False
        # A checkpoint keeps both the last error and the last interrupt, without their order.
        last = self._last_interrupt()
        # The notes of release f03a59e have no level.
        levels = [note.get("level") for note in notes if note["interrupt"] == last]
        return Suspicion.AFTER_HOLD in levels or (bool(levels) and self._has_failed())

    def _has_failed(self) -> bool:
        error = self._own.get(_ERROR)
        text = error if isinstance(error, str) else repr(error)
        return _ERROR in self._own and not text.startswith(_STOPPED)

    def _last_interrupt(self) -> str:
        interrupts = self._own.get(_INTERRUPT) or ()
        listed = interrupts if isinstance(interrupts, list | tuple) else [interrupts]
        ids = [getattr(interrupt, "id", None) for interrupt in listed]
        return hashlib.sha256(repr(ids).encode()).hexdigest()[:16]


def _pending_writes(get_null_resume: Any) -> list[Any]:
    """Those that the task started with. A checkpointer could not be read from every thread."""
    cells = zip(get_null_resume.__code__.co_freevars, get_null_resume.__closure__, strict=True)
    return next((list(cell.cell_contents) for name, cell in cells if name == "pending_writes"), [])


def _running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None
