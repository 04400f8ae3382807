"""What a guard promises. Every test runs against the real gate and against the fake."""

import asyncio
import copy
import threading
from contextlib import nullcontext

import pytest
from support import DEADLINE, background

import quorum_gate as qg


def recorder(gate, resource, **options):
    writes = []

    @gate.agent.guard(resource, **options)
    def write(text: str, amount: int = 1) -> int:
        writes.append((text, amount))
        return amount

    return write, writes


def raised(kind, function, *args, **kwargs):
    with pytest.raises(kind) as caught:
        function(*args, **kwargs)
    assert type(caught.value) is kind
    return caught.value


def test_an_allowed_call_runs_once_and_is_reported(gate):
    write, writes = recorder(gate, "allow.notes")
    assert write("a", amount=7) == 7
    assert writes == [("a", 7)]
    (listed,) = gate.agent.intents()
    intent = gate.agent.intent(listed.id)
    assert (intent.phase, intent.payload) == ("succeeded", {"text": "a", "amount": 7})
    assert gate.agent.execution(intent.raw["execution_id"])["result"] == {"value": 7}


def test_a_blocked_call_does_not_run(gate):
    write, writes = recorder(gate, "allow.notes")
    error = raised(qg.Blocked, write, "forbidden")
    assert [reason.outcome for reason in error.reasons] == ["block"]
    assert error.reasons[0].message in error.for_model
    assert writes == []


def test_a_held_call_says_where_to_decide_and_waits(gate, caplog):
    write, writes = recorder(gate, "hold.notes")
    call = background(write, "a")
    (intent,) = gate.held()
    assert writes == []
    gate.reviewer.approve(intent.id)
    assert call.result(DEADLINE) == 1
    assert writes == [("a", 1)]
    assert f"{gate.endpoints[0]}/#/intent/{intent.id}" in caplog.text


@pytest.mark.parametrize(("verb", "kind"), [("reject", qg.Rejected), ("cancel", qg.Cancelled)])
def test_a_refused_call_has_the_reviewers_reason(gate, verb, kind):
    write, writes = recorder(gate, "hold.notes")
    call = background(write, "a")
    getattr(gate.reviewer, verb)(gate.held()[0].id, reason="wrong list")
    assert "wrong list" in raised(kind, call.result, DEADLINE).for_model
    assert writes == []


def test_a_call_that_nobody_decides_expires(gate):
    write, writes = recorder(gate, "hold.notes", expires_in="1s")
    raised(qg.Expired, write, "a")
    assert writes == []


@pytest.mark.parametrize("options", [{"hold": "raise"}, {"timeout": 0.05}])
def test_repeats_of_a_held_call_are_one_intent_and_one_write(gate, options):
    write, writes = recorder(gate, "hold.notes", **options)
    first, second = raised(qg.Held, write, "a"), raised(qg.Held, write, "a", 1)
    assert first.intent_id == second.intent_id
    assert second.reasons == first.reasons != ()
    gate.reviewer.approve(first.intent_id)
    assert write("a") == 1
    assert writes == [("a", 1)]


def test_without_join_equal_calls_are_two_intents(gate):
    write, _ = recorder(gate, "hold.notes", hold="raise", join=False)
    assert raised(qg.Held, write, "a").intent_id != raised(qg.Held, write, "a").intent_id


def test_tell_returns_text_for_every_outcome(gate, caplog):
    hold, writes = recorder(gate, "hold.notes", hold="tell")
    text = hold("a")
    assert gate.held()[0].id in text
    assert gate.held()[0].url in caplog.text
    assert "Nothing was written. Do not repeat" in text
    assert recorder(gate, "allow.notes", hold="tell")[0]("forbidden").startswith("Blocked")
    assert writes == []
    assert "approved but not yet carried out, make the same call again" in text
    gate.reviewer.approve(gate.held()[0].id)
    assert (hold("a"), writes) == (1, [("a", 1)])


def test_a_key_returns_the_recorded_result(gate):
    write, writes = recorder(gate, "allow.notes", key="note {text} é")
    assert [write("a", 5), write("a", 5), write("b", 6)] == [5, 5, 6]
    raised(qg.KeyReused, write, "a", 9)
    assert writes == [("a", 5), ("b", 6)]
    other, _ = recorder(gate, "allow.other", key=lambda text, amount: f"note {text} é")
    assert other("a", 8) == 8


