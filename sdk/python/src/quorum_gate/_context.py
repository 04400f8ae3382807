"""Context: what a caller claims about a call, for rules and reviewers.

Invariant: context is sent with a call, but is in none of its keys and digests.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from ._json import encode
from .errors import Misconfigured

Context = Mapping[str, Any]
ContextSource = Context | Callable[..., Context | None]
"""The context itself, or a function that makes it from a call's arguments."""

_surrounding: ContextVar[Context | None] = ContextVar("quorum_gate_context", default=None)


@contextmanager
def call_context(context: Context | None = None, /, **members: Any) -> Iterator[None]:
    """Adds context to the guarded calls and tool calls inside the block.

        with call_context(reason="The parcel never arrived", ticket=4711):
            refund("A-1", 30)

    Blocks nest, and asyncio tasks inherit them. Where names collide, the inner block wins, and the
    `context=` of an adapter or a guard wins over every block.
    """
    token = _surrounding.set(merge(_surrounding.get(), context, members))
    try:
        yield
    finally:
        _surrounding.reset(token)


def with_surrounding(context: Context | None) -> dict[str, Any] | None:
    """What is sent for a call with this context. Call it in the caller's thread or task."""
    return merge(_surrounding.get(), context)


def merge(*layers: Context | None) -> dict[str, Any] | None:
    """A JSON copy in which later layers win, or None if it would be empty."""
    merged: dict[str, Any] = {}
    for layer in layers:
        if layer is not None:
            check_context(layer)
            merged |= encode(layer, "context")
    return merged or None


def check_context(context: object) -> None:
    if not isinstance(context, Mapping | None):
        raise Misconfigured('context must be a mapping, such as {"reason": "The customer asked"}')


def names_in(source: object) -> list[str]:
    """The parameters that are context, if the source is a list of their names."""
    return list(source) if isinstance(source, list | tuple | set | frozenset) else []


def check_source(source: object) -> None:
    names = names_in(source)
    if not callable(source) and not (names and all(isinstance(name, str) for name in names)):
        check_context(source)


def read_context(source: ContextSource | None, /, *args: Any, **kwargs: Any) -> Context | None:
    """The context of a call with these arguments."""
    if not callable(source):
        return source
    try:
        return source(*args, **kwargs)
    except Exception as error:
        raise Misconfigured(
            f"context= raised {type(error).__name__}, so the call was not made. It must accept "
            "all arguments of the call, as `lambda order_id, **rest: {...}` does"
        ) from error
