"""What came before a call whose id the model reuses, which OpenAI Agents does not tell a tool."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from .._origin import data_of
from .._recent import Recent

_WRITES_MAX = 10_000


@dataclass(frozen=True)
class Turn:
    """Within one run, all calls have the same prompt and no two have the same id."""

    call_id: str
    prompt: int
    """A hash, since the text may be long."""

    def is_of_another_run(self, other: Turn) -> bool:
        return self.call_id == other.call_id or self.prompt != other.prompt


_lock = threading.Lock()
# By intent, oldest first, with a hash of the conversation.
_writes: Recent[str, tuple[int, Turn]] = Recent(size_max=_WRITES_MAX)


def prompts_in(history: Sequence[Any]) -> list[Any]:
    messages = (item for item in history if isinstance(item, dict) and item.get("role") == "user")
    return [data_of(message.get("content")) for message in messages]


def has_used(history: Sequence[Any], call_id: str) -> bool:
    """Whether a call before the last prompt had this id. A session keeps only the last of them."""
    is_used = was_used = False
    for item in history:
        if isinstance(item, dict):
            is_used = is_used or item.get("call_id") == call_id
            was_used = is_used if item.get("role") == "user" else was_used
    return was_used


def note_write(conversation: str, turn: Turn, intent_id: str) -> None:
    with _lock:
        _writes[intent_id] = (hash(conversation), turn)


def is_followed(intent_id: str) -> bool:
    """Whether a later run of the same conversation has written, as far as this process knows."""
    with _lock:
        if intent_id not in _writes:
            return False
        conversation, turn = _writes[intent_id]
        later = list(_writes.values())[list(_writes).index(intent_id) + 1 :]
    return any(one == conversation and turn.is_of_another_run(other) for one, other in later)
