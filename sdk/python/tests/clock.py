"""A simulated clock for a client and its stand-ins, which talk over real sockets.

Invariant: time passes only during a call, while a stand-in keeps every open connection waiting and
the client has read all that was sent to it. So the speed of the machine cannot use up a timeout.
"""

import asyncio
import selectors
import threading
from collections import Counter
from contextlib import contextmanager
from types import SimpleNamespace

from quorum_gate import _audit_stream, _failover, _io, _transport


class Clock(asyncio.SelectorEventLoop):
    """An event loop for the SDK that skips to its next timer instead of waiting for it."""

    def __init__(self):
        self.now, self.calls = 0.0, 0
        self.sockets, self.waits = [], []
        # Listeners that never accept keep all their connections waiting.
        self.deaf_addresses = set()
        # Both count bytes, by the addresses of the client and the stand-in.
        self.kept, self.received = {}, Counter()
        selector = selectors.DefaultSelector()
        self.poll, selector.select = selector.select, self.select
        super().__init__(selector)

    def time(self):
        return self.now

    def select(self, timeout):
        if timeout and self.calls and all(map(self.is_kept, self.sockets)):
            self.now += timeout
            return self.poll(0)
        return self.poll(0 if timeout == 0 else None)

    def is_kept(self, client):
        try:
            ends = client.getsockname(), client.getpeername()
        except OSError:
            return client.fileno() == -1
        return ends[1] in self.deaf_addresses or self.kept.get(ends) == self.received[ends]

    async def sock_connect(self, sock, address):
        self.sockets.append(sock)
        await super().sock_connect(sock, address)

    async def create_connection(self, *args, **options):
        transport, protocol = await super().create_connection(*args, **options)
        ends = transport.get_extra_info("sockname"), transport.get_extra_info("peername")
        deliver, self.received[ends] = protocol.data_received, 0
        self.kept.pop(ends, None)

        def count(data):
            self.received[ends] += len(data)
            deliver(data)

        protocol.data_received = count
        return transport, protocol

    def keep(self, request, seconds=None):
        """In a stand-in's thread: keeps its request waiting, by default until the test ends."""
        ends, over = (request.client_address, request.server.server_address), threading.Event()

        def begin():
            self.kept[ends] = request.sent_bytes
            if seconds is not None:
                self.call_later(seconds, end)

        def end():
            self.kept.pop(ends, None)
            over.set()

        self.waits.append(over)
        if not request.server.closed.is_set():
            self.call_soon_threadsafe(begin)
            over.wait()


@contextmanager
def simulated(monkeypatch):
    """Runs the SDK's I/O on a new `Clock`."""
    clock, owned = Clock(), _io._owned

    async def counted(work):
        clock.calls += 1
        try:
            return await owned(work)
        finally:
            clock.calls -= 1

    async def cancel_probes():
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    # The clients of other tests remain on the real loop, and so keep the real time.
    time = SimpleNamespace(monotonic=lambda: asyncio.get_running_loop().time())
    thread = threading.Thread(target=clock.run_forever, daemon=True)
    thread.start()
    try:
        with monkeypatch.context() as patch:
            patch.setattr(_io, "_loop", clock)
            patch.setattr(_io, "_owned", counted)
            for module in (_audit_stream, _failover, _transport):
                patch.setattr(module, "time", time)
            yield clock
    finally:
        asyncio.run_coroutine_threadsafe(cancel_probes(), clock).result()
        clock.call_soon_threadsafe(clock.stop)
        thread.join()
        clock.close()
        for over in clock.waits:
            over.set()
