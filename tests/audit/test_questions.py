"""Each report is compared with an answer computed from the record that `history` keeps."""

import csv
import io
import json
import math
import re
from datetime import datetime
from pathlib import Path
from zoneinfo import ZoneInfo

import duckdb
import pytest
from history import qgate, verify

from quorum_gate import Refused
from quorum_gate.testing import DevGate

BERLIN = ("--tz", "Europe/Berlin")


def report(history, *arguments):
    return json.loads(qgate(history.gate, "audit", "report", *arguments, "--json").stdout)


def query(history, *arguments):
    return json.loads(qgate(history.gate, "audit", "query", *arguments, "--json").stdout)["entries"]


def columns(rows, *names):
    return sorted(tuple(row[name] for name in names) for row in rows)


def approved(history):
    return [one for one in history.intents if one.decided_by and one.phase == "allowed"]


def test_approvals_of_large_writes_in_a_week(history):
    week = ("--since", "2030-01-28", "--until", "2030-02-04")
    rows = report(history, "approvals", "--resource", "crm.contacts", "--min-records", "501", *week)
    expected = [
        (one.id, one.decided_by, one.agent, one.records, one.revision)
        for one in approved(history)
        if one.resource == "crm.contacts" and one.records > 500 and one.decided_on < 2
    ]
    assert {row[-1] for row in expected} == {1, 2}
    assert columns(rows, "intent", "approver", "agent", "records", "revision") == sorted(expected)


def test_entries_keep_the_count_and_the_payload_from_before_a_revision(history):
    one = next(one for one in approved(history) if one.revision == 2)
    submitted, *later = query(history, "--intent", one.id)
    assert submitted["revision"] == 1
    assert submitted["record_count"] in (101, 500, 501, 847)
    assert {(entry["revision"], entry["record_count"]) for entry in later} == {(2, one.records)}
    for revision, records in (("1", 0), ("2", one.records)):
        shown = qgate(history.gate, "intent", "show", one.id, "--revision", revision, "--json")
        assert len((json.loads(shown.stdout)["payload"] or {}).get("records", [])) == records


@pytest.mark.parametrize(("zone", "days"), [((), {0, 1}), (BERLIN, {1})])
def test_conflicts(history, zone, days):
    expected = [
        (one.id, one.decided_by, changed, revised)
        for one in approved(history)
        for changed in [one.decided_by == "pat" and one.decided_on in days]
        for revised in [one.revised_by == one.decided_by]
        if changed or revised
    ]
    found = [
        (row["intent"], row["approver"], "policy" in row["conflict"], "revised" in row["conflict"])
        for row in report(history, "conflicts", *zone)
    ]
    assert {row[2:] for row in expected} >= {(True, False), (False, True)}
    assert sorted(found) == sorted(expected)


