"""The chart renders valid manifests, passes on its values unchanged, and refuses bad values."""

import json
import os
from pathlib import Path

import jsonschema
import pytest
import yaml
from chart import (
    CERT_MANAGER,
    CHART,
    CLUSTER_ID,
    HELM,
    VALIDATE,
    Manifest,
    find,
    helm,
    render,
)
from cloudcoil.models.cert_manager.v1 import Certificate, Issuer
from cloudcoil.models.prometheus_operator.v1 import PrometheusRule, ServiceMonitor
from commands import ROOT, package, run

# These models are generated from the definitions of the custom resources.
MODELS = {model.__name__: model for model in [Certificate, Issuer, PrometheusRule, ServiceMonitor]}
# Text that means something to Helm, YAML, a shell or start.sh.
TEXT = '{{ fail "evaluated" }} @ID@ $(id) `id` \\n <é>: "\'\n---\n  # x\t\n\n'
EVERYTHING: Manifest = {
    "image": {"digest": "sha256:" + "0" * 64, "pullSecrets": ["registry"]},
    "replicas": 5,
    "nodeIds": [6, 2, 3, 4, 20270101],
    "region": "007",
    "priority": 20_000_000,
    "peers": {
        "addresses": {str(node): f"n{node}.gate.example:4002" for node in [6, 2, 3, 4, 20270101]},
        "joinEndpoint": "https://gate.example:4000",
        "allowFrom": ["10.8.0.0/16"],
        "service": {"enabled": True, "annotations": {"note": TEXT}},
    },
    "restore": {"from": "file:///backup", "by": "Ada", "reason": TEXT},
    "storage": {"size": "1.5Ti", "className": "fast"},
    "secretNames": {"nodes": "keys", "tls": "123", "admin": "true"},
    "certManager": {
        "callers": {
            "enabled": True,
            "issuerRef": {"name": "company", "kind": "ClusterIssuer"},
            "dnsNames": ["*.gate.example"],
        },
        "nodes": CERT_MANAGER["nodes"],
    },
    "policies": {"files": {"crm": TEXT, "007": " indented"}},
    "groups": {"configMapName": "own"},
    "destinations": {"files": {"crm.*": TEXT, "crm._": "other"}},
    "channels": {"files": {"mail": TEXT}},
    "sinks": {"files": {"siem": TEXT}},
    "prune": True,
    "secrets": {"crm_key": {"secretName": "crm", "key": "token", "hosts": ["*.crm.example"]}},
    "config": {
        "cluster": {"profile": "regional", "snapshot_bytes_per_second": 20_000_000},
        "backup": {"bucket": {"url": "file:///backup"}, "retention_seconds": 2_592_000},
        "disk_quota_bytes": 100_000_000_000,
        "executor_drain_seconds": 300,
        "secrets": {"phone": {"command": ["echo", TEXT], "hosts": ["phone.example"]}},
    },
    "env": [{"name": "OTEL_RESOURCE_ATTRIBUTES", "value": TEXT}],
    "envFrom": [{"secretRef": {"name": "telemetry"}}],
    "extraVolumes": [{"name": "ca", "configMap": {"name": "ca"}}],
    "extraVolumeMounts": [{"name": "ca", "mountPath": "/etc/quorum-gate/ca"}],
    "serviceAccount": {"name": "gate", "automountToken": True},
    "antiAffinity": "preferred",
    "nodeSelector": {"pool": "1"},
    "tolerations": [{"key": "dedicated", "operator": "Exists"}],
    "priorityClassName": "high",
    "podLabels": {"team": "no", "app.kubernetes.io/name": "other"},
    "podAnnotations": {"note": TEXT},
    "service": {"type": "LoadBalancer", "annotations": {"note": TEXT}},
    "monitoring": {
        "serviceMonitor": {"enabled": True, "labels": {"release": "prometheus"}},
        "alerts": {"enabled": True, "labels": {"release": "prometheus"}},
    },
}


@pytest.fixture(scope="module")
def everything() -> list[Manifest]:
    return render(EVERYTHING)


@pytest.mark.parametrize("values", [{}, EVERYTHING], ids=["defaults", "everything"])
def test_lint_passes(values: Manifest) -> None:
    done = helm(values, "lint", "--strict", CHART)
    assert done.returncode == 0, done


@pytest.mark.parametrize("version", ["1.28", "1.37"])
def test_manifests_fit_the_schemas(
    everything: list[Manifest], version: str, tmp_path: Path
) -> None:
    built_in = [manifest for manifest in everything if manifest["kind"] not in MODELS]
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(built_in))
    said = run(*VALIDATE, "--kubernetes-version", version, tmp_path / "all.yaml")
    assert said.count(" passed for resource ") == len(built_in), said


