"""The entrances at which the agent's own program submits, claims, writes and reports.

The program is the one that the HTTP guide describes. A place is a resource.
"""

from __future__ import annotations

import itertools
import json
import uuid
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import ClassVar

import grpc

from .. import wire
from ..history import Answer, Told
from ..staff import Agent, Document, wait_while
from ..story import Abilities, IfEqual
from . import protobuf
from .base import Driver, Request, World

_IF_EQUAL = (IfEqual.IGNORE, IfEqual.IGNORE, IfEqual.JOIN)
_PHASES = {"held": Answer.HELD, "claimed": Answer.UNKNOWN, "in_doubt": Answer.UNKNOWN}
_EXIT_HELD = 10


class Http(Driver):
    variants: ClassVar[tuple[Abilities, ...]] = (
        Abilities(if_equal=_IF_EQUAL, has_keys=True, has_undo=True),
    )

    def __init__(self, world: World, agent: Agent) -> None:
        super().__init__(world, agent)
        self._receipts: dict[str, str] = {}
        """By intent, as the program's own database would have them."""

    async def call(self, request: Request) -> Told:
        call = request.call
        answer: Document
        # A second submit would be a new write, also if it joins and the gate has written already.
        may_submit_again = call.key or (call.if_equal is IfEqual.JOIN and not call.destination)
        if request.held_intent and not may_submit_again:
            answer = await self.read(request.held_intent) | {"intent_id": request.held_intent}
        else:
            resource = f"{request.story.name}.{request.tool or call.place}"
            body = {"resource": resource, "trigger": "write"}
            joins = call.if_equal is IfEqual.JOIN
            answer = await self.submit(request, {**body, "payload": request.payload, "join": joins})
            if self.world.relay.loses_answer(request.story.name):
                return Told(Answer.NOTHING)
        intent = answer.get("intent_id") or answer.get("intentId")
        if intent is None:
            return Told(Answer.REFUSED, detail=json.dumps(answer))
        if answer.get("undone_by"):
            return Told(Answer.UNDONE, intent)
        if call.destination:
            return await self._await_gate(request, intent, answer.get("exit_code"))
        # A replay has the phase of the first answer, but a refused claim has the current one.
        order = await self.execute(intent)
        if "execution_token" in order:
            return await self._carry_out(request, intent, order)
        if order.get("phase") == "succeeded":
            return Told(Answer.SUCCESS, intent, self._receipts.get(intent), is_earlier=True)
        if order.get("phase") in _PHASES:
            return Told(_PHASES[order["phase"]], intent)
        return Told(Answer.REFUSED, intent, detail=json.dumps(order))

    async def submit(self, request: Request, body: Document) -> Document:
        key = {"Idempotency-Key": request.key} if request.key else {}
        return await self.post("/v1/intents", body, key)

    async def read(self, intent: str) -> Document:
        line, key = f"GET /v1/intents/{intent}", wire.bearer(self.agent.key)
        return dict((await wire.request(self.world.gate_port, line, b"", key)).json())

    async def execute(self, intent: str) -> Document:
        return await self.post(f"/v1/intents/{intent}/execute", {}, {})

    async def post(self, path: str, body: object, headers: Mapping[str, str]) -> Document:
        headers = {**wire.bearer(self.agent.key), **headers}
        return dict((await wire.post(self.world.gate_port, path, body, headers)).json())

    async def _await_gate(self, request: Request, intent: str, exit_code: int | None) -> Told:
        """Waits for the preview and the write. A script believes an exit code that says "held"."""
        state = await wait_while(lambda: self.read(intent))
        is_held = state["phase"] == "held" if exit_code is None else exit_code == _EXIT_HELD
        if is_held:
            # Unless the gate says that it will write, the program comes back to call `execute`.
            return Told(Answer.HELD, intent, asks_for_repeat=not state.get("runs_on_approval"))
        order = await self.execute(intent) if state["phase"] == "allowed" else {}
        if order.get("run_by") == "caller":
            return await self._carry_out(request, intent, order)
        phase = (await wait_while(lambda: self.read(intent), "allowed", "claimed"))["phase"]
        if phase == "succeeded":
            return Told(Answer.SUCCESS, intent)
        is_open = phase in ("allowed", *_PHASES)
        return Told(Answer.UNKNOWN if is_open else Answer.REFUSED, intent, detail=phase)

    async def _carry_out(self, request: Request, intent: str, order: Document) -> Told:
        place = request.call.place if request.tool else order["resource"].rpartition(".")[2]
        try:
            receipt = await self.world.target.write(place, order["payload"])
        except ConnectionError:
            told = Told(Answer.UNKNOWN, intent)
            report: Document = {"status": "in_doubt"}
        else:
            self._receipts[intent] = receipt
            told = Told(Answer.SUCCESS, intent, receipt)
            undo = {"function": "write", "before": None, "after": receipt}
            report = {"status": "succeeded", "undo": undo}
        path = f"/v1/executions/{order['execution_id']}/report"
        await self.post(path, report, wire.bearer(order["execution_token"]))
        return told


