"""Keeps the order of an approved call that was cancelled during its claim, for the call's repeat.

The gate cannot take an order back, and reporting it as unused would spend the approval.
Invariant: no write has started under a kept order. One repeat takes it, or it ends as unused.
"""

from __future__ import annotations

import asyncio
import atexit
import os
from typing import TYPE_CHECKING

from .. import _io
from ..models import Order

if TYPE_CHECKING:
    from .._lease import Lease

KEPT_SECONDS = 60.0
"""Repeats in other processes wait this long, and then ask for a new approval."""
_EXIT_SECONDS = 5.0

# By intent. Only the I/O thread changes it.
_kept: dict[str, asyncio.Task[Lease | None]] = {}


def keep(intent_id: str, claiming: asyncio.Task[Lease | None]) -> None:
    """The claim may still be on its way."""
    if (earlier := _kept.get(intent_id)) is not None:
        claiming = _io.spawn(_first_lease(earlier, claiming))
    _kept[intent_id] = claiming

    def expire() -> None:
        if _kept.get(intent_id) is claiming:
            _io.spawn(_give_up(intent_id))

    asyncio.get_running_loop().call_later(KEPT_SECONDS, expire)


def is_kept(intent_id: str) -> bool:
    return intent_id in _kept


async def take(intent_id: str) -> Order | None:
    """The caller has to send its heartbeats and its report."""
    lease = await _remove(intent_id)
    return None if lease is None else lease.hand_over()


async def _give_up(intent_id: str) -> None:
    if lease := await _remove(intent_id):
        await lease.finish(lease.unused("interrupted before it started", may_repeat=True))


async def _remove(intent_id: str) -> Lease | None:
    claiming = _kept.pop(intent_id, None)
    return None if claiming is None else await _first_lease(claiming)


async def _first_lease(*claims: asyncio.Task[Lease | None]) -> Lease | None:
    """Equal calls may claim one intent at once, and at most one of them gets it."""
    await asyncio.wait(claims)
    leases = (claim.result() for claim in claims if not claim.cancelled() and not claim.exception())
    return next(filter(None, leases), None)


async def _give_up_all() -> None:
    await asyncio.gather(*map(_give_up, list(_kept)))


@atexit.register
def _before_exit() -> None:
    if _kept:
        _io.block_for(_io.start(_give_up_all()), _EXIT_SECONDS)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_kept.clear)
