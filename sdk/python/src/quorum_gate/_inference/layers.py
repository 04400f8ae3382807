"""The decorators, partials and closures around a function."""

from __future__ import annotations

import functools
import inspect
import types
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from .._origin import data_of

SDK = __name__.partition(".")[0]


def layers_of(function: Any) -> Iterator[Any]:
    """The methods, partials and decorators around a function, and then the function."""
    while function is not None:
        yield function
        if inspect.ismethod(function):
            function = function.__func__
        elif isinstance(function, functools.partial):
            function = function.func
        else:
            function = getattr(function, "__wrapped__", None)


def own_layers(function: Any) -> list[Any]:
    """Without a guard's wrapper, which has the function's name and module but the SDK's globals."""
    layers = layers_of(function)
    return [one for one in layers if getattr(one, "__globals__", {}).get("__package__") != SDK]


def bound_in(layers: list[Any]) -> dict[str, object]:
    bound: dict[str, object] = {}
    for layer in layers:
        if inspect.ismethod(layer):
            bound["self"] = layer.__self__
        elif isinstance(layer, functools.partial):
            bound |= {f"argument {n + 1}": value for n, value in enumerate(layer.args)}
        elif layer is layers[-1] and not inspect.isroutine(layer):
            bound["self"] = layer
    return bound


def closure_of(function: object) -> dict[str, object]:
    cells = {}
    if type(function) is types.FunctionType:
        for name, cell in zip(
            function.__code__.co_freevars, function.__closure__ or (), strict=True
        ):
            with suppress(ValueError):
                cells[name] = cell.cell_contents
    return cells


def presets_in(layers: list[Any]) -> list[tuple[str, object]]:
    """The arguments that a call need not pass, and that are not in its payload."""
    found = [item for item in bound_in(layers).items() if item[0] == "self"]
    for layer in layers:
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
