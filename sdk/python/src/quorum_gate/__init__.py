"""Quorum Gate for Python: a write runs only as the gate allows, and at most once.

gate = Gate()  # QGATE_ENDPOINT, QGATE_API_KEY

@gate.guard(resource="crm.contacts")
def update_contacts(records: list[dict]) -> int: ...
"""

from ._context import call_context
from ._rollbacks import rollbacks_of
from ._runs import in_run
from ._transaction import Transaction
from .call import Call, Hold, call_options
from .client import AsyncGate, BaseGate, Gate
from .errors import (
    AlreadyDone,
    Blocked,
    Cancelled,
    ChangesRequested,
    Duplicate,
    Expired,
    Frozen,
    GateError,
    Held,
    InDoubt,
    KeyReused,
    Misconfigured,
    NotDone,
    Reason,
    Refused,
    Rejected,
    Unavailable,
    Undone,
    Unencodable,
)
from .guard import Guard, guard_of
from .models import Intent, Order, Simulation
from .outcomes import Outcome, record_outcomes
from .undo import Undo
from .webhook import InvalidSignature, verify_webhook

__all__ = [
    "AlreadyDone",
    "AsyncGate",
    "BaseGate",
    "Blocked",
    "Call",
    "Cancelled",
    "ChangesRequested",
    "Duplicate",
    "Expired",
    "Frozen",
    "Gate",
    "GateError",
    "Guard",
    "Held",
    "Hold",
    "InDoubt",
    "Intent",
    "InvalidSignature",
    "KeyReused",
    "Misconfigured",
    "NotDone",
    "Order",
    "Outcome",
    "Reason",
    "Refused",
    "Rejected",
    "Simulation",
    "Transaction",
    "Unavailable",
    "Undo",
    "Undone",
    "Unencodable",
    "call_context",
    "call_options",
    "guard_of",
    "in_run",
    "record_outcomes",
    "rollbacks_of",
    "verify_webhook",
]
