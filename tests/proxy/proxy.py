"""A real `qgate proxy`, and the programs that run behind it."""

import functools
import json
import os
import re
import shlex
import subprocess
import uuid
from collections.abc import Mapping
from pathlib import Path

import vendor
from mock_salesforce import TOKEN, MockSalesforce
from processes import DEADLINE, QGATE, Gate, Processes, free_ports, kill, until

ROOT = Path(__file__).parents[2]
EXAMPLE = ROOT / "examples/proxy"
SHIPPED = ["stripe", "salesforce", "hubspot", "github", "slack"]
CLIENT_SECRET = {"SCORING_TOKEN": "example-scoring-token"}
# Unlike Stripe, the mock makes a write again when its key is repeated.
IGNORES_KEYS = {"honours_keys_for": "0s"}
GH_SETTINGS = {
    "DO_NOT_TRACK": "1",
    "GH_ENTERPRISE_TOKEN": "unused",
    "GH_HOST": "github.test",
    "GH_NO_EXTENSION_UPDATE_NOTIFIER": "1",
    "GH_NO_UPDATE_NOTIFIER": "1",
    "GH_TELEMETRY": "false",
}


@functools.cache
def tool(name: str) -> str:
    return subprocess.check_output([ROOT / "scripts/find-tool", name], text=True).strip()


class Program:
    """A running client."""

    def __init__(self, processes: Processes, command: list[str], env: dict[str, str]) -> None:
        # Without the user's variables and home directory, it knows of no real account.
        env = {"PATH": os.environ["PATH"], "HOME": str(processes.directory), **env}
        assignments = [f"{name}={value}" for name, value in env.items()]
        command = ["env", "-i", *assignments, *command]
        self.process = processes.start(command, cwd=processes.directory)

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

    def says(self, pattern: str) -> str:
        """Waits until its output matches, and returns the first group, or else the whole match."""

        def find() -> re.Match[str] | None:
            has_ended = self.process.poll() is not None
            found = re.search(pattern, output := self.process.log.read_text(), re.MULTILINE)
            assert found or not has_ended, f"{pattern} is not in:\n{output}"
            return found

        found = until(find, pattern)
        return str(found[1] if found.groups() else found[0])


class Script(Program):
    """A program under `qgate proxy run`."""

    @property
    def run(self) -> str:
        return self.says(r"qgate: this is the run (\S+)\n")

    def lines(self, prefix: str) -> list[str]:
        lines = self.output().splitlines()
        return [line.removeprefix(prefix) for line in lines if line.startswith(prefix)]

    def expect_refusal(self) -> str:
        """Returns the intent of the first link that `qgate` has printed."""
        assert self.process.wait(DEADLINE) != 0, self.output()
        return self.says(r"/#/intent/(\w+)$")


class Proxy:
    """Its configuration must have the client `scoring`, as that of the example does."""

    def __init__(self, processes: Processes, gate: Gate, config: str, env: dict[str, str]) -> None:
        self.processes = processes
        self.config = processes.directory / "proxy.yaml"
        self.config.write_text(config)
        self.env = gate.env() | env | CLIENT_SECRET
        self.start()
        self.client_env = self.variables()

    def variables(self, *options: str) -> dict[str, str]:
        command = [QGATE, "proxy", "env", "--config", str(self.config), "--client", "scoring"]
        words = shlex.split(subprocess.check_output([*command, *options], env=self.env, text=True))
        return dict(word.split("=", 1) for word in words if "=" in word)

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

    def script(self, *command: str, resume: str | None = None, job: str | None = None) -> Script:
        new_run = ["--run", uuid.uuid4().hex]
        options = ["--resume", resume] if resume else ["--job", job] if job else new_run
        words = [QGATE, "proxy", "run", *options, "--", *command]
        return Script(self.processes, words, CLIENT_SECRET)

    def resumed_in_shell(self, run: str, *command: str) -> Script:
        """Runs a program with the variables of `qgate proxy env --resume`, and so as no job."""
        return Script(self.processes, list(command), self.variables("--resume", run))

    def shell(self, text: str, **env: str) -> Script:
        """Runs commands as a user types them, with `qgate` on the path."""
        if not (programs := self.processes.directory / "bin").exists():
            programs.mkdir()
            (programs / "qgate").symlink_to(QGATE)
        env |= {"PATH": f"{programs}:{os.environ['PATH']}"}
        return Script(self.processes, ["bash", "-ec", text], CLIENT_SECRET | env)


def gate_with_policy(processes: Processes, policy: str) -> Gate:
    policies = processes.directory / "policies"
    policies.mkdir()
    (policies / "gates.yaml").write_text(policy)
    return Gate(processes, policies)


def proxy_for_service(
    processes: Processes,
    gate: Gate,
    name: str,
    service: Mapping[str, object],
    port: int,
    **settings: object,
) -> Proxy:
    """The service has the alias NAME.test, and its mock is at `port`. The agent is a new one."""
    place = {"origin": f"http://127.0.0.1:{port}", "aliases": [f"{name}.test"], "wait": "0s"}
    client = {"token": {"env": "SCORING_TOKEN"}, "api_key": {"env": "QGATE_API_KEY"}}
    config = {
        "listen": f"127.0.0.1:{free_ports(1)}",
        "outbound": {"allow": ["127.0.0.1/32"]},
        "secrets": {name: {"env": "VENDOR_TOKEN", "hosts": ["127.0.0.1"]}},
        "clients": {"scoring": client},
        "services": {name: {**place, **IGNORES_KEYS, **service}},
    }
    env = {"VENDOR_TOKEN": vendor.TOKEN, **next(gate.rotating_keys())}
    return Proxy(processes, gate, json.dumps(config | settings), env)


def proxy_for_all_services(
    processes: Processes, gate: Gate, mock: vendor.Vendor, lease: str = "30s"
) -> Proxy:
    """Each service has the mock as its origin, the alias NAME.test, and a port in NAME_PORT."""
    services: dict[str, dict[str, object]] = {name: {"use": name} for name in SHIPPED}
    services["stripe"].update(IGNORES_KEYS)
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


def example_proxy(processes: Processes, gate: Gate, mock: MockSalesforce, extra: str = "") -> Proxy:
    config = (EXAMPLE / "proxy.yaml").read_text() + extra
    config = config.replace(":4012", f":{free_ports(1)}").replace(":4020", f":{mock.server_port}")
    return Proxy(processes, gate, config, {"SALESFORCE_TOKEN": TOKEN})
