"""Renders the OpenAPI document of the `qgate` in QGATE_BIN as the manual's HTTP reference."""

from collections.abc import Iterator
from typing import Any

from quorum_gate.testing import DevGate


def render() -> str:
    with DevGate() as gate:
        document = gate.admin.request("GET", "/openapi.json")
    blocks = []
    for tag in document["tags"]:
        blocks.append(f"## {tag['name']}")
        for path, methods in document["paths"].items():
            for method, operation in methods.items():
                if tag["name"] in operation["tags"]:
                    blocks.extend(_operation(f"{method.upper()} {path}", operation))
    blocks.append("## Types")
    for name, schema in document["components"]["schemas"].items():
        blocks.extend(_schema(name, schema))
    return "\n\n".join(filter(None, blocks)) + "\n"


def _description(schema: dict[str, Any]) -> str:
    """Returns the description on one line. That of a nullable reference is inside its `oneOf`."""
    texts = (part.get("description") for part in [schema, *schema.get("oneOf", [])])
    return " ".join(next(filter(None, texts), "").split())


def _operation(route: str, operation: dict[str, Any]) -> Iterator[str]:
    yield f"### `{route}`"
    yield f"{_deprecated(operation)}{operation['summary']}. {operation['description']}"
    items = [f"- Operation: `{operation['operationId']}`"]
    if "requestBody" in operation:
        items.append(f"- Request: {_body(operation['requestBody'])}")
    for status, response in operation["responses"].items():
        if status != "default":
            items.append(f"- Status {status}: {_body(response)}")
    yield "\n".join(items)
    rows = [
        [
            f"`{one['name']}`",
            one["in"] + (", required" if one["required"] else ""),
            _type(one["schema"]),
            one["description"],
        ]
        for one in operation["parameters"]
        if one["in"] != "path"
    ]
    yield _table(["Parameter", "In", "Type", "Description"], rows)


def _schema(name: str, schema: dict[str, Any]) -> Iterator[str]:
    yield f"### {name}"
    yield _deprecated(schema) + _description(schema)
    yield "\n".join(f"- {_type(one)}: {_description(one)}" for one in schema.get("oneOf", []))
    members = sorted(
        schema.get("properties", {}).items(), key=lambda item: ("deprecated" in item[1], item[0])
    )
    rows = [
        [
            f"`{member}`",
            _type(value) + ("" if member in schema.get("required", []) else ", optional"),
            _deprecated(value) + _description(value),
        ]
        for member, value in members
    ]
    yield _table(["Field", "Type", "Description"], rows)


def _body(body: dict[str, Any]) -> str:
    for media_type, content in body.get("content", {}).items():
        return _type(content["schema"]) + (
            "" if media_type == "application/json" else f", as `{media_type}`"
        )
    return "no body"


def _type(schema: dict[str, Any]) -> str:
    if "$ref" in schema:
        target = schema["$ref"].rpartition("/")[2]
        return f"[{target}](#{target.lower()})"
    if choices := schema.get("oneOf") or schema.get("anyOf"):
        return " or ".join(sorted(map(_type, choices), key=lambda name: name == "null"))
    if "enum" in schema:
        return " or ".join(f"`{value}`" for value in schema["enum"])
    kind = schema.get("type", "any value")
    if isinstance(kind, list):
        return " or ".join(_type({**schema, "type": one}) for one in kind)
    if kind == "array":
        return f"list of {_type(schema['items'])}"
    if kind == "string":
        return {"date-time": "time", "binary": "bytes"}.get(schema.get("format", ""), "string")
    return str(kind)


def _deprecated(item: dict[str, Any]) -> str:
    return "**Deprecated.** " if item.get("deprecated") else ""


def _table(head: list[str], rows: list[list[str]]) -> str:
    lines = [head, ["---"] * len(head), *rows] if rows else []
    return "\n".join(f"| {' | '.join(cells)} |" for cells in lines)
