"""The values that a function was built with, read through its decorators and partials."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any


def variables_of(function: Any) -> list[tuple[str, object]]:
    """The bound arguments, defaults and closure variables of all layers, with their names."""
    layers = list(layers_of(function))
    found: list[tuple[str, object]] = []
    for layer in layers:
        found += [*defaults_of(layer).items(), *closure_of(layer).items()]
        if isinstance(layer, functools.partial):
            # Some built-in functions have no signature.
            with suppress(ValueError):
                found += zip(inspect.signature(layer.func).parameters, layer.args, strict=False)
    found = [(name, value) for name, value in found if not any(value is one for one in layers)]
    bound = surroundings_of(function)[0]
    return [("self", bound["self"]), *found] if "self" in bound else found


def layers_of(function: Any) -> Iterator[Any]:
    """The partials and decorators around a function, outermost first, and then the function."""
    while function is not None:
        function = getattr(function, "__func__", function)
        yield function
        is_partial = isinstance(function, functools.partial)
        function = function.func if is_partial else getattr(function, "__wrapped__", None)


def defaults_of(layer: Any) -> dict[str, object]:
    if isinstance(layer, functools.partial):
        return layer.keywords
    values = getattr(layer, "__defaults__", None) or ()
    code = getattr(layer, "__code__", None)
    names = code.co_varnames[: code.co_argcount][-len(values) :] if code and values else ()
    return dict(zip(names, values, strict=False)) | (getattr(layer, "__kwdefaults__", None) or {})


def surroundings_of(function: Callable[..., Any]) -> tuple[dict[str, object], dict[str, object]]:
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


def closure_of(function: object) -> dict[str, object]:
    """The variables of a function's closure that have a value, by name."""
    cells = {}
    names = getattr(getattr(function, "__code__", None), "co_freevars", ())
    for name, cell in zip(names, getattr(function, "__closure__", None) or (), strict=False):
        with suppress(ValueError):
            cells[name] = cell.cell_contents
    return cells
