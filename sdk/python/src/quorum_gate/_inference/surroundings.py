"""What a guarded function gets besides its payload: data by value, and objects by identity."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from .._origin import data_of
from .._values.parameters import Parameters
from ..errors import Misconfigured
from .layers import bound_in, closure_of, layers_of, own_layers, presets_in
from .objects import Token, constant_of, label_of, token_of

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


class Surroundings:
    """Stored calls have digests of its results, so their form must not change."""

    def __init__(self, function: Callable[..., Any], parameters: Parameters) -> None:
        self._parameters = parameters
        layers = list(layers_of(function))
        self._bound = bound_in(layers)
        # As they are now: a function may count its own calls in a variable around it.
        self._enclosed = [_fixed(value) for value in closure_of(layers[-1]).values()]

    def of_call(self, named: Mapping[str, Any], has_key: bool) -> tuple[Any, ...]:
        """For the arguments that are not in the payload."""
        found: list[tuple[str, object]] = [(n, _fixed(v)) for n, v in self._bound.items()]
        for name, value in named.items():
            if is_plumbing(value):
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


def conversation_in(parameters: Parameters, named: Mapping[str, Any]) -> str | None:
    """The conversation that a framework's context among the arguments names."""
    contexts = (one for name, one in named.items() if parameters.is_injected(name, one))
    return next(filter(None, map(_conversation_name, contexts)), None)


def kind_fields(*functions: Any, with_closure: bool = True) -> frozenset[str]:
    """The members that release 7f6b8c5 put into the metadata for these functions.

    Their names are part of an intent's kind, so standing approvals stop matching without them.
    """
    around: list[object] = []
    has_presets = False
    for layers in filter(None, (list(layers_of(function)) for function in functions)):
        if with_closure:
            bound = bound_in(layers)
            attributes = getattr(bound.get("self"), "__dict__", {}).values()
            around += [*bound.values(), *closure_of(layers[-1]).values()]
            around += [value for value in list(attributes) if type(value) is str]
        constants = (constant_of(v) for layer in layers[:-1] for v in closure_of(layer).values())
        presets = (v for name, v in presets_in(own_layers(layers[0])) if name != "self")
        objects = (
            v is not inspect.Parameter.empty and label_of(v) and not data_of(v) for v in presets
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


def is_plumbing(value: object) -> bool:
    return not _PLUMBING.isdisjoint([base.__name__ for base in type(value).__mro__])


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
