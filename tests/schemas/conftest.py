"""The real parsers, reached through the binary in QGATE_BIN."""

import http.client
import json
import os
import socket
import subprocess
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
import trustme

QGATE = os.environ.get("QGATE_BIN", "qgate")
ENVIRONMENT = {key: value for key, value in os.environ.items() if not key.startswith("QGATE_")}
TIMEOUT_SECONDS = 120


@dataclass
class Parsers:
    directory: Path
    address: str
    reviewer: str = ""

    @property
    def admin_key(self) -> str:
        return (self.directory / "data/admin.key").read_text().strip()

    def error(self, kind: str, document: Any) -> str:
        """Returns why the gate refuses a document, or an empty string if it accepts it."""
        text = json.dumps(document)
        if kind == "node":
            (self.directory / "checked.yaml").write_text(text)
            return self.run("serve", "--check", "--config", "checked.yaml")
        if kind == "proxy":
            (self.directory / "proxy.yaml").write_text(text)
            return self.run("proxy", "env", "--client=bot")
        if kind in ("policy", "policy-test"):
            name = "checked.yaml" if kind == "policy" else "checked.test.yaml"
            (self.directory / kind / name).write_text(text)
            return self.run("policy", "lint", kind)
        if kind == "group":
            (self.directory / "folder/groups/checked.yaml").write_text(text)
            connection = [f"--endpoint=http://{self.address}", f"--key={self.admin_key}"]
            return self.run("apply", "folder", "--dry-run", *connection)
        return self.put(f"/v1/{kind}s/checked", text.replace("agt_REVIEWER", self.reviewer))

    def run(self, *arguments: str) -> str:
        result = subprocess.run(
            [QGATE, *arguments],
            cwd=self.directory,
            env=ENVIRONMENT,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_SECONDS,
        )
        assert result.returncode in (0, 1, 2), result
        return result.stdout + result.stderr if result.returncode else ""

    def put(self, path: str, text: str) -> str:
        # The gate checks the document before the version. With a wrong version, no document comes
        # into force, so the gate never connects to the hosts that they name.
        headers = {"Authorization": f"Bearer {self.admin_key}", "If-Match": "999"}
        with closing(http.client.HTTPConnection(self.address, timeout=TIMEOUT_SECONDS)) as client:
            client.request("PUT", path, text, headers | {"Content-Type": "application/yaml"})
            response = client.getresponse()
            body = response.read().decode()
        if "settings_version_mismatch" in body:
            return ""
        assert response.status == 400, body
        return body


@pytest.fixture(scope="session")
def parsers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Parsers]:
    directory = tmp_path_factory.mktemp("gate")
    write_referenced_files(directory)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        address = f"127.0.0.1:{probe.getsockname()[1]}"
    config = {
        "node": {"id": 1},
        "data_dir": "data",
        "disk_ballast_bytes": 0,
        "http": {"listen": address},
        "cluster": {"initialise": True},
        "secrets": {"token": {"file": "token", "hosts": ["*"]}},
        "sinks": {"files": {"checked": "audit.ndjson"}},
    }
    (directory / "node.yaml").write_text(json.dumps(config))
    command = [QGATE, "serve", "--config", "node.yaml"]
    with subprocess.Popen(command, cwd=directory, env=ENVIRONMENT) as node:
        try:
            parsers = Parsers(directory, address)
            endpoint = f"--endpoint=http://{address}"
            assert not parsers.run("health", "--ready", "--wait=90s", endpoint)
            key = f"--key={parsers.admin_key}"
            assert not parsers.run("group", "put", "sales", "--claim=sales", endpoint, key)
            register = [QGATE, "agent", "register", "rita", "--role=reviewer", "--output=json"]
            answer = subprocess.check_output([*register, endpoint, key], env=ENVIRONMENT)
            parsers.reviewer = json.loads(answer)["agentId"]
            yield parsers
        finally:
            node.kill()


def write_referenced_files(directory: Path) -> None:
    """Writes the certificates and the policy that the documents in valid/ refer to."""
    authority = trustme.CA()
    certificate = authority.issue_cert("localhost")
    authority.cert_pem.write_to_path(directory / "ca.pem")
    certificate.cert_chain_pems[0].write_to_path(directory / "node.pem")
    certificate.private_key_pem.write_to_path(directory / "node.key")
    (directory / "policy").mkdir()
    (directory / "policy-test").mkdir()
    lookups = "lookups: {order: {destination: shop, id: payload.order}}"
    (directory / "folder/groups").mkdir(parents=True)
    (directory / "folder/policies").mkdir()
    (directory / "folder/policies/default.yaml").write_text(
        "gate: {default_policy: {require_approval: always}}"
    )
    account = dict.fromkeys(("client_email", "private_key", "private_key_id"), "")
    (directory / "account.json").write_text(json.dumps(account | {"disable_oauth": True}))
    (directory / "policy-test/lookups.yaml").write_text(lookups)
