"""Refused actions and sign-ins, in reports, receipts and the sinks of two namespaces."""

import json

import pytest
from history import qgate, verify
from provider import entries, report, sign_in

from quorum_gate import Gate, Refused


def lines_of_sink(gate, client, file, tmp_path):
    while client.request("GET", "/v1/sinks/archive")["lag_leaves"]:
        qgate(gate, "audit", "export", "--out", tmp_path / "signed.txt")
    qgate(gate, "audit", "keys", "--out", tmp_path / "keys.txt")
    verify(gate, "--stream", gate.directory / file, "--keys", tmp_path / "keys.txt")
    return [json.loads(line) for line in (gate.directory / file).read_text().splitlines()]


def refusals(lines):
    kinds = ("action_refused", "sign_in_refused")
    refused = [line for line in lines if line.get("event_type") in kinds]
    return [(line["actor"], line["metadata"]["cause"]) for line in refused]


def refuse(client, method, path, body=None):
    with pytest.raises(Refused):
        client.request(method, path, body)


def test_each_sink_gets_the_refusals_of_its_namespace(gate, issuer, tmp_path):
    made = gate.admin.request("POST", "/v1/namespaces", {"name": "blue"})
    blue = Gate(gate.endpoints, made["admin"]["apiKey"])
    blue.request("PUT", "/v1/sinks/archive", yaml="kind: file")
    refuse(blue, "POST", "/v1/namespaces", {"name": "green"})
    sign_in(gate, issuer, "bea", ["blue"])
    for name in ("bea", "stranger"):
        with pytest.raises(Refused):
            sign_in(gate, issuer, name, [])
    refuse(Gate(gate.endpoints, "guessed"), "GET", "/v1/freezes")

    own = refusals(lines_of_sink(gate, blue, "blue.ndjson", tmp_path))
    assert own == [("admin", "forbidden"), ("bea", "no_role")]
    default = refusals(lines_of_sink(gate, gate.admin, "audit.ndjson", tmp_path))
    assert {("stranger", "no_role"), (None, "invalid_credentials")} <= set(default)
    assert not set(own) & set(default)


def test_a_refused_approval_is_in_the_report_and_in_the_receipt(gate, tmp_path):
    gate.register("eager")
    eager = gate.client("eager")
    intent = eager.submit("crm.contacts", {"records": [{"id": at} for at in range(9)]})
    refuse(eager, "POST", f"/v1/intents/{intent.id}/approve", {})
    (row,) = (row for row in report(gate, "access") if row["intent"] == intent.id)
    assert (row["event"], row["actor"]) == ("action_refused", "eager")
    assert json.loads(row["details"])["route"] == "POST /v1/intents/{id}/approve"

    keys, receipt = tmp_path / "keys.txt", tmp_path / "receipt.txt"
    qgate(gate, "intent", "receipt", intent.id, "--out", receipt)
    qgate(gate, "audit", "keys", "--out", keys)
    story = verify(gate, receipt, "--keys", keys, "--explain").stdout.decode()
    assert f"refused the request `POST /v1/intents/{{id}}/approve` from {row['actor_id']}" in story


def test_only_what_the_user_asked_for_is_recorded(gate):
    gate.register("modest")
    intent = gate.client("modest").submit("a", {"records": [{"id": at} for at in range(9)]})
    gate.admin.request("POST", f"/v1/intents/{intent.id}/reject", {"reason": "no"})
    qgate(gate, "intent", "show", intent.id, by="modest")
    qgate(gate, "intent", "list", "--agent", "modest", by="modest")
    assert entries(gate, kind="action_refused", actor="modest") == []
    qgate(gate, "policy", "diff", by="modest", code=1)
    assert len(entries(gate, kind="action_refused", actor="modest")) == 1
