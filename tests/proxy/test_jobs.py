"""`qgate proxy run --job`, and what keeps a hold from leading a script astray."""

import json
import os
import shlex
import signal
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from processes import DEADLINE, QGATE, Gate, Processes, free_ports, kill, until
from proxy import CLIENT_SECRET, Proxy, Script, gate_with_policy, proxy_for_service
from test_resume import LINK, ORDERS, POLICY, SHOP, received, told
from vendor import Vendor

TRANSFER = [sys.executable, str(Path(__file__).parent / "transfer.py")]
ACCEPT = "--accept-earlier-writes"


@pytest.fixture(scope="module")
def shop_gate(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Gate]:
    with closing(Processes(tmp_path_factory.mktemp("gate"))) as processes:
        yield gate_with_policy(processes, POLICY)


@pytest.fixture
def shop(processes: Processes, shop_gate: Gate, vendor: Vendor) -> Proxy:
    """Each test has its own agent, so all of them can use the same name for their jobs."""
    return proxy_for_service(processes, shop_gate, "shop", SHOP, vendor.server_port)


def start(proxy: Proxy, texts: str, options: str = "--job pay", **env: str) -> Script:
    command = [QGATE, "proxy", "run", *options.split(), "--", *TRANSFER, *texts.split()]
    return Script(proxy.processes, command, CLIENT_SECRET | env)


def exit_code(script: Script) -> int:
    return int(script.process.wait(DEADLINE))


def follow_advice(proxy: Proxy, script: Script, label: str = "to go on") -> Script:
    return proxy.shell(script.says(rf"^qgate: {label}: (.*)\n"))


def second_proxy(proxy: Proxy) -> str:
    """Starts another proxy of the same fleet, and returns the option that selects it."""
    file = proxy.config.with_name("second.yaml")
    listen = {"listen": f"127.0.0.1:{free_ports(1)}"}
    file.write_text(json.dumps(json.loads(proxy.config.read_text()) | listen))
    proxy.processes.listening([QGATE, "proxy", "--config", file], proxy.env)
    return f"--config {file.name}"


