"""What `Gate.guard` makes of a function."""

from __future__ import annotations

import functools
import hashlib
import inspect
import re
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, Protocol

from . import _run, _scopes
from ._api import Api
from ._calls import renamed
from ._context import Context, ContextSource, read_context
from ._failures import Failures
from ._json import encode, same
from ._origin import Origin, changed, name_of
from ._runs import current_run
from ._values.handover import Handover
from ._values.parameters import Parameters, Snapshot
from ._values.secrets import masked_in
from .call import TELLING, Call, Options, Permit, current_scope, scope
from .errors import GateError, Misconfigured, NotDone
from .undo import Capture, Undo

_ATTRIBUTE = "__quorum_gate_guard__"
_CREDENTIAL = re.compile(
    r"(token|secret|password|credentials?|authorization|(api|access|secret|private).?key)$", re.I
)


class Client(Protocol):
    """What a guard needs of its gate."""

    _failures: Failures
    _requires_scope: bool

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
        has_scope: whether it says where it writes.
        context_names: the parameters that it sends as context.
        undo: how its writes are undone, if they can be.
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
        undo: Undo | None = None,
        copy_arguments: bool | None = None,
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
        self.template = template if template.action else _named(template, function)
        renamed.note_guard(self, self.template.action, body)
        self.has_key = key is not None
        self.has_scope = scope is not None
        self._scope = scope
        self._function = function
        self._key = key
        self._payload = payload
        self._context = context if isinstance(context, Mapping) or callable(context) else None
        self.context_names = _names(context, function) if self._context is None else []
        excluded = [exclude] if isinstance(exclude, str) else exclude
        self._parameters = Parameters(function, [*excluded, *self.context_names])
        self._surroundings = _scopes.Surroundings(function, self._parameters)
        if scope is None and gate._requires_scope:
            if key is not None:
                raise _scopes.scope_needed(self.template.action, "has a key")
            _scopes.refuse_surroundings(self.template.action, function)
            _scopes.refuse_hidden(self.template.action, dict.fromkeys(excluded))
        self.is_async = _is_async(function)
        if not isinstance(copy_arguments, bool | None):
            raise Misconfigured("copy_arguments must be True or False")
        self._copy_arguments = copy_arguments
        if not isinstance(undo, Undo | None):
            raise Misconfigured("undo must be Undo(read, restore)")
        if undo is not None and _is_async(undo.read) and not self.is_async:
            raise Misconfigured("a function that is not async cannot have an async read")
        self.undo = undo
        if payload is None:
            _refuse_credentials(function, excluded)

    @property
    def undo_name(self) -> str:
        """The name under which a worker claims its rollbacks."""
        name = f"{self.template.resource}:{self.template.action}"
        # Guards that differ only in a fixed scope write to different places.
        if isinstance(self._scope, str) and "{" not in self._scope:
            return f"{name}:{hashlib.sha256(self._scope.encode()).hexdigest()[:8]}"
        return name

    def call(self, /, *args: Any, **kwargs: Any) -> Call:
        """The call that the function makes for these arguments, for `Gate.check`."""
        return _Invocation(self, args, kwargs).place()

    def wrap(self) -> Callable[..., Any]:
        function = self._function

        def guarded(*args: Any, **kwargs: Any) -> Any:
            hold = current_scope().hold or self.template.hold
            try:
                call, write = self._enter(args, kwargs)
                if call is not None:
                    return _run.run(self.gate._api, call, write)
            except GateError as error:
                if hold in TELLING:
                    return _run.tell(error)
                raise
            with _under_permit() as approved:
                return _captured(write.capture, approved, lambda: function(*args, **kwargs))

        async def guarded_async(*args: Any, **kwargs: Any) -> Any:
            hold = current_scope().hold or self.template.hold
            try:
                call, write = self._enter(args, kwargs)
                if call is not None:
                    return await _run.arun(self.gate._api, call, write)
            except GateError as error:
                if hold in TELLING:
                    return _run.tell(error)
                raise
            with _under_permit() as approved:
                return await _captured(write.capture, approved, lambda: function(*args, **kwargs))

        wrapper = functools.wraps(function)(guarded_async if self.is_async else guarded)
        setattr(wrapper, _ATTRIBUTE, self)
        return wrapper

    def _enter(
        self, args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> tuple[Call | None, _run.Write]:
        """No call if an adapter above already holds the claim for it."""
        invocation, options = _Invocation(self, args, kwargs), current_scope()
        write = _run.Write(
            invocation.perform,
            self._parameters.result,
            failures=options.failures.within(self.gate._failures),
            read_again=invocation.read_again,
            has_moved=invocation.has_moved,
            give_back=invocation.handover.give_back,
            find_change=invocation.handover.find_change,
            capture=invocation.capture,
        )
        if options.permit and self._is_claimed(
            options.permit, invocation.call, invocation.snapshot
        ):
            options.permit.failures = invocation.call.failures
            options.permit.keep_result = invocation.call.keep_result
            options.permit.capture = invocation.capture
            return None, write
        return invocation.place(), write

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
        if snapshot is None:
            assert self._payload is not None, "only a guard with payload= has no snapshot"
            payload = encode(self._payload(*args, **kwargs), "payload")
        else:
            payload = snapshot.payload
        if self._key is None and snapshot is not None:
            return changed(self.template, arguments=payload), snapshot, named
        # What the program's own functions return has to be checked.
        key = None if self._key is None else _filled("key", self._key, named, args, kwargs)
        # A function may give only some calls a key.
        lifetime = None if self.has_key and key is None else self.template.key_lifetime
        call = replace(self.template, arguments=payload, key=key, key_lifetime=lifetime)
        return call, snapshot, named

    def _is_claimed(self, permit: Permit, call: Call, snapshot: Snapshot | None) -> bool:
        """Whether the gate has already judged exactly what this guard would ask."""
        if call.dry_run or not self.gate._is_same_agent(permit.gate):
            return False
        judged = permit.call
        if (call.resource, call.trigger) != (judged.resource, judged.trigger):
            return False
        # A key of its own promises one write across calls that the adapter's key tells apart.
        # A resumed intent was submitted by this guard, with all its options.
        is_resumed = judged.origin.intent_id is not None and call.action == judged.action
        for name in () if is_resumed else ("policy", "metadata", "record_count", "key"):
            if getattr(call, name) not in (None, getattr(judged, name)):
                return False
        if snapshot is None:
            return same(call.arguments, permit.approved) and permit.take()
        return self._parameters.are_approved(snapshot, permit.approved) and permit.take()


class _Invocation:
    """One call of a guarded function, with the caller's own arguments."""

    def __init__(self, guard: Guard, args: tuple[Any, ...], kwargs: dict[str, Any]) -> None:
        self.call, self.snapshot, self._named = guard._prepare(args, kwargs)
        self.handover = Handover(guard._parameters, (args, kwargs), self.snapshot, guard._payload)
        self.capture = Capture(guard.undo_name, guard.undo, guard.is_async) if guard.undo else None
        self._guard, self._args, self._kwargs = guard, args, kwargs

    def place(self) -> Call:
        """With the options around it, and what tells it from calls with an equal payload."""
        guard, call, snapshot, options = self._guard, self.call, self.snapshot, current_scope()
        # A key of its own holds across conversations.
        origin = options.origin if options.origin and call.key is None else guard.template.origin
        if snapshot is not None and (options.origin or not snapshot.is_flat):
            generated = tuple(options.find_generated(snapshot.values))
            origin = changed(origin, generated=generated, secrets=masked_in(snapshot.values))
        call = options.apply(call, guard._own_context(self._named, self._args, self._kwargs))
        hidden = self._named if snapshot is None else guard._parameters.hidden(snapshot)
        if isinstance(guard._key, str) and not hidden:
            origin = changed(origin, is_key_in_payload=True)
        if run := current_run(guard._parameters.conversation_in(hidden)):
            call = changed(call, run=run)
        hidden = {n: value for n, value in hidden.items() if n not in guard.context_names}
        if guard._scope is not None:
            text = _filled("scope", guard._scope, self._named, self._args, self._kwargs)
            call, origin = replace(call, scope=text), changed(origin, owner=(), run=())
        elif guard.gate._requires_scope:
            self.call = changed(call, origin=origin)
            self._require_scope(hidden)
            return self.call
        origin = changed(
            origin,
            stated_scope=call.scope or origin.stated_scope or "",
            surroundings=functools.partial(guard._surroundings.data, hidden),
        )
        self.call = changed(call, origin=origin)
        return self.call

    def _require_scope(self, hidden: dict[str, Any]) -> None:
        call, is_injected = self.call, self._guard._parameters.is_injected
        if call.has_own_key:
            raise _scopes.scope_needed(call.action, "has a key from call_options")
        if call.origin.is_tool_call:
            # An adapter answers for what its framework passes.
            hidden = {n: value for n, value in hidden.items() if not is_injected(n, value)}
        _scopes.refuse_hidden(call.action, hidden)

    def has_moved(self) -> bool:
        guard, snapshot, args, kwargs = self._guard, self.snapshot, self._args, self._kwargs
        if guard._scope is None:
            return False
        if snapshot is not None and snapshot.changed_names():
            args, kwargs = guard._parameters.arguments(snapshot, snapshot.payload, None, ())
        text = _filled("scope", guard._scope, guard._parameters.bind(args, kwargs)[0], args, kwargs)
        return bool(text != self.call.scope)

    def perform(self, approved: dict[str, Any]) -> Any:
        guard, options = self._guard, current_scope()
        as_copies = guard._copy_arguments
        if as_copies is None:
            # Its caller runs on at every await, and must not add to what people have approved.
            as_copies = guard.is_async and options.was_held
        try:
            args, kwargs = self.handover.give(
                approved, options.submitted, self.call.origin.generated, as_copies=as_copies
            )
        except Exception as error:
            raise NotDone(f"what was approved does not fit the function: {error}") from error
        return _captured(self.capture, approved, lambda: guard._function(*args, **kwargs))

    def read_again(self, sent: Call) -> Call | None:
        if (left := self.handover.as_left()) is None:
            return None
        origin = sent.origin if left[1] is None else changed(sent.origin, secrets=left[1])
        return changed(sent, arguments=left[0], origin=origin)


def _named(template: Call, function: Callable[..., Any]) -> Call:
    """With the function's name as its action."""
    action, name = name_of(function)
    return replace(template, action=action, origin=Origin(function=name))


def _refuse_credentials(function: Callable[..., Any], excluded: Collection[str]) -> None:
    for name, parameter in inspect.signature(function).parameters.items():
        has_value = isinstance(parameter.default, str | bytes | tuple | dict) and parameter.default
        if has_value and _CREDENTIAL.search(name) and name not in excluded:
            raise Misconfigured(
                f"the default of {name} would be sent to the gate, where reviewers can read it. If "
                f'it is a credential, pass exclude=["{name}"] to the guard, else remove the default'
            )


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


@contextmanager
def _under_permit() -> Iterator[Mapping[str, Any]]:
    """Gives the approved payload, and hides the permit from the guards inside."""
    options = current_scope()
    assert options.permit is not None, "the guard has taken it"
    with scope(Options(running=options.running)):
        yield options.permit.approved


def _captured(
    capture: Capture | None, approved: Mapping[str, Any], write: Callable[[], Any]
) -> Any:
    return write() if capture is None else capture.around(approved, write)
