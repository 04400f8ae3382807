"""The fields of models that a caller did not set, and the values that were generated for them."""

from __future__ import annotations

import copy
import dataclasses
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any

from .._json import encode, is_model, same

Path = tuple[str | int, ...]
"""A place in a payload."""
Convert = Callable[[Any, Any], Any]
"""Makes an object from its JSON and an example of its type."""


def keep_unset(made: Any, original: Any, is_revised: bool) -> None:
    """Marks the fields of `made` as unset that `original` did not set and no reviewer changed.

    A payload shows every field, so a model that is made from one has all of them set.
    """
    if made is original:
        return
    ours, theirs = _members(made), _members(original)
    if isinstance(made, list | tuple) and isinstance(original, list | tuple):
        own = set(map(id, original))
        for index, item in enumerate(made):
            if original and id(item) not in own and _members(item):
                is_in_place = len(made) == len(original) and not is_revised
                before = original[index] if is_in_place else _closest(item, original, index)
                keep_unset(item, before, is_revised)
        return
    for name in ours.keys() & theirs.keys():
        keep_unset(ours[name], theirs[name], is_revised)
    if is_model(type(made)) and type(made) is type(original):
        for name in made.model_fields_set - original.model_fields_set:
            if name in theirs and (not is_revised or _are_equal(ours[name], theirs[name])):
                made.model_fields_set.discard(name)


def generated_paths(value: Any, sent: Any = None, path: Path = ()) -> Iterator[Path]:
    """The places that a `default_factory` filled, such as a new id or the time.

    A dataclass does not record which fields were set. `sent`, the JSON that it was made from, does.
    """
    generated, sent_members = _generated_names(value, sent), _members(sent)
    for name, member in _members(value).items():
        if name in generated:
            if may_vary(member):
                yield (*path, name)
        elif not isinstance(member, str | int | float | None):
            yield from generated_paths(member, sent_members.get(name), (*path, name))


def may_vary(default: object) -> bool:
    """None and an empty list or dict are the same every time."""
    return default is not None and not (isinstance(default, Collection) and len(default) == 0)


def with_values_of(earlier: Any, payload: Any, paths: Collection[Path]) -> Any:
    """A copy of the payload that has the values of the earlier one in these places."""
    merged = copy.deepcopy(payload)
    for *steps, last in paths:
        source, target = earlier, merged
        try:
            for step in steps:
                source, target = source[step], target[step]
            target[last] = source[last]
        except (LookupError, TypeError):
            continue
    return merged


def with_fields_of(approved: Any, value: Any, paths: Collection[Path], convert: Convert) -> Any:
    """The object itself, with the approved values in these places. Frozen parts are copied."""
    if () in paths:
        return convert(approved, value)
    members = _members(value)
    changed = {}
    for name in {path[0] for path in paths}:
        rest = [path[1:] for path in paths if path[0] == name]
        member = with_fields_of(approved[name], members[name], rest, convert)
        if member is not members[name]:
            changed[name] = member
    if not changed:
        return value
    if isinstance(value, tuple):
        items = [changed.get(index, item) for index, item in enumerate(value)]
        return getattr(type(value), "_make", type(value))(items)
    if _is_frozen(value):
        value = copy.copy(value)
    for name, member in changed.items():
        if is_model(type(value)) or _is_dataclass(value):
            # Pydantic's own assignment would mark the field as set.
            object.__setattr__(value, str(name), member)
        else:
            value[name] = member
    return value


def without(payload: Any, paths: Collection[Path], path: Path = ()) -> Any:
    """A copy of the payload that has null in these places."""
    if path in paths:
        return None
    if isinstance(payload, dict):
        return {name: without(item, paths, (*path, name)) for name, item in payload.items()}
    if isinstance(payload, list):
        return [without(item, paths, (*path, index)) for index, item in enumerate(payload)]
    return payload


def _generated_names(value: Any, sent: Any) -> set[str]:
    if is_model(type(value)):
        fields = type(value).model_fields.items()
        names = {name for name, field in fields if field.default_factory}
        return names - set(value.model_fields_set)
    if _is_dataclass(value) and isinstance(sent, Mapping):
        missing = dataclasses.MISSING
        names = {f.name for f in dataclasses.fields(value) if f.default_factory is not missing}
        return names - sent.keys()
    return set()


def _members(value: Any) -> Mapping[Any, Any]:
    if isinstance(value, Mapping):
        return value
    if isinstance(value, list | tuple):
        return dict(enumerate(value))
    if is_model(type(value)):
        return dict(vars(value))
    if _is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    return {}


def _is_frozen(value: Any) -> bool:
    if is_model(type(value)):
        return bool(value.model_config.get("frozen"))
    return _is_dataclass(value) and value.__dataclass_params__.frozen


def _is_dataclass(value: object) -> bool:
    return dataclasses.is_dataclass(value) and not isinstance(value, type)


def _closest(item: Any, originals: Sequence[Any], index: int) -> Any:
    """The original that a revised item came from. Items move when a reviewer removes some."""
    ours, closest, most = _members(item), None, 0
    # Nearest first, so that an item that has hardly moved is found at once, and wins a tie.
    for position in (*range(index, len(originals)), *reversed(range(min(index, len(originals))))):
        theirs = _members(originals[position])
        equal = sum(name in theirs and _are_equal(ours[name], theirs[name]) for name in ours)
        if closest is None or equal > most:
            closest, most = originals[position], equal
        if most == len(ours):
            break
    return closest


def _are_equal(one: Any, other: Any) -> bool:
    try:
        return bool(one == other)
    except ValueError:
        # Arrays compare item by item.
        return same(encode(one), encode(other))
