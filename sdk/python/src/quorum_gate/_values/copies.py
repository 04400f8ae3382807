"""Copies of a function's arguments, which its caller cannot change while it runs.

Afterwards the function's own changes are applied to the caller's objects. An object that is more
than its data, such as the row of an ORM, is not copied.
"""

from __future__ import annotations

import copy
import dataclasses
import itertools
from collections import Counter, OrderedDict, UserDict, defaultdict, deque
from collections.abc import Mapping
from typing import Any

from .._json import SCALARS, is_model
from . import arrays

_DICTS = (dict, defaultdict, OrderedDict, Counter, UserDict)
_MODEL_STATE: tuple[str, ...] = ("__pydantic_extra__", "__pydantic_fields_set__")
_ABSENT = object()


class Copies:
    def __init__(self) -> None:
        self.shared: list[Any] = []
        """The objects that were not copied."""
        self._copies: dict[int, Any] = {}
        self._originals: dict[int, Any] = {}
        self._before: list[tuple[Any, Any]] = []

    def make(self, value: Any) -> Any:
        """The copy of a value. Objects that are shared between arguments stay so."""
        kind = type(value)
        if kind in SCALARS or kind is float or id(value) in self._copies:
            return self.find(value)
        if _is_tuple(value):
            made = _map_tuple(value, self.make)
        elif _is_array(value) or _state(value) is not None:
            made = value.copy(order="K") if kind.__name__ == "ndarray" else _shallow(value)
        else:
            self.shared.append(value)
            return value
        self._copies[id(value)], self._originals[id(made)] = made, value
        if _is_array(made):
            self._before.append((made, made.copy()))
        elif not _is_tuple(made):
            # A model's private attributes are no part of the payload, and so stay shared.
            for name in (*_MODEL_STATE, "__pydantic_private__") if is_model(kind) else ():
                _assign(made, name, getattr(value, name))
            _replace_members(made, self.make)
            self._before.append((made, _state(made)))
        return made

    def adopt(self, made: Any, originals: Mapping[int, Any]) -> None:
        """Takes over a copy that was made earlier. `originals` has its objects' by their ids."""
        if id(made) in self._originals or id(made) not in originals:
            return
        original = self._originals[id(made)] = originals[id(made)]
        state = _state(made)
        if state is not None or _is_array(made):
            self._before.append((made, made.copy() if state is None else state))
        if is_model(type(made)) and state is not None:
            # Pydantic copies this set without telling `deepcopy`.
            self.adopt(
                made.model_fields_set, {id(made.model_fields_set): original.model_fields_set}
            )
        members = state.values() if isinstance(state, dict) else state
        for member in made if _is_tuple(made) else members or ():
            self.adopt(member, originals)

    def has_conflict(self) -> bool:
        """Whether the function and the caller have changed the same value."""
        return any(itertools.starmap(self._conflicts, self._before))

    def has_late_conflict(self) -> bool:
        """The same for the copies of `make`, which were equal to the caller's objects at first."""
        pairs = (
            pair for pair in self._before if self.find(self._originals[id(pair[0])]) is pair[0]
        )
        return any(itertools.starmap(self._conflicts, pairs))

    def find(self, value: Any) -> Any:
        """The copy of a value if it has one, or else the value."""
        return self._copies.get(id(value), value)

    def give_back(self, result: Any) -> Any:
        """Applies the function's changes, and returns its result with the caller's own objects."""
        # Objects that the caller has changed would make the result show what was not written.
        are_intact = all(self._is_intact(made, before) for made, before in self._before)
        for made, before in self._before:
            original = self._originals[id(made)]
            if _is_array(made):
                _apply_array(original, before, made)
            else:
                self._apply(original, before, _state(made))
        return self._restored(result) if self._originals and are_intact else result

    def _is_intact(self, made: Any, before: Any) -> bool:
        now = _state(self._originals[id(made)])
        if isinstance(now, dict):
            now, before = [*now, *now.values()], [*before, *before.values()]
        if isinstance(now, list):
            return self._are_kept(before, now)
        return now is None or bool(now == before)

    def _conflicts(self, made: Any, before: Any) -> bool:
        original = self._originals[id(made)]
        if _is_array(made):
            return _array_differs(made, before) and _array_differs(original, before)
        after, now = _state(made), _state(original)
        if isinstance(after, list):
            is_appended = list(map(id, after[: len(before)])) == list(map(id, before))
            return not is_appended and not self._are_kept(before, now[: len(before)])
        for name in before.keys() | after.keys() if isinstance(after, dict) else ():
            old, ours, theirs = (state.get(name, _ABSENT) for state in (before, after, now))
            # Equal numbers may come from two subtractions, of which one would be lost.
            agree = type(ours) not in (int, float) and _is_same_value(ours, theirs)
            if ours is not old and not agree and not self._are_kept([old], [theirs]):
                return True
        return False

    def _are_kept(self, before: list[Any], now: list[Any]) -> bool:
        """Whether the caller still has the objects of which these were the copies."""
        originals = (self._originals.get(id(item), item) for item in before)
        return len(before) == len(now) and all(map(_is_same_value, originals, now))

    def _apply(self, original: Any, before: Any, after: Any) -> None:
        """What the caller has changed meanwhile stays."""
        if isinstance(after, set):
            original -= before - after
            original |= after - before
        elif isinstance(after, dict):
            is_dict = type(original) in _DICTS
            for name in before.keys() - after.keys():
                (original if is_dict else vars(original)).pop(name, None)
            for name, item in after.items():
                if item is not before.get(name, _ABSENT):
                    _assign(original, name, self._restored(item))
            if is_dict and list(after) != list(before) and list(after) != list(original):
                for name in filter(original.__contains__, after):
                    original[name] = original.pop(name)
        elif list(map(id, after[: len(before)])) == list(map(id, before)):
            if added := after[len(before) :]:
                original.extend(map(self._restored, added))
        else:
            added = list(original)[len(before) :]
            original.clear()
            original.extend([*map(self._restored, after), *added])

    def _restored(self, value: Any) -> Any:
        if id(value) in self._originals or type(value) in SCALARS:
            return self._originals.get(id(value), value)
        if _is_tuple(value):
            return _map_tuple(value, self._restored)
        self._originals[id(value)] = value
        _replace_members(value, self._restored)
        return value


