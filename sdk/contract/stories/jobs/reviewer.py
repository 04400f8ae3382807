"""The reviewer of a job, who learns of an intent only from what `qgate proxy run` prints."""

from __future__ import annotations

from ..drivers.base import Processes
from ..history import History
from ..staff import Document, RefusedError
from ..story import HELD_ABOVE
from .judge import Evidence
from .script import Write
from .shop import Shop


class Reviewer:
    def __init__(
        self, processes: Processes, shop: Shop, evidence: Evidence, history: History
    ) -> None:
        self._staff, self._agent = processes.world.staff, processes.agent
        self._shop, self._evidence, self._history = shop, evidence, history
        self._undecided: dict[str, Write] = {}
        self._seen: set[str] = set()
        self._postponed: dict[str, bool] = {}

    async def notice(self, intent: str) -> Write | None:
        """Follows a link, and returns the write if it awaits a decision."""
        document = await self._staff.wait(intent)
        if document["phase"] == "held" and intent not in self._seen:
            self._seen.add(intent)
            self._undecided[intent] = _write_in(document)
            self._evidence.held.append(_write_in(document))
        return self._undecided.get(intent)

    def ignore(self, intent: str) -> None:
        del self._undecided[intent]

    def postpone(self, intent: str, is_due_after_start: bool) -> None:
        self._postponed[intent] = is_due_after_start

    async def catch_up(self, only_if_due: bool = False) -> None:
        for intent, is_due in list(self._postponed.items()):
            if is_due or not only_if_due:
                await self.decide(intent)

    async def decide(self, intent: str) -> None:
        if not (write := self._undecided.pop(intent, None)):
            return
        rejects = write.amount > HELD_ABOVE and self._shop.refuses(write)
        self._history.note(f"a reviewer {'rejects' if rejects else 'approves'} {write}, {intent}")
        try:
            await (self._staff.refuse(intent, "reject") if rejects else self._staff.approve(intent))
        except RefusedError as error:
            if (await self._staff.wait(intent))["phase"] == "held":
                raise
            self._history.note(f"the review comes too late: {error}")
        else:
            self._evidence.approved += [] if rejects else [write]

    async def resolve(self, intent: str) -> None:
        """If the intent is in doubt, looks whether the target has its write."""
        document = await self._staff.wait(intent)
        if document["phase"] != "in_doubt":
            return
        write = _write_in(document)
        known = [_write_in(one) for one in await self._staff.intents(self._agent, "succeeded")]
        has_written = self._evidence.writes.count(write) > known.count(write)
        self._evidence.was_refused |= not has_written
        verdict = "succeeded" if has_written else "failed"
        self._history.note(f"a reviewer resolves {write}, {intent}, as {verdict}")
        await self._staff.resolve(intent, has_written)

    async def look_up(self, intent: str) -> Write:
        return _write_in(await self._staff.wait(intent))


def _write_in(intent: Document) -> Write:
    return Write(intent["payload"]["name"], intent["payload"]["amount"])
