"""Writes whose answers are lost, at a service that honours idempotency keys."""

import sys
import threading
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from processes import DEADLINE, Gate, Processes, free_ports, kill, until
from proxy import Proxy, gate_with_policy, proxy_for_service
from vendor import send_json, serving

HERE = Path(__file__).parent
ORDERS = [sys.executable, str(HERE / "orders.py")]
POLICY = """
gates:
  - {name: orders, resource: orders, policies: [require_approval_when: payload.text == "large"]}
"""


class Bank(ThreadingHTTPServer):
    """Makes one write for each key, and marks its stored answers as Stripe does.

    Each request takes the next of `faults`: "lose" drops the answer, "stall" does so once
    `may_drop` is set, and a status refuses the request before its key is read.
    """

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.requests: list[tuple[str, bytes]] = []
        self.writes: list[str] = []
        self.faults: list[str | int] = []
        self.status = 200
        self.may_drop = threading.Event()


class Handler(BaseHTTPRequestHandler):
    server: Bank
    is_replay = False

    def respond(self) -> None:
        bank, key = self.server, self.headers["Idempotency-Key"]
        bank.requests.append((key, self.rfile.read(int(self.headers.get("Content-Length", 0)))))
        fault = bank.faults.pop(0) if bank.faults else None
        if isinstance(fault, int):
            send_json(self, {}, fault)
            return
        self.is_replay = key in bank.writes
        if not self.is_replay:
            bank.writes.append(key)
        if fault == "stall":
            bank.may_drop.wait(DEADLINE)
        if fault is None:
            answer = {"id": str(bank.writes.index(key) + 1), "object": "refund"}
            send_json(self, answer, bank.status)

    def end_headers(self) -> None:
        if self.is_replay:
            self.send_header("Idempotent-Replayed", "true")
        super().end_headers()

    do_POST = do_DELETE = respond


class Shop:
    """A proxy for the bank, with a base URL."""

    def __init__(self, processes: Processes, gate: Gate, bank: Bank, **keys: str) -> None:
        self.port = free_ports(1)
        service = {
            "credentials": {"Authorization": "Bearer ${secret:shop}"},
            "listen": f"127.0.0.1:{self.port}",
            "honours_keys_for": "24h",
            "routes": [{"match": "* /orders", "resource": "orders", "ignore": ["meta.sent_at"]}],
            **keys,
        }
        port = bank.server_port
        self.proxy: Proxy = proxy_for_service(processes, gate, "shop", service, port, lease="5s")
        self.intent = ""

    def write(self, key: str | None, method: str = "POST", text: str = "small") -> str | int:
        """Returns the proxy's code, or else the bank's status."""
        token = self.proxy.client_env["QGATE_PROXY_TOKEN"]
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        headers |= {"Idempotency-Key": key} if key else {}
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=DEADLINE)) as connection:
            connection.request(method, "/orders", f'{{"text": "{text}"}}', headers)
            answer = connection.getresponse()
            self.intent = answer.headers["Qgate-Intent"]
            print(answer.read())
            return answer.headers["Qgate-Code"] or answer.status


@pytest.fixture
def bank() -> Iterator[Bank]:
    with serving(mock := Bank()):
        yield mock
        mock.may_drop.set()


@pytest.fixture(scope="module")
def shop_gate(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Gate]:
    with closing(Processes(tmp_path_factory.mktemp("gate"))) as processes:
        yield gate_with_policy(processes, POLICY)


@pytest.fixture
def shop(processes: Processes, shop_gate: Gate, bank: Bank) -> Shop:
    return Shop(processes, shop_gate, bank)


