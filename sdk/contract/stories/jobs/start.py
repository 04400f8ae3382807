"""One start of a job: `qgate proxy run` and its script, and the trouble that happens to them."""

from __future__ import annotations

import asyncio
import json
import os
import re
import signal
from asyncio.subprocess import STDOUT, Process
from collections.abc import Coroutine
from contextlib import suppress
from typing import Any, Protocol

from .. import wire
from ..drivers.base import Processes
from .judge import Start
from .proxy import TOKEN, Proxy
from .reviewer import Reviewer
from .script import Write
from .story import Event, Moment, Review, Trouble

_LINK = re.compile(r"/#/intent/(int_[0-9a-f]+)")
_REFUSALS = ("rejected", "declined", "not_sent")
"""The errors with which a story's refusal reaches the script."""


class Stage(Protocol):
    """What the starts of one story share."""

    name: str
    processes: Processes
    reviewer: Reviewer

    def note(self, line: str) -> None: ...
    def spawn(self, work: Coroutine[Any, Any, object]) -> None: ...
    async def start_second(self) -> LiveStart: ...


class LiveStart:
    def __init__(self, stage: Stage, number: int, proxy: Proxy, trouble: Trouble | None) -> None:
        self.record = Start()
        self.output: list[str] = []
        self.receipts: dict[int, str | None] = {}
        """What the script was last told at each step. An error has no receipt."""
        self.sent: list[tuple[int, Write]] = []
        self.was_disturbed = False
        """Whether it met its trouble, or any error but the story's refusal."""
        self.is_script_running = False
        self._stage, self._number, self._proxy, self._trouble = stage, number, proxy, trouble
        self._process: Process | None = None
        self._orders: asyncio.StreamWriter | None = None
        self._pid = self._pause = 0
        self._is_request_open = False
        self._postponed: Write | None = None
        self._review = Review.AT_ONCE
        self._is_in_outage = False
        self._changed = asyncio.Event()

    async def run(self, command: list[str]) -> None:
        """Returns when `qgate proxy run` has ended, which its script may outlive."""
        processes = self._stage.processes
        port = await processes.listening(f"start {self._number}", lambda: wire.listen(self._serve))
        env = TOKEN | {"STORY_PORT": str(port)}
        self._process = process = await processes.start(command, env, log=STDOUT)
        assert process.stdout
        async for data in process.stdout:
            self.output.append(line := data.decode().rstrip())
            self._note(f"prints: {line}")
            if not self.is_script_running:
                self._end_outage()
            if link := _LINK.search(line):
                self._stage.spawn(self._see_link(link[1]))
        self.record.exit_code = await process.wait()
        self._note(f"exits with {self.record.exit_code}")
        self._end_outage()
        self._announce()

    async def see_write(self) -> None:
        """The target has made a write, and answers when this returns."""
        if self._is_request_open and (trouble := self._take(Moment.AT_TARGET)):
            await self._cause(trouble.event)

    async def reach(self, requests: int) -> None:
        """Waits until the script is about to send this many requests, or the start has ended."""
        while len(self.sent) < requests and self.record.exit_code is None:
            await self._changed.wait()

    async def script_ended(self) -> None:
        while self.is_script_running:
            await self._changed.wait()

    async def _serve(self, messages: asyncio.StreamReader, orders: asyncio.StreamWriter) -> None:
        self._orders, self.record.has_run, self.is_script_running = orders, True, True
        try:
            async for line in messages:
                self._hear(json.loads(line))
                self._announce()
        finally:
            self.is_script_running = self._is_request_open = False
            self._announce()

    def _hear(self, message: dict[str, Any]) -> None:
        event, error = message["event"], message.get("error")
        self._is_request_open = False
        self._pid, self._pause = message.get("pid", self._pid), message.get("pause", self._pause)
        if event == "sends":
            self.sent.append((message["step"], Write(message["name"], message["amount"])))
            self._note(f"sends step {message['step']}, {self.sent[-1][1]}")
        elif event == "is told":
            self.receipts[message["step"]] = message.get("receipt")
            self._note(f"is told: {error or message['receipt']}")
            self.was_disturbed |= error not in (None, *_REFUSALS)
            # The gate is back in time for any clean-up.
            self._end_outage()
        elif error:
            self._note(f"{event}: {error}")
        if "pause" in message:
            moment = {"sends": Moment.BEFORE, "ends": Moment.END}.get(event)
            self._stage.spawn(self._go_on(moment, self._pause))

    async def _go_on(self, moment: Moment | None, pause: int) -> None:
        if moment and (trouble := self._take(moment)):
            await self._cause(trouble.event)
        if pause != self._pause:
            return
        self._is_request_open = moment is Moment.BEFORE
        self._order("go")
        if self._is_request_open and self.sent[-1][1] == self._postponed:
            if self._review is Review.AT_REPEAT or self.record.exit_code is not None:
                await self._stage.reviewer.catch_up()
            else:
                self._order("time out")

    async def _see_link(self, intent: str) -> None:
        reviewer = self._stage.reviewer
        if not (write := await reviewer.notice(intent)):
            return
        if trouble := self._take(Moment.HELD):
            if trouble.event is Event.EXPIRY:
                return reviewer.ignore(intent)
            self._postponed, self._review = write, trouble.review
            reviewer.postpone(intent, is_due_after_start=trouble.review is not Review.AT_REPEAT)
            if trouble.review is not Review.AT_ONCE:
                return await self._cause(trouble.event)
            self._postponed = None
            self._stage.spawn(self._cause(trouble.event))
        await reviewer.decide(intent)

    def _take(self, moment: Moment) -> Trouble | None:
        trouble = self._trouble
        if not trouble or trouble.moment is not moment or not self.is_script_running:
            return None
        if trouble.step and not (self.sent and self.sent[-1][0] >= trouble.step):
            return None
        self._trouble, self.was_disturbed = None, True
        self._stage.note(f"** {trouble.event.value} in start {self._number}")
        return trouble

    async def _cause(self, event: Event) -> None:
        """Returns when the script or the target may go on."""
        assert self._process
        processes, run = self._stage.processes, self._process.pid
        signals = {
            Event.SIGNAL_SCRIPT: (self._pid, signal.SIGTERM),
            Event.SIGNAL_RUN: (run, signal.SIGTERM),
            Event.SIGNAL_GROUP: (-run, signal.SIGINT),
            Event.KILL_SCRIPT: (self._pid, signal.SIGKILL),
            Event.KILL_RUN: (run, signal.SIGKILL),
            Event.KILL_GROUP: (-run, signal.SIGKILL),
        }
        if event in signals:
            with suppress(ProcessLookupError):
                os.kill(*signals[event])
            await self._changed.wait()
        elif event is Event.TIME_OUT and self._is_request_open:
            self._order("time out")
            await self._changed.wait()
        elif event is Event.OUTAGE:
            self._is_in_outage = True
            processes.world.relay.go_down()
        elif event is Event.GATE_ANSWER_LOST:
            processes.world.relay.losing.add(self._stage.name)
        elif event is Event.TARGET_ANSWER_LOST:
            raise ConnectionError(event.value)
        elif event is Event.STOP_PROXY:
            # It waits for the answers of the target.
            self._stage.spawn(self._proxy.end(signal.SIGTERM))
        elif event is Event.KILL_PROXY:
            await self._proxy.end(signal.SIGKILL)
            await processes.world.staff.end_leases(processes.agent)
        elif event is Event.SECOND_START:
            second = await self._stage.start_second()
            await second.reach(1)

    def _end_outage(self) -> None:
        if self._is_in_outage:
            self._is_in_outage = self._stage.processes.world.relay.is_down = False
            self._stage.note("** the gate is reachable again")

    def _order(self, order: str) -> None:
        if self._orders and not self._orders.is_closing():
            self._orders.write(f"{order} {self._pause}\n".encode())

    def _announce(self) -> None:
        self._changed.set()
        self._changed = asyncio.Event()

    def _note(self, text: str) -> None:
        self._stage.note(f"start {self._number} {text}")
