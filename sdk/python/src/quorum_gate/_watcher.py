"""One long poll on `/v1/changes` for all intents that a client waits for.

Invariant: a waiter reads its intent only after the feed has a cursor, so no change is missed. The
feed permits nothing: what follows a wake-up is a claim, or a read of a state that is no older than
the waiter's first reading. A majority has confirmed that one, so the wait is linearizable.
"""

from __future__ import annotations

import asyncio
import copy
import time
from collections.abc import Awaitable, Callable, Collection
from dataclasses import replace
from typing import Any

from . import _io
from ._audit_stream import Cursor
from ._bodies import as_of, intent_path
from ._calls import tracing
from ._transport import Request, Response, Transport
from .errors import Refused, Unavailable
from .models import Intent, member

_POLL_SECONDS = 20


class _Waiter:
    def __init__(self, pending: Collection[str]) -> None:
        self.pending = pending
        self.changed = asyncio.Event()
        self.announced: str | None = None
        self.error: Exception | None = None


class Watcher:
    """Lives on the I/O thread, and polls only while somebody waits."""

    def __init__(
        self, transport: Transport, read: Callable[[Request, str], Awaitable[Intent]]
    ) -> None:
        self._transport = transport
        self._read = read
        self._waiters: dict[str, set[_Waiter]] = {}
        self._task: asyncio.Task[None] | None = None
        self._cursor: Cursor | None = None

    async def wait(
        self,
        intent: Intent,
        pending: Collection[str],
        timeout: float | None,
        *,
        claims: bool = False,
    ) -> Intent:
        """The intent once it has left these phases, or as last seen when the time is up.

        For a caller that `claims` next, an approval needs no read, and only updates the phase. Its
        wait also ends when a held intent can no longer be approved.
        """
        waiter = _Waiter(pending)
        self._waiters.setdefault(intent.id, set()).add(waiter)
        if self._task is None or self._task.done():
            self._cursor = None
            self._task = _io.spawn(self._follow())
        # What happened after a submit is still ahead in the feed, unless the cursor has passed it.
        leaf = intent.raw.get("audit_leaf")
        if self._cursor is not None and not (isinstance(leaf, int) and self._cursor.after <= leaf):
            waiter.changed.set()
        deadline = None if timeout is None else time.monotonic() + timeout
        failing_since = None
        try:
            while intent.phase in pending and (intent.awaits_approval or not claims):
                left = None if deadline is None else deadline - time.monotonic()
                if left is not None and left <= 0:
                    break
                try:
                    await _io.within(left, waiter.changed.wait())
                except TimeoutError:
                    break
                if waiter.error is not None:
                    raise waiter.error
                if claims and waiter.announced == "allowed":
                    return replace(intent, phase="allowed")
                waiter.changed.clear()
                # A restored cluster may never reach the feed's index.
                query = as_of(None if failing_since else self._index_after(intent))
                try:
                    request = Request("GET", intent_path(intent.id), None, query)
                    intent, failing_since = await self._read(request, intent.id), None
                except Unavailable:
                    failing_since = failing_since or time.monotonic()
                    if self._is_too_long(failing_since):
                        raise
                    if self._cursor is not None:
                        waiter.changed.set()
            return intent
        finally:
            self._leave(intent.id, waiter)

    async def changes(self, start: Cursor | None, wait: int) -> tuple[list[dict[str, Any]], Cursor]:
        """One page of the feed, and the cursor for the next."""

        def read(response: Response) -> tuple[list[dict[str, Any]], Cursor]:
            body = response.json()
            changes = member(body, "changes", list)
            for change in changes:
                member(change, "intent_id", str)
                member(change, "phase", str)
            return changes, Cursor(member(body, "next", int), response.index)

        after, headers = (start.after, start.headers) if start else (None, {})
        query = {"after": after, "wait": f"{wait}s", "limit": 1000}
        request = Request("GET", "/v1/changes", None, query, wait=wait, headers=headers)
        changes, cursor = await self._transport.send(request, read)
        if wait and not changes:
            # A node that is shutting down, or a proxy, may answer long polls at once.
            await asyncio.sleep(0.1)
        return changes, cursor

    async def _follow(self) -> None:
        # The feed serves many calls, and so belongs to the trace of none.
        tracing.traceparent.set(None)
        failing_since = None
        while True:
            try:
                await self._poll()
                failing_since = None
            except Exception as error:
                # The cluster may come back restored, with a log in which the cursor means nothing.
                cursor, self._cursor = self._cursor, None
                if cursor and isinstance(error, Refused) and error.body.get("field") == "after":
                    continue
                failing_since = failing_since or time.monotonic()
                if not isinstance(error, Unavailable) or self._is_too_long(failing_since):
                    for waiter in self._all():
                        waiter.error = copy.copy(error)
                        waiter.changed.set()
                    return

    async def _poll(self) -> None:
        if self._cursor is None:
            _, self._cursor = await self.changes(None, 0)
            for waiter in self._all():
                waiter.changed.set()
            return
        changes, self._cursor = await self.changes(self._cursor, _POLL_SECONDS)
        for change in changes:
            for waiter in self._waiters.get(change["intent_id"], ()):
                if change["phase"] not in waiter.pending:
                    waiter.announced = change["phase"]
                    waiter.changed.set()

    def _index_after(self, intent: Intent) -> int | None:
        """The log index that the feed has reached, unless the intent was read at a later one."""
        index = self._cursor.seen_index if self._cursor else None
        return None if index is None or intent._index is None or index < intent._index else index

    def _all(self) -> list[_Waiter]:
        return [waiter for waiters in self._waiters.values() for waiter in waiters]

    def _is_too_long(self, failing_since: float) -> bool:
        return time.monotonic() - failing_since >= self._transport.settings.max_outage

    def _leave(self, intent_id: str, waiter: _Waiter) -> None:
        self._waiters[intent_id].discard(waiter)
        if not self._waiters[intent_id]:
            del self._waiters[intent_id]
        if not self._waiters and self._task is not None:
            self._task.cancel()
            self._task = None
