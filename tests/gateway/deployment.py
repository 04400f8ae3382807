"""The shop's server, the gate, the proxy and LiteLLM, started with the guide's commands."""

import fcntl
import json
import re
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from guide import EXAMPLE_INTENT, block
from processes import DEADLINE, Processes, kill, until

HERE = Path(__file__).parent


class Deployment:
    def __init__(self, processes: Processes) -> None:
        self.processes = processes
        self.directory: Path = processes.directory
        self.refunds = self.directory / "refunds.txt"
        self.refunds.touch()
        (self.directory / "policies").mkdir()
        (self.directory / "policies/shop.yaml").write_text(block("gates:"))
        (self.directory / "litellm.yaml").write_text(block("mcp_servers:"))
        self.run(block("umask"))
        self.key = self.run('. ./gateway.env; printf %s "$LITELLM_MASTER_KEY"')

        self.serve([sys.executable, str(HERE / "shop_server.py"), str(self.refunds), "8000"], 8000)
        self.serve(["bash", "-ec", block("qgate dev")], 4000)
        until((self.directory / ".qgate/dev/dev.json").exists, "the gate's API keys")
        self.serve(["bash", "-ec", block("qgate mcp")], 4010)
        self.start_gateway()

    def start_gateway(self) -> None:
        self.gateway = self.serve(["bash", "-ec", block("litellm --config")], 4100)

    def kill_gateway(self) -> None:
        kill(self.gateway)
        until(lambda: not is_listening(4100), "LiteLLM to end")

    def start_agent(self, order: str) -> Any:
        """Returns the process of an agent, once the server has recorded its refund."""
        command = [sys.executable, HERE / "agent.py", self.key, order]
        agent = self.processes.start(command, {"PYTHONPATH": str(HERE.parent / "mcp")})
        until(lambda: agent.poll() is not None or self.refunded(order), "the refund")
        assert agent.poll() is None, agent.log.read_text()
        return agent

    @contextmanager
    def slow_server(self) -> Iterator[None]:
        """Meanwhile the server makes refunds, but does not answer."""
        with self.refunds.open() as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield

    def refunded(self, order: str) -> list[int]:
        """The amounts that the server has paid for an order."""
        amounts = re.findall(rf"^{order} (\d+)$", self.refunds.read_text(), re.M)
        return [int(amount) for amount in amounts]

    def review(self, command: str, intent: str) -> None:
        """Runs the guide's block with this command in a terminal, and confirms."""
        script = block(command).replace(EXAMPLE_INTENT, intent)
        self.run('SHELL=/bin/bash script --quiet --return --command "$1" /dev/null <<<y', script)

    def intents(self, order: str) -> list[dict[str, Any]]:
        """The intents for an order, newest first."""
        command = '. .qgate/dev/env; qgate intent list --json --search "$1"'
        found: list[dict[str, Any]] = json.loads(self.run(command, order))["intents"]
        return found

    def wait_for(self, order: str, phase: str) -> str:
        """Returns the id of the order's only intent, once it is in this phase."""
        until(lambda: [it["phase"] for it in self.intents(order)] == [phase], f"{order}: {phase}")
        return str(self.intents(order)[0]["id"])

    def run(self, script: str, *arguments: str) -> str:
        command = ["bash", "-ec", script, "bash", *arguments]
        done = subprocess.run(
            command, cwd=self.directory, capture_output=True, text=True, timeout=DEADLINE
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def serve(self, command: list[str], port: int) -> Any:
        # Without the second variable, LiteLLM first tries to download its price list.
        env = {"XDG_STATE_HOME": str(self.directory), "LITELLM_LOCAL_MODEL_COST_MAP": "True"}
        process = self.processes.start(command, env, cwd=self.directory)
        until(lambda: process.poll() is not None or is_listening(port), f"port {port}")
        assert process.poll() is None, process.log.read_text()
        return process


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
