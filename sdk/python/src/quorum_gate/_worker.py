"""The claim loop of a worker: claim, carry out with heartbeats, report, and again."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from . import _io
from ._api import Api
from ._failures import Failures
from ._lease import Lease, Report, log
from ._rollbacks import Rollbacks
from ._run import refuse_lazy, run_span
from ._settings import check_seconds
from .errors import NotDone, Refused, Unavailable
from .models import Order

# How long a claim waits for an order, and so how soon an idle worker sees `stop`.
_CLAIM_SECONDS = 2


class Flag(Protocol):
    """An event of `threading`, `asyncio` or `multiprocessing`."""

    def is_set(self) -> bool: ...


@dataclass
class Worker:
    api: Callable[[], Api]
    handle: Callable[[Order], Any]
    destinations: Sequence[str] | None
    lease: float
    stop: Flag | None
    limit: int | None
    failures: Failures
    handled: int = 0

    def run(self) -> int:
        while self._continues():
            if lease := _io.block_on(self._claim()):
                try:
                    with run_span(lease.order):
                        report = self._returned(self.handle(lease.order))
                except BaseException as error:
                    report = self._raised(lease, error)
                    if not isinstance(error, Exception):
                        _io.block_on(lease.finish(report))
                        raise
                _io.block_on(lease.finish(report))
        return self.handled

    async def arun(self) -> int:
        handle = self.handle.restore if isinstance(self.handle, Rollbacks) else self.handle
        while self._continues():
            if lease := await _io.wait_on(self._claim()):
                try:
                    with run_span(lease.order):
                        value = handle(lease.order)
                        value = await value if inspect.isawaitable(value) else value
                        report = self._returned(value)
                except BaseException as error:
                    report = self._raised(lease, error)
                    if not isinstance(error, Exception):
                        _io.start(lease.finish(report))
                        raise
                await _io.wait_on(lease.finish(report))
        return self.handled

    def _continues(self) -> bool:
        is_stopped = self.stop is not None and self.stop.is_set()
        return not is_stopped and (self.limit is None or self.handled < self.limit)

    async def _claim(self) -> Lease | None:
        api, seconds = self.api(), check_seconds("lease", self.lease, 5, 900)
        restores = sorted(self.handle.guards) if isinstance(self.handle, Rollbacks) else None
        try:
            order = await api.claim(
                self.destinations, wait=_CLAIM_SECONDS, lease=seconds, restores=restores
            )
            if order is None:
                return None
            lease = Lease(api, order, seconds)
            # The order may be the replay of one whose lease has ended since.
            await lease.confirm()
        except (Unavailable, NotDone, Refused) as error:
            if isinstance(error, Refused) and error.code != "order_over":
                raise
            log.warning("The worker claims again. %s", error.summary)
            return None
        self.handled += 1
        return lease

    def _returned(self, value: object) -> Report:
        if isinstance(value, Report):
            return value
        refuse_lazy(value)
        return Report.of_value(value, keep=True, failures=self.failures).as_final()

    def _raised(self, lease: Lease, error: BaseException) -> Report:
        log.error("%s failed", lease.order.intent_id, exc_info=error)
        return Report.of_error(error, self.failures).as_final()
