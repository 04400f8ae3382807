"""The chart's pods and hooks form a cluster without manual steps, and never form a second one."""

import json
import secrets

import pytest
from chart import CERT_MANAGER, Manifest, find, hooks, render, without_hooks
from commands import FIXTURES, run, until
from pods import Pods

CRM = "gates: [{name: crm-%s, resource: crm.*, policies: [{require_approval_over: 100}]}]"
USAGES = {"server auth": "serverAuth", "client auth": "clientAuth"}


class Release:
    """Does what Helm and cert-manager do with the manifests. The test starts the pods."""

    def __init__(self, pods: Pods) -> None:
        self.pods = pods
        self.issued: dict[str, Manifest] = {}
        self.values: Manifest = {
            "certManager": CERT_MANAGER,
            "policies": {"files": {"crm": CRM % "first"}},
            "secrets": {"crm_key": {"secretName": "crm", "key": "token", "hosts": ["crm.example"]}},
            "config": {"log": {"format": "text"}, "disk_ballast_bytes": 0},
            "env": [{"name": "OTEL_SERVICE_NAME", "value": "gate"}],
        }
        pods.key = f"gate_sk_{secrets.token_hex(24)}"
        pods.put("secret", "gate-admin", {"admin.key": f"{pods.key}\n"})
        pods.put("secret", "gate-nodes", {"data.key": secrets.token_hex(32)})
        pods.put("secret", "crm", {"token": "swordfish"})

    def apply(self, **changes: object) -> None:
        self.values |= changes
        manifests = without_hooks(render(self.values))
        self.pods.apply(manifests)
        certificates = [m["spec"] for m in manifests if m["kind"] == "Certificate"]
        for spec in sorted(certificates, key=lambda spec: not spec.get("isCA")):
            if self.issued.get(spec["secretName"]) != spec:
                self.issue(spec, find(manifests, "Issuer", spec["issuerRef"]["name"])["spec"])

    def issue(self, spec: Manifest, issuer: Manifest) -> None:
        name = spec["secretName"]
        authority = name if "selfSigned" in issuer else issuer["ca"]["secretName"]
        assert spec["privateKey"]["algorithm"] == "ECDSA"
        words = ["-newkey", "ec", "-pkeyopt", f"group:P-{spec['privateKey']['size']}"]
        words += ["-subj", f"/CN={spec['commonName']}", "-keyout", f"{name}.key"]
        if not spec.get("isCA"):
            usages = [USAGES[usage] for usage in spec["usages"] if usage in USAGES]
            words += ["-CA", f"{authority}.crt", "-CAkey", f"{authority}.key"]
            words += ["-addext", "basicConstraints=critical,CA:FALSE"]
            words += ["-addext", f"extendedKeyUsage={','.join(usages)}"]
            words += ["-addext", f"subjectAltName=DNS:{',DNS:'.join(spec['dnsNames'])}"]
        home = self.pods.home
        run("openssl", "req", "-x509", "-noenc", *words, "-out", f"{name}.crt", cwd=home)
        files = {"ca.crt": f"{authority}.crt", "tls.crt": f"{name}.crt", "tls.key": f"{name}.key"}
        self.pods.put("secret", name, {k: (home / file).read_text() for k, file in files.items()})
        self.issued[name] = spec

    def failure_of_hooks(self, event: str, **changes: object) -> str:
        """The log of the first hook that fails, or an empty text."""
        for hook in hooks(render(self.values | changes), event):
            if hook["kind"] == "ConfigMap":
                self.pods.put("configMap", hook["metadata"]["name"], hook["data"])
            elif (pod := self.pods.run_job(hook)).exit_code() != 0:
                return f"exit code {pod.exit_code()}: {pod.log.read_text()}"
        return ""


@pytest.fixture
def release(pods: Pods) -> Release:
    return Release(pods)