def test_conflicts_of_a_period_and_a_resource_are_a_part_of_all(history):
    everything = report(history, "conflicts")
    start = everything[len(everything) // 2]["time"]
    expected = [r for r in everything if r["time"] >= start and r["resource"] == "crm.contacts"]
    assert 0 < len(expected) < len(everything)
    assert report(history, "conflicts", "--since", start, "--resource", "crm.contacts") == expected


def test_an_agents_hour_as_a_spreadsheet(history):
    hour = ("--since", "2030-02-01 00:00", "--until", "2030-02-01 01:00", *BERLIN)
    arguments = ("audit", "query", "--agent", "=Zoë's bot", *hour, "--all", "-o", "csv")
    file = qgate(history.gate, *arguments).stdout
    assert file.startswith(b"\xef\xbb\xbfleaf,time,")
    assert file.endswith(b"\r\n")
    rows = list(csv.DictReader(io.StringIO(file.decode("utf-8-sig"), newline="")))
    own = [one for one in history.intents if one.agent == "=Zoë's bot"]
    submits = [row for row in rows if row["event"] == "intent_submitted"]
    assert columns(submits, "intent", "resource") == sorted(
        (one.id, one.resource) for one in own if one.day == 1
    )
    decisions = [row for row in rows if row["event"] in ("approved", "rejected")]
    assert columns(decisions, "intent", "actor") == sorted(
        (one.id, one.decided_by) for one in own if one.decided_on == 1
    )
    assert {(row["agent"], row["time"][:13]) for row in rows} == {("'=Zoë's bot", "2030-02-01 00")}
    assert {row["reason"] for row in rows} == {"", "'-ok"}


def test_standing_approvals(history):
    assert len(history.standing) == 45
    expected = [(intent, standing, "bob") for intent, standing in history.standing.items()]
    assert columns(report(history, "standing"), "intent", "via", "approver") == sorted(expected)
    assert len(report(history, "approvals", "--resource", "mail.send")) >= 45
    entries = query(history, "--kind", "standing_approval_applied", "--all")
    assert [(one["actor"], one["approver_ids"]) for one in entries] == 45 * [
        ("bob", [history.ids["bob"]])
    ]


def test_approvers_of_a_group(history):
    def spans(day):
        rows = report(history, "approvers", "finance", "--on", day)
        return columns(rows, "person", "basis", "from", "until")

    start, end = "2030-02-05T00:00:00.000Z", "2030-02-06T00:00:00.000Z"
    assert spans("2030-02-05") == [("ann", "member", start, end), ("bob", "member", start, end)]

    start, end = "2030-02-10T00:00:00.000Z", "2030-02-11T00:00:00.000Z"
    at = {
        entry["event_type"]: entry["created_at"]
        for entry in query(history, "--actor", "admin", "--all")
    }
    (delegated,) = query(history, "--kind", "delegation_created")
    assert spans("2030-02-10") == [
        ("ann", "member", start, at["group_set"]),
        ("bob", "member", start, at["agent_suspended"]),
        ("bob", "member", at["agent_resumed"], end),
        ("cy", "member", at["group_set"], at["role_changed"]),
        (
            "dee",
            "delegate of bob for billing.*",
            delegated["created_at"],
            "2030-02-10T12:00:00.000Z",
        ),
    ]
    refused = qgate(
        history.gate, "audit", "report", "approvers", "fnance", "--on", "2030-02-05", code=1
    )
    assert b"no group `fnance`" in refused.stderr


def test_access_in_a_month(history):
    rows = report(history, "access", "--since", "2030-02-01", "--until", "2030-03-01")
    assert [(row["event"], row["actor"]) for row in rows if "vote" not in row["event"]] == [
        ("agent_suspended", "admin"),
        ("agent_resumed", "admin"),
        ("group_set", "admin"),
        ("delegation_created", "bob"),
        ("role_changed", "admin"),
        ("key_rotated", "admin"),
        ("frozen", "admin"),
        ("unfrozen", "admin"),
    ]
    previous = {row["event"]: json.loads(row["previous"]) for row in rows if row["previous"]}
    ann, bob, cy = (f"{name} ({history.ids[name]})" for name in ("ann", "bob", "cy"))
    assert previous == {
        "agent_suspended": {"agent_id": bob, "status": "active"},
        "agent_resumed": {"agent_id": bob, "status": "suspended"},
        "group_set": {"group": "finance", "members": [ann, bob], "claims": []},
        "role_changed": {"agent_id": cy, "role": "reviewer"},
    }


def test_time_to_decide(history):
    groups, auditor = {}, history.gate.client("auditor")
    for one in (one for one in history.intents if one.decided_by):
        trail = auditor.request("GET", f"/v1/intents/{one.id}/audit")["events"]
        at = {
            e["event_type"]: datetime.fromisoformat(e["created_at"][:-1] + "+00:00") for e in trail
        }
        decided = at["approved" if one.phase == "allowed" else "rejected"]
        month = f"{decided.astimezone(ZoneInfo('Europe/Berlin')):%Y-%m}"
        waited = int((decided - at["proposed"]).total_seconds())
        groups.setdefault((month, one.resource), []).append((waited, one.phase))
    expected = []
    for key, decisions in sorted(groups.items()):
        waits, phases = zip(*sorted(decisions), strict=True)
        ranks = [waits[math.ceil(len(waits) * percent / 100) - 1] for percent in (50, 90, 100)]
        expected.append((*key, phases.count("allowed"), phases.count("rejected"), *ranks))
    assert max(row[-1] for row in expected) > 3_600
    assert [tuple(row.values()) for row in report(history, "decision-times", *BERLIN)] == expected


def test_kinds_select_what_trails_show_under_the_same_name(history):
    auditor, shown = history.gate.client("auditor"), {}
    for one in history.intents[::7]:
        for event in auditor.request("GET", f"/v1/intents/{one.id}/audit")["events"]:
            shown.setdefault(event["event_type"], set()).add(event["sequence"])
    sample = {one.id for one in history.intents[::7]}
    assert shown.keys() >= {"proposed", "policy_checked", "approval_state_changed", "rejected"}
    for name in shown:
        found = query(history, "--kind", name, "--all")
        assert {e["sequence"] for e in found if e["intent_id"] in sample} == shown[name], name
    blocked = {one.id for one in history.intents if one.phase == "blocked"}
    both = query(history, "--kind", "blocked", "--kind", "frozen,unfrozen", "--all")
    assert len(both) == len(blocked) + 2
    assert {entry["intent_id"] for entry in both} == blocked | {None}


@pytest.mark.parametrize("order", [(), ("--newest",)])
def test_a_limit_is_filled_across_pages_and_continues_without_gaps(history, order):
    search = ("audit", "query", "--min-records", "848", "--kind", "proposed,frozen", *order)
    assert query(history, *search[2:]) == []
    search = ("audit", "query", "--min-records", "847", *order, "--json")
    found, cursor = [], ()
    while True:
        page = json.loads(qgate(history.gate, *search, "--limit", "40", *cursor).stdout)
        found += page["entries"]
        if not page["cursor"]:
            break
        assert page["count"] == 40
        cursor = ("--cursor", page["cursor"])
    everything = query(history, "--all", *order)
    assert found == [entry for entry in everything if entry.get("record_count") == 847]
    assert len(found) > 40


def test_earlier_policies_stay_readable(history):
    (change,) = query(history, "--kind", "policies_applied", "--actor", "pat")
    before, after = change["previous"]["version"], change["metadata"]["version"]
    assert after == before + 1
    shown = qgate(history.gate, "policy", "show", "policies", "--version", str(before)).stdout
    assert b"over: 100]" in shown
    diff = qgate(history.gate, "policy", "diff", "--to", str(after)).stdout.decode().splitlines()
    assert [line for line in diff if line[0] in "+-"] == [
        f"--- {before}/policies.yaml",
        f"+++ {after}/policies.yaml",
        "-  - {name: crm, resource: crm.*, policies: [require_approval_over: 100]}",
        "+  - {name: crm, resource: crm.*, policies: [require_approval_over: 100 ]}",
        "--- /dev/null",
        f"+++ {after}/spare.yaml",
        "+destinations: [spare]",
    ]
    assert b"versions 1 to" in qgate(history.gate, "policy", "diff", "--to", "99", code=1).stderr


def test_the_duckdb_recipe_runs_as_it_stands(history, tmp_path, monkeypatch):
    page = (Path(__file__).parents[2] / "docs/reference/reports.md").read_text()
    (recipe,) = re.findall(r"```sql\n(.*?)```", page, re.DOTALL)
    lines = [json.dumps(entry) for entry in query(history, "--all")]
    # A sink may repeat entries, and has lines that are no entries.
    (tmp_path / "audit.ndjson").write_text("\n".join([*lines, *lines[-500:], '{"size": 3}']))
    monkeypatch.chdir(tmp_path)
    expected = {}
    for one in approved(history):
        votes, records = expected.get((one.decided_by, one.resource), (0, 0))
        expected[one.decided_by, one.resource] = (votes + 1, records + one.records)
    assert {row[:2]: row[2:] for row in duckdb.sql(recipe).fetchall()} == expected


def test_other_commands_refuse_csv(history):
    assert b"print CSV" in qgate(history.gate, "agent", "list", "-o", "csv", code=2).stderr


def test_a_delegated_vote_names_both_people():
    with DevGate(
        "gates: [{name: all, resource: '*', policies: [require_approval: always]}]"
    ) as gate:
        ids = {}
        for name in ("ann", "bob"):
            gate.register(name, "reviewer")
            ids[name] = gate.client(name).request("GET", "/v1/agents/self")["id"]
        qgate(gate, "delegation", "create", ids["bob"], "--resource", "*", "--for", "1d", by="ann")
        for body in ({"on_behalf_of_principal": ids["ann"]}, {}):
            intent = gate.agent.submit("a", {"n": len(body)})
            gate.client("bob").request("POST", f"/v1/intents/{intent.id}/approve", body)
        rows = json.loads(qgate(gate, "audit", "report", "approvals", "--json").stdout)
    expected = [("bob", "api, on behalf of ann"), ("bob", "api")]
    assert [(row["approver"], row["via"]) for row in rows] == expected


def test_a_reversed_period_gives_a_warning(history):
    period = ("--since", "2030-02-02", "--until", "2030-02-01T00:00Z")
    assert b"later than --until" in qgate(history.gate, "audit", "query", *period).stderr


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("2030-02-30", "does not exist"),
        ("01/02/2030", "write the year first"),
        ("2030-02-01 09:00", "has no zone"),
        ("last week", "expected a time"),
    ],
)
def test_the_message_for_a_bad_date_names_its_cause(history, text, words):
    said = qgate(history.gate, "audit", "query", "--until", text, code=2).stderr.decode()
    assert f"--until {text}: " in said
    assert words in said
    checked = verify(history.gate, "a", "--keys", "b", "--since", text, code=5)
    assert words in checked.stderr.decode()
    with pytest.raises(Refused, match=words):
        history.gate.client("auditor").request("GET", "/v1/audit/entries", query={"since": text})


@pytest.mark.parametrize("command", [("query",), ("report", "approvals")])
def test_a_mistyped_gate_gives_a_warning(history, command):
    def warns(name):
        return b"warning" in qgate(history.gate, "audit", *command, "--gate", name).stderr

    assert (warns("refund"), warns("refunds")) == (True, False)
