"""The official MCP client, configured as the guide says.

agent.py KEY ORDER asks for a refund, in a process that a test can kill.
"""

import json
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from typing import Any

import httpx2
from anyio.from_thread import BlockingPortal, start_blocking_portal
from guide import block
from mcp import Client
from mcp.client.streamable_http import streamable_http_client
from mcp_types import TextContent
from processes import DEADLINE


@dataclass
class Answer:
    text: str
    is_error: bool
    structured: Any
    intent: dict[str, Any]


class Agent:
    def __init__(self, portal: BlockingPortal, client: Client) -> None:
        self.portal, self.client = portal, client

    def tools(self) -> list[str]:
        return [tool.name for tool in self.portal.call(self.client.list_tools).tools]

    def refund(self, order: str, amount: int = 50, **options: Any) -> Answer:
        return self.call("shop-refund", {"order": order, "amount": amount}, **options)

    def call(self, tool: str, arguments: dict[str, Any], **options: Any) -> Answer:
        result = self.portal.call(partial(self.client.call_tool, tool, arguments, **options))
        text = " ".join(part.text for part in result.content if isinstance(part, TextContent))
        intent = (result.meta or {}).get("quorum-gate/intent", {})
        return Answer(text, result.is_error, result.structured_content, intent)


@contextmanager
def connect(key: str) -> Iterator[Agent]:
    server = json.loads(block("mcpServers").replace("sk-…", key))["mcpServers"]["gateway"]
    http = httpx2.AsyncClient(headers=server["headers"], timeout=DEADLINE)
    transport = streamable_http_client(server["url"], http_client=http)
    client = Client(transport, read_timeout_seconds=DEADLINE)
    with start_blocking_portal() as portal, portal.wrap_async_context_manager(client):
        yield Agent(portal, client)


if __name__ == "__main__":
    with connect(sys.argv[1]) as agent:
        agent.refund(sys.argv[2])
