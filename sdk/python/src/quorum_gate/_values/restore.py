"""JSON back to Python values: arguments that a reviewer revised, and recorded results.

A value is converted to its annotation, or without one to the type that the caller passed.
Invariant: the result says what the JSON says, or `Mismatch` is raised. Nothing is dropped.
"""

from __future__ import annotations

import base64
import dataclasses
import datetime
import enum
import json
import math
import types
import typing
import uuid
from collections import abc, deque
from collections.abc import Callable
from contextlib import suppress
from decimal import Decimal
from pathlib import PurePath
from typing import Any

from .._json import canonical, encode, encode_key, is_model, same
from ..errors import Unencodable
from . import arrays
from .fields import Path, with_fields_of, with_values_of

MISSING: Any = object()

_WRAPPERS = {"Annotated", "Required", "NotRequired", "ReadOnly", "Final"}
_COLLECTIONS: dict[Any, Callable[[list[Any]], Any]] = {
    **dict.fromkeys([list, abc.Sequence, abc.MutableSequence, abc.Collection, abc.Iterable], list),
    **dict.fromkeys([set, abc.Set, abc.MutableSet], set),
    frozenset: frozenset,
    tuple: tuple,
    deque: deque,
}


class Mismatch(Exception):
    """A value does not fit its type."""


def restore(value: Any, hint: Any, original: Any, place: str) -> Any:
    """`value` as a `hint`. Parts that equal those of `original` are the original's own objects."""
    if original is not MISSING and same(encode(original), value):
        return original
    try:
        return _convert(value, _bare(hint), original, place)
    except Mismatch:
        raise
    except Exception as error:
        # Constructors and validators raise what they like, and may quote secrets in it.
        raise Mismatch(f"{place} is no valid {_name(hint)} ({type(error).__name__})") from error


def with_first_values(
    values: dict[str, Any], approved: abc.Mapping[str, Any], generated: abc.Collection[Path]
) -> dict[str, Any]:
    """The arguments that differ from the approved ones only in generated values.

    They are the caller's own objects, which now have the approved values.
    """

    def convert(plain: Any, own: Any) -> Any:
        return restore(plain, Any, own, "a generated default")

    found: dict[str, Any] = {}
    for name in values.keys() & approved.keys():
        paths = [path for path in generated if path[0] == name]
        own, wanted = {name: values[name]}, {name: approved[name]}
        # What cannot be converted here is made again from its annotation.
        with suppress(Mismatch, Unencodable, LookupError, TypeError):
            if paths and same(with_values_of(wanted, encode(own), paths), wanted):
                own = with_fields_of(wanted, own, paths, convert)
                if same(encode(own), wanted):
                    found |= own
    return found


def _bare(hint: Any) -> Any:
    while True:
        if getattr(typing.get_origin(hint), "_name", None) in _WRAPPERS or hasattr(
            hint, "__metadata__"
        ):
            hint = typing.get_args(hint)[0]
        elif hasattr(hint, "__supertype__"):
            hint = hint.__supertype__
        elif type(hint).__name__ == "TypeAliasType":
            hint = hint.__value__
        elif hint is object or isinstance(hint, str | typing.ForwardRef | typing.TypeVar):
            return Any
        else:
            return type(None) if hint is None else hint


def _name(hint: Any) -> str:
    return hint.__name__ if type(hint) is type else str(hint)


def _convert(value: Any, hint: Any, original: Any, place: str) -> Any:
    if isinstance(value, float) and not math.isfinite(value):
        raise Mismatch(f"{place} is too large")
    if hint is Any:
        hint = _infer(value, original)
    kind, arguments = typing.get_origin(hint) or hint, typing.get_args(hint)
    if kind in (typing.Union, types.UnionType):
        return _union(value, arguments, original, place)
    if arrays.is_container(original) or arrays.is_array_type(kind):
        return _array(
            value, type(original) if arrays.is_container(original) else kind, original, place
        )
    if kind is typing.Literal or (isinstance(kind, type) and issubclass(kind, enum.Enum)):
        for choice in arguments or list(hint):
            if same(encode(choice), value):
                return choice
    elif kind in _COLLECTIONS:
        if isinstance(value, list):
            return _collection(value, kind, arguments, original, place)
    elif is_model(kind):
        return _model(value, kind, original, place)
    elif dataclasses.is_dataclass(kind) or hasattr(kind, "_fields"):
        if isinstance(value, dict):
            return _record(value, _actual(kind, original), original, place)
    elif isinstance(kind, type) and issubclass(kind, abc.Mapping):
        if isinstance(value, dict):
            return _mapping(value, kind, arguments, original, place)
    elif (scalar := _scalar(value, kind)) is not MISSING:
        return scalar
    raise Mismatch(f"{place} is no {_name(hint)}")


