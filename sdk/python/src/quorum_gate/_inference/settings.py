"""Settings: the plain values around a function that its code reads.

Unlike objects, they can be compared after a restart.
"""

from __future__ import annotations

import functools
import inspect
import itertools
import re
import types
from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from .._origin import Origin, changed, data_of, seal
from .._values.parameters import Parameters
from .code import ITEMS, NONLOCAL, Uses, names_in_helpers, package_of, uses_of, with_methods
from .layers import closure_of, own_layers, presets_in
from .objects import (
    DEPTH_MAX,
    VALUES_MAX,
    FirstSeen,
    database_file,
    is_connection,
    label_of,
    members_of,
    plain_of,
)

Settings = dict[str, Any]
"""Values by path, such as `self.client.region`. Some are `Uncompared`, `Newer` or `Ignored`."""

# These lists are final. For any other value that may differ in a retry, a program sets `scope=`.
CREDENTIAL = re.compile(
    r"(token|secret|password|credentials?|authorization|(api|access|secret|private).?key)$", re.I
)
_REQUEST_ID = re.compile(r"request.?id$", re.I)
# Among the values of a run, these name the request that starts or resumes it.
_TRACE_ID = re.compile(r"(trace|span|correlation).?id$", re.I)
_RUN_ID = re.compile(r"(run|connection).?id$", re.I)
# Among the attributes of a connection, these are new whenever it is opened.
_CONNECTION_ID = re.compile(r"(^_*conn|connection|run).?id$", re.I)

_URL_PASSWORD = re.compile(r"(://[^/:@\s]*):[^/@\s]*@")
_FUNCTIONS = (types.FunctionType, types.MethodType, functools.partial)
_COLLECTIONS = (list, set, frozenset, deque)


@dataclass(frozen=True)
class Uncompared:
    """A value that may be renewed for a retry, but may also be all that tells two tenants apart."""

    value: Any = field(repr=False)


@dataclass(frozen=True)
class Newer:
    """A setting that release ed34ae8 did not read, and that its stored calls therefore lack."""

    value: Any


@dataclass(frozen=True)
class Ignored:
    """The id of a run or a connection. The calls that release f03a59e stored have its digest."""

    value: Any
    is_newer: bool = False
    warns: bool = False
    """Whether it is also `Uncompared`, because the code may choose a tenant by it."""


def with_settings(origin: Origin, found: Mapping[str, Any]) -> Origin:
    """The origin with the settings that are compared, and with digests of the others."""
    if {Uncompared, Newer, Ignored}.isdisjoint(map(type, found.values())):
        return changed(origin, settings=found)
    others = {path: seal("", one.value) for path, one in found.items() if type(one) is Uncompared}
    ignored = {path: one for path, one in found.items() if type(one) is Ignored}
    settings = {p: one for p, one in found.items() if p not in others and p not in ignored}
    newer = {path: one.value for path, one in found.items() if type(one) is Newer}
    return changed(
        origin,
        settings=settings | newer,
        newer_settings=frozenset(newer).union(p for p, one in ignored.items() if one.is_newer),
        ignored_settings={path: one.value for path, one in ignored.items()},
        uncompared=others | {p: seal("", one.value) for p, one in ignored.items() if one.warns},
    )


