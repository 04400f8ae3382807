"""The network between an entrance and the gate, which can fail, or lose the answer to a submit.

It also tells a story when a call has reached the gate, so that calls overlap without a sleep.
"""

from __future__ import annotations

import asyncio
import re
from contextlib import closing, suppress

from .wire import HOST

_SUBMIT = re.compile(rb"POST /v1/intents(/batch)?[ ?]")
_STORY = re.compile(rb'"story": ?"(\w+)"')
_CHUNK_BYTES = 65536


class Relay:
    def __init__(self, gate_port: int) -> None:
        self.losing: set[str] = set()
        """The stories whose next submit gets no answer."""
        self.submitted: dict[str, asyncio.Event] = {}
        """By story, an event that is set when the gate has answered a submit."""
        self.is_down = False
        self._gate_port = gate_port
        self._clients: set[asyncio.StreamWriter] = set()

    def go_down(self) -> None:
        """Breaks every connection, and each new one while `is_down` is set."""
        self.is_down = True
        for client in self._clients:
            client.close()

    def loses_answer(self, story: str) -> bool:
        """Notes that the gate has answered a submit, and says whether that answer is lost."""
        if story in self.losing:
            self.losing.remove(story)
            return True
        if event := self.submitted.pop(story, None):
            event.set()
        return False

    async def connected(self, requests: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        if self.is_down:
            return
        answers, gate = await asyncio.open_connection(HOST, self._gate_port)
        unanswered = bytearray()

        async def forward_requests() -> None:
            with closing(gate), suppress(ConnectionError):
                while data := await requests.read(_CHUNK_BYTES):
                    unanswered.extend(data)
                    gate.write(data)

        forwarding = asyncio.create_task(forward_requests())
        self._clients.add(client)
        try:
            while not self.is_down and (data := await answers.read(_CHUNK_BYTES)):
                story = _STORY.search(unanswered) if _SUBMIT.match(unanswered) else None
                if story and self.loses_answer(story[1].decode()):
                    return
                unanswered.clear()
                client.write(data)
        finally:
            self._clients.remove(client)
            forwarding.cancel()
            gate.close()
