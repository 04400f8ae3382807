"""The state and routes of the fake. `tests/test_contract.py` keeps them equal to the real ones."""

from __future__ import annotations

import copy
import fnmatch
import hashlib
import json
import re
import secrets
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timezone
from typing import Any, TypeVar

from .._json import canonical, dump, encode, payload_hash, same
from .._settings import KEY_SECONDS, KEY_SECONDS_MAX, seconds_in
from ..errors import NotDone
from ..models import OPEN_PHASES

T = TypeVar("T")
Rule = str | Callable[[Any], str]
Destination = Callable[[Any], Mapping[str, Any] | None]
Json = dict[str, Any]

_PHASES = {"allow": "allowed", "hold": "held", "block": "blocked"}
_WAITS_FOR = {"held": "people", "allowed": "caller", "claimed": "caller", "in_doubt": "resolution"}
_SHARED_BY_TWINS = ("sender", "resource", "action", "trigger", "payload")
_ORDER_SECONDS = 900
_CONTEXT_BYTES_MAX = 16 * 1024


class Problem(Exception):
    def __init__(self, status: int, code: str, message: str, **members: Any) -> None:
        super().__init__(message)
        self.status = status
        self.body = {"error": code, "message": message, **members}


@dataclass
class Request:
    method: str
    path: str
    query: dict[str, str]
    bearer: str
    keys: list[str]
    content: bytes
    run: str = ""
    role: str = ""
    id: str = ""
    body: Json = field(default_factory=dict)
    context: Json | None = None


@dataclass
class _Intent:
    view: Json
    """What `GET /v1/intents/{id}` answers."""
    submitted: Json
    """What an equal call has in common with it."""
    deadline: float
    """When it expires, or once it is claimed, when it is in doubt."""
    order: Json = field(default_factory=dict)
    payloads: list[Any] = field(default_factory=list)
    """Those of all revisions, oldest first."""
    lease: float = 0
    order_ends: float = 0
    changed_at: float = 0
    key_seconds: float = KEY_SECONDS


