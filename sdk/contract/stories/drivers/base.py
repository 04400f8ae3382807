"""What all drivers have in common: a request, and processes that start when they are needed."""

from __future__ import annotations

import asyncio
import json
import os
import re
import signal
from abc import ABC, abstractmethod
from asyncio.subprocess import PIPE, STDOUT, Process
from collections.abc import Awaitable, Callable, Coroutine, Hashable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, ClassVar, TypeVar

from ..history import Answer, Told
from ..relay import Relay
from ..staff import Agent, Staff
from ..story import Abilities, Call, Destination, Story
from ..target import Target
from ..wire import HOST, port_of

T = TypeVar("T")

_ASKS_FOR_REPEAT = re.compile(r"(?<!not )(?<!\ba )\brepeat\b|\bsame call\b", re.IGNORECASE)


@dataclass(frozen=True)
class World:
    """What all stories of a run share."""

    qgate: str
    directory: Path
    staff: Staff
    target: Target
    relay: Relay
    gate_port: int
    target_port: int
    relay_port: int


@dataclass(frozen=True)
class Request:
    story: Story
    call: Call
    held_intent: str | None
    """The intent for which this call was last told to wait."""
    starts: int
    """How often the story's script has started, if it has one."""

    @property
    def values(self) -> dict[str, Any]:
        return {"story": self.story.name, "amount": self.call.amount}

    @property
    def record(self) -> str:
        return f"{self.story.name}.{self.call.place}"

    @property
    def payload(self) -> dict[str, Any]:
        if self.call.destination:
            return {"records": [{"id": self.record, "set": self.values}]}
        return self.values

    @property
    def tool(self) -> str | None:
        """If the call has a destination, the last part of its resource."""
        return tool_of(self.call.destination) if self.call.destination else None

    @property
    def key(self) -> str | None:
        return self.call.key and f"{self.story.name}-{self.call.key}"

    @property
    def variant(self) -> str:
        return self.story.abilities.variant


class Processes:
    """The processes, tasks and servers that act as one agent."""

    def __init__(self, world: World, agent: Agent) -> None:
        self.world, self.agent = world, agent
        self._started: dict[Hashable, asyncio.Future[Any]] = {}
        self._processes: list[Process] = []
        self._tasks: set[asyncio.Task[Any]] = set()
        self._servers: dict[str, asyncio.Future[asyncio.Server]] = {}

    async def kill(self) -> None:
        """Kills all processes. The next call starts new ones, with the agent's current key."""
        for task in self._tasks:
            task.cancel()
        for process in self._processes:
            if process.returncode is None:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
            await process.wait()
        self._started.clear()
        self._processes.clear()

    async def close(self) -> None:
        for server in self._servers.values():
            (await server).close()

    async def listening(self, name: str, start: Callable[[], Awaitable[asyncio.Server]]) -> int:
        """The port of one of the driver's own servers, which outlast the kills."""
        if name not in self._servers:
            self._servers[name] = asyncio.ensure_future(start())
        return port_of(await asyncio.shield(self._servers[name]))

    async def once(self, name: Hashable, start: Callable[[], Awaitable[T]]) -> T:
        """The result of `start`, which all callers share until the next kill."""
        if name not in self._started:
            self._started[name] = asyncio.ensure_future(start())
        started: T = await asyncio.shield(self._started[name])
        return started

    def spawn(self, work: Coroutine[Any, Any, object]) -> None:
        """Runs `work` until the next kill."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def start(
        self, command: Sequence[str], env: Mapping[str, str] = {}, log: int = PIPE
    ) -> Process:
        """Starts a process that acts as the agent, and reaches the gate through the relay."""
        inherited = ("PATH", "LD_LIBRARY_PATH", "PYTHONPATH", "PYTHONPYCACHEPREFIX")
        env = {name: os.environ[name] for name in inherited if name in os.environ} | dict(env)
        env["HOME"] = str(self.world.directory)
        env["QGATE_ENDPOINT"] = f"http://{HOST}:{self.world.relay_port}"
        env["QGATE_API_KEY"] = self.agent.key
        process = await asyncio.create_subprocess_exec(
            *command,
            stdin=PIPE,
            stdout=PIPE,
            stderr=log,
            env=env,
            cwd=self.world.directory,
            start_new_session=True,
        )
        self._processes.append(process)
        return process

    async def start_server(self, *arguments: str, says: str = "listening on", **env: str) -> int:
        """Starts `qgate`, and returns the port in the first line of its log that `says` this."""
        process = await self.start([self.world.qgate, *arguments], env, log=STDOUT)
        return await self.port_in_log(process, says)

    async def port_in_log(self, process: Process, says: str) -> int:
        assert process.stdout
        log = ""
        while line := (await process.stdout.readline()).decode():
            if says in line and (address := re.search(rf"{HOST}:(\d+)", line)):
                self.spawn(process.stdout.read())
                return int(address[1])
            log += line
        raise RuntimeError(f"qgate did not start:\n{log}")


class Driver(Processes, ABC):
    variants: ClassVar[tuple[Abilities, ...]]
    """A story takes one of these at random."""

    @abstractmethod
    async def call(self, request: Request) -> Told:
        """If this is cancelled, it cancels the call as the entrance's clients do."""


class Lines:
    """Exchanges lines of JSON with a process. An answer has the `id` of its request."""

    def __init__(
        self, driver: Driver, process: Process, asked: Callable[[Any], object] | None = None
    ) -> None:
        """`asked` gives the answer to a request of the process, which has a `method`."""
        assert process.stdin and process.stdout and process.stderr
        self._input, self._asked = process.stdin, asked
        self._answers: list[asyncio.Future[Any]] = []
        driver.spawn(self._read(process.stdout, process.stderr))

    def send(self, message: object) -> None:
        if not self._input.is_closing():
            self._input.write(json.dumps(message).encode() + b"\n")

    def ask(self, message: dict[str, Any]) -> tuple[int, asyncio.Future[Any]]:
        number = len(self._answers)
        self._answers.append(asyncio.get_running_loop().create_future())
        self.send({**message, "id": number})
        return number, self._answers[number]

    async def _read(self, output: asyncio.StreamReader, errors: asyncio.StreamReader) -> None:
        log = asyncio.create_task(errors.read())
        try:
            async for line in output:
                message = json.loads(line)
                if "method" not in message:
                    if not (answer := self._answers[message["id"]]).done():
                        answer.set_result(message)
                elif "id" in message and self._asked:
                    self.send(self._asked(message))
            ended = RuntimeError(f"the process has ended:\n{(await log).decode()[-2000:]}")
            for answer in self._answers:
                if not answer.done():
                    answer.set_exception(ended)
        finally:
            log.cancel()
            for answer in self._answers:
                answer.cancel()


def tool_of(destination: Destination) -> str:
    """The destination serves every resource whose last part is this name."""
    return f"credit_{destination.value}"


def told_in(text: str, answer: Answer, intent: str | None) -> Told:
    """What a caller learns from the message about a call with a destination."""
    answer = Answer.UNKNOWN if "may still" in text else answer
    return Told(answer, intent, detail=text, asks_for_repeat=bool(_ASKS_FOR_REPEAT.search(text)))


def find(pattern: str, text: object) -> str | None:
    found = re.search(pattern, str(text))
    return found[0] if found else None


def receipt_in(text: object) -> str | None:
    return find(r"receipt-\d+", text)


def intent_in(text: object) -> str | None:
    return find(r"int_[0-9a-f]{16}", text)
