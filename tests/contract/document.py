"""Checks requests and answers against the gate's OpenAPI document."""

import re
from collections.abc import Container
from email.message import Message
from typing import Any
from urllib.parse import parse_qsl

from jsonschema import Draft202012Validator  # type: ignore[import-untyped]


class Document:
    def __init__(self, source: dict[str, Any]) -> None:
        self.schemas: dict[str, Any] = source["components"]["schemas"]
        self.operations: dict[str, Any] = {
            f"{method.upper()} {path}": operation
            for path, methods in source["paths"].items()
            for method, operation in methods.items()
        }
        # The published schemas leave room for later releases. This release must declare everything.
        self._closed = {
            name: {"additionalProperties": False, **schema}
            if schema.get("type") == "object"
            else schema
            for name, schema in self.schemas.items()
        }

    def route(self, method: str, path: str) -> str | None:
        """Finds the route that serves a path. A literal segment wins over a parameter."""
        for route in sorted(self.operations, key=lambda route: route.count("{")):
            pattern = re.sub(r"\{\w+\}", "[^/]+", route.replace("{tile}", ".+"))
            if re.fullmatch(pattern, f"{method} {path}"):
                return route
        return None

    def check_request(self, route: str, query: str, media_type: str, parts: list[Any]) -> None:
        operation = self.operations[route]
        schemas = {one["name"]: one["schema"] for one in operation["parameters"]}
        for name, text in parse_qsl(query):
            is_number = schemas[name]["type"] == "integer"
            self._check(schemas[name], int(text) if is_number else {"true": True}.get(text, text))
        for part in parts:
            self._check(operation["requestBody"]["content"][media_type]["schema"], part)

    def check_answer(self, route: str, status: int, media_type: str, parts: list[Any]) -> None:
        content = self._response(route, status).get("content", {})
        assert bool(parts) == bool(content), route
        for part in parts:
            self._check((content.get("*/*") or content[media_type])["schema"], part)

    def check_headers(self, route: str, status: int, sent: Container[str], got: Message) -> None:
        for name in ("Gate-Index", "Idempotency-Replayed"):
            if name in got:
                assert name in self._response(route, status).get("headers", {}), (route, name)
        for one in self.operations[route]["parameters"]:
            if status < 400 and one["in"] == "header" and one["required"]:
                assert one["name"] in sent, (route, one["name"])

    def _response(self, route: str, status: int) -> Any:
        responses = self.operations[route]["responses"]
        is_listed = status < 400 or str(status) in responses
        return responses[str(status) if is_listed else "default"]

    def _check(self, schema: dict[str, Any], value: Any) -> None:
        Draft202012Validator({**schema, "components": {"schemas": self._closed}}).validate(value)


def referenced(schema: dict[str, Any]) -> str:
    """Returns the name of the schema that a reference points to."""
    return str(schema["$ref"]).rpartition("/")[2]
