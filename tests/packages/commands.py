"""Commands and waits, each with a deadline; and where the packages are."""

import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

ROOT = Path(__file__).resolve().parents[2]
PACKAGES = Path(os.environ["QGATE_PACKAGES"])
FIXTURES = ROOT / "tests/fixtures/incident"
DEADLINE = 180

T = TypeVar("T")


def attempt(*words: object, cwd: Path | None = None) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [str(word) for word in words],
        cwd=cwd,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=DEADLINE,
    )


def run(*words: object, cwd: Path | None = None) -> str:
    """The output of a command that must succeed."""
    done = attempt(*words, cwd=cwd)
    assert done.returncode == 0, f"{done.args}: {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout.strip()


def until(probe: Callable[[], T | None], what: str) -> T:
    """The first true value of `probe`."""
    ends = time.monotonic() + DEADLINE
    while not (found := probe()):
        assert time.monotonic() < ends, f"timed out waiting for {what}"
        time.sleep(0.1)
    return found


def child_of(process: subprocess.Popen[bytes]) -> int | None:
    """The id of its child that is the first process of a container."""
    for child in Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split():
        try:
            status = Path(f"/proc/{child}/status").read_text()
        except OSError:
            continue
        if any(line.startswith("NSpid") and line.endswith("\t1") for line in status.splitlines()):
            return int(child)
    return None


def package(pattern: str) -> Path:
    [found] = PACKAGES.glob(pattern)
    return found