def _infer(value: Any, original: Any) -> Any:
    if (
        value is None
        or original is MISSING
        or type(original) in (type(None), str, int, float, bool)
        or (arrays.is_array_type(type(original)) and encode(original) is None)
    ):
        return type(value)
    return type(original)


def _actual(kind: Any, original: Any) -> Any:
    return type(original) if isinstance(original, kind) else kind


def _union(value: Any, choices: tuple[Any, ...], original: Any, place: str) -> Any:
    def rank(choice: Any) -> tuple[bool, bool]:
        kind = typing.get_origin(_bare(choice)) or _bare(choice)
        return kind is not type(original), kind is not type(value)

    problems = []
    for choice in sorted(choices, key=rank):
        try:
            return restore(value, choice, original, place)
        except Mismatch as mismatch:
            problems.append(mismatch)
    raise problems[0]


def _array(value: Any, kind: Any, original: Any, place: str) -> Any:
    made = arrays.from_plain(value, kind, original)
    if not _says_the_same(encode(made), value):
        raise Mismatch(f"{place} does not fit the types or columns of its {kind.__name__}")
    return made


def _collection(
    value: list[Any], kind: Any, arguments: tuple[Any, ...], original: Any, place: str
) -> Any:
    hints = [arguments[0] if arguments else Any] * len(value)
    is_fixed = kind is tuple and bool(arguments) and arguments[-1] is not ...
    if is_fixed:
        if len(arguments) != len(value):
            raise Mismatch(f"{place} needs {len(arguments)} items")
        hints = list(arguments)
    before = list(original) if isinstance(original, list | tuple | deque | abc.Set) else []
    texts = [canonical(encode(item)) for item in before]
    # Items move when a reviewer removes some, so they are also found by their content.
    unchanged = {} if is_fixed else dict(zip(texts, before, strict=True))
    items = []
    for index, (item, hint) in enumerate(zip(value, hints, strict=True)):
        text, position = canonical(item), min(index, len(before) - 1)
        similar = before[position] if before else MISSING
        if before and texts[position] != text:
            similar = unchanged.get(text, similar)
        items.append(restore(item, hint, similar, f"{place}[{index}]"))
    made = _COLLECTIONS[kind](items)
    if len(made) != len(items):
        raise Mismatch(f"{place} is a set, but has an item twice")
    return made


def _mapping(
    value: dict[str, Any], kind: Any, arguments: tuple[Any, ...], original: Any, place: str
) -> Any:
    key_hint, item_hint = arguments if len(arguments) == 2 else (Any, Any)
    fields: dict[str, Any] = {}
    if hasattr(kind, "__required_keys__"):
        fields = _hints(kind)
        _check_names(value, fields, kind.__required_keys__, place)
    before = original if isinstance(original, abc.Mapping) else {}
    keys = {encode_key(key): key for key in before}
    made = {}
    for name, item in value.items():
        key = keys[name] if name in keys else _key(name, key_hint, before, place)
        hint = fields.get(name, item_hint)
        made[key] = restore(item, hint, before.get(key, MISSING), f"{place}[{name!r}]")
    if len(made) != len(value):
        raise Mismatch(f"{place} has a key twice")
    is_plain = fields or kind in (dict, abc.Mapping, abc.MutableMapping)
    return made if is_plain else kind(made)


def _key(name: str, hint: Any, before: abc.Mapping[Any, Any], place: str) -> Any:
    if _bare(hint) is Any and before:
        hint = type(next(iter(before)))
    try:
        return restore(name, hint, MISSING, f"a key of {place}")
    except Mismatch:
        return restore(json.loads(name), hint, MISSING, f"a key of {place}")


