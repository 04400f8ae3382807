"""The fields that are joined to entries, in searches and in sinks, also for people who sign in."""

import json

import pytest
from history import qgate, verify
from provider import POLICY, entries, report, sign_in

from quorum_gate import Refused
from quorum_gate.testing import DevGate


def test_the_providers_changes_are_reported_with_the_earlier_value(gate, issuer):
    group = {"claims": ["staff"], "claims_max_age_seconds": 3600}
    gate.admin.request("PUT", "/v1/groups/staff", group)
    for groups in (["staff"], ["staff"], ["leads"]):
        sign_in(gate, issuer, "ada", groups)
    first, second, third = entries(gate, kind="signed_in", actor="ada")
    assert "previous" not in first
    assert (third["previous"]["role"], third["metadata"]["role"]) == ("reviewer", "admin")
    listed = {row["leaf"] for row in report(gate, "access")}
    assert [one["sequence"] in listed for one in (first, second, third)] == [True, False, True]
    (row,) = report(gate, "approvers", "staff", "--on", first["created_at"][:10])
    assert (row["person"], row["from"]) == ("ada", first["created_at"])
    assert row["until"] <= third["created_at"]


def test_the_erased_name_of_a_refused_sign_in_is_not_joined_again(gate, issuer):
    sign_in(gate, issuer, "leaver", ["staff"])
    with pytest.raises(Refused):
        sign_in(gate, issuer, "leaver", [])
    (refused,) = entries(gate, kind="sign_in_refused")
    assert refused["actor"] == "leaver"
    assert refused["sequence"] in {row["leaf"] for row in report(gate, "access")}
    body = {"sequences": [refused["sequence"]], "reason": "asked"}
    gate.admin.request("POST", "/v1/refused-sign-ins/redact", body)
    assert "leaver" not in json.dumps(entries(gate, kind="sign_in_refused"))
    assert b"leaver" not in qgate(gate, "audit", "query", "--kind", "sign_in_refused").stdout


def test_names_are_looked_up_and_never_guessed(gate):
    gate.register("twin")
    gate.client("twin").submit("a", {})
    assert [entry["agent"] for entry in entries(gate, agent="twin")] == ["twin"]
    gate.register("twin")
    for name, words in (("twin", "several agents"), ("nobody", "no agent or person")):
        with pytest.raises(Refused, match=words):
            entries(gate, agent=name)


def test_an_unknown_count_may_be_above_any_minimum(gate):
    intent = gate.agent.submit("uncounted", "export.csv")
    (entry,) = entries(gate, resource="uncounted", min_records=1_000_000)
    assert (entry["intent_id"], entry.get("record_count")) == (intent.id, None)


def test_a_sink_gets_the_same_entries_and_they_verify(gate, tmp_path):
    gate.register("writer")
    writer = gate.client("writer")
    intent = writer.submit("crm.contacts", {"records": [{"id": 1}, {"id": 2}]})
    writer.report(writer.execute(intent.id), "succeeded")
    gate.admin.request("PUT", "/v1/policies/more", yaml="destinations: [more]")
    expected = entries(gate)
    own = [entry for entry in expected if entry["intent_id"] == intent.id]
    fields = [(e["actor"], e["agent"], e["resource"], e["record_count"]) for e in own]
    assert fields == 3 * [("writer", "writer", "crm.contacts", 2)]
    assert all(
        entry["actor"] for entry in expected if entry["actor_id"] and "redacted" not in entry
    )

    while gate.admin.request("GET", "/v1/sinks/archive")["lag_leaves"]:
        qgate(gate, "audit", "export", "--out", tmp_path / "signed.txt")
    file = gate.directory / "audit.ndjson"
    lines = {line.get("sequence"): line for line in map(json.loads, file.read_text().splitlines())}
    # Nothing could erase the address from a sink.
    assert [entry.pop("submitted_from") for entry in own] == 3 * ["127.0.0.1"]
    # The released verifier refuses a line with a member that it does not know.
    assert all(entry.pop("submitted_with").startswith("key_") for entry in own)
    for entry in [*own, expected[-1]]:
        line = lines[entry["sequence"]]
        assert line == entry | {"leaf_hash": line["leaf_hash"]}
    qgate(gate, "audit", "keys", "--out", tmp_path / "keys.txt")
    verify(gate, "--stream", file, "--keys", tmp_path / "keys.txt")


def test_large_results_neither_overflow_a_page_nor_a_table():
    with DevGate(POLICY) as own:
        for number in range(10):
            intent = own.agent.submit("a", {"number": number})
            own.agent.report(
                own.agent.execute(intent.id), "succeeded", result={"a": "x " * 500_000}
            )
        assert 0 < len(entries(own, kind="executed")) < 10
        table = qgate(own, "audit", "query", "--kind", "executed", "--all").stdout
        assert table.count(b"more characters)") == 10
        assert len(table) < 10_000


def test_an_objection_in_shadow_mode_is_told_in_words(tmp_path):
    policy = """
gates:
  - {name: live, resource: a, policies: [require_approval_over: 9]}
  - {name: trial, resource: a, mode: shadow, policies: [block_when: payload.n > 1]}
"""
    keys, receipt = tmp_path / "keys.txt", tmp_path / "receipt.txt"
    with DevGate(policy) as own:
        intent = own.agent.submit("a", {"n": 2})
        table = qgate(own, "audit", "query", "--kind", "shadow_objected").stdout
        assert b"not enforced; would have blocked it: block_when in trial" in table
        qgate(own, "intent", "receipt", intent.id, "--out", receipt)
        qgate(own, "audit", "keys", "--out", keys)
        story = verify(own, receipt, "--keys", keys, "--explain").stdout
    assert b"blocked it, but was not enforced. These rules objected: block_when in trial." in story
