"""An MCP server built with the official SDK, which adds a line to a file for each refund.

shop_server.py FILE PORT. It answers a refund only while nobody else has locked the file.
"""

import fcntl
import sys
from pathlib import Path

from anyio import to_thread
from mcp.server.mcpserver import Context, MCPServer

REFUNDS = Path(sys.argv[1])
server = MCPServer("shop")


@server.tool()
def list_refunds() -> list[str]:
    return REFUNDS.read_text().splitlines()


@server.tool()
async def refund(order: str, amount: int, context: Context) -> dict[str, int]:
    await context.report_progress(1, 2)
    await to_thread.run_sync(record, f"{order} {amount}")
    return {"refunded": amount}


def record(line: str) -> None:
    with REFUNDS.open("a") as file:
        print(line, file=file, flush=True)
        fcntl.flock(file, fcntl.LOCK_SH)


server.run("streamable-http", port=int(sys.argv[2]))
