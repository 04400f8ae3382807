"""An approved call that is cancelled while its claim is on the way."""

import asyncio
import threading

import pytest
from support import DEADLINE, Server, python

import quorum_gate as qg
from quorum_gate._calls import kept


class Notes:
    async def write(self, text):
        return text


def cancel_during_claim(gate, write):
    """`write` makes the call with a client. Returns what its repeat is told."""
    claimed, release = threading.Event(), threading.Event()

    def delay_the_order(seen):
        answer = seen.forward(gate)
        if "/execute" in seen.path:
            claimed.set()
            release.wait(DEADLINE)
        return answer

    async def main():
        task = asyncio.create_task(
            write(qg.Gate(proxy.url, gate.keys["agent"], require_scope=False))
        )
        (intent,) = await asyncio.to_thread(gate.held)
        gate.reviewer.approve(intent.id)
        await asyncio.to_thread(claimed.wait, DEADLINE)
        task.cancel()
        await asyncio.wait([task])
        release.set()
        with qg.call_options(hold="raise"):
            return await asyncio.gather(write(gate.agent), return_exceptions=True)

    with Server(delay_the_order) as proxy:
        return asyncio.run(main())[0]


@pytest.mark.parametrize("options", [{}, {"key": "k", "scope": ""}])
def test_the_repeat_uses_the_approval(gate, options):
    notes = Notes()
    told = cancel_during_claim(gate, lambda one: one.guard("hold.r", **options)(notes.write)("a"))
    assert (told, [intent.phase for intent in gate.agent.intents()]) == ("a", ["succeeded"])


def test_a_late_repeat_under_the_key_asks_again(fake, monkeypatch):
    monkeypatch.setattr(kept, "KEPT_SECONDS", 0)

    def write(client):
        return client.guard("hold.r", key="k", scope="")(Notes().write)("a")

    assert isinstance(cancel_during_claim(fake, write), qg.Held)


EXITS = """
import asyncio, sys, quorum_gate as qg

async def main():
    task = asyncio.create_task(qg.Gate(sys.argv[1]).arun(qg.Call("hold.r", {}), print))
    await asyncio.to_thread(input)
    task.cancel()
    await asyncio.wait([task])
    print("cancelled", flush=True)

asyncio.run(main())
"""


def test_a_process_that_exits_leaves_no_doubt(fake):
    def cancel_first(seen):
        answer = seen.forward(fake)
        if "/execute" in seen.path:
            print(file=process.stdin, flush=True)
            process.stdout.readline()
        return answer

    with Server(cancel_first) as proxy, python(fake, "-c", EXITS, proxy.url, stdin=-1) as process:
        intent = fake.reviewer.approve(fake.held()[0].id)
        assert process.wait(DEADLINE) == 0
    assert fake.agent.intent(intent.id).raw["effect"] == "none"
