"""Infers a scope for a call that states none. This is all that the SDK infers about identity.

Two things are compared. `Surroundings` is what a guarded function gets besides its payload: data by
value, and any other object by identity. *Settings* are the plain values in those objects that the
function's code reads, and so can be compared after a restart.

Invariant: attributes are read from an object's storage, so that no property or lazy proxy runs.
"""

from __future__ import annotations

import datetime
import enum
import functools
import inspect
import itertools
import re
import sys
import threading
import types
import uuid
import weakref
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from decimal import Decimal
from pathlib import PurePath
from typing import Any

from ._origin import data_of
from ._recent import Recent
from ._values.code import ITEMS, NONLOCAL, Uses, package_of, uses_of, with_methods
from ._values.parameters import Parameters
from .errors import Misconfigured

Settings = dict[str, Any]
"""Values by their paths, such as `self.client.region`."""

# These lists are final. For any other value that may differ in a retry, a program sets `scope=`.
CREDENTIAL = re.compile(
    r"(token|secret|password|credentials?|authorization|(api|access|secret|private).?key)$", re.I
)
_REQUEST_ID = re.compile(r"request.?id$", re.I)

_URL_PASSWORD = re.compile(r"(://[^/:@\s]*):[^/@\s]*@")
_PLAIN = (str, int, enum.Enum, PurePath, uuid.UUID, Decimal)
_FUNCTIONS = (types.FunctionType, types.MethodType, functools.partial)
_COLLECTIONS = (list, set, frozenset, deque)
_RECORDS = ("SimpleNamespace", "Namespace", "UserDict")
_SDK = __name__.partition(".")[0]
_DEPTH_MAX = 5
_VALUES_MAX = 10_000

# New for each call, and without a say in where it writes.
_PLUMBING = {"CancellationToken", "BaseRunManager", "BaseCallbackManager"}
# The conversation or session in the contexts of Pydantic AI, LangGraph, OpenAI Agents and MCP.
_CONVERSATIONS: tuple[Callable[[Any], Any], ...] = (
    lambda context: context.conversation_id,
    lambda context: context.execution_info.thread_id,
    lambda context: context["configurable"]["thread_id"],
    lambda context: token_of(context.usage),
    lambda context: token_of(context.session),
)


class Token(str):
    """Names one object in one process."""


class Surroundings:
    """Stored calls have digests of its results, so their form must not change."""

    def __init__(self, function: Callable[..., Any], parameters: Parameters) -> None:
        self._parameters = parameters
        layers = list(_layers(function))
        self._bound = _bound(layers)
        # As they are now: a function may count its own calls in a variable around it.
        self._enclosed = [_fixed(value) for value in _closure(layers[-1]).values()]

    def conversation(self, named: Mapping[str, Any]) -> str | None:
        """The conversation that a framework's context among the arguments names."""
        contexts = (one for name, one in named.items() if self._parameters.is_injected(name, one))
        return next(filter(None, map(_conversation_name, contexts)), None)

    def of_call(self, named: Mapping[str, Any], has_key: bool) -> tuple[Any, ...]:
        """For the arguments that are not in the payload."""
        found: list[tuple[str, object]] = [(n, _fixed(v)) for n, v in self._bound.items()]
        for name, value in named.items():
            if not _PLUMBING.isdisjoint([base.__name__ for base in type(value).__mro__]):
                continue
            if self._parameters.is_injected(name, value):
                found.append((name, _conversation(value)))
            elif name in ("self", "cls"):
                found.append((name, _fixed(value)))
            else:
                found.append((name, data_of(value) or token_of(value)))
        if not has_key:
            return (*found, *self._enclosed)
        for name, value in found:
            if not isinstance(value, list):
                raise Misconfigured(
                    f"a key names a call across processes, but {name} is not in the payload and "
                    'cannot be compared across them. Say where it writes, as scope="{self.region}",'
                    ' or pass scope="" if that is always the same place'
                )
        return (*found, *(value for value in self._enclosed if isinstance(value, list)))

    def of_tool_call(self, named: Mapping[str, Any]) -> tuple[Any, ...]:
        """Only data: the adapter names the conversation, and a resumed run has new objects."""
        return tuple(
            (name, data)
            for name, value in named.items()
            if name not in ("self", "cls") and not self._parameters.is_injected(name, value)
            if (data := data_of(value))
        )


