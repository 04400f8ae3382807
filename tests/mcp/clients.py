"""MCP clients that send exactly the bytes that a test gives them."""

from __future__ import annotations

import itertools
import json
import queue
import re
import threading
import time

from processes import DEADLINE, send

STATELESS = "2026-07-28"
TASKS = {"extensions": {"io.modelcontextprotocol/tasks": {}}}


def text_of(result):
    return "\n".join(block.get("text", "") for block in result["content"])


def intent_in(text):
    return re.search(r"int_[0-9a-f]{16}", str(text))[0]


class Client:
    """With a handshake, or stateless; `seen` has what came besides responses."""

    def __init__(self, stateless, capabilities=None, name="test", roots=None):
        self.stateless, self.roots = stateless, roots
        self.capabilities = (capabilities or {}) | ({"roots": {}} if roots else {})
        self.info = {"name": name, "version": "1"}
        self.ids = itertools.count(1)
        self.seen = []
        if stateless:
            self.request("server/discover")
        else:
            hello = {"capabilities": self.capabilities, "clientInfo": self.info}
            self.request("initialize", protocolVersion="2025-11-25", **hello)
            self.notify("notifications/initialized")

    def message(self, method, **params):
        if self.stateless:
            params["_meta"] = {
                "io.modelcontextprotocol/protocolVersion": STATELESS,
                "io.modelcontextprotocol/clientCapabilities": self.capabilities,
                "io.modelcontextprotocol/clientInfo": self.info,
                **params.get("_meta", {}),
            }
        return {"jsonrpc": "2.0", "id": next(self.ids), "method": method, "params": params}

    def request(self, method, **params):
        message = self.message(method, **params)
        response = self.response(self.post(message))
        assert response["id"] == message["id"]
        return response

    def notify(self, method, **params):
        self.post({"jsonrpc": "2.0", "method": method, "params": params})

    def call(self, tool, arguments=None, **params):
        response = self.request("tools/call", name=tool, arguments=arguments or {}, **params)
        assert "result" in response, response
        result = response["result"]
        asked = result.get("inputRequests", {})
        if self.roots and {question["method"] for question in asked.values()} == {"roots/list"}:
            answers = dict.fromkeys(asked, self.listed_roots())
            retry = {"inputResponses": answers, "requestState": result["requestState"]}
            return self.call(tool, arguments, **params | retry)
        return result

    def listed_roots(self) -> dict[str, object]:
        return {"roots": [{"uri": uri} for uri in self.roots]}

    def result(self, intent_id, wait=45):
        return self.call("gate_result", {"intent_id": intent_id, "wait_seconds": wait})

    def response(self, messages):
        for message in messages:
            if "method" not in message:
                return message
            self.seen.append(message)
            if message["method"] == "roots/list" and self.roots:
                self.post({"jsonrpc": "2.0", "id": message["id"], "result": self.listed_roots()})
        raise AssertionError("no response")


class StdioClient(Client):
    def __init__(self, process, stateless, capabilities=None, **identity):
        self.process = process
        self.lines = queue.Queue()
        threading.Thread(target=self._read, daemon=True).start()
        super().__init__(stateless, capabilities, **identity)

    def _read(self):
        for line in self.process.stdout:
            self.lines.put(line)
        self.lines.put(b"")

    def post(self, message):
        line = message if isinstance(message, bytes) else json.dumps(message).encode()
        self.process.stdin.write(line + b"\n")
        self.process.stdin.flush()
        return map(json.loads, iter(lambda: self.lines.get(timeout=DEADLINE), b""))


class HttpClient(Client):
    def __init__(self, process, stateless, capabilities=None, headers=None, **identity):
        self.process = process
        self.headers = {"Accept": "application/json, text/event-stream", **(headers or {})}
        super().__init__(stateless, capabilities, **identity)

    def post(self, message, headers=None):
        mirrored = {}
        if self.stateless and isinstance(message, dict):
            mirrored = {"MCP-Protocol-Version": STATELESS, "Mcp-Method": message["method"]}
            if name := message["params"].get("name") or message["params"].get("taskId"):
                mirrored["Mcp-Name"] = name
        response = send(self.process.url, message, self.headers | mirrored | (headers or {}))
        self.status, self.stream = response.status, response
        if session := response.getheader("Mcp-Session-Id"):
            self.headers["Mcp-Session-Id"] = session
        if response.getheader("Content-Type") == "text/event-stream":
            # Comments keep the socket's own time-out from ending a stream without a response.
            ends = time.monotonic() + DEADLINE
            lines = itertools.takewhile(lambda _: time.monotonic() < ends, response)
            data = (line[5:] for line in lines if line.startswith(b"data:"))
            return (json.loads(text) for text in data if text.strip())
        return iter([json.loads(body)] if (body := response.read()) else [])
