"""`Gate` and `AsyncGate`. Both guard sync and async functions; they differ in the plain client."""

from __future__ import annotations

import functools
import os
import ssl
from collections.abc import (
    AsyncGenerator,
    Awaitable,
    Callable,
    Collection,
    Coroutine,
    Generator,
    Mapping,
    Sequence,
)
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Concatenate, Literal, ParamSpec, TypedDict, TypeVar, overload

from . import _io, _plain, _run
from ._api import Api
from ._calls import previews
from ._calls.resumed import resumed_call
from ._context import ContextSource
from ._failures import ErrorTypes, Failures, ResultTest
from ._runs import keeping_run
from ._settings import Settings, check_key, check_seconds, read_api_key, read_endpoints, without_key
from ._worker import Flag, Worker
from .call import TELLING, Call, Hold, current_scope
from .errors import GateError, Misconfigured
from .guard import Guard
from .models import Intent, Order
from .undo import Undo

if TYPE_CHECKING:
    from typing_extensions import Unpack

P = ParamSpec("P")
T = TypeVar("T")
Self = TypeVar("Self", bound="BaseGate")


class _GuardOptions(TypedDict, total=False):
    trigger: str
    key: str | Callable[..., str | None] | None
    key_lifetime: str | None
    payload: Callable[..., Mapping[str, Any]] | None
    exclude: Collection[str]
    scope: str | Callable[..., str] | None
    action: str | None
    timeout: float | None
    join: bool | None
    replay: bool
    keep_result: bool
    expires_in: str
    lease: float
    policy: str | None
    metadata: Mapping[str, Any] | None
    context: ContextSource | Collection[str] | None
    not_done: ErrorTypes
    atomic: bool | None
    not_done_if: ResultTest | None
    undo: Undo | None
    copy_arguments: bool | None


