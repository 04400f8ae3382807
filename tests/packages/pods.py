"""Runs the pods of deploy/kubernetes as a kubelet would: with the command, environment, volumes,
user and probes of the manifests, a new address at each start, and the names of their Services.
"""

import os
import re
import shutil
from pathlib import Path
from signal import SIGKILL
from typing import Any

import yaml
from commands import ROOT, run
from containers import Container, Image, Mount, Network, volume

NAMESPACE = "agents"
FILES = sorted((ROOT / "deploy/kubernetes").iterdir())
MANIFESTS = [document for file in FILES for document in yaml.safe_load_all(file.read_text())]


def manifest(kind: str, name: str = "quorum-gate") -> dict[str, Any]:
    [found] = (m for m in MANIFESTS if (m["kind"], m["metadata"]["name"]) == (kind, name))
    return dict(found)


SET = manifest("StatefulSet")["spec"]
POD = SET["template"]["spec"]
[CONTAINER] = POD["containers"]


class Pods:
    def __init__(self, image: Image, network: Network, home: Path) -> None:
        self.image, self.network, self.home = image, network, home
        self.pods: dict[int, Container] = {}
        self.started: list[Container] = []
        self.hosts = home / "hosts"
        self.put("configMap", "quorum-gate", manifest("ConfigMap")["data"])

    def put(self, kind: str, name: str, files: dict[str, str]) -> None:
        """Creates or changes a `secret` or a `configMap`; running pods see it."""
        [source] = (v[kind] for v in POD["volumes"] if name in v.get(kind, {}).values())
        folder = self.home / f"{kind}-{name}"
        folder.mkdir(exist_ok=True)
        for key, text in files.items():
            new = folder / "..new"
            new.write_text(text)
            new.chmod(source.get("defaultMode", 0o644))
            os.chown(new, 0, POD["securityContext"]["fsGroup"])
            new.rename(folder / key)

    def start(self, ordinal: int) -> Container:
        pod = self.pods[ordinal] = Container(self.image, self.network, self.home)
        pod.command = CONTAINER["command"]
        pod.user, pod.group = (POD["securityContext"][key] for key in ["runAsUser", "runAsGroup"])
        pod.environment += environment(f"quorum-gate-{ordinal}")
        self.publish()
        mounts = [
            Mount(self.source(m["name"], ordinal), m["mountPath"], m.get("readOnly", False))
            for m in CONTAINER["volumeMounts"]
        ]
        pod.start([*mounts, Mount(self.hosts, "/etc/hosts")])
        self.started.append(pod)
        return pod

    def source(self, name: str, ordinal: int) -> Path:
        if any(claim["metadata"]["name"] == name for claim in SET["volumeClaimTemplates"]):
            return volume(self.home / f"{name}-{ordinal}")
        [described] = (v for v in POD["volumes"] if v["name"] == name)
        if "emptyDir" in described:
            return volume(self.home / f"{name}-{len(self.started)}")
        if "configMap" in described:
            return self.home / f"configMap-{described['configMap']['name']}"
        folder = self.home / f"secret-{described['secret']['secretName']}"
        if described["secret"].get("optional"):
            folder.mkdir(exist_ok=True)
        return folder

    def publish(self) -> None:
        service = manifest("Service", SET["serviceName"])["spec"]
        assert service["clusterIP"] == "None" and service["publishNotReadyAddresses"]
        names = [
            f"{pod.address} quorum-gate-{ordinal}.{SET['serviceName']}.{NAMESPACE}.svc"
            for ordinal, pod in self.pods.items()
        ]
        # Each pod is an endpoint of the Service for callers.
        names += ["127.0.0.1 localhost", f"127.0.0.1 quorum-gate.{NAMESPACE}.svc"]
        # In place, since the file is mounted; lines have one length, so no reader sees a part.
        self.hosts.touch(0o644)
        with self.hosts.open("r+") as file:
            file.write("".join(f"{name:100}\n" for name in names))

    def passes(self, ordinal: int, probe: str) -> bool:
        get = CONTAINER[probe]["httpGet"]
        [port] = (p["containerPort"] for p in CONTAINER["ports"] if p["name"] == get["port"])
        address = self.pods[ordinal].address
        return self.network.answers(f"{get['scheme'].lower()}://{address}:{port}{get['path']}")

    def ready(self, ordinal: int) -> None:
        for probe in ["startupProbe", "livenessProbe", "readinessProbe"]:
            self.pods[ordinal].wait_for(lambda p=probe: self.passes(ordinal, p), probe)

    def lose_volume(self, ordinal: int) -> None:
        self.pods[ordinal].stop(SIGKILL)
        shutil.rmtree(self.source("data", ordinal))

    def close(self) -> None:
        for pod in self.started:
            pod.stop(SIGKILL)
            print(f"--- {pod.name}\n{run('tail', '-n', 20, pod.log)}")


def environment(pod: str) -> list[str]:
    fields = {"metadata.name": pod, "metadata.namespace": NAMESPACE}
    values: dict[str, str] = {}
    for variable in CONTAINER["env"]:
        if "valueFrom" in variable:
            value = fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
        else:
            value = re.sub(r"\$\((\w+)\)", lambda name: values[name[1]], variable["value"])
        values[variable["name"]] = value
    return [f"{name}={value}" for name, value in values.items()]
