"""Finds unfinished writes of which a call may be a retry, although it does not join them."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Awaitable, Callable

from ._origin import MEMBER
from .models import Intent

_REMEMBERED_MAX = 10_000


class Twins:
    """Lives on the I/O thread."""

    def __init__(
        self,
        intents: Callable[..., AsyncGenerator[Intent, None]],
        read: Callable[[str], Awaitable[Intent]],
    ) -> None:
        self._intents = intents
        self._read = read
        # Lists have no metadata, and it never changes.
        self._marks: dict[str, object] = {}

    async def find(self, resource: str, action: str | None, mark: str) -> list[Intent]:
        """Those with this mark that are being written or in doubt."""
        found = []
        # In the order of an intent's life, so that none slips through between the lists.
        for phase in ("claimed", "in_doubt"):
            async for row in self._intents(phase=phase):
                is_alike = (row.raw.get("resource"), row.raw.get("action")) == (resource, action)
                if is_alike and await self._mark(row.id) == mark:
                    found.append(row)
        return found

    async def _mark(self, intent_id: str) -> object:
        if intent_id not in self._marks:
            metadata = (await self._read(intent_id)).raw.get("metadata")
            digests = metadata.get(MEMBER) if isinstance(metadata, dict) else None
            if len(self._marks) >= _REMEMBERED_MAX:
                del self._marks[next(iter(self._marks))]
            self._marks[intent_id] = digests.get("twin") if isinstance(digests, dict) else None
        return self._marks[intent_id]
