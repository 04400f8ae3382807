"""examples/agents/script, the README's agent."""

import difflib
import sqlite3
from contextlib import closing

import pytest
from support import DEADLINE, ROOT, python

EXAMPLE = ROOT / "examples/agents/script"


def writes(folder):
    with closing(sqlite3.connect(folder / "crm.db")) as db:
        return db.execute("select count(*), total(writes) from contacts").fetchone()


def test_five_lines_guard_a_script_of_twenty():
    before, after = ((EXAMPLE / f).read_text().splitlines() for f in ("before.py", "after.py"))
    assert len(before) == 20
    assert len([line for line in difflib.ndiff(before, after) if line[0] in "+-"]) <= 5


@pytest.mark.qgate(ROOT / "examples/policies")
def test_847_records_are_held_approved_and_written_once(qgate, tmp_path):
    with python(qgate, EXAMPLE / "after.py", cwd=tmp_path) as first:
        notice = first.stderr.readline()
        first.kill()
    with python(qgate, EXAMPLE / "after.py", cwd=tmp_path) as second:
        assert second.stderr.readline() == notice
        (intent,) = qgate.held()
        assert intent.url in notice
        assert "Record count 847" in notice
        assert writes(tmp_path) == (0, 0)
        qgate.reviewer.approve(intent.id)
        assert second.communicate(timeout=DEADLINE) == ("847 contacts updated\n", "")
    assert writes(tmp_path) == (847, 847)
    with python(qgate, EXAMPLE / "before.py", cwd=tmp_path) as unguarded:
        assert unguarded.communicate(timeout=DEADLINE)[0] == "847 contacts updated\n"
    assert writes(tmp_path) == (847, 2 * 847)
