"""Tells objects apart, by their identity or by the plain values in them.

Invariant: attributes are read from an object's storage, so that no property or lazy proxy runs.
"""

from __future__ import annotations

import datetime
import enum
import itertools
import sys
import threading
import types
import uuid
import weakref
from collections import deque
from contextlib import suppress
from decimal import Decimal
from pathlib import PurePath
from typing import Any

from .._origin import data_of
from .._recent import Recent

SDK = __name__.partition(".")[0]
_DEPTH_MAX = 5
_VALUES_MAX = 10_000
_PLAIN = (str, int, enum.Enum, PurePath, uuid.UUID, Decimal)
_RECORDS = ("SimpleNamespace", "Namespace", "UserDict")

_lock = threading.Lock()
_tokens: dict[int, str] = {}
# Without weak references, an object has to stay alive for its id to keep its meaning.
_pinned: Recent[int, tuple[object, str]] = Recent(size_max=32)


def token_of(value: object) -> str:
    """Names one object in one process."""
    address, token = id(value), uuid.uuid4().hex
    if address in _tokens:
        return _tokens[address]
    try:
        weakref.finalize(value, _tokens.pop, address, None).atexit = False
    except TypeError:
        with _lock:
            pinned = _pinned[address] = _pinned.get(address, (value, token))
        return pinned[1]
    return _tokens.setdefault(address, token)


def constant_of(value: object) -> list[Any] | None:
    """`data_of` for what cannot change between a call and its repeat."""
    try:
        hash(value)
    except TypeError:
        return None
    return data_of(value)


def everything_in(value: object, depth: int = 0) -> Any:
    """All that an object has now. Parts that cannot be read count by their identity."""
    is_connection = any(hasattr(type(value), name) for name in ("close", "aclose", "connect"))
    is_open = depth < _DEPTH_MAX and not is_connection
    if (data := data_of(value)) or not (members := _members_of(value) if is_open else {}):
        return data or token_of(value)
    return {name: everything_in(member, depth + 1) for name, member in members.items()}


def _plain_of(value: Any) -> Any:
    """None for an object. Floats and times of day are measurements, and do not count."""
    kind = type(value)
    # The URL types of Pydantic, HTTPX and SQLAlchemy show their parts only as text.
    if kind.__name__.lower().endswith(("url", "dsn")) and "://" in str(value):
        value = str(value)
    elif not (
        issubclass(kind, _PLAIN) or kind is datetime.date or hasattr(kind, "get_secret_value")
    ):
        return None
    (plain,) = data_of(value) or [None]
    return plain


def _members_of(value: Any) -> dict[str, Any]:
    kind = type(value)
    if issubclass(kind, dict | types.MappingProxyType):
        items = list(itertools.islice(value.items(), _VALUES_MAX))
        return {str(key): item for key, item in items if issubclass(type(key), _PLAIN)}
    if issubclass(kind, set | frozenset):
        return {str(_plain_of(item)): item for item in list(value)[:_VALUES_MAX]}
    if issubclass(kind, list | tuple | deque):
        names = getattr(kind, "_fields", None) or map(str, range(_VALUES_MAX))
        return dict(zip(names, list(value), strict=False))
    is_class = issubclass(kind, type)
    found: dict[str, Any] = {}
    for base in reversed((value if is_class else kind).__mro__):
        for name, member in () if _is_runtime(base) else list(vars(base).items()):
            if type(member) is types.MemberDescriptorType and not is_class:
                with suppress(AttributeError):
                    found[name] = member.__get__(value)
            elif issubclass(type(member), _PLAIN):
                found[name] = member
    if not is_class and not _is_runtime(kind):
        with suppress(AttributeError, TypeError, RuntimeError):
            found |= object.__getattribute__(value, "__dict__")
    found |= (found.get("__pydantic_private__") or {}) | (found.get("__pydantic_extra__") or {})
    return {name: member for name, member in found.items() if not name.startswith("__")}


def _is_runtime(kind: type) -> bool:
    package = str(getattr(kind, "__module__", "")).partition(".")[0]
    return package == SDK or (package in sys.stdlib_module_names and kind.__name__ not in _RECORDS)
