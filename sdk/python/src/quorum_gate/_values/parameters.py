"""A function's arguments as a payload by parameter name, and an approved payload as arguments."""

from __future__ import annotations

import copy
import functools
import inspect
import types
import typing
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from inspect import Parameter
from typing import Any

from .._json import SCALARS, encode, same
from ..errors import Misconfigured, Unencodable
from .fields import Path, keep_unset
from .objects import token_of
from .restore import MISSING, Mismatch, restore, with_first_values
from .secrets import masked_in

# What frameworks hand to tools besides the model's arguments, by top-level package and class.
_CONTEXTS = {
    "agent_framework": {"FunctionInvocationContext"},
    "agents": {"RunContextWrapper"},
    "autogen_core": {"CancellationToken"},
    "fastmcp": {"Context"},
    "langchain": {"ToolRuntime"},
    "langchain_core": {
        "RunnableConfig",
        "InjectedToolArg",
        "BaseRunManager",
        "BaseCallbackManager",
    },
    "langgraph": {"ToolRuntime", "Runtime", "BaseStore"},
    "mcp": {"Context"},
    "pydantic_ai": {"RunContext"},
}
# The conversation or session in the contexts of Pydantic AI, LangGraph, OpenAI Agents and MCP.
_CONVERSATIONS: tuple[Callable[[Any], Any], ...] = (
    lambda context: context.conversation_id,
    lambda context: context.execution_info.thread_id,
    lambda context: context["configurable"]["thread_id"],
    lambda context: token_of(context.usage),
    lambda context: token_of(context.session),
)


@dataclass(frozen=True)
class Snapshot:
    """The arguments of one call as they were when it was made."""

    context: dict[str, Any]
    """What stays out of the payload; not copied."""
    values: dict[str, Any]
    """The rest, as the caller's own objects."""
    copies: dict[str, Any]
    """They stand in for objects that the caller changes while the call is held."""
    payload: dict[str, Any]
    is_flat: bool = False
    """Whether all values are scalars, which neither change nor contain anything."""
    secrets: dict[str, tuple[Any, ...]] = field(default_factory=dict, repr=False)
    """What each argument contained that its JSON masks or leaves out, if anything."""
    originals: dict[int, Any] = field(default_factory=dict, repr=False)
    """The caller's own objects, by the ids of the objects in `copies`."""

    def original(self, name: str) -> Any:
        """The caller's own object if it is still what was submitted, else its copy."""
        if name not in self.values:
            return MISSING
        with suppress(Unencodable):
            if same(encode(self.values[name]), self.payload[name]) and self.keeps_secrets(name):
                return self.values[name]
        return self.copies[name]

    def keeps_secrets(self, name: str) -> bool:
        return masked_in({name: self.values[name]}) == self.secrets.get(name, ())

    def changed_names(self) -> list[str]:
        """The arguments that are no longer what was submitted."""
        return [name for name, value in self.values.items() if self.original(name) is not value]

    def is_unchanged(self, approved: Any) -> bool:
        """Whether the caller's own objects are exactly what was approved."""
        if self.is_flat:
            return same(self.payload, approved)
        return same(self.payload, approved) and not self.changed_names()