class Batch(Http):
    async def submit(self, request: Request, body: Document) -> Document:
        line = body | ({"request_key": request.key} if request.key else {})
        return await self.post("/v1/intents/batch", line, {"Content-Type": "application/x-ndjson"})


class Grpc(Http):
    """It reports over HTTP, because a report over gRPC cannot make a write undoable."""

    async def submit(self, request: Request, body: Document) -> Document:
        payload = json.dumps(body["payload"])
        fields = {1: body["resource"], 3: body["trigger"], 5: payload, 15: body["join"]}
        key = [("idempotency-key", request.key)] if request.key else []
        return await self._ask("Submit", fields, key, documents=[12])

    async def read(self, intent: str) -> Document:
        return await self._ask("Get", {1: intent}, [], documents=[12])

    async def execute(self, intent: str) -> Document:
        return await self._ask("Execute", {1: intent}, [], documents=[7, 8])

    async def _ask(
        self,
        method: str,
        fields: Mapping[int, str | bool],
        metadata: list[tuple[str, str]],
        documents: list[int],
    ) -> Document:
        """`documents` has the number of the answer's field `document`, and then of `payload`."""
        address = f"{wire.HOST}:{self.world.gate_port + 1}"
        metadata = [*metadata, ("authorization", f"Bearer {self.agent.key}")]
        async with grpc.aio.insecure_channel(address, [("grpc.enable_http_proxy", 0)]) as channel:
            try:
                ask = channel.unary_unary(f"/gate.v1.Intents/{method}")
                answer = protobuf.decode(await ask(protobuf.encode(fields), metadata=metadata))
            except grpc.aio.AioRpcError as error:
                return dict(json.loads(error.trailing_metadata()["gate-problem-bin"]))
        document, *payload = (json.loads(answer[number]) for number in documents)
        return dict(document, payload=payload[0]) if payload else dict(document)


class CommandLine(Http):
    """Only the submit is a command, because starting one costs as much as the rest of a call."""

    variants = tuple(
        Abilities(variant, _IF_EQUAL, has_keys=True, has_undo=True) for variant in ("one", "batch")
    )

    def __init__(self, world: World, agent: Agent) -> None:
        super().__init__(world, agent)
        self._submits: dict[str, Iterator[int]] = defaultdict(itertools.count)

    async def submit(self, request: Request, body: Document) -> Document:
        command = [self.world.qgate, "intent", "submit", "--json"]
        # A batch needs a key, so a call without one is a new job each time.
        key = request.key or (uuid.uuid4().hex if request.variant == "batch" else None)
        command += ["--idempotency-key", key] if key else []
        command += ["--exit-decision"] if request.tool else []
        lines = [body]
        if request.variant == "batch":
            # Every other file begins with a further line, as if the job's input had changed.
            other = {**body, "resource": "unrelated", "payload": {"amount": 0}}
            lines = [other, body] if next(self._submits[request.story.name]) % 2 else lines
            command.append("--batch")
        process = await self.start([*command, "-"])
        output, errors = await process.communicate("\n".join(map(json.dumps, lines)).encode())
        answer = output or errors
        document = json.loads(answer.splitlines()[-1] if "--batch" in command else answer)
        return dict(document, exit_code=process.returncode)
