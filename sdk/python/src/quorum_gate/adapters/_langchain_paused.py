"""The calls at which this process has interrupted a thread, until they are resumed."""

from __future__ import annotations

import threading
from collections.abc import Iterable

from langchain_core.messages import AIMessage

from .._calls.withdrawal import withdraw_if_held
from .._recent import Recent
from ..client import BaseGate

_MESSAGES_MAX = 10_000

Paused = tuple[BaseGate, str]
"""An intent, and the client that submitted it."""

_lock = threading.Lock()
_paused: Recent[tuple[str, str | None], dict[str | None, Paused]] = Recent(size_max=_MESSAGES_MAX)


def note_paused(thread: str, message: str | None, call: str | None, paused: Paused) -> None:
    with _lock:
        _paused.setdefault((thread, message), {})[call] = paused


def note_resumed(thread: str, message: str | None, call: str | None) -> None:
    with _lock:
        _paused.get((thread, message), {}).pop(call, None)


def left_behind(thread: str, messages: Iterable[object]) -> list[Paused]:
    """For the messages that a model is about to answer: the calls that were never resumed."""
    made = [message.id for message in messages if isinstance(message, AIMessage)]
    with _lock:
        return [paused for one in made for paused in _paused.pop((thread, one), {}).values()]


async def withdraw_all(calls: list[Paused]) -> None:
    for gate, intent_id in calls:
        await withdraw_if_held(gate._api, intent_id)
