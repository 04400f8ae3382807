"""Withdraws calls that their framework has cancelled or denied, so that no approval runs them.

Invariant: a withdrawal only ever cancels an intent. It never submits one.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from typing import Any

from .. import _io
from .._api import Api
from .._failures import log
from ..call import Call
from ..errors import GateError, Refused, Unavailable
from ..models import Intent
from . import background
from .earlier import newest_intent, unstarted

ABANDONED = "the agent's run no longer waits for it"
"""The reason after which the same call may ask again, for example when its run is resumed."""
DENIED = "the call was denied in the agent's run"

# How long the caller stays. A withdrawal that takes longer continues in the background.
_WAIT_SECONDS = 5.0


def was_abandoned(intent: Intent) -> bool:
    return intent.phase == "cancelled" and intent.raw.get("block_reason") == ABANDONED


def block_on(work: Coroutine[Any, Any, None]) -> None:
    _io.block_for(_io.start(_finished(work)), _WAIT_SECONDS)


async def wait_on(work: Coroutine[Any, Any, None]) -> None:
    await _io.wait_for(_io.start(_finished(work)), _WAIT_SECONDS)


async def withdraw(connect: Callable[[], Api], intent_id: str, reason: str) -> None:
    """Cancels the intent, unless it has started or ended."""
    api = connect()

    async def cancel() -> None:
        try:
            await api.cancel(intent_id, reason=reason)
        except Refused as error:
            if error.status == 409:
                with suppress(GateError):
                    await _warn_if_written_by_gate(api, await api.intent(intent_id))
            raise

    await _persist(api, intent_id, cancel)


async def withdraw_if_held(connect: Callable[[], Api], intent_id: str) -> None:
    """An approval that has already been given stays, for a repeat of the call to use."""
    api = connect()

    async def cancel() -> None:
        if (await api.intent(intent_id)).phase == "held":
            await api.cancel(intent_id, reason=ABANDONED)

    await _persist(api, intent_id, cancel)


async def withdraw_call(connect: Callable[[], Api], call: Call, reason: str) -> None:
    """Finds the intent of a call that any process has submitted, and cancels it."""
    api = connect()

    async def cancel() -> None:
        found = await unstarted(api, call)
        for intent in found:
            await withdraw(connect, intent.id, reason)
        with suppress(GateError):
            if not found and (newest := await newest_intent(api, call)):
                await _warn_if_written_by_gate(api, newest)

    await _persist(api, f"A call of {call.action}", cancel)


async def _warn_if_written_by_gate(api: Api, intent: Intent) -> None:
    """A framework that answers a denied call itself tells its model that nothing ran."""
    order_id = intent.raw.get("execution_id")
    if not order_id or intent.raw.get("effect") == "none":
        return
    if (await api.execution(order_id)).get("run_by") == "gate":
        log.warning(
            "%s is not withdrawn, because the gate has already started its write. It is in phase "
            "%s, even if the model is told that the call was denied. See %s",
            intent.id,
            intent.phase,
            intent.url,
        )


async def _persist(api: Api, what: str, cancel: Callable[[], Awaitable[object]]) -> None:
    deadline = time.monotonic() + api.transport.settings.max_outage
    while True:
        try:
            await cancel()
            return
        except GateError as error:
            if isinstance(error, Refused) and error.status in (409, 410):
                return
            log.warning("%s is not withdrawn, so an approval may still run it. %s", what, error)
            if not isinstance(error, Unavailable) or time.monotonic() >= deadline:
                return


async def _finished(work: Coroutine[Any, Any, None]) -> None:
    task = _io.spawn(work)
    background.await_at_exit(task)
    await asyncio.shield(task)