def test_custom_resources_fit_their_schemas(everything: list[Manifest]) -> None:
    custom = [manifest for manifest in everything if manifest["kind"] in MODELS]
    assert {manifest["kind"] for manifest in custom} == MODELS.keys()
    for manifest in custom:
        model = MODELS[manifest["kind"]].model_validate(manifest)
        # A model drops the keys that its schema does not know.
        assert model.model_dump(mode="json", by_alias=True, exclude_unset=True) == manifest


def test_rendering_is_repeatable_and_makes_no_secret(everything: list[Manifest]) -> None:
    assert render(EVERYTHING) == everything
    assert "Secret" not in [manifest["kind"] for manifest in everything]


def test_text_stays_text(everything: list[Manifest]) -> None:
    pod = find(everything, "StatefulSet")["spec"]["template"]
    assert pod["metadata"]["annotations"]["note"] == TEXT
    assert pod["spec"]["containers"][0]["env"][-1]["value"] == TEXT
    assert find(everything, "Service", "gate")["metadata"]["annotations"]["note"] == TEXT
    assert find(everything, "ConfigMap", "gate")["data"]["restore-reason"] == TEXT
    policies = find(everything, "ConfigMap", "gate-policies")["data"]
    assert policies == {"crm.yaml": TEXT, "007.yaml": " indented"}


def test_subfolders_form_one_folder(everything: list[Manifest]) -> None:
    pod = find(everything, "Job", "gate-policies")["spec"]["template"]["spec"]
    command = pod["containers"][0]["command"][-1]
    assert command.endswith("qgate apply /etc/quorum-gate/folder --allow-missing-members --prune")
    volumes = {volume["name"]: volume.get("configMap") for volume in pod["volumes"]}
    assert volumes["groups"] == {"name": "own"}
    data = find(everything, "ConfigMap", volumes["destinations"]["name"])["data"]
    files = {item["path"]: data[item["key"]] for item in volumes["destinations"]["items"]}
    assert files == {"crm.*.yaml": TEXT, "crm._.yaml": "other"}
    assert "*" not in "".join(data)


def test_policies_alone_are_removed_or_forgotten_only_if_confirmed() -> None:
    def command(**confirmed: bool) -> str:
        manifests = render({"policies": {"files": {"crm": TEXT}}} | confirmed)
        pod = find(manifests, "Job", "gate-policies")["spec"]["template"]["spec"]
        return pod["containers"][0]["command"][-1]

    assert command().endswith("/folder/policies")
    assert command(prune=True, allowForgetting=True).endswith(" --prune --allow-forgetting")


def test_settings_reach_the_configuration(everything: list[Manifest]) -> None:
    files = find(everything, "ConfigMap", "gate")["data"]
    assert files["node-ids"] == "6 2 3 4 20270101"
    text = files["node.yaml"].replace("@ID@", "6").replace("@BEGIN@", "")
    config = yaml.safe_load(text + files["settings.yaml"])
    jsonschema.validate(config, json.loads((ROOT / "schemas/node.schema.json").read_text()))
    assert config["node"] == {"id": 6, "region": "007", "priority": 20_000_000}
    mounted = {"file": "/etc/quorum-gate/secrets/crm_key", "hosts": ["*.crm.example"]}
    assert config["secrets"].pop("crm_key") == mounted
    assert {key: config[key] for key in EVERYTHING["config"]} == EVERYTHING["config"]
    pod = find(everything, "StatefulSet")["spec"]["template"]["spec"]
    assert pod["terminationGracePeriodSeconds"] == 335


def test_config_accepts_every_setting_that_the_chart_does_not_make(
    everything: list[Manifest],
) -> None:
    text = find(everything, "ConfigMap", "gate")["data"]["node.yaml"]
    made = yaml.safe_load(text.replace("@BEGIN@", "").replace("@", "")).keys()
    values = json.loads((CHART / "values.schema.json").read_text())["properties"]
    node = json.loads((ROOT / "schemas/node.schema.json").read_text())["properties"]
    # Open registration needs a listener on loopback.
    assert values["config"]["properties"].keys() | made | {"registration"} == node.keys()


def test_only_the_nodes_match_the_selector(everything: list[Manifest]) -> None:
    stateful_set = find(everything, "StatefulSet")
    selector = stateful_set["spec"]["selector"]["matchLabels"].items()
    for owner in (m for m in everything if m["kind"] in ["StatefulSet", "Job"]):
        labels = owner["spec"]["template"]["metadata"]["labels"].items()
        assert (selector <= labels) == (owner is stateful_set)


