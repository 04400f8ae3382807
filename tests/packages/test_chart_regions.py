"""Three releases form one gate, and another release restores it from its backup.

The chart's scripts run without containers here. Each pod has its own folder and loopback address.
"""

import json
import os
import secrets
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from signal import SIGKILL

import pytest
from chart import NAMESPACE, Manifest, find, render
from commands import attempt, run, until

QGATE = Path(os.environ["QGATE_BIN"]).resolve()
REASON = '--the "site" $(burnt) down'


def address(node: int) -> str:
    return f"127.0.71.{node}"


class Regions:
    def __init__(self, home: Path) -> None:
        self.home, self.secrets = home, home / "secrets"
        self.key = f"gate_sk_{secrets.token_hex(24)}"
        self.pods: list[subprocess.Popen[bytes]] = []
        self.secrets.mkdir()
        (self.secrets / "admin.key").write_text(self.key)
        (self.secrets / "data.key").write_text(secrets.token_hex(32))
        new = ["openssl", "req", "-x509", "-noenc", "-newkey", "ec", "-pkeyopt", "group:P-256"]
        run(*new, "-subj", "/CN=ca", "-keyout", "own.key", "-out", "ca.crt", cwd=self.secrets)
        names = ",".join(f"IP:{address(node)}" for node in range(1, 7))
        new += ["-CA", "ca.crt", "-CAkey", "own.key", "-addext", f"subjectAltName={names}"]
        new += ["-addext", "basicConstraints=critical,CA:FALSE", "-subj", "/CN=gate"]
        run(*new, "-keyout", "tls.key", "-out", "tls.crt", cwd=self.secrets)

    def install(self, nodes: list[int], first: Manifest) -> None:
        """Starts one release for each node. `first` has further values for the first release."""
        cluster_id = secrets.token_hex(16)
        options = ["--cluster-id", cluster_id, "--nodes", ",".join(map(str, nodes))]
        run(QGATE, "cluster", "certificates", "--dir", self.home / cluster_id, *options)
        shutil.copytree(self.home / cluster_id, self.secrets, dirs_exist_ok=True)
        backup = {"bucket": {"url": (self.home / "bucket").as_uri()}}
        for node in nodes:
            values: Manifest = {
                "replicas": 1,
                "nodeIds": [node],
                "region": f"region-{node}",
                "priority": node,
                "peers": {
                    "addresses": {str(other): f"{address(other)}:4002" for other in nodes},
                    "joinEndpoint": f"https://{address(nodes[0])}:4000",
                },
                "config": {
                    "cluster": {"profile": "continental"},
                    "backup": backup,
                    "disk_ballast_bytes": 0,
                },
            }
            self.start(node, values | first if node == nodes[0] else values)

    def start(self, node: int, values: Manifest) -> None:
        root = self.home / f"pod-{node}"
        for folder in ["etc/config", "run", "var/lib"]:
            (root / folder).mkdir(parents=True)
        for secret in ["admin", "nodes", "tls"]:
            (root / "etc" / secret).symlink_to(self.secrets)
        for name, rendered in find(render(values), "ConfigMap", "gate")["data"].items():
            text = rendered.replace("0.0.0.0", address(node))
            for folder in ["etc", "run", "var/lib"]:
                text = text.replace(f"/{folder}/quorum-gate", str(root / folder))
            (root / "etc/config" / name).write_text(text)
        environment = {
            "PATH": f"{QGATE.parent}:{os.environ['PATH']}",
            "POD_NAME": "gate-0",
            "POD_NAMESPACE": NAMESPACE,
            "QGATE_ENDPOINT": f"https://{address(node)}:4000",
            "QGATE_CA_FILE": str(self.secrets / "ca.crt"),
        }
        command = ["sh", "-c", "sh etc/config/prepare.sh && exec sh etc/config/start.sh"]
        self.pods.append(subprocess.Popen(command, cwd=root, env=environment, process_group=0))

    def ask(self, node: int, *words: str) -> Manifest:
        """The answer, or an empty mapping if there is none yet."""
        assert all(pod.poll() is None for pod in self.pods), "a pod has ended"
        options = ["--endpoint", f"https://{address(node)}:4000", "--key", self.key]
        options += ["--ca-file", str(self.secrets / "ca.crt"), "--output", "json"]
        done = attempt(QGATE, *options, *words)
        return dict(json.loads(done.stdout)) if done.returncode == 0 else {}

    def is_formed(self, nodes: list[int]) -> bool:
        status = self.ask(nodes[0], "cluster", "status")
        found = [(node["role"], node["region"], node["peer"]) for node in status.get("nodes", [])]
        return (
            found == [("voter", f"region-{node}", f"{address(node)}:4002") for node in nodes]
            and status["leader_id"] == max(nodes)
            and status["backup"]["age_seconds"] is not None
        )

    def kill(self) -> None:
        while self.pods:
            if (pod := self.pods.pop()).poll() is None:
                os.killpg(pod.pid, SIGKILL)
                pod.wait()


@pytest.fixture
def regions(tmp_path: Path) -> Iterator[Regions]:
    regions = Regions(tmp_path)
    yield regions
    regions.kill()


def test_a_gate_spans_three_releases_and_is_restored(regions: Regions) -> None:
    regions.install([1, 2, 3], {})
    until(lambda: regions.is_formed([1, 2, 3]), "the first gate")
    regions.kill()

    restore = {"from": (regions.home / "bucket").as_uri(), "by": "Ada", "reason": REASON}
    regions.install([4, 5, 6], {"restore": restore})
    until(lambda: regions.is_formed([4, 5, 6]), "the restored gate")
    [freeze] = until(lambda: regions.ask(5, "freeze", "--list"), "the freezes")["freezes"]
    assert REASON in freeze["reason"]
