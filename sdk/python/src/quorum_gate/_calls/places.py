"""Notices that a held call would now write somewhere else, because its objects have changed.

For example, a program may set `self.project` to another project while the call awaits approval.
A call that is never held reads nothing here.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from .._api import Api
from .._values.targets import current_targets
from ..errors import NotDone

Variables = Callable[[], Iterable[tuple[str, object]]]
"""Gives what a function gets besides its payload, by name."""


def remember(api: Api, intent_id: str, variables: Variables) -> None:
    """Notes where a held call writes, unless an earlier attempt has done so."""
    if intent_id not in api.held_places:
        api.held_places[intent_id] = _places(variables)


def refuse_if_moved(api: Api, intent_id: str, variables: Variables) -> None:
    """A setting that has a value at only one of the two times, as in a lazy client, is ignored."""
    if not (earlier := api.held_places.get(intent_id)):
        return
    now = _places(variables)
    if names := sorted(name for name, value in earlier.items() if now.get(name, value) != value):
        raise moved(names[0])


def moved(name: str) -> NotDone:
    return NotDone(
        f"{name} changed while the call was held, so the approval is for another target. Make the "
        "call again, or set scope= if this value does not decide where it writes"
    )


def _places(variables: Variables) -> dict[str, Any]:
    settings = (one for name, value in variables() for one in current_targets(name, value))
    return {path: value for path, value in settings if value is not None}
