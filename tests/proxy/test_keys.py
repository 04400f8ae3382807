"""Idempotency keys: which request they belong to, and how long they last."""

import json
from http.client import HTTPResponse

import pytest
from processes import Gate, Processes, free_ports, noting_requests, send, until
from proxy import Proxy, gate_with_policy, proxy_for_service
from test_resume import ORDERS, SHOP
from vendor import TOKEN, Vendor

POLICY = """
gates:
  - {name: notes, resource: notes, policies: [idempotency_key: {window_seconds: 600, key: text}]}
  - {name: orders, resource: orders, policies: [require_approval_when: payload.text == "large"]}
"""


class Shop:
    """A gate and a proxy with one service."""

    def __init__(self, processes: Processes, vendor: Vendor, key_lifetime: str = "90d") -> None:
        self.gate = gate_with_policy(processes, POLICY)
        self.keys = self.gate.rotating_keys()
        self.port = free_ports(2)
        service = {
            "origin": f"http://127.0.0.1:{vendor.server_port}",
            "listen": f"127.0.0.1:{self.port}",
            "credentials": {"Authorization": "Bearer ${secret:shop}"},
            "wait": "0s",
            "key_lifetime": key_lifetime,
            "routes": [
                {"match": "POST|PUT /notes/{id}", "resource": "notes"},
                {"match": "POST /orders", "resource": "orders"},
            ],
        }
        client = {"token": {"env": "SCORING_TOKEN"}, "api_key": {"env": "QGATE_API_KEY"}}
        config = {
            "listen": f"127.0.0.1:{self.port + 1}",
            "outbound": {"allow": ["127.0.0.1/32"]},
            "secrets": {"shop": {"env": "VENDOR_TOKEN", "hosts": ["127.0.0.1"]}},
            "clients": {"scoring": client},
            "services": {"shop": service},
        }
        env = {"VENDOR_TOKEN": TOKEN, **next(self.keys)}
        self.proxy = Proxy(processes, self.gate, json.dumps(config), env)

    def write(self, request: str, text: str) -> HTTPResponse:
        method, path = request.split()
        token = self.proxy.client_env["QGATE_PROXY_TOKEN"]
        headers = {"Authorization": f"Bearer {token}", "Idempotency-Key": "the same"}
        answer: HTTPResponse = send(
            f"http://127.0.0.1:{self.port}{path}", {"text": text}, headers, method
        )
        return answer

    def outcome(self, request: str, text: str) -> str:
        headers = self.write(request, text).headers
        return headers["Qgate-Code"] or ("replayed" if headers["Qgate-Replayed"] else "sent")


def test_stored_answer_belongs_to_its_method_and_url(processes: Processes, vendor: Vendor) -> None:
    shop = Shop(processes, vendor)
    requests = ["POST /notes/1", "POST /notes/1", "POST /notes/2", "PUT /notes/1"]
    outcomes = [shop.outcome(request, "note") for request in requests]
    assert outcomes == ["sent", "replayed", "duplicate", "duplicate"]
    assert vendor.writes("note") == 1


def test_key_lasts_as_long_as_its_service_says(processes: Processes, vendor: Vendor) -> None:
    shop = Shop(processes, vendor, key_lifetime="1s")
    assert shop.outcome("POST /orders", "small") == "sent"
    until(lambda: shop.outcome("POST /orders", "small") == "sent", "the key to expire")


@pytest.mark.parametrize("settings", [{}, {"expires_in": "30d"}])
def test_key_asks_for_the_30_days_that_the_gate_extends_for_a_long_hold(
    processes: Processes, gate: Gate, vendor: Vendor, settings: dict[str, str]
) -> None:
    proxy = proxy_for_service(processes, gate, "shop", SHOP, vendor.server_port, **settings)
    with noting_requests() as (endpoint, queries):
        proxy.env |= {"QGATE_ENDPOINT": endpoint}
        proxy.kill_and_restart()
        proxy.run(*ORDERS, "own key").output()
    assert queries[0]["repeat_window"] == [f"{30 * 86_400}s"]


def test_keys_approvals_and_doubts_outlast_a_rotation(processes: Processes, vendor: Vendor) -> None:
    shop = Shop(processes, vendor)
    assert shop.outcome("POST /orders", "small") == "sent"
    shop.gate.approve(shop.write("POST /orders", "large").headers["Qgate-Intent"])
    vendor.loses_answers = True
    assert shop.outcome("POST /orders", "lost") == "in_doubt"
    vendor.loses_answers = False
    shop.proxy.env |= next(shop.keys)
    shop.proxy.kill_and_restart()
    texts = ["small", "large", "lost"]
    outcomes = [shop.outcome("POST /orders", text) for text in texts]
    assert outcomes == ["replayed", "sent", "in_doubt"]
    assert [vendor.writes(text) for text in texts] == [1, 1, 1]


def test_repeat_of_an_undone_write_says_so(processes: Processes, vendor: Vendor) -> None:
    shop = Shop(processes, vendor)
    intent = shop.write("POST /orders", "large").headers["Qgate-Intent"]
    shop.gate.write_and_undo(intent, shop.proxy.env["QGATE_API_KEY"])
    assert shop.outcome("POST /orders", "large") == "undone"
