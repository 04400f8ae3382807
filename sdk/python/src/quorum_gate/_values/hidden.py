"""What a guarded function gets besides its payload, as the origin of a call."""

from __future__ import annotations

import functools
import inspect
import weakref
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from .._origin import constant_of, data_of, token_of
from ..errors import Misconfigured
from .objects import closure_of, settings_of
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

_Reader = Callable[[Any], tuple[Any, ...]]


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


def _as_first_seen(read: _Reader) -> _Reader:
    """Keeps the first result for each function, since a function may change its own variables."""
    known: weakref.WeakKeyDictionary[Any, tuple[Any, ...]] = weakref.WeakKeyDictionary()

    @functools.wraps(read)
    def cached(function: Any) -> tuple[Any, ...]:
        if not callable(function):
            return ()
        with suppress(KeyError, TypeError):
            return known[function]
        found = read(function)
        with suppress(TypeError):
            known[function] = found
        return found

    return cached


@_as_first_seen
def place_of(function: Any) -> tuple[Any, ...]:
    """What a tool's function was built for, such as a project.

    That is the constants in its closure, and the texts among the attributes of its `self`.
    """
    bound, cells = _surroundings(function)
    values = [*bound.values(), *cells.values()]
    attributes = getattr(bound.get("self"), "__dict__", {})
    values += [value for value in attributes.values() if isinstance(value, str)]
    return tuple(filter(None, (constant_of(v) for v in values if not isinstance(v, type | None))))


@_as_first_seen
def objects_around(function: Any) -> tuple[Any, ...]:
    """The settings in all that a function was built with."""
    bound, cells = _surroundings(function)
    return tuple(map(settings_of, [*bound.values(), *cells.values(), *_presets(function)]))


@_as_first_seen
def target_of(function: Any) -> tuple[Any, ...]:
    """The settings of a function that are named as a place or a person, such as `project`."""
    layers = list(_layers(function))
    named = [("self", _surroundings(function)[0].get("self"))]
    for layer in layers:
        named += [*_defaults(layer).items(), *closure_of(layer).items()]
        if isinstance(layer, functools.partial):
            # Some built-in functions have no signature.
            with suppress(ValueError):
                named += zip(inspect.signature(layer.func).parameters, layer.args, strict=False)
    return tuple(
        target
        for name, value in named
        if name == "self" or not any(value is layer for layer in layers)
        for target in targets_in({name: settings_of(value)})
    )


def _presets(function: Any) -> list[object]:
    """The objects among its defaults, and the constants of the decorators around it."""
    layers = list(_layers(function))
    constants = [v for layer in layers[:-1] for v in closure_of(layer).values() if constant_of(v)]
    defaults = [value for layer in layers for value in _defaults(layer).values()]
    # A default that is data is in the payload.
    return [*constants, *(v for v in defaults if not data_of(v) and settings_of(v))]


def _layers(function: Any) -> Iterator[Any]:
    """The partials and decorators around a function, outermost first, and then the function."""
    while function is not None:
        function = getattr(function, "__func__", function)
        yield function
        is_partial = isinstance(function, functools.partial)
        function = function.func if is_partial else getattr(function, "__wrapped__", None)


def _defaults(layer: Any) -> dict[str, object]:
    if isinstance(layer, functools.partial):
        return layer.keywords
    values = getattr(layer, "__defaults__", None) or ()
    code = getattr(layer, "__code__", None)
    names = code.co_varnames[: code.co_argcount][-len(values) :] if code and values else ()
    return dict(zip(names, values, strict=False)) | (getattr(layer, "__kwdefaults__", None) or {})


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
    return bound, closure_of(function)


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
