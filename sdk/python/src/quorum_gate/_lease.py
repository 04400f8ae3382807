"""An order that this process holds: heartbeats while the write runs, then exactly one report."""

from __future__ import annotations

import asyncio
import logging
import time
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from . import _io
from ._api import Api
from ._calls import background
from ._failures import Failures
from ._json import dump, encode
from .call import Call
from .errors import GateError, NotDone, Refused, Unavailable, one_line
from .models import Order

log = logging.getLogger("quorum_gate")

# A result is replicated, and kept in the audit log.
RESULT_BYTES_MAX = 1024 * 1024
_ORDER_SECONDS = 15 * 60
RETRYABLE = "retryable"
"""Marks the result of a declared failure, after which a repeat runs the write again."""
ARGUMENTS_CHANGED = "arguments_changed"
"""Marks the result of a write whose arguments changed during its call, perhaps by its doing."""


@dataclass(frozen=True)
class Report:
    status: Literal["succeeded", "failed", "in_doubt"]
    result: dict[str, Any] = field(repr=False)
    effect: Literal["none", "partial", "unknown"] | None = None
    undo: dict[str, Any] | None = field(default=None, repr=False)

    @property
    def is_retryable(self) -> bool:
        return self.result.get(RETRYABLE) is True

    def as_final(self) -> Report:
        """For a worker: the agent that waits for it has to get the failure, not submit again."""
        return replace(self, result={n: v for n, v in self.result.items() if n != RETRYABLE})

    @staticmethod
    def of_value(value: object, keep: bool, failures: Failures) -> Report:
        """A result that cannot be kept does not lose the report. Only `not_done_if` can fail."""
        if failures.covers_result(value):
            return Report("failed", {"error": "it returned a failure", RETRYABLE: True}, "none")
        if not keep and value is not None:
            return Report("succeeded", {"omitted": "keep_result is off"})
        try:
            result = encode({"value": value})
            if len(dump(result)) > RESULT_BYTES_MAX:
                result = {"omitted": "the result is larger than 1 MiB"}
        except Exception:
            result = {"omitted": "the result has no JSON form"}
        return Report("succeeded", result)

    @staticmethod
    def of_error(error: BaseException, failures: Failures | None = None) -> Report:
        # With an intent it is about another write, nested in this one, and proves nothing here.
        if isinstance(error, NotDone) and error.intent_id is None:
            return Report("failed", {"error": one_line(str(error.detail))}, "none")
        # Only the class: messages quote URLs and connection strings, and would reach the audit log.
        result = {"error": type(error).__name__}
        if failures is not None and failures.covers_error(error):
            return Report("failed", {**result, RETRYABLE: True}, "none")
        return Report("in_doubt", result)


class Lease:
    """Lives on the I/O thread."""

    def __init__(
        self, api: Api, order: Order, seconds: float, came_with_submit: bool = False
    ) -> None:
        self.order = order
        self.came_with_submit = came_with_submit
        self.remarks: dict[str, Any] = {}
        """Members that are added to the result of its report."""
        self._api = api
        self._seconds = seconds
        self.patience = api.transport.settings.timeout_max
        """How long a caller waits for its report."""
        # Most writes end before their first heartbeat, and a timer costs less than a task.
        self._heartbeats: asyncio.TimerHandle | asyncio.Task[None] = (
            asyncio.get_running_loop().call_later(seconds / 3, self._start_beating)
        )
        self._reporting: asyncio.Task[None] | None = None

    def unused(self, why: str, *, may_repeat: bool = False) -> Report:
        """The report if the write never starts.

        A call that was cut off during its submit can be repeated under its key, whether or not the
        submit had claimed it.
        """
        report = Report.of_error(NotDone(why))
        if self.came_with_submit or may_repeat:
            return replace(report, result={**report.result, RETRYABLE: True})
        return report

    def hand_over(self) -> Order:
        """Leaves the heartbeats and the report to another lease."""
        self._heartbeats.cancel()
        return self.order

    async def confirm_if_old(self, asked_at: float) -> None:
        """After retries the order may be a replay whose lease has ended since."""
        is_late = time.monotonic() - asked_at > self._seconds / 3
        if is_late or self.order.raw.get("status") != "scheduled":
            await self.confirm()

    async def confirm(self) -> None:
        """Raises `NotDone`, and reports so, unless the order is still valid."""
        try:
            await self._api.heartbeat(self.order)
        except GateError as error:
            failure = NotDone(f"the order could not be confirmed before the write: {error.detail}")
            self._start_report(self.unused(failure.detail))
            failure.intent_id = self.order.intent_id
            raise failure from error

    async def finish_call(self, call: Call, report: Report) -> None:
        """Reports, once. A success is left to the background if the client asks for that.

        The caller stays for `patience` seconds, and must not cancel this when it leaves.
        """
        settings = self._api.transport.settings
        may_return = settings.report_in_background and report.status == "succeeded"
        if self._reporting is None and not may_return:
            self._reporting = asyncio.current_task()
            await self._report(report)
        elif not (may_return and background.adopt(self._start_report(report), call)):
            await asyncio.wait([self._start_report(report)])

    async def finish(self, report: Report) -> None:
        """Reports, once. If the gate is slow, that continues after this has returned."""
        reporting = self._start_report(report)
        await asyncio.wait([reporting], timeout=self.patience)
        self.warn_unless(reporting.done(), report)

    def warn_unless(self, is_confirmed: bool, report: Report) -> None:
        if not is_confirmed:
            log.warning(
                "%s %s, but the gate has not confirmed the report. It is retried while this "
                "process runs; without it the intent is in doubt.",
                self.order.intent_id,
                report.status,
            )

    def _start_report(self, report: Report) -> asyncio.Task[None]:
        if self._reporting is None:
            self._reporting = _io.spawn(self._report(report))
        return self._reporting

    def _start_beating(self) -> None:
        self._heartbeats = _io.spawn(self._beat())

    async def _beat(self) -> None:
        deadline = time.monotonic() + _ORDER_SECONDS - self._seconds / 3
        pause = 0.0
        while time.monotonic() < deadline:
            await asyncio.sleep(pause)
            try:
                await self._api.heartbeat(self.order)
                pause = self._seconds / 3
            except Unavailable:
                pause = 0
            except Refused:
                break
        self.order.lost.set()
        if self._reporting is None:
            log.warning(
                "%s is in doubt until its write ends: the order is over", self.order.intent_id
            )

    async def _report(self, report: Report) -> None:
        deadline = time.monotonic() + _ORDER_SECONDS
        result, plain = report.result, {"omitted": "the gate refused the result"}
        try:
            while time.monotonic() < deadline:
                try:
                    await self._api.report(
                        self.order,
                        report.status,
                        result=result | self.remarks,
                        effect=report.effect,
                        undo=report.undo,
                    )
                    return
                except Unavailable:
                    continue
                except GateError as error:
                    is_about_result = not isinstance(error, Refused) or error.status in (400, 413)
                    if result is plain or not is_about_result:
                        log.warning("%s was not reported: %s", self.order.intent_id, error)
                        return
                    if report.undo is None:
                        result = plain
                    else:
                        log.warning("%s cannot be undone: %s", self.order.intent_id, error)
                        report = replace(report, undo=None)
        finally:
            self._heartbeats.cancel()
