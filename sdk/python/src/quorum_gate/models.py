"""What the gate answers, checked before anything acts on it. `raw` always has the whole answer."""

from __future__ import annotations

import re
import threading
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, TypeVar

from . import errors
from ._advice import (
    advise_during_preview,
    advise_of_gates_write,
    is_continued_by_gate,
    is_first_preview,
    name_obstacle,
)
from ._http import Malformed
from .errors import GateError, Reason

T = TypeVar("T")

OPEN_PHASES = frozenset({"held", "allowed", "claimed", "in_doubt"})
PHASES = OPEN_PHASES | {"succeeded", "failed", "blocked", "rejected", "cancelled", "expired"}
IDENTIFIER = re.compile(r"[A-Za-z0-9_-]{1,255}")
# These say why an intent was judged again, and nothing about the call.
_JUDGED_AGAIN = ("lookups_changed", "destination_changed")


@dataclass(frozen=True)
class Intent:
    """A write that was asked for, in the phase that it had when the gate answered."""

    id: str
    phase: str
    url: str
    """Where people see and decide it."""
    revision: int
    approval_digest: str | None
    reasons: tuple[Reason, ...]
    raw: Mapping[str, Any] = field(repr=False, compare=False)
    _index: int | None = field(default=None, repr=False, compare=False)
    """The log index at which it was read."""
    _order: dict[str, Any] | None = field(default=None, repr=False, compare=False)
    """Its last order, if that came with it."""

    @property
    def payload(self) -> Any:
        """The current payload. Answers of `submit` and `intents` may lack it: use `intent`."""
        return self.raw["payload"]

    @property
    def awaits_approval(self) -> bool:
        """Whether it is held and may be approved.

        An intent that is judged again stays held even if a rule blocks it now.
        """
        return self.phase == "held" and all(reason.outcome != "block" for reason in self.reasons)

    @property
    def awaits_preview(self) -> bool:
        """Whether it is held while the gate reads its target. Policy then judges it again."""
        if self.waiting_for is not None:
            return self.awaits_approval and is_first_preview(self.waiting_for)
        return self.awaits_approval and any(r.rule == errors.PREVIEW_PENDING for r in self.reasons)

    @property
    def waiting_for(self) -> Mapping[str, Any] | None:
        """What has to happen next, with its `kind` and a `message`. Only `intent` always has it."""
        return self.raw.get("waiting_for")

    @property
    def runs_on_approval(self) -> bool:
        """Whether the gate carries it out by itself. Answers of `submit` and `intents` omit it."""
        return self.raw.get("runs_on_approval") is True

    @property
    def was_held(self) -> bool:
        """Whether a rule has asked for an approval."""
        return any(reason.outcome == "hold" for reason in self.reasons)

    @property
    def undone_by(self) -> str | None:
        """The rollback that has undone its write, or may have. Its phase stays as it was."""
        return self.raw.get("undone_by")

    def error(self) -> GateError | None:
        """What a guarded call raises in this phase; None if allowed, claimed or succeeded."""
        kind = _ERRORS.get(self.phase)
        if kind is None:
            return None
        detail = ""
        if self.awaits_approval:
            detail = _why_held(self.reasons)
            detail += _earlier_rejection(self.raw.get("rejected_before"))
        elif self.phase in ("held", "blocked"):
            kind, detail = errors.Blocked, _why_blocked(self.reasons)
        if self.phase == "rejected" and self.raw.get("changes_requested"):
            kind = errors.ChangesRequested
        if self.phase == "failed" and self.raw.get("effect") == "none":
            kind = errors.NotDone
        return self.explain(kind, detail or str(self.raw.get("block_reason") or ""))

    def explain(self, kind: type[GateError], detail: str) -> GateError:
        """An error of this kind that points to the intent."""
        error = kind(detail, intent_id=self.id, url=self.url, reasons=self.reasons)
        self._advise(error)
        return error

    @contextmanager
    def advising(self) -> Iterator[None]:
        """Makes the error of a request about this intent say whether the gate may still write."""
        try:
            yield
        except (errors.Frozen, errors.Refused, errors.Unavailable) as error:
            # An error that names its intent was made from a newer reading, except for a freeze.
            is_new = error.intent_id is None or isinstance(error, errors.Frozen)
            if is_new and (self.awaits_preview or self.runs_on_approval):
                error.intent_id, error.url = self.id, self.url
                self._advise(error)
            raise

    def _advise(self, error: GateError) -> None:
        if self.waiting_for is not None and not self.awaits_preview:
            name_obstacle(error, self.waiting_for)
        if self.awaits_preview:
            advise_during_preview(error, self.runs_on_approval)
        elif (self.runs_on_approval and self.phase in ("held", "allowed", "claimed")) or (
            self.phase == "in_doubt" and is_continued_by_gate(self.waiting_for)
        ):
            advise_of_gates_write(error)


def _earlier_rejection(before: Mapping[str, Any] | None) -> str:
    """What a reviewer said of an equal call. A caller that was not waiting learns it only so."""
    if not before:
        return ""
    verb = "requested changes to" if before.get("changes_requested") else "rejected"
    reason = f": {before['reason']}" if before.get("reason") else ""
    return f" (A reviewer {verb} an equal call, {before.get('intent')}{reason})"


_ERRORS: dict[str, type[GateError]] = {
    "held": errors.Held,
    "blocked": errors.Blocked,
    "rejected": errors.Rejected,
    "cancelled": errors.Cancelled,
    "expired": errors.Expired,
    "in_doubt": errors.InDoubt,
    "failed": errors.InDoubt,
}