class Parameters:
    def __init__(self, function: Callable[..., Any], exclude: Collection[str]) -> None:
        self._function = function
        self._signature = inspect.signature(function)
        self._parameters = self._signature.parameters
        variadic = (p.name for p in self._parameters.values() if p.kind is Parameter.VAR_KEYWORD)
        self._keywords = next(variadic, None)
        kinds = {parameter.kind for parameter in self._parameters.values()}
        is_positional = kinds <= {Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD}
        self._positional = tuple(self._parameters) if is_positional else None
        self._excluded = {exclude} if isinstance(exclude, str) else set(exclude)
        if self._keywords is None and (unknown := self._excluded - self._parameters.keys()):
            raise Misconfigured(f"exclude names {min(unknown)!r}, which is no parameter")
        self._excluded |= {"self", "cls"}.intersection(list(self._parameters)[:1])

    def bind(
        self, args: tuple[Any, ...], kwargs: Mapping[str, Any]
    ) -> tuple[dict[str, Any], Collection[str]]:
        """All arguments with their defaults, and the names of those that were passed.

        Those of `**kwargs` are under their own names.
        """
        if not kwargs and self._positional is not None and len(args) == len(self._positional):
            return dict(zip(self._positional, args, strict=True)), self._positional
        bound = self._signature.bind(*args, **kwargs)
        passed = set(bound.arguments)
        bound.apply_defaults()
        named = dict(bound.arguments)
        extra = named.pop(self._keywords) if self._keywords else {}
        if twice := named.keys() & extra.keys():
            raise Unencodable(f"two arguments are named {min(twice)!r}")
        return named | extra, passed

    def snapshot(self, named: Mapping[str, Any], passed: Collection[str]) -> Snapshot:
        context, values, payload = {}, {}, {}
        for name, value in named.items():
            if self._is_context(name, value):
                context[name] = value
            elif name in passed or not self._is_declared(name) or self._shows_default(name):
                payload[name] = encode(value, name)
                values[name] = value
        if SCALARS.issuperset(map(type, values.values())):
            return Snapshot(context, values, values, payload, is_flat=True)
        copies, originals = _copies_of(values)
        secrets = {n: found for n, value in values.items() if (found := masked_in({n: value}))}
        return Snapshot(context, values, copies, payload, secrets=secrets, originals=originals)

    def arguments(
        self,
        snapshot: Snapshot,
        approved: Any,
        submitted: Mapping[str, Any] | None,
        generated: Collection[Path],
    ) -> tuple[tuple[Any, ...], dict[str, Any]]:
        """What to call the function with, so that it writes what was approved.

        `submitted` is the payload before a reviewer revised it, if one did.
        """
        if not isinstance(approved, dict):
            raise Mismatch("the payload is no object")
        values = {
            name: value if snapshot.keeps_secrets(name) else snapshot.copies[name]
            for name, value in snapshot.values.items()
        }
        own = with_first_values(values, approved, generated)
        named = snapshot.context | own
        # With its first value, a generated default does not look like the reviewer's change.
        others = {name: value for name, value in values.items() if name not in own}
        first = with_first_values(others, submitted or {}, generated)
        for name, value in approved.items():
            if name in own:
                continue
            declared = name if self._is_declared(name) else self._keywords
            if declared is None or name in snapshot.context or self._is_context(name, None):
                raise Mismatch(f"there is no parameter {name!r}")
            hint = self._hints[declared]
            if self._parameters[declared].kind is Parameter.VAR_POSITIONAL:
                hint = types.GenericAlias(tuple, (hint, ...))
            original = first[name] if name in first else snapshot.original(name)
            if original is MISSING and name in snapshot.secrets:
                raise Mismatch(f"{name} was changed, and the payload does not have its secrets")
            named[name] = restore(value, hint, original, name)
            keep_unset(named[name], original, submitted is not None)
        bound = self._signature.bind_partial()
        for name, parameter in self._parameters.items():
            if parameter.kind is Parameter.VAR_KEYWORD:
                bound.arguments[name] = {n: v for n, v in named.items() if not self._is_declared(n)}
            elif name in named:
                bound.arguments[name] = named[name]
            elif parameter.kind is Parameter.VAR_POSITIONAL:
                bound.arguments[name] = ()
            elif parameter.default is Parameter.empty or self._shows_default(name):
                raise Mismatch(f"{name} is missing")
            elif parameter.kind is not Parameter.KEYWORD_ONLY:
                bound.arguments[name] = parameter.default
        return bound.args, bound.kwargs

    def are_approved(self, snapshot: Snapshot, approved: Mapping[str, Any]) -> bool:
        """Whether the arguments are these, as a framework converts them and fills in defaults."""
        for name, value in snapshot.values.items():
            parameter = self._parameters.get(name)
            if name not in approved:
                if parameter is None or not _is_equal(value, parameter.default):
                    return False
                continue
            try:
                restored = restore(approved[name], self._hints.get(name, Any), value, name)
                if not _is_equal(restored, value):
                    return False
            except Mismatch:
                return False
        return approved.keys() <= snapshot.values.keys()

    def result(self, recorded: Any) -> Any:
        """A recorded result as the return annotation says, or as JSON if it does not fit."""
        try:
            return restore(recorded, self._hints["return"], MISSING, "the result")
        except Mismatch:
            return recorded

    def hidden(self, snapshot: Snapshot) -> dict[str, Any]:
        """The arguments that are given, but not in the payload."""
        return {n: value for n, value in snapshot.context.items() if not self._is_default(n, value)}

    def is_injected(self, name: str, value: object) -> bool:
        """Whether a framework supplies the argument."""
        return name in self._annotated or _is_framework_class(type(value))

    def conversation_in(self, named: Mapping[str, Any]) -> str | None:
        """The conversation that a framework's context among the arguments names."""
        contexts = (one for name, one in named.items() if self.is_injected(name, one))
        return next(filter(None, map(conversation_of, contexts)), None)

    def _is_default(self, name: str, value: object) -> bool:
        """Whether it is a default that is no data, and so the same for every call."""
        is_default = self._is_declared(name) and value is self._parameters[name].default
        return is_default and not self._shows_default(name)

    def _is_declared(self, name: str) -> bool:
        return name in self._parameters and name != self._keywords

    def _shows_default(self, name: str) -> bool:
        """Rules and reviewers must see a default that is data. None means "not given"."""
        default = self._parameters[name].default
        try:
            return encode(default) is not None
        except Unencodable:
            return False

    def _is_context(self, name: str, value: object) -> bool:
        return name in self._injected or _is_framework_class(type(value))

    @functools.cached_property
    def _injected(self) -> set[str]:
        return self._excluded | self._annotated

    @functools.cached_property
    def _annotated(self) -> set[str]:
        return {name for name in self._parameters if _is_injected(self._hints[name])}

    @functools.cached_property
    def _hints(self) -> dict[str, Any]:
        # At the first call and one by one: a name may be defined later, or only for type checkers.
        function = inspect.unwrap(self._function)
        namespace = getattr(getattr(function, "func", function), "__globals__", {})
        annotations = {name: parameter.annotation for name, parameter in self._parameters.items()}
        annotations["return"] = self._signature.return_annotation
        return {name: _resolve(annotation, namespace) for name, annotation in annotations.items()}


