"""The settings of a tool that must be the same when a paused call is resumed.

Programs often build their tools again for each request, with a new token or request id. A resume
therefore cannot compare all settings. It compares those that are named as a place or a person.

`settings_of` reads objects too, but its results cannot change: stored calls have digests of them.
"""

from __future__ import annotations

import enum
import functools
import itertools
import re
import types
import uuid
from collections.abc import Callable, Collection, Iterable, Iterator
from pathlib import PurePath
from typing import Any

from .._origin import data_of
from .functions import variables_of
from .objects import DEPTH_MAX, VALUES_MAX, FirstSeen, attributes_of, maker_of

Setting = tuple[str, Any]
"""The path of a setting, such as `client.base_url`, and its value."""

_TARGET = re.compile(
    r"(^| )(account|bucket|cluster|customer|cwd|database|db|dir|directory|dsn|endpoint|env"
    r"|environment|folder|host|namespace|netloc|org|organi[sz]ation|path|project|project key|region"
    r"|repo|repository|root|schema|stage|table|target|tenant|uri|url|user|workdir|workspace)"
    r"( ?(id|name|slug))?$"
)
# Apart from `_TARGET`, whose settings are also in the digests of calls that never resume. Those
# digests have to stay equal, whereas the digest of a resumed call may gain settings.
_PERSON = re.compile(
    r"(^| )(account|actor|assignee|author|buyer|client|company|contact|customer|e ?mail|employee"
    r"|login|member|owner|patient|person|phone|principal|profile|recipient|seller|sender|student"
    r"|subscriber|team|tenant|uid|user)( ?(address|handle|id|name|number|slug|uuid))?$"
)
_TRANSIENT = re.compile(r"\b(cache|callback|last|log|req|request|scratch|temp|tmp)\b")
_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+")
# A key such as `A-1` or `cus_123` is the id of a record, but `s3` and `k8s` are names.
_RECORD_ID = re.compile(r"(?<![a-z])[0-9]")
_URL_CLASS = re.compile(r"(url|dsn)$", re.IGNORECASE)
_PASSWORD = re.compile(r"(://[^/:@\s]*):[^/@\s]*@")
_SCALAR = str | int | enum.Enum | PurePath | uuid.UUID
_FUNCTION = (types.FunctionType, types.MethodType, functools.partial)


def targets_in(variables: Collection[tuple[str, object]]) -> tuple[Setting, ...]:
    """The settings in a tool's variables, as they were when this process first saw each object."""
    found: list[Setting] = []
    direct: list[str] = []
    for name, value in variables:
        settings = _selected(name, _first_values(value), _TARGET.search)
        found += settings
        # Objects may gain settings as they are used, but a tool or a dict that lacks one has
        # another configuration.
        if issubclass(type(value), dict | _SCALAR):
            direct += [path for path, one in settings if one is not None and path.count(".") <= 1]
    return (("the names of its settings", sorted(direct)), *found) if variables else ()


def people_of(function: object) -> tuple[Setting, ...]:
    """The settings of a function that are named as a person, and that `targets_in` leaves out."""
    return tuple(_first_people(function)) if callable(function) else ()


def current_targets(name: str, context: object) -> tuple[Setting, ...]:
    """The settings that a run's context has now. Other tools may still fill in the unset ones."""
    if context is None:
        return ()
    values = list(_values(context, "", 0, False, itertools.count()))
    settings = _selected(name, values, _TARGET.search) + _selected(name, values, _is_person)
    return ((name, None), *(setting for setting in settings if setting[1] is not None))


def _is_person(words: str) -> bool:
    return bool(_PERSON.search(words)) and not _TARGET.search(words)


def _selected(
    name: str, values: Iterable[Setting], matches: Callable[[str], object]
) -> list[Setting]:
    found = []
    for path, value in values:
        words = " ".join(_WORD.findall(name + path)).lower()
        if matches(words) and not _TRANSIENT.search(words):
            found.append((name + path, value))
    return sorted(found, key=lambda setting: setting[0])


def _people_in(function: object) -> Iterator[Setting]:
    for name, value in variables_of(function):
        yield from _selected(name, _first_values(value), _is_person)


_first_values = FirstSeen(lambda value: list(_values(value, "", 0, False, itertools.count())))
_first_people = FirstSeen(lambda function: list(_people_in(function)))


def _values(
    value: Any, path: str, depth: int, is_in_library: bool, seen: Iterator[int]
) -> Iterator[Setting]:
    """Each value with its path. An object counts as None, which it may be until its first use."""
    scalar = _scalar(value, is_in_library)
    yield path, scalar
    if scalar is not None or depth >= DEPTH_MAX:
        return
    is_in_library = is_in_library or maker_of(type(value)) == "library"
    for name, member in _members(value):
        if next(seen) >= VALUES_MAX:
            break
        yield from _values(member, f"{path}.{name}", depth + 1, is_in_library, seen)


def _scalar(value: Any, is_in_library: bool) -> list[Any] | None:
    kind = type(value)
    if issubclass(kind, enum.Enum | int):
        # A library's numbers are process ids, descriptors and states, which a restart changes.
        return None if is_in_library else data_of(value)
    # The URL types of Pydantic, HTTPX and others show their parts only as text.
    is_url = _URL_CLASS.search(kind.__name__) and maker_of(kind) == "library"
    if is_url and any("__str__" in vars(base) for base in kind.__mro__[:-1]):
        found = data_of(str(value))
    elif issubclass(kind, _SCALAR) or hasattr(kind, "get_secret_value"):
        found = data_of(value)
    elif kind is tuple and all(issubclass(type(item), _SCALAR) for item in value):
        return [_scalar(item, is_in_library) for item in value]
    else:
        return None
    return [_PASSWORD.sub(r"\1@", found[0])] if found and isinstance(found[0], str) else found


def _members(value: Any) -> Iterable[tuple[str, object]]:
    kind = type(value)
    if issubclass(kind, dict | types.MappingProxyType):
        items = list(itertools.islice(value.items(), VALUES_MAX))
        return [item for item in items if type(item[0]) is str and not _RECORD_ID.search(item[0])]
    if issubclass(kind, tuple):
        return zip(getattr(kind, "_fields", ()), value, strict=False)
    if issubclass(kind, _FUNCTION):
        return variables_of(value)
    if issubclass(kind, type):
        return [("name", value.__qualname__), *_class_settings(value).items()]
    return (_class_settings(kind) | attributes_of(value)).items()


def _class_settings(kind: type) -> dict[str, object]:
    return {
        name: value
        for base in reversed(kind.__mro__)
        if maker_of(base) == "program"
        for name, value in list(vars(base).items())
        if issubclass(type(value), _SCALAR) and not name.startswith("__")
    }
