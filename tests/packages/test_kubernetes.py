"""The manifests fit the schemas of Kubernetes, and their pods form a cluster and keep it."""

import contextlib
import json
import os
import secrets
import sys
from collections.abc import Iterator
from pathlib import Path
from subprocess import CompletedProcess

import pytest
from commands import DEADLINE, ROOT, attempt, run, until
from containers import Image, Network
from pods import CONTAINER, FILES, MANIFESTS, NAMESPACE, POD, SET, Pods, manifest

VALIDATE = [Path(sys.executable).with_name("kubernetes-validate"), "--strict"]
CLUSTER_ID = "00112233445566778899aabbccddeeff"


@pytest.mark.parametrize("version", ["1.28", "1.37"])
def test_manifests_fit_the_schemas(version: str) -> None:
    said = run(*VALIDATE, "--kubernetes-version", version, *FILES)
    # It only warns of a kind that it does not know.
    assert said.count(" passed for resource ") == len(MANIFESTS), said


def test_a_misspelled_key_is_found(tmp_path: Path) -> None:
    text = (ROOT / "deploy/kubernetes/disruption-budget.yaml").read_text()
    (tmp_path / "wrong.yaml").write_text(text.replace("maxUnavailable", "maxUnavailible"))
    assert attempt(*VALIDATE, tmp_path / "wrong.yaml").returncode != 0