class BaseGate:
    """A client of one gate with one API key. Share it between threads, event loops and forks.

    It can be pickled for a worker process if its API key is the one in `QGATE_API_KEY`.

    Args:
        endpoint: nodes, as a list or separated by commas; earlier ones are preferred.
            Default: `QGATE_ENDPOINT`, else `http://127.0.0.1:4000`.
        api_key: default: `QGATE_API_KEY`. If that is not set yet, the environment is read again
            at the first request.
        require_scope: whether a guard or an adapter must state its `scope` if it has a key, or
            gets more than its payload. False says that the program has one tenant.
        timeout: seconds for one request, with all its retries. Default: 15, or 45 in an election.
        max_outage: seconds for which calls keep waiting for a decision while no node answers.
        ssl_context: for https. Default: trusts the CAs in `QGATE_CA_FILE`, else the system's.
        trust_env: whether to use the proxy that `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY` name.
        report_in_background: whether a call that succeeded returns before the gate has its report.
            That saves a round trip, but a crash in that time leaves the intent in doubt.
        not_done, atomic, not_done_if: as in `Call`, for every write that this client runs.
    """

    def __init__(
        self,
        endpoint: str | Sequence[str] | None = None,
        api_key: str | None = None,
        *,
        require_scope: bool = True,
        timeout: float | None = None,
        max_outage: float = 300,
        ssl_context: ssl.SSLContext | None = None,
        trust_env: bool = False,
        report_in_background: bool = False,
        not_done: ErrorTypes = (),
        atomic: bool | None = None,
        not_done_if: ResultTest | None = None,
    ) -> None:
        self._failures = Failures.from_options(not_done, atomic, not_done_if)
        self._requires_scope = require_scope
        self._given = (endpoint, api_key)
        self._settings = Settings(
            read_endpoints(endpoint),
            read_api_key(api_key),
            None if timeout is None else check_seconds("timeout", timeout, 0.001),
            check_seconds("max_outage", max_outage),
            ssl_context,
            trust_env,
            report_in_background,
            require_scope,
        )
        self._apis: dict[tuple[int, Settings], Api] = {}

    def __repr__(self) -> str:
        urls = ",".join(endpoint.url for endpoint in self._settings.endpoints)
        return f"{type(self).__name__}({urls!r})"

    def __deepcopy__(self: Self, memo: object) -> Self:
        # Frameworks copy their tools, and with them whatever those refer to.
        return self

    def __getstate__(self) -> dict[str, Any]:
        settings = without_key(self._settings)
        endpoint = (
            [node.url for node in settings.endpoints] if settings.key_digest else self._given[0]
        )
        return vars(self) | {"_given": (endpoint, None), "_settings": settings, "_apis": {}}

    @overload
    def guard(
        self,
        resource: str,
        *,
        hold: Literal["wait", "raise"] = ...,
        dry_run: Literal[False] = ...,
        **options: Unpack[_GuardOptions],
    ) -> Callable[[Callable[P, T]], Callable[P, T]]: ...

    @overload
    def guard(
        self,
        resource: str,
        *,
        hold: Hold = ...,
        dry_run: bool = ...,
        **options: Unpack[_GuardOptions],
    ) -> Callable[[Callable[P, Any]], Callable[P, Any]]: ...

    def guard(
        self,
        resource: str,
        *,
        trigger: str = "write",
        hold: Hold = "wait",
        key: str | Callable[..., str | None] | None = None,
        key_lifetime: str | None = None,
        payload: Callable[..., Mapping[str, Any]] | None = None,
        exclude: Collection[str] = (),
        scope: str | Callable[..., str] | None = None,
        action: str | None = None,
        timeout: float | None = None,
        join: bool | None = None,
        replay: bool = False,
        keep_result: bool = True,
        dry_run: bool = False,
        expires_in: str = "3d",
        lease: float = 30,
        policy: str | None = None,
        metadata: Mapping[str, Any] | None = None,
        context: ContextSource | Collection[str] | None = None,
        not_done: ErrorTypes = (),
        atomic: bool | None = None,
        not_done_if: ResultTest | None = None,
        undo: Undo | None = None,
        copy_arguments: bool | None = None,
    ) -> Callable[[Callable[..., Any]], Callable[..., Any]]:
        """Decorates a sync or async function or method, so that it runs only as the gate allows.

        Its arguments are the payload, by parameter name, with defaults other than None. It runs at
        most once for each intent, with the approved arguments. If it raises anything but `NotDone`
        or an error that `not_done` or `atomic` covers, the caller gets `InDoubt`. Where a connector
        serves the resource it does not run, and the call returns the connector's result.

        Args:
            key: a template over the arguments, as `"refund-{order_id}"`, or a function of them.
            payload: makes the payload from the arguments, if they are not data themselves. The
                function runs only if they still map to what was approved.
            exclude: parameters that stay out of the payload. `self`, `cls` and the context objects
                of agent frameworks always do.
            scope: where the write goes, given like `key`: `"{self.region}"`. A guard needs it if it
                has a `key`, or if its function gets more than the payload, as a method does.
            action: the name that reviewers see, and that keys belong to. Default: the function's,
                with its module. Set it to keep open calls and keys across a renaming.
            context: your claim about the call for rules and reviewers, which may differ in a retry:
                a mapping, a function of the arguments, or the names of parameters, as `["reason"]`.
                Such parameters are sent as context instead of in the payload.
            undo: reads and restores the state that the function changes. See `rollbacks_of`.
            copy_arguments: whether the function works on copies, whose changes reach the caller's
                objects when it ends. Default: only if it is async and people approved the call.

        The other options are those of `Call`.
        """
        template = Call(
            resource,
            {},
            trigger=trigger,
            action=action,
            key_lifetime=key_lifetime,
            hold=hold,
            timeout=timeout,
            join=join,
            replay=replay,
            keep_result=keep_result,
            dry_run=dry_run,
            expires_in=expires_in,
            lease=lease,
            policy=policy,
            metadata=metadata,
            not_done=not_done,
            atomic=atomic,
            not_done_if=not_done_if,
        )
        return lambda function: Guard(
            self, function, template, key, payload, exclude, scope, context, undo, copy_arguments
        ).wrap()

    def run(self, call: Call, perform: Callable[[dict[str, Any]], Any]) -> Any:
        """Submits, waits as `call.hold` says, claims, calls `perform` and reports.

        `perform` gets the approved arguments as JSON values. Returns what it returned, or for a
        repeat the recorded result, as JSON; raises a `GateError` otherwise.

        If `perform` calls a guarded function with the same resource, trigger and arguments, that
        runs once under this claim. Any other guarded call asks the gate by itself.
        """
        try:
            return _run.run(self._api, call, self._write(perform))
        except GateError as error:
            if call.hold in TELLING:
                return _run.tell(error)
            raise

    async def arun(self, call: Call, perform: Callable[[dict[str, Any]], Any]) -> Any:
        """`run` without blocking the event loop. What `perform` returns is awaited if it can be."""
        try:
            return await _run.arun(self._api, call, self._write(perform))
        except GateError as error:
            if call.hold in TELLING:
                return _run.tell(error)
            raise

    def check(self, call: Call) -> Intent:
        """Submits the call or finds it by its key, awaits its preview, and claims nothing.

        `intent.awaits_approval` answers a framework's "needs approval?"; `run` with the same call
        continues it. Raises `Duplicate`, `Refused` and `Unavailable`, and `InDoubt` if it may be
        the retry of another intent, but nothing for its own phase.
        """
        return _io.block_on(self._check(_run.snapshot(call)))

    async def acheck(self, call: Call) -> Intent:
        """`check` without blocking the event loop."""
        return await _io.wait_on(self._check(_run.snapshot(call)))

    def resume(
        self,
        intent_id: str,
        resource: str,
        perform: Callable[[dict[str, Any]], Any],
        *,
        scope: str | None = None,
    ) -> Any:
        """Continues a call by its intent's id, without waiting for people or other processes.

        If the intent is approved, `perform` runs as in `run`. Otherwise this returns the recorded
        result, or raises `Held` or the error that the call ended with. It never submits an intent.
        To withdraw a call, use `cancel`.

        `scope` is the text of the call's stated scope. Unless the intent is known to have it, this
        raises `Misconfigured` and the intent keeps its approval. Only a client with
        `require_scope=False` may leave it out for a call that had one.
        """
        return self.run(_io.block_on(self._resumed(intent_id, resource, scope)), perform)

    async def aresume(
        self,
        intent_id: str,
        resource: str,
        perform: Callable[[dict[str, Any]], Any],
        *,
        scope: str | None = None,
    ) -> Any:
        """`resume` without blocking the event loop."""
        call = await _io.wait_on(self._resumed(intent_id, resource, scope))
        return await self.arun(call, perform)

    async def _resumed(self, intent_id: str, resource: str, scope: str | None) -> Call:
        return await resumed_call(self._api(), intent_id, resource, scope)

    def _write(self, perform: Callable[[dict[str, Any]], Any]) -> _run.Write:
        failures = current_scope().failures.within(self._failures)
        return _run.Write(perform, permit_for=self, failures=failures)

    async def _check(self, call: Call) -> Intent:
        if call.dry_run:
            raise Misconfigured("a dry run has no intent to check: use run or simulate")
        return await previews.check(self._api(), call)

    def _resolved(self) -> Settings:
        if not self._settings.api_key:
            endpoint, api_key = self._given
            found = read_api_key(api_key)
            if not found:
                raise Misconfigured(
                    "there is no API key. Set QGATE_API_KEY or pass api_key=; for a local gate, "
                    "run `. .qgate/dev/env`"
                )
            check_key(self._settings, found)
            self._settings = replace(
                self._settings, endpoints=read_endpoints(endpoint), api_key=found
            )
        return self._settings

    def _api(self) -> Api:
        """On the I/O thread. A forked child gets connections of its own."""
        owner = (os.getpid(), self._resolved())
        if (api := self._apis.get(owner)) is None:
            api = self._apis[owner] = Api(owner[1])
        return api

    def _is_same_agent(self, other: object) -> bool:
        if not isinstance(other, BaseGate):
            return False
        mine, theirs = self._resolved(), other._resolved()
        return (mine.endpoints, mine.api_key) == (theirs.endpoints, theirs.api_key)


