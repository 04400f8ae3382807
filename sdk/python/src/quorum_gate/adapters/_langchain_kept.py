"""Keeps a call's whole result in the checkpointer until its node has finished.

If a sibling interrupts the node, LangGraph discards what the other calls returned, and the gate has
only their content. So each result is stored as LangGraph stores that of a `@task`: as a pending
write under an id of its own, which never reaches the graph's state.
"""

from __future__ import annotations

import asyncio
import json
import uuid
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import BaseCheckpointSaver, CheckpointTuple
from langgraph.prebuilt.tool_node import ToolRuntime

from ._langchain_internals import (
    CHANNELS_OF_UNFINISHED_TASKS,
    RESULT_CHANNEL,
    checkpointer_of,
    is_sent,
)
from ._tool_call import log


class Kept:
    """The result of one call. `position` names the call across resumes."""

    def __init__(self, runtime: ToolRuntime[Any, Any], position: Sequence[object]) -> None:
        info, config = runtime.execution_info, runtime.config
        self._saver: BaseCheckpointSaver[Any] | None = None
        if info is None or info.thread_id is None or is_sent(config):
            return
        self._saver = checkpointer_of(config)
        self._task_id = info.task_id
        self._id = str(uuid.uuid5(uuid.NAMESPACE_OID, json.dumps(position)))
        self._checkpoint: RunnableConfig = {
            "configurable": {
                **config.get("configurable", {}),
                "checkpoint_ns": info.checkpoint_ns.rpartition("|")[0],
                "checkpoint_id": info.checkpoint_id,
            }
        }

    def exchange(self, result: Any, is_replay: bool) -> Any:
        """Stores a result. For a replay, returns the first result if its node never finished."""
        if self._saver is None or _would_block(self._saver):
            return result
        with _logging_errors():
            where = self._checkpoint if is_replay else None
            while where and (saved := self._saver.get_tuple(where)):
                if found := self._found_in(saved):
                    return found[0]
                where = _copied_from(saved)
            self._saver.put_writes(self._checkpoint, self._writes(result), self._id)
        return result

    async def aexchange(self, result: Any, is_replay: bool) -> Any:
        if self._saver is None:
            return result
        with _logging_errors():
            where = self._checkpoint if is_replay else None
            while where and (saved := await self._saver.aget_tuple(where)):
                if found := self._found_in(saved):
                    return found[0]
                where = _copied_from(saved)
            await self._saver.aput_writes(self._checkpoint, self._writes(result), self._id)
        return result

    def _writes(self, result: Any) -> list[tuple[str, Any]]:
        return [(RESULT_CHANNEL, [self._task_id, result])]

    def _found_in(self, saved: CheckpointTuple) -> list[Any]:
        writes = saved.pending_writes or ()
        finished = {
            task for task, channel, _ in writes if channel not in CHANNELS_OF_UNFINISHED_TASKS
        }
        kept = [value for task, _, value in writes if task == self._id]
        return [result for task, result in kept if task not in finished]


def _copied_from(saved: CheckpointTuple) -> RunnableConfig | None:
    """`update_state` during a pause makes a new checkpoint, without the pending writes."""
    return saved.parent_config if saved.metadata.get("source") in ("update", "fork") else None


def _would_block(saver: object) -> bool:
    """An async node without `awrap_tool_call` runs the sync hook in the saver's own event loop."""
    with suppress(RuntimeError):
        return asyncio.get_running_loop() is getattr(saver, "loop", None)
    return False


@contextmanager
def _logging_errors() -> Iterator[None]:
    # The write has been made, so the model has to get its result in any case.
    try:
        yield
    except Exception as error:
        log.warning("a resume may lose a tool's update of the graph: %r", error)