@dataclass(frozen=True)
class Order:
    """A claimed intent: the permission to write `payload` once."""

    id: str
    intent_id: str
    resource: str
    run_by: str
    """`caller`, or `gate` if a connector writes: then do not write."""
    fence: int
    payload: Any = field(repr=False)
    token: str | None = field(repr=False)
    raw: Mapping[str, Any] = field(repr=False, compare=False)
    lost: threading.Event = field(default_factory=threading.Event, repr=False, compare=False)
    """Set by `work` when the gate says that the order is over: stop as soon as you can."""


@dataclass(frozen=True)
class Simulation:
    """What policy would decide. Dedup windows and rate limits are not consulted."""

    outcome: str
    """`allow`, `hold` or `block`."""
    record_count: int | None
    reasons: tuple[Reason, ...]
    raw: Mapping[str, Any] = field(repr=False, compare=False)
    counted: str | None = None
    """How the gate arrived at `record_count`, as text for people."""

    @property
    def for_model(self) -> str:
        """The outcome as a tool's result."""
        why = errors.one_line(_messages(self.reasons), errors.MESSAGES_CHARS_MAX)
        why = f" ({why})" if why else ""
        return f"Dry run: policy would {self.outcome} this call{why}. Nothing was written."


def member(body: Any, name: str, kind: type[T]) -> T:
    """A required member of an answer."""
    value = body.get(name) if isinstance(body, dict) else None
    if not isinstance(value, kind):
        raise Malformed(f"the answer has no valid `{name}`")
    return value


def identifier(body: Any, *names: str) -> str:
    """An id under the first of these names that the answer has; safe in paths and headers."""
    name = next((name for name in names if isinstance(body, dict) and name in body), names[0])
    value = member(body, name, str)
    if not IDENTIFIER.fullmatch(value):
        raise Malformed(f"the answer has no valid `{name}`")
    return value


def intent_url(endpoint: str, intent_id: str) -> str:
    return f"{endpoint}/#/intent/{intent_id}"


def read_intent(body: Any, endpoint: str, index: int | None = None) -> Intent:
    intent_id = identifier(body, "intentId", "id", "intent_id")
    phase = member(body, "phase", str)
    if phase not in PHASES:
        raise Malformed("the answer has an unknown `phase`")
    return Intent(
        id=intent_id,
        phase=phase,
        url=intent_url(endpoint, intent_id),
        revision=member(body, "revision", int),
        approval_digest=body.get("approval_digest"),
        reasons=_read_reasons(body),
        raw=body,
        _index=index,
    )


def read_execution(body: dict[str, Any], execution_id: object) -> dict[str, Any]:
    if identifier(body, "execution_id") != execution_id:
        raise Malformed("the answer is about another order")
    return body


def read_order(body: Any) -> Order:
    run_by = member(body, "run_by", str)
    if run_by not in ("caller", "gate") or "payload" not in body:
        raise Malformed("the answer is no execution order")
    return Order(
        id=identifier(body, "execution_id"),
        intent_id=identifier(body, "intent_id"),
        resource=member(body, "resource", str),
        run_by=run_by,
        fence=member(body, "fence", int),
        payload=body["payload"],
        token=identifier(body, "execution_token") if body.get("execution_token") else None,
        raw=body,
    )


def read_simulation(body: Any) -> Simulation:
    outcome = member(body, "outcome", str)
    reasons = _read_reasons(body)
    return Simulation(outcome, body.get("record_count"), reasons, body, body.get("counted"))


def _messages(reasons: Iterable[Reason]) -> str:
    """Each message once, and shortened by itself so that a long one does not hide the others."""
    joined = ""
    for message in dict.fromkeys(reason.message for reason in reasons):
        if joined:
            joined += " " if joined.endswith((".", "!", "?")) else "; "
        joined += errors.one_line(message)
    return joined


def _why_held(reasons: tuple[Reason, ...]) -> str:
    """Says only once that nobody can approve, however many rules cannot be checked."""
    holds = [r for r in reasons if r.outcome == "hold" and r.rule != errors.BLOCK_UNCHECKED]
    unchecked = [reason for reason in reasons if reason.rule == errors.BLOCK_UNCHECKED]
    return _messages(holds + unchecked[:1])


def _why_blocked(reasons: tuple[Reason, ...]) -> str:
    """With the rules that hold, so that a model can correct everything in one attempt."""
    blocks = _messages(reason for reason in reasons if reason.outcome == "block")
    # What one rule blocks, such as a missing order, often makes the expressions of others fail.
    evaluated = (reason for reason in reasons if not reason.evaluation_failed)
    holds = _messages(r for r in evaluated if r.outcome == "hold" and r.rule not in _JUDGED_AGAIN)
    if blocks and holds:
        return f"{blocks.rstrip('.')}. Other rules would hold it for approval: {holds}"
    return blocks


def _read_reasons(body: dict[str, Any]) -> tuple[Reason, ...]:
    listed = member(body, "reasons", list) if "reasons" in body else []
    return tuple(
        Reason(
            rule=member(reason, "rule", str),
            outcome=member(reason, "outcome", str),
            message=member(reason, "message", str),
            file=reason.get("file"),
            line=reason.get("line"),
            evaluation_failed=reason.get("evaluation_failed") is True,
        )
        for reason in listed
    )
