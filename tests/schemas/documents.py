"""Reads schemas and YAML documents, and finds the parts of a schema that apply to each value."""

import copy
import json
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from jsonschema import Draft7Validator
from referencing import Registry, Resource
from ruamel.yaml import YAML
from ruamel.yaml.constructor import SafeConstructor

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
KINDS = sorted(path.name.split(".")[0] for path in ROOT.glob("schemas/*.schema.json"))

Schema = dict[str, Any]

# As in the gate and in editors, a date is a string.
SafeConstructor.add_constructor("tag:yaml.org,2002:timestamp", SafeConstructor.construct_yaml_str)


@dataclass(frozen=True)
class Location:
    """One value in a document."""

    document: Any
    path: tuple[str | int, ...] = ()

    @property
    def value(self) -> Any:
        value = self.document
        for key in self.path:
            value = value[key]
        return value

    def child(self, key: str | int) -> "Location":
        return Location(self.document, (*self.path, key))

    def replaced(self, value: Any) -> Any:
        """Returns a copy of the document with another value here."""
        if not self.path:
            return value
        document = copy.deepcopy(self.document)
        Location(document, self.path[:-1]).value[self.path[-1]] = value
        return document


def load(text: str) -> list[Any]:
    """Reads the documents of a YAML 1.2 stream as JSON values, so all keys become strings."""
    return [json.loads(json.dumps(document)) for document in YAML(typ="safe").load_all(text)]


@cache
def schema(kind: str, pointer: str = "#") -> Schema:
    """Returns the schema of a kind of document, or the part of it at a JSON Pointer."""
    file = pointer.partition("#")[0] or f"{kind}.schema.json"
    found: Any = json.loads((ROOT / "schemas" / file).read_text())
    for key in pointer.split("/")[1:]:
        found = found[int(key) if isinstance(found, list) else key]
    return dict(found)


def resolved(kind: str, part: Schema) -> Schema:
    """Follows `$ref`, and keeps the annotations next to it as editors do."""
    return resolved(kind, schema(kind, part["$ref"])) | part if "$ref" in part else part


def errors(kind: str, value: Any, pointer: str = "#") -> list[str]:
    node: Resource[Any] = Resource.from_contents(schema("node"))
    files = Registry[Any]().with_resource("node.schema.json", node)
    validator = Draft7Validator(schema(kind), registry=files).evolve(schema=schema(kind, pointer))
    return [f"{error.json_path}: {error.message}" for error in validator.iter_errors(value)]


def parts(kind: str, pointer: str = "#") -> Iterator[str]:
    """Yields the pointer of every subschema, except for those that only state a condition."""
    yield pointer
    for keyword, value in schema(kind, pointer).items():
        if keyword in ("properties", "definitions", "allOf", "anyOf", "oneOf"):
            for key in value if isinstance(value, dict) else range(len(value)):
                yield from parts(kind, f"{pointer}/{keyword}/{key}")
        elif keyword in ("items", "additionalProperties", "then", "else") and value:
            yield from parts(kind, f"{pointer}/{keyword}")


@cache
def valid_documents(kind: str) -> list[Any]:
    return load((HERE / f"valid/{kind}.yaml").read_text())


@cache
def uses(kind: str) -> dict[str, list[Location]]:
    """Maps the pointer of each subschema to the values in valid/ that it describes."""
    found: dict[str, list[Location]] = {}

    def visit(pointer: str, location: Location) -> None:
        part, value = schema(kind, pointer), location.value
        found.setdefault(pointer, []).append(location)
        if part.get("$ref", "").startswith("#"):
            visit(part["$ref"], location)
        for keyword in ("allOf", "anyOf", "oneOf"):
            for index in range(len(part.get(keyword, []))):
                if not errors(kind, value, f"{pointer}/{keyword}/{index}"):
                    visit(f"{pointer}/{keyword}/{index}", location)
        if "if" in part:
            branch = "else" if errors(kind, value, f"{pointer}/if") else "then"
            if branch in part:
                visit(f"{pointer}/{branch}", location)
        if isinstance(value, list) and "items" in part:
            for index in range(len(value)):
                visit(f"{pointer}/items", location.child(index))
        if isinstance(value, dict):
            for key in value:
                if key in part.get("properties", {}):
                    visit(f"{pointer}/properties/{key}", location.child(key))
                elif part.get("additionalProperties"):
                    visit(f"{pointer}/additionalProperties", location.child(key))

    for document in valid_documents(kind):
        visit("#", Location(document))
    return found
