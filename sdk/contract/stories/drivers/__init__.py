"""One driver for each entrance. A driver makes a call, and says what its caller was told."""

from .base import Driver
from .hook import Hook
from .mcp import McpOverHttp, McpOverStdio
from .plain import Batch, CommandLine, Grpc, Http
from .proxy import HttpProxy
from .sdks import Python, TypeScript

ENTRANCES: dict[str, type[Driver]] = {
    "python": Python,
    "typescript": TypeScript,
    f"mcp-{McpOverStdio.revision}": McpOverStdio,
    f"mcp-{McpOverHttp.revision}": McpOverHttp,
    "hook": Hook,
    "proxy": HttpProxy,
    "http": Http,
    "batch": Batch,
    "grpc": Grpc,
    "cli": CommandLine,
}
