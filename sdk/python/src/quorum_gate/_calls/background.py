"""Reports that are still on their way after their calls have returned.

Invariant: an equal call of this process waits for such a report. Otherwise it would join the intent
that is still open, and with `join=True` get its result instead of writing.
"""

from __future__ import annotations

import asyncio
import atexit
import os

from .. import _io
from .._json import same
from ..call import Call
from ..errors import Unavailable

REPORTS_MAX = 64
"""With this many on their way, a call waits for its own report."""
_EXIT_SECONDS = 5.0

_reports: dict[asyncio.Task[None], Call] = {}
_others: set[asyncio.Task[None]] = set()


def adopt(report: asyncio.Task[None], call: Call) -> bool:
    """Returns whether the call may return before its report is confirmed."""
    if len(_reports) >= REPORTS_MAX:
        return False
    _reports[report] = call
    report.add_done_callback(_reports.pop)
    return True


def await_at_exit(task: asyncio.Task[None]) -> None:
    """For other requests that outlive their call."""
    _others.add(task)
    task.add_done_callback(_others.discard)


async def wait_for_equal(call: Call, seconds: float) -> None:
    if not _reports:
        return
    equal = [
        report
        for report, other in _reports.items()
        if other.resource == call.resource and same(other.arguments, call.arguments)
    ]
    if equal and (await asyncio.wait(equal, timeout=seconds))[1]:
        raise Unavailable("it has not confirmed the report of an equal call")


async def _wait_for_all() -> None:
    if _reports or _others:
        await asyncio.wait([*_reports, *_others], timeout=_EXIT_SECONDS)


@atexit.register
def _before_exit() -> None:
    if _reports or _others:
        _io.block_on(_wait_for_all())


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_reports.clear)
    os.register_at_fork(after_in_child=_others.clear)
