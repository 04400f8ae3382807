"""The caller's side of one call: the write itself, in the caller's own thread or task."""

from __future__ import annotations

import concurrent.futures
import inspect
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace
from typing import Any

from . import _io
from ._api import Api
from ._attempt import Attempt, Recorded
from ._calls import altered, steps, tracing
from ._context import with_surrounding
from ._failures import NONE_DECLARED, Failures, describe_error
from ._json import encode, same
from ._lease import ARGUMENTS_CHANGED, RETRYABLE, Lease, Report, log
from ._origin import changed
from ._runs import current_run, in_run
from ._settings import check_key_lifetime
from ._transaction import Uncommitted, defer, uncommitted
from ._values.handover import Change
from ._values.secrets import masked_in
from .call import TELLING, Call, Options, Permit, current_scope, scope
from .errors import AlreadyDone, Duplicate, GateError, InDoubt, KeyReused, NotDone
from .models import Order, Simulation
from .outcomes import Outcome, record, with_note
from .undo import Capture

# How long an interrupted or cancelled caller stays for its report.
_FAREWELL_SECONDS = 2.0
_CONFLICT = (
    "it changed copies of its arguments while other code changed the same values, so the caller's "
    "objects lack its changes"
)


@dataclass(frozen=True)
class Write:
    perform: Callable[[dict[str, Any]], Any]
    """Takes the approved payload."""
    convert: Callable[[Any], Any] = lambda recorded: recorded
    """Makes a recorded result look like a fresh one."""
    permit_for: object = None
    """The gate whose guard of the same call may use this claim."""
    failures: Failures = NONE_DECLARED
    """What the adapter and the gate declare, in addition to the call."""
    read_again: Callable[[Call], Call | None] | None = None
    """Gives the call with its arguments as `perform` left them, if it can have changed them."""
    has_moved: Callable[[], bool] = lambda: False
    """Whether its scope has changed since the call was made."""
    give_back: Callable[[Any], Any] = lambda result: result
    """Applies the changes of `perform` to the caller's objects, and puts those into its result."""
    find_change: Callable[[], Change | None] = lambda: None
    """How the caller's objects have changed during the call, if at all."""
    capture: Capture | None = None


def snapshot(call: Call) -> Call:
    """The call as it is sent, detached from the caller's objects."""
    check_key_lifetime(call.key_lifetime, has_key=call.key is not None)
    arguments, secrets = encode(call.arguments, "arguments"), masked_in(call.arguments)
    # If it joined a write that cannot end before it does, a call would wait for itself.
    is_inside = call.resource in current_scope().running
    for write in () if call.has_own_key else uncommitted(call):
        is_inside = is_inside or same(write.call.arguments, arguments)
    return changed(
        call,
        arguments=arguments,
        origin=changed(call.origin, secrets=secrets) if secrets else call.origin,
        metadata=encode(call.metadata, "metadata"),
        context=with_surrounding(call.context),
        run=call.run or current_run(steps.current_thread()),
        join=False if is_inside else call.join,
    )


def run(api: Callable[[], Api], call: Call, write: Write) -> Any:
    run = _Run(api, call, write)
    with tracing.span("gate.call", run.attributes), run.as_step():
        return _carry_out(run, write)


async def arun(api: Callable[[], Api], call: Call, write: Write) -> Any:
    run = _Run(api, call, write)
    with tracing.span("gate.call", run.attributes), run.as_step():
        return await _carry_out_async(run, write)


def run_span(order: Order) -> AbstractContextManager[None]:
    """The span around the program's own function."""
    attributes = {"gate.resource": order.resource, "gate.intent.id": order.intent_id}
    return tracing.span("gate.run", lambda: attributes, order.raw.get("traceparent"))


