"""`resume` compares the scope that it is given, before it claims or returns anything."""

import asyncio
import dataclasses
import enum
from contextlib import nullcontext

import pytest
from support import rotate_key

import quorum_gate as qg

RESOURCE = "hold.refunds"
KEYS = [(None, None), ("{order}", None), (None, "job-1")]


def tenant(client, scope, writes, **options):
    def refund(order):
        writes.append((scope, order))
        return scope

    return client.guard(RESOURCE, action="refund", hold="raise", scope=scope, **options)(refund)


def call(refund, key=None, sdk=qg):
    with sdk.call_options(key=key) if key else nullcontext():
        return refund("A-1")


def approved(gate, refund, key=None, sdk=qg):
    with pytest.raises(sdk.Held) as held:
        call(refund, key, sdk)
    return gate.reviewer.approve(held.value.intent_id).id


def resume(client, intent_id, refund, **options):
    return client.resume(intent_id, RESOURCE, lambda arguments: refund(**arguments), **options)


def strict(real):
    return qg.Gate(real.endpoints, real.keys["agent"])


def plain_refund(order):
    return order


@pytest.mark.parametrize(("own_key", "callers_key"), KEYS)
def test_another_scope_gets_neither_the_approval_nor_the_result(real, own_key, callers_key):
    refund = tenant(real.agent, "eu", writes := [], key=own_key)
    with qg.in_run("chat-1"):
        intent_id = approved(real, refund, callers_key)
    message = "with another scope" if own_key or callers_key else "scope= is wrong"
    for phase in ("allowed", "succeeded"):
        for other in ("us", ""):
            with pytest.raises(qg.Misconfigured, match=message):
                real.agent.resume(intent_id, RESOURCE, pytest.fail, scope=other)
        with pytest.raises(qg.Misconfigured, match=message):
            asyncio.run(real.agent.aresume(intent_id, RESOURCE, pytest.fail, scope="us"))
        assert [intent.phase for intent in real.agent.intents()] == [phase]
        assert resume(real.agent, intent_id, refund, scope="eu") == "eu"
    assert writes == [("eu", "A-1")]


@pytest.mark.parametrize(("own_key", "callers_key"), KEYS)
def test_a_resume_asks_for_the_scope(real, own_key, callers_key):
    refund = tenant(client := strict(real), "eu", [], key=own_key)
    intent_id = approved(real, refund, callers_key)
    with pytest.raises(qg.Misconfigured, match="as scope="):
        client.resume(intent_id, RESOURCE, pytest.fail)
    assert resume(client, intent_id, refund, scope="eu") == "eu"


@pytest.mark.parametrize(("own_key", "callers_key"), KEYS)
@pytest.mark.parametrize("scope", [None, ""])
def test_a_call_without_a_scope_needs_none(real, scope, own_key, callers_key):
    client = strict(real)
    refund = real.agent.guard(RESOURCE, hold="raise", scope=scope, key=own_key)(plain_refund)
    intent_id = approved(real, refund, callers_key)
    with pytest.raises(qg.Misconfigured, match="with another scope"):
        client.resume(intent_id, RESOURCE, pytest.fail, scope="eu")
    assert resume(client, intent_id, refund) == resume(client, intent_id, refund, scope="") == "A-1"


@pytest.mark.parametrize("released", ["48072b32"], indirect=True)
def test_a_scope_that_a_release_inferred_is_not_taken_for_none(real, released):
    older = released.Gate(real.endpoints, real.keys["agent"])
    intent_id = approved(real, tenant(older, None, []), sdk=released)
    with pytest.raises(qg.Misconfigured, match="cannot be confirmed"):
        real.agent.resume(intent_id, RESOURCE, pytest.fail, scope="")
    assert real.client(require_scope=False).resume(intent_id, RESOURCE, len) == 1


@pytest.mark.parametrize(("own_key", "callers_key"), KEYS)
def test_after_a_rotation_the_original_call_uses_the_approval(real, own_key, callers_key):
    intent_id = approved(real, tenant(real.agent, "eu", [], key=own_key), callers_key)
    client = qg.Gate(real.endpoints, rotate_key(real, real.agent))
    with pytest.raises(qg.Misconfigured, match="make the original call again"):
        client.resume(intent_id, RESOURCE, pytest.fail, scope="eu")
    assert call(tenant(client, "eu", [], key=own_key), callers_key) == "eu"
    assert [intent.phase for intent in client.intents()] == ["succeeded"]


@pytest.mark.parametrize("released", ["ed34ae8a", "48072b32"], indirect=True)
@pytest.mark.parametrize(("own_key", "callers_key"), KEYS)
def test_a_call_of_an_older_sdk_is_resumed_without_a_scope(real, released, own_key, callers_key):
    older = released.Gate(real.endpoints, real.keys["agent"])
    intent_id = approved(real, tenant(older, "eu", [], key=own_key), callers_key, released)
    assert resume(real.agent, intent_id, tenant(real.agent, "eu", [], key=own_key)) == "eu"
    assert [intent.phase for intent in real.agent.intents()] == ["succeeded"]


@pytest.mark.parametrize("released", ["ed34ae8a"], indirect=True)
@pytest.mark.parametrize("rotates", [False, True])
def test_the_key_of_an_older_sdk_finds_its_approval_and_its_result(real, released, rotates):
    older = released.Gate(real.endpoints, real.keys["agent"])
    intent_id = approved(real, tenant(older, "eu", writes := [], key="{order}"), sdk=released)
    client = qg.Gate(real.endpoints, rotate_key(real, real.agent)) if rotates else real.agent
    with pytest.raises(qg.Misconfigured, match="make the original call again"):
        client.resume(intent_id, RESOURCE, pytest.fail, scope="eu")
    refund = tenant(client, "eu", writes, key="{order}")
    assert (refund("A-1"), refund("A-1"), writes) == ("eu", "eu", [("eu", "A-1")])


class Region(str, enum.Enum):
    EU = "eu"


@dataclasses.dataclass
class Account:
    region: str


@pytest.mark.parametrize("passes_scope", [False, True])
@pytest.mark.parametrize(
    ("template", "place"), [("{place}", Region.EU), ("{place.region}", Account("eu"))]
)
def test_a_scope_may_come_from_an_argument_that_is_not_json(real, template, place, passes_scope):
    @real.agent.guard(RESOURCE, scope=template, key="{order}", hold="raise")
    def refund(place, order):
        return order

    intent_id = approved(real, lambda order: refund(place, order))
    scope = template.format(place=place) if passes_scope else None
    assert resume(real.agent, intent_id, refund, scope=scope) == "A-1"
