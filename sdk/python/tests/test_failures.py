"""Errors and results that a program declares to have written nothing, and doubts that end."""

import asyncio
import builtins
import json
import re
import threading
import uuid

import pytest
from support import DEADLINE, ROOT, Server, background, http_answer

import quorum_gate as qg
from quorum_gate._calls.settling import RETRY_SECONDS


class CardDeclined(Exception):
    pass


def failing(client, *errors, resource="allow.cards", **options):
    """A guarded function that raises these errors one by one, and then succeeds."""
    left = list(errors)

    @client.guard(resource, **options)
    def charge(lead_id="a"):
        if left:
            raise left.pop(0)
        return "charged"

    return charge


def outcomes(gate):
    return [(intent.phase, intent.raw["effect"]) for intent in gate.agent.intents()][::-1]


@pytest.mark.parametrize(
    ("of_gate", "of_guard"),
    [
        ({}, {"not_done": (ValueError, CardDeclined)}),
        ({}, {"not_done": CardDeclined, "key": "k"}),
        ({}, {"atomic": True, "hold": "tell"}),
        ({"not_done": [CardDeclined]}, {"not_done": ValueError}),
        ({"atomic": True}, {}),
    ],
)
def test_a_declared_error_is_raised_unchanged_and_a_retry_runs(gate, of_gate, of_guard):
    errors = [CardDeclined("card 4242"), CardDeclined()]
    charge = failing(gate.client(**of_gate), *errors, **of_guard)
    for error in errors:
        with pytest.raises(CardDeclined) as caught:
            charge()
        assert caught.value is error
    assert charge() == "charged"
    assert outcomes(gate) == [("failed", "none")] * 2 + [("succeeded", None)]
    for listed in gate.agent.intents():
        order_id = gate.agent.intent(listed.id).raw["execution_id"]
        assert "card 4242" not in str(gate.agent.execution(order_id))


def test_a_key_still_writes_once_after_a_retry(gate):
    charge = failing(gate.agent, CardDeclined(), not_done=CardDeclined, key="k")
    with pytest.raises(CardDeclined):
        charge()
    again = failing(gate.client(), CardDeclined(), key="k")
    assert [charge(), again()] == ["charged"] * 2
    assert len(outcomes(gate)) == 2


def test_the_retry_of_an_approved_call_needs_a_new_approval(gate):
    options = {"resource": "hold.cards", "hold": "raise", "key": "k", "atomic": True}
    charge = failing(gate.agent, CardDeclined(), **options)
    with pytest.raises(qg.Held) as first:
        charge()
    gate.reviewer.approve(first.value.intent_id)
    with pytest.raises(CardDeclined):
        charge()
    with pytest.raises(qg.Held) as second:
        charge()
    assert second.value.intent_id != first.value.intent_id


@pytest.mark.parametrize(
    ("error", "of_gate", "of_guard"),
    [
        (OSError(), {}, {"not_done": CardDeclined}),
        (OSError(), {"atomic": True}, {"atomic": False}),
        (qg.InDoubt("of a nested write"), {}, {"atomic": True}),
        (qg.Misconfigured("of a nested write"), {}, {"not_done": ValueError}),
    ],
)
def test_any_other_error_is_a_doubt(fake, error, of_gate, of_guard):
    with pytest.raises(qg.InDoubt):
        failing(fake.client(**of_gate), error, **of_guard)()
    assert outcomes(fake) == [("in_doubt", None)]


def test_an_interrupt_of_an_atomic_write_is_a_doubt(fake):
    with pytest.raises(KeyboardInterrupt):
        failing(fake.agent, KeyboardInterrupt(), atomic=True)()
    assert outcomes(fake) == [("in_doubt", None)]


def test_a_doubt_has_the_tools_message(fake):
    error = OSError("postgres://user:hunter2@db is read-only")
    told = failing(fake.agent, error, hold="tell")()
    assert "OSError: postgres://user:***@db is read-only" in told


def test_declared_failures_release_the_dedup_window(real):
    answers = [CardDeclined(), "Error: busy", "called", "called twice"]

    class Phone:
        @real.agent.guard("calls", not_done=CardDeclined, not_done_if=lambda r: "Error" in r)
        async def call(self, lead_id):
            if isinstance(answer := answers.pop(0), Exception):
                raise answer
            return answer

    def call(lead=uuid.uuid4().hex):  # noqa: B008
        return asyncio.run(Phone().call(lead))

    with pytest.raises(CardDeclined):
        call()
    assert [call(), call()] == ["Error: busy", "called"]
    with pytest.raises(qg.Duplicate):
        call()


