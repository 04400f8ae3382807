"""The example in examples/proxy, and updates that go through the Salesforce destination."""

import json
import os
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

from mock_salesforce import TOKEN, MockSalesforce
from processes import DEADLINE, QGATE, Gate, Processes, until
from proxy import EXAMPLE, ROOT, Program, Proxy, Script, example_proxy

AWAITS_APPROVAL = 10
LOGIN = {"SALESFORCE_URL": "https://salesforce.test", "SALESFORCE_SESSION": "unused"}


def run_script(proxy: Proxy) -> Program:
    return proxy.run(sys.executable, str(EXAMPLE / "update_scores.py"), **LOGIN)


def update_with_key(proxy: Proxy) -> str:
    """Sets the score of the last contact, and returns the answer with its headers."""
    url = "https://salesforce.test/services/data/v59.0/sobjects/Contact/003000000000846AAA"
    headers = ["-H", "Content-Type: application/json", "-H", "Idempotency-Key: score-846"]
    body = '{"Lead_Score__c": 71}'
    return proxy.run("curl", "-si", "-X", "PATCH", *headers, "-d", body, url).output().lower()


def scores(mock: MockSalesforce) -> Counter[int | None]:
    return Counter(contact["Lead_Score__c"] for contact in mock.contacts.values())


def test_script_that_blanks_847_records_is_stopped(
    processes: Processes, gate: Gate, salesforce: MockSalesforce
) -> None:
    script = run_script(example_proxy(processes, gate, salesforce))
    assert gate.intent(script.expect_refusal())["phase"] == "held"
    assert "SalesforceRefusedRequest" in script.output()
    assert "This empties a field" in script.output()
    assert scores(salesforce) == {70: 847}

    unchecked = '    routes: [{ match: "PATCH /**", read: true }]\n'
    run_script(example_proxy(processes, gate, salesforce, unchecked)).expect_success()
    assert scores(salesforce) == {None: 847}


def test_one_decision_lets_the_good_updates_through_but_not_a_blank(
    processes: Processes, packs: Path, salesforce: MockSalesforce, tmp_path: Path
) -> None:
    count = 847 if os.environ.get("QGATE_LONG") else 110
    salesforce.contacts = dict(list(salesforce.contacts.items())[:count])
    gate = Gate(processes, packs)
    proxy = example_proxy(processes, gate, salesforce)

    def start(new_scores: dict[str, int], job: str | None = None) -> Script:
        (tmp_path / "scores.json").write_text(json.dumps(new_scores))
        command = [sys.executable, str(EXAMPLE / "update_scores.py"), "scores.json"]
        return proxy.script("env", *map("=".join, LOGIN.items()), *command, job=job)

    good = dict.fromkeys(salesforce.contacts, 80)
    middle = (100 + count) // 2
    with_gap = good.copy()
    del with_gap[list(good)[middle]]

    first = start(with_gap, "scores-1")
    over_limit = first.says(r"/#/intent/(\w+)\n")
    assert scores(salesforce) == {80: 100, 70: count - 100}
    decision = re.search(r"^qgate standing create .*", (EXAMPLE / "README.md").read_text(), re.M)
    assert decision
    digest = gate.intent(over_limit)["approval_digest"]
    reviewer = gate.env() | {"QGATE_API_KEY": gate.reviewer_key}
    proxy.shell(decision[0], INTENT=over_limit, DIGEST=digest, **reviewer).expect_success()

    blank = first.says(r"This empties a field.*\n.*/#/intent/(\w+)\n")
    assert gate.intent(blank)["phase"] == "held"
    assert scores(salesforce) == {80: middle, 70: count - middle}

    gate.ask(f"/v1/intents/{blank}/reject", {"reason": "The score is missing."})
    first.expect_refusal()
    second = start(good, "scores-1")
    second.expect_success()
    second.says(f"^qgate: written in this run: {count}$")
    assert (scores(salesforce), salesforce.updates) == ({80: count}, count)

    # The decision covers no other run.
    assert gate.intent(start(dict.fromkeys(good, 90)).expect_refusal())["phase"] == "held"
    assert salesforce.updates == count


def test_update_has_a_preview_and_can_be_undone(
    processes: Processes, packs: Path, salesforce: MockSalesforce, tmp_path: Path
) -> None:
    (tmp_path / "token").write_text(TOKEN)
    gate = Gate(processes, packs, options=["--secret", f"salesforce=file:{tmp_path / 'token'}"])

    def qgate(key: str, *arguments: str | Path, status: int = 0) -> None:
        env = gate.env() | {"QGATE_API_KEY": key}
        assert subprocess.call([QGATE, *arguments], env=env, timeout=DEADLINE) == status

    text = (ROOT / "examples/destinations/salesforce.yaml").read_text()
    origin = f"http://127.0.0.1:{salesforce.server_port}"
    text = text.replace("https://acme.my.salesforce.com", origin)
    assert "https:" not in text
    (tmp_path / "destination.yaml").write_text(text + "execute: on_request\n")
    qgate(gate.admin_key, "destination", "put", "crm.contacts", tmp_path / "destination.yaml")
    proxy = example_proxy(processes, gate, salesforce)

    intent = run_script(proxy).expect_refusal()
    path = f"/v1/intents/{intent}"
    until(lambda: gate.ask(f"{path}/diff")["state"] != "pending", "the preview")
    preview = gate.ask(f"{path}/diff")
    [record] = preview["records"]
    [field] = record["fields"]
    assert (field["before"], field["after"]) == (70, None)
    gate.ask(f"{path}/approve", {"digest": preview["approval_digest"]})
    assert scores(salesforce) == {70: 847}

    # The approved update runs, and that of the next contact is held.
    assert run_script(proxy).expect_refusal() != intent
    assert scores(salesforce) == {70: 846, None: 1}

    first, repeat = update_with_key(proxy), update_with_key(proxy)
    assert "204 no content" in first and "qgate-replayed" not in first
    assert "204 no content" in repeat and "qgate-replayed: true" in repeat

    run = proxy.client_env["QGATE_RUN"]
    proxy.shell(f"qgate proxy run --run {run} -- true").says(f"to undo: +qgate undo --run {run}$")

    # Under this pack, whoever starts an undo cannot approve it.
    options = ["--run", run, "--yes", "--no-approve", "--no-wait"]
    qgate(gate.second_reviewer_key, "undo", *options, status=AWAITS_APPROVAL)
    [undo] = gate.intents("qgate")
    undo_id = undo["id"]
    digest = gate.ask(f"/v1/undos/{undo_id}")["approval_digest"]
    gate.ask(f"/v1/intents/{undo_id}/approve", {"digest": digest})
    gate.reaches(undo_id, "succeeded")
    assert scores(salesforce) == {70: 847}

    assert "qgate-code: undone" in update_with_key(proxy)
    assert scores(salesforce) == {70: 847}
