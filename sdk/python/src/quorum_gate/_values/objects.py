"""What objects say about where a write goes, and for whom.

Invariant: attributes are read from an object's storage, so that no property or lazy proxy runs.
"""

from __future__ import annotations

import dataclasses
import enum
import functools
import itertools
import sys
import threading
import types
import uuid
import weakref
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import PurePath
from typing import Any

from .._json import SCALARS, is_model
from .._origin import data_of, token_of
from .._recent import Recent
from .functions import closure_of

DEPTH_MAX = 4
VALUES_MAX = 10_000
_PINNED_MAX = 256
_SDK = __name__.partition(".")[0]
_RECORDS = ("SimpleNamespace", "Namespace", "UserDict")


class FirstSeen:
    """Reads each object once, because a write may keep its own state in the object afterwards."""

    def __init__(self, read: Callable[[object], Any]) -> None:
        self._read = read
        self._lock = threading.Lock()
        self._known: dict[int, Any] = {}
        # Without weak references, an object has to stay alive for its id to keep its meaning.
        self._pinned: Recent[int, tuple[object, Any]] = Recent(size_max=_PINNED_MAX)

    def __call__(self, value: object) -> Any:
        address = id(value)
        if address in self._known:
            return self._known[address]
        pinned = self._pinned.get(address)
        found = self._read(value) if pinned is None else pinned[1]
        try:
            weakref.finalize(value, self._known.pop, address, None).atexit = False
        except TypeError:
            if issubclass(type(value), dict | list) or attributes_of(value):
                with self._lock:
                    self._pinned[address] = (value, found)
            return found
        return self._known.setdefault(address, found)


_first_settings = FirstSeen(lambda value: _settings(value, 0, False, itertools.count()))


def settings_of(value: object) -> Any:
    """The texts and whole numbers in an object, as they were when this process first saw it."""
    if type(value) is types.MethodType:
        return [settings_of(value.__self__), settings_of(value.__func__)]
    return _first_settings(value)


def contents_of(value: object) -> Any:
    """All that an object has now. Parts that are no data count by their identity."""
    return _contents(value, 0, itertools.count())


def masked_in(payload: Mapping[str, Any]) -> tuple[Any, ...]:
    """The secrets and excluded fields of Pydantic models, which their JSON does not show."""
    if "pydantic" not in sys.modules or SCALARS.issuperset(map(type, payload.values())):
        return ()
    return tuple(sorted(_masked(payload, ""), key=str))


def _settings(value: Any, depth: int, is_in_library: bool, seen: Iterator[int]) -> Any:
    kind = type(value)
    if issubclass(kind, enum.Enum | int):
        # A library's numbers are process ids, descriptors and states, which a restart changes.
        return None if is_in_library else data_of(value)
    if issubclass(kind, str | PurePath | uuid.UUID) or hasattr(kind, "get_secret_value"):
        return data_of(value)
    if issubclass(kind, type):
        return value.__qualname__
    if depth >= DEPTH_MAX:
        return None
    maker = maker_of(kind)
    is_in_library = is_in_library or maker == "library"
    members = _parts(value) if depth == 0 or not issubclass(kind, list) else {}
    # Each place may have a class of its own.
    found: dict[str, Any] = {"__class__": kind.__name__} if maker == "program" else {}
    for name, member in members.items():
        if next(seen) >= VALUES_MAX:
            break
        if (setting := _settings(member, depth + 1, is_in_library, seen)) is not None:
            found[name] = setting
    return found or None


def _contents(value: Any, depth: int, seen: Iterator[int]) -> Any:
    kind = type(value)
    is_open = issubclass(kind, dict | list | tuple) or maker_of(kind) == "program"
    if not is_open or issubclass(kind, enum.Enum | str | int | float | type):
        return data_of(value) or token_of(value)
    members = _parts(value)
    is_container = issubclass(kind, dict | list | tuple)
    if depth >= 2 * DEPTH_MAX or next(seen) >= VALUES_MAX or not (members or is_container):
        return data_of(value) or token_of(value)
    return {name: _contents(member, depth + 1, seen) for name, member in members.items()}


def _parts(value: Any) -> dict[str, Any]:
    kind = type(value)
    if issubclass(kind, dict | types.MappingProxyType):
        items = list(itertools.islice(value.items(), VALUES_MAX))
        return {str(data_of(key)): item for key, item in items}
    if issubclass(kind, list | tuple):
        return {str(index): item for index, item in enumerate(value[:VALUES_MAX])}
    if kind is types.MethodType:
        return {"self": value.__self__, "function": value.__func__}
    if issubclass(kind, functools.partial):
        return {"function": value.func, "arguments": value.args, "keywords": value.keywords}
    if kind is types.FunctionType:
        return {"function": value.__qualname__, **closure_of(value)}
    return attributes_of(value)


def attributes_of(value: object) -> dict[str, Any]:
    if maker_of(type(value)) == "runtime":
        return {}
    found: dict[str, Any] = {}
    with suppress(AttributeError, TypeError, RuntimeError):
        found |= object.__getattribute__(value, "__dict__")
    for kind in type(value).__mro__:
        slots = list(vars(kind).items()) if "__slots__" in vars(kind) else ()
        for name, slot in slots:
            if isinstance(slot, types.MemberDescriptorType):
                with suppress(AttributeError):
                    found[name] = slot.__get__(value)
    return found


def maker_of(kind: type) -> str:
    """Whose class it is: the `program`'s, an installed `library`'s, or Python's or this SDK's."""
    module = str(kind.__module__)
    package = module.partition(".")[0]
    if package == _SDK or (package in sys.stdlib_module_names and kind.__name__ not in _RECORDS):
        return "runtime"
    file = str(getattr(sys.modules.get(module), "__file__", ""))
    return "library" if "site-packages" in file or "dist-packages" in file else "program"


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