class SettingsReader:
    """Reads the settings of one function."""

    def __init__(self, function: Any) -> None:
        # A guard's own wrapper has the name and module of the function, but the SDK's globals.
        self._layers = [
            layer
            for layer in _layers(function)
            if getattr(layer, "__globals__", {}).get("__package__") != _SDK
        ]
        self._package = package_of(self._layers[-1]) if self._layers else ""

    def read(self, arguments: Mapping[str, Any], depth: int = 0) -> Settings:
        """`arguments` is what the function gets besides its payload."""
        found: Settings = {}
        uses, variables = self._uses, [*self._presets, *arguments.items()]
        for layer in self._layers:
            variables += _closure(layer).items()
        for name, value in variables:
            is_layer = id(value) in map(id, self._layers)
            if (
                name not in uses.read
                or is_layer
                or (NONLOCAL, name) in uses.assigned
                or _skips(name)
            ):
                continue
            # Two decorators may each have a variable of this name.
            root = f"{name}'" if name in found else name
            if depth == 0 and (label := _label(value)):
                found[f"the type of {root}"] = label
            values = itertools.islice(self._walk(name, value, uses, depth), _VALUES_MAX)
            found |= {root + path: setting for path, setting in values}
        return found

    def read_in_run(self, **values: Any) -> Settings:
        """With a run's values, such as `deps`. Other tools may still fill in the unset ones."""
        found = self.read({})
        uses, is_handed_on = self._uses, True
        if self._layers and inspect.isfunction(function := self._layers[-1]):
            parameters = Parameters(function, ())
            is_handed_on = any(parameters.is_injected(name, None) for name in uses.passed)
        # Code that cannot be read, such as that of an MCP server, may use every value.
        if is_handed_on:
            uses |= Uses(frozenset(values), frozenset(values))
        for name in uses.read & values.keys():
            settings = itertools.islice(self._walk(name, values[name], uses, 0), _VALUES_MAX)
            found |= {name + path: one for path, one in settings if one is not None}
        return found

    @functools.cached_property
    def _uses(self) -> Uses:
        # At the first call, because the function may name others that are defined after it.
        return uses_of([*self._layers, *(type(layer).__call__ for layer in self._layers)])

    @functools.cached_property
    def _presets(self) -> list[tuple[str, object]]:
        found = [item for item in _bound(self._layers).items() if item[0] == "self"]
        for layer in self._layers:
            # Some built-in functions have no signature.
            with suppress(ValueError):
                if isinstance(layer, functools.partial):
                    found += layer.keywords.items()
                    found += zip(inspect.signature(layer.func).parameters, layer.args, strict=False)
                elif inspect.isfunction(layer):
                    # A default that is data is in the payload.
                    declared = inspect.signature(layer, follow_wrapped=False).parameters.values()
                    found += [(p.name, p.default) for p in declared if not data_of(p.default)]
        return found

    def _walk(self, name: str, value: Any, uses: Uses, depth: int) -> Iterator[tuple[str, Any]]:
        """What the code names is read now. The rest of an object is as it was first seen."""
        kind: Any = type(value)
        plain = _plain(value)
        # An object counts as None, which it may be until its first use.
        if plain is not None or value is None or depth > 0:
            yield "", plain
        if plain is not None or value is None or depth >= _DEPTH_MAX:
            return
        if file := _database_file(value):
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
            members, uses = _members(value), with_methods(uses, kind)
            named = {member: members[member] for member in sorted(uses.read & members.keys())}
            # An object without members may be a connection, which must not be kept alive.
            is_whole = (is_whole or not named) and (bool(members) or issubclass(kind, dict))
        for path, setting in _first_contents(value) if is_whole else ():
            if not uses.assigns(name, path.split(".")[1]):
                yield path, setting
        # The numbers in a library's connection are ids and states, which a new one does not share.
        is_library = "." in kind.__module__ and package_of(kind) != self._package
        only_texts = is_library and _is_connection(kind)
        for member, item in named.items():
            if not _skips(member) and not uses.assigns(name, member):
                for path, setting in self._walk(member, item, uses, depth + 1):
                    if not only_texts or isinstance(setting, str):
                        yield f".{member}{path}", setting


class _FirstSeen:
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


token_of: Callable[[object], Token] = _FirstSeen(lambda _: Token(uuid.uuid4().hex), 32)
# A write may keep its own state in an object that it is given as a whole.
_first_contents = _FirstSeen(lambda value: list(_contents(value, 0, False, itertools.count())), 256)


def kind_fields(*functions: Any, with_closure: bool = True) -> frozenset[str]:
    """The members that release 7f6b8c5 put into the metadata for these functions.

    Their names are part of an intent's kind, so standing approvals stop matching without them.
    """
    around: list[object] = []
    has_presets = False
    for layers in filter(None, (list(_layers(function)) for function in functions)):
        if with_closure:
            bound = _bound(layers)
            attributes = getattr(bound.get("self"), "__dict__", {}).values()
            around += [*bound.values(), *_closure(layers[-1]).values()]
            around += [value for value in list(attributes) if type(value) is str]
        constants = (constant_of(v) for layer in layers[:-1] for v in _closure(layer).values())
        presets = (v for name, v in SettingsReader(layers[0])._presets if name != "self")
        objects = (
            v is not inspect.Parameter.empty and _label(v) and not data_of(v) for v in presets
        )
        has_presets = has_presets or any(constants) or any(objects)
    has_owner = any(constant_of(v) for v in around if not issubclass(type(v), type | None))
    return frozenset(
        ["owner", "place"] if has_owner else ["place"] if around or has_presets else []
    )


