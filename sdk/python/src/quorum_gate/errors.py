"""Why a call did not end with a result. Every error says what happened and what to do next."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

_DETAIL_CHARS_MAX = 1_000
# For the messages of many rules, each of which is within the limit above.
MESSAGES_CHARS_MAX = 32_000
# The rule of a reason for which nobody can approve an intent.
BLOCK_UNCHECKED = "block_unchecked"
# The rule of a reason that holds an intent only until the gate has read its target.
PREVIEW_PENDING = "preview_pending"
# The refusal of a claim, and the `held_back`, of an approved intent that waits for a look-up.
LOOKUP_UNAVAILABLE = "lookup_unavailable"


def one_line(text: str, chars_max: int = _DETAIL_CHARS_MAX) -> str:
    """Foreign text made safe for terminals, logs and prompts: printable, and of bounded length."""
    shown = "".join(c if c.isprintable() else " " for c in text[:chars_max])
    return shown + "..." if len(text) > chars_max else shown


@dataclass(frozen=True)
class Reason:
    """One rule that applied, with its place in the policy."""

    rule: str
    outcome: str
    message: str
    file: str | None = None
    line: int | None = None
    evaluation_failed: bool = False


class GateError(Exception):
    """The base of all errors. `str(error)` is for people, `error.for_model` for a language model.

    Attributes:
        detail: the cause, as the gate, a reviewer or the function gave it.
        intent_id: the intent, if there is one.
        url: the intent on the review page.
        reasons: the rules that applied.
    """

    _what: str = "The call failed"
    _detail_chars_max: ClassVar[int] = _DETAIL_CHARS_MAX
    _next: str = ""
    _next_for_model: str = "Nothing was written. Do not repeat this call; tell the user."

    def __init__(
        self,
        detail: str = "",
        *,
        intent_id: str | None = None,
        url: str | None = None,
        reasons: Sequence[Reason] = (),
    ) -> None:
        super().__init__(detail)
        self.detail = detail
        self.intent_id = intent_id
        self.url = url
        self.reasons = tuple(reasons)

    def __str__(self) -> str:
        link = f" See {self.url}" if self.url else ""
        return f"{self.summary} {self._next}".rstrip() + link

    @property
    def summary(self) -> str:
        """What happened and why, in one sentence."""
        return self._summary(self.detail)

    @property
    def for_model(self) -> str:
        """The outcome as a tool's result: whether anything was written, and what to do now."""
        return f"{self._summary(self._detail_for_model())} {self._next_for_model}"

    def _detail_for_model(self) -> str:
        return self.detail

    def _summary(self, detail: str) -> str:
        intent = f" ({self.intent_id})" if self.intent_id else ""
        shown = one_line(str(detail), self._detail_chars_max).rstrip(".")
        cause = f": {shown}" if detail else ""
        return f"{self._what}{intent}{cause}."


class Held(GateError):
    """People have to decide first, or the gate is still reading the target. It stays open."""

    _what = "Held for a person's approval"
    _detail_chars_max = MESSAGES_CHARS_MAX
    _next = "Nothing was written. Once it is approved, the same call carries it out."
    _next_for_model = (
        "Nothing was written. Do not repeat this call while it waits, or work around it; tell the "
        "user, and continue with other work. Once you learn that it is approved but not yet "
        "carried out, make the same call again with the same arguments: that carries it out."
    )

    def __init__(
        self,
        detail: str = "",
        *,
        intent_id: str | None = None,
        url: str | None = None,
        reasons: Sequence[Reason] = (),
    ) -> None:
        super().__init__(detail, intent_id=intent_id, url=url, reasons=reasons)
        if any(reason.rule == BLOCK_UNCHECKED for reason in self.reasons):
            self._what = "Held because a rule cannot be checked"
            self._next = self._next_for_model = (
                "Nothing was written. If the arguments are the cause, make a new call with "
                "corrected ones. Otherwise, report it, and repeat the call once the rule or its "
                "look-up works. Do not work around the rule."
            )


class Blocked(GateError):
    """Policy forbids the write."""

    _what = "Blocked by policy"
    _detail_chars_max = MESSAGES_CHARS_MAX
    _next = (
        "Nothing was written. Change the call, or have an admin change the rule. If the call has a "
        "key and its intent is in phase blocked, the next call needs a new key."
    )
    _next_for_model = (
        "Nothing was written. Do not repeat this call unchanged or work around the rule; if the "
        "reason says how to correct it, do that."
    )


class Rejected(GateError):
    """A reviewer refused the write."""

    _what = "Rejected by a reviewer"
    _next = "Nothing was written. If it is still wanted, make a new call with a new key."
    _next_for_model = "Nothing was written. Do not repeat this call or work around the decision."


