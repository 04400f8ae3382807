"""Plays one story: a scheduler repeats a command line, and an operator follows its advice."""

from __future__ import annotations

import asyncio
import json
import re
import shlex
import sys
from collections.abc import Coroutine
from dataclasses import replace
from pathlib import Path
from typing import Any

from .. import wire
from ..drivers.base import Processes, World
from ..history import History
from ..relay import Relay
from ..staff import Agent, Document
from .judge import Evidence
from .proxy import Proxy
from .reviewer import Reviewer
from .script import takes_back
from .shop import Shop
from .start import LiveStart
from .story import Event, Job, Keys, Trouble

MODES = {"job": "--job", "job-by-run": "--run"}
"""The option of each start. Only `--job` must pass the stories."""

_ACCEPT = "--accept-earlier-writes"
_CLIENT = str(Path(__file__).parent.parent / "clients" / "job.py")
_INTENT = re.compile(r"int_[0-9a-f]+")
_STARTS_MAX = 12
_START_SECONDS_MAX = 120


class Player:
    def __init__(self, world: World, agent: Agent, name: str, job: Job, mode: str) -> None:
        self.name, self.evidence, self.history = name, Evidence(), History()
        self._job, self._option = job, MODES[mode]
        world = replace(world, directory=world.directory / name, relay=Relay(world.gate_port))
        self.processes = Processes(world, agent)
        self._shop = Shop(job, self.evidence, self.history, self._see_write)
        self.reviewer = Reviewer(self.processes, self._shop, self.evidence, self.history)
        self._proxies: list[Proxy] = []
        self._starts: list[LiveStart] = []
        self._tasks: set[asyncio.Task[Any]] = set()
        self._failure: asyncio.Future[None] = asyncio.Future()
        self._settings: Document = {"story": name, "keys": job.keys.name, "skipped": {}}
        self._run, self._accepts = name, False
        self._advised: list[str] | None = None
        self._seconds: list[asyncio.Task[None]] = []

    async def play(self) -> None:
        playing = asyncio.create_task(self._play())
        try:
            await asyncio.wait([playing, self._failure], return_when=asyncio.FIRST_COMPLETED)
            (playing if playing.done() else self._failure).result()
        finally:
            for task in (playing, *self._tasks, *self._seconds):
                task.cancel()
            await self.processes.kill()
            await self.processes.close()
            for proxy in self._proxies:
                proxy.close()

    def note(self, line: str) -> None:
        self.history.note(line)

    def spawn(self, work: Coroutine[Any, Any, object]) -> None:
        """If `work` fails, so does the story."""

        def ended(task: asyncio.Task[object]) -> None:
            self._tasks.discard(task)
            if not task.cancelled() and (error := task.exception()) and not self._failure.done():
                self._failure.set_exception(error)

        self._tasks.add(task := asyncio.create_task(work))
        task.add_done_callback(ended)

    async def start_second(self) -> LiveStart:
        await self._proxies[1].start()
        start, command = self._prepare(self._proxies[1], None)
        self._seconds.append(asyncio.create_task(self._execute(start, command)))
        return start

    async def _play(self) -> None:
        await self._set_up()
        troubles, own_failures = list(self._job.troubles), 0
        while not self._has_finished() and len(self._starts) < _STARTS_MAX and own_failures < 2:
            trouble = troubles[0] if troubles else None
            expires = trouble and trouble.event is Event.EXPIRY
            await self._proxies[0].start("2s" if expires else "1h")
            start, command = self._prepare(self._proxies[0], trouble)
            start.record.was_advised = self._accepts or command == self._advised
            await asyncio.wait_for(self._play_start(start, command), _START_SECONDS_MAX)
            if start.record.has_run:
                del troubles[:1]
                own_failures += not start.was_disturbed
            # Where the refusal lasts, each start takes the same path, so accepting does no harm.
            if self._job.detour() and takes_back(start.record.asks_to_accept or []):
                self.note("the operator does not accept these writes")
                self.evidence.was_given_up = True
                break
            await self._follow_advice(self._starts[-1])
        self.evidence.has_failed_by_itself = own_failures == 2
        # The script of a killed `run` may still be waiting for a review.
        await self.reviewer.catch_up()
        ends = asyncio.gather(*(start.script_ended() for start in self._starts))
        await asyncio.wait_for(ends, _START_SECONDS_MAX)
        if self._has_finished() and self._option == "--job":
            proxy = self._proxies[self._proxies[1].is_running]
            await proxy.start()
            self._accepts = False
            await asyncio.wait_for(
                self._play_start(*self._prepare(proxy, None)), _START_SECONDS_MAX
            )

    async def _set_up(self) -> None:
        processes, job = self.processes, self._job
        relay = await processes.listening(
            "relay", lambda: wire.listen(processes.world.relay.connected)
        )
        shop = await processes.listening("shop", lambda: wire.serve_json(self._shop.answer))
        processes.world = replace(processes.world, relay_port=relay)
        processes.world.directory.mkdir()
        (processes.world.directory / "script.py").write_text(job.source)
        self._settings["origin"] = f"http://{wire.HOST}:{shop}"
        write: Document = {"match": "POST /write", "resource": "shop.write"}
        # Without keys, only the route can say that equal writes are meant.
        if job.keys is Keys.NONE and '"fee-' in job.source:
            write["repeats"] = True
        service = {
            "origin": self._settings["origin"],
            "wait": "0s",
            "failed_when": {"ok": [False]},
            "routes": [write, {"match": "GET /read/*", "read": True}],
        }
        if job.honours_keys and self._option == "--job":
            service["honours_keys_for"] = "1h"
        self._proxies += [Proxy(processes, f"{name}.yaml", service) for name in ("first", "second")]

    def _prepare(self, proxy: Proxy, trouble: Trouble | None) -> tuple[LiveStart, list[str]]:
        start = LiveStart(self, len(self._starts) + 1, proxy, trouble)
        start.record.is_after_finish = self._has_finished()
        self._starts.append(start)
        self.evidence.starts.append(start.record)
        (self.processes.world.directory / "settings.json").write_text(json.dumps(self._settings))
        options = ["--config", proxy.file, self._option, self._run]
        options += [_ACCEPT] if self._accepts else []
        self.note(f"start {len(self._starts)}: qgate proxy run {' '.join(options)}")
        script = [sys.executable, "-I", "-S", _CLIENT, "script.py", "settings.json"]
        return start, ["proxy", "run", *options, "--", *script]

    async def _play_start(self, start: LiveStart, command: list[str]) -> None:
        await self._execute(start, command)
        await self.reviewer.catch_up(only_if_due=True)
        while self._seconds or self._tasks:
            await asyncio.gather(*self._seconds, *self._tasks)
            self._seconds = [task for task in self._seconds if not task.done()]

    async def _execute(self, start: LiveStart, command: list[str]) -> None:
        await start.run([self.processes.world.qgate, *command])
        start.record.writes_at_exit = len(self.evidence.writes)
        if not start.record.has_run and any(_ACCEPT in line for line in start.output):
            listed = [line.split()[0] for line in start.output if _INTENT.match(line.strip())]
            start.record.asks_to_accept = [await self.reviewer.look_up(one) for one in listed]

    async def _follow_advice(self, start: LiveStart) -> None:
        """The operator sees only the output of the last start."""
        self._advised, self._accepts = None, start.record.asks_to_accept is not None
        for line in start.output:
            intent = _INTENT.search(line)
            if intent and "in doubt" in line:
                await self.reviewer.resolve(intent[0])
            if intent and "skip the writes up to" in line:
                return await self._edit_script(start, intent[0])
            if command := re.search(r"to (?:go on|resume): qgate (.*)", line):
                self._advised = shlex.split(command[1])

    async def _edit_script(self, start: LiveStart, intent: str) -> None:
        write = await self.reviewer.look_up(intent)
        stop = next(step for step, sent in start.sent if sent == write and not start.receipts[step])
        before = {step: receipt for step, receipt in start.receipts.items() if step < stop}
        self._settings["skipped"] |= before | {stop: self._shop.receipts.get(write)}
        self._run, self.evidence.was_edited = f"{self._run}.rest", True
        self.note(f"the operator makes the script skip the steps up to {stop}")

    async def _see_write(self) -> None:
        for start in list(self._starts):
            await start.see_write()

    def _has_finished(self) -> bool:
        return any(start.exit_code == 0 for start in self.evidence.starts)
