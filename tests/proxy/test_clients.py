"""Real clients are held, approved and repeated, and write exactly once whatever fails.

In each test all clients run side by side, so that they share one failure.
"""

import os
import signal
import sys
import uuid
from pathlib import Path

import pytest
from processes import Gate, Processes, kill, node_file, until
from proxy import GH_SETTINGS, Program, Proxy, proxy_for_all_services, tool
from vendor import Vendor

RESOURCES = {
    "stripe_python": "stripe.refunds.create",
    "simple_salesforce": "crm.contacts",
    "slack_sdk": "slack.chat.postmessage",
    "stripe_node": "stripe.refunds.create",
    "hubspot": "crm.contacts.update",
    "pygithub": "github.issues.create",
    "gh": "github.issues.create",
    "kubectl": "http.kubernetes.post",
}


def command(client: str, marker: str) -> list[str]:
    match client:
        case "stripe_node":
            return ["node", node_file("refund.mjs"), marker]
        case "gh":
            return [tool("gh"), "api", "repos/acme/shop/issues", "-f", f"title={marker}"]
        case "kubectl":
            server = ["--server=https://kubernetes.test", "--token=unused"]
            return [tool("kubectl"), *server, "create", "configmap", marker]
    return [sys.executable, str(Path(__file__).with_name("write.py")), client, marker]


class ApprovedWrites:
    """One write of each client, which has been held and then approved."""

    def __init__(self, clients: list[str], gate: Gate, proxy: Proxy, vendor: Vendor) -> None:
        self.gate, self.proxy, self.vendor = gate, proxy, vendor
        # Digits could look like a card number to the packs.
        letters = str.maketrans("0123456789", "ghijklmnop")
        self.markers = {client: uuid.uuid4().hex.translate(letters) for client in clients}
        self.intents = [program.expect_refusal() for program in self.start()]
        for client, intent in zip(clients, self.intents, strict=True):
            held = gate.intent(intent)
            assert (held["phase"], held["resource"]) == ("held", RESOURCES[client])
            gate.approve(intent)
        self.expect_writes(0)

    def start(self, *, fixed_key: bool = False) -> list[Program]:
        """Unless its key is fixed, a Stripe client makes a new idempotency key in each process."""
        programs = []
        for client, marker in self.markers.items():
            key = {"IDEMPOTENCY_KEY": marker} if fixed_key else {}
            programs.append(self.proxy.run(*command(client, marker), **GH_SETTINGS, **key))
        return programs

    def start_without_answers(self) -> list[Program]:
        """Returns once the vendor has made every write, and has answered none."""
        self.vendor.may_answer.clear()
        programs = self.start(fixed_key=True)
        until(lambda: all(map(self.vendor.writes, self.markers.values())), "the writes")
        return programs

    def expect_writes(self, count: int) -> None:
        found = {client: self.vendor.writes(marker) for client, marker in self.markers.items()}
        assert found == dict.fromkeys(self.markers, count)

    def expect_done_once(self) -> None:
        """A retry with a key gets the stored answer, and one without a key is refused."""
        for intent in self.intents:
            self.gate.reaches(intent, "succeeded")
        for client, program in zip(self.markers, self.start(fixed_key=True), strict=True):
            if client.startswith("stripe"):
                program.expect_success()
            else:
                assert self.gate.intent(program.expect_refusal())["phase"] != "held", client
        self.expect_writes(1)

    def expect_in_doubt(self) -> None:
        for intent in self.intents:
            self.gate.reaches(intent, "in_doubt")
        assert [program.expect_refusal() for program in self.start()] == self.intents
        self.expect_writes(1)


@pytest.fixture
def clients(request: pytest.FixtureRequest) -> list[str]:
    return list(RESOURCES)[: None if request.config.getoption("--all-clients") else 3]


@pytest.fixture
def writes(clients: list[str], processes: Processes, gate: Gate, vendor: Vendor) -> ApprovedWrites:
    return ApprovedWrites(clients, gate, proxy_for_all_services(processes, gate, vendor), vendor)


def test_approved_write_runs_once_when_it_is_repeated(writes: ApprovedWrites) -> None:
    for program in writes.start(fixed_key=True):
        program.expect_success()
    writes.expect_done_once()


def test_answer_lost_before_the_proxy_gives_one_write(writes: ApprovedWrites) -> None:
    writes.vendor.loses_answers = True
    assert [program.expect_refusal() for program in writes.start()] == writes.intents
    writes.vendor.loses_answers = False
    writes.expect_in_doubt()


def test_answer_lost_before_the_client_gives_one_write(writes: ApprovedWrites) -> None:
    for program in writes.start_without_answers():
        kill(program.process)
    writes.vendor.may_answer.set()
    writes.expect_done_once()


def test_killed_proxy_gives_one_write(
    clients: list[str], processes: Processes, gate: Gate, vendor: Vendor
) -> None:
    proxy = proxy_for_all_services(processes, gate, vendor, lease="5s")
    writes = ApprovedWrites(clients, gate, proxy, vendor)
    programs = writes.start_without_answers()
    proxy.kill_and_restart()
    vendor.may_answer.set()
    for program in programs:
        assert program.output() and program.process.returncode != 0
    writes.expect_in_doubt()


def test_killed_leader_gives_one_write(
    clients: list[str], processes: Processes, packs: Path, vendor: Vendor
) -> None:
    gate = Gate(processes, packs, nodes=3)
    writes = ApprovedWrites(clients, gate, proxy_for_all_services(processes, gate, vendor), vendor)
    programs = writes.start_without_answers()
    leader = gate.ask("/v1/cluster", key=gate.admin_key)["leader_id"] - 1
    os.kill(gate.nodes[leader]["pid"], signal.SIGKILL)
    del gate.endpoints[leader]
    vendor.may_answer.set()
    for program in programs:
        program.output()
    writes.expect_done_once()
