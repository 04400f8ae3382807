"""What a guarded function gets besides its payload, as the origin of a call."""

from __future__ import annotations

import functools
import inspect
import weakref
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from .._origin import constant_of, data_of, token_of
from ..errors import Misconfigured
from .objects import settings_of
from .parameters import Parameters
from .targets import targets_in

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

_places: weakref.WeakKeyDictionary[Any, tuple[Any, ...]] = weakref.WeakKeyDictionary()
_objects: weakref.WeakKeyDictionary[Any, tuple[Any, ...]] = weakref.WeakKeyDictionary()
_targets: weakref.WeakKeyDictionary[Any, tuple[Any, ...]] = weakref.WeakKeyDictionary()


class Hidden:
    """Data is compared by value, and any other object by identity."""

    def __init__(self, function: Callable[..., Any], parameters: Parameters) -> None:
        self._parameters = parameters
        self._bound, cells = _surroundings(function)
        # As they are now: a function may count its own calls in a variable around it.
        self._enclosed = [_fixed(value) for value in cells.values()]
        self._presets = tuple(map(settings_of, _presets(function)))
        self._place = objects_around(function)

    def place(self, has_key: bool) -> tuple[Any, ...]:
        """What `of_call` leaves out: under a key, that includes the objects in the closure."""
        return self._place if has_key else self._presets

    def of_call(self, named: Mapping[str, Any], has_key: bool) -> tuple[Any, ...]:
        """For the arguments that are not in the payload."""
        found: list[tuple[str, object]] = [(n, _fixed(v)) for n, v in self._bound.items()]
        for name, value in named.items():
            if _is_plumbing(type(value)):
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


def place_of(function: Any) -> tuple[Any, ...]:
    """What a tool's function was built for, such as a project, as it was when it was first seen.

    That is the constants in its closure, and the texts among the attributes of its `self`.
    """
    if not callable(function):
        return ()
    with suppress(KeyError, TypeError):
        return _places[function]
    bound, cells = _surroundings(function)
    values = [*bound.values(), *cells.values()]
    attributes = getattr(bound.get("self"), "__dict__", {})
    values += [value for value in attributes.values() if isinstance(value, str)]
    place = tuple(filter(None, (constant_of(v) for v in values if not isinstance(v, type | None))))
    with suppress(TypeError):
        _places[function] = place
    return place


def objects_around(function: Any) -> tuple[Any, ...]:
    """The settings in all that a function was built with, as they were when it was first seen."""
    if not callable(function):
        return ()
    with suppress(KeyError, TypeError):
        return _objects[function]
    bound, cells = _surroundings(function)
    found = tuple(map(settings_of, [*bound.values(), *cells.values(), *_presets(function)]))
    with suppress(TypeError):
        _objects[function] = found
    return found


def target_of(function: Any) -> tuple[Any, ...]:
    """Those of its settings that are named as a place or a person, such as `project`."""
    if not callable(function):
        return ()
    with suppress(KeyError, TypeError):
        return _targets[function]
    bound, cells = _surroundings(function)
    if isinstance(function, functools.partial):
        bound |= zip(inspect.signature(function.func).parameters, function.args, strict=False)
    found = tuple(targets_in({name: settings_of(v) for name, v in (bound | cells).items()}))
    with suppress(TypeError):
        _targets[function] = found
    return found


def _presets(function: Any) -> list[object]:
    """The objects among its defaults, and the constants of the decorators around it."""
    found: list[object] = []
    defaults: list[object] = []
    while function is not None:
        if isinstance(function, functools.partial):
            defaults += function.keywords.values()
            function = function.func
            continue
        function = getattr(function, "__func__", function)
        defaults += getattr(function, "__defaults__", None) or ()
        defaults += (getattr(function, "__kwdefaults__", None) or {}).values()
        inner = getattr(function, "__wrapped__", None)
        if inner is not None:
            found += [value for value in _cells(function).values() if constant_of(value)]
        function = inner
    # A default that is data is in the payload.
    return [*found, *(value for value in defaults if not data_of(value) and settings_of(value))]


def _surroundings(function: Callable[..., Any]) -> tuple[dict[str, object], dict[str, object]]:
    """What is bound to the function, and the variables of its closure, by name."""
    bound: dict[str, object] = {}
    while True:
        if inspect.ismethod(function):
            bound["self"], function = function.__self__, function.__func__
        elif isinstance(function, functools.partial):
            bound |= {f"argument {n + 1}": v for n, v in enumerate(function.args)}
            function = function.func
        elif hasattr(function, "__wrapped__"):
            function = function.__wrapped__
        else:
            break
    if not inspect.isroutine(function):
        bound["self"] = function
    return bound, _cells(function)


def _cells(function: object) -> dict[str, object]:
    cells = {}
    names = getattr(getattr(function, "__code__", None), "co_freevars", ())
    for name, cell in zip(names, getattr(function, "__closure__", None) or (), strict=False):
        with suppress(ValueError):
            cells[name] = cell.cell_contents
    return cells


def _is_plumbing(kind: type) -> bool:
    return not _PLUMBING.isdisjoint([base.__name__ for base in kind.__mro__])


def _fixed(value: object) -> list[Any] | str:
    """For what the write itself may change."""
    return constant_of(value) or token_of(value)


def _conversation(context: object) -> object:
    for read in _CONVERSATIONS:
        with suppress(AttributeError, LookupError, TypeError, ValueError, RuntimeError):
            if (found := read(context)) is not None:
                return str(found)
    return {"data": data} if (data := data_of(context)) else token_of(context)
