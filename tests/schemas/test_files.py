"""The schemas are well formed and accept the repository's files, and the reference is current."""

from pathlib import Path

import pytest
import reference
from documents import KINDS, ROOT, errors, load, parts, resolved, schema
from jsonschema import Draft7Validator

FOLDERS = ["examples", "crates/cli/qgate-commands/packs", "deploy", "tests/fixtures/released"]
# The first pattern that matches the end of a path gives its schema. None is another tool's file.
PATTERNS = {
    "deploy/compose.yaml": None,
    "deploy/helm/*": None,
    "deploy/helm/*/*": None,
    "deploy/kubernetes/*": None,
    "deploy/prometheus/*": None,
    "examples/proxy/proxy.yaml": "proxy",
    "*.test.yaml": "policy-test",
    "secrets.yaml": "node",
    "node*.yaml": "node",
    "node/*": "node",
    "policies/*": "policy",
    "packs/*": "policy",
    "examples/invoices/*": "policy",
    "destinations/*": "destination",
    "channels/*": "channel",
    "sinks/*": "sink",
}
MINIMAL_NODE = {"node": {"id": 1}, "data_dir": "data", "http": {"listen": "127.0.0.1:4000"}}


def kind_of(path: Path) -> str | None:
    kinds = [kind for pattern, kind in PATTERNS.items() if path.match(pattern)]
    assert kinds, f"add a pattern for {path}"
    return kinds[0]


@pytest.mark.parametrize("kind", KINDS)
def test_schema_is_draft_7_and_describes_every_key(kind: str) -> None:
    Draft7Validator.check_schema(schema(kind))
    for pointer in parts(kind):
        part = schema(kind, pointer)
        for key, value in part.get("properties", {}).items():
            assert resolved(kind, value).get("description"), f"{pointer}: {key}"
        if "default" in part:
            assert not errors(kind, part["default"], pointer)
        if "$ref" in part:
            # Draft 7 ignores constraints next to a reference.
            assert part.keys() <= {"$ref", "description", "default"}, pointer


@pytest.mark.parametrize("folder", FOLDERS)
def test_files_are_valid(folder: str) -> None:
    paths = [path.relative_to(ROOT) for path in (ROOT / folder).rglob("*.y*ml")]
    visible = [path for path in paths if not any(part.startswith(".") for part in path.parts)]
    assert visible
    for path in visible:
        if kind := kind_of(path):
            [document] = load((ROOT / path).read_text())
            if kind == "node" and folder != "deploy":
                # These files have only some sections of a configuration.
                document = MINIMAL_NODE | document
            assert not errors(kind, document), path


@pytest.mark.parametrize(
    "name", schema("proxy", "#/definitions/service/properties/use/anyOf/0")["enum"]
)
def test_service_files_of_the_proxy_are_valid(name: str) -> None:
    [service] = load((ROOT / f"crates/clients/proxy/services/{name}.yaml").read_text())
    assert not errors("proxy", service | {"use": name}, "#/definitions/service")


def test_kubernetes_node_configuration_is_valid() -> None:
    [config_map] = load((ROOT / "deploy/kubernetes/configmap.yaml").read_text())
    text = config_map["data"]["node.yaml"].replace("@ID@", "1")
    [document] = load(text.replace("@BEGIN@", "initialise: true"))
    assert not errors("node", document)


def test_configuration_reference_is_current() -> None:
    assert reference.PAGE.read_text() == reference.render(), "run `scripts/test-schemas --update`"
