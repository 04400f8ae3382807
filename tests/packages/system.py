"""A clean Debian that boots its own systemd, has no network, and forgets all changes."""

import contextlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

from commands import DEADLINE, FIXTURES, PACKAGES, attempt, child_of, run, until

NSPAWN = ["systemd-nspawn", "--quiet", "--register=no", "--link-journal=no"]
if not Path("/run/systemd/system").exists():
    # Nobody could give it a unit of its own.
    NSPAWN.append("--keep-unit")


class System:
    """Has the packages in /mnt/packages, and policies and intents in /mnt/fixtures."""

    def __init__(self, init: int) -> None:
        path = "PATH=/usr/local/bin:/usr/sbin:/usr/bin"
        self.enter = ["nsenter", f"--target={init}", "--all", "--root", "--wd", "env", "-i", path]

    def sh(self, script: str) -> str:
        return run(*self.enter, "sh", "-euc", script)

    def succeeds(self, script: str) -> bool:
        return attempt(*self.enter, "sh", "-euc", script).returncode == 0


@contextlib.contextmanager
def booted() -> Iterator[System]:
    options = [
        f"--directory={os.environ['QGATE_SYSTEM']}",
        f"--bind-ro={PACKAGES}:/mnt/packages",
        f"--bind-ro={FIXTURES}:/mnt/fixtures",
        *["--boot", "--volatile=overlay", "--private-network", "--console=passive"],
    ]
    container = subprocess.Popen([*NSPAWN, *options])

    def running() -> System | None:
        assert container.poll() is None, "systemd-nspawn has ended"
        if (init := child_of(container)) is None:
            return None
        # Before it has started systemd, that process still has the root of this machine.
        with contextlib.suppress(OSError):
            if Path(f"/proc/{init}/comm").read_text() == "systemd\n":
                system = System(init)
                return system if system.succeeds("systemctl is-active multi-user.target") else None
        return None

    try:
        system = until(running, "the system to boot")
        yield system
        print(system.sh("journalctl --no-pager --lines 60"))
    finally:
        container.terminate()
        container.wait(DEADLINE)


@contextlib.contextmanager
def control_groups_removed() -> Iterator[None]:
    """With `--keep-unit`, systemd-nspawn leaves empty ones behind."""
    tops = ["/sys/fs/cgroup", "/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified"]
    groups = [Path(top, name) for top in tops for name in ["payload", "supervisor"]]
    ours = [group for group in groups if not group.exists()]
    yield
    for group in ours:
        for folder, _, _ in os.walk(group, topdown=False):
            with contextlib.suppress(OSError):
                os.rmdir(folder)