def test_hold_never_reaches_the_script_and_a_finished_job_runs_nothing(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    first = start(shop, "debit large last")
    shop_gate.approve(first.says(LINK))
    first.expect_success()
    assert told(first) == "1 2 3"
    first.says("^qgate: the job pay has finished$")
    assert "qgate: to " not in first.output()

    shop.kill_and_restart()
    again = start(shop, "debit large last")
    again.says("^qgate: the job pay has already finished")
    assert (exit_code(again), told(again), received(vendor)) == (0, "", "debit large last")


@pytest.mark.parametrize(
    "name",
    ["scheduled__2027-01-09T06:00:00+00:00", "resume-1", "it's 5% a/b?c#d@e~resume-f", "é" * 256],
    ids=["time", "separator", "punctuation", "longest"],
)
def test_job_can_have_any_name_of_a_run(
    shop: Proxy, shop_gate: Gate, vendor: Vendor, name: str
) -> None:
    first = shop.script(*ORDERS, "a", "large", job=name)
    held = first.says(LINK)
    assert shop_gate.intent(held)["run"] == name
    first.process.terminate()
    second = follow_advice(shop, first)
    shop_gate.approve(held)
    second.expect_success()
    shop.script(*ORDERS, "a", "large", job=name).says("has already finished")
    assert received(vendor) == "a large"


def test_name_that_the_gate_would_change_is_refused(shop: Proxy) -> None:
    for name, why in {
        "a" * 257: "1 to 256",
        " ": "1 to 256",
        "..": "`..`",
        "a\tb": "control",
    }.items():
        refused = shop.script("true", job=name)
        assert exit_code(refused) == 2 and why in refused.output()


def test_resume_is_not_advised_for_a_run_that_has_finished_as_a_job(shop: Proxy) -> None:
    start(shop, "a").expect_success()
    later = start(shop, "large", "--run pay")
    later.says("has finished as a job before")
    assert "to resume" not in later.output()


@pytest.mark.parametrize(("env", "code"), [({}, 3), ({"SWALLOW": "1"}, 1)])
def test_no_clean_up_follows_a_client_that_gives_up(
    shop: Proxy, shop_gate: Gate, vendor: Vendor, env: dict[str, str], code: int
) -> None:
    first = start(shop, "debit large last", TIMEOUT="2", **env)
    assert (exit_code(first), told(first)) == (code, "1 timeout closed")
    first.says("^qgate: the job pay has not finished: a client has stopped waiting")

    shop_gate.approve(first.says(r"^  (\w+)  held "))
    second = follow_advice(shop, first)
    second.expect_success()
    assert (told(second), received(vendor)) == ("1 2 3", "debit large last")


@pytest.mark.parametrize(("key", "answers"), [("same", "2 3"), ("new", "2 closed closed")])
def test_client_that_gives_up_can_repeat_its_request(
    shop: Proxy, shop_gate: Gate, vendor: Vendor, key: str, answers: str
) -> None:
    first = start(shop, "debit large last", TIMEOUT="2", RETRY=key)
    first.says("told timeout")
    shop_gate.approve(first.says(LINK))
    assert told(first) == f"1 timeout {answers}"
    start(shop, "debit large last").expect_success()
    assert received(vendor) == "debit large last"


def test_write_waits_behind_a_held_one_whose_client_stays_connected(
    shop: Proxy, vendor: Vendor
) -> None:
    orders = shlex.join(ORDERS)
    text = f"{orders} large & until [ -e go ]; do sleep 0.02; done; timeout 2 {orders} reverse"
    first = shop.script("sh", "-c", f"{text}; kill $!", job="pay")
    first.says(LINK)
    (shop.processes.directory / "go").touch()
    assert (exit_code(first), received(vendor)) == (1, "")


@pytest.mark.parametrize("ending", ["expired", "cancelled"])
def test_hold_that_ends_undecided_closes_the_start(
    processes: Processes, shop_gate: Gate, vendor: Vendor, ending: str
) -> None:
    expiry = "3s" if ending == "expired" else "1h"
    shop = proxy_for_service(
        processes, shop_gate, "shop", SHOP, vendor.server_port, expires_in=expiry
    )
    first = start(shop, "debit large")
    if ending == "cancelled":
        shop_gate.ask(f"/v1/intents/{first.says(LINK)}/cancel", {})
    assert (told(first), received(vendor)) == (f"1 {ending} closed", "debit")

    shop.config.write_text(json.dumps(json.loads(shop.config.read_text()) | {"expires_in": "1h"}))
    shop.kill_and_restart()
    second = follow_advice(shop, first)
    shop_gate.approve(second.says(LINK))
    second.expect_success()
    assert received(vendor) == "debit large"


def test_outage_of_the_gate_closes_the_start(processes: Processes, vendor: Vendor) -> None:
    gate = gate_with_policy(processes, POLICY)
    shop = proxy_for_service(processes, gate, "shop", SHOP, vendor.server_port)
    first = start(shop, "debit pause large", TIMEOUT="1")
    first.says("paused")
    os.kill(gate.nodes[0]["pid"], signal.SIGSTOP)
    (processes.directory / "go").touch()
    first.says("told closed")
    os.kill(gate.nodes[0]["pid"], signal.SIGCONT)
    assert exit_code(first) == 3

    second = start(shop, "debit pause large")
    gate.approve(second.says(LINK))
    second.expect_success()
    assert received(vendor) == "debit large"


@pytest.mark.parametrize("to_group", [False, True])
def test_no_clean_up_follows_a_signal(shop: Proxy, vendor: Vendor, to_group: bool) -> None:
    first = start(shop, "debit pause last", SWALLOW="1")
    first.says("paused")
    (os.killpg if to_group else os.kill)(first.process.pid, signal.SIGTERM)
    assert exit_code(first) != 0
    assert received(vendor) == "debit"

    (shop.processes.directory / "go").touch()
    follow_advice(shop, first).expect_success()
    assert received(vendor) == "debit last"


def test_start_ends_with_its_proxy(shop: Proxy, vendor: Vendor) -> None:
    first = start(shop, "debit pause last", SWALLOW="1")
    first.says("paused")
    shop.kill_and_restart()
    (shop.processes.directory / "go").touch()
    assert (exit_code(first), received(vendor)) == (1, "debit")
    follow_advice(shop, first).expect_success()
    assert received(vendor) == "debit last"


def test_script_that_outlives_qgate_makes_no_write(shop: Proxy, vendor: Vendor) -> None:
    first = start(shop, "debit pause last")
    first.says("paused")
    first.process.kill()
    (shop.processes.directory / "go").touch()
    until(lambda: "told closed" in first.process.log.read_text(), "the refusal")
    start(shop, "debit pause last").expect_success()
    assert received(vendor) == "debit last"


def test_job_whose_exit_was_not_recorded_only_replays(shop: Proxy, vendor: Vendor) -> None:
    first = start(shop, "debit last pause")
    first.says("paused")
    kill(first.process)
    (shop.processes.directory / "go").touch()
    second = start(shop, "debit last pause")
    assert (exit_code(second), told(second), received(vendor)) == (0, "1 2", "debit last")


@pytest.mark.parametrize("text", ["large", "declined"])
def test_writes_after_a_rejection_or_a_failure_must_be_accepted(
    shop: Proxy, shop_gate: Gate, vendor: Vendor, text: str
) -> None:
    first = start(shop, f"debit {text}")
    if text == "large":
        shop_gate.ask(f"/v1/intents/{first.says(LINK)}/reject", {"reason": "No."})
    assert exit_code(first) == 3 and received(vendor).endswith(" reverse")
    assert ACCEPT in first.says(r"^qgate: to go on: (.*)")
    before = received(vendor)

    # A refusal changes nothing, so a scheduler's next retry is refused too.
    for _ in range(2):
        refused = start(shop, "debit last")
        listed = refused.says(r"after an error: 1\n  (\w+)  succeeded ")
        assert shop_gate.intent(listed)["payload"] == {"text": "reverse"}
        assert exit_code(refused) == 1 and ACCEPT in refused.output()

    # Once is enough, even if that start is interrupted.
    accepted = start(shop, "debit pause", f"--job pay {ACCEPT}")
    accepted.says("paused")
    kill(accepted.process)
    last = start(shop, "debit last")
    last.expect_success()
    last.says(rf"did not repeat: 1\n  {listed} ")
    assert received(vendor) == f"{before} last"


@pytest.mark.parametrize("rest", ["last", ""])
def test_clean_up_after_an_error_that_the_proxy_never_saw_must_be_accepted(
    shop: Proxy, vendor: Vendor, rest: str
) -> None:
    assert told(start(shop, f"debit read {rest}")) == "1 2"
    (shop.processes.directory / "input").touch()
    second = start(shop, f"debit read {rest}")
    assert exit_code(second) != 0
    refused = start(shop, f"debit read {rest}")
    refused.says("after an error: 1$")
    assert (exit_code(refused), received(vendor)) == (1, "debit reverse")
    follow_advice(shop, second).expect_success()
    assert received(vendor) == f"debit reverse {rest}".strip()


def test_revision_is_named_in_the_summary(shop: Proxy, shop_gate: Gate, vendor: Vendor) -> None:
    job = start(shop, "debit large")
    held = job.says(LINK)
    shop_gate.approve(held, payload={"text": "medium"})
    job.expect_success()
    job.says(rf"a reviewer's values instead of the program's: 1\n  {held} ")
    assert received(vendor) == "debit medium"


def test_equal_writes_without_keys_go_on_once_their_route_says_so(
    shop: Proxy, vendor: Vendor
) -> None:
    post = """curl --fail --json '{"text": "debit"}' https://shop.test/orders"""
    line = "qgate proxy run --job pay -- sh -c " + shlex.quote(f"{post} && {post}")
    first = shop.shell(line)
    first.says("set `repeats: true` on their route")
    assert exit_code(first) != 0 and received(vendor) == "debit"

    config = json.loads(shop.config.read_text())
    config["services"]["shop"]["routes"][0]["repeats"] = True
    shop.config.write_text(json.dumps(config))
    shop.kill_and_restart()
    shop.shell(line).expect_success()
    assert received(vendor) == "debit debit"


def test_failure_is_not_replayed_once_its_write_has_succeeded(shop: Proxy, vendor: Vendor) -> None:
    assert told(start(shop, "locked pause last")) == "409 2"
    shop.script(*ORDERS, "unlock").expect_success()
    second = start(shop, "locked a pause last", f"--job pay {ACCEPT}")
    second.says("paused")
    kill(second.process)
    (shop.processes.directory / "go").touch()
    start(shop, "locked a pause last").expect_success()
    assert received(vendor) == "locked reverse unlock locked a last"


def test_new_job_withdraws_the_hold_of_another_path(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    assert told(start(shop, "a large", TIMEOUT="1")) == "1 timeout closed"
    second = start(shop, "b")
    diverged = second.says(LINK)
    second.process.terminate()
    second.says("give the job a new name")
    start(shop, "b", "--job rest").expect_success()
    assert (shop_gate.intent(diverged)["phase"], received(vendor)) == ("cancelled", "a b")


def test_failure_that_a_later_start_gets_past_needs_no_option(shop: Proxy, vendor: Vendor) -> None:
    def orders(*texts: str) -> Script:
        return shop.script(*ORDERS, *texts, job="pay")

    assert told(orders("a", "locked")) == "1 409"
    assert told(shop.script(*ORDERS, "unlock")) == "3"
    assert told(orders("a", "locked", "b", "declined")) == "1 4 5 402"
    last = orders("a", "locked", "b", "c")
    assert (exit_code(last), told(last)) == (0, "1 4 5 7")


@pytest.mark.parametrize("options", [("--job", "--job"), ("--run", "--resume"), ("--run", "--job")])
def test_start_through_another_proxy_supersedes_the_first(
    shop: Proxy, vendor: Vendor, options: tuple[str, str]
) -> None:
    other = second_proxy(shop)
    first = start(shop, "a pause b c", f"{options[0]} pay")
    first.says("paused")
    second = start(shop, "a pause b c", f"{other} {options[1]} pay")
    second.says("paused")
    (shop.processes.directory / "go").touch()
    second.expect_success()
    assert told(first).startswith("1 cannot_resume") and received(vendor) == "a b c"
    assert "qgate proxy run" not in first.output()


def test_approval_goes_to_the_start_that_has_taken_over(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    first = start(shop, "debit large last")
    held = first.says(LINK)
    second = start(shop, "debit large last", f"{second_proxy(shop)} --job pay")
    assert second.says(LINK) == held
    shop_gate.approve(held)
    second.expect_success()
    assert (exit_code(first), received(vendor)) == (3, "debit large last")


def test_workers_share_a_run_also_after_it_was_resumed(shop: Proxy, vendor: Vendor) -> None:
    other = second_proxy(shop)
    start(shop, "a", "--run pay").expect_success()
    start(shop, "a", "--resume pay").expect_success()
    workers = [start(shop, "pause b", "--run pay"), start(shop, "pause c", f"{other} --run pay")]
    workers.append(
        Script(shop.processes, [*TRANSFER, "pause", "d"], shop.variables("--run", "pay"))
    )
    for worker in workers:
        worker.says("paused")
    (shop.processes.directory / "go").touch()
    assert [exit_code(worker) for worker in workers] == [0, 0, 0]
    assert sorted(received(vendor).split()) == ["a", "b", "c", "d"]


def test_job_with_an_erased_write_is_refused(shop: Proxy, shop_gate: Gate, vendor: Vendor) -> None:
    first = start(shop, "debit large", TIMEOUT="1")
    written = first.says(r"^  (\w+)  succeeded ")
    shop_gate.ask(f"/v1/intents/{written}/redact", {"reason": "Asked."}, key=shop_gate.admin_key)
    second = start(shop, "debit large")
    second.says("one of its writes was erased")
    assert (exit_code(second), received(vendor)) == (1, "debit")


def test_job_with_an_undone_write_is_refused(processes: Processes, vendor: Vendor) -> None:
    gate = gate_with_policy(processes, POLICY)
    shop = proxy_for_service(processes, gate, "shop", SHOP, vendor.server_port)
    undone = start(shop, "large", TIMEOUT="2").says(r"^  (\w+)  held ")
    gate.write_and_undo(undone, shop.env["QGATE_API_KEY"])
    second = start(shop, "large last")
    second.says(f"{undone} was undone")
    assert (exit_code(second), received(vendor)) == (1, "")


def test_finished_job_withdraws_the_hold_that_it_no_longer_needs(
    shop: Proxy, shop_gate: Gate
) -> None:
    held = start(shop, "debit large", TIMEOUT="2").says(r"^  (\w+)  held ")
    second = start(shop, "debit")
    second.expect_success()
    second.says(rf"did not repeat: 1\n  {held}  cancelled ")


def test_resume_after_a_clean_up_needs_the_option_and_then_one_approval(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    first = start(shop, "debit large a b", "--run pay")
    shop_gate.approve(first.expect_refusal())
    refused = start(shop, "debit large a b", "--resume pay")
    assert (exit_code(refused), received(vendor)) == (1, "debit reverse")

    second = follow_advice(shop, first, "to resume")
    second.expect_success()
    second.says("^qgate: earlier writes that this start did not repeat: 1$")
    assert received(vendor) == "debit reverse large a b"


def test_start_that_is_not_resumed_withdraws_the_hold_of_another_path(
    shop: Proxy, shop_gate: Gate, vendor: Vendor
) -> None:
    first = shop.script(*ORDERS, "a", "large", "b")
    shop_gate.approve(first.expect_refusal())
    second = shop.script(*ORDERS, "b", resume=first.run)
    diverged = second.says(LINK)
    kill(second.process)
    shop.shell(f"qgate proxy run --run {first.run} -- {shlex.join(ORDERS)} b").expect_success()
    assert received(vendor) == "a b"
    assert shop_gate.intent(diverged)["phase"] == "cancelled"


def test_hold_that_the_policy_asks_for_too_is_kept(shop: Proxy, shop_gate: Gate) -> None:
    first = shop.script(*ORDERS, "a")
    first.expect_success()
    held = shop.script(*ORDERS, "large", resume=first.run).says(LINK)
    assert shop.script(*ORDERS, "large").expect_refusal() == held