def _state(value: Any) -> Any:
    """The members of an object that can be copied, or else None."""
    kind = type(value)
    if kind in _DICTS:
        return dict(value)
    if kind in (list, deque, bytearray, set):
        return set(value) if kind is set else list(value)
    if is_model(kind):
        fields, names = kind.model_fields.keys(), _MODEL_STATE
    elif dataclasses.is_dataclass(kind) and value.__dataclass_params__.eq:
        fields = names = tuple(field.name for field in dataclasses.fields(kind))
    else:
        return None
    # An ORM watches the fields of its rows through descriptors on their class.
    watchers = (type(getattr(kind, name, None)) for name in fields)
    if any(hasattr(one, "__set__") and one.__module__ != "builtins" for one in watchers):
        return None
    return {name: getattr(value, name, None) for name in names} | getattr(value, "__dict__", {})


def _is_same_value(one: Any, other: Any) -> bool:
    is_scalar = type(one) in SCALARS or type(one) is float
    return one is other or (is_scalar and type(one) is type(other) and one == other)


def _replace_members(value: Any, replace: Any) -> None:
    state = _state(value)
    if isinstance(state, dict | list):
        for name, item in state.items() if isinstance(state, dict) else enumerate(state):
            if (new := replace(item)) is not item:
                _assign(value, name, new)


def _assign(target: Any, name: Any, item: Any) -> None:
    if type(target) in (*_DICTS, list, deque):
        target[name] = item
    else:
        # The class's own assignment may be frozen, or would validate the value again.
        object.__setattr__(target, name, item)


def _shallow(value: Any) -> Any:
    return value.copy() if _is_array(value) else copy.copy(value)


def _is_tuple(value: object) -> bool:
    return type(value) is tuple or (isinstance(value, tuple) and hasattr(value, "_make"))


def _map_tuple(value: Any, replace: Any) -> Any:
    items = list(map(replace, value))
    is_same = list(map(id, items)) == list(map(id, value))
    return value if is_same else getattr(value, "_make", tuple)(items)


def _is_array(value: object) -> bool:
    return type(value).__name__ in ("ndarray", "DataFrame", "Series") and arrays.is_container(value)


def _array_differs(one: Any, other: Any) -> bool:
    return not one.equals(other) if hasattr(one, "equals") else one.tobytes() != other.tobytes()


def _apply_array(original: Any, before: Any, after: Any) -> None:
    if not _array_differs(after, before):
        return
    if hasattr(after, "equals"):
        # pandas has no other public way to replace all rows and columns in place.
        original.__init__(after)
        original.attrs = after.attrs
    else:
        original[...] = after
