"""Reads the plain values in objects.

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
from collections.abc import Callable
from contextlib import suppress
from decimal import Decimal
from pathlib import PurePath
from typing import Any

from .._origin import data_of
from .._recent import Recent
from .code import package_of
from .layers import SDK

DEPTH_MAX = 5
VALUES_MAX = 10_000
_PLAIN = (str, int, enum.Enum, PurePath, uuid.UUID, Decimal)
_RECORDS = ("SimpleNamespace", "Namespace", "UserDict")


class Token(str):
    """Names one object in one process."""


class FirstSeen:
    """Reads each object once."""

    def __init__(self, read: Callable[[object], Any], pinned_max: int) -> None:
        self._read = read
        self._lock = threading.Lock()
        self._known: dict[int, Any] = {}
        # Without weak references, an object has to stay alive for its id to keep its meaning.
        self._pinned: Recent[int, tuple[object, Any]] = Recent(size_max=pinned_max)

    def __call__(self, value: object) -> Any:
        address = id(value)
        if address in self._known:
            return self._known[address]
        pinned = self._pinned.get(address) or (value, self._read(value))
        try:
            weakref.finalize(value, self._known.pop, address, None).atexit = False
        except TypeError:
            with self._lock:
                pinned = self._pinned[address] = self._pinned.get(address, pinned)
            return pinned[1]
        return self._known.setdefault(address, pinned[1])


token_of: Callable[[object], Token] = FirstSeen(lambda _: Token(uuid.uuid4().hex), 32)


def constant_of(value: object) -> list[Any] | None:
    """`data_of` for what cannot change between a call and its repeat."""
    try:
        hash(value)
    except TypeError:
        return None
    return data_of(value)


def everything_in(value: object, depth: int = 0) -> Any:
    """All that an object has now. Parts that cannot be read count by their identity."""
    is_open = depth < DEPTH_MAX and not is_connection(type(value))
    if (data := data_of(value)) or not (members := members_of(value) if is_open else {}):
        return data or token_of(value)
    return {name: everything_in(member, depth + 1) for name, member in members.items()}


def plain_of(value: Any) -> Any:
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


def members_of(value: Any) -> dict[str, Any]:
    kind = type(value)
    if issubclass(kind, dict | types.MappingProxyType):
        items = list(itertools.islice(value.items(), VALUES_MAX))
        return {str(key): item for key, item in items if issubclass(type(key), _PLAIN)}
    if issubclass(kind, set | frozenset):
        return {str(plain_of(item)): item for item in list(value)[:VALUES_MAX]}
    if issubclass(kind, list | tuple | deque):
        names = getattr(kind, "_fields", None) or map(str, range(VALUES_MAX))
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


def label_of(value: Any) -> str | None:
    """Each place may have a class or a function of its own."""
    kind = type(value)
    if issubclass(kind, type | types.FunctionType | types.MethodType):
        return getattr(value, "__qualname__", None)
    return None if _is_runtime(kind) else kind.__name__


def is_connection(kind: type) -> bool:
    return hasattr(kind, "close") or hasattr(kind, "aclose") or hasattr(kind, "connect")


def database_file(value: Any) -> str:
    """The standard library's database has no attribute with its address."""
    sqlite = sys.modules.get("_sqlite3")
    if sqlite and issubclass(type(value), sqlite.Connection):
        with suppress(sqlite.Error):
            # A cursor that is made directly ignores the connection's row factory.
            return str(sqlite.Cursor(value).execute("PRAGMA database_list").fetchall()[0][2])
    return ""


def _is_runtime(kind: type) -> bool:
    package = package_of(kind)
    return package == SDK or (package in sys.stdlib_module_names and kind.__name__ not in _RECORDS)
