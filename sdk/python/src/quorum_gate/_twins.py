"""Finds unfinished writes of which a call may be a retry, although it does not join them."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Awaitable, Callable

from ._origin import MEMBER
from .models import Intent

_REMEMBERED_MAX = 10_000
_NEWEST_MAX = 1_000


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
        self._digests: dict[str, dict[str, object]] = {}

    async def find(self, resource: str, action: str | None, mark: str) -> list[Intent]:
        """Those with this mark that are being written or in doubt."""
        # In the order of an intent's life, so that none slips through between the lists.
        return [
            row
            for phase in ("claimed", "in_doubt")
            async for row in self.marked(resource, action, "twin", mark, phase)
        ]

    async def marked(
        self, resource: str, action: str | None, name: str, mark: str | None, phase: str | None
    ) -> AsyncGenerator[Intent, None]:
        """Those in a phase whose digest of this name is `mark`. Without a phase, the newest."""
        listed = 0
        async for row in self._intents(phase=phase):
            if phase is None and (listed := listed + 1) > _NEWEST_MAX:
                return
            is_alike = (row.raw.get("resource"), row.raw.get("action")) == (resource, action)
            if is_alike and (await self._digests_of(row.id)).get(name) == mark:
                yield row

    async def _digests_of(self, intent_id: str) -> dict[str, object]:
        if intent_id not in self._digests:
            metadata = (await self._read(intent_id)).raw.get("metadata")
            digests = metadata.get(MEMBER) if isinstance(metadata, dict) else None
            if len(self._digests) >= _REMEMBERED_MAX:
                del self._digests[next(iter(self._digests))]
            self._digests[intent_id] = digests if isinstance(digests, dict) else {}
        return self._digests[intent_id]
