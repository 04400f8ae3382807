"""The system that is written to. It records every write, and recognises no retry."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Mapping
from typing import Any

from .history import History
from .story import Trouble
from .wire import Message


class Account:
    """The part of the target that one story writes to."""

    def __init__(self) -> None:
        self.history = History()
        self.trouble: Trouble | None = None
        """What happens to the next write or read."""
        self.is_blocked = asyncio.Event()
        self._released = asyncio.Event()

    async def read(self) -> None:
        trouble, self.trouble = self.trouble, None
        if trouble is Trouble.SLOW:
            self.history.note("the target blocks the gate's read")
            await self._block()
            self.history.note("the target answers the gate's read")

    async def write(self, place: str, amount: int, is_by_gate: bool = False) -> str:
        trouble, self.trouble = self.trouble, None
        write = self.history.write(place, amount, trouble is Trouble.TARGET_ANSWER_LOST, is_by_gate)
        if write.is_answer_lost:
            raise ConnectionError("the target's answer is lost")
        if trouble is Trouble.SLOW:
            await self._block()
        return write.receipt

    def release(self) -> None:
        self._released.set()
        self._released = asyncio.Event()
        self.is_blocked.clear()

    async def _block(self) -> None:
        self.is_blocked.set()
        await self._released.wait()


class Target:
    def __init__(self) -> None:
        self.accounts: dict[str, Account] = {}

    async def write(self, place: str, payload: Mapping[str, Any]) -> str:
        """Returns the receipt, or raises `ConnectionError` if the story loses it."""
        if "records" in payload:
            payload = payload["records"][0]["set"]
        return await self.accounts[payload["story"]].write(place, payload["amount"])

    async def answer(self, request: Message) -> object:
        """Serves the gate at `/records/STORY.PLACE`, and callers at any path that ends in a place.

        A record always reads as it did at first, because the gate would skip a second write of the
        same values, and so hide it.
        """
        method, path = request.start[:2]
        *_, story, place = re.split(r"[/=.]", path)
        if not path.startswith("/records/"):
            return await self.write(place, request.json())
        if method == "GET":
            await self.accounts[story].read()
            return {"story": story, "amount": 0}
        await self.accounts[story].write(place, request.json()["amount"], is_by_gate=True)
        return request.json()
