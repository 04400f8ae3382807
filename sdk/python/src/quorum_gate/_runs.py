"""Runs: the conversation or job that a call belongs to, by which people find and undo it.

Invariant: the run is sent as a header, so that no gate takes it for a part of the call.
"""

from __future__ import annotations

import os
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, TypeVar
from urllib.parse import quote

T = TypeVar("T")

_CHARS_MAX = 256
_surrounding: ContextVar[str | None] = ContextVar("quorum_gate_run", default=None)


@contextmanager
def in_run(name: str | None) -> Iterator[None]:
    """Makes the calls inside the block part of this run, in place of their conversation.

    Blocks nest, and asyncio tasks inherit them. None keeps the run around the block.
    """
    token = _surrounding.set(_as_name(name) or _surrounding.get())
    try:
        yield
    finally:
        _surrounding.reset(token)


def current_run(conversation: object = None) -> str | None:
    """The run of the surrounding block, or else the conversation."""
    return _surrounding.get() or _as_name(conversation)


def keeping_run(start: Callable[[], Awaitable[T]]) -> Coroutine[Any, Any, T]:
    """Work for the I/O thread, which does not inherit the caller's run."""
    run = current_run()

    async def work() -> T:
        # The task has a context of its own, so there is nothing to reset.
        _surrounding.set(run)
        return await start()

    return work()


def run_headers(run: str | None) -> dict[str, str]:
    name = _as_name(run) or _as_name(os.environ.get("QGATE_RUN"))
    return {} if name is None else {"Gate-Run": quote(name, safe="", errors="replace")}


def _as_name(value: object) -> str | None:
    return None if value is None else str(value).strip()[:_CHARS_MAX] or None
