"""What a guarded function gets besides its payload, as the origin of a call."""

from __future__ import annotations

import functools
import weakref
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from .._origin import constant_of, data_of, token_of
from ..errors import Misconfigured
from .functions import closure_of, defaults_of, layers_of, surroundings_of, variables_of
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

_Reader = Callable[[Any], tuple[Any, ...]]


class Hidden:
    """Data is compared by value, and any other object by identity."""

    def __init__(self, function: Callable[..., Any], parameters: Parameters) -> None:
        self._parameters = parameters
        self._bound, cells = surroundings_of(function)
        # As they are now: a function may count its own calls in a variable around it.
        self._enclosed = [_fixed(value) for value in cells.values()]
        self._presets = tuple(map(settings_of, _presets(function)))
        self._place = objects_around(function)
        self.target = target_of(function)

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
    bound, cells = surroundings_of(function)
    values = [*bound.values(), *cells.values()]
    attributes = getattr(bound.get("self"), "__dict__", {})
    values += [value for value in attributes.values() if isinstance(value, str)]
    return tuple(filter(None, (constant_of(v) for v in values if not isinstance(v, type | None))))


@_as_first_seen
def objects_around(function: Any) -> tuple[Any, ...]:
    """The settings in all that a function was built with."""
    bound, cells = surroundings_of(function)
    return tuple(map(settings_of, [*bound.values(), *cells.values(), *_presets(function)]))


@_as_first_seen
def target_of(function: Any) -> tuple[Any, ...]:
    """The settings of a function that are named as a place or a person, such as `project`."""
    return targets_in(variables_of(function))


def _presets(function: Any) -> list[object]:
    """The objects among its defaults, and the constants of the decorators around it."""
    layers = list(layers_of(function))
    constants = [v for layer in layers[:-1] for v in closure_of(layer).values() if constant_of(v)]
    defaults = [value for layer in layers for value in defaults_of(layer).values()]
    # A default that is data is in the payload.
    return [*constants, *(v for v in defaults if not data_of(v) and settings_of(v))]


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
