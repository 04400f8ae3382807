"""The values in arguments that their JSON masks or leaves out."""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Iterator, Mapping
from typing import Any

from .._json import SCALARS, is_model
from .._origin import data_of


def masked_in(payload: Mapping[str, Any]) -> tuple[Any, ...]:
    """The secrets and excluded fields of Pydantic models, which their JSON does not show."""
    if "pydantic" not in sys.modules or SCALARS.issuperset(map(type, payload.values())):
        return ()
    return tuple(sorted(_masked(payload, ""), key=str))


def _masked(value: Any, path: str) -> Iterator[tuple[str, Any]]:
    kind = type(value)
    members: Mapping[Any, Any]
    if hasattr(kind, "get_secret_value"):
        yield path, data_of(value)
        return
    if is_model(kind):
        members = vars(value) | (value.__pydantic_extra__ or {})
        for name, field in kind.model_fields.items():
            if field.default_factory and name not in value.model_fields_set:
                members.pop(name, None)
            elif field.exclude:
                yield f"{path}/{name}", data_of(members.pop(name, None))
    elif dataclasses.is_dataclass(kind):
        members = {field.name: getattr(value, field.name) for field in dataclasses.fields(kind)}
    elif isinstance(value, Mapping):
        members = value
    elif isinstance(value, list | tuple):
        members = dict(enumerate(value))
    else:
        for item in value if isinstance(value, set | frozenset) else ():
            yield from _masked(item, path)
        return
    for name, member in members.items():
        if member is not None and type(member) not in (str, int, float, bool):
            yield from _masked(member, f"{path}/{name}")
