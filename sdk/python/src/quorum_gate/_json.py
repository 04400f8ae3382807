"""Python values as JSON. Equal values give equal JSON in every process; nothing is guessed."""

from __future__ import annotations

import base64
import dataclasses
import datetime
import enum
import hashlib
import io
import json
import math
import uuid
import weakref
from collections import deque
from collections.abc import Iterator, Mapping, Set
from decimal import Decimal
from pathlib import PurePath
from typing import Any

from ._values import arrays
from .errors import Unencodable

# The gate's limits; a payload is one level inside its request.
_DEPTH_MAX = 63
_VALUES_MAX = 1_000_000

SCALARS = frozenset({type(None), str, int, bool})
"""The types whose values are their own JSON, and cannot change."""

_dump = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode
_canonical = json.JSONEncoder(sort_keys=True).encode
_opaque: weakref.WeakSet[type] = weakref.WeakSet()


def encode(value: object, place: str = "the value", *, with_arrays: bool = True) -> Any:
    """A copy made of dicts, lists, texts, finite numbers, booleans and None, which NaN becomes."""
    if type(value) in SCALARS:
        return value
    if type(value) is dict and _is_flat(value):
        return value.copy()
    try:
        return _Encoder(with_arrays).encode(value, 0)
    except _Invalid as invalid:
        path = "".join(f"[{step!r}]" for step in reversed(invalid.path[-8:]))
        raise Unencodable(f"{place}{path} {invalid}") from None


def dump(plain: Any) -> bytes:
    """The bytes of what `encode` returned."""
    try:
        return _dump(plain).encode()
    except UnicodeEncodeError:
        raise Unencodable("a text contains a lone surrogate") from None
    except ValueError:
        raise Unencodable("a number has too many digits") from None


def canonical(plain: Any) -> str:
    return _canonical(plain)


def payload_hash(plain: Any) -> str:
    """As the gate lists it for an intent with this payload."""
    text = json.dumps(plain, ensure_ascii=False, sort_keys=True, separators=(",", ":"))
    return hashlib.sha256(text.encode(errors="surrogatepass")).hexdigest()


def same(one: Any, other: Any) -> bool:
    """Equality of JSON: 5 is 5.0, but unlike in Python 1 is not true."""
    if type(one) is type(other) and type(one) in SCALARS:
        return bool(one == other)
    if isinstance(one, dict) and isinstance(other, dict):
        return one.keys() == other.keys() and all(map(same, one.values(), map(other.get, one)))
    if isinstance(one, list) and isinstance(other, list):
        return len(one) == len(other) and all(map(same, one, other))
    return isinstance(one, bool) == isinstance(other, bool) and bool(one == other)


def is_model(kind: Any) -> bool:
    """Whether a class is a Pydantic model, without importing Pydantic."""
    return hasattr(kind, "model_dump") and hasattr(kind, "model_validate_json")


def is_opaque(kind: type) -> bool:
    """Whether `encode` has found before that no value of this class has a JSON form."""
    return kind in _opaque


def encode_key(key: object) -> str:
    plain = encode(key, "a key")
    if isinstance(plain, dict | list):
        raise Unencodable(f"a key of type {type(key).__name__} has no JSON form")
    return plain if isinstance(plain, str) else json.dumps(plain)


class _Invalid(Exception):
    def __init__(self, what: str) -> None:
        super().__init__(what)
        self.path: list[object] = []


