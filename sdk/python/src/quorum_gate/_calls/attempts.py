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
from typing import Any

from .._failures import log

_NOTE, _INTERRUPT, _ERROR, _RESUME = "__return__", "__interrupt__", "__error__", "__resume__"
_FOLLOWED = "quorum_gate_followed"
# A checkpoint has the `repr` of an error. After these, the node itself has not failed.
_STOPPED = ("Held(", "CancelledError(")
_storing: set[asyncio.Future[None]] = set()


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

    def note_followed(self, steps: list[str], *, is_cleanup: bool) -> None:
        """Notes that this attempt has written to the resource of these steps after them."""
        last = self._last_interrupt()
        note = {_FOLLOWED: self._task, "steps": steps, "interrupt": last, "is_cleanup": is_cleanup}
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
        """Whether an attempt that did not pause made a cleanup, or another write and failed."""
        if self._own.keys() - {_INTERRUPT, _ERROR, _RESUME}:
            return False
        if _INTERRUPT in self._own and _ERROR not in self._own:
            return False
        # A checkpoint keeps both the last error and the last interrupt, without their order.
        last = self._last_interrupt()
        notes = [one for one in self._notes if step in one["steps"] and one["interrupt"] == last]
        # The notes of release f03a59e do not say whether the write was a cleanup.
        return any(note.get("is_cleanup") or self._has_failed() for note in notes)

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
