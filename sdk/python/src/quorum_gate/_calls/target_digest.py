"""The digest of a call's target, which has one short part for each setting.

A client that connects on first use gains settings, such as the host of its connection, without
becoming another client. Two targets therefore agree if one has all the settings of the other.
"""

from __future__ import annotations

from collections.abc import Sequence

from .._origin import seal
from .._values.targets import Setting

_PART_LENGTH = 8
_PARTS_MAX = 32


def digest(secret: str, settings: Sequence[Setting]) -> str:
    """Settings beyond the limit share one part, and so have to be equal."""
    parts = [_part(secret, setting) for setting in settings[:_PARTS_MAX]]
    if rest := settings[_PARTS_MAX:]:
        parts.append(_part(secret, rest))
    return "".join(parts)


def agree(earlier: str, own: str) -> bool:
    theirs, ours = _parts(earlier), _parts(own)
    return bool(ours) and (theirs <= ours or ours <= theirs)


def differing(secret: str, settings: Sequence[Setting], earlier: str) -> list[str]:
    """The names of the settings that the earlier digest lacks, or has with another value."""
    known = _parts(earlier)
    return sorted({one[0] for one in settings[:_PARTS_MAX] if _part(secret, one) not in known})


def _part(secret: str, value: object) -> str:
    return seal(secret, value)[:_PART_LENGTH]


def _parts(text: str) -> set[str]:
    return {text[at : at + _PART_LENGTH] for at in range(0, len(text), _PART_LENGTH)}
