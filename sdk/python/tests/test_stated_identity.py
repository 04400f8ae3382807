"""The lifetime of keys, and calls that come back after a deploy."""

import importlib
import re
import runpy
import sys
import uuid
from types import SimpleNamespace

import pydantic
import pytest
from support import DEADLINE, POLICIES, ROOT, Server, background, rotate_key

import quorum_gate as qg

DAY = 86_400


def refund(order, limit=5, note=None):
    return order


def test_an_empty_scope_keeps_the_keys_of_a_plain_function(fake):
    assert fake.agent.guard("allow.r", key="{order}")(refund)("A-1") == "A-1"
    assert qg.Gate().guard("allow.r", key="{order}", scope="")(refund)("A-1") == "A-1"
    assert len(list(fake.agent.intents())) == 1


def by_guard(gate, lifetime):
    gate.guard("allow.r", key="k", key_lifetime=lifetime, action="a", scope="")(refund)("A-1")


def by_block(gate, lifetime):
    with qg.call_options(key="k", key_lifetime=lifetime):
        gate.guard("allow.r", action="a")(refund)("A-1")


def by_call(gate, lifetime):
    gate.run(qg.Call("allow.r", {}, key="k", key_lifetime=lifetime), len)


def by_submit(gate, lifetime):
    gate.submit("allow.r", "forbidden", key="k", key_lifetime=lifetime)


def by_batch(gate, lifetime):
    line = {"resource": "allow.r", "payload": {}, "request_key": "k"}
    assert isinstance(gate.batch([line], key_lifetime=lifetime)[0], qg.Intent)


@pytest.mark.parametrize("write", [by_guard, by_block, by_call, by_submit])
@pytest.mark.parametrize(("lifetime", "intents"), [("24h", [1, 2, 3]), (None, [1, 1, 2])])
def test_a_key_lasts_for_its_lifetime(fake, write, lifetime, intents):
    for days, count in zip([3, 28, 0], intents, strict=True):
        write(fake.agent, lifetime)
        assert len(list(fake.agent.intents())) == count
        fake.advance(days * DAY)


@pytest.mark.parametrize("write", [by_guard, by_batch])
@pytest.mark.parametrize(("stated", "sent"), [(None, "30d"), ("2d", "2d")])
def test_the_gate_gets_the_lifetime(real, write, stated, sent):
    with Server(lambda seen: seen.forward(real)) as proxy:
        write(qg.Gate(proxy.url, real.keys["agent"]), stated)
    assert len(proxy.sent(f"key_lifetime={sent}")) == 1


def test_a_random_key_asks_for_no_lifetime(real):
    with Server(lambda seen: seen.forward(real)) as proxy:
        client = qg.Gate(proxy.url, real.keys["agent"])
        client.run(qg.Call("allow.r", {}), len)
        client.submit("allow.r", {})
        client.batch([{"resource": "allow.r", "payload": {}}])
    assert proxy.sent("key_lifetime") == []


def test_a_lifetime_needs_a_key_and_has_a_limit(gate):
    with pytest.raises(qg.Misconfigured, match="no key="):
        gate.agent.guard("allow.r", key_lifetime="30d")(refund)("A-1")
    with pytest.raises(qg.Refused, match="key_lifetime"):
        by_guard(gate.agent, "91d")
    assert gate.agent.guard("allow.r", key=lambda _: None, key_lifetime="30d")(refund)("A-1")


def rotated(real, client):
    return qg.Gate(real.endpoints, rotate_key(real, client, overlap_seconds=0), require_scope=False)


def test_an_approval_without_a_key_outlasts_a_rotation(real):
    def call(client, scope):
        return client.guard("hold.r", scope=scope, hold="raise")(refund)("A-1")

    with pytest.raises(qg.Held) as held:
        call(real.agent, "eu")
    real.reviewer.approve(held.value.intent_id)
    client = rotated(real, real.agent)
    with pytest.raises(qg.Held):
        call(client, "us")
    assert call(client, "eu") == "A-1"


class Order(pydantic.BaseModel):
    id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)


def test_a_doubt_with_a_generated_default_outlasts_a_rotation(real):
    writes = []

    def pay(order: Order):
        writes.append(order.id)
        raise TimeoutError

    def call(client, scope):
        return client.guard("allow.r", scope=scope, hold="tell")(pay)(Order())

    call(real.agent, "eu")
    client = rotated(real, real.agent)
    assert "In doubt" in call(client, "eu")
    assert len(writes) == 1
    call(client, "us")
    assert len(set(writes)) == 2


@pytest.mark.parametrize("released", ["ed34ae8a"], indirect=True)
@pytest.mark.parametrize("scope", ["eu", None])
@pytest.mark.parametrize("is_released", [False, True])
def test_a_doubt_without_a_key_outlasts_a_rotation(real, released, is_released, scope):
    writes, sdk = [], released if is_released else qg

    class Bank:
        def pay(self, seller):
            writes.append(seller)
            raise TimeoutError

    older = released.Gate(real.endpoints, real.keys["agent"]) if is_released else real.agent
    with pytest.raises(sdk.InDoubt) as first:
        older.guard("allow.r", scope=scope)(Bank().pay)("a")
    client = rotated(real, real.agent)
    with pytest.raises(qg.InDoubt) as second:
        client.guard("allow.r", scope=scope)(Bank().pay)("a")
    assert (writes, second.value.intent_id) == (["a"], first.value.intent_id)
    if is_released or scope is None:
        # Its scope is unknown, so it stops the calls of all tenants.
        real.reviewer.resolve(first.value.intent_id, "succeeded", reason="checked")
    with pytest.raises(qg.InDoubt, match="TimeoutError"):
        client.guard("allow.r", scope="us")(Bank().pay)("a")
    assert writes == ["a", "a"]


