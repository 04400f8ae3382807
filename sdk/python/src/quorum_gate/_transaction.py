"""Delays the reports of writes until the caller's database transaction has ended."""

from __future__ import annotations

import asyncio
import fnmatch
from concurrent.futures import Future
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from . import _io
from ._failures import Failures
from ._lease import RETRYABLE, Lease, Report
from .call import Call
from .errors import Misconfigured

T = TypeVar("T")

_ROLLED_BACK = Report("failed", {"error": "it was rolled back", RETRYABLE: True}, "none")
_open: ContextVar[tuple[Transaction[Any], ...]] = ContextVar("quorum_gate_transactions", default=())


@dataclass(frozen=True)
class Uncommitted:
    call: Call
    lease: Lease
    report: Report
    value: Any
    failures: Failures


class Transaction(Generic[T]):
    """Wraps a database transaction, and reports the writes in it when it has ended.

        with Transaction(session.begin(), "billing.*"):
            credit("A-1")

    If the block raises, those writes count as not done, and a repeat runs them again. If the commit
    raises, they are in doubt, unless `not_done` names the error.

    Args:
        manager: commits when its block ends, and rolls back if that raises. It may be async.
        resources: names or patterns of the resources that are written in this transaction. Other
            calls, such as a mail that no rollback undoes, are reported at once.
    """

    def __init__(
        self, manager: AbstractContextManager[T] | AbstractAsyncContextManager[T], *resources: str
    ) -> None:
        if not resources or not all(isinstance(resource, str) for resource in resources):
            raise Misconfigured('name what it writes, as in Transaction(session.begin(), "crm.*")')
        self._manager: Any = manager
        self._resources = resources
        self._is_open = False
        self._is_rolled_back = False
        self._writes: list[Uncommitted] = []

    def mark_rolled_back(self) -> None:
        """Says that the transaction is rolled back although its block raises nothing."""
        self._is_rolled_back = True

    def __enter__(self) -> T:
        return self._begin(self._manager.__enter__())

    async def __aenter__(self) -> T:
        return self._begin(await self._manager.__aenter__())

    def __exit__(self, *raised: Any) -> Any:
        self._close()
        failure = None
        try:
            return self._manager.__exit__(*raised)
        except BaseException as error:
            failure = error
            raise
        finally:
            self._report(raised[1], failure).result()

    async def __aexit__(self, *raised: Any) -> Any:
        self._close()
        failure = None
        try:
            return await self._manager.__aexit__(*raised)
        except BaseException as error:
            failure = error
            raise
        finally:
            await asyncio.shield(asyncio.wrap_future(self._report(raised[1], failure)))

    def _begin(self, entered: T) -> T:
        self._is_open, self._is_rolled_back, self._writes = True, False, []
        _open.set((*_open.get(), self))
        return entered

    def _close(self) -> None:
        self._is_open = False
        _open.set(tuple(one for one in _open.get() if one is not self))

    def _report(self, raised: object, failure: BaseException | None) -> Future[None]:
        """Starts the reports, which have to continue if the caller is cancelled."""
        reports = []
        for write in self._writes:
            if raised is not None or self._is_rolled_back:
                reports.append((write.lease, _ROLLED_BACK))
            elif failure is not None:
                # `atomic` does not apply, because a commit can fail after it has taken effect.
                declared = Failures(write.failures.errors)
                reports.append((write.lease, Report.of_error(failure, declared)))
            elif not defer(write):
                reports.append((write.lease, write.report))
        return _io.start(_send(reports))


def defer(write: Uncommitted) -> bool:
    """Leaves the report to the innermost transaction that covers the write, if there is one."""
    for one in reversed(_open.get()):
        if one._is_open and any(
            fnmatch.fnmatchcase(write.call.resource, r) for r in one._resources
        ):
            one._writes.append(write)
            return True
    return False


def uncommitted(call: Call) -> list[Uncommitted]:
    """The earlier writes of this action in the transactions around the caller."""
    return [
        write
        for one in _open.get()
        for write in one._writes
        if one._is_open and (write.call.resource, write.call.action) == (call.resource, call.action)
    ]


async def _send(reports: list[tuple[Lease, Report]]) -> None:
    await asyncio.gather(*(lease.finish(report) for lease, report in reports))
