"""What tells calls with equal payloads apart, and how the gate learns of it.

The gate joins equal requests, so whatever else decides where a write goes must be in the request.
It may be secret, and reviewers read metadata, so it has only digests keyed with the API key.
"""

from __future__ import annotations

import dataclasses
import functools
import hmac
import inspect
import re
from collections import deque
from collections.abc import Callable, Mapping, Set
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

from ._json import canonical, encode, is_model, is_opaque
from .errors import Misconfigured, Unencodable

T = TypeVar("T")

MEMBER = "quorum_gate"
"""The member of an intent's metadata that has the digests."""


@dataclass(frozen=True)
class Origin:
    """Where a call comes from, as JSON values. Calls join only if all of it is equal."""

    known: tuple[Any, ...] = ()
    """What is certain to make it another call, such as a conversation."""
    presumed: tuple[Any, ...] = ()
    """What may also differ in a retry, such as a connection. It does not get past a doubt."""
    is_tool_call: bool = False
    """An adapter made the key, and a model's repeat has another."""
    owner: tuple[Any, ...] = ()
    """Whose run it is, if the adapter's key may also be that of another run's call."""
    run: tuple[Any, ...] = ()
    """What else tells such runs apart."""
    secrets: tuple[Any, ...] = ()
    """What the arguments contain, but their JSON masks or leaves out."""
    has_unique_key: bool = True
    """False if the adapter's key may also be that of another owner's call."""
    may_have_older_key: bool = False
    """The call is resumed, and an earlier version of the adapter gave it another key."""
    is_told: bool = False
    """The adapter tells the model that the call is held, and the model repeats it."""
    generated: tuple[tuple[str | int, ...], ...] = ()
    """The places in the payload that get a new default whenever the call is made."""
    intent_id: str | None = None
    """The intent that the call resumes, so that it submits nothing."""
    step: str | None = None
    """Names a call without a key across the resumes of a graph. See `_calls.steps`."""
    function: str | None = None
    """The action without its module, if the program did not name it. See `_calls.renamed`."""
    is_key_in_payload: bool = False
    """Whether the payload decides the key, so that an equal payload means an equal key."""
    stated_scope: str | None = None
    """The `scope=` of its guard or else of its adapter, which may be empty."""
    unscoped_known: tuple[Any, ...] | None = None
    """`known` without the adapter's scope, if it has one. See `_calls.unscoped`."""
    unscoped_key: str | None = None
    """The adapter's key without its scope, if that is part of the key."""
    unscoped_step: str | None = None
    """`step` for the same call without a scope."""
    surroundings: Callable[[], list[Any]] = dataclasses.field(default=list, compare=False)
    """Reads the data around the function, which `unscoped_step` has in place of a scope."""
    is_for_gate: bool = False
    """The call has no function, so that only a destination can make its write."""


def changed(frozen: T, /, **members: Any) -> T:
    """`dataclasses.replace` without its checks, which every call would pay for several times."""
    copy = object.__new__(type(frozen))
    copy.__dict__.update(frozen.__dict__, **members)
    return copy


def seal(api_key: str, *parts: object) -> str:
    digest = _keyed_hmac(api_key).copy()
    digest.update(canonical(parts).encode())
    return digest.hexdigest()[:32]


def digests_in(metadata: object) -> dict[str, str]:
    """The value of `MEMBER` in an intent's metadata."""
    digests = metadata.get(MEMBER) if isinstance(metadata, dict) else None
    return digests if isinstance(digests, dict) else {}


def main_digest(digests: Mapping[str, str], name: str) -> str | None:
    """A digest without what follows it: a mark after a dash, or what older SDKs added."""
    return re.split("[-.]", str(digests.get(name, "")))[0] or None


def name_of(function: Callable[..., Any]) -> tuple[str, str]:
    """The qualified name with its module and without, whether the module is imported or run."""
    function = inspect.unwrap(function)
    while hasattr(function, "func") and not hasattr(function, "__qualname__"):
        function = inspect.unwrap(function.func)
    name: str = getattr(function, "__qualname__", type(function).__qualname__)
    if name.endswith("<lambda>"):
        raise Misconfigured("a lambda has no name to show to reviewers: pass action=")
    body = function if inspect.isroutine(function) else type(function).__call__
    file = getattr(body, "__globals__", {}).get("__file__")
    if not isinstance(file, str):
        return name, name
    path = Path(file).absolute()
    parts = [] if path.stem == "__init__" else [path.stem]
    for folder in path.parents:
        if not (folder / "__init__.py").exists():
            break
        parts.insert(0, folder.name)
    name = name.replace(".<locals>", "")
    return ".".join([*parts, name]), name


def data_of(value: object) -> list[Any] | None:
    """The value in a list if it is data, and so can be compared across processes."""
    try:
        # `encode` first, since it bounds depth and size. Arrays are working memory, not a place.
        if not isinstance(value, type) and not hasattr(value, "get_secret_value"):
            if is_opaque(type(value)):
                return None
            encode(value, with_arrays=False)
        return [encode(_unmasked(value), with_arrays=False)]
    except (Unencodable, RecursionError):
        return None


@functools.lru_cache(maxsize=16)
def _keyed_hmac(api_key: str) -> hmac.HMAC:
    # Setting one up costs several times as much as copying it.
    return hmac.new(f"origin {api_key}".encode(), digestmod="sha256")


def _unmasked(value: Any) -> Any:
    """With the secrets and private attributes that Pydantic's JSON hides."""
    if isinstance(value, type):
        return value.__qualname__
    if hasattr(value, "get_secret_value"):
        return value.get_secret_value()
    if is_model(type(value)):
        value = dict(value) | (value.__pydantic_private__ or {})
    elif dataclasses.is_dataclass(value):
        value = {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, Mapping):
        return {key: _unmasked(item) for key, item in value.items()}
    if isinstance(value, list | tuple | deque):
        return [_unmasked(item) for item in value]
    if isinstance(value, Set):
        return sorted((encode(_unmasked(item)) for item in value), key=canonical)
    return value
