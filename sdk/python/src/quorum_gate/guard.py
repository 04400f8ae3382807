"""What `Gate.guard` makes of a function."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Collection, Mapping
from contextlib import AbstractContextManager
from dataclasses import replace
from typing import Any, Protocol

from . import _run
from ._api import Api
from ._context import Context, ContextSource, read_context
from ._failures import Failures
from ._json import encode, same
from ._origin import changed, name_of
from ._values.functions import variables_of
from ._values.hidden import Hidden
from ._values.objects import masked_in
from ._values.parameters import Parameters, Snapshot
from ._values.restore import Mismatch
from .call import Call, Options, Permit, current_scope, scope
from .errors import GateError, Misconfigured, NotDone

_ATTRIBUTE = "__quorum_gate_guard__"


class Client(Protocol):
    """What a guard needs of its gate."""

    _failures: Failures

    def _api(self) -> Api: ...

    def _is_same_agent(self, other: object) -> bool: ...


def guard_of(function: object) -> Guard | None:
    """The guard of a guarded function or method, also below other decorators."""
    found = getattr(function, _ATTRIBUTE, None)
    return found if isinstance(found, Guard) else None


class Guard:
    """One guarded function.

    Attributes:
        gate: the client that it asks.
        template: its resource, trigger and options, as a call without arguments.
        has_key: whether it names its calls itself.
        context_names: the parameters that it sends as context.
    """

    def __init__(
        self,
        gate: Client,
        function: Callable[..., Any],
        template: Call,
        key: str | Callable[..., str | None] | None,
        payload: Callable[..., Mapping[str, Any]] | None,
        exclude: Collection[str],
        scope: str | Callable[..., str] | None = None,
        context: ContextSource | Collection[str] | None = None,
    ) -> None:
        if isinstance(function, staticmethod | classmethod | type) or not callable(function):
            raise Misconfigured("guard a function: put @gate.guard directly above its def")
        body = inspect.unwrap(function)
        if inspect.isgeneratorfunction(body) or inspect.isasyncgenfunction(body):
            raise Misconfigured("a generator writes after its call has returned: return a list")
        if not _is_async(function) and _is_async(inspect.unwrap(function, stop=_is_async)):
            # Only a call shows whether that decorator runs the coroutine or hands it back.
            raise Misconfigured(
                "an async function is below a decorator that is not async: put @gate.guard "
                "directly above its async def"
            )
        self.gate = gate
        self.template = replace(template, action=template.action or name_of(function))
        self.has_key = key is not None
        self._scope = scope
        self._function = function
        self._key = key
        self._payload = payload
        self._context = context if isinstance(context, Mapping) or callable(context) else None
        self.context_names = _names(context, function) if self._context is None else []
        excluded = [exclude] if isinstance(exclude, str) else exclude
        self._parameters = Parameters(function, [*excluded, *self.context_names])
        self._hidden = Hidden(function, self._parameters)

    def call(self, /, *args: Any, **kwargs: Any) -> Call:
        """The call that the function makes for these arguments, for `Gate.check`."""
        return self._placed(*self._prepare(args, kwargs), args, kwargs)

    def wrap(self) -> Callable[..., Any]:
        function = self._function

        def guarded(*args: Any, **kwargs: Any) -> Any:
            hold = current_scope().hold or self.template.hold
            try:
                call, write = self._enter(args, kwargs)
                if call is not None:
                    return _run.run(self.gate._api, call, write)
            except GateError as error:
                if hold == "tell":
                    return _run.tell(error)
                raise
            with _without_permit():
                return function(*args, **kwargs)

        async def guarded_async(*args: Any, **kwargs: Any) -> Any:
            hold = current_scope().hold or self.template.hold
            try:
                call, write = self._enter(args, kwargs)
                if call is not None:
                    return await _run.arun(self.gate._api, call, write)
            except GateError as error:
                if hold == "tell":
                    return _run.tell(error)
                raise
            with _without_permit():
                return await function(*args, **kwargs)

        wrapper = functools.wraps(function)(guarded_async if _is_async(function) else guarded)
        setattr(wrapper, _ATTRIBUTE, self)
        return wrapper

    def _enter(
        self, args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> tuple[Call | None, _run.Write]:
        """No call if an adapter above already holds the claim for it."""
        call, snapshot, by_name = self._prepare(args, kwargs)
        changed_by_caller: list[str] = []

        def perform(approved: dict[str, Any]) -> Any:
            try:
                positional, named = args, kwargs
                if snapshot is None:
                    if not same(self._mapped(args, kwargs), approved):
                        raise Mismatch("payload= maps the arguments to something else")
                elif not snapshot.is_unchanged(approved):
                    changed_by_caller.extend(snapshot.changed_names())
                    positional, named = self._parameters.arguments(
                        snapshot, approved, current_scope().submitted, call.origin.generated
                    )
            except Exception as error:
                raise NotDone(f"what was approved does not fit the function: {error}") from error
            return self._function(*positional, **named)

        def read_again(sent: Call) -> Call | None:
            if snapshot is None:
                return changed(sent, arguments=self._mapped(args, kwargs))
            if snapshot.is_flat:
                return None
            # What the caller changed while the call was held makes another call.
            values = snapshot.values | {name: snapshot.copies[name] for name in changed_by_caller}
            origin = changed(sent.origin, secrets=masked_in(values))
            return changed(sent, arguments=encode(values), origin=origin)

        def variables() -> list[tuple[str, object]]:
            own = by_name if snapshot is None else snapshot.context
            hidden = [item for item in own.items() if not self._parameters.is_injected(*item)]
            return [*variables_of(self._function), *hidden]

        options = current_scope()
        failures = options.failures.within(self.gate._failures)
        convert = self._parameters.result
        has_scope = self._scope is not None
        write = _run.Write(
            perform,
            convert,
            failures=failures,
            read_again=read_again,
            variables=None if has_scope else variables,
            read_scope=(lambda: self._scope_now(snapshot, args, kwargs)) if has_scope else None,
        )
        if options.permit is not None and self._is_claimed(options.permit, call, snapshot):
            options.permit.failures = call.failures
            return None, write
        call = self._placed(call, snapshot, by_name, args, kwargs)
        return call, write

    def _placed(
        self,
        call: Call,
        snapshot: Snapshot | None,
        named: Mapping[str, Any],
        args: tuple[Any, ...],
        kwargs: dict[str, Any],
    ) -> Call:
        """With the options around it, and what tells it from calls with an equal payload."""
        options = current_scope()
        # A key of its own holds across conversations.
        origin = options.origin if options.origin and call.key is None else self.template.origin
        if snapshot is not None and (options.origin or not snapshot.is_flat):
            generated = tuple(options.find_generated(snapshot.values))
            origin = changed(origin, generated=generated, secrets=masked_in(snapshot.values))
        call = options.apply(call, self._own_context(named, args, kwargs))
        if self._scope is not None:
            text = _filled("scope", self._scope, named, args, kwargs)
            return replace(call, scope=text, origin=changed(origin, owner=(), place=(), target=()))
        hidden = named if snapshot is None else self._parameters.hidden(snapshot)
        if self.context_names:
            hidden = {n: value for n, value in hidden.items() if n not in self.context_names}
        if origin.is_tool_call:
            found, place = self._hidden.of_tool_call(hidden), origin.place
        else:
            has_key = call.key is not None
            found, place = self._hidden.of_call(hidden, has_key), self._hidden.place(has_key)
            if has_key:
                origin = changed(origin, target=self._hidden.target)
        return changed(call, origin=changed(origin, presumed=origin.presumed + found, place=place))

    def _scope_now(
        self, snapshot: Snapshot | None, args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> Any:
        """The scope for the arguments as they were submitted, and the objects as they are now."""
        assert self._scope is not None, "only guards with scope= read it again"
        if snapshot is not None and snapshot.changed_names():
            args, kwargs = self._parameters.arguments(snapshot, snapshot.payload, None, ())
        return _filled("scope", self._scope, self._parameters.bind(args, kwargs)[0], args, kwargs)

    def _own_context(
        self, named: Mapping[str, Any], args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> Context | None:
        if self._context is not None:
            return read_context(self._context, *args, **kwargs)
        if not self.context_names:
            return None
        return {name: named[name] for name in self.context_names if named[name] is not None}

    def _prepare(
        self, args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> tuple[Call, Snapshot | None, dict[str, Any]]:
        """The call, its arguments as they are now, and all arguments by name."""
        named, passed = self._parameters.bind(args, kwargs)
        snapshot = None if self._payload else self._parameters.snapshot(named, passed)
        payload = snapshot.payload if snapshot else self._mapped(args, kwargs)
        if self._key is None and snapshot is not None:
            return changed(self.template, arguments=payload), snapshot, named
        # What the program's own functions return has to be checked.
        key = None if self._key is None else _filled("key", self._key, named, args, kwargs)
        return replace(self.template, arguments=payload, key=key), snapshot, named

    def _mapped(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        assert self._payload is not None, "only guards with payload= map their arguments"
        return encode(self._payload(*args, **kwargs), "payload")

    def _is_claimed(self, permit: Permit, call: Call, snapshot: Snapshot | None) -> bool:
        """Whether the gate has already judged exactly what this guard would ask."""
        if call.dry_run or not self.gate._is_same_agent(permit.gate):
            return False
        judged = permit.call
        if (call.resource, call.trigger) != (judged.resource, judged.trigger):
            return False
        for name in ("policy", "metadata", "record_count"):
            if getattr(call, name) not in (None, getattr(judged, name)):
                return False
        # A key of its own promises one write across calls that the adapter's key tells apart.
        if call.key not in (None, judged.key):
            return False
        if snapshot is None:
            return same(call.arguments, permit.approved) and permit.take()
        return self._parameters.are_approved(snapshot, permit.approved) and permit.take()


def _names(context: object, function: Callable[..., Any]) -> list[str]:
    """The parameters that `context=` names."""
    if context is None:
        return []
    if isinstance(context, str) or not isinstance(context, Collection):
        raise Misconfigured(
            'context must be a mapping, a function, or a list of parameters such as ["reason"]'
        )
    parameters = inspect.signature(function).parameters.values()
    known = [parameter.name for parameter in parameters if parameter.kind != parameter.VAR_KEYWORD]
    if unknown := [name for name in context if name not in known]:
        raise Misconfigured(f"context names {unknown[0]!r}, which is no parameter")
    return list(context)


def _filled(
    option: str,
    template: str | Callable[..., Any],
    named: Mapping[str, Any],
    args: tuple[Any, ...],
    kwargs: dict[str, Any],
) -> Any:
    if not isinstance(template, str):
        return template(*args, **kwargs)
    try:
        return template.format_map(named)
    except (LookupError, AttributeError, ValueError) as error:
        raise Misconfigured(f"{option}={template!r} does not fit: {error!r}") from None


def _is_async(function: Callable[..., Any]) -> bool:
    return any(map(inspect.iscoroutinefunction, (function, type(function).__call__)))


def _without_permit() -> AbstractContextManager[None]:
    return scope(Options(running=current_scope().running))