class _Stream:
    """An async generator that runs on the I/O thread, item by item."""

    END: Any = object()

    def __init__(self, start: Callable[[], AsyncGenerator[Any, None]]) -> None:
        self._start = start
        self._items: AsyncGenerator[Any, None] | None = None

    async def next(self) -> Any:
        # Once it is dropped, the I/O thread's event loop closes the generator and its connection.
        self._items = self._items or self._start()
        return await anext(self._items, self.END)


def _blocking(
    method: Callable[Concatenate[Api, P], Awaitable[T]],
) -> Callable[Concatenate[BaseGate, P], T]:
    @functools.wraps(method)
    def call(self: BaseGate, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return _io.block_on(keeping_run(lambda: method(self._api(), *args, **kwargs)))

    return call


def _awaitable(
    method: Callable[Concatenate[Api, P], Awaitable[T]],
) -> Callable[Concatenate[BaseGate, P], Coroutine[Any, Any, T]]:
    @functools.wraps(method)
    async def call(self: BaseGate, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await _io.wait_on(keeping_run(lambda: method(self._api(), *args, **kwargs)))

    return call


def _iterator(
    method: Callable[Concatenate[Api, P], AsyncGenerator[T, None]],
) -> Callable[Concatenate[BaseGate, P], Generator[T, None, None]]:
    @functools.wraps(method)
    def call(self: BaseGate, /, *args: P.args, **kwargs: P.kwargs) -> Generator[T, None, None]:
        stream = _Stream(lambda: method(self._api(), *args, **kwargs))
        while (item := _io.block_on(stream.next())) is not stream.END:
            yield item

    return call


def _async_iterator(
    method: Callable[Concatenate[Api, P], AsyncGenerator[T, None]],
) -> Callable[Concatenate[BaseGate, P], AsyncGenerator[T, None]]:
    @functools.wraps(method)
    async def call(self: BaseGate, /, *args: P.args, **kwargs: P.kwargs) -> AsyncGenerator[T, None]:
        stream = _Stream(lambda: method(self._api(), *args, **kwargs))
        while (item := await _io.wait_on(stream.next())) is not stream.END:
            yield item

    return call


class Gate(BaseGate):
    """Guards, and the plain client with methods that block. `BaseGate` has the arguments."""

    write = _plain.write
    submit = _blocking(Api.submit)
    batch = _blocking(Api.batch)
    simulate = _blocking(Api.simulate)
    intent = _blocking(Api.intent)
    intents = _iterator(Api.intents)
    wait = _blocking(Api.wait)
    changes = _iterator(Api.changes)
    approve = _blocking(Api.approve)
    reject = _blocking(Api.reject)
    request_changes = _blocking(Api.request_changes)
    revise = _blocking(Api.revise)
    cancel = _blocking(Api.cancel)
    resolve = _blocking(Api.resolve)
    execute = _blocking(Api.execute)
    claim = _blocking(Api.claim)
    heartbeat = _blocking(Api.heartbeat)
    report = _blocking(Api.report)
    execution = _blocking(Api.execution)
    audit = _iterator(Api.audit)
    tail = _iterator(Api.tail)
    request = _blocking(Api.request)
    close = _blocking(Api.close)

    def work(
        self,
        handle: Callable[[Order], Any],
        destinations: Sequence[str] | None = None,
        *,
        lease: float = 30,
        stop: Flag | None = None,
        limit: int | None = None,
    ) -> int:
        """A worker's loop: claims orders, calls `handle` with heartbeats, and reports each.

        It continues after failed orders and outages, until `stop` is set or `limit` orders are
        handled, and returns their number. Exceptions count as in a guarded function.
        """
        return Worker(self._api, handle, destinations, lease, stop, limit, self._failures).run()

    def __enter__(self) -> Gate:
        return self

    def __exit__(self, *error: object) -> None:
        if self._apis:
            self.close()


class AsyncGate(BaseGate):
    """Guards, and the plain client for asyncio. `BaseGate` has the arguments."""

    write = _plain.write_async
    submit = _awaitable(Api.submit)
    batch = _awaitable(Api.batch)
    simulate = _awaitable(Api.simulate)
    intent = _awaitable(Api.intent)
    intents = _async_iterator(Api.intents)
    wait = _awaitable(Api.wait)
    changes = _async_iterator(Api.changes)
    approve = _awaitable(Api.approve)
    reject = _awaitable(Api.reject)
    request_changes = _awaitable(Api.request_changes)
    revise = _awaitable(Api.revise)
    cancel = _awaitable(Api.cancel)
    resolve = _awaitable(Api.resolve)
    execute = _awaitable(Api.execute)
    claim = _awaitable(Api.claim)
    heartbeat = _awaitable(Api.heartbeat)
    report = _awaitable(Api.report)
    execution = _awaitable(Api.execution)
    audit = _async_iterator(Api.audit)
    tail = _async_iterator(Api.tail)
    request = _awaitable(Api.request)
    close = _awaitable(Api.close)

    async def work(
        self,
        handle: Callable[[Order], Any],
        destinations: Sequence[str] | None = None,
        *,
        lease: float = 30,
        stop: Flag | None = None,
        limit: int | None = None,
    ) -> int:
        """`Gate.work` for an async `handle`. Run several to carry out orders concurrently."""
        worker = Worker(self._api, handle, destinations, lease, stop, limit, self._failures)
        return await worker.arun()

    async def __aenter__(self) -> AsyncGate:
        return self

    async def __aexit__(self, *error: object) -> None:
        if self._apis:
            await self.close()
