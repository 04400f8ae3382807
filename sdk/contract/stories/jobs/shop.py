"""The target of one job. It records every write, and can decline one or honour idempotency keys."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from ..history import History
from ..story import HELD_ABOVE
from ..wire import Message
from .judge import Evidence
from .script import Write, last_receipt, read
from .story import Job


class Shop:
    def __init__(
        self, job: Job, evidence: Evidence, history: History, written: Callable[[], Awaitable[None]]
    ) -> None:
        """The answer to a write waits for `written`, and is lost if that raises an error."""
        self.receipts: dict[Write, str] = {}
        """Of the last write with each content."""
        self._job, self._evidence, self._history, self._written = job, evidence, history, written
        self._refusal = job.refusal
        self._answers: dict[str, tuple[bytes, object]] = {}

    def refuses(self, write: Write) -> bool:
        """Whether the story refuses this request. The reviewer asks too."""
        if self._refusal is None or self._refusal.write != write:
            return False
        self._evidence.was_refused = True
        self._refusal = self._refusal if self._refusal.is_lasting else None
        return True

    async def answer(self, request: Message) -> object:
        if request.start[0] == "GET":
            return read(request.start[1].removeprefix("/read/"), self._evidence.writes)
        write = Write(request.json()["name"], request.json()["amount"])
        key = request.headers.get("idempotency-key", "")
        if key in self._answers:
            body, answer = self._answers[key]
            if body != request.body:
                self._history.note(f"the target declines {write}, whose key had other bytes")
                return {"ok": False}
            self._history.note(f"the target knows the key of {write}, and repeats its answer")
            return answer
        if write.amount <= HELD_ABOVE and self.refuses(write):
            self._history.note(f"the target declines {write}")
            return {"ok": False}
        self._evidence.writes.append(write)
        self.receipts[write] = last_receipt(self._evidence.writes)
        self._history.note(f"the target writes {write} as {self.receipts[write]}")
        answer = {"ok": True, "receipt": self.receipts[write]}
        if key and self._job.honours_keys:
            self._answers[key] = (request.body, answer)
        await self._written()
        return answer
