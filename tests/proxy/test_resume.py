"""`qgate proxy run`, and scripts that start again without repeating their writes."""

import json
import os
import shlex
import signal
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from processes import DEADLINE, Gate, Processes, kill, until
from proxy import Proxy, Script, gate_with_policy, proxy_for_service
from vendor import Vendor

HERE = Path(__file__).parent
ORDERS = [sys.executable, str(HERE / "orders.py")]
LINK = r"/#/intent/(\w+)\n"
POLICY = """
gates:
  - {name: orders, resource: orders, policies: [require_approval_when: payload.text == "large"]}
"""
SHOP = {
    "credentials": {"Authorization": "Bearer ${secret:shop}"},
    "routes": [{"match": "POST /orders", "resource": "orders", "ignore": ["meta.sent_at"]}],
}


@pytest.fixture(scope="module")
def shop_gate(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Gate]:
    with closing(Processes(tmp_path_factory.mktemp("gate"))) as processes:
        yield gate_with_policy(processes, POLICY)


@pytest.fixture
def shop(processes: Processes, shop_gate: Gate, vendor: Vendor) -> Proxy:
    return proxy_for_service(processes, shop_gate, "shop", SHOP, vendor.server_port)


def told(script: Script) -> str:
    """For each write, its number at the vendor or the code of its refusal."""
    return " ".join(script.lines("told "))


def received(vendor: Vendor) -> str:
    return " ".join(json.loads(body)["text"] for body in vendor.bodies)


def test_stripe_script_that_is_resumed_as_a_job_makes_each_write_once(
    processes: Processes, gate: Gate, vendor: Vendor
) -> None:
    proxy = proxy_for_service(processes, gate, "stripe", {"use": "stripe"}, vendor.server_port)
    command = [sys.executable, str(HERE / "refunds.py")]
    refunds = ["a as 1", "b as 2", "c as 3", "d as 4", "e as 5"]

    first = proxy.script(*command)
    gate.approve(first.expect_refusal())
    assert first.lines("refunded ") == refunds[:2]

    proxy.kill_and_restart()
    second = proxy.script(*command, resume=first.run)
    gate.approve(second.says(LINK))
    second.expect_success()
    assert second.lines("refunded ") == refunds
    proxy.script(*command, resume=first.run).says("has already finished")
    assert [vendor.writes(f"ch_{charge}") for charge in "abcde"] == [1] * 5


