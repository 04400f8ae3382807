"""Forks conformance.py for each relay.py, so that a session does not wait for the SDK's imports.

They take seconds on a loaded host, and clients give `initialize` as little as five.

fork.py DIRECTORY
"""

import gc
import os
import signal
import socket
import sys

import anyio
from conformance import server
from mcp import Client


async def warm_up() -> None:
    """Loads what the SDK imports only when it is first used."""
    for mode in ("legacy", "auto"):
        async with Client(server, mode=mode) as client:
            await client.list_tools()


def serve(connection: socket.socket) -> None:
    _, streams, _, _ = socket.recv_fds(connection, 1, 3)
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)
    server.run()


def main() -> None:
    anyio.run(warm_up)
    gc.freeze()
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    listener = socket.socket(socket.AF_UNIX)
    # The path is relative, because that of a socket has at most 104 bytes.
    os.chdir(sys.argv[1])
    listener.bind("fork.socket")
    listener.listen()
    print("listening on fork.socket", flush=True)
    while True:
        connection, _ = listener.accept()
        with connection:
            if os.fork() == 0:
                try:
                    serve(connection)
                finally:
                    os._exit(0)


if __name__ == "__main__":
    main()
