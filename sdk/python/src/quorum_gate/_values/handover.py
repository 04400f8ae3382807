"""What a guarded function gets as its arguments, and what becomes of changes to them.

Invariant: the function starts with the allowed values. It gets the caller's own objects if they
still have those, unless it is to work on copies.
"""

from __future__ import annotations

import enum
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from typing import Any

from .._json import SCALARS, encode, same
from .._origin import changed
from ..errors import Unencodable
from .copies import Copies
from .fields import Path
from .parameters import Parameters, Snapshot
from .restore import Mismatch
from .secrets import masked_in

Arguments = tuple[tuple[Any, ...], dict[str, Any]]


class Change(enum.Enum):
    """How the caller's objects have changed during a call."""

    APART = enum.auto()
    """The function worked on copies, and so has not seen the change."""
    SHARED = enum.auto()
    """The function had these objects. It may have made the change itself."""
    LOST = enum.auto()
    """They changed before the function started, and it changed the same values in its copies."""
    CONFLICT = enum.auto()
    """The function was to work on copies, and both changed the same values while it ran."""


class Handover:
    """For one call. It has a `snapshot`, unless the guard makes the payload with `mapping`."""

    def __init__(
        self,
        parameters: Parameters,
        arguments: Arguments,
        snapshot: Snapshot | None,
        mapping: Callable[..., Mapping[str, Any]] | None,
    ) -> None:
        self._parameters = parameters
        self._own = arguments
        self._snapshot = snapshot
        self._mapping = mapping
        self._copies = Copies()
        self._is_copying = False
        self._is_fixed = False
        """Whether all values are scalars, which nobody can change."""
        self._changed_early: list[str] = []
        self._before: Any = None

    def give(
        self,
        approved: dict[str, Any],
        submitted: Mapping[str, Any] | None,
        generated: Collection[Path],
        *,
        as_copies: bool,
    ) -> Arguments:
        """Raises if the approved payload does not fit the function."""
        snapshot = self._snapshot
        if snapshot is not None and snapshot.is_flat and snapshot.is_unchanged(approved):
            self._is_fixed = True
            return self._own
        if as_copies:
            # The copies are what is checked, so that no change can come in between.
            self._is_copying, snapshot = True, self._copy()
        find, (args, kwargs) = self._copies.find, self._own
        given = tuple(map(find, args)), {name: find(value) for name, value in kwargs.items()}
        if snapshot is None:
            if not same(self._mapped(given), approved):
                raise Mismatch("payload= maps the arguments to something else")
        elif not snapshot.is_unchanged(approved):
            self._changed_early = snapshot.changed_names()
            given = self._parameters.arguments(snapshot, approved, submitted, generated)
            for name in self._changed_early:
                self._copies.adopt(snapshot.copies[name], snapshot.originals)
        # The caller may have put something into a changed argument that cannot be read.
        with suppress(Unencodable):
            self._before = self._read()
        return given

    def find_change(self) -> Change | None:
        """After the function has ended, and before `give_back`."""
        if self._is_fixed:
            return None
        if self._copies.has_conflict():
            return Change.CONFLICT if self._copies.has_late_conflict() else Change.LOST
        try:
            has_changed = self._read() != self._before
        except Exception as error:
            # The function may have used up what is read, such as a file that it has moved.
            has_changed = isinstance(error, Unencodable)
        if has_changed and (self._copies.shared or not self._is_copying):
            return Change.SHARED
        return Change.APART if has_changed or self._changed_early else None

    def give_back(self, result: Any) -> Any:
        """Applies the changes to copies, and returns the result with the caller's own objects."""
        if self._is_fixed or self._copies.has_conflict():
            return result
        return self._copies.give_back(result)

    def as_left(self) -> tuple[Any, tuple[Any, ...] | None] | None:
        """The payload and the secrets of a repeat with the same objects, if they can differ."""
        if (snapshot := self._snapshot) is None:
            return self._mapped(self._own), None
        if snapshot.is_flat:
            return None
        # What the caller changed while the call was held makes another call.
        values = snapshot.values | {name: snapshot.copies[name] for name in self._changed_early}
        return encode(values), masked_in(values)

    def _copy(self) -> Snapshot | None:
        snapshot, make, (args, kwargs) = self._snapshot, self._copies.make, self._own
        if snapshot is not None:
            return changed(snapshot, values={n: make(one) for n, one in snapshot.values.items()})
        assert self._mapping is not None, "a guard without a snapshot has payload="
        # Other arguments may be a store or a client, which the function has to share.
        make(self._mapping(*args, **kwargs))
        make([value for value in (*args, *kwargs.values()) if type(value) is list])
        return None

    def _read(self) -> Any:
        """The values of the caller's own objects, as far as they can change."""
        if (snapshot := self._snapshot) is None:
            values = (*self._own[0], *self._own[1].values())
            return None if SCALARS.issuperset(map(type, values)) else self._mapped(self._own)
        return None if snapshot.is_flat else (encode(snapshot.values), masked_in(snapshot.values))

    def _mapped(self, arguments: Arguments) -> Any:
        assert self._mapping is not None, "a guard without a snapshot has payload="
        return encode(self._mapping(*arguments[0], **arguments[1]), "payload")