def test_a_replay_and_a_revision_are_recorded_and_told(gate):
    write, writes = recorder(gate, "hold.notes", key="k", hold="tell")
    write("a", 900)
    revised = gate.reviewer.revise(gate.held()[0].id, {"text": "a", "amount": 90})
    gate.reviewer.approve(revised.id, digest=revised.approval_digest)
    with qg.record_outcomes() as outcomes:
        first, second = write("a", 900), write("a", 900)
    assert [(o.is_replay, o.revised["amount"]) for o in outcomes] == [(False, 90), (True, 90)]
    assert all(told.startswith("90\n") and "90 instead of 900" in told for told in (first, second))
    assert writes == [("a", 90)]


def test_a_repeat_in_the_same_transaction_is_told_of_a_revision(gate):
    write, writes = recorder(gate, "hold.notes", key="k", hold="tell")
    write("a", 900)
    revised = gate.reviewer.revise(gate.held()[0].id, {"text": "a", "amount": 90})
    gate.reviewer.approve(revised.id, digest=revised.approval_digest)
    with qg.Transaction(nullcontext(), "hold.*"):
        write("a", 900)
        assert "90 instead of 900" in write("a", 900)
    assert writes == [("a", 90)]


def test_a_key_remembers_a_rejection(gate):
    write, _ = recorder(gate, "hold.notes", key="k", hold="raise")
    gate.reviewer.reject(raised(qg.Held, write, "a").intent_id)
    raised(qg.Rejected, write, "a")


def test_callers_that_race_for_one_call_write_once_and_share_the_result(gate):
    writes = []

    def perform(arguments):
        writes.append(arguments)
        return "done"

    call = qg.Call("hold.notes", {"n": 1}, key="k")
    racers = [background(gate.client().run, call, perform) for _ in range(6)]
    gate.reviewer.approve(gate.held()[0].id)
    assert [racer.result(DEADLINE) for racer in racers] == ["done"] * 6
    assert writes == [{"n": 1}]


def test_a_call_that_another_caller_is_running_is_in_doubt_after_the_timeout(gate):
    started, release = threading.Event(), threading.Event()
    call = qg.Call("allow.notes", {}, key="k", timeout=0)
    first = background(gate.agent.run, call, lambda _: started.set() or release.wait(DEADLINE))
    assert started.wait(DEADLINE)
    raised(qg.InDoubt, gate.agent.run, call, pytest.fail)
    release.set()
    assert first.result(DEADLINE) is gate.agent.run(call, pytest.fail) is True


@pytest.mark.parametrize(
    ("error", "kind", "effect"),
    [
        (OSError("postgres://user:hunter2@db"), qg.InDoubt, None),
        (qg.NotDone("the CRM is read-only"), qg.NotDone, "none"),
        (qg.NotDone("of a nested write", intent_id="int_1"), qg.InDoubt, None),
    ],
)
def test_a_failure_is_recorded_and_not_repeated(gate, error, kind, effect):
    runs = []

    @gate.agent.guard("allow.notes", key="k")
    def write():
        runs.append(1)
        raise copy.copy(error)

    first, second = raised(kind, write), raised(kind, write)
    assert runs == [1]
    assert first.intent_id == second.intent_id
    assert kind is qg.NotDone or type(first.__cause__) is type(error)
    intent = gate.agent.intent(first.intent_id)
    assert (intent.phase, intent.raw["effect"]) == ("failed" if effect else "in_doubt", effect)
    assert "hunter2" not in f"{intent.raw} {first} {second}"


def test_a_retry_without_a_key_joins_the_doubt_until_a_person_resolves_it(gate):
    runs = []

    @gate.agent.guard("allow.retried")
    def write():
        runs.append(1)
        raise TimeoutError

    (intent_id,) = {raised(qg.InDoubt, write).intent_id for _ in range(6)}
    assert runs == [1]
    gate.reviewer.resolve(intent_id, "failed", reason="not at the target", effect="none")
    assert raised(qg.InDoubt, write).intent_id != intent_id
    assert runs == [1, 1]


@pytest.mark.parametrize(
    ("value", "keep"),
    [(5, False), (object(), True), ("x" * 2**20, True), ("\ud800", True)],
    ids=["not kept", "no JSON", "too large", "no Unicode"],
)
def test_a_result_that_is_not_kept_still_ends_the_call(gate, value, keep):
    call = qg.Call("allow.notes", {}, key="k", keep_result=keep)
    assert gate.agent.run(call, lambda _: value) is value
    error = raised(qg.AlreadyDone, gate.agent.run, call, pytest.fail)
    assert gate.agent.intent(error.intent_id).phase == "succeeded"


