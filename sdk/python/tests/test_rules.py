"""Guarded calls under rules with conditions and look-ups."""

import json
import threading
import uuid

import pytest
from support import DEADLINE, Server, background, http_answer

import quorum_gate as qg

POLICY = """
lookups:
  order: {destination: NAME-orders, path: "/orders/{payload.order}"}
gates:
  - name: NAME
    resource: NAME
    policies:
      - require_approval_when: {if: payload.amount > 100, message: Large refunds need approval.}
      - require_approval_when: {if: lookup.order.disputed, message: The order is disputed.}
      - block_when: {if: payload.amount > lookup.order.total, message: Refund at most the total.}
      - block_when: {if: has(context.test), message: Tests do not refund.}
"""


class Shop:
    """A look-up service with one order, and a guarded refund."""

    def __init__(self, gate):
        self.gate, self.resource = gate, f"refunds-{uuid.uuid4().hex}"
        self.order = {"total": 180, "disputed": False}
        self.writes = []
        self.server = Server(lambda seen: self.answer())
        self.put(
            f"destinations/{self.resource}-orders",
            f"{{kind: http, url: '{self.server.url}', read_only: true}}",
        )
        # One file for all tests, since the name of a look-up is unique among the policies.
        self.put("policies/refunds", POLICY.replace("NAME", self.resource))

    def put(self, path, document):
        self.gate.admin.request("PUT", f"/v1/{path}", yaml=document)

    def answer(self):
        return http_answer(200, self.order, "Content-Type: application/json\r\n")

    def refund(self, amount, client=None, **options):
        call = qg.Call(self.resource, {"order": "A-1", "amount": amount}, **options)
        return (client or self.gate.agent).run(call, self.writes.append)


@pytest.fixture
def shop(real):
    shop = Shop(real)
    with shop.server:
        yield shop


def test_the_model_is_told_of_every_rule(shop):
    shop.order["disputed"] = True
    holds = ["Large refunds need approval", "The order is disputed"]
    blocks = ["Refund at most the total", "Tests do not refund"]
    for amount, context, dry_run, messages in [
        (150, None, False, holds),
        (200, {"test": True}, False, holds + blocks),
        (200, {"test": True}, True, holds + blocks),
    ]:
        told = shop.refund(amount, hold="tell", context=context, dry_run=dry_run)
        assert [message for message in messages if message not in told] == []
        assert ".;" not in told
    assert shop.writes == []


@pytest.mark.parametrize(("phase", "outcome"), [("held", "hold"), ("blocked", "block")])
def test_long_messages_do_not_hide_later_ones(phase, outcome):
    reasons = tuple(qg.Reason("rule", outcome, f"rule {n}\n" + "x" * 5000) for n in range(10))
    told = qg.Intent("int_1", phase, "", 1, None, reasons, {}).error().for_model
    assert all(f"rule {n}" in told for n in range(10))
    assert told.isprintable() and len(told) < 11_000


def test_a_call_waits_for_a_new_approval_if_its_look_ups_changed(shop, real):
    call = background(shop.refund, 150, timeout=DEADLINE)
    (held,) = real.held()
    shop.order["disputed"] = True
    real.reviewer.approve(held.id)
    again = real.reviewer.intent(real.held()[0].id)
    assert "lookups_changed" in [reason.rule for reason in again.reasons]
    assert (again.id, call.done(), shop.writes) == (held.id, False, [])
    real.reviewer.approve(held.id, digest=again.approval_digest)
    call.result(DEADLINE)
    assert len(shop.writes) == 1


def test_a_call_ends_if_its_changed_look_ups_block_it(shop, real):
    call = background(shop.refund, 150)
    (held,) = real.held()
    shop.order["total"] = 120
    real.reviewer.approve(held.id)
    # A repeat joins the intent, which stays held until somebody rejects it.
    for ended in (lambda: call, lambda: background(shop.refund, 150)):
        with pytest.raises(qg.Blocked, match="Refund at most the total") as blocked:
            ended().result(DEADLINE)
        assert blocked.value.intent_id == held.id
        assert "new approval" not in blocked.value.for_model
    assert shop.writes == []


def test_a_submit_outlasts_a_look_up_that_times_out(shop, real):
    ended = threading.Event()
    shop.answer = lambda: ended.wait(DEADLINE) and None
    with Server(lambda seen: seen.forward(real)) as proxy, pytest.raises(qg.Held):
        shop.refund(
            5, qg.Gate([proxy.url] * 5, real.keys["agent"], require_scope=False), hold="raise"
        )
    ended.set()
    assert [json.loads(seen.body)["resource"] for seen in proxy.requests] == [shop.resource]


def test_an_approved_call_outlasts_an_outage_of_its_look_up(shop, real):
    call = background(shop.refund, 150, timeout=DEADLINE)
    (held,) = real.held()
    answer, reads = shop.answer, threading.Semaphore(0)
    shop.answer = lambda: reads.release() or http_answer(503, {})
    real.reviewer.approve(held.id)
    # The claim reads first, and then the gate's retry.
    assert reads.acquire(timeout=DEADLINE) and reads.acquire(timeout=DEADLINE)
    assert real.agent.intent(held.id).raw["held_back"] == "lookup_unavailable"
    assert (call.done(), shop.writes) == (False, [])
    shop.answer = answer
    call.result(DEADLINE)
    assert len(shop.writes) == 1


def test_a_call_that_does_not_wait_can_be_repeated_once_its_look_up_answers(shop, real):
    with pytest.raises(qg.Held) as held:
        shop.refund(150, hold="raise")
    real.reviewer.approve(held.value.intent_id)
    answer, shop.answer = shop.answer, lambda: http_answer(503, {})
    with pytest.raises(qg.Refused, match=r"stays approved.*`order` answers; retry") as refused:
        shop.refund(150, hold="raise")
    assert (refused.value.code, shop.writes) == ("lookup_unavailable", [])
    shop.answer = answer
    shop.refund(150, hold="raise")
    assert len(shop.writes) == 1
