"""The one thread, with its own event loop, that does all network I/O of this process.

Sync and async callers share one implementation this way, and heartbeats and reports continue while
a caller's thread or event loop is blocked or cancelled.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextvars
import os
import selectors
import socket
import threading
from collections.abc import Awaitable, Coroutine
from typing import Any, TypeVar

T = TypeVar("T")


class _Loop(asyncio.SelectorEventLoop):
    async def getaddrinfo(self, host: Any, port: Any, **hints: Any) -> Any:
        # The default executor stops with the main thread, while other threads may still write.
        found: concurrent.futures.Future[Any] = concurrent.futures.Future()

        def resolve() -> None:
            if found.set_running_or_notify_cancel():
                try:
                    found.set_result(socket.getaddrinfo(host, port, **hints))
                except Exception as error:
                    found.set_exception(error)

        threading.Thread(target=resolve, name="quorum-gate-dns", daemon=True).start()
        return await asyncio.wrap_future(found)


_lock = threading.Lock()
_loop: _Loop | None = None
_tasks: set[asyncio.Task[Any]] = set()
# A forked child must not finalise what belongs to its parent's connections.
_inherited: list[object] = []


def start(work: Coroutine[Any, Any, T]) -> concurrent.futures.Future[T]:
    """Runs a coroutine on the I/O thread, without the caller's context variables."""
    global _loop
    with _lock:
        if _loop is None:
            # Unlike epoll and kqueue, poll has no kernel state that a forked child would share.
            loop = _Loop(getattr(selectors, "PollSelector", selectors.SelectSelector)())
            threading.Thread(target=loop.run_forever, name="quorum-gate-io", daemon=True).start()
            _loop = loop
    return contextvars.Context().run(asyncio.run_coroutine_threadsafe, _owned(work), _loop)


def block_on(work: Coroutine[Any, Any, T]) -> T:
    """The coroutine's result. An interrupt of the caller cancels it."""
    future = start(work)
    try:
        return future.result()
    finally:
        future.cancel()


async def wait_on(work: Coroutine[Any, Any, T]) -> T:
    """The coroutine's result, in any event loop. Cancelling the caller cancels it."""
    return await asyncio.wrap_future(start(work))


def spawn(work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    """On the I/O thread: a task that outlives whoever waits for it."""
    task = asyncio.ensure_future(work)
    _keep(task)
    task.add_done_callback(lambda done: done.cancelled() or done.exception())
    return task


async def within(seconds: float | None, work: Awaitable[T]) -> T:
    """Like `asyncio.wait_for`, which before Python 3.12 can swallow a cancellation."""
    task = asyncio.ensure_future(work)
    task.add_done_callback(lambda done: done.cancelled() or done.exception())
    try:
        await asyncio.wait([task], timeout=seconds)
        if not task.done():
            raise TimeoutError("no answer in time")
        return task.result()
    finally:
        task.cancel()


async def _owned(work: Coroutine[Any, Any, T]) -> T:
    task = asyncio.current_task()
    assert task is not None, "coroutines run in tasks"
    _keep(task)
    return await work


def _keep(task: asyncio.Task[Any]) -> None:
    # An event loop holds its tasks only weakly.
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)


def _after_fork() -> None:
    global _lock, _loop, _tasks
    _inherited.append((_loop, _tasks))
    _lock, _loop, _tasks = threading.Lock(), None, set()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