def _record(value: dict[str, Any], kind: Any, original: Any, place: str) -> Any:
    """A dataclass or a named tuple."""
    if dataclasses.is_dataclass(kind):
        is_passed = {field.name: field.init for field in dataclasses.fields(kind)}
    else:
        is_passed = dict.fromkeys(kind._fields, True)
    _check_names(value, is_passed, is_passed, place)
    hints = _hints(kind)
    members = {}
    for name, item in value.items():
        before = getattr(original, name) if isinstance(original, kind) else MISSING
        members[name] = restore(item, hints.get(name, Any), before, f"{place}.{name}")
    approved = encode(members)
    build: Any = kind
    made = build(**{name: item for name, item in members.items() if is_passed[name]})
    if not same(encode(made), approved):
        raise Mismatch(f"{place} is changed by the constructor of {_name(kind)}")
    return made


def _model(value: Any, kind: Any, original: Any, place: str) -> Any:
    kind = _actual(kind, original)

    def validate(plain: Any) -> Any:
        # Models are dumped by field name; Pydantic reads those despite aliases from 2.11 on.
        names = {"by_name": True} if "by_name" in kind.model_validate_json.__annotations__ else {}
        return kind.model_validate_json(json.dumps(plain), strict=True, **names)

    if (
        isinstance(original, kind)
        and validate(encode(original)).model_dump() != original.model_dump()
    ):
        raise Mismatch(f"{place} has values that its JSON does not show, such as secrets")
    made = validate(value)
    if isinstance(original, kind):
        fields = getattr(kind, "model_fields", {})
        hidden = (name for name, field in fields.items() if field.exclude)
        if any(getattr(made, name) != getattr(original, name) for name in hidden):
            raise Mismatch(f"{place} has excluded fields, which its JSON does not show")
    if not _says_the_same(encode(made), value):
        raise Mismatch(f"{place} is changed by the validation of {_name(kind)}")
    return made


def _says_the_same(made: Any, value: Any) -> bool:
    """Like `same`, but a model may spell a time or a decimal in its own way."""
    if isinstance(made, dict) and isinstance(value, dict):
        return made.keys() == value.keys() and all(_says_the_same(made[n], value[n]) for n in made)
    if isinstance(made, list) and isinstance(value, list):
        in_order = len(made) == len(value) and all(map(_says_the_same, made, value))
        return in_order or same(made, sorted(value, key=canonical))
    if same(made, value):
        return True
    for kind in (datetime.datetime, Decimal):
        try:
            if MISSING is not _scalar(made, kind) == _scalar(value, kind):
                return True
        except (ValueError, ArithmeticError):
            continue
    return False


def _scalar(value: Any, kind: Any) -> Any:
    is_number = type(value) in (int, float)
    if kind is type(value):
        return value
    if kind is int and is_number and value == int(value):
        return int(value)
    if kind is float and is_number and value == float(value):
        return float(value)
    if kind is Decimal and (is_number or isinstance(value, str)):
        number = Decimal(str(value))
        return number if number.is_finite() else MISSING
    if kind is datetime.timedelta and is_number:
        return datetime.timedelta(seconds=value)
    if not isinstance(value, str) or not isinstance(kind, type):
        return MISSING
    if issubclass(kind, datetime.date | datetime.time):
        # Python 3.10 does not read the Z.
        return kind.fromisoformat(value[:-1] + "+00:00" if value.endswith("Z") else value)
    if issubclass(kind, uuid.UUID | PurePath | str):
        return kind(value)
    if issubclass(kind, bytes | bytearray):
        return kind(base64.b64decode(value, validate=True))
    return MISSING


def _hints(kind: Any) -> dict[str, Any]:
    try:
        return typing.get_type_hints(kind)
    except (NameError, TypeError):
        return dict.fromkeys(getattr(kind, "__annotations__", {}), Any)


def _check_names(
    value: dict[str, Any], known: abc.Iterable[str], required: abc.Iterable[str], place: str
) -> None:
    if unknown := value.keys() - known:
        raise Mismatch(f"{place} has no field {min(unknown)!r}")
    if missing := set(required) - value.keys():
        raise Mismatch(f"{place} lacks {min(missing)!r}")