class Ledger:
    def __init__(
        self,
        rules: Callable[[], Mapping[str, Rule]],
        destinations: Callable[[], Mapping[str, Destination]],
        roles: Mapping[str, str],
    ) -> None:
        self._rules = rules
        self._destinations = destinations
        self._roles = roles
        self._changed = threading.Condition()
        self._intents: dict[str, _Intent] = {}
        self._replies: dict[tuple[str, str, str], tuple[Json, int, Json]] = {}
        self._changes: list[tuple[str, Json]] = []
        self._ahead = 0.0
        self._is_closed = False

    def advance(self, seconds: float) -> None:
        with self._changed:
            self._ahead += seconds
            self._tick()

    def close(self) -> None:
        self._is_closed = True

    def answer(self, request: Request) -> tuple[int, Json, bool]:
        """Status, body, and whether it is a replay."""
        found = re.search(r"(int|exe)_[0-9a-z]+|(?<=/call-keys/).+", request.path)
        request.id = found[0] if found else ""
        path = request.path.replace(request.id, "*") if found else request.path
        route = _ROUTES.get(f"{request.method} {path}")
        if route is None:
            raise Problem(404, "not_in_fake", "the fake lacks this route: use the fixture qgate")
        request.role = self._roles.get(request.bearer, "")
        if not request.role and not path.startswith("/v1/executions/*/"):
            raise Problem(401, "unauthorized", "unknown API key")
        request.body = json.loads(request.content or b"{}")
        # Without its context, the body is the call's identity.
        request.context = _checked_context(request.body.pop("context", None))
        with self._changed:
            self._tick()
            slots = [(request.bearer, request.path, key) for key in request.keys]
            key_seconds = _key_seconds(request)
            for body, status, reply in filter(None, map(self._replies.get, slots)):
                if self._is_forgotten(reply):
                    continue
                if not same(body, request.body):
                    raise Problem(422, "idempotency_key_reused", "the key has another body")
                return status, reply, True
            status = 201 if route is Ledger._execute else 200
            reply = copy.deepcopy(route(self, request))
            if route is Ledger._submit:
                intent = self._intents[reply["intentId"]]
                intent.key_seconds = max(intent.key_seconds, key_seconds)
            self._replies |= dict.fromkeys(slots, (request.body, status, reply))
            self._tick()
            return status, reply, False

    def _is_forgotten(self, reply: Json) -> bool:
        """Whether the key of this reply has outlived its intent for its lifetime."""
        intent = self._intents.get(reply.get("intentId", ""))
        if intent is None or intent.view["phase"] in OPEN_PHASES:
            return False
        return self._now() >= intent.changed_at + intent.key_seconds

    def _submit(self, request: Request) -> Json:
        body = request.body
        if request.role == "reviewer":
            raise Problem(403, "forbidden", "a reviewer cannot submit")
        submitted = {n: value for n, value in body.items() if n not in ("expiresIn", "join")}
        submitted["sender"] = request.role
        twins = [other for other in self._intents.values() if _is_twin(other, submitted)]
        equal = [twin for twin in twins if body.get("join") and same(twin.submitted, submitted)]
        # The intent that a submit joins is no reason to refuse it.
        if request.query.get("twins") == "refuse" and twins != equal[:1]:
            ids = [twin.view["intentId"] for twin in twins]
            raise Problem(409, "twins_open", f"{ids[0]} is open", twins=ids, complete=True)
        if equal:
            return equal[0].view | {"joined": True}
        judged = self._simulate(request)
        view = {
            "intentId": f"int_{secrets.token_hex(8)}",
            "sender_agent_id": f"agt_{request.role}",
            "resource": body["resource"],
            "trigger": body.get("trigger"),
            "action": body.get("action") or body["resource"],
            "metadata": body.get("metadata"),
            "context": request.context,
            "reasons": judged["reasons"],
            "revision": 0,
            "execution_id": None,
            "effect": None,
        } | ({"run": request.run} if request.run else {})
        intent = _Intent(view, submitted, self._now() + _seconds(body.get("expiresIn", "3d")))
        self._intents[view["intentId"]] = intent
        _set_payload(intent, body.get("payload"))
        return self._move(intent, _PHASES[judged["outcome"]])

    def _simulate(self, request: Request) -> Json:
        return self._judge(request.body["resource"], request.body.get("payload"))

    def _judge(self, resource: str, payload: Any) -> Json:
        rule = _first_match(self._rules(), resource, "hold")
        try:
            outcome = rule(copy.deepcopy(payload)) if callable(rule) else rule
        except Exception as error:
            raise Problem(400, "invalid_policy", f"the fake's rule raised {error!r}") from error
        if outcome not in _PHASES:
            raise Problem(400, "invalid_policy", "a rule must say allow, hold or block")
        reason = {"rule": "fake", "outcome": outcome, "message": f"the rule says {outcome}"}
        return {"outcome": outcome, "reasons": [] if outcome == "allow" else [reason]}

    def _read(self, request: Request) -> Json:
        view = self._intent(request).view
        pending = OPEN_PHASES if request.query.get("until") == "done" else {"held"}
        self._wait(request, lambda: view["phase"] not in pending)
        return view

    def _first_revision(self, request: Request) -> Json:
        return {
            "intent_id": request.id,
            "revision": 1,
            "payload": self._intent(request).payloads[0],
        }

    def _list(self, request: Request) -> Json:
        views = [intent.view for intent in reversed(self._intents.values())]
        for name, wanted in request.query.items():
            if name in ("phase", "run"):
                views = [view for view in views if view.get(name) == wanted]
            elif name == "resource":
                views = [view for view in views if fnmatch.fnmatchcase(view[name], wanted)]
            elif name != "limit":
                raise Problem(400, "not_in_fake", f"the fake lacks {name}=: use the fixture qgate")
        return {"intents": views, "next": None}

    def _feed(self, request: Request) -> Json:
        after = int(request.query.get("after", len(self._changes)))

        def own() -> list[Json]:
            return [change for by, change in self._changes[after:] if by == request.role]

        self._wait(request, lambda: bool(own()))
        return {"changes": own(), "next": len(self._changes)}

    def _call_key(self, request: Request) -> Json:
        found = self._replies.get((request.bearer, "/v1/intents", request.id))
        return {"taken": found is not None and not self._is_forgotten(found[2])}

    def _whoami(self, request: Request) -> Json:
        return {"id": f"agt_{request.role}", "role": request.role}

    def _approve(self, request: Request) -> Json:
        intent = self._to_decide(request)
        if intent.view["revision"] > 1 and "digest" not in request.body:
            raise Problem(409, "digest_required", "it was revised: send its digest")
        return self._move(intent, "allowed")

    def _reject(self, request: Request) -> Json:
        return self._move(self._to_decide(request), "rejected", request.body.get("reason"))

    def _revise(self, request: Request) -> Json:
        intent = self._to_decide(request)
        judged = self._judge(intent.view["resource"], request.body["payload"])
        if judged["outcome"] == "block":
            raise Problem(409, "policy_blocks", "the rule blocks this payload")
        _set_payload(intent, request.body["payload"])
        return intent.view

    def _cancel(self, request: Request) -> Json:
        intent = self._intent(request)
        if intent.view["phase"] not in ("held", "allowed"):
            raise Problem(409, "already_answered", "it has started or ended")
        return self._move(intent, "cancelled", request.body.get("reason"))

    def _resolve(self, request: Request) -> Json:
        intent = self._as_reviewer(request)
        if intent.view["phase"] != "in_doubt":
            raise Problem(409, "not_in_doubt", "it is not in doubt")
        return self._end(intent, request.body["outcome"], request.body)

    def _execute(self, request: Request) -> Json:
        intent = self._intent(request)
        view = intent.view
        if view["phase"] == "expired":
            raise Problem(410, "approval_expired", "it has expired")
        if view["phase"] != "allowed":
            raise Problem(409, "not_allowed", f"it is {view['phase']}")
        if request.run:
            view["run"] = request.run
        return self._claim(intent, _seconds(request.body.get("lease", "15m")))

    def _carry_out(self, intent: _Intent, destination: Destination) -> None:
        self._claim(intent, _ORDER_SECONDS).update(run_by="gate", execution_token=None)
        try:
            result = destination(copy.deepcopy(intent.view["payload"]))
            self._end(intent, "succeeded", {"result": encode(result or {})})
        except NotDone as error:
            self._end(intent, "failed", {"result": {"error": error.detail}, "effect": "none"})
        except Exception as error:
            self._end(intent, "in_doubt", {"result": {"error": repr(error)}})

    def _claim(self, intent: _Intent, lease: float) -> Json:
        view = intent.view
        view["execution_id"] = f"exe_{secrets.token_hex(8)}"
        intent.order = {n: view[n] for n in ("execution_id", "resource", "payload", "revision")} | {
            "intent_id": view["intentId"],
            "execution_token": f"gex_{secrets.token_hex(20)}",
            "run_by": "caller",
            "mode": "runner_exec",
            "status": "scheduled",
            "fence": len(self._changes),
            "result": None,
        }
        intent.lease = lease
        intent.deadline, intent.order_ends = (
            self._now() + intent.lease,
            self._now() + _ORDER_SECONDS,
        )
        self._move(intent, "claimed")
        return intent.order

    def _order(self, request: Request) -> Json:
        return self._claimed(request).order

    def _heartbeat(self, request: Request) -> Json:
        intent = self._claimed(request)
        if intent.view["phase"] != "claimed":
            raise Problem(409, "order_over", "the order has ended")
        intent.deadline = min(self._now() + intent.lease, intent.order_ends)
        return intent.order

    def _report(self, request: Request) -> Json:
        intent, body = self._claimed(request), request.body
        if intent.view["phase"] == body["status"] == "in_doubt":
            return intent.order
        if intent.view["phase"] in OPEN_PHASES:
            self._end(intent, body["status"], body)
        elif (intent.order["status"], intent.order["result"]) != (
            body["status"],
            body.get("result"),
        ):
            raise Problem(409, "already_reported", "the first report stands")
        return intent.order

    def _end(self, intent: _Intent, status: str, body: Json) -> Json:
        intent.order |= {"status": status, "result": body.get("result")}
        intent.view["effect"] = body.get("effect", "unknown") if status == "failed" else None
        return self._move(intent, status)

    def _intent(self, request: Request) -> _Intent:
        if request.id not in self._intents:
            raise Problem(404, "not_found", "no such intent")
        return self._intents[request.id]

    def _as_reviewer(self, request: Request) -> _Intent:
        if request.role == "agent":
            raise Problem(403, "forbidden", "this needs a reviewer's key")
        return self._intent(request)

    def _to_decide(self, request: Request) -> _Intent:
        intent = self._as_reviewer(request)
        if intent.view["phase"] != "held":
            raise Problem(409, "already_answered", f"it is {intent.view['phase']}")
        if request.body.get("digest") not in (None, intent.view["approval_digest"]):
            raise Problem(409, "approval_digest_mismatch", "it has changed")
        return intent

    def _claimed(self, request: Request) -> _Intent:
        for intent in self._intents.values():
            if intent.view["execution_id"] == request.id:
                if not request.role and request.bearer != intent.order["execution_token"]:
                    raise Problem(401, "unauthorized", "unknown token")
                return intent
        raise Problem(404, "not_found", "no such order")

    def _move(self, intent: _Intent, phase: str, reason: str | None = None) -> Json:
        intent.view |= {"phase": phase, "block_reason": reason, "changed_at": _timestamp()}
        intent.view["waiting_for"] = {"kind": _WAITS_FOR[phase]} if phase in OPEN_PHASES else None
        intent.view["runs_on_approval"] = phase in OPEN_PHASES and bool(self._destination(intent))
        intent.changed_at = self._now()
        change = {"sequence": len(self._changes) + 1, "intent_id": intent.view["intentId"]}
        self._changes.append((intent.submitted["sender"], change | {"phase": phase}))
        self._changed.notify_all()
        return intent.view

    def _tick(self) -> None:
        for intent in self._intents.values():
            phase = intent.view["phase"]
            if phase in ("held", "allowed", "claimed") and intent.deadline <= self._now():
                self._move(intent, "in_doubt" if phase == "claimed" else "expired")
            elif phase == "allowed" and (destination := self._destination(intent)):
                self._carry_out(intent, destination)

    def _destination(self, intent: _Intent) -> Destination | None:
        return _first_match(self._destinations(), intent.view["resource"], None)

    def _wait(self, request: Request, is_ready: Callable[[], bool]) -> None:
        deadline = time.monotonic() + _seconds(request.query.get("wait", "0s"))
        while not is_ready() and not self._is_closed and time.monotonic() < deadline:
            self._changed.wait(0.1)
            self._tick()

    def _now(self) -> float:
        return time.monotonic() + self._ahead


