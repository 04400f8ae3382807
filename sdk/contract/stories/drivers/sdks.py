"""Both SDKs. Each client is a process from ../clients, and a place is a `scope`."""

from __future__ import annotations

import asyncio
import os
import sys
from abc import abstractmethod
from asyncio.subprocess import Process
from pathlib import Path

from ..history import Answer, Told
from ..story import Abilities, IfEqual
from .base import Driver, Lines, Request, told_in

_CLIENTS = Path(__file__).parent.parent / "clients"
_ERRORS = {"Held": Answer.HELD, "InDoubt": Answer.UNKNOWN, "Undone": Answer.UNDONE}
_IF_EQUAL = (IfEqual.WAIT, IfEqual.WAIT, IfEqual.JOIN)


class Sdk(Driver):
    @abstractmethod
    async def start_client(self) -> Process: ...

    async def call(self, request: Request) -> Told:
        async def connect() -> Lines:
            return Lines(self, await self.start_client())

        client = await self.once(request.call.client, connect)
        command = {
            "variant": request.variant,
            "target_port": self.world.target_port,
            "resource": f"shop.{request.tool}" if request.tool else request.story.name,
            "payload": request.payload,
            "place": request.call.place,
            "key": request.key,
            "join": request.call.if_equal is IfEqual.JOIN,
        }
        number, answered = client.ask(command)
        try:
            told = await asyncio.shield(answered)
        except asyncio.CancelledError:
            client.send({"cancel": number})
            await asyncio.wait([answered])
            raise
        if "error" in told:
            answer = _ERRORS.get(told["error"], Answer.REFUSED)
            if request.tool:
                return told_in(f"{told['message']} {told['for_model']}", answer, told.get("intent"))
            detail = "" if answer is Answer.HELD else f"{told['error']}: {told['message']}"
            return Told(answer, told.get("intent"), detail=detail)
        receipt = None if request.tool else told["receipt"]
        return Told(Answer.SUCCESS, told["intent"], receipt, told["is_replay"])


class Python(Sdk):
    variants = tuple(
        Abilities(variant, _IF_EQUAL, has_keys=True, has_undo=True) for variant in ("sync", "async")
    )

    async def start_client(self) -> Process:
        # Without site-packages, the SDK does not load OpenTelemetry.
        return await self.start([sys.executable, "-S", str(_CLIENTS / "client.py")])


class TypeScript(Sdk):
    variants = (Abilities(if_equal=_IF_EQUAL, has_keys=True, has_undo=True),)

    async def start_client(self) -> Process:
        sdk = os.environ["QGATE_TYPESCRIPT_SDK"]
        return await self.start(["node", str(_CLIENTS / "client.mjs"), sdk])
