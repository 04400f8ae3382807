"""The messages in what a LangChain tool returns: a message, a `Command`, or a list of those."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from langchain_core.messages import ToolMessage
from langgraph.types import Command

from ..outcomes import with_note


def messages_in(result: object) -> Iterator[ToolMessage]:
    if isinstance(result, Command) and isinstance(result.update, dict):
        result = result.update.get("messages")
    if isinstance(result, list):
        for item in result:
            yield from messages_in(item)
    elif isinstance(result, ToolMessage):
        yield result


def content_of(result: object) -> Any:
    """What the model sees of a result."""
    if isinstance(result, ToolMessage):
        return result.content
    return next((message.content for message in messages_in(result) if message.content), None)


def are_blocks(content: object) -> bool:
    return isinstance(content, list) and all(isinstance(b, dict) and "type" in b for b in content)


def append_note(message: ToolMessage, note: str) -> None:
    if isinstance(message.content, list):
        message.content = [*message.content, {"type": "text", "text": note}]
    else:
        message.content = with_note(message.content, note)
