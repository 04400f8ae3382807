"""What the middleware hands on in place of a tool, since a later middleware may retry or edit."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from langchain_core.tools import BaseTool, ToolException

from ..errors import NotDone
from ._schema import Schema
from ._subagents import passing_gate


class Once:
    """A copy of a tool that runs at most once, and only with the approved arguments."""

    def __init__(self, tool: BaseTool, schema: Schema, approved: dict[str, Any]) -> None:
        self.error: Exception | None = None
        self.handled_error: ToolException | None = None
        self.tool = tool.model_copy()
        vars(self.tool).update(invoke=self._invoke, ainvoke=self._ainvoke)
        self._original = tool
        self._schema = schema
        self._approved = approved
        self._first = threading.Lock()
        self._results: list[Any] = []

    def keep_handled_error(self) -> None:
        """A tool with `handle_tool_error` returns only the text of its exception."""
        if not (flag := self._original.handle_tool_error):
            return

        def handle(error: ToolException) -> Any:
            self.handled_error = error
            if flag is True:
                return error.args[0] if error.args else "Tool execution error"
            return flag(error) if callable(flag) else flag

        self._original = self._original.model_copy(update={"handle_tool_error": handle})

    def _invoke(self, call: Any, *args: Any, **kwargs: Any) -> Any:
        if self._first.acquire(blocking=False):
            with self._running():
                self._results.append(self._original.invoke(self._checked(call), *args, **kwargs))
        return self._outcome()

    async def _ainvoke(self, call: Any, *args: Any, **kwargs: Any) -> Any:
        if self._first.acquire(blocking=False):
            with self._running():
                result = await self._original.ainvoke(self._checked(call), *args, **kwargs)
                self._results.append(result)
        return self._outcome()

    def _checked(self, call: Any) -> Any:
        if not self._schema.agrees(call["args"], self._approved):
            raise NotDone("a middleware changed the approved arguments; put GateMiddleware last")
        return call

    @contextmanager
    def _running(self) -> Iterator[None]:
        try:
            with passing_gate([self._original.name]):
                yield
        except Exception as error:
            self.error = error

    def _outcome(self) -> Any:
        if self._results:
            return self._results[0]
        self.error = self.error or RuntimeError("the tool was started, and must not run again")
        raise self.error