def without_objects(surroundings: tuple[Any, ...]) -> list[Any]:
    """The part of a call's surroundings that a repeat with new objects has too."""
    values = (one[1] if isinstance(one, tuple) else one for one in surroundings)
    return [value for value in values if not isinstance(value, Token)]


def constant_of(value: object) -> list[Any] | None:
    """`data_of` for what cannot change between a call and its repeat."""
    try:
        hash(value)
    except TypeError:
        return None
    return data_of(value)


def everything_in(value: object, depth: int = 0) -> Any:
    """All that an object has now. Parts that cannot be read count by their identity."""
    is_open = depth < _DEPTH_MAX and not _is_connection(type(value))
    if (data := data_of(value)) or not (members := _members(value) if is_open else {}):
        return data or token_of(value)
    return {name: everything_in(member, depth + 1) for name, member in members.items()}


def _contents(
    value: object, depth: int, only_urls: bool, seen: Iterator[int]
) -> Iterator[tuple[str, Any]]:
    only_urls = only_urls or _is_connection(type(value))
    for name, member in _members(value).items() if depth < _DEPTH_MAX else ():
        # The lists in an object are usually its working data.
        if next(seen) >= _VALUES_MAX or _skips(name) or issubclass(type(member), _COLLECTIONS):
            continue
        if (plain := _plain(member)) is None:
            inner = _contents(member, depth + 1, only_urls, seen)
            yield from ((f".{name}{path}", setting) for path, setting in inner)
        elif not only_urls or "://" in str(plain):
            yield f".{name}", plain


def _plain(value: Any) -> Any:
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
    return _URL_PASSWORD.sub(r"\1@", plain) if isinstance(plain, str) else plain


def _members(value: Any) -> dict[str, Any]:
    kind = type(value)
    if issubclass(kind, dict | types.MappingProxyType):
        items = list(itertools.islice(value.items(), _VALUES_MAX))
        return {str(key): item for key, item in items if issubclass(type(key), _PLAIN)}
    if issubclass(kind, set | frozenset):
        return {str(_plain(item)): item for item in list(value)[:_VALUES_MAX]}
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


def _label(value: Any) -> str | None:
    """Each place may have a class or a function of its own."""
    kind = type(value)
    if issubclass(kind, type | types.FunctionType | types.MethodType):
        return getattr(value, "__qualname__", None)
    return None if _is_runtime(kind) else kind.__name__


def _skips(name: str) -> bool:
    return bool(CREDENTIAL.search(name) or _REQUEST_ID.search(name))


def _is_connection(kind: type) -> bool:
    return hasattr(kind, "close") or hasattr(kind, "aclose") or hasattr(kind, "connect")


def _database_file(value: Any) -> str:
    """The standard library's database has no attribute with its address."""
    sqlite = sys.modules.get("_sqlite3")
    if sqlite and issubclass(type(value), sqlite.Connection):
        with suppress(sqlite.Error):
            # A cursor that is made directly ignores the connection's row factory.
            return str(sqlite.Cursor(value).execute("PRAGMA database_list").fetchall()[0][2])
    return ""


def _is_runtime(kind: type) -> bool:
    package = package_of(kind)
    return package == _SDK or (package in sys.stdlib_module_names and kind.__name__ not in _RECORDS)


def _layers(function: Any) -> Iterator[Any]:
    """The methods, partials and decorators around a function, and then the function."""
    while function is not None:
        yield function
        if inspect.ismethod(function):
            function = function.__func__
        elif isinstance(function, functools.partial):
            function = function.func
        else:
            function = getattr(function, "__wrapped__", None)


def _bound(layers: list[Any]) -> dict[str, object]:
    bound: dict[str, object] = {}
    for layer in layers:
        if inspect.ismethod(layer):
            bound["self"] = layer.__self__
        elif isinstance(layer, functools.partial):
            bound |= {f"argument {n + 1}": value for n, value in enumerate(layer.args)}
        elif layer is layers[-1] and not inspect.isroutine(layer):
            bound["self"] = layer
    return bound


def _closure(function: object) -> dict[str, object]:
    cells = {}
    if type(function) is types.FunctionType:
        for name, cell in zip(
            function.__code__.co_freevars, function.__closure__ or (), strict=True
        ):
            with suppress(ValueError):
                cells[name] = cell.cell_contents
    return cells


def _fixed(value: object) -> Any:
    """For what the write itself may change."""
    return constant_of(value) or token_of(value)


def _conversation(context: object) -> object:
    if (name := _conversation_name(context)) is not None:
        return name
    return {"data": data} if (data := data_of(context)) else token_of(context)


def _conversation_name(context: object) -> str | None:
    for read in _CONVERSATIONS:
        with suppress(AttributeError, LookupError, TypeError, ValueError, RuntimeError):
            if (found := read(context)) is not None:
                return str(found)
    return None
