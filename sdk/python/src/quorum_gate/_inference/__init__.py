"""Infers a scope for a call that states none. This is all that the SDK infers about scopes.

Two things are compared: the *surroundings* of a guarded function, and the *settings* in them. With
`Gate(require_scope=True)` neither is, and a function that has surroundings must state its scope.

Invariant: stored calls have digests of what is inferred, and must be recognised after an upgrade.
The rules are final. A program that they do not fit sets `scope=`.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from .._origin import Origin, changed, data_of
from .._values.parameters import Parameters
from ..errors import Misconfigured
from . import uncompared
from .layers import bound_in, closure_of, own_layers, presets_in
from .objects import constant_of, everything_in, token_of
from .settings import CREDENTIAL, Settings, SettingsReader, with_settings
from .surroundings import Surroundings, conversation_in, is_plumbing, kind_fields, without_objects

__all__ = [
    "CREDENTIAL",
    "Inference",
    "Settings",
    "SettingsReader",
    "constant_of",
    "conversation_in",
    "everything_in",
    "infers_for_tool",
    "kind_fields",
    "refuse_hidden",
    "refuse_surroundings",
    "token_of",
    "with_settings",
    "without_objects",
]


class Inference:
    """For the calls of one guarded function."""

    def __init__(self, function: Callable[..., Any], parameters: Parameters) -> None:
        self._surroundings = Surroundings(function, parameters)
        self._reader = SettingsReader(function)
        self._keyed_fields = kind_fields(function) - {"owner"}
        self._fields = kind_fields(function, with_closure=False)

    def read(self, objects: Mapping[str, Any]) -> Origin:
        """The settings as they are now. `objects` are the arguments that may have some."""
        origin = with_settings(_NOWHERE, self._reader.read(objects))
        if not origin.uncompared:
            return origin
        # A credential that is a variable of its own is compared, as part of the surroundings.
        inner = {path: digest for path, digest in origin.uncompared.items() if "." in path}
        return changed(origin, uncompared=inner)

    def complete(
        self,
        origin: Origin,
        hidden: Mapping[str, Any],
        read: Origin,
        *,
        has_key: bool,
        is_repeated: bool,
    ) -> Origin:
        """The origin of a call. `hidden` are its arguments that are not in the payload."""
        if origin.is_tool_call:
            found = self._surroundings.of_tool_call(hidden)
            return changed(origin, presumed=origin.presumed + found)
        found, settings = self._surroundings.of_call(hidden, has_key), read.settings
        if found and is_repeated:
            settings = {**settings, "its other values": without_objects(found)}
        return changed(
            origin,
            presumed=origin.presumed + found,
            settings=settings,
            newer_settings=read.newer_settings,
            ignored_settings=read.ignored_settings,
            uncompared=read.uncompared,
            fields=self._keyed_fields if has_key else self._fields,
        )

    def find_moved(
        self, action: str | None, objects: Mapping[str, Any], read: Origin
    ) -> str | None:
        """A setting that has changed since it was read."""
        now = self.read(objects)
        for name, value in read.settings.items():
            # A lazy client has some settings at only one of the two times.
            if value is not None and now.settings.get(name) not in (None, value):
                return name
        if names := uncompared.differing(read.uncompared, now.uncompared):
            uncompared.warn(action, names)
        return None


_NOWHERE = Origin()


def infers_for_tool(
    name: str, functions: Sequence[Any], *, has_scope: bool, requires_scope: bool
) -> bool:
    """Whether an adapter infers the scope of a tool. Raises if the program has to state it."""
    if has_scope or not requires_scope:
        return not has_scope
    for function in functions or [None]:
        if function is None:
            raise _scope_needed(name, "is not made from a function")
        refuse_surroundings(name, function)
        parameters = Parameters(function, ())
        for parameter in inspect.signature(function).parameters:
            if parameters.is_injected(parameter, None):
                raise _scope_needed(name, f"gets {parameter} from its framework")
    return False


def refuse_surroundings(name: str | None, function: Any) -> None:
    """Raises unless all that the function works with is its arguments and globals."""
    layers = own_layers(function)
    if "self" in bound_in(layers) or {"self", "cls"} & set(_parameters_of(function)[:1]):
        raise _scope_needed(name, "is a method")
    for layer in layers:
        cells = closure_of(layer)
        for variable in layer.__code__.co_freevars if inspect.isfunction(layer) else ():
            if not any(cells.get(variable) is inner for inner in layers):
                raise _scope_needed(name, f"has {variable} in a closure")
    if bound := bound_in(layers):
        raise _scope_needed(name, f"has {min(bound)} preset")
    for variable, value in presets_in(layers):
        if value is not inspect.Parameter.empty and not data_of(value):
            raise _scope_needed(name, f"has an object as the default of {variable}")


def refuse_hidden(name: str | None, hidden: Mapping[str, Any]) -> None:
    """Raises for the arguments of a call that are not in its payload."""
    for parameter, value in hidden.items():
        if not is_plumbing(value):
            raise _scope_needed(name, f"may get {parameter} besides its payload")


def _parameters_of(function: Any) -> list[str]:
    return list(inspect.signature(function).parameters)


def _scope_needed(name: str | None, why: str) -> Misconfigured:
    return Misconfigured(
        f"{name} {why}, and the gate has require_scope=True. Say where it writes with scope=, such "
        'as the name of its tenant, or pass scope="" if that is always the same place'
    )
