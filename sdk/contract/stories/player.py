"""Plays the steps of one story through a driver, and collects its history."""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from dataclasses import replace
from typing import Any

from .drivers.base import Driver, Request
from .history import Answer, Attempt, Told
from .story import (
    Call,
    Decide,
    Decision,
    Destination,
    Event,
    Follow,
    Send,
    Start,
    Step,
    Story,
    Trouble,
    Undo,
)
from .target import Account

_REVISION = 100
"""What a reviewer adds to an amount."""
_OVERLAP_SECONDS = 3
"""A client may wait for an equal call without asking the gate. The story then goes on after this
time, which can change how far calls overlap, but never makes a right history wrong."""


class Player:
    def __init__(self, story: Story, driver: Driver) -> None:
        self.story = story
        self._driver, self._world = driver, driver.world
        self._account = self._world.target.accounts[story.name] = Account()
        self.history = self._account.history
        self._running: list[asyncio.Task[None]] = []
        """The blocked attempt, and those that overlap it."""
        self._starts = 0

    async def play(self, act: int) -> None:
        for step in self.story.acts[act]:
            await self._take(step)
        if self.story.has_destination:
            # Its callers come back only if they were told to.
            return
        is_last = act == self.story.last_act
        if self.story.abilities.runs_on_approval:
            # Approved calls wait behind held ones, and must not be half done at a restart.
            for call in self._calls() if is_last else ():
                await self._decide(Decide(call, Decision.CANCEL))
            await self._complete_approved()
        elif is_last and not self.story.abilities.resumes:
            await self._complete_approved()

    async def abandon(self) -> None:
        """Ends the attempts whose client was killed."""
        for task in self._running:
            task.cancel()
        await asyncio.gather(*self._running, return_exceptions=True)
        self._running.clear()
        self._account.release()

    async def _take(self, step: Step) -> None:
        if isinstance(step, Send):
            await self._send(step)
        elif isinstance(step, Start):
            await self._start(step)
        elif isinstance(step, Decide):
            await self._decide(step)
        elif isinstance(step, Undo):
            await self._undo(step.call)
        elif isinstance(step, Follow):
            await self._follow(step.call)
        elif step is Event.CANCEL and self._running:
            task = self._running.pop(0)
            task.cancel()
            await asyncio.wait([task])
        elif step is Event.RELEASE:
            self._account.release()
            await asyncio.gather(*self._running)
            self._running.clear()

    async def _start(self, step: Start) -> None:
        self.history.note("the script is resumed" if self._starts else "the script starts")
        self._starts += 1
        for send in step.sends:
            await self._send(send)
            if self.history.attempts[-1].told.answer is not Answer.SUCCESS:
                break

    async def _send(self, step: Send) -> None:
        """Returns when the call has ended, is blocked, or may be waiting for a blocked one."""
        name, relay, account = self.story.name, self._world.relay, self._account
        if step.trouble is Trouble.GATE_ANSWER_LOST:
            relay.losing.add(name)
        else:
            account.trouble = step.trouble
        task = asyncio.create_task(self._attempt(step.call))
        self._running.append(task)
        submitted = relay.submitted[name] = asyncio.Event()
        if account.is_blocked.is_set():
            # If this retry came after the gate's write, it would rightly be a second write.
            must_overlap = step.call.destination and step.call.key is None
            await _first_of(task, submitted.wait(), None if must_overlap else _OVERLAP_SECONDS)
        else:
            await _first_of(task, account.is_blocked.wait())
            if step.call.destination:
                # The preview stays blocked until the gate has answered without it.
                await _first_of(task, submitted.wait())
        relay.losing.discard(name)
        account.trouble = None
        if task.done():
            self._running.remove(task)
            task.result()

    async def _attempt(self, call: Call) -> None:
        request = Request(self.story, call, self._held_intent(call), self._starts)
        attempt, told = self.history.begin(call), Told(Answer.NOTHING)
        try:
            told = await self._driver.call(request)
        finally:
            self.history.end(attempt, told)

    async def _decide(self, step: Decide) -> None:
        intent = self._held_intent(step.call)
        if intent is None or any(review.intent == intent for review in self.history.reviews):
            return
        staff, amount = self._world.staff, step.call.amount
        # A reviewer goes by what the gate shows, whatever the caller was told.
        if step.call.destination and (await staff.wait(intent))["phase"] != "held":
            return
        # The review is noted first, because the write may come before the gate's answer.
        if step.decision is Decision.APPROVE:
            self.history.review(intent, amount)
            await staff.approve(intent)
        elif step.decision is Decision.REVISE:
            self.history.review(intent, amount + _REVISION)
            revised = replace(step.call, amount=amount + _REVISION)
            await staff.approve(intent, Request(self.story, revised, intent, self._starts).payload)
        else:
            self.history.review(intent, None)
            await staff.refuse(intent, step.decision.value)

    async def _follow(self, call: Call) -> None:
        phase = await self._wait_for_gate(call)
        if self._last_told(call).asks_for_repeat and phase in ("allowed", "succeeded"):
            await self._send(Send(call))
            await self._wait_for_gate(call)

    async def _wait_for_gate(self, call: Call) -> str | None:
        """Returns the phase of the call's intent, once it has ended or needs somebody to act."""
        told = self._last_told(call)
        if told.intent is None:
            return None
        needs_caller = told.asks_for_repeat and call.destination is Destination.ON_REQUEST
        phases = ("claimed",) if needs_caller else ("allowed", "claimed")
        return str((await self._world.staff.wait(told.intent, *phases))["phase"])

    async def _undo(self, call: Call) -> None:
        told = self._last_told(call)
        for write in self.history.writes:
            if write.receipt == told.receipt and told.intent and write.undone_at == float("inf"):
                await self._world.staff.roll_back(self._driver.agent, told.intent)
                self.history.undo(write)

    async def _complete_approved(self) -> None:
        """Lets each caller come back who is still waiting for an intent that was approved."""
        approved = {one.intent for one in self.history.reviews if one.approved_amount is not None}
        for call in self._calls():
            if self._held_intent(call) in approved:
                await self._send(Send(call))

    def _held_intent(self, call: Call) -> str | None:
        told = self._last_told(call)
        return told.intent if told.answer is Answer.HELD else None

    def _last_told(self, call: Call) -> Told:
        answered: list[Attempt] = [
            one
            for one in self.history.attempts
            if one.call == call and one.told.answer is not Answer.NOTHING
        ]
        return answered[-1].told if answered else Told(Answer.NOTHING)

    def _calls(self) -> list[Call]:
        return list(dict.fromkeys(attempt.call for attempt in self.history.attempts))


async def _first_of(
    task: asyncio.Task[None], other: Coroutine[Any, Any, object], seconds: float | None = None
) -> None:
    waiting = asyncio.create_task(other)
    try:
        await asyncio.wait([task, waiting], timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
    finally:
        waiting.cancel()
