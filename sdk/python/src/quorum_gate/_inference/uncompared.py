"""Warns when a call uses an earlier intent, although a value that is not compared may differ.

The gate has no digest of these values, because a renewed credential must not make another call. So
only the process that submitted the intent can tell that they are still the same.
"""

from __future__ import annotations

import inspect
import warnings
from collections.abc import Mapping, Sequence

from .._recent import Recent
from .layers import SDK
from .settings import CREDENTIAL

_NAMES_SHOWN_MAX = 3

# Only the I/O thread uses it.
_submitted: Recent[str, Mapping[str, str]] = Recent()


def unconfirmed(intent_id: str, own: Mapping[str, str], is_earlier: bool) -> list[str]:
    """The values of a call that are not known to be those that its intent was submitted with."""
    if own and not is_earlier:
        _submitted[intent_id] = own
    if intent_id in _submitted:
        return differing(_submitted[intent_id], own)
    # The others are the numbers in a connection, which usually differ in another process.
    return [name for name in own if CREDENTIAL.search(name)]


def differing(before: Mapping[str, str], now: Mapping[str, str]) -> list[str]:
    """A lazy client has some values at only one of the two times."""
    return [name for name, digest in now.items() if before.get(name, digest) != digest]


def warn(action: str | None, names: Sequence[str]) -> None:
    """In the caller's thread, so that the warning points to its line."""
    frame, level = inspect.currentframe(), 1
    while frame is not None and str(frame.f_globals.get("__name__")).partition(".")[0] == SDK:
        frame, level = frame.f_back, level + 1
    warnings.warn(
        f"{action} gets the result or the approval of an earlier call, which may have had another "
        f"{', '.join(names[:_NAMES_SHOWN_MAX])}. A renewed credential cannot be told from another "
        'tenant\'s. Say where the call writes, as scope="{tenant}", or pass scope="" if that is '
        "always the same place",
        stacklevel=level,
    )