def test_manifests_agree_with_each_other() -> None:
    assert "Secret" not in [document["kind"] for document in MANIFESTS]
    labels = SET["template"]["metadata"]["labels"]
    budget = manifest("PodDisruptionBudget")["spec"]
    [apart] = POD["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
    policy = manifest("NetworkPolicy")["spec"]["podSelector"]
    for selector in [SET["selector"], budget["selector"], apart["labelSelector"], policy]:
        assert selector == {"matchLabels": labels}
    for service in (document["spec"] for document in MANIFESTS if document["kind"] == "Service"):
        assert service["selector"] == labels
        for port in service["ports"]:
            assert {"name": port["targetPort"], "containerPort": port["port"]} in CONTAINER["ports"]
    assert SET["replicas"] - budget["maxUnavailable"] > SET["replicas"] / 2
    assert len(manifest("ConfigMap")["data"]["node-ids"].split()) == SET["replicas"]
    assert SET["podManagementPolicy"] == "Parallel"
    assert CONTAINER["image"].endswith(":" + run(os.environ["QGATE_BIN"], "--version").split()[1])
    # A test of the unit checks that it waits for the longest shutdown.
    unit = (ROOT / "deploy/systemd/quorum-gate.service").read_text()
    pause = int(CONTAINER["lifecycle"]["preStop"]["exec"]["command"][1])
    assert f"TimeoutStopSec={POD['terminationGracePeriodSeconds'] - pause}\n" in unit


@pytest.fixture
def pods(image: Image, network: Network, tmp_path: Path) -> Iterator[Pods]:
    with contextlib.closing(Pods(image, network, tmp_path)) as pods:
        pods.put("secret", "quorum-gate-nodes", {"data.key": secrets.token_hex(32)})
        certify(pods, "1,2,3")
        pods.put("secret", "quorum-gate-tls", certificate_for_callers(tmp_path))
        yield pods


def certify(pods: Pods, nodes: str) -> None:
    ca = pods.home / "ca"
    options = ["--dir", ca, "--cluster-id", CLUSTER_ID, "--nodes", nodes]
    run(os.environ["QGATE_BIN"], "cluster", "certificates", *options)
    files = [ca / "ca.pem", *ca.glob("node-*")]
    pods.put("secret", "quorum-gate-nodes", {file.name: file.read_text() for file in files})


def certificate_for_callers(home: Path) -> dict[str, str]:
    new = ["openssl", "req", "-x509", "-noenc", "-newkey", "ec", "-pkeyopt", "group:P-256"]
    run(*new, "-subj", "/CN=test", "-keyout", "ca.key", "-out", "ca.crt", cwd=home)
    leaf = ["-subj", "/CN=gate", "-CA", "ca.crt", "-CAkey", "ca.key"]
    leaf += ["-addext", f"subjectAltName=DNS:quorum-gate.{NAMESPACE}.svc"]
    leaf += ["-addext", "basicConstraints=CA:FALSE"]
    run(*new, *leaf, "-keyout", "tls.key", "-out", "tls.crt", cwd=home)
    return {name: (home / name).read_text() for name in ["ca.crt", "tls.crt", "tls.key"]}


def refused(pods: Pods, ordinal: int) -> str:
    pod = pods.start(ordinal)
    assert pod.process is not None and pod.process.wait(DEADLINE) != 0
    return pod.log.read_text()


def test_pods_form_a_cluster_and_survive_restarts_and_a_lost_volume(pods: Pods) -> None:
    def qgate(ordinal: int, *words: str) -> str:
        """Repeated while there is no leader (exit code 4), as on a busy machine."""

        def answered() -> CompletedProcess[str] | None:
            done = attempt(*pods.pods[ordinal].exec(), "qgate", "--key", key, *words)
            return None if done.returncode == 4 else done

        done = until(answered, "a leader")
        assert done.returncode == 0, done
        return done.stdout

    def wait_for_voters(ordinal: int, *expected: int) -> None:
        def are_voters() -> bool:
            status = json.loads(qgate(ordinal, "cluster", "status", "--output", "json"))
            nodes = [(node["id"], node["role"]) for node in status["nodes"]]
            return sorted(nodes) == [(node, "voter") for node in expected]

        until(are_voters, f"voters {expected}")

    # The steps of docs/deployment.md.
    first, *others = (pods.start(ordinal) for ordinal in range(SET["replicas"]))
    pods.ready(0)
    for pod in others:
        pod.wait_for(lambda p=pod: "waits for its token" in p.log.read_text(), "the wait")
    assert others[0].stop() == 0, "a pod that waits ends at once"
    pods.start(1)
    key = run(*first.exec(), "cat", "/var/lib/quorum-gate/admin.key")
    documented = "QGATE_API_KEY=$(cat admin.key) qgate cluster token"
    assert documented in (ROOT / "docs/deployment.md").read_text()
    pods.put(
        "secret", "quorum-gate-join", {"join.token": run(*first.exec(), "sh", "-c", documented)}
    )
    wait_for_voters(0, 1, 2, 3)
    assert key not in first.log.read_text()
    qgate(0, "agent", "register", "remembered")

    # A rolling update, then all at once; every pod comes back at another address.
    for ordinals in [[2], [1], [0], [0, 1, 2]]:
        for ordinal in ordinals:
            assert pods.pods[ordinal].stop() == 0
        for ordinal in ordinals:
            pods.start(ordinal)
        for ordinal in range(SET["replicas"]):
            pods.ready(ordinal)

    # The pod that created the cluster creates no second one, with the token or without.
    pods.lose_volume(0)
    assert "new id" in refused(pods, 0)
    pods.lose_volume(0)
    (pods.home / "secret-quorum-gate-join/join.token").unlink()
    assert "belongs to a cluster" in refused(pods, 0)
    assert "has no node id" in refused(pods, 3)

    pods.lose_volume(0)
    pods.ready(1)
    certify(pods, "4")
    pods.put("secret", "quorum-gate-join", {"join.token": qgate(1, "cluster", "token")})
    pods.put("configMap", "quorum-gate", {"node-ids": "4 2 3"})
    pods.start(0)
    pods.ready(0)
    wait_for_voters(0, 1, 2, 3, 4)
    qgate(0, "cluster", "remove", "1")
    wait_for_voters(0, 2, 3, 4)
    assert "remembered" in qgate(0, "agent", "list")
