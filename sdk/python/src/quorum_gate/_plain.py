"""`Gate.write` and `AsyncGate.write`: a call without a function, which a destination carries out.

Invariant: it returns only the recorded result of a write, and never reports one itself.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Literal, NoReturn, TypedDict

from . import _run
from ._origin import changed
from .call import WAITING, Call, current_scope
from .errors import Misconfigured
from .outcomes import Outcome, record_outcomes

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from .client import BaseGate


class WriteOptions(TypedDict, total=False):
    trigger: str
    action: str | None
    key: str | None
    key_lifetime: str | None
    scope: str
    hold: Literal["wait", "raise"]
    timeout: float | None
    join: bool | None
    replay: bool
    expires_in: str
    policy: str | None
    metadata: Mapping[str, Any] | None
    context: Mapping[str, Any] | None
    record_count: int | None


def write(
    self: BaseGate, resource: str, payload: Mapping[str, Any], **options: Unpack[WriteOptions]
) -> Outcome:
    """Asks the gate to make a write through the resource's destination, and waits for it.

    The outcome's `value` is the destination's result. The options are those of `Call`, and the
    errors those of a guarded function. Without such a destination, it withdraws its intent and
    raises `Misconfigured`. If the answer to its request is lost, it raises `InDoubt`.
    """
    with record_outcomes() as outcomes:
        _run.run(self._api, _call(resource, payload, options), _run.Write(_never))
    return outcomes[-1]


async def write_async(
    self: BaseGate, resource: str, payload: Mapping[str, Any], **options: Unpack[WriteOptions]
) -> Outcome:
    """`Gate.write` without blocking the event loop."""
    with record_outcomes() as outcomes:
        await _run.arun(self._api, _call(resource, payload, options), _run.Write(_never))
    return outcomes[-1]


def _call(resource: str, payload: Mapping[str, Any], options: WriteOptions) -> Call:
    known = WriteOptions.__annotations__
    if unknown := [name for name in options if name not in known]:
        raise Misconfigured(
            f"{unknown[0]} is not an option of write. Its options are {', '.join(sorted(known))}"
        )
    if options.get("hold", "wait") not in ("wait", "raise"):
        raise Misconfigured(
            'hold must be "wait" or "raise". For a model, use the error\'s for_model'
        )
    call, around = Call(resource, payload, **options), current_scope()
    # As in a guard, a key of its own holds across conversations.
    origin = around.origin if around.origin and call.key is None else call.origin
    call = around.apply(call, call.context)
    hold = "wait" if call.hold in WAITING else "raise"
    return changed(call, hold=hold, origin=changed(origin, is_for_gate=True))


def _never(payload: object) -> NoReturn:
    raise AssertionError("the attempt of such a call gives no lease")