def test_what_a_reviewer_revised_is_written(gate):
    write, writes = recorder(gate, "hold.notes", key="k")
    call = background(write, "a", 100)
    revised = gate.reviewer.revise(gate.held()[0].id, {"text": "b", "amount": 10})
    assert raised(qg.Refused, gate.reviewer.approve, revised.id).code == "digest_required"
    gate.reviewer.approve(revised.id, digest=revised.approval_digest)
    assert call.result(DEADLINE) == write("a", 100) == 10
    assert writes == [("b", 10)]


@pytest.mark.parametrize("payload", [{"text": "a", "amount": "ten"}, {"text": "a"}, ["a", 1]])
def test_a_revision_that_does_not_fit_is_not_written(gate, payload):
    write, writes = recorder(gate, "hold.notes")
    call = background(write, "a", 100)
    revised = gate.reviewer.revise(gate.held()[0].id, payload)
    gate.reviewer.approve(revised.id, digest=revised.approval_digest)
    raised(qg.NotDone, call.result, DEADLINE)
    assert gate.agent.intent(revised.id).raw["effect"] == "none"
    assert writes == []


def test_a_dry_run_stores_and_runs_nothing(gate):
    write, writes = recorder(gate, "hold.notes", dry_run=True)
    assert write("a").outcome == "hold"
    assert "would allow" in recorder(gate, "allow.notes", dry_run=True, hold="tell")[0]("a")
    assert writes == list(gate.agent.intents()) == []


def test_check_submits_without_claiming(gate):
    call = qg.Call("hold.notes", {"n": 1}, key="k", hold="raise")
    intent = gate.agent.check(call)
    assert isinstance(intent.error(), qg.Held)
    gate.reviewer.approve(intent.id)
    assert asyncio.run(gate.agent.acheck(call)).phase == "allowed"
    assert gate.agent.run(call, lambda approved: approved) == {"n": 1}


def test_async_methods_are_guarded(gate):
    client = gate.async_client()

    class Crm:
        @client.guard("hold.notes")
        async def write(self, text):
            return self, text

    async def main():
        crm = Crm()
        call = asyncio.create_task(crm.write("a"))
        (intent,) = await asyncio.to_thread(gate.held)
        assert (await client.intent(intent.id)).payload == {"text": "a"}
        await gate.async_client("reviewer").approve(intent.id)
        assert await call == (crm, "a")

    asyncio.run(main())


def test_the_plain_client_takes_an_intent_through_its_life(gate):
    intent = gate.agent.submit("hold.notes", {"n": 1}, key="k")
    assert raised(qg.Refused, gate.agent.approve, intent.id).status == 403
    assert raised(qg.Refused, gate.agent.execute, intent.id).code == "not_allowed"
    assert gate.agent.wait(intent.id, timeout=0.01).phase == "held"
    assert gate.reviewer.wait(intent.id, timeout=0.01).phase == "held"
    ends = [background(c.wait, intent.id, until="done") for c in (gate.agent, gate.reviewer)]
    gate.reviewer.approve(intent.id, digest=intent.approval_digest)
    assert gate.agent.submit("hold.notes", {"n": 1}, key="k").phase == "allowed"
    order = gate.agent.execute(intent.id)
    assert (order.payload, order.run_by) == ({"n": 1}, "caller")
    assert order.token not in repr(order)
    gate.agent.heartbeat(order)
    for _ in range(2):
        gate.agent.report(order, "succeeded", result={"rows": 1})
    assert raised(qg.Refused, gate.agent.report, order, "failed").code == "already_reported"
    assert raised(qg.Refused, gate.agent.heartbeat, order).code == "order_over"
    assert [end.result(DEADLINE).phase for end in ends] == ["succeeded"] * 2


def test_the_fakes_clock_moves_and_its_limits_are_named(fake):
    intent = fake.agent.submit("hold.notes", {})
    fake.advance(3 * 24 * 3600)
    assert fake.agent.intent(intent.id).phase == "expired"
    assert raised(qg.Refused, fake.admin.claim).code == "not_in_fake"


def test_an_unknown_key_writes_nothing(gate):
    stranger = qg.Gate(gate.endpoints, "gate_sk_" + "0" * 48)
    error = raised(qg.Refused, stranger.run, qg.Call("allow.notes", {}), pytest.fail)
    assert error.status == 401
    assert "gate_sk_0" not in f"{error} {error!r} {stranger!r} {stranger._settings}"
