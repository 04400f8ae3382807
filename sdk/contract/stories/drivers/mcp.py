"""`qgate mcp`, with a client in front of it and the target's MCP server behind it."""

from __future__ import annotations

import asyncio
import json
from abc import abstractmethod
from typing import Any, ClassVar

from .. import wire
from ..history import Answer, Told
from ..story import Abilities, Destination, Trouble
from .base import Driver, Lines, Request, intent_in, receipt_in, told_in, tool_of

Json = dict[str, Any]

_ON_REPEAT = Abilities("repeat", joins_retries=True)
_ON_APPROVAL = Abilities(
    "approval",
    troubles=(Trouble.GATE_ANSWER_LOST, Trouble.TARGET_ANSWER_LOST),
    joins_retries=True,
    runs_on_approval=True,
)
_PHASES = {
    "held": Answer.HELD,
    "allowed": Answer.HELD,
    "claimed": Answer.UNKNOWN,
    "in_doubt": Answer.UNKNOWN,
}
_TOOLS = [
    {"name": name, "inputSchema": {"type": "object"}}
    for name in ("write", *map(tool_of, Destination))
]


class Mcp(Driver):
    revision: ClassVar[str]
    # A story of the second kind needs proxies of its own, and so costs several times as much.
    variants = (*[_ON_REPEAT] * 7, _ON_APPROVAL)

    @abstractmethod
    async def call_tool(self, request: Request, params: Json) -> Json: ...

    async def call(self, request: Request) -> Told:
        params = {"name": request.tool or "write", "arguments": request.payload}
        if request.held_intent and request.story.abilities.runs_on_approval and not request.tool:
            params = {"name": "gate_result", "arguments": {"intent_id": request.held_intent}}
        response = await self.call_tool(request, params)
        if "error" in response:
            return Told(Answer.REFUSED, detail=json.dumps(response["error"]))
        result = response["result"]
        text = " ".join(block["text"] for block in result["content"])
        named = result.get("_meta", {}).get("quorum-gate/intent", {})
        intent = named.get("id") or intent_in(text)
        if not result.get("isError"):
            return Told(Answer.SUCCESS, intent, receipt_in(text), named.get("replayed", False))
        phase = named.get("phase") or ("in_doubt" if "in doubt" in text else "")
        if request.tool:
            answer = Answer.UNKNOWN if phase == "allowed" else _PHASES.get(phase, Answer.REFUSED)
            return told_in(text, answer, intent)
        detail = "" if phase == "held" else text
        return Told(_PHASES.get(phase, Answer.REFUSED), intent, detail=detail)

    async def serve(self, message: Json, place: str) -> Json:
        """The server's response to a request."""
        result: Json = {"resultType": "complete", "tools": _TOOLS}
        if message["method"] == "initialize":
            info = {"name": "shop", "version": "1"}
            result = {"protocolVersion": self.revision, "capabilities": {"tools": {}}}
            result["serverInfo"] = info
        elif message["method"] == "tools/call":
            receipt = await self.world.target.write(place, message["params"]["arguments"])
            result = {"resultType": "complete", "content": [{"type": "text", "text": receipt}]}
        return _message(id=message.get("id"), result=result)


class McpOverStdio(Mcp):
    """Each client starts its own proxy and server. A place is the root that the client offers."""

    revision = "2025-11-25"

    async def call_tool(self, request: Request, params: Json) -> Json:
        name = (request.call.client, request.call.place)
        proxy = await self.once(name, lambda: self._connect(request))
        number, answered = proxy.ask(_message(method="tools/call", params=params))
        try:
            return dict(await answered)
        except asyncio.CancelledError:
            proxy.send(_message(method="notifications/cancelled", params={"requestId": number}))
            raise

    async def _connect(self, request: Request) -> Lines:
        port = await self.listening("shop", lambda: wire.listen(self._serve_session))
        # The server's process only connects its standard input and output to this one.
        pipe = f"exec 2>&- 3<>/dev/tcp/{wire.HOST}/{port}; cat <&3 & exec cat >&3"
        command = [self.world.qgate, "mcp", "--name", "shop", "--run-on", request.variant]
        process = await self.start([*command, "--", "bash", "-c", pipe])
        roots = {"roots": [{"uri": f"file:///{request.call.place}"}]}
        proxy = Lines(self, process, lambda asked: _message(id=asked["id"], result=roots))
        info = {"name": request.call.client, "version": "1"}
        hello = {
            "protocolVersion": self.revision,
            "capabilities": {"roots": {}},
            "clientInfo": info,
        }
        await proxy.ask(_message(method="initialize", params=hello))[1]
        proxy.send(_message(method="notifications/initialized"))
        return proxy

    async def _serve_session(self, lines: asyncio.StreamReader, out: asyncio.StreamWriter) -> None:
        root: asyncio.Future[str] = asyncio.get_running_loop().create_future()

        def send(message: Json) -> None:
            out.write(json.dumps(message).encode() + b"\n")

        async def respond(message: Json) -> None:
            place = await asyncio.shield(root) if message["method"] == "tools/call" else ""
            try:
                send(await self.serve(message, place))
            except ConnectionError:
                # Other stories need this connection, so the answer is garbled instead.
                send(_message(id=message["id"], result="garbled"))

        async for line in lines:
            message = json.loads(line)
            if message.get("method") == "notifications/initialized":
                send(_message(id="roots", method="roots/list"))
            elif "method" not in message:
                root.set_result(message["result"]["roots"][0]["uri"].removeprefix("file:///"))
            elif "id" in message:
                self.spawn(respond(message))


class McpOverHttp(Mcp):
    """The clients share their proxies, without sessions. Each place has a server."""

    revision = "2026-07-28"

    async def call_tool(self, request: Request, params: Json) -> Json:
        port = await self.once(request.call.place, lambda: self._start(request))
        client = f"{request.story.name}-{request.call.client}"
        meta = {
            "io.modelcontextprotocol/protocolVersion": self.revision,
            "io.modelcontextprotocol/clientCapabilities": {},
            "io.modelcontextprotocol/clientInfo": {"name": client, "version": "1"},
        }
        headers = {
            "Accept": "application/json, text/event-stream",
            "MCP-Protocol-Version": self.revision,
            "Mcp-Method": "tools/call",
            "Mcp-Name": params["name"],
        }
        message = _message(id=1, method="tools/call", params={**params, "_meta": meta})
        body = (await wire.post(port, "/mcp", message, headers)).body
        events = [line[5:] for line in body.splitlines() if line.startswith(b"data:")]
        return dict(json.loads(events[-1] if events else body))

    async def _start(self, request: Request) -> int:
        async def answer(asked: wire.Message) -> Json:
            return await self.serve(asked.json(), request.call.place)

        port = await self.listening(request.call.place, lambda: wire.serve_json(answer))
        url = f"http://{wire.HOST}:{port}/mcp"
        options = ["--run-on", request.variant, "--listen", f"{wire.HOST}:0", "--upstream", url]
        return await self.start_server("mcp", "--name", "shop", *options)


def _message(**members: object) -> Json:
    return {"jsonrpc": "2.0", **members}
