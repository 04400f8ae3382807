"""Which calls must state a scope, and what becomes of the calls from before they did."""

import contextvars
import functools
import os
import subprocess
from contextlib import suppress

import pytest
from support import Server, rotate_key

import quorum_gate as qg

latest_release = pytest.mark.parametrize("released", ["48072b32"], indirect=True)
tenant = contextvars.ContextVar("tenant")


class Shop:
    def refund(self, order):
        return order


def refund(order, limit=5, note=None):
    return order


def with_default(order, shop=Shop()):  # noqa: B008
    return shop


def decorated(tenant):
    return functools.wraps(refund)(lambda order: (tenant, order))


def invoice(month):
    return f"{tenant.get()} {month}"


@pytest.mark.parametrize(
    ("function", "options"),
    [
        (Shop.refund, {}),
        (Shop().refund, {}),
        ((lambda tenant: lambda order: tenant)("acme"), {}),
        (decorated("acme"), {}),
        (functools.partial(refund, "A-1"), {}),
        (functools.partial(refund, note=Shop()), {}),
        (with_default, {}),
        (refund, {"exclude": ["note"]}),
        (refund, {"key": "{order}"}),
    ],
)
def test_a_guard_that_may_hide_a_tenant_needs_a_scope(function, options):
    with pytest.raises(qg.Misconfigured, match=r'scope="".*require_scope=False'):
        qg.Gate().guard("r", action="a", **options)(function)
    qg.Gate().guard("r", action="a", scope="", **options)(function)
    qg.Gate(require_scope=False).guard("r", action="a", **options)(function)


def test_a_plain_function_needs_a_scope_only_for_a_mapped_payload_or_a_callers_key(fake):
    with pytest.raises(qg.Misconfigured, match="besides its payload"):
        qg.Gate().guard("allow.r", payload=lambda order: {})(refund)("A-1")
    with pytest.raises(qg.Misconfigured, match="has a key"), qg.call_options(key="k"):
        qg.Gate().guard("allow.r")(refund)("A-1")
    assert list(fake.agent.intents()) == []
    assert qg.Gate().guard("allow.r")(refund)("A-1") == "A-1"


def test_each_tenant_gets_its_own_result_under_one_key(gate):
    guard = gate.agent.guard("allow.r", key="invoice-{month}", scope=lambda _: tenant.get())
    for name in ("acme", "globex", "acme"):
        tenant.set(name)
        assert guard(invoice)("may") == f"{name} may"
    assert len(list(gate.agent.intents())) == 2


def test_a_default_that_is_named_like_a_credential_is_refused():
    def send(to, smtp_password="made up", max_tokens=5, page_token=""): ...

    with pytest.raises(qg.Misconfigured, match=r'exclude=\["smtp_password"\]'):
        qg.Gate().guard("r")(send)
    qg.Gate().guard("r", exclude=["smtp_password"], scope="")(send)


class Billing:
    """Release 0.3.0 infers a scope from this object, and from the closure around it."""

    def __init__(self):
        self.region, self.paid, self.fails = "eu", [], False

    def guarded(self, client, resource, **options):
        currency, paid = "EUR", self.paid.append

        def pay(order):
            paid(order)
            if self.fails:
                raise TimeoutError
            return f"{self.region} {currency}"

        return client.guard(resource, action="pay", hold="raise", **options)(pay)


def leave(real, released, billing, state, key):
    """Leaves a call of the released SDK in this state, and returns its resource."""
    resource = "hold.r" if state in ("held", "approved") else "allow.r"
    billing.fails = state == "in doubt"
    with suppress(released.Held, released.InDoubt):
        billing.guarded(released.Gate(real.endpoints, real.keys["agent"]), resource, key=key)("A-1")
    if state == "approved":
        real.reviewer.approve(real.held()[0].id)
    billing.fails = False
    return resource


OPEN = [(state, key) for state in ("held", "approved", "in doubt") for key in (None, "k")]
each_state = pytest.mark.parametrize(("state", "key"), [*OPEN, ("finished", "k")])


def assert_continued(real, pay, billing, state):
    if state == "in doubt":
        with pytest.raises(qg.InDoubt):
            pay("A-1")
    else:
        if state == "held":
            with pytest.raises(qg.Held) as held:
                pay("A-1")
            real.reviewer.approve(held.value.intent_id)
        assert pay("A-1") == "eu EUR"
    assert (billing.paid, len(list(real.agent.intents()))) == (["A-1"], 1)