class SettingsReader:
    """Reads the settings of one function."""

    def __init__(self, function: Any) -> None:
        self._layers = own_layers(function)
        self._package = package_of(self._layers[-1]) if self._layers else ""

    def read(self, arguments: Mapping[str, Any], depth: int = 0) -> Settings:
        """`arguments` is what the function gets besides its payload."""
        found: Settings = {}
        uses, variables = self._uses, [*self._presets, *arguments.items()]
        for layer in self._layers:
            variables += closure_of(layer).items()
        for name, value in variables:
            is_layer = id(value) in map(id, self._layers)
            if name not in uses.read or is_layer or (NONLOCAL, name) in uses.assigned:
                continue
            # Two decorators may each have a variable of this name.
            root = f"{name}'" if name in found else name
            if _skips(name):
                found |= _credential(name, root, value)
                continue
            if depth == 0 and (label := label_of(value)):
                found[f"the type of {root}"] = label
            values = itertools.islice(self._walk(name, value, uses, depth), VALUES_MAX)
            found |= {root + path: setting for path, setting in values}
        return found

    def read_in_run(self, **values: Any) -> Settings:
        """With a run's values, such as `deps`. Other tools may still fill in the unset ones."""
        uses, is_handed_on = self._uses, True
        if self._layers and inspect.isfunction(function := self._layers[-1]):
            parameters = Parameters(function, ())
            is_handed_on = any(parameters.is_injected(name, None) for name in uses.passed)
        # Code that cannot be read, such as that of an MCP server, may use every value.
        if is_handed_on:
            uses |= Uses(frozenset(values), frozenset(values))
        found: Settings = {}
        for name, value in values.items():
            # A helper in any package can fetch these values itself, as with `get_config`.
            members = members_of(value).keys()
            if members and name in self._helpers and not self._helpers.isdisjoint(members):
                for path, one in self._read_value(name, value, Uses(self._helpers)).items():
                    found[path] = _as_newer(one)
            if name in uses.read:
                found |= self._read_value(name, value, uses)
        return self.read({}) | found

    def _read_value(self, name: str, value: object, uses: Uses) -> Settings:
        settings = itertools.islice(self._walk(name, value, uses, 0), VALUES_MAX)
        return {
            name + path: _ignored(one) if _RUN_ID.search(path) else one
            for path, one in settings
            if one is not None and not _TRACE_ID.search(path)
        }

    @functools.cached_property
    def _uses(self) -> Uses:
        # At the first call, because the function may name others that are defined after it.
        return uses_of([*self._layers, *(type(layer).__call__ for layer in self._layers)])

    @functools.cached_property
    def _helpers(self) -> frozenset[str]:
        return names_in_helpers(self._layers)

    @functools.cached_property
    def _presets(self) -> list[tuple[str, object]]:
        return presets_in(self._layers)

    def _walk(self, name: str, value: Any, uses: Uses, depth: int) -> Iterator[tuple[str, Any]]:
        """What the code names is read now. The rest of an object is as it was first seen."""
        kind: Any = type(value)
        plain = plain_of(value)
        # An object counts as None, which it may be until its first use.
        if plain is not None or value is None or depth > 0:
            yield from _without_password("", plain)
        if plain is not None or value is None or depth >= DEPTH_MAX:
            return
        if file := database_file(value):
            yield ".file", file
        if issubclass(kind, _FUNCTIONS):
            inner = SettingsReader(value).read({}, depth + 1)
            yield from ((f".{path}", setting) for path, setting in inner.items())
            return
        if issubclass(kind, dict | list) and (ITEMS, name) in uses.assigned:
            return
        uses = uses if name == "self" else uses.outside_self()
        is_whole, named = name in uses.passed, {}
        if not issubclass(kind, _COLLECTIONS):
            members, uses = members_of(value), with_methods(uses, kind)
            named = {member: members[member] for member in sorted(uses.read & members.keys())}
            # An object without members may be a connection, which must not be kept alive.
            is_whole = (is_whole or not named) and (bool(members) or issubclass(kind, dict))
        for path, setting in _first_contents(self._package)(value) if is_whole else ():
            if not uses.assigns(name, path.split(".")[1]):
                yield path, setting
        # The numbers in a library's connection are ids and states, which a new one does not share.
        only_texts = bool(named) and _is_library(kind, self._package) and is_connection(kind)
        for member, item in named.items():
            if uses.assigns(name, member):
                continue
            if _skips(member):
                yield from _credential(member, f".{member}", item).items()
                continue
            is_id = bool(_CONNECTION_ID.search(member)) and is_connection(kind)
            for path, setting in self._walk(member, item, uses, depth + 1):
                if not only_texts or isinstance(setting, str | Uncompared) or _is_text_id(setting):
                    yield f".{member}{path}", _ignored(setting, warns=True) if is_id else setting


@functools.cache
def _first_contents(package: str) -> FirstSeen:
    """A write may keep its own state in an object that it is given as a whole."""
    return FirstSeen(lambda value: list(_contents(value, package, 0, None, itertools.count())), 256)


def _contents(
    value: object, package: str, depth: int, outer: type | None, seen: Iterator[int]
) -> Iterator[tuple[str, Any]]:
    """`outer` is the class of the connection that the value is part of, if any."""
    connection, kind = outer, type(value)
    if is_connection(kind) and not (outer and _is_library(outer, package)):
        connection = kind
    is_foreign = connection is not None and _is_library(connection, package)
    for name, member in members_of(value).items() if depth < DEPTH_MAX else ():
        # The lists in an object are usually its working data.
        if next(seen) >= VALUES_MAX or issubclass(type(member), _COLLECTIONS):
            continue
        if _skips(name):
            # A constant of a library's class is only named like a credential.
            if not (_is_library(kind, package) and inspect.getattr_static(kind, name, 0) is member):
                yield from _credential(name, f".{name}", member).items()
        elif (plain := plain_of(member)) is None:
            inner = _contents(member, package, depth + 1, connection, seen)
            yield from ((f".{name}{path}", setting) for path, setting in inner)
        elif connection is None or "://" in str(plain):
            yield from _without_password(f".{name}", plain)
        elif type(member) is str and not (outer and is_foreign):
            # A connection's texts say where it leads. What a library keeps below them is state.
            is_id = _CONNECTION_ID.search(name)
            yield f".{name}", Ignored(plain, is_newer=True) if is_id else Newer(plain)
        elif not is_foreign:
            yield f".{name}", Uncompared(plain)


def _as_newer(setting: Any) -> Any:
    if isinstance(setting, Ignored):
        return replace(setting, is_newer=True)
    return setting if isinstance(setting, Newer | Uncompared) else Newer(setting)


def _ignored(setting: Any, *, warns: bool = False) -> Any:
    if isinstance(setting, Newer):
        return Ignored(setting.value, is_newer=True)
    return setting if isinstance(setting, Ignored | Uncompared) else Ignored(setting, warns=warns)


def _is_text_id(setting: Any) -> bool:
    return isinstance(setting, Ignored) and not setting.is_newer and isinstance(setting.value, str)


def _without_password(path: str, plain: Any) -> Iterator[tuple[str, Any]]:
    setting = _URL_PASSWORD.sub(r"\1@", plain) if isinstance(plain, str) else plain
    yield path, setting
    if setting != plain:
        yield f"{path}.password", Uncompared(plain)


def _credential(name: str, path: str, value: object) -> Settings:
    """Nothing for the id of a request, or for a credential that is not set."""
    if not CREDENTIAL.search(name):
        return {}
    inside = [plain for plain in map(plain_of, members_of(value).values()) if plain]
    (secret,) = data_of(value) or [inside]
    return {path: Uncompared(secret)} if secret else {}


def _skips(name: str) -> bool:
    return bool(CREDENTIAL.search(name) or _REQUEST_ID.search(name))


def _is_library(kind: type, package: str) -> bool:
    return "." in kind.__module__ and package_of(kind) != package
