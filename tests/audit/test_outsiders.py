"""What somebody without access to the gate can learn from receipts and exports."""

import json
from base64 import b64decode, b64encode
from dataclasses import dataclass
from pathlib import Path

import outsider
import pytest
from history import qgate, verify

from quorum_gate.testing import DevGate

POLICY = "gates: [{name: refunds, resource: '*', policies: [require_approval: always]}]"
SENT = {"order": "A-1", "amount": 900.50, "note": "Zoë"}
REVISED = SENT | {"amount": 90}


@dataclass
class Files:
    gate: DevGate
    folder: Path

    def receipt(self, intent, *options, by="auditor", code=0):
        file = self.folder / "receipt.txt"
        qgate(self.gate, "intent", "receipt", intent, "--out", file, *options, by=by, code=code)
        qgate(self.gate, "audit", "keys", "--out", self.folder / "keys.txt")
        return file.read_text() if code == 0 else None

    def disclosed(self, receipt):
        return outsider.disclosed(receipt, (self.folder / "keys.txt").read_text())

    def verify(self, text, *options, code=0):
        file = self.folder / "checked.txt"
        file.write_bytes(text.encode())
        done = verify(self.gate, file, "--keys", self.folder / "keys.txt", *options, code=code)
        return (done.stdout + done.stderr).decode()

    def refund(self, result):
        """An intent that is revised, approved and carried out."""
        agent, reviewer = self.gate.agent, self.gate.reviewer
        held = agent.submit("billing.refund", SENT, context={"reason": "lost"})
        revised = reviewer.revise(held.id, REVISED, digest=held.approval_digest, reason="too much")
        reviewer.approve(held.id, digest=revised.approval_digest, reason="fine\n2030 forged line")
        agent.report(agent.execute(held.id), "succeeded", result=result)
        return held.id


@pytest.fixture(scope="module")
def gate():
    with DevGate(POLICY) as started:
        yield started


@pytest.fixture
def files(gate, tmp_path):
    return Files(gate, tmp_path)


def test_a_disclosure_is_checked_from_the_manual_alone(files):
    receipt = files.receipt(files.refund({"refund": "re_1"}), "--disclose")
    values = files.disclosed(receipt)
    assert [json.loads(value) for name, value in values if name == "payload"] == [SENT, REVISED]
    assert set(values) >= {
        ("context", b'{"reason":"lost"}'),
        ("reason", b"too much"),
        ("reason", b"fine\n2030 forged line"),
        ("result", b'{"refund":"re_1"}'),
    }
    assert f"{len(values)} of {len(values)} values are disclosed" in files.verify(receipt)
    for line in (line for line in receipt.splitlines() if line.startswith("open ")):
        *start, value = line.split(" ")
        forged = receipt.replace(
            line, " ".join([*start, b64encode(b64decode(value) + b" ").decode()])
        )
        assert f"the disclosed {start[2]} is not the recorded one" in files.verify(forged, code=3)
        with pytest.raises(AssertionError, match="was changed"):
            files.disclosed(forged)
        assert f"{len(values) - 1} of" in files.verify(receipt.replace(f"{line}\n", ""))
    assert "disclosed" in files.verify("\ufeff" + receipt.replace("\n", "\r\n"))


def test_the_manual_names_the_commitments_of_other_endings(files):
    agent, reviewer = files.gate.agent, files.gate.reviewer
    rejected, doubted = (agent.submit("a", {"n": number}).id for number in (1, 2))
    reviewer.reject(rejected, reason="wrong")
    reviewer.approve(doubted)
    agent.report(agent.execute(doubted), "in_doubt", result={"error": "Timeout"})
    reviewer.resolve(doubted, "succeeded", reason="found it")
    assert ("reason", b"wrong") in files.disclosed(files.receipt(rejected, "--disclose"))
    assert ("reason", b"found it") in files.disclosed(files.receipt(doubted, "--disclose"))
    files.gate.admin.request("POST", f"/v1/intents/{rejected}/redact", {"reason": "asked"})
    assert files.disclosed(files.receipt(rejected, "--disclose")) == [("reason", b"asked")]


def test_a_disclosure_has_no_secret_and_is_not_for_agents(files):
    intent = files.refund({"password": "hunter2"})
    receipt = files.receipt(intent, "--disclose")
    assert "result" not in dict(files.disclosed(receipt))
    assert "result: (not disclosed)" in files.verify(receipt, "--explain")
    files.receipt(intent, "--disclose", by="agent", code=1)
    assert files.disclosed(files.receipt(intent, by="agent")) == []


