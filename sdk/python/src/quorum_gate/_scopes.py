"""Asks for a scope wherever something besides the payload may decide where a call writes.

Invariant: nothing here makes a scope. It only refuses a call that states none.
"""

from __future__ import annotations

import functools
import inspect
import types
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from ._origin import data_of
from ._values.objects import SDK, constant_of
from ._values.parameters import Parameters, conversation_of
from .errors import Misconfigured

# New for each call, and without a say in where it writes.
_PLUMBING = {"CancellationToken", "BaseRunManager", "BaseCallbackManager"}


def scope_needed(name: str | None, why: str) -> Misconfigured:
    return Misconfigured(
        f"{name} {why}, so it may write for more than one tenant. Say where it writes with scope=, "
        'such as the name of its tenant, or pass scope="" if that is always the same place. A '
        "program with one tenant can use Gate(require_scope=False)"
    )


def refuse_surroundings(name: str | None, function: Any) -> None:
    """Raises unless all that the function works with is its arguments and globals."""
    # A guard's wrapper has the function's name and module, but the SDK's globals.
    layers = [
        layer
        for layer in _layers_of(function)
        if getattr(layer, "__globals__", {}).get("__package__") != SDK
    ]
    bound, first = _bound_in(layers), list(inspect.signature(function).parameters)[:1]
    if "self" in bound or first in (["self"], ["cls"]):
        raise scope_needed(name, "is a method")
    for layer in filter(inspect.isfunction, layers):
        cells = _closure_of(layer)
        for variable in layer.__code__.co_freevars:
            if not any(cells.get(variable) is inner for inner in layers):
                raise scope_needed(name, f"has {variable} in a closure")
    if bound:
        raise scope_needed(name, f"has {min(bound)} preset")
    for variable, value in _defaults_in(layers):
        # A default that is data is in the payload.
        if value is not inspect.Parameter.empty and not data_of(value):
            raise scope_needed(name, f"has an object as the default of {variable}")


def refuse_hidden(name: str | None, hidden: Mapping[str, Any]) -> None:
    """Raises for the arguments of a call that are not in its payload."""
    for parameter, value in hidden.items():
        if not _is_plumbing(value):
            raise scope_needed(name, f"may get {parameter} besides its payload")


def refuse_tool(name: str, function: Any) -> None:
    """`refuse_surroundings` for a framework's tool."""
    if function is None:
        raise scope_needed(name, "is not made from a function")
    refuse_surroundings(name, function)
    parameters = Parameters(function, ())
    for parameter in inspect.signature(function).parameters:
        if parameters.is_injected(parameter, None):
            raise scope_needed(name, f"gets {parameter} from its framework")


class Surroundings:
    """The data around a function. Release 0.3.0 named an unscoped step by it."""

    def __init__(self, function: Any, parameters: Parameters) -> None:
        layers = list(_layers_of(function))
        self._parameters = parameters
        self._bound = list(_bound_in(layers).values())
        self._enclosed = list(_closure_of(layers[-1]).values())

    def data(self, hidden: Mapping[str, Any]) -> list[Any]:
        """`hidden` are the arguments of a call that are not in its payload."""
        given = [self._data_of(n, value) for n, value in hidden.items() if not _is_plumbing(value)]
        found = [*map(constant_of, self._bound), *given, *map(constant_of, self._enclosed)]
        return [one for one in found if one is not None]

    def _data_of(self, name: str, value: object) -> Any:
        if not self._parameters.is_injected(name, value):
            return constant_of(value) if name in ("self", "cls") else data_of(value)
        return conversation_of(value) or ({"data": data} if (data := data_of(value)) else None)


def _layers_of(function: Any) -> Iterator[Any]:
    """The methods, partials and decorators around a function, and then the function."""
    while function is not None:
        yield function
        if inspect.ismethod(function):
            function = function.__func__
        elif isinstance(function, functools.partial):
            function = function.func
        else:
            function = getattr(function, "__wrapped__", None)


def _bound_in(layers: list[Any]) -> dict[str, object]:
    bound: dict[str, object] = {}
    for layer in layers:
        if inspect.ismethod(layer):
            bound["self"] = layer.__self__
        elif isinstance(layer, functools.partial):
            bound |= {f"argument {n + 1}": value for n, value in enumerate(layer.args)}
        elif layer is layers[-1] and not inspect.isroutine(layer):
            bound["self"] = layer
    return bound


def _closure_of(function: object) -> dict[str, object]:
    cells = {}
    if type(function) is types.FunctionType:
        for name, cell in zip(
            function.__code__.co_freevars, function.__closure__ or (), strict=True
        ):
            with suppress(ValueError):
                cells[name] = cell.cell_contents
    return cells


def _defaults_in(layers: list[Any]) -> Iterator[tuple[str, object]]:
    for layer in layers:
        if isinstance(layer, functools.partial):
            yield from layer.keywords.items()
        elif inspect.isfunction(layer):
            declared = inspect.signature(layer, follow_wrapped=False).parameters.values()
            yield from ((parameter.name, parameter.default) for parameter in declared)


def _is_plumbing(value: object) -> bool:
    return not _PLUMBING.isdisjoint([base.__name__ for base in type(value).__mro__])
