"""No call is answered with the write of another, and a call can be resumed by its intent's id."""

import asyncio
import contextvars
import json
import random
import threading
import uuid
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pytest
from support import DEADLINE, Server, background, http_answer

import quorum_gate as qg

caller = contextvars.ContextVar("caller")


class Declined(Exception):
    pass


@dataclass(eq=False)
class Plan:
    number: int
    key: str | None
    scope: str
    join: bool | None
    failures: int


@pytest.mark.parametrize("seed", range(3))
def test_every_call_that_returns_has_written_or_repeats_its_key_or_asked_to_join(real, seed):
    rng, writes, clients = random.Random(seed), [], [real.client(), real.client()]

    def plan(number):
        key = rng.choice([None, None, None, "a", "b"])
        join = rng.choice([None, None, True] + ([] if key else [False]))
        return Plan(number, key, rng.choice(["asia", "eu", "us"]), join, rng.choice([0, 0, 1, 2]))

    def take(item):
        own = caller.get()
        if own.failures:
            own.failures -= 1
            raise Declined
        writes.append(own)
        return own.number

    async def take_async(item):
        await asyncio.sleep(0)
        return take(item)

    async def call(own):
        caller.set(own)
        options = {"key": own.key, "scope": own.scope, "join": own.join, "not_done": Declined}
        guard = rng.choice(clients).guard("allow.stock", action="take", **options)
        while True:
            try:
                if own.number % 2:
                    return await guard(take_async)("mug")
                return await asyncio.to_thread(guard(take), "mug")
            except Declined:
                continue

    async def main():
        return await asyncio.gather(*map(call, plans))

    plans = [plan(number) for number in range(24)]
    for own, result in zip(plans, asyncio.run(main()), strict=True):
        writer = plans[result]
        assert writes.count(writer) == 1
        assert writer is own or (own not in writes and (own.key or own.join))
        assert (writer.key, writer.scope) == (own.key, own.scope)
    assert set(Counter((one.key, one.scope) for one in writes if one.key).values()) == {1}


def test_equal_calls_to_a_destination_each_write(real):
    call = qg.Call(f"allow.{uuid.uuid4().hex}", {"item": "mug"})
    with Server(lambda _: http_answer(200, {})) as target, ThreadPoolExecutor(4) as pool:
        document = json.dumps({"kind": "http", "request": {"url": target.url}})
        real.admin.request("PUT", f"/v1/destinations/{call.resource}", yaml=document)
        clients = [real.agent, real.client()] * 4
        list(pool.map(lambda client: client.run(call, pytest.fail), clients))
    assert len(target.requests) == 8


def test_a_call_that_a_worker_carries_out_is_not_submitted_again(real):
    call, claiming = qg.Call(f"hold.{uuid.uuid4().hex}", {}), threading.Event()

    def let_the_worker_win(seen):
        if "/execute" in seen.path and not claiming.is_set():
            claiming.set()
            real.admin.work(lambda _: "by the worker", [call.resource], limit=1)
        return seen.forward(real)

    with Server(let_the_worker_win) as proxy:
        waiting = background(qg.Gate(proxy.url, real.keys["agent"]).run, call, pytest.fail)
        real.reviewer.approve(real.held()[0].id)
        assert waiting.result(DEADLINE) == "by the worker"


def test_a_guarded_function_runs_under_the_claim_of_a_resume(gate):
    @gate.agent.guard("hold.refunds", key="{order}", hold="raise")
    def refund(order: str) -> dict:
        return {"refunded": order}

    with pytest.raises(qg.Held) as held:
        refund("A-1")
    intent = gate.reviewer.approve(held.value.intent_id)
    resumed = gate.client().aresume(intent.id, "hold.refunds", lambda given: refund(**given))
    assert asyncio.run(resumed) == refund("A-1") == {"refunded": "A-1"}
    assert len(list(gate.agent.intents())) == 1


def test_a_held_write_of_a_destination_is_no_success_for_another_client(real):
    call = qg.Call(f"hold.{uuid.uuid4().hex}", {"item": "mug"})

    def approve_once_joined(seen):
        answer = seen.forward(real)
        if seen.path == "/v1/intents":
            real.reviewer.approve(intent.id)
        return answer

    with Server(lambda _: http_answer(200, {})) as target, Server(approve_once_joined) as proxy:
        document = json.dumps({"kind": "http", "request": {"url": target.url}})
        real.admin.request("PUT", f"/v1/destinations/{call.resource}", yaml=document)
        first = background(real.agent.run, call, pytest.fail)
        (intent,) = real.held()
        with pytest.raises(qg.Duplicate, match="none for this call"):
            qg.Gate(proxy.url, real.keys["agent"]).run(call, pytest.fail)
        first.result(DEADLINE)
    assert len(target.requests) == 1