@pytest.mark.parametrize("error", [KeyError("error"), qg.NotDone("no")])
def test_a_result_test_that_raises_leaves_a_doubt(fake, error):
    def test(_):
        raise error

    with pytest.raises(qg.InDoubt, match="not_done_if raised"):
        failing(fake.agent, not_done_if=test, atomic=True)()
    assert outcomes(fake) == [("in_doubt", None)]


def test_a_result_test_that_raises_on_none_does_not_lose_the_write(fake):
    call = qg.Call("allow.cards", {}, not_done_if=lambda text: text.startswith("Error"))
    assert fake.agent.run(call, lambda _: None) is None
    assert outcomes(fake) == [("succeeded", None)]


def test_a_call_that_joined_a_declared_failure_runs_itself(fake):
    started, joined = threading.Event(), threading.Event()

    def decline(_):
        started.set()
        assert joined.wait(DEADLINE)
        raise CardDeclined

    def forward(seen):
        if "/v1/changes" in seen.path:
            joined.set()
        return seen.forward(fake)

    call = qg.Call("allow.cards", {}, atomic=True)
    first = background(fake.agent.run, call, decline)
    assert started.wait(DEADLINE)
    with Server(forward) as proxy:
        assert qg.Gate(proxy.url, fake.keys["agent"]).run(call, lambda _: "own") == "own"
    assert isinstance(first.exception(DEADLINE), CardDeclined)


def test_a_worker_follows_the_declarations_of_its_gate(real):
    def decline(_):
        raise CardDeclined

    resource = f"allow.{uuid.uuid4().hex}"
    call = qg.Call(resource, {}, key="k")
    real.agent.check(call)
    real.client("admin", not_done=CardDeclined).work(decline, [resource], limit=1)
    with pytest.raises(qg.NotDone, match="CardDeclined"):
        real.agent.run(call, pytest.fail)
    assert outcomes(real) == [("failed", "none")]


@pytest.mark.parametrize(
    "options",
    [{"not_done": "ValueError"}, {"not_done": KeyboardInterrupt}, {"not_done_if": "Error"}],
)
def test_wrong_declarations_are_refused(options):
    with pytest.raises(qg.Misconfigured):
        qg.Gate().guard("r", **options)


@pytest.mark.parametrize("idempotency", ["header", "none"])
def test_a_doubt_is_reported_only_if_the_gate_does_not_settle_it(real, idempotency):
    answers = [http_answer(500, {}), http_answer(200, {"ticket": 7})]
    resource = f"allow.{uuid.uuid4().hex}"
    with Server(lambda _: answers.pop(0)) as target:
        document = {"kind": "http", "request": {"url": target.url}, "idempotency": idempotency}
        real.admin.request("PUT", f"/v1/destinations/{resource}", yaml=json.dumps(document))
        call = qg.Call(resource, {}, key="k", hold="tell")
        result = real.agent.run(call, pytest.fail)
    if idempotency == "none":
        assert "In doubt" in result
    else:
        assert result["http_status"] == 200
        assert real.agent.run(call, pytest.fail)["body"] == {"ticket": 7}


def test_each_wait_outlasts_the_gates_pause_before_that_attempt():
    source = (ROOT / "crates/server/executor/src/scheduler/dispatch.rs").read_text()
    table = re.search(r"const AGAIN_AFTER.*?= \[(.*?)\];", source, re.DOTALL)[1]
    pauses = [int(seconds) for seconds in re.findall(r"from_secs\((\d+)\)", table)]
    assert list(RETRY_SECONDS) == [1, 2, 3, 4]
    assert all(wait > pauses[attempts] for attempts, wait in RETRY_SECONDS.items())


def group(*errors):
    if not hasattr(builtins, "ExceptionGroup"):
        pytest.skip("exception groups need Python 3.11")
    return builtins.ExceptionGroup("unhandled errors in a TaskGroup", errors)


def test_the_model_reads_the_errors_in_a_group(fake):
    error = group(ValueError("12A is taken"), group(OSError("no route to db://ann:hunter2@eu")))
    with pytest.raises(qg.InDoubt) as doubt:
        failing(fake.agent, error)()
    assert "ValueError: 12A is taken; OSError: no route to db://ann:***@eu" in doubt.value.for_model


def test_a_nested_doubt_in_a_group_is_not_covered(fake):
    with pytest.raises(qg.InDoubt, match="half written"):
        failing(fake.agent, group(qg.InDoubt("half written")), atomic=True)()