def _carry_out(run: _Run, write: Write) -> Any:
    if earlier := run.find_uncommitted():
        return run.repeat_of(earlier)
    try:
        begun = _io.block_on(run.attempt.begin())
        if not isinstance(begun, Lease):
            return run.without_write(begun)
        try:
            approved = run.approved(begun)
            with run.writing(approved), run_span(begun.order):
                run.returned(write.perform(approved))
        except Exception as error:
            run.raised(error)
        if reporting := run.finish(begun):
            begun.warn_unless(_io.block_for(reporting, begun.patience), run.final_report())
        return run.result()
    except BaseException as error:
        if farewell := run.abandon(error):
            concurrent.futures.wait([farewell], _FAREWELL_SECONDS)
        raise


async def _carry_out_async(run: _Run, write: Write) -> Any:
    if earlier := run.find_uncommitted():
        return run.repeat_of(earlier)
    try:
        begun = await _io.wait_on(run.attempt.begin())
        if not isinstance(begun, Lease):
            return run.without_write(begun)
        try:
            approved = run.approved(begun)
            with run.writing(approved), run_span(begun.order):
                value = write.perform(approved)
                run.returned(await value if inspect.isawaitable(value) else value)
        except Exception as error:
            run.raised(error)
        if reporting := run.finish(begun):
            begun.warn_unless(await _io.wait_for(reporting, begun.patience), run.final_report())
        return run.result()
    except BaseException as error:
        farewell = run.abandon(error)
        if farewell and not isinstance(error, GeneratorExit):
            await _io.wait_for(farewell, _FAREWELL_SECONDS)
        raise


def tell(error: GateError) -> str:
    """The text for the model. The application never sees the error, so it goes to the log."""
    log.warning("%s", error, exc_info=error.__cause__)
    return error.for_model


def refuse_lazy(value: object) -> None:
    """A coroutine or generator would do its write after the report, outside of the claim."""
    if inspect.iscoroutine(value) or inspect.isgenerator(value):
        value.close()
    elif not inspect.isasyncgen(value):
        return
    raise TypeError(
        f"the write returned a {type(value).__name__}: guard the async function itself, "
        "and return lists instead of generators"
    )


@contextmanager
def _scope_in_run(options: Options, run: str) -> Iterator[None]:
    with scope(options), in_run(run):
        yield


