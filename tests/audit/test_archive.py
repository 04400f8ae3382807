"""The archive's readable files and the gate's reports, compared with the answers from before."""

import gzip
import json
import re
import shlex
import shutil
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import duckdb
import pytest
from history import POLICY, clock, make, qgate, verify

from quorum_gate.testing import DevGate

PAGE = Path(__file__).parents[2] / "docs/reference/sinks.md"
# The history lasts 33 days, so nothing is archived until the clock is set forward.
AFTER_SECONDS = 40 * 86_400
TILE_LEAVES = 256
QUESTIONS = ("query --all", "report approvals", "report standing", "report decision-times")


@dataclass
class Archived:
    gate: DevGate
    files: Path
    answers_before: dict[str, Any]


@pytest.fixture(scope="module")
def archived() -> Iterator[Archived]:
    gate = DevGate(POLICY, args=["--archive-after", str(AFTER_SECONDS)])
    try:
        yield fill_and_archive(gate)
    finally:
        gate.close()


@pytest.fixture
def copied(archived: Archived, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The working directory that the manual's commands expect."""
    monkeypatch.chdir(tmp_path)
    qgate(archived.gate, "audit", "keys", "--out", "keys.txt")
    return Path(shutil.copytree(archived.files, "audit", ignore=shutil.ignore_patterns("*#*")))


def fill_and_archive(gate: DevGate) -> Archived:
    history = make(gate, 180)
    # Only whole tiles are archived, so these entries of March complete the last one of February.
    refund = {"resource": "billing.refund", "payload": {"amount": 999}}
    gate.client(timeout=120).batch([refund] * TILE_LEAVES)
    before = answers(gate)
    first = next(one.id for one in history.intents if one.phase == "allowed")
    assert is_listed(gate, first)
    gate.restart(env=clock("2030-05-01 09:00:00"))
    while "archive" not in gate.admin.request("GET", "/v1/cluster"):
        time.sleep(0.1)
    # A new leader continues at once, where this one would pause for a minute.
    gate.restart(env=clock("2030-05-02 10:00:00"))
    readable = gate.directory / "data/archive/readable"
    while not any(readable.glob("*/date=2030-03-05/*.gz")) or is_listed(gate, first):
        time.sleep(0.5)
    (files,) = readable.iterdir()
    return Archived(gate, files, before)


def is_listed(gate: DevGate, intent: str) -> bool:
    return any(one.id == intent for one in gate.admin.intents(phase="expired"))


def answers(gate: DevGate) -> dict[str, Any]:
    found = {}
    for question in QUESTIONS:
        output = qgate(gate, "audit", *question.split(), "--until", "2030-03-01", "--json").stdout
        found[question] = json.loads(output)
    found["entries"] = found.pop("query --all")["entries"]
    return found


def decisions(entries: list[dict[str, Any]]) -> Counter[tuple[str, str, str]]:
    return Counter(
        (entry["created_at"][:7], entry["resource"], entry["event_type"])
        for entry in entries
        if entry["event_type"] in ("approved", "rejected")
    )


def recipe(language: str) -> str:
    return str(re.findall(rf"```{language}\n(.*?)```", PAGE.read_text(), re.DOTALL)[-1])


def test_queries_and_reports_are_unchanged(archived: Archived) -> None:
    assert answers(archived.gate) == archived.answers_before


def test_an_erasure_finds_the_intents_that_a_list_leaves_out(archived: Archived) -> None:
    def ids(member: str, *command: str) -> set[str]:
        done = qgate(archived.gate, "intent", *command, "--outcome", "expired", "--json")
        return {row["id"] for row in json.loads(done.stdout)[member] if not row.get("redacted")}

    every = ids("intents", "list", "--limit", "1000", "--archived")
    assert ids("intents", "list", "--limit", "1000") < every
    assert ids("matched", "redact", "--dry-run") == every
    assert b"--archived includes them" in qgate(archived.gate, "intent", "totals").stderr


def test_the_duckdb_recipe_gives_the_counts_of_the_gate(archived: Archived, copied: Path) -> None:
    counts = {row[:3]: row[3] for row in duckdb.sql(recipe("sql")).fetchall()}
    assert counts == decisions(archived.answers_before["entries"])
    assert len(counts) > 6


def test_the_files_have_no_reasons(archived: Archived, copied: Path) -> None:
    lines = b"".join(gzip.decompress(file.read_bytes()) for file in copied.glob("*/*.gz"))
    assert '"-ok"' in json.dumps(archived.answers_before["entries"])
    assert b'"-ok"' not in lines


def test_the_files_say_who_approved_how_many_records(archived: Archived, copied: Path) -> None:
    # The agents of this history only declare their counts. Revisions and refunds have a payload.
    entries = [
        entry
        if entry.get("revision") == 2 or entry.get("resource") == "billing.refund"
        else entry | {"record_count": None}
        for entry in archived.answers_before["entries"]
    ]
    Path("audit.ndjson").write_text("\n".join(map(json.dumps, entries)))
    manual = PAGE.with_name("reports.md").read_text()
    (query,) = re.findall(r"```sql\n(.*?)```", manual, re.DOTALL)
    expected = duckdb.sql(query).fetchall()
    found = duckdb.sql(query.replace("audit.ndjson", "audit/date=2030-0[12]-*/*.gz")).fetchall()
    assert set(found) == set(expected)
    assert any(actor and (records or 0) > votes for actor, _, votes, records in found)


def test_the_verifier_notices_changed_and_missing_files(archived: Archived, copied: Path) -> None:
    _, *arguments = shlex.split(recipe("sh").splitlines()[-1])
    assert verify(archived.gate, *arguments).stdout.startswith(b"ok: leaves 0 to ")
    file = min(copied.glob("date=2030-02-10/*.gz"))
    lines = gzip.decompress(file.read_bytes())
    file.write_bytes(gzip.compress(lines.replace(b'"intent_submitted"', b'"approved"')))
    verify(archived.gate, *arguments, code=3)
    file.unlink()
    verify(archived.gate, *arguments, code=3)