@latest_release
@each_state
def test_an_empty_scope_continues_a_released_call(real, released, state, key):
    resource = leave(real, released, billing := Billing(), state, key)
    pay = billing.guarded(real.client(require_scope=True), resource, key=key, scope="")
    assert_continued(real, pay, billing, state)


@latest_release
@each_state
def test_a_released_call_stops_its_repeat_with_a_scope(real, released, state, key):
    resource = leave(real, released, billing := Billing(), state, key)
    error = qg.InDoubt if (state, key) == ("in doubt", None) else qg.Misconfigured
    for scope in ("acme", "globex"):
        with pytest.raises(error, match="without a scope"):
            billing.guarded(real.agent, resource, key=key, scope=scope)("A-1")
    # As the error advises.
    pay = billing.guarded(real.client(require_scope=False), resource, key=key)
    assert_continued(real, pay, billing, state)


@latest_release
@each_state
@pytest.mark.parametrize("scope", ["", "acme"])
def test_a_new_api_key_does_not_repeat_a_released_call(real, released, state, key, scope):
    resource = leave(real, released, billing := Billing(), state, key)
    client = qg.Gate(real.endpoints, rotate_key(real, real.agent))
    with suppress(qg.GateError):
        billing.guarded(client, resource, key=key, scope=scope)("A-1")
    assert len(billing.paid) <= 1
    assert len(list(client.intents())) == 1


@latest_release
def test_a_released_key_is_found_behind_any_number_of_intents(real, released):
    leave(real, released, billing := Billing(), "finished", "k")
    real.agent.batch([{"resource": "allow.r", "payload": "forbidden"}] * 1_000)
    with pytest.raises(qg.Misconfigured, match="new key"):
        billing.guarded(real.agent, "allow.r", key="k", scope="globex")("A-1")
    billing.guarded(real.agent, "allow.r", key="k2", scope="globex")("A-1")
    assert billing.paid == ["A-1"] * 2


@latest_release
def test_a_renewed_standing_approval_covers_calls_with_a_stated_scope(real, released):
    def approve_standing():
        [sample] = real.held()
        create = [os.environ.get("QGATE_BIN", "qgate"), "standing", "create", sample.id]
        create += ["--digest", sample.approval_digest, "--max-intents", "9", "--for", "1h"]
        env = os.environ | real.env | {"QGATE_API_KEY": real.keys["reviewer"]}
        subprocess.run(create, env=env, check=True)
        real.reviewer.approve(sample.id)

    billing = Billing()
    older = billing.guarded(released.Gate(real.endpoints, real.keys["agent"]), "hold.r")
    for pay, held in [
        (older, released.Held),
        (billing.guarded(real.agent, "hold.r", scope="eu"), qg.Held),
    ]:
        with pytest.raises(held):
            pay(f"A-{len(billing.paid)}")
        approve_standing()
        for _ in range(2):
            pay(f"A-{len(billing.paid)}")
    assert billing.paid == ["A-0", "A-1", "A-2", "A-3"]


def test_a_scope_can_be_added_once_the_open_call_is_cancelled(gate):
    guard = functools.partial(gate.agent.guard, "hold.r", hold="raise")
    with pytest.raises(qg.Held) as held:
        guard()(refund)("A-1")
    with pytest.raises(qg.Misconfigured, match="cancel that call") as refused:
        guard(scope="acme")(refund)("A-1")
    assert refused.value.intent_id == held.value.intent_id
    gate.agent.cancel(refused.value.intent_id)
    with pytest.raises(qg.Held):
        guard(scope="acme")(refund)("A-1")


@pytest.mark.parametrize("key", [None, "k"])
def test_a_later_call_without_a_scope_does_not_strand_an_approval(gate, key):
    guard = functools.partial(gate.agent.guard, "hold.r", hold="raise", key=key)
    for scope in ("acme", ""):
        with pytest.raises(qg.Held):
            guard(scope=scope)(refund)("A-1")
    gate.reviewer.approve(gate.held(2)[0].id)
    assert guard(scope="acme")(refund)("A-1") == "A-1"


@pytest.mark.parametrize(
    ("scope", "key", "requests"), [("", "k", 2), ("a", None, 2), ("a", "k", 3)]
)
def test_only_a_key_with_a_scope_takes_a_further_request(real, scope, key, requests):
    with Server(lambda seen: seen.forward(real)) as proxy:
        client = qg.Gate(proxy.url, real.keys["agent"])
        client.guard("allow.r", action="a", scope=scope, key=key)(refund)("A-1")
    assert (len(proxy.requests), len(list(real.agent.intents()))) == (requests, 1)