class _Run:
    """What `run` and `arun` share."""

    def __init__(self, api: Callable[[], Api], call: Call, write: Write) -> None:
        self._call = snapshot(call)
        self._position = steps.take_position(self._call)
        if self._position is not None and (step := self._position.step) is not None:
            origin = changed(self._call.origin, step=step.name, unscoped_step=step.unscoped_name)
            self._call = changed(self._call, origin=origin)
        self._api = api
        self._write = write
        self.attempt = Attempt(api, self._call, current_scope().cancellation)
        self._is_started = False
        self._has_returned = False
        self._permit: Permit | None = None
        self._report: Report | None = None
        self._revised: Any = None
        self._value: Any = None
        self._error: Exception | None = None

    @contextmanager
    def as_step(self) -> Iterator[None]:
        """Tells the call's LangGraph task, if it has one, how the call has ended."""
        is_made = False
        try:
            yield
            is_made = self._report is None or self._report.status == "succeeded"
        except Duplicate as error:
            if isinstance(error, AlreadyDone):
                self._refuse_stale_replay()
            is_made = True
            raise
        finally:
            if (position := self._position) is not None:
                intent = self.attempt.intent
                intent_id, was_held = (intent.id, intent.was_held) if intent else (None, False)
                position.note_end(intent_id, is_made=is_made, was_held=was_held)
                if self._may_have_written():
                    position.note_write(intent_id)

    def _may_have_written(self) -> bool:
        """Whether this call has written, itself or through a connector."""
        if self._report is not None or self._is_started:
            return self._report is None or self._report.effect != "none"
        is_new = self.attempt.was_held or not self.attempt.is_earlier
        return is_new and self.attempt.phase in ("claimed", "succeeded", "in_doubt")

    def _refuse_stale_replay(self) -> None:
        if self._call.origin.step is not None and self.attempt.intent and self.attempt.is_earlier:
            steps.refuse_stale_replay(self._call, self.attempt.intent)

    def attributes(self) -> dict[str, str | None]:
        """What the call's span says about it."""
        intent, report = self.attempt.intent, self._report
        return {
            "gate.resource": self._call.resource,
            "gate.intent.id": intent.id if intent else None,
            "gate.intent.phase": report.status if report else self.attempt.phase,
        }

    def find_uncommitted(self) -> Uncommitted | None:
        """The write under this key in the caller's transaction, which it must not wait for."""
        call = self._call
        for write in () if call.key is None or call.dry_run else uncommitted(call):
            if (write.call.idempotency_key, write.call.scope) == (call.idempotency_key, call.scope):
                if (
                    not same(write.call.arguments, call.arguments)
                    or write.call.origin != call.origin
                ):
                    raise KeyReused("it has been used in this transaction")
                return write
        return None

    def repeat_of(self, earlier: Uncommitted) -> Any:
        order = earlier.lease.order
        self._note_revision(order.payload)
        asked = self._call.arguments
        outcome = Outcome(order.intent_id, True, True, asked, self._revised, earlier.value)
        record(outcome)
        return self._told(earlier.value, outcome)

    def without_write(self, begun: Recorded | Simulation) -> Any:
        if isinstance(begun, Simulation):
            return begun.for_model if self._call.hold in TELLING else begun
        self._refuse_stale_replay()
        if begun.is_replay:
            log.info("%s was carried out earlier; the call returns its result", begun.intent.id)
        if begun.intent.revision > 1:
            self._note_revision(begun.intent.raw.get("payload"))
        outcome = self._record(begun.value, succeeded=True, is_replay=begun.is_replay)
        value = self._write.convert(begun.value) if begun.is_returned else begun.value
        return self._told(value, outcome)

    def _note_revision(self, payload: Any) -> None:
        self._revised = None if same(payload, self.attempt.submitted) else encode(payload)

    def _record(self, value: Any, succeeded: bool, is_replay: bool = False) -> Outcome:
        intent, asked = self.attempt.intent, self.attempt.submitted
        assert intent is not None, "a write has an intent"
        outcome = Outcome(intent.id, succeeded, is_replay, asked, self._revised, value)
        record(outcome)
        return outcome

    def _told(self, value: Any, outcome: Outcome) -> Any:
        # Programs read results too, so a replay becomes text only if the first result did.
        is_told = self._call.hold in TELLING and outcome.revised is not None
        return with_note(value, outcome.for_model) if is_told else value

    def approved(self, lease: Lease) -> dict[str, Any]:
        if lease.order.lost.is_set():
            raise NotDone("the order ended before the write could start")
        payload = lease.order.payload
        if not isinstance(payload, dict):
            raise NotDone("the approved payload is no object")
        if not lease.came_with_submit:
            self._refuse_if_moved()
        # The gate sorts members; an unchanged payload keeps the caller's order.
        return dict(self._call.arguments) if same(payload, self._call.arguments) else payload

    def _refuse_if_moved(self) -> None:
        try:
            has_moved = self._write.has_moved()
        except Exception as error:
            raise NotDone(f"where the call writes can no longer be read: {error}") from error
        if has_moved:
            raise NotDone("the scope changed during the hold, so the approval is for another place")

    def writing(self, approved: dict[str, Any]) -> AbstractContextManager[None]:
        gate = self._write.permit_for
        self._permit = None if gate is None else Permit(gate, self._call, encode(approved))
        self._is_started = True
        self._note_revision(approved)
        submitted = None if self._revised is None else self.attempt.submitted
        running = current_scope().running | {self._call.resource}
        options = Options(
            running=running,
            permit=self._permit,
            submitted=submitted,
            was_held=self.attempt.was_held,
        )
        return _scope_in_run(options, self._call.run) if self._call.run else scope(options)

    def returned(self, value: object) -> None:
        self._has_returned = True
        refuse_lazy(value)
        self._value = value
        permit = self._permit if self._call.origin.intent_id else None
        self._report = Report.of_value(value, (permit or self._call).keep_result, self._failures())
        if (capture := self._capture()) and self._report.status == "succeeded":
            self._report = replace(self._report, undo=capture.states)

    def raised(self, error: Exception) -> None:
        failures = None if self._has_returned else self._failures()
        self._error, self._report = error, Report.of_error(error, failures)
        capture, report = self._capture(), self._report
        if capture and capture.has_stopped_write and report.effect == "none":
            self._report = replace(report, result={**report.result, RETRYABLE: True})

    def _capture(self) -> Capture | None:
        return (self._permit or self._write).capture

    def _failures(self) -> Failures:
        declared = self._call.failures.within(self._write.failures)
        return declared if self._permit is None else self._permit.failures.within(declared)

    def finish(self, lease: Lease) -> concurrent.futures.Future[None] | None:
        """Starts the report, unless the caller's transaction has to end first."""
        call, report = self._call, self.final_report()
        if report.status == "succeeded" and (change := self._find_change()):
            self._note_change(change, lease)
            report = self.final_report()
        has_succeeded = report.status == "succeeded"
        self._give_back(report)
        if has_succeeded and defer(Uncommitted(call, lease, report, self._value, self._failures())):
            return None
        return _io.start(lease.finish_call(call, report))

    def _find_change(self) -> Change | None:
        try:
            return self._write.find_change()
        except Exception:
            # The write has happened, so its outcome must still be reported and returned.
            log.exception("the arguments cannot be compared after the write")
            return Change.SHARED

    def _note_change(self, change: Change, lease: Lease) -> None:
        """After a write that has succeeded."""
        lease.remarks[ARGUMENTS_CHANGED] = True
        if change is Change.CONFLICT:
            advice = "To let it share them, pass copy_arguments=False to the guard"
            self._error = InDoubt(f"the write returned, but {_CONFLICT}. {advice}")
            self._report = Report("in_doubt", {"error": _CONFLICT})
        elif change is Change.LOST:
            log.warning("%s was carried out, but %s.", lease.order.intent_id, _CONFLICT)
        elif change is Change.SHARED and self.attempt.was_held:
            log.warning(
                "The arguments of %s changed while it ran. Unless the function changed them "
                "itself, it may have written other values than were approved. Pass plain data "
                "with copy_arguments=True to rule that out.",
                lease.order.intent_id,
            )

    def _give_back(self, report: Report) -> None:
        try:
            self._value = self._write.give_back(self._value)
        except Exception:
            # The write has happened, so its outcome must still be reported and returned.
            log.exception("the function's changes to its arguments did not all reach the caller")
        self._remember_arguments(report)

    def _remember_arguments(self, report: Report) -> None:
        read_again, intent = self._write.read_again, self.attempt.intent
        is_doubt = report.status != "succeeded" and report.effect != "none"
        if read_again is None or intent is None or not (is_doubt or self._call.key is not None):
            return
        try:
            if (left := read_again(self._call)) is not None:
                doubt = intent.id if is_doubt else None
                altered.remember(self._api(), self._call, left, self.attempt.submitted, doubt)
        except Exception:
            # The outcome must still be reported. A retry fails on the same arguments.
            log.debug("the arguments of %s cannot be read after its write", intent.id)

    def final_report(self) -> Report:
        assert self._report is not None, "the write returned or raised"
        return self._report

    def result(self) -> Any:
        error, intent = self._error, self.attempt.intent
        outcome = self._record(self._value, succeeded=self.final_report().status == "succeeded")
        if error is None:
            return self._told(self._value, outcome)
        assert intent is not None, "a write has an intent"
        if self.final_report().is_retryable:
            raise error
        if isinstance(error, NotDone) and self.final_report().effect == "none":
            error.intent_id, error.url = intent.id, intent.url
            raise error
        raise intent.explain(InDoubt, describe_error(error)) from error

    def abandon(self, error: BaseException) -> concurrent.futures.Future[None] | None:
        """After an interrupt or a cancellation, reports what is known."""
        if isinstance(error, GateError) or error is self._error:
            return None
        report = self._report or (Report.of_error(error) if self._is_started else None)
        if report is not None and self._report is None:
            self._give_back(report)
        return _io.start(self.attempt.abandon(report))