_ROUTES: dict[str, Callable[[Ledger, Request], Json]] = {
    "POST /v1/intents": Ledger._submit,
    "GET /v1/intents": Ledger._list,
    "GET /v1/intents/*": Ledger._read,
    "GET /v1/intents/*/revisions/1": Ledger._first_revision,
    "POST /v1/intents/*/approve": Ledger._approve,
    "POST /v1/intents/*/reject": Ledger._reject,
    "POST /v1/intents/*/revise": Ledger._revise,
    "POST /v1/intents/*/cancel": Ledger._cancel,
    "POST /v1/intents/*/resolve": Ledger._resolve,
    "POST /v1/intents/*/execute": Ledger._execute,
    "GET /v1/executions/*": Ledger._order,
    "POST /v1/executions/*/heartbeat": Ledger._heartbeat,
    "POST /v1/executions/*/report": Ledger._report,
    "POST /v1/policies/simulate": Ledger._simulate,
    "GET /v1/call-keys/*": Ledger._call_key,
    "GET /v1/changes": Ledger._feed,
    "GET /v1/agents/self": Ledger._whoami,
}


def _first_match(by_pattern: Mapping[str, T], resource: str, default: T) -> T:
    found = (value for name, value in by_pattern.items() if fnmatch.fnmatchcase(resource, name))
    return next(found, default)


