"""Generates the tables of the configuration reference from the node's schema."""

import json
import textwrap
from collections.abc import Iterable, Iterator

from documents import ROOT, Schema, resolved, schema

PAGE = ROOT / "docs/reference/configuration.md"
MARKER = "<!-- The rest is generated from the schema by `scripts/test-schemas --update`. -->"


def render() -> str:
    root = schema("node")
    introduction = PAGE.read_text().partition(MARKER)[0] + MARKER
    blocks = [introduction, "## Top-level keys", table(rows(root, recursive=False))]
    for key, part in root["properties"].items():
        if nested := list(nested_rows(expanded(part), key)):
            blocks += [f"## {key}", table(nested)]
    # A definition with a title is used in several places, so it is described once.
    for part in root["definitions"].values():
        if "title" in part:
            description = textwrap.fill(part.get("description", ""), 120)
            blocks += [f"## {part['title']}", description, table(rows(part))]
    return "\n\n".join(filter(None, blocks)) + "\n"


def table(lines: Iterable[str]) -> str:
    return "\n".join(["| Key | Type | Description |", "|---|---|---|", *lines])


def rows(mapping: Schema, prefix: str = "", recursive: bool = True) -> Iterator[str]:
    for key, written in mapping["properties"].items():
        part = expanded(written)
        name, description = type_name(part), part["description"]
        if key in mapping.get("required", []):
            description = f"**Required.** {description}"
        if "default" in part:
            default = json.dumps(part["default"]).replace('"', "")
            description += f" The default is `{default}`."
        nested = list(nested_rows(part, prefix + key))
        if nested and not recursive:
            name = f"[{name}](#{key})"
        yield f"| `{prefix}{key}` | {name} | {description} |"
        if recursive:
            yield from nested


def nested_rows(part: Schema, path: str) -> Iterator[str]:
    if "title" in part:
        return
    if "properties" in part:
        yield from rows(part, f"{path}.")
    elif "items" in part:
        yield from nested_rows(expanded(part["items"]), f"{path}[]")
    elif part.get("additionalProperties"):
        yield from nested_rows(expanded(part["additionalProperties"]), f"{path}.NAME")


def expanded(part: Schema) -> Schema:
    """Follows references, including that of a section which may be null."""
    match part:
        case {"anyOf": [section, {"type": "null"}]}:
            return resolved("node", section) | part
        case _:
            return resolved("node", part)


def type_name(part: Schema, plural: str = "") -> str:
    if "title" in part:
        title = part["title"].lower()
        return f"[{title}{plural}](#{title.replace(' ', '-')})"
    if "enum" in part:
        return ", ".join(f"`{word}`" for word in part["enum"] if word)
    if "items" in part:
        return f"list of {type_name(expanded(part['items']), 's')}"
    name: str = part["type"] if isinstance(part["type"], str) else part["type"][0]
    if "maximum" in part:
        return f"{name}, {part['minimum']} to {part['maximum']}"
    if part.get("minimum"):
        return f"{name}, at least {part['minimum']}"
    return name.replace("object", "mapping") + plural


if __name__ == "__main__":
    PAGE.write_text(render())
