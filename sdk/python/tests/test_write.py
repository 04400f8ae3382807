"""`Gate.write`, with the real gate and with the fake. sdk/contract has its further scenarios."""

import asyncio
import json
import uuid
from contextlib import ExitStack

import pytest
from previewed import CHANGE, POLICIES, previewed_target
from support import DEADLINE, Server, background, http_answer

import quorum_gate as qg
from quorum_gate.testing import FakeGate


@pytest.fixture
def add_destination(gate):
    """Gives a resource a target, which refuses negative numbers, and returns its writes."""

    def add(resource):
        writes = []

        def write(payload):
            if payload["n"] < 0:
                raise qg.NotDone("status 400")
            writes.append(payload)
            return {"http_status": 200}

        def answer(seen):
            try:
                return http_answer(200, write(json.loads(seen.body)))
            except qg.NotDone:
                return http_answer(400, {})

        if isinstance(gate, FakeGate):
            gate.destinations[resource] = write
        else:
            request = {"url": targets.enter_context(Server(answer)).url}
            document = {"kind": "http", "request": request, "failed_without_effect": [400]}
            gate.admin.request("PUT", f"/v1/destinations/{resource}", yaml=json.dumps(document))
        return writes

    with ExitStack() as targets:
        yield add


def new_resource(prefix):
    return f"{prefix}.{uuid.uuid4().hex}"


def test_sync_and_async_calls_share_a_key(gate, add_destination):
    writes = add_destination(resource := new_resource("allow"))
    first = asyncio.run(gate.async_client().write(resource, {"n": 1}, key="k"))
    with qg.call_options(key="k"):
        repeat = gate.agent.write(resource, {"n": 1})
    assert (first.is_replay, repeat.is_replay, writes) == (False, True, [{"n": 1}])
    assert (repeat.intent_id, repeat.value) == (first.intent_id, first.value)
    assert first.succeeded and first.value["http_status"] == 200


def test_a_held_write_waits_and_returns_its_revision(gate, add_destination):
    writes = add_destination(resource := new_resource("hold"))
    call = background(gate.agent.write, resource, {"n": 9})
    revised = gate.reviewer.revise(gate.held()[0].id, {"n": 2})
    assert writes == []
    gate.reviewer.approve(revised.id, digest=revised.approval_digest)
    assert (call.result(DEADLINE).revised, writes) == ({"n": 2}, [{"n": 2}])


def test_a_refused_write_is_not_done(gate, add_destination):
    add_destination(resource := new_resource("allow"))
    with pytest.raises(qg.NotDone, match="400"):
        gate.agent.write(resource, {"n": -1})


@pytest.mark.parametrize("prefix", ["allow", "hold"])
def test_without_a_destination_nothing_stays_open(gate, add_destination, prefix):
    resource = new_resource(prefix)
    with pytest.raises(qg.Misconfigured, match=f"{resource} has no destination") as raised:
        gate.agent.write(resource, {"n": 1}, key="k")
    (intent,) = gate.agent.intents()
    assert intent.id == raised.value.intent_id and intent.phase in ("failed", "cancelled")

    writes = add_destination(resource)
    call = background(gate.agent.write, resource, {"n": 1}, key="k")
    if prefix == "hold":
        gate.reviewer.approve(gate.held()[0].id)
    assert (call.result(DEADLINE).is_replay, writes) == (False, [{"n": 1}])


def test_a_previewed_write_returns_its_outcome(qgate_factory):
    dev = qgate_factory(POLICIES)
    with previewed_target(dev) as contacts:
        assert dev.agent.write(contacts.resource, CHANGE, hold="raise").succeeded
    assert contacts.writes == [{"phone": "556"}]


@pytest.mark.parametrize("options", [{"dry_run": True}, {"hold": "tell"}])
def test_options_that_would_return_no_outcome_are_refused(fake, options):
    with pytest.raises(qg.Misconfigured, match=next(iter(options))):
        fake.agent.write("allow.notes", {}, **options)
    assert list(fake.agent.intents()) == []