def test_the_story_of_an_intent(files):
    lines = files.verify(files.receipt(files.refund({}), "--disclose"), "--explain").splitlines()
    sentences = [line.split("  ", 1)[1] for line in lines if line[0].isdigit()]
    expected = ["held it", "context", "revised", "approved it", "allowed", "attempt 1", "succeeded"]
    for sentence, words in zip(sentences, expected, strict=True):
        assert words in sentence
    assert "    reason: fine\\u{a}2030 forged line" in lines


def test_a_document_is_compared_with_the_final_payload(files):
    intent, document = files.refund({}), files.folder / "refund.json"
    receipt, pretty = files.receipt(intent, "--disclose"), json.dumps(REVISED, indent=2)
    cases = [
        (pretty.encode(), 0, "is the payload"),
        (pretty.replace("\n", "\r\n").encode("utf-16"), 0, "is the payload"),
        (pretty.replace("90", "90.00").encode(), 0, "is the payload"),
        (pretty.replace("90", "0.9e2").encode(), 0, "is the payload"),
        (pretty.replace("90", "900").encode(), 3, "is not the recorded payload"),
        (pretty.replace("90", "-90").encode(), 3, "is not the recorded payload"),
        (pretty.replace("90", "90.00000000000000001").encode(), 3, "is not the recorded payload"),
        (json.dumps(REVISED, ensure_ascii=False).encode("cp1252"), 3, "check its encoding"),
        (pretty.replace("90", "91").encode(), 3, "they differ at $.amount"),
        (pretty.replace("{", '{"amount": 9000,').encode(), 3, "it repeats a name"),
        (json.dumps(SENT).encode(), 3, "which a reviewer then revised"),
    ]
    for content, code, words in cases:
        document.write_bytes(content)
        assert words in files.verify(receipt, "--document", document, code=code)
    assert "--disclose" in files.verify(files.receipt(intent), "--document", document, code=5)

    receipt = files.receipt(files.gate.agent.submit("a", "id\n1\n").id, "--disclose")
    document.write_bytes(b"id\r\n1\r\n")
    assert "line endings" in files.verify(receipt, "--document", document, code=3)


def test_an_export_proves_its_period_and_no_other(history, tmp_path):
    def export(*period):
        qgate(history.gate, "audit", "export", "--out", tmp_path / "export.txt", *period)
        return (tmp_path / "export.txt").read_text()

    files = Files(history.gate, tmp_path)
    qgate(history.gate, "audit", "keys", "--out", tmp_path / "keys.txt")
    period = ("--since", "2030-01-31T12:00:00Z", "--until", "2030-02-05")
    text = export(*period)
    search = qgate(history.gate, "audit", "query", *period, "--all", "--json")
    count = json.loads(search.stdout)["count"]
    assert text.count("\nleaf ") == count + 2
    assert f"2030-02-05T00:00:00.000Z: {count} leaves" in files.verify(text, *period)
    assert "starts at" in files.verify(text, "--since", "2030-01-31", *period[2:], code=3)
    assert "ends at" in files.verify(text, *period[:2], "--until", "2030-02-11", code=3)
    assert "ends at" in files.verify(text, *period[:2], code=3)

    lines = text.splitlines(keepends=True)
    proof = next(line for line in lines if line.startswith("consistency "))
    middle, last = lines[100], lines[lines.index(proof) - 1]
    for missing in (middle, last, proof):
        files.verify(text.replace(missing, ""), *period, code=3)
    hidden = text.replace(middle, " ".join(["hash", *middle.split(" ")[1:3]]) + "\n")
    said = files.verify(hidden, *period)
    assert "complete" not in said
    assert "warning: 1 leaves" in said

    assert "complete from the start" in files.verify(export(*period[2:]), *period[2:])
    assert "to its last leaf" in files.verify(export(*period[:2]), *period[:2])


def test_a_missing_trusted_file_gives_a_warning(history, tmp_path):
    files, trusted = Files(history.gate, tmp_path), ("--trusted", tmp_path / "trusted.txt")
    qgate(history.gate, "audit", "keys", "--out", tmp_path / "keys.txt")
    qgate(history.gate, "audit", "export", "--out", tmp_path / "export.txt")
    text = (tmp_path / "export.txt").read_text()
    assert "did not exist, so the log was not compared" in files.verify(text, *trusted)
    assert "warning" not in files.verify(text, *trusted)
