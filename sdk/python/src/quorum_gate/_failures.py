"""Which errors and results of a write mean that it wrote nothing.

Invariant: only what the program has declared counts. Every other error leaves the write in doubt.
"""

from __future__ import annotations

import logging
import re
import traceback
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, replace
from types import CodeType
from typing import Any

from .errors import GateError, InDoubt, Misconfigured

log = logging.getLogger("quorum_gate")

ErrorTypes = type[BaseException] | Collection[type[BaseException]]
ResultTest = Callable[[Any], object]

# LangGraph and Pydantic AI pause or redirect a run with these. They say nothing about the write.
_CONTROL_FLOW = {"GraphBubbleUp", "CallDeferred", "ApprovalRequired"}
_MEMBERS_SHOWN_MAX = 20
_URL_PASSWORD = re.compile(r"(://[^/\s:@]*:)[^/\s]*@")


class ErrorResult(Exception):
    """A tool returned what its framework counts as an error.

    Attributes:
        result: what the framework gets if the failure wrote nothing.
        value: what `not_done_if` is asked about.
    """

    def __init__(self, message: str, result: Any = None, value: Any = None) -> None:
        super().__init__(message)
        self.result = result
        self.value = value


@dataclass(frozen=True)
class Failures:
    """The options `not_done`, `atomic` and `not_done_if` of a gate, an adapter or a call."""

    errors: tuple[type[BaseException], ...] = ()
    atomic: bool | None = None
    result_test: ResultTest | None = None
    source: CodeType | None = None
    """If set, only errors that came out of this function count."""

    @staticmethod
    def from_options(
        not_done: ErrorTypes, atomic: bool | None, not_done_if: ResultTest | None
    ) -> Failures:
        if not_done == () and atomic is None and not_done_if is None:
            return NONE_DECLARED
        errors = tuple(not_done) if isinstance(not_done, Collection) else (not_done,)
        if not all(isinstance(kind, type) and issubclass(kind, Exception) for kind in errors):
            raise Misconfigured(
                "not_done takes subclasses of Exception, such as not_done=(ValueError,)"
            )
        if not isinstance(atomic, bool | None):
            raise Misconfigured("atomic must be True or False")
        if not (not_done_if is None or callable(not_done_if)):
            raise Misconfigured(
                "not_done_if must be a function of the result, such as "
                'lambda text: text.startswith("Error")'
            )
        return Failures(errors, atomic, not_done_if)

    def within(self, outer: Failures) -> Failures:
        """Lists of errors add up. For the other options the inner setting wins."""
        if self is NONE_DECLARED or outer is NONE_DECLARED:
            return outer if self is NONE_DECLARED else self
        return Failures(
            self.errors + outer.errors,
            outer.atomic if self.atomic is None else self.atomic,
            self.result_test or outer.result_test,
            self.source or outer.source,
        )

    def raised_by(self, function: object) -> Failures:
        """Leaves out a framework's own errors, which may come after the function has written."""
        return replace(self, source=getattr(function, "__code__", None))

    def covers_error(self, error: BaseException) -> bool:
        # An interrupt can arrive after the commit, and a nested doubt may have written.
        members = list(_members(error))
        if not isinstance(error, Exception) or any(isinstance(one, InDoubt) for one in members):
            return False
        if isinstance(error, ErrorResult):
            is_named = isinstance(error.__cause__, self.errors)
            try:
                return bool(self.atomic) or is_named or self.covers_result(error.value)
            except InDoubt:
                log.exception("not_done_if raised, so the write is in doubt")
                return False
        frames = traceback.walk_tb(error.__traceback__)
        if self.source is not None and all(frame.f_code is not self.source for frame, _ in frames):
            return False
        named = self.errors
        if isinstance(error, GateError):
            # Some are also a ValueError or a TypeError, which is not what the program means.
            named = tuple(kind for kind in named if issubclass(kind, GateError))
        is_failure = _CONTROL_FLOW.isdisjoint(name for one in members for name in _kinds(one))
        return (bool(self.atomic) and is_failure) or isinstance(error, named)

    def covers_result(self, value: object) -> bool:
        """Raises `InDoubt` if the test raises on a result, which may be a failure or not."""
        try:
            return self.result_test is not None and bool(self.result_test(value))
        except Exception as error:
            # LangChain makes this text of None.
            if value is None or (isinstance(value, str) and value == "null"):
                log.exception("not_done_if raised on None, so the write counts as carried out")
                return False
            raise InDoubt(
                f"the write returned, but not_done_if raised {_with_class(error)}"
            ) from error


NONE_DECLARED = Failures()


def describe_error(error: BaseException) -> str:
    """A write's error in its own words, for the caller and the model. It is never sent."""
    if isinstance(error, InDoubt):
        return error.summary if error.intent_id else error.detail
    if isinstance(error, ErrorResult):
        return f"the tool reported an error: {_message(error)}"
    # The text of an exception group only counts its members.
    texts = list(dict.fromkeys(map(_with_class, _members(error))))
    if len(texts) > _MEMBERS_SHOWN_MAX:
        texts[_MEMBERS_SHOWN_MAX:] = [f"and {len(texts) - _MEMBERS_SHOWN_MAX} more"]
    return f"the write raised {'; '.join(texts)}"


def _members(error: BaseException) -> Iterator[BaseException]:
    """The errors in an exception group, however deeply they are nested, or else the error."""
    # By name, because before Python 3.11 the class comes from a backport.
    if "BaseExceptionGroup" not in _kinds(error):
        yield error
        return
    for member in getattr(error, "exceptions", ()):
        yield from _members(member)


def _kinds(error: BaseException) -> list[str]:
    return [kind.__name__ for kind in type(error).__mro__]


def _with_class(error: BaseException) -> str:
    message = _message(error)
    return f"{type(error).__name__}: {message}" if message else type(error).__name__


def _message(error: BaseException) -> str:
    try:
        return _URL_PASSWORD.sub(r"\1***@", str(error))
    except Exception:
        return ""