def conversation_of(context: object) -> str | None:
    for read in _CONVERSATIONS:
        with suppress(AttributeError, LookupError, TypeError, ValueError, RuntimeError):
            if (found := read(context)) is not None:
                return str(found)
    return None


def _resolve(annotation: Any, namespace: dict[str, Any]) -> Any:
    if annotation is Parameter.empty:
        return Any
    holder = types.SimpleNamespace(__annotations__={"value": annotation})
    try:
        return typing.get_type_hints(holder, namespace, include_extras=True)["value"]
    except Exception:
        return Any


def _is_injected(hint: Any) -> bool:
    origin = typing.get_origin(hint)
    if origin in (typing.Annotated, typing.Union, types.UnionType):
        return any(_is_injected(part) for part in typing.get_args(hint))
    kind = origin or hint
    return _is_framework_class(kind if isinstance(kind, type) else type(kind))


def _is_framework_class(kind: type) -> bool:
    return kind not in SCALARS and any(
        base.__name__ in _CONTEXTS.get(str(base.__module__).partition(".")[0], ())
        for base in kind.__mro__
    )


def _is_equal(one: Any, other: Any) -> bool:
    # Arrays compare item by item, and so are equal here only to themselves.
    return one is other or (one == other) is True


def _copies_of(values: dict[str, Any]) -> tuple[dict[str, Any], dict[int, Any]]:
    """The copies, and the original of each object in them by its id."""
    memo: dict[int, Any] = {}
    try:
        copies = copy.deepcopy(values, memo)
    except Exception:
        return {name: _copy(value) for name, value in values.items()}, {}
    # `deepcopy` keeps the originals alive in a list under the id of its memo.
    return copies, {id(memo[id(one)]): one for one in memo.get(id(memo), ()) if id(one) in memo}


def _copy(value: Any) -> Any:
    """Without a copy, a changed argument is made again from the payload and its annotation."""
    try:
        return copy.deepcopy(value)
    except Exception:
        return MISSING