class _Encoder:
    def __init__(self, with_arrays: bool) -> None:
        self._values = 0
        self._with_arrays = with_arrays

    def encode(self, value: Any, depth: int) -> Any:
        self._values += 1
        if self._values > _VALUES_MAX:
            raise _Invalid(f"is past the limit of {_VALUES_MAX:,} values")
        kind = type(value)
        if kind in SCALARS:
            return value
        if depth >= _DEPTH_MAX:
            raise _Invalid(f"contains itself, or is nested deeper than {_DEPTH_MAX} levels")
        if kind is dict:
            return self._members(value, depth)
        if kind is float:
            return _scalar(value)
        if isinstance(value, enum.Enum):
            return self.encode(value.value, depth + 1)
        if kind is not list and arrays.is_array_type(kind):
            return self.encode(self._from_array(value), depth + 1)
        if is_model(kind):
            return self.encode(_dump_model(value, self._with_arrays), depth)
        if dataclasses.is_dataclass(value) and not isinstance(value, type):
            value = {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
        elif isinstance(value, tuple) and hasattr(value, "_asdict"):
            value = value._asdict()
        if isinstance(value, Mapping):
            return self._members(value, depth)
        if isinstance(value, list | tuple | deque | Set):
            items = [self._item(index, item, depth) for index, item in enumerate(value)]
            return sorted(items, key=canonical) if isinstance(value, Set) else items
        return _scalar(value)

    def _members(self, value: Mapping[Any, Any], depth: int) -> dict[str, Any]:
        members = {
            key if type(key) is str else encode_key(key): self._item(key, item, depth)
            for key, item in value.items()
        }
        if len(members) < len(value):
            raise _Invalid("has keys that are equal as text")
        return members

    def _from_array(self, value: Any) -> Any:
        if arrays.is_container(value) and (value.size > _VALUES_MAX or not self._with_arrays):
            raise _Invalid(f"is past the limit of {_VALUES_MAX:,} values")
        try:
            return arrays.to_plain(value)
        except (TypeError, ValueError) as error:
            raise _Invalid(f"is a {type(value).__name__} without a JSON form: {error}") from None

    def _item(self, step: object, item: object, depth: int) -> Any:
        try:
            return self.encode(item, depth + 1)
        except _Invalid as invalid:
            invalid.path.append(step)
            raise


def _is_flat(members: dict[Any, Any]) -> bool:
    """Whether a dict is its own JSON, as most arguments and results are."""
    for key, item in members.items():
        is_plain = type(item) in SCALARS or (type(item) is float and math.isfinite(item))
        if type(key) is not str or not is_plain:
            return False
    return len(members) < _VALUES_MAX


def _dump_model(model: Any, with_arrays: bool) -> Any:
    _refuse_iterators(model)
    options = {}
    # Pydantic asks it about the types that it does not know, from 2.11 on.
    if "fallback" in getattr(model.model_dump, "__annotations__", ()):
        options["fallback"] = lambda value: encode(value, with_arrays=with_arrays)
    try:
        return _in_order(model.model_dump(mode="json", **options), model.model_dump())
    except (TypeError, ValueError) as error:
        raise _Invalid(f"is a {type(model).__name__} without a JSON form: {error}") from None


def _refuse_iterators(model: Any) -> None:
    """Pydantic would read them to their end, and leave nothing for the function."""
    pending, seen = [model], {}
    while pending:
        value = pending.pop()
        kind = type(value)
        if kind in SCALARS or kind is float or id(value) in seen:
            continue
        seen[id(value)] = value
        if is_model(kind):
            pending += _dumped_fields(value)
        elif isinstance(value, Mapping):
            pending += value.values()
        elif isinstance(value, list | tuple | deque | Set):
            pending += value
        elif dataclasses.is_dataclass(kind):
            pending += (getattr(value, field.name, None) for field in dataclasses.fields(kind))
        elif isinstance(value, Iterator):
            raise _Invalid("contains an iterator, which can be read only once: use a list")


def _dumped_fields(model: Any) -> Iterator[Any]:
    kind, members = type(model), vars(model)
    for name, field in kind.model_fields.items():
        value = members.get(name)
        if type(value) in SCALARS or field.exclude:
            continue
        # A file is an iterator too, but a serializer of its own can describe it without reading it.
        if not (isinstance(value, io.IOBase) and _has_serializer(kind, name)):
            yield value
    yield from (model.__pydantic_extra__ or {}).values()


def _has_serializer(kind: Any, name: str) -> bool:
    decorators = kind.__pydantic_decorators__
    return (
        bool(decorators.model_serializers)
        or any({name, "*"} & set(d.info.fields) for d in decorators.field_serializers.values())
        or any(type(m).__name__ == "PlainSerializer" for m in kind.model_fields[name].metadata)
    )


def _in_order(plain: Any, rich: Any) -> Any:
    """Sorts what were sets: their order differs between processes, and a key binds the body."""
    if isinstance(rich, float) and math.isinf(rich):
        raise _Invalid("contains a number that is not finite")
    if isinstance(rich, Set) and isinstance(plain, list):
        return sorted(plain, key=canonical)
    if isinstance(rich, dict) and isinstance(plain, dict) and len(rich) == len(plain):
        return dict(zip(plain, map(_in_order, plain.values(), rich.values()), strict=True))
    if isinstance(rich, list | tuple) and isinstance(plain, list) and len(rich) == len(plain):
        return list(map(_in_order, plain, rich))
    return plain


def _scalar(value: object) -> Any:
    if isinstance(value, str):
        return str.__str__(value)
    if isinstance(value, int):
        return int(value)
    if isinstance(value, float) and not math.isinf(value):
        # NaN is how NumPy and pandas say that a value is missing.
        return None if math.isnan(value) else float(value)
    if isinstance(value, Decimal) and value.is_finite():
        # As text, since most readers of JSON round numbers; rules on amounts read both.
        return format(value, "f") if abs(value.adjusted()) < 100 else str(value)
    if isinstance(value, float | Decimal):
        raise _Invalid(f"is {value}, which JSON does not have")
    if isinstance(value, datetime.date | datetime.time):
        return value.isoformat()
    if isinstance(value, datetime.timedelta):
        return value.total_seconds()
    if isinstance(value, uuid.UUID | PurePath):
        return str(value)
    if isinstance(value, bytes | bytearray):
        return base64.b64encode(value).decode()
    # A proxy has the class of what it stands for, which may be data the next time.
    if value.__class__ is type(value):
        _opaque.add(type(value))
    raise _Invalid(f"is of type {type(value).__name__}, which has no JSON form")
