"""The states that a guard reads around its write, so that a worker can undo the write."""

from __future__ import annotations

import inspect
import logging
from collections.abc import Callable, Coroutine, Mapping
from dataclasses import dataclass
from typing import Any, TypeVar, cast

from ._json import dump, encode
from ._values.secrets import masked_in
from .errors import Misconfigured, NotDone, Unencodable

T = TypeVar("T")

log = logging.getLogger("quorum_gate")

_STATE_BYTES_MAX = 1024 * 1024


@dataclass(frozen=True)
class Undo:
    """How a guarded write is undone. Both functions may be async if the guarded function is.

    Attributes:
        read: takes the approved payload, and returns the state that the write changes.
        restore: takes the payload and the JSON form of an earlier state, and writes that state.
    """

    read: Callable[[dict[str, Any]], Any]
    restore: Callable[[dict[str, Any], Any], Any]

    def __post_init__(self) -> None:
        if not (callable(self.read) and callable(self.restore)):
            raise Misconfigured("Undo takes two functions: read(args) and restore(args, state)")


class Capture:
    """Reads the state before and after one write."""

    def __init__(self, name: str, undo: Undo, is_async: bool) -> None:
        self.states: dict[str, Any] | None = None
        """The `undo` of the report."""
        self.has_stopped_write = False
        self._name, self._undo, self._is_async = name, undo, is_async

    def around(self, approved: Mapping[str, Any], write: Callable[[], Any]) -> Any:
        """Returns the result of `write`, or for an async guard a coroutine."""
        # The write may change the payload that it was given.
        arguments = encode(approved)
        if self._is_async:
            return self._around_async(arguments, write)
        before = complete(self._read_before(arguments))
        value = write()
        complete(self._read_after(arguments, before))
        return value

    async def _around_async(self, arguments: dict[str, Any], write: Callable[[], Any]) -> Any:
        before = await self._read_before(arguments)
        value = await write()
        await self._read_after(arguments, before)
        return value

    async def _read_before(self, arguments: dict[str, Any]) -> Any:
        try:
            return await read_state(self._undo, arguments, self._is_async)
        except NotDone:
            self.has_stopped_write = True
            raise

    async def _read_after(self, arguments: dict[str, Any], before: Any) -> None:
        try:
            after = await read_state(self._undo, arguments, self._is_async)
        except NotDone:
            log.warning("A call of %s has written, but cannot be undone", self._name, exc_info=True)
        else:
            self.states = {"function": self._name, "before": before, "after": after}


async def read_state(undo: Undo, arguments: dict[str, Any], may_await: bool) -> Any:
    """A JSON copy of the state. Raises `NotDone`, whose text has nothing of the target's."""
    try:
        found = await resolved(undo.read(encode(arguments)), may_await)
        state = encode(found, "the state")
        if masked_in({"state": found}):
            raise Unencodable("the state has a secret, of which only the mask would be restored")
        size = len(dump(state))
    except Exception as error:
        raise NotDone(f"the state for an undo could not be read: {type(error).__name__}") from error
    if size > _STATE_BYTES_MAX:
        raise NotDone("the state for an undo is larger than 1 MiB; write less in one call")
    return state


async def resolved(value: Any, may_await: bool) -> Any:
    if may_await and inspect.isawaitable(value):
        return await value
    if inspect.iscoroutine(value):
        value.close()
        raise NotDone("an async read or restore needs an async guard and AsyncGate.work")
    return value


def complete(steps: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that never waits, so that sync and async callers can share it."""
    try:
        steps.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("without may_await, nothing is awaited")