@pytest.mark.parametrize(
    ("change", "restarts"),
    [
        ({"replicas": 5}, False),
        ({"nodeIds": [4, 2, 3]}, False),
        ({"policies": {"files": {"crm": "gates: []"}}}, False),
        ({"config": {"log": {"filter": "debug"}}}, True),
        ({"config": {"cluster": {"profile": "global"}}}, True),
    ],
    ids=str,
)
def test_pods_restart_only_for_their_configuration(change: Manifest, restarts: bool) -> None:
    before, after = (
        find(render({"certManager": CERT_MANAGER} | values), "StatefulSet")["spec"]["template"]
        for values in [{}, change]
    )
    assert (before != after) == restarts


def test_monitoring_has_the_rules_and_their_labels(everything: list[Manifest]) -> None:
    rules = yaml.safe_load((ROOT / "deploy/prometheus/alerts.yml").read_text())
    assert find(everything, "PrometheusRule")["spec"] == rules
    [endpoint] = find(everything, "ServiceMonitor")["spec"]["endpoints"]
    labels = {rule["targetLabel"]: rule.get("replacement") for rule in endpoint["relabelings"]}
    assert labels == {"job": "quorum-gate", "cluster": "agents/gate", "instance": None}


def test_packaged_charts_are_complete(everything: list[Manifest], tmp_path: Path) -> None:
    version = run(os.environ["QGATE_BIN"], "--version").split()[1]
    run(HELM, "package", CHART, "--destination", tmp_path)
    assert render(EVERYTHING, chart=tmp_path / f"quorum-gate-{version}.tgz") == everything
    run("tar", "-xf", package("*.tar.gz"), "--strip=1", "--wildcards", "*/deploy", cwd=tmp_path)
    assert render(EVERYTHING, chart=tmp_path / "deploy/helm") == everything


SECRET = {"secretName": "crm", "key": "token", "hosts": ["crm.example"]}
SPANNING = {"replicas": 1, "peers": {"addresses": {"1": "a:1", "2": "b:1", "3": "c:1"}}}


@pytest.mark.parametrize(
    ("values", "complaint"),
    [
        ({"replica": 3}, "replica"),
        ({"replicas": 2}, "replicas"),
        ({"nodeIds": [1, 2, 2]}, "nodeIds"),
        ({"nodeIds": [0, 1, 2]}, "nodeIds"),
        ({"nodeIds": [1, 2]}, "one id for each of the replicas"),
        (SPANNING | {"nodeIds": [4]}, "lacks node 4"),
        (SPANNING | {"nodeIds": [2]}, "set peers.joinEndpoint"),
        (SPANNING | {"certManager": CERT_MANAGER}, "the same CA"),
        ({"restore": EVERYTHING["restore"]}, "never used"),
        ({"restore": {"from": "file:///backup"}, "nodeIds": [4, 5, 6]}, "reason"),
        ({"image": {"tag": 1.10}}, "tag"),
        ({"image": {"repository": "registry.example:5000/gate:1.0"}}, "repository"),
        ({"storage": {"size": "100 GB"}}, "size"),
        ({"certManager": {"nodes": {"enabled": True}}}, "clusterId is required"),
        ({"certManager": {"nodes": {"clusterId": CLUSTER_ID.upper()}}}, "clusterId"),
        ({"certManager": {"callers": {"issuerRef": {"kind": "Issuer"}}}}, "issuerRef"),
        ({"config": {"cluster": {"initialise": True}}}, "initialise"),
        ({"config": {"data_dir": "/data"}}, "data_dir"),
        ({"env": [{"name": "POD_NAME", "value": "gate-0"}]}, "env"),
        ({"env": [{"name": "OTEL_TRACES_SAMPLER_ARG", "value": 0.01}]}, "value"),
        ({"secrets": {"../key": SECRET}}, "../key"),
        ({"secrets": {"crm": SECRET | {"hosts": []}}}, "hosts"),
        ({"secrets": {"crm": SECRET}, "config": {"secrets": {"crm": {}}}}, "in both"),
        ({"policies": {"files": {"crm": {"gates": []}}}}, "crm"),
        ({"policies": {"files": {"crm": "x"}, "configMapName": "own"}}, "not both"),
        ({"policies": {"configMapName": "own"}, "bootstrap": "manual"}, "need the admin key"),
        ({"groups": {"files": {"legal": "members: []"}}}, "applied with the policies"),
    ],
    ids=str,
)
def test_bad_values_are_refused(values: Manifest, complaint: str) -> None:
    done = helm(values, "template", "gate", CHART)
    assert done.returncode != 0 and complaint in done.stderr.partition("Error:")[2], done.stderr


@pytest.mark.parametrize("release", ["1gate", "gate.eu", "g" * 41])
def test_release_names_that_cannot_name_pods_are_refused(release: str) -> None:
    assert "the release name must" in helm({}, "template", release, CHART).stderr