def test_stripe_client_never_notices(processes: Processes, gate: Gate, bank: Bank) -> None:
    service = {"use": "stripe", "honours_keys_for": None}
    proxy = proxy_for_service(processes, gate, "stripe", service, bank.server_port)
    command = [sys.executable, str(HERE / "write.py"), "stripe_python", "ch_lost"]
    intent = proxy.run(*command).expect_refusal()
    gate.approve(intent)
    bank.faults = ["lose", 409]
    proxy.run(*command, IDEMPOTENCY_KEY="the second key").expect_success()
    assert bank.requests == [("the second key", bank.requests[0][1])] * 3
    gate.reaches(intent, "succeeded")


def test_refused_repeats_leave_the_doubt_until_the_same_key_is_retried(
    shop: Shop, shop_gate: Gate, bank: Bank
) -> None:
    bank.faults = ["lose", 429, 400, 409, 401]
    assert shop.write("k") == "in_doubt"
    shop_gate.reaches(shop.intent, "in_doubt")
    assert [shop.write("other"), shop.write(None), len(bank.requests)] == ["in_doubt"] * 2 + [5]
    assert [shop.write("k"), shop.write("k")] == [200, 200]
    assert (len(bank.requests), len(set(bank.requests))) == (6, 1)


@pytest.mark.parametrize(("status", "phase"), [(402, "failed"), (500, "in_doubt")])
def test_stored_answer_counts_as_the_first_one(
    shop: Shop, shop_gate: Gate, bank: Bank, status: int, phase: str
) -> None:
    bank.faults, bank.status = ["lose"], status
    assert (shop.write("k"), len(bank.requests)) == (status, 2)
    shop_gate.reaches(shop.intent, phase)


@pytest.mark.parametrize(
    ("key", "method", "keys"),
    [
        (None, "POST", {}),
        ("k", "DELETE", {}),
        ("k", "POST", {"honours_keys_for": "0s"}),
        ("k", "POST", {"honours_keys_for": "60100ms", "timeout": "60s"}),
    ],
)
def test_write_stays_in_doubt_without_a_key_that_is_honoured(
    processes: Processes,
    shop_gate: Gate,
    bank: Bank,
    key: str | None,
    method: str,
    keys: dict[str, str],
) -> None:
    shop, bank.faults = Shop(processes, shop_gate, bank, **keys), ["lose"]
    assert [shop.write(key, method), shop.write(key, method)] == ["in_doubt"] * 2
    assert len(bank.requests) == 1


def test_revised_write_is_repeated_after_a_freeze(shop: Shop, shop_gate: Gate, bank: Bank) -> None:
    assert shop.write("k", text="large") == "held"
    shop_gate.approve(shop.intent, payload={"text": "medium"})
    bank.faults, answers = ["stall"], []
    first = threading.Thread(target=lambda: answers.append(shop.write("k", text="large")))
    first.start()
    until(lambda: bank.writes, "the write")
    scope, admin = {"scope": "namespace", "reason": "An incident."}, shop_gate.admin_key
    freeze = shop_gate.ask("/v1/freezes", scope, key=admin, method="PUT")["id"]
    bank.may_drop.set()
    first.join()
    answers.append(shop.write("k", text="large"))
    sent = len(bank.requests)
    shop_gate.ask(f"/v1/freezes/{freeze}/unfreeze", {"reason": "It is over."}, key=admin)
    assert (answers, sent) == (["in_doubt"] * 2, 1)
    assert shop.write("k", text="large") == 200
    assert bank.requests == [("k", b'{"text":"medium"}')] * 2


def test_script_with_new_keys_is_finished_after_its_proxy_was_killed(
    shop: Shop, bank: Bank
) -> None:
    bank.faults = ["stall"]
    command = ["sh", "-c", 'NOW=$$ exec "$@"', "sh", *ORDERS, "lost", "next"]
    first = shop.proxy.script(*command)
    run = first.run
    until(lambda: bank.writes, "the write")
    kill(first.process)
    shop.proxy.kill_and_restart()

    second = shop.proxy.script(*command, resume=run)
    second.expect_success()
    assert second.lines("told ") == ["1", "2"]
    assert (bank.requests[0], len(bank.requests)) == (bank.requests[1], 3)