@pytest.mark.parametrize("released", ["ed34ae8a"], indirect=True)
def test_an_older_doubt_is_found_before_the_gate_has_indexed_twins(qgate_factory, released):
    def lose(_):
        raise TimeoutError

    dev = qgate_factory(POLICIES)
    dev.agent.batch([{"resource": "hold.r", "payload": {"n": n}} for n in range(200)])
    with pytest.raises(released.InDoubt):
        older = released.Gate(dev.endpoints, dev.keys["agent"])
        older.run(released.Call("allow.r", {}, scope="eu"), lose)
    with pytest.raises(qg.InDoubt):
        rotated(dev, dev.agent).run(qg.Call("allow.r", {}, scope="eu"), pytest.fail)


JOBS = """
from quorum_gate import Gate

gate = Gate({endpoints!r}, {api_key!r}, require_scope=False)

@gate.guard("allow.refunds", key="refund-{{order}}", **{options!r})
def refund(order, details):
    return "new"
"""
DETAILS = {"z": ["é\n", 1.5, 2.0, None], "a": True}


def job_file(gate, folder, api_key=None, **options):
    file = folder / f"jobs_{uuid.uuid4().hex}.py"
    api_key = api_key or gate.keys["agent"]
    file.write_text(JOBS.format(endpoints=gate.endpoints, api_key=api_key, options=options))
    return file


@pytest.mark.parametrize("scope", [None, "eu"])
def test_a_key_that_comes_back_from_another_module_asks_for_an_action(gate, tmp_path, scope):
    def run(file, order="A-1"):
        return runpy.run_path(str(file))["refund"](order, DETAILS)

    run(before := job_file(gate, tmp_path, scope=scope))
    run(after := job_file(gate, tmp_path, scope=scope), "A-2")
    with pytest.raises(qg.Misconfigured, match=f'action="{before.stem}.refund"'):
        run(after)
    run(job_file(gate, tmp_path, scope=scope, action=f"{before.stem}.refund"))
    assert len(list(gate.agent.intents())) == 2
    run(job_file(gate, tmp_path, scope="us"))


def test_a_moved_function_is_noticed_with_a_new_api_key_too(real, tmp_path):
    runpy.run_path(str(job_file(real, tmp_path)))["refund"]("A-1", {})
    after = job_file(real, tmp_path, rotate_key(real, real.agent))
    with pytest.raises(qg.Misconfigured, match="action="):
        runpy.run_path(str(after))["refund"]("A-1", {})


def test_functions_of_one_name_in_one_process_have_their_own_keys(fake, tmp_path, monkeypatch):
    names = [job_file(fake, tmp_path).stem for _ in range(2)]
    monkeypatch.syspath_prepend(tmp_path)
    for name in names:
        importlib.import_module(name).refund("A-1", {})
    for name in names:
        del sys.modules[name]
    assert len(list(fake.agent.intents())) == 2


def test_the_replay_of_an_undone_write_says_so_in_the_plain_client(real):
    def submit():
        return real.agent.submit("allow.undone", {}, key="k")

    undo = {"function": "f", "before": 1, "after": 2}
    real.agent.report(real.agent.execute(submit().id), "succeeded", undo=undo)
    assert submit().undone_by is None
    rollback = real.reviewer.request("POST", f"/v1/intents/{submit().id}/rollback", {})["intentId"]
    if real.reviewer.intent(rollback).phase == "held":
        real.admin.approve(rollback)
    real.admin.report(real.admin.claim(restores=["f"]), "succeeded")
    assert submit().undone_by == rollback


def test_wait_or_tell_waits_and_then_tells(fake):
    write = fake.agent.guard("hold.r", hold="wait_or_tell")(refund)
    for decide, told in [(fake.reviewer.approve, "A-1"), (fake.reviewer.reject, "Rejected by")]:
        call = background(write, "A-1")
        decide(fake.held()[0].id)
        assert call.result(DEADLINE).startswith(told)
    with qg.call_options(hold="wait_or_tell"):
        assert fake.agent.guard("allow.r")(refund)("forbidden").startswith("Blocked by")


def test_the_recipe_for_job_queues_pays_once(fake):
    page = (ROOT / "docs/guides/agents/python.md").read_text().partition("## Job queues")[2]
    paid, outages = [], [TimeoutError()]

    def pay(tenant, order_id, amount):
        paid.append((tenant, order_id))
        if order_id == "lost" and outages:
            raise outages.pop()

    def deliver(order_id, tenant="acme"):
        """To a new worker."""
        code, names = re.findall(r"```python\n(.*?)```", page, re.S)[0], {"pay": pay}
        exec(code, names)
        return names["handle"](SimpleNamespace(tenant=tenant, order_id=order_id, amount=5))

    fake.rules["billing.refund"] = lambda job: "hold" if "large" in job["order_id"] else "allow"
    assert [deliver(order) for order in ("A-1", "large", "too large", "lost", "lost")] == [
        "done",
        *["retry"] * 4,
    ]
    large, too_large = fake.held(2)
    fake.reviewer.approve(large.id)
    fake.reviewer.reject(too_large.id)
    fake.reviewer.resolve(next(fake.agent.intents(phase="in_doubt")).id, "succeeded", reason="paid")
    fake.advance(2 * DAY)
    assert [deliver(order) for order in ("A-1", "large", "lost")] == ["done"] * 3
    assert (deliver("too large"), deliver("A-1", "globex")) == ("dead", "done")
    assert paid == [("acme", "A-1"), ("acme", "lost"), ("acme", "large"), ("globex", "A-1")]
