"""A tool's arguments as a payload and back, by the JSON Schema that the model is shown."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from .._json import same
from .._values.fields import Path, generated_paths, may_vary
from ..errors import NotDone

_PROBLEMS_MAX = 5
# With any of these, `properties` does not list every argument.
_OPENERS = ("additionalProperties", "patternProperties", "allOf", "anyOf", "oneOf", "$ref")


class Schema:
    """The parameters that a model may set. Those that a framework injects are not among them."""

    def __init__(self, json_schema: Mapping[str, Any]) -> None:
        self._properties: Mapping[str, Any] = json_schema.get("properties") or {}
        self._is_open = "properties" not in json_schema or any(
            json_schema.get(word, False) is not False for word in _OPENERS
        )
        self._defaults = {
            name: member["default"]
            for name, member in self._properties.items()
            if isinstance(member, Mapping) and "default" in member
        }

    def of_sent(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """The payload for what the model sent: no undeclared names, and defaults in view."""
        sent = {name: value for name, value in arguments.items() if self.declares(name)}
        return sent | {
            name: default
            for name, default in self._defaults.items()
            if name not in sent and default is not None
        }

    def of_validated(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """The payload for arguments with all defaults. A default of None means "not given"."""
        unset = {name for name, default in self._defaults.items() if default is None}
        return {n: value for n, value in arguments.items() if value is not None or n not in unset}

    def generated(self, values: Mapping[str, Any], sent: Mapping[str, Any]) -> Iterator[Path]:
        """The places in validated arguments that the model left to a `default_factory`."""
        for name, value in values.items():
            if name in sent or name not in self._properties:
                # A framework may show the fields of a tool's only parameter in its place.
                own = sent.get(name, sent if len(values) == 1 else None)
                yield from generated_paths(value, own, (name,))
            elif name not in self._defaults and may_vary(value):
                yield (name,)

    def check_revision(self, asked: Mapping[str, Any], approved: Mapping[str, Any]) -> None:
        """Refuses a revision that the tool would silently trim or complete."""
        for name in approved:
            if name not in asked and not self.declares(name):
                raise NotDone(f"the approved payload has {name!r}, which is no parameter")
        for name, default in self._defaults.items():
            if name in asked and name not in approved and default is not None:
                raise NotDone(f"the approved payload lacks {name!r}")

    def agrees(self, arguments: Mapping[str, Any], approved: Mapping[str, Any]) -> bool:
        """Whether these are the approved arguments, apart from what a framework injected."""
        names = {*approved, *self._properties}
        return same({n: value for n, value in arguments.items() if n in names}, dict(approved))

    def declares(self, name: str) -> bool:
        """Whether a model may set this parameter."""
        return self._is_open or name in self._properties


def invalid(problems: Sequence[Mapping[str, Any]]) -> NotDone:
    """The error for Pydantic's findings, without the values, which may be large or secret."""
    shown = [
        f"{'.'.join(map(str, problem['loc'])) or 'arguments'}: {problem['msg']}"
        for problem in problems[:_PROBLEMS_MAX]
    ]
    return NotDone("the arguments do not fit the tool; " + "; ".join(shown))
