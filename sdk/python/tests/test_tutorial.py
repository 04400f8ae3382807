"""The files and commands of the tutorial, and the README's policy, as the pages show them."""

import os
import pty
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from support import DEADLINE, ROOT, SDK

from quorum_gate.testing import DevGate

INTENT_ID = re.compile(r"int_[0-9a-f]{16}")
README_TESTS = """
lookups:
  order:
    A-1: {total: 300, customer_id: ada}
tests:
  - name: what the README says
    steps:
      - submit: {resource: billing.refund, payload: {order_id: A-1, amount: 301}}
        expect: block
      - submit: {resource: billing.refund, payload: {order_id: A-1, amount: 201}}
        expect: {decision: hold, rule: require_approval_when}
      - submit: {resource: billing.refund, payload: {order_id: A-1, amount: 200}}
        repeat: 5
        expect: allow
      - submit: {resource: billing.refund, payload: {order_id: A-1, amount: 1}}
        expect: {decision: hold, rule: budgets}
"""


def test_each_command_prints_what_the_tutorial_shows(
    qgate_factory: Callable[[Path], DevGate], tmp_path: Path
) -> None:
    page = (ROOT / "docs/start/tutorial.md").read_text()
    (tmp_path / "policies").mkdir()
    for name, text in re.findall(r"Save this as `(\S+)`:\n\n```\w+\n(.*?)```", page, re.S):
        (tmp_path / name).write_text(text)
    # The `sh` blocks install and start the gate. The fixture does that on free ports instead.
    gate = qgate_factory(tmp_path / "policies")
    (tmp_path / ".qgate").mkdir()
    (tmp_path / ".qgate/dev").symlink_to(gate.directory / "data")

    sourced = ""
    real_ids: dict[str, str] = {}
    for step in re.split(r"(?m)^\$ ", "".join(blocks(page, "console")))[1:]:
        command, _, shown = step.partition("\n")
        command = INTENT_ID.sub(lambda match: real_ids[match[0]], command)
        printed = run(sourced + command, gate, tmp_path)
        pattern = ".*".join(re.escape(part.strip()) for part in normalise(shown).split("…"))
        assert re.fullmatch(pattern, normalise(printed)), f"$ {command}\n{printed}"
        real_ids.update(zip(INTENT_ID.findall(shown), INTENT_ID.findall(printed), strict=False))
        if command.startswith(". "):
            sourced += command + "\n"

    assert (tmp_path / "refunds.csv").read_text() == "A-1,ada,40\nA-2,ada,350\nA-3,ada,110\n"


def test_the_readme_policy_decides_as_described(shared_gate: DevGate, tmp_path: Path) -> None:
    (policy,) = blocks((ROOT / "README.md").read_text(), "yaml")
    (tmp_path / "refunds.yaml").write_text(policy)
    (tmp_path / "refunds.test.yaml").write_text(README_TESTS)
    assert "1 passed, 0 failed" in run("qgate policy test .", shared_gate, tmp_path)


def blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"```{language}\n(.*?)```", page, re.S)


def normalise(output: str) -> str:
    return " ".join(INTENT_ID.sub("ID", output).split())


def run(script: str, gate: DevGate, folder: Path) -> str:
    """Runs a script for a reader who answers `y` at the terminal, and returns its output."""
    path = f"{Path(sys.executable).parent}:{Path(gate.binary).parent}:{os.defpath}"
    keyboard, terminal = pty.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal, "rb") as stdin:
        keys.write(b"y\n")
        done = subprocess.run(
            ["bash", "-ec", script],
            cwd=folder,
            env={"PATH": path, "PYTHONPATH": str(SDK / "src"), "PYTHONDONTWRITEBYTECODE": "1"},
            stdin=stdin,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=DEADLINE,
        )
    assert done.returncode == 0, f"$ {script}\n{done.stdout}"
    return done.stdout
