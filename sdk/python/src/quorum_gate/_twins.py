"""Finds unfinished writes of which a call may be a retry, although it does not join them."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping, Sequence

from ._origin import digests_in
from ._recent import Recent
from .errors import Refused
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
        self._digests: Recent[str, dict[str, str]] = Recent(size_max=_REMEMBERED_MAX)

    async def named_by(self, error: Refused) -> list[Intent] | None:
        """The twins that a refused submit has, or None if they have to be listed."""
        if error.body.get("complete") is not True:
            return None
        return [await self._read(twin) for twin in reversed(error.body["twins"])]

    async def find(
        self, resource: str, action: str | None, mark: str, among: Sequence[Intent] | None
    ) -> list[Intent]:
        """Those with this mark that are being written or in doubt."""

        def fits(digests: Mapping[str, str]) -> bool:
            return digests.get("twin") == mark

        # In the order of an intent's life, so that none slips through between the lists.
        return [
            row
            for phase in ("claimed", "in_doubt")
            async for row in self.marked(resource, action, fits, phase, among)
        ]

    async def marked(
        self,
        resource: str,
        action: str | None,
        fits: Callable[[Mapping[str, str]], bool],
        phase: str | None,
        among: Sequence[Intent] | None,
    ) -> AsyncGenerator[Intent, None]:
        """Those in a phase whose digests pass the test.

        Without a phase, the newest are searched. Without `among`, the agent's intents are listed.
        """
        listed = 0
        async for row in self._intents(phase=phase) if among is None else _in_phase(among, phase):
            if phase is None and (listed := listed + 1) > _NEWEST_MAX:
                return
            is_alike = (row.raw.get("resource"), row.raw.get("action")) == (resource, action)
            if is_alike and fits(await self._digests_of(row.id)):
                yield row

    async def _digests_of(self, intent_id: str) -> dict[str, str]:
        if intent_id not in self._digests:
            metadata = (await self._read(intent_id)).raw.get("metadata")
            self._digests[intent_id] = digests_in(metadata)
        return self._digests[intent_id]


async def _in_phase(intents: Sequence[Intent], phase: str | None) -> AsyncGenerator[Intent, None]:
    for intent in intents:
        if intent.phase == phase:
            yield intent
