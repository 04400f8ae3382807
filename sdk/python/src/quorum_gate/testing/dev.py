"""A real `qgate dev` on free ports of this machine."""

from __future__ import annotations

import json
import os
import random
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

from ..errors import Misconfigured
from .base import LocalGate

Policies = str | os.PathLike[str] | Mapping[str, str] | None

_START_SECONDS = 120
_STOP_SECONDS = 60
# As `qgate dev` lays them out: ten ports for each node, of which it listens on the first four. The
# last one reserves the ten against other searches. All are below the ephemeral range.
_PORT_STEP = 10
_PORTS = range(20_000, 32_000, _PORT_STEP)
# A test decides when policies change.
_KEEP_POLICIES = {"QGATE_DEV_NO_WATCH": "true"}


class DevGate(LocalGate):
    """Use it in a `with` block, or call `start` and `close`.

    Args:
        policies: YAML text, file names with their YAML, or the `Path` of a directory. Without
            policies every intent is held.
        nodes: the size of the cluster.
        env: more variables for the gate's processes.
        args: more arguments for `qgate dev`.
        binary: default: `QGATE_BIN`, else `qgate` on the `PATH`.
    """

    def __init__(
        self,
        policies: Policies = None,
        *,
        nodes: int = 1,
        env: Mapping[str, str] | None = None,
        args: Sequence[str] = (),
        binary: str | os.PathLike[str] | None = None,
    ) -> None:
        found = shutil.which(os.fspath(binary or os.environ.get("QGATE_BIN") or "qgate"))
        if found is None:
            raise Misconfigured("qgate was not found: put it on the PATH, or set QGATE_BIN to it")
        self.binary = os.path.abspath(found)
        self._policies = policies
        self._nodes = nodes
        self._env = dict(env or {})
        self._args = list(args)
        self._resources = ExitStack()
        self._command: list[str] = []
        self._process: subprocess.Popen[bytes] | None = None
        self._pids: dict[int, int] = {}

    def __enter__(self) -> DevGate:
        return self.start()

    def __exit__(self, *error: object) -> None:
        self.close()

    def start(self, *, env: Mapping[str, str] | None = None) -> DevGate:
        """Returns when the gate answers. After `stop` it has the same data, keys and ports.

        `env` adds variables for this run only.
        """
        if self._process is not None:
            return self
        try:
            self._command = self._command or self._prepare()
            self._launch({**self._env, **(env or {})})
        except BaseException:
            self.close()
            raise
        return self

    def stop(self) -> None:
        """Stops all nodes, and keeps their data."""
        process, self._process = self._process, None
        if process is None:
            return
        process.terminate()
        try:
            process.wait(_STOP_SECONDS)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        self._pids = {}

    def restart(self, *, env: Mapping[str, str] | None = None) -> None:
        """`stop`, then `start`; with libfaketime in `env`, for example, a day later."""
        self.stop()
        self.start(env=env)

    def close(self) -> None:
        """Stops it and deletes its data."""
        self.stop()
        self._resources.close()
        self._command = []

    def leader(self) -> int:
        """The id of the leader. Node `n` answers at `endpoints[n - 1]`."""
        deadline = time.monotonic() + _START_SECONDS
        while (leader := self.admin.request("GET", "/v1/cluster")["leader_id"]) not in self._pids:
            if time.monotonic() > deadline:
                raise TimeoutError("the cluster has no leader")
            time.sleep(0.02)
        return int(leader)

    def kill(self, node: int) -> None:
        """Kills one node as a crash would."""
        os.kill(self._pids.pop(node), signal.SIGKILL)

    def register(self, name: str, role: str = "agent") -> str:
        """Adds a principal, and returns its API key, which is also `keys[name]`."""
        answer = self.admin.request("POST", "/v1/agents/register", {"name": name, "role": role})
        self.keys[name] = answer["apiKey"]
        return self.keys[name]

    def _prepare(self) -> list[str]:
        temporary = tempfile.TemporaryDirectory(prefix="qgate-")
        self.directory = Path(self._resources.enter_context(temporary))
        self.keys = {}
        command = [self.binary, "dev", "--data", str(self.directory / "data"), *self._args]
        command += ["--nodes", str(self._nodes), "--base-port", str(self._reserve_ports())]
        policies = self._policies
        if isinstance(policies, str):
            policies = {"policies.yaml": policies}
        if isinstance(policies, Mapping):
            folder = self.directory / "policies"
            folder.mkdir()
            for name, text in policies.items():
                (folder / name).write_text(text, encoding="utf-8")
            policies = folder
        return command if policies is None else [*command, "--policies", os.path.abspath(policies)]

    def _reserve_ports(self) -> int:
        # Not the shared generator: tests that seed it would all try the same ports.
        for base in random.SystemRandom().sample(_PORTS, 200):
            with suppress(OSError), ExitStack() as marks:
                for first in range(base, base + self._nodes * _PORT_STEP, _PORT_STEP):
                    marks.enter_context(socket.create_server(("127.0.0.1", first + _PORT_STEP - 1)))
                    for port in range(first, first + 4):
                        socket.create_server(("127.0.0.1", port)).close()
                self._resources.enter_context(marks.pop_all())
                return base
        raise OSError(f"no free ports between {_PORTS.start} and {_PORTS.stop}")

    def _launch(self, env: Mapping[str, str]) -> None:
        ready, log = self.directory / "data" / "dev.json", self.directory / "dev.log"
        ready.unlink(missing_ok=True)
        inherited = {n: value for n, value in os.environ.items() if not n.startswith("QGATE_")}
        with log.open("wb") as errors:
            # Its standard output has the keys.
            self._process = process = subprocess.Popen(
                self._command,
                env=inherited | _KEEP_POLICIES | dict(env),
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=errors,
            )
        deadline = time.monotonic() + _START_SECONDS
        while not ready.exists():
            if process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"`qgate dev` did not start:\n{log.read_text(errors='replace')}")
            time.sleep(0.02)
        state = json.loads(ready.read_bytes())
        self.endpoints = [node["http"] for node in state["nodes"]]
        self._pids = {node["id"]: node["pid"] for node in state["nodes"]}
        self.keys |= {role: state[f"{role}_key"] for role in ("agent", "admin", "auditor")}
        reviewers = ("reviewer", "reviewer_2", "reviewer_3")
        self.keys |= zip(reviewers, state["reviewer_keys"], strict=True)
