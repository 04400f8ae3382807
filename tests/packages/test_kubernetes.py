"""The generated manifests are current and valid, and their pods form a cluster and keep it."""

import os
import secrets
from pathlib import Path

import pytest
from chart import CLUSTER_ID, NAMESPACE, VALIDATE, find, parse
from commands import ROOT, attempt, run
from pods import Pods

FILES = sorted((ROOT / "deploy/kubernetes").iterdir())
MANIFESTS = [document for file in FILES for document in parse(file.read_text())]
SET = find(MANIFESTS, "StatefulSet")["spec"]
POD = SET["template"]["spec"]
[CONTAINER] = POD["containers"]


def test_manifests_are_generated_from_the_chart(tmp_path: Path) -> None:
    run(ROOT / "scripts/kubernetes/render-manifests", tmp_path)
    rendered = {file.name: file.read_text() for file in tmp_path.iterdir()}
    committed = {file.name: file.read_text() for file in FILES}
    assert committed == rendered, "run scripts/kubernetes/render-manifests"


def test_fields_that_kubernetes_cannot_update_stay_the_same() -> None:
    assert find(MANIFESTS, "StatefulSet")["metadata"]["name"] == "quorum-gate"
    assert SET["serviceName"] == "quorum-gate-peers"
    assert SET["selector"] == {"matchLabels": {"app.kubernetes.io/name": "quorum-gate"}}
    assert SET["podManagementPolicy"] == "Parallel"
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "100Gi"}}}
    assert SET["volumeClaimTemplates"] == [{"metadata": {"name": "data"}, "spec": claim}]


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
    budget = find(MANIFESTS, "PodDisruptionBudget")["spec"]
    [apart] = POD["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
    policy = find(MANIFESTS, "NetworkPolicy")["spec"]["podSelector"]
    for selector in [SET["selector"], budget["selector"], apart["labelSelector"], policy]:
        assert selector == {"matchLabels": labels}
    for service in (document["spec"] for document in MANIFESTS if document["kind"] == "Service"):
        assert service["selector"] == labels
        for port in service["ports"]:
            assert {"name": port["targetPort"], "containerPort": port["port"]} in CONTAINER["ports"]
    assert SET["replicas"] - budget["maxUnavailable"] > SET["replicas"] / 2
    assert len(find(MANIFESTS, "ConfigMap")["data"]["node-ids"].split()) == SET["replicas"]
    assert CONTAINER["image"].endswith(":" + run(os.environ["QGATE_BIN"], "--version").split()[1])
    # A test of the unit checks that it waits for the longest shutdown.
    unit = (ROOT / "deploy/systemd/quorum-gate.service").read_text()
    pause = int(CONTAINER["lifecycle"]["preStop"]["exec"]["command"][1])
    assert f"TimeoutStopSec={POD['terminationGracePeriodSeconds'] - pause}\n" in unit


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


def test_pods_form_a_cluster_and_survive_restarts_and_a_lost_volume(pods: Pods) -> None:
    # The steps of the manual.
    pods.put("secret", "quorum-gate-nodes", {"data.key": secrets.token_hex(32)})
    certify(pods, "1,2,3")
    pods.put("secret", "quorum-gate-tls", certificate_for_callers(pods.home))
    pods.apply(MANIFESTS)
    first, *others = (pods.start(ordinal) for ordinal in range(SET["replicas"]))
    pods.ready(0)
    for pod in others:
        pod.wait_for(lambda p=pod: "waits for its token" in p.log.read_text(), "the wait")
    assert others[0].stop() == 0, "a pod that waits ends at once"
    pods.start(1)
    pods.key = run(*first.exec(), "cat", "/var/lib/quorum-gate/admin.key")
    documented = "QGATE_API_KEY=$(cat admin.key) qgate cluster token"
    assert documented in (ROOT / "docs/reference/kubernetes.md").read_text()
    pods.put(
        "secret", "quorum-gate-join", {"join.token": run(*first.exec(), "sh", "-c", documented)}
    )
    pods.wait_for_voters(0, 1, 2, 3)
    assert pods.key not in first.log.read_text()
    pods.qgate(0, "agent", "register", "remembered")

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
    pods.ready(1)
    assert "new id" in pods.refusal(0)
    pods.lose_volume(0)
    del pods.objects["secret", "quorum-gate-join"]
    assert "belongs to a cluster" in pods.refusal(0)
    assert "has no node id" in pods.refusal(3)

    pods.lose_volume(0)
    certify(pods, "4")
    pods.put("secret", "quorum-gate-join", {"join.token": pods.qgate(1, "cluster", "token")})
    pods.put("configMap", "quorum-gate", {"node-ids": "4 2 3"})
    pods.start(0)
    pods.ready(0)
    pods.wait_for_voters(0, 1, 2, 3, 4)
    pods.qgate(0, "cluster", "remove", "1")
    pods.wait_for_voters(0, 2, 3, 4)
    assert "remembered" in pods.qgate(0, "agent", "list")