class ChangesRequested(Rejected):
    """A reviewer refused the write as it is. `detail` says what to change."""

    _what = "A reviewer requested changes"
    _detail_chars_max = MESSAGES_CHARS_MAX
    _next = "Nothing was written. Make a new call with these changes and a new key."
    _next_for_model = (
        "Nothing was written. Make a new call with these changes; do not repeat this one unchanged."
    )


class Cancelled(Rejected):
    """The intent was withdrawn, by its agent or a reviewer."""

    _what = "Cancelled"


class Undone(Rejected):
    """This very call succeeded earlier, but a rollback has undone it, or may have."""

    _what = "Rolled back after it was carried out"
    _next = "It was not written again. If it is still wanted, check the target and use a new key."
    _next_for_model = "It was not written again. Do not repeat this call; tell the user."


class Expired(GateError):
    """The intent was not decided, or not started, in time."""

    _what = "Expired before it was carried out"
    _next = "Nothing was written. Call again with a new key, and perhaps a longer expires_in."


class Duplicate(GateError):
    """An equal call came first, as in a dedup window. `intent_id` is the first intent."""

    _what = "Duplicate of an earlier call"
    _next = "This call wrote nothing. Check whether the first one did what you want."
    _next_for_model = "Nothing was written this time. Do not repeat this call."


class AlreadyDone(Duplicate):
    """This very call succeeded earlier, but the gate has no result to return for it."""

    _what = "Already carried out"
    _next = "It was not written again. Treat it as done."
    _next_for_model = "It succeeded earlier and was not written again. Do not repeat this call."


class Frozen(GateError):
    """The write is allowed, but a freeze stops it for now."""

    _what = "Stopped by a freeze"
    _next = "Nothing was written yet, and it stays allowed. Repeat the call after the freeze."
    _next_for_model = "Nothing was written yet. Do not repeat this call now; tell the user."


class InDoubt(GateError):
    """The write was started, and nobody knows how much of it happened."""

    _what = "In doubt"
    _detail_chars_max = MESSAGES_CHARS_MAX
    _next = (
        "It may have been written. Check the target before you call again; if the intent is in "
        "phase in_doubt, a reviewer records the outcome with `qgate intent resolve`."
    )
    _next_for_model = (
        "It may have been written. Do not repeat this call; tell the user that a person has to "
        "check the outcome."
    )


class NotDone(GateError):
    """The write failed and is known to have changed nothing.

    Raise it in a guarded function to say so; any other exception leaves the write in doubt,
    unless `not_done` or `atomic` covers it.
    """

    _what = "Not carried out"
    _next = "Nothing was written. Remove the cause, then make a new call with a new key."
    _next_for_model = "Nothing was written. Call again only if you can remove the cause."


class Unavailable(GateError):
    """No node gave a usable answer in time. The gate may have received the request all the same."""

    _what = "The gate is unavailable"
    _next = (
        "This process wrote nothing; a connector still may, if the request arrived. Check "
        "QGATE_ENDPOINT and `qgate cluster status`, then repeat the call with the same key."
    )
    _next_for_model = "The tool did not run. Do not work around the gate; tell the user."

    def _detail_for_model(self) -> str:
        # Addresses of nodes are of no use to a model.
        return ""


class _ArchiveUnavailable(Unavailable):
    """A node answered, but cannot read the archived history that the request needs."""

    _what = "The gate cannot read its archive"
    _next = "Ask an operator to check the node's log and its `archive` configuration."


class Refused(GateError):
    """The gate refused a request.

    Attributes:
        status: the HTTP status.
        code: one of the gate's error codes, such as `forbidden`.
        body: the whole answer.
    """

    _what = "The gate refused the request"
    _next = "docs/errors/README.md says what to do for each code."

    status: int = 0
    code: str = ""
    body: Mapping[str, Any] = {}


class KeyReused(Refused):
    """The key already names a call with other arguments, options or surroundings."""

    _what = "The key belongs to another call"
    _next = (
        "This call wrote nothing, and the first one stands. To retry that call, repeat it "
        "unchanged, with the same options, such as expires_in and join. If the two write to "
        "different places, set scope= for future calls to say where each one writes. After a "
        "rotation of the API key, a repeat must also have the same generated values. If the first "
        "intent is in phase blocked, use another key."
    )


class Misconfigured(GateError, ValueError):
    """An endpoint, the API key or an option is missing or invalid."""

    _what = "Invalid configuration"


class Unencodable(GateError, TypeError):
    """A value cannot be sent to the gate as JSON."""

    _what = "Cannot be sent to the gate"
    _next = "Nothing was written. Pass plain data, or give the guard exclude= or payload=."
