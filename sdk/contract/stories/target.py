"""The system that is written to. It records every write, and recognises no retry."""

from __future__ import annotations

import asyncio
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
        """What happens to the next write."""
        self.is_blocked = asyncio.Event()
        self._released = asyncio.Event()

    async def write(self, place: str, amount: int) -> str:
        trouble, self.trouble = self.trouble, None
        write = self.history.write(place, amount, trouble is Trouble.TARGET_ANSWER_LOST)
        if write.is_answer_lost:
            raise ConnectionError("the target's answer is lost")
        if trouble is Trouble.SLOW:
            self.is_blocked.set()
            await self._released.wait()
        return write.receipt

    def release(self) -> None:
        self._released.set()
        self._released = asyncio.Event()
        self.is_blocked.clear()


class Target:
    def __init__(self) -> None:
        self.accounts: dict[str, Account] = {}

    async def write(self, place: str, payload: Mapping[str, Any]) -> str:
        """Returns the receipt, or raises `ConnectionError` if the story loses it."""
        return await self.accounts[payload["story"]].write(place, payload["amount"])

    async def answer(self, request: Message) -> str:
        """Serves `POST /write/PLACE` and `POST /write?place=PLACE`."""
        place = request.start[1].removeprefix("/write/").removeprefix("/write?place=")
        return await self.write(place, request.json())