def _is_twin(intent: _Intent, submitted: Json) -> bool:
    return intent.view["phase"] in OPEN_PHASES and all(
        same(intent.submitted.get(name), submitted.get(name)) for name in _SHARED_BY_TWINS
    )


def _checked_context(context: object) -> Json | None:
    if not isinstance(context, dict | None) or len(dump(context)) > _CONTEXT_BYTES_MAX:
        raise Problem(400, "invalid_request", "context must be an object of at most 16 KiB")
    return context


def _set_payload(intent: _Intent, payload: Any) -> None:
    view = intent.view
    intent.payloads.append(payload)
    view |= {"payload": payload, "revision": view["revision"] + 1}
    view["payload_hash"] = payload_hash(payload)
    seen = canonical([view["intentId"], view["revision"], payload])
    view["approval_digest"] = hashlib.sha256(seen.encode()).hexdigest()


def _key_seconds(request: Request) -> float:
    if "key_lifetime" not in request.query:
        return KEY_SECONDS
    seconds = _seconds(request.query["key_lifetime"])
    if seconds > KEY_SECONDS_MAX or not request.keys:
        raise Problem(400, "invalid_request", "key_lifetime needs a key, and is at most 90d")
    hold = _seconds(request.body.get("expiresIn", "3d"))
    return max(seconds, 2 * hold if seconds >= 30 * KEY_SECONDS else KEY_SECONDS)


def _seconds(duration: str) -> float:
    if (seconds := seconds_in(duration)) is None:
        raise Problem(400, "invalid_request", "expected a duration such as 30s or 3d")
    return seconds


def _timestamp() -> str:
    return datetime.now(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
