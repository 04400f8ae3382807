"""`resume` gives an approval only to a guarded function with the scope of the original call."""

import asyncio
from contextlib import nullcontext

import pytest
from support import rotate_key

import quorum_gate as qg

RESOURCE = "hold.refunds"


def tenant(client, scope, writes, **options):
    def refund(order):
        writes.append((scope, order))
        return scope

    options = {"action": "refund", "hold": "raise"} | options
    return client.guard(RESOURCE, scope=scope, **options)(refund)


def approved(gate, refund, sdk=qg, key=None):
    with pytest.raises(sdk.Held) as held, sdk.call_options(key=key) if key else nullcontext():
        refund("A-1")
    return gate.reviewer.approve(held.value.intent_id).id


def resume(client, intent_id, refund):
    return client.resume(intent_id, RESOURCE, lambda arguments: refund(**arguments))


def rotated(real):
    return qg.Gate(real.endpoints, rotate_key(real, real.agent))


@pytest.mark.parametrize(
    ("own_key", "callers_key", "rotates"),
    [
        (None, None, False),
        (None, None, True),
        ("{order}", None, False),
        ("{order}", None, True),
        (None, "job-1", False),
    ],
)
@pytest.mark.parametrize("other", [{"scope": "us"}, {"scope": ""}, {"scope": "us", "action": "b"}])
def test_another_scope_is_refused(real, own_key, callers_key, rotates, other):
    writes = []
    first = approved(real, tenant(real.agent, "eu", writes, key=own_key), key=callers_key)
    client = rotated(real) if rotates else real.agent
    with pytest.raises(qg.Misconfigured, match="another scope"):
        resume(client, first, tenant(client, writes=writes, key=own_key, **other))
    intent = client.intent(first)
    assert (writes, intent.phase, intent.raw["effect"]) == ([], "failed", "none")
    refund = tenant(client, "eu", writes, key=own_key)
    assert resume(client, approved(real, refund, key=callers_key), refund) == "eu"
    assert len(list(client.intents())) == 2


@pytest.mark.parametrize("released", ["ed34ae8a"], indirect=True)
@pytest.mark.parametrize("rotates", [False, True])
@pytest.mark.parametrize(
    ("is_released", "own_key", "callers_key"),
    [
        (False, None, None),
        (False, "{order}", None),
        (False, None, "job-1"),
        (True, None, None),
        (True, "{order}", None),
    ],
)
def test_the_same_scope_is_resumed(real, released, is_released, rotates, own_key, callers_key):
    writes, sdk = [], released if is_released else qg
    first = tenant(sdk.Gate(real.endpoints, real.keys["agent"]), "eu", writes, key=own_key)
    intent_id = approved(real, first, sdk, callers_key)
    client = rotated(real) if rotates else real.agent
    assert resume(client, intent_id, tenant(client, "eu", writes, key=own_key)) == "eu"
    assert [intent.phase for intent in client.intents()] == ["succeeded"]


@pytest.mark.parametrize("released", ["ed34ae8a"], indirect=True)
@pytest.mark.parametrize("rotates", [False, True])
def test_the_key_of_an_older_sdk_finds_its_approval_and_its_result(real, released, rotates):
    older = released.Gate(real.endpoints, real.keys["agent"])
    approved(real, tenant(older, "eu", writes := [], key="{order}"), released)
    refund = tenant(rotated(real) if rotates else real.agent, "eu", writes, key="{order}")
    assert (refund("A-1"), refund("A-1"), writes) == ("eu", "eu", [("eu", "A-1")])


@pytest.mark.parametrize("released", ["ed34ae8a"], indirect=True)
def test_another_scope_than_that_of_an_older_key_is_refused(real, released):
    older = released.Gate(real.endpoints, real.keys["agent"])
    intent_id = approved(real, tenant(older, "eu", [], key="{order}"), released)
    with pytest.raises(qg.Misconfigured):
        resume(real.agent, intent_id, tenant(real.agent, "us", [], key="{order}"))


def test_a_key_is_resumed_after_a_rotation_while_another_tenant_has_an_equal_call(real):
    ids = [approved(real, tenant(real.agent, scope, [], key="{order}")) for scope in ("eu", "us")]
    client = rotated(real)
    assert resume(client, ids[0], tenant(client, "eu", [], key="{order}")) == "eu"


def test_a_refusal_that_is_told_is_no_success(real):
    @real.agent.guard(RESOURCE, action="refund", scope="us", hold="tell")
    async def refund(order):
        pytest.fail("it wrote")

    intent_id = approved(real, tenant(real.agent, "eu", []))
    with pytest.raises(qg.Misconfigured):
        asyncio.run(real.agent.aresume(intent_id, RESOURCE, lambda given: refund(**given)))
    assert real.agent.intent(intent_id).phase == "failed"


def test_a_revision_may_change_what_the_scope_is_made_from(real):
    refund = tenant(real.agent, "shop of {order}", writes := [])
    with pytest.raises(qg.Held) as held:
        refund("A-1")
    revised = real.reviewer.revise(held.value.intent_id, {"order": "A-2"})
    real.reviewer.approve(revised.id, digest=revised.approval_digest)
    resume(real.agent, revised.id, refund)
    assert [order for _, order in writes] == ["A-2"]
