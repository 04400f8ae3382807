"""A real `qgate proxy`, and the programs that run behind it."""

import json
import os
import re
import shlex
import subprocess
from pathlib import Path

import vendor
from processes import DEADLINE, QGATE, Gate, Processes, free_ports, kill, until

ROOT = Path(__file__).parents[2]
SHIPPED = ["stripe", "salesforce", "hubspot", "github", "slack"]


class Program:
    """A running client."""

    def __init__(self, processes: Processes, command: list[str], env: dict[str, str]) -> None:
        # Without the user's variables and home directory, it knows of no real account.
        env = {"PATH": os.environ["PATH"], "HOME": str(processes.directory), **env}
        assignments = [f"{name}={value}" for name, value in env.items()]
        self.process = processes.start(["env", "-i", *assignments, *command])

    def output(self) -> str:
        self.process.wait(DEADLINE)
        return str(self.process.log.read_text())

    def expect_success(self) -> None:
        assert self.process.wait(DEADLINE) == 0, self.output()

    def expect_refusal(self) -> str:
        """Returns the intent that its error names."""
        intent = re.search(r"\bint_[0-9a-z]{8,}", self.output())
        assert self.process.returncode != 0 and intent, self.output()
        return intent[0]


class Proxy:
    """Its configuration must have the client `scoring`, as that of the example does."""

    def __init__(self, processes: Processes, gate: Gate, config: str, env: dict[str, str]) -> None:
        self.processes = processes
        self.config = processes.directory / "proxy.yaml"
        self.config.write_text(config)
        self.env = gate.env() | env | {"SCORING_TOKEN": "example-scoring-token"}
        self.start()
        command = [QGATE, "proxy", "env", "--config", self.config, "--client", "scoring"]
        words = shlex.split(subprocess.check_output(command, env=self.env, text=True))
        self.client_env = dict(word.split("=", 1) for word in words if "=" in word)

    def start(self) -> None:
        self.process = self.processes.start([QGATE, "proxy", "--config", self.config], self.env)

        def is_listening() -> bool:
            assert self.process.poll() is None, self.process.log.read_text()
            return "proxy listening on" in self.process.log.read_text()

        until(is_listening, "the proxy")

    def kill_and_restart(self) -> None:
        kill(self.process)
        self.start()

    def run(self, *command: str, **env: str) -> Program:
        return Program(self.processes, list(command), self.client_env | env)


def proxy_for_all_services(
    processes: Processes, gate: Gate, mock: vendor.Vendor, lease: str = "30s"
) -> Proxy:
    """Each service has the mock as its origin, the alias NAME.test, and a port in NAME_PORT."""
    services: dict[str, dict[str, object]] = {name: {"use": name} for name in SHIPPED}
    services["kubernetes"] = {
        "credentials": {"Authorization": "Bearer ${secret:kubernetes}"},
        "routes": [{"match": "GET /**", "read": True}],
    }
    first_port = free_ports(1 + len(services))
    ports = {name: port for port, name in enumerate(services, first_port + 1)}
    for name, service in services.items():
        service["origin"] = f"http://127.0.0.1:{mock.server_port}"
        service.update(aliases=[f"{name}.test"], listen=f"127.0.0.1:{ports[name]}", wait="0s")
    client = {"token": {"env": "SCORING_TOKEN"}, "api_key": {"env": "QGATE_API_KEY"}}
    config = {
        "listen": f"127.0.0.1:{first_port}",
        "lease": lease,
        "outbound": {"allow": ["127.0.0.1/32"]},
        "secrets": {name: {"env": "VENDOR_TOKEN", "hosts": ["127.0.0.1"]} for name in services},
        "clients": {"scoring": client},
        "services": services,
    }
    proxy = Proxy(processes, gate, json.dumps(config), {"VENDOR_TOKEN": vendor.TOKEN})
    proxy.client_env |= {f"{name.upper()}_PORT": str(port) for name, port in ports.items()}
    return proxy