def test_install_upgrade_scale_and_replace(release: Release, pods: Pods) -> None:
    def simulation() -> str:
        intent = (FIXTURES / "bulk-overwrite.json").read_text()
        (pods.pods[1].folders["run"] / "intent.json").write_text(intent)
        return pods.qgate(1, "policy", "simulate", "/run/quorum-gate/intent.json")

    release.apply()
    first, *others = (pods.start(ordinal) for ordinal in range(3))
    others[0].wait_for(lambda: "requests a join token" in others[0].log.read_text(), "the wait")
    assert others[0].stop() == 0, "a pod that waits ends at once"
    pods.start(1)
    for ordinal in range(3):
        pods.ready(ordinal)
    assert not release.failure_of_hooks("post-install")
    pods.wait_for_voters(1, 1, 2, 3)
    until(lambda: "crm-first" in simulation(), "the policies")
    assert run(*first.exec(), "cat", "/etc/quorum-gate/secrets/crm_key") == "swordfish"
    assert "OTEL_SERVICE_NAME=gate" in run(*first.exec(), "cat", "/proc/1/environ")

    # An upgrade changes the policies, adds two nodes and restarts the others.
    assert not release.failure_of_hooks("pre-upgrade", replicas=5)
    release.apply(replicas=5, policies={"files": {"crm": CRM % "second"}})
    for ordinal in [3, 4]:
        pods.start(ordinal)
    for ordinal in [3, 4]:
        pods.ready(ordinal)
    pods.wait_for_voters(1, 1, 2, 3, 4, 5)
    for ordinal in [2, 1, 0]:
        assert pods.pods[ordinal].stop() == 0
        pods.start(ordinal)
        pods.ready(ordinal)
    assert not release.failure_of_hooks("post-upgrade")
    until(lambda: "crm-second" in simulation(), "the new policies")
    assert run(*pods.pods[0].exec(), "find", "/etc", "/run", "/var", "-name", "admin.key") == ""

    # Upgrades that would do harm fail.
    assert "has 5 voters, but replicas is 3" in release.failure_of_hooks("pre-upgrade", replicas=3)
    other = CERT_MANAGER | {"nodes": {"enabled": True, "clusterId": "f" * 32}}
    assert "clusterId must be" in release.failure_of_hooks("pre-upgrade", certManager=other)
    release.apply(policies={"files": {"crm": "gates: [{name: broken}]"}})
    failure = release.failure_of_hooks("post-upgrade")
    assert failure.startswith("exit code 1") and "crm.yaml" in failure
    assert "crm-second" in simulation()

    # A policy names a group whose member does not exist yet.
    of_group = (CRM % "third").replace("100}", "100}, {require_approvals: {group: legal}}")
    release.apply(
        policies={"files": {"crm": of_group}},
        groups={"files": {"legal": "members: [alice]"}},
        destinations={"files": {"mail.*": "kind: worker"}},
    )
    assert not release.failure_of_hooks("post-upgrade")
    assert "mail.*" in pods.qgate(1, "destination", "list")
    pods.qgate(1, "agent", "register", "alice", "--role", "reviewer")
    assert not release.failure_of_hooks("post-upgrade")
    assert "alice" in pods.qgate(1, "group", "list")

    # The first pod loses its volume, and comes back only with a new id.
    pods.lose_volume(0)
    pods.ready(1)
    assert "give this pod a new id" in pods.refusal(0)
    release.apply(nodeIds=[6, 2, 3, 4, 5])
    pods.start(0)
    pods.ready(0)
    pods.wait_for_voters(0, 1, 2, 3, 4, 5, 6)
    pods.qgate(0, "cluster", "remove", "1")
    pods.wait_for_voters(0, 2, 3, 4, 5, 6)
    for pod in pods.started:
        assert pods.key not in pod.log.read_text()


def test_node_1_creates_no_second_cluster_when_no_other_node_answers(
    release: Release, pods: Pods
) -> None:
    release.apply(replicas=1)
    pods.start(0)
    pods.ready(0)
    assert not release.failure_of_hooks("post-install")
    assert pods.pods[0].stop() == 0
    assert not release.failure_of_hooks("pre-upgrade"), "an outage must not block its repair"
    pods.start(0)
    pods.ready(0)
    assert json.loads(pods.qgate(0, "whoami", "--output", "json"))["role"] == "admin"

    pods.lose_volume(0)
    assert "its cluster was already created" in pods.refusal(0)


def test_a_malformed_admin_key_creates_no_cluster(release: Release, pods: Pods) -> None:
    pods.put("secret", "gate-admin", {"admin.key": "password"})
    release.apply()
    assert "admin.key must be gate_sk_" in pods.refusal(0)
