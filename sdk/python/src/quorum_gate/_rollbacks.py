"""A worker's side of an undo: compare, restore, and read the state back."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ._json import encode, same
from ._lease import Report
from .errors import Misconfigured, NotDone
from .guard import Guard, guard_of
from .models import Order
from .undo import complete, read_state, resolved

_CHANGED = "the state has changed since the write, so nothing was restored"
_UNREAD = "restore has run, but the state could not be read afterwards"
_DIFFERS = "restore has run, but the state is not the earlier one"


def rollbacks_of(*functions: Callable[..., Any]) -> Callable[[Order], Any]:
    """For `Gate.work`, which then claims and runs only the rollbacks of these guarded functions."""
    guards: dict[str, Guard] = {}
    for guard in [guard_of(function) for function in functions] or [None]:
        if guard is None or guard.undo is None:
            raise Misconfigured("rollbacks_of takes one or more functions whose guards have undo=")
        if guards.setdefault(guard.undo_name, guard).undo != guard.undo:
            raise Misconfigured(f"two guards are named {guard.undo_name}: set action= on one")
    return Rollbacks(guards)


@dataclass(frozen=True)
class Rollbacks:
    guards: dict[str, Guard]

    def __call__(self, order: Order) -> Report:
        return complete(self.restore(order, may_await=False))

    async def restore(self, order: Order, may_await: bool = True) -> Report:
        payload = order.payload
        guard = self.guards.get(payload["function"]) if order.raw["mode"] == "restore" else None
        if guard is None or guard.undo is None or guard.template.resource != order.resource:
            raise NotDone("the order is not a rollback of one of this worker's functions")
        undo, arguments = guard.undo, payload["arguments"]
        if not same(await read_state(undo, arguments, may_await), payload["from"]):
            return Report("failed", {"error": _CHANGED, "changed": True}, "none")
        if order.lost.is_set():
            raise NotDone("the order ended before restore could start")
        await resolved(undo.restore(encode(arguments), encode(payload["to"])), may_await)
        try:
            state = await read_state(undo, arguments, may_await)
        except NotDone:
            return Report("in_doubt", {"error": _UNREAD})
        if same(state, payload["to"]):
            return Report("succeeded", {"restored": True})
        is_unchanged = same(state, payload["from"])
        return Report("failed", {"error": _DIFFERS}, "unknown" if is_unchanged else "partial")