def test_run_prints_holds_writes_and_a_command_that_resumes_it(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    first = shop.script(*ORDERS, "it's small", "large", "last")
    held = first.expect_refusal()
    assert (first.process.returncode, told(first)) == (3, "1 held")
    assert first.output().count(f"  {shop_gate.endpoints[0]}/#/intent/{held}\n") == 1
    written = first.says(r"^qgate: written in this run: 1\n  (\w+)  succeeded  orders ")
    assert shop_gate.intent(written)["payload"]["text"] == "it's small"
    first.says(rf"^qgate: other writes of this run: 1\n  {held}  held  orders ")
    first.says(rf"^qgate: to undo: +qgate undo --run {first.run}$")

    shop_gate.approve(held)
    second = shop.shell(first.says(r"^qgate: to resume: (.*)"))
    second.expect_success()
    assert (told(second), received(vendor)) == ("1 2 3", "it's small large last")
    second.says(r"^qgate: written in this run: 3$")


def test_pasted_resume_has_the_original_arguments(
    shop: Proxy, shop_gate: Gate, tmp_path: Path
) -> None:
    arguments = [b"two\nlines\n", "no\u00a0break!".encode(), b"\x1b[2J", b"caf\xe9", b"-n", b""]
    seen = tmp_path / "arguments"
    script = f'printf "%s\\0" "$@" >{shlex.quote(str(seen))}; {shlex.join([*ORDERS, "large"])}'
    first = shop.script("sh", "-c", script, "sh", *map(os.fsdecode, arguments))
    shop_gate.approve(first.expect_refusal())
    seen.unlink()
    shop.shell(first.says(r"^qgate: to resume: (.*)")).expect_success()
    assert seen.read_bytes().split(b"\0")[:-1] == arguments


def test_hold_is_printed_while_the_script_waits(
    processes: Processes, shop_gate: Gate, vendor: Vendor
) -> None:
    patient = {**SHOP, "wait": "10m"}
    shop = proxy_for_service(processes, shop_gate, "shop", patient, vendor.server_port)
    script = shop.script(*ORDERS, "large")
    shop_gate.approve(script.says(r"/#/intent/(\w+)\n"))
    script.expect_success()
    assert received(vendor) == "large"


def test_run_passes_on_signals_and_the_exit_code(shop: Proxy) -> None:
    waits = "print('ready', flush=True); signal.sigwait([signal.SIGUSR1])"
    traps = "signal.pthread_sigmask(signal.SIG_BLOCK, [15]); print('ready', flush=True)"
    cases = {waits: 128 + signal.SIGTERM, f"{traps}; signal.sigwait([15]); exit(42)": 42}
    for program, code in cases.items():
        script = shop.script(sys.executable, "-c", f"import signal; {program}")
        script.says("ready")
        script.process.terminate()
        assert script.process.wait(DEADLINE) == code
        script.says(f"^qgate: {script.run} has no writes$")


def test_program_does_not_start_without_its_run_or_its_proxy(shop: Proxy, tmp_path: Path) -> None:
    unknown = shop.script("touch", "started", resume="mistyped")
    unknown.says("no writes in mistyped")
    kill(shop.process)
    alone = shop.script("touch", "started")
    alone.says("start it with `qgate proxy`")
    assert unknown.process.wait(DEADLINE) != 0 and alone.process.wait(DEADLINE) != 0
    assert not (tmp_path / "started").exists()


def test_run_without_a_name_is_refused_and_its_advice_works(shop: Proxy, vendor: Vendor) -> None:
    orders = shlex.join([*ORDERS, "small"])
    nameless = shop.shell(f"qgate proxy run -- {orders}")
    assert (nameless.process.wait(DEADLINE), received(vendor)) == (2, "")
    option = nameless.says(r"add (--job) NAME")
    for _ in range(2):
        shop.shell(f"qgate proxy run {option} january -- {orders}").expect_success()
    assert received(vendor) == "small"


def test_variables_resume_a_run_and_equal_writes_keep_their_answers(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    first = shop.script(*ORDERS, "same", "same", "large")
    shop_gate.approve(first.expect_refusal())
    variables = shop.variables("--resume", first.run)
    second = Script(shop.processes, [*ORDERS, "same", "same", "large", "same"], variables)
    assert (told(second), received(vendor)) == ("1 2 3 4", "same same large same")

    # A new proxy does not know how far that start has come.
    shop.kill_and_restart()
    assert told(Script(shop.processes, [*ORDERS, "same"], variables)) == "cannot_resume"
    assert len(vendor.bodies) == 4


def test_write_on_another_path_is_held_with_the_reason(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    first = shop.script(*ORDERS, "one", "two", "large")
    shop_gate.approve(first.expect_refusal())
    other_path = [*ORDERS, "one", "other", "two", "large"]
    second = shop.script(*other_path, resume=first.run)
    diverged = second.says(LINK)
    assert received(vendor) == "one two"
    second.says("^qgate: Held .*takes another path than before")

    shop_gate.approve(diverged)
    assert told(second) == "1 3 2 4"
    assert received(vendor) == "one two other large"


def test_script_that_goes_on_after_refusals_takes_the_same_path(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    command = [*ORDERS, "--go-on", "declined", "large", "small"]
    first = shop.script(*command)
    assert told(first) == told(shop.resumed_in_shell(first.run, *command)) == "402 held 2"
    shop_gate.approve(first.says(r"/#/intent/(\w+)\n"))
    for _ in range(2):
        assert told(shop.resumed_in_shell(first.run, *command)) == "402 3 2"
    assert received(vendor) == "declined small large"


def test_write_that_failed_and_later_succeeded_gets_both_answers(
    shop: Proxy, vendor: Vendor
) -> None:
    command = [*ORDERS, "--go-on", "locked", "unlock", "locked"]
    first = shop.script(*command)
    assert told(first) == told(shop.resumed_in_shell(first.run, *command)) == "409 2 3"
    assert received(vendor) == "locked unlock locked"


def test_resume_refuses_the_writes_of_an_earlier_start(shop: Proxy, vendor: Vendor) -> None:
    earlier = shop.variables()
    run = earlier["QGATE_RUN"]
    assert told(Script(shop.processes, [*ORDERS, "first"], earlier)) == "1"
    assert told(shop.script(*ORDERS, "first", "second", resume=run)) == "1 2"
    assert told(Script(shop.processes, [*ORDERS, "second"], earlier)) == "cannot_resume"
    assert told(shop.shell(f"qgate proxy run --run {run} -- {shlex.join(ORDERS)} third")) == "3"
    assert received(vendor) == "first second third"


def test_key_that_another_run_has_used_still_gets_its_answer(shop: Proxy, vendor: Vendor) -> None:
    assert told(shop.script(*ORDERS, "own key")) == "1"
    command = [*ORDERS, "own key", "after the key"]
    first = shop.script(*command)
    assert told(first) == told(shop.script(*command, resume=first.run)) == "1 2"
    assert received(vendor) == "own key after the key"


def test_hold_that_another_run_has_begun_is_written_once(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    earlier = shop.script(*ORDERS, "large")
    held = earlier.expect_refusal()
    first = shop.script(*ORDERS, "large", "last")
    assert first.expect_refusal() == held
    shop_gate.approve(held)
    command = first.says(r"^qgate: to resume: (.*)")
    assert [told(shop.shell(command)) for _ in range(2)] == ["1 2", ""]
    assert told(shop.resumed_in_shell(earlier.run, *ORDERS, "large")) == "held"
    assert received(vendor) == "large last"


def test_resume_stops_at_a_write_in_doubt(shop: Proxy, shop_gate: Gate, vendor: Vendor) -> None:
    vendor.loses_answers = True
    first = shop.script(*ORDERS, "lost", "next")
    lost = first.expect_refusal()
    vendor.loses_answers = False
    shop_gate.reaches(lost, "in_doubt")

    second = shop.script(*ORDERS, "--go-on", "lost", "lost", "next", resume=first.run)
    assert told(second) == "cannot_resume cannot_resume closed"
    second.says(f"{lost} is in doubt")

    # A reviewer can say that it has happened, but not what the vendor answered.
    shop_gate.ask(f"/v1/intents/{lost}/resolve", {"outcome": "succeeded", "reason": "It is there."})
    third = shop.script(*ORDERS, "lost", "next", resume=first.run)
    third.says(f"the answer to its write {lost} was not stored")
    assert (told(third), received(vendor)) == ("cannot_resume", "lost")


def test_resume_stops_at_the_write_of_a_killed_proxy(
    processes: Processes, shop_gate: Gate, vendor: Vendor
) -> None:
    shop = proxy_for_service(processes, shop_gate, "shop", SHOP, vendor.server_port, lease="5s")
    vendor.may_answer.clear()
    first = shop.script(*ORDERS, "cut", "next")
    until(lambda: vendor.bodies, "the write")
    shop.kill_and_restart()
    vendor.may_answer.set()
    assert told(first) == ""
    second = shop.script(*ORDERS, "--go-on", "cut", "next", resume=first.run)
    assert (told(second), received(vendor)) == ("cannot_resume closed", "cut")


def test_resume_stops_at_an_undone_write(processes: Processes, vendor: Vendor) -> None:
    # On the shared gate, the worker could claim another test's write.
    shop_gate = gate_with_policy(processes, POLICY)
    shop = proxy_for_service(processes, shop_gate, "shop", SHOP, vendor.server_port)
    first = shop.script(*ORDERS, "small", "large", "next")
    undone = first.expect_refusal()
    shop_gate.write_and_undo(undone, shop.env["QGATE_API_KEY"])
    second = shop.resumed_in_shell(first.run, *ORDERS, "--go-on", "small", "large", "next")
    assert (told(second), received(vendor)) == ("1 cannot_resume cannot_resume", "small")


def test_ignored_field_does_not_count_and_the_approved_value_is_sent(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    first = shop.script("env", "NOW=monday", *ORDERS, "small", "large")
    shop_gate.approve(first.expect_refusal())
    second = shop.script("env", "NOW=tuesday", *ORDERS, "small", "large", "new", resume=first.run)
    assert told(second) == "1 2 3"
    times = [json.loads(body)["meta"]["sent_at"] for body in vendor.bodies]
    assert times == ["monday", "monday", "tuesday"]


def test_ignored_field_does_not_count_in_a_single_repeat(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    shop_gate.approve(shop.script("env", "NOW=monday", *ORDERS, "large").expect_refusal())
    assert told(shop.script("env", "NOW=tuesday", *ORDERS, "large")) == "1"
    assert [json.loads(body)["meta"] for body in vendor.bodies] == [{"sent_at": "monday"}]
