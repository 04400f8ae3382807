"""The plain client, written once. It runs on the I/O thread; `Gate` and `AsyncGate` expose it."""

from __future__ import annotations

import asyncio
import math
import re
import time
from collections.abc import AsyncGenerator, Mapping, Sequence
from contextlib import aclosing
from dataclasses import replace
from typing import Any, Literal

from ._audit_stream import Cursor, follow_audit
from ._bodies import (
    duration,
    given,
    intent_body,
    intent_path,
    segment,
    submit_members,
    user_members,
)
from ._calls.claims import Claim, Claims
from ._calls.gate_writes import GateWrites
from ._http import Malformed
from ._json import dump, encode
from ._recent import Recent
from ._runs import current_run, run_headers
from ._settings import KEY_LIFETIME, Settings, check_key_lifetime, check_seconds
from ._transport import (
    Request,
    Response,
    Transport,
    header_key,
    is_temporary,
    random_key,
    read_object,
    refusal,
)
from ._twins import Twins
from ._watcher import Watcher
from .errors import Duplicate, Expired, Frozen, GateError, Misconfigured, Refused, Unavailable
from .models import (
    IDENTIFIER,
    OPEN_PHASES,
    Intent,
    Order,
    Simulation,
    identifier,
    intent_url,
    member,
    read_execution,
    read_intent,
    read_order,
    read_simulation,
)

_POLL_SECONDS = 20


class Api:
    def __init__(self, settings: Settings) -> None:
        self.transport = Transport(settings)
        self.watcher = Watcher(self.transport, self.read_intent)
        self.twins = Twins(self.intents, self.intent)
        self.claims = Claims()
        self.gate_writes = GateWrites(self)
        self.queues: Recent[str, asyncio.Lock] = Recent()
        """By intent: the calls that waited for it, and now take turns to make their own writes."""
        self.receivers: Recent[str, str] = Recent()
        """By intent: the call that got the outcome of a connector or a worker."""
        self.was_returned: Recent[str, bool] = Recent()
        """For the intents of this client: whether a call has returned their result."""
        self.slow_previews: Recent[str, bool] = Recent()
        self._own_id: str | None = None

    async def submit(
        self,
        resource: str,
        payload: Any,
        *,
        trigger: str = "write",
        action: str | None = None,
        key: str | None = None,
        key_lifetime: str | None = None,
        join: bool = False,
        expires_in: str = "3d",
        policy: str | None = None,
        metadata: Mapping[str, Any] | None = None,
        record_count: int | None = None,
        context: Mapping[str, Any] | None = None,
        on_behalf_of: str | None = None,
        on_behalf_of_verified: bool = False,
    ) -> Intent:
        """Asks for a write; `phase` has the decision. Raises `Duplicate` for a duplicate.

        The same `key` names the same intent, whose present phase and `undone_by` are returned. It
        lasts 30 days after the intent's end, or `key_lifetime`. `join` finds an equal open intent.

        `context` is your claim about the call for rules and reviewers, usually with a `reason`. It
        may differ in a repeat; the intent keeps the first.
        """
        body = intent_body(resource, payload, trigger, policy, metadata, record_count, context)
        body |= user_members(on_behalf_of, on_behalf_of_verified)
        body |= submit_members(action, expires_in, join)
        sent_key = random_key() if key is None else header_key(key)
        check_key_lifetime(key_lifetime, has_key=key is not None)
        if key is not None:
            key_lifetime = key_lifetime or KEY_LIFETIME
        query, headers = {"key_lifetime": key_lifetime}, run_headers(current_run())
        return (await self.send_submit(body, sent_key, headers, query))[0]

    async def send_submit(
        self,
        body: dict[str, Any],
        key: str,
        headers: Mapping[str, str],
        query: Mapping[str, object],
        claim: Claim | None = None,
    ) -> tuple[Intent, bool, bool]:
        """The intent, whether it is an earlier one without an order, and whether it was joined."""

        def read(response: Response) -> tuple[Intent, bool, bool]:
            answer = response.json()
            # The order has a token, which must not stay in `Intent.raw`.
            order, ended = answer.pop("order", None), answer.pop("ended", None)
            intent = read_intent(answer, response.endpoint, response.index)
            has_order = claim is not None and claim.answered(intent, order, ended, response)
            has_joined = bool(answer.get("joined"))
            return intent, not has_order and (response.is_replay or has_joined), has_joined

        path = "/v1/intents"
        request = Request("POST", path, dump(body), query, key, may_look_up=True, headers=headers)
        try:
            intent, is_earlier, has_joined = await self.transport.send(
                request if claim is None else claim.add_to(request), read
            )
        except Refused as error:
            raise self._specific(error) from None
        with intent.advising():
            return (await self.intent(intent.id) if is_earlier else intent), is_earlier, has_joined

    async def batch(
        self, intents: Sequence[Mapping[str, Any]], *, key_lifetime: str | None = None
    ) -> list[Intent | GateError]:
        """Submits up to 1,000 bodies of `POST /v1/intents`; returns an intent or an error for each.

        Give each a `request_key` to be able to send those again that were `Unavailable`.
        """
        if not intents:
            return []
        if any("request_key" in item for item in intents):
            key_lifetime = key_lifetime or KEY_LIFETIME
        lines = [dump({"request_key": random_key()} | encode(item, "intent")) for item in intents]

        def read(response: Response) -> list[Intent | GateError]:
            answers = [read_object(line) for line in response.content.splitlines()]
            if len(answers) != len(lines):
                raise Malformed("the answer lacks lines")
            return [self._batch_item(answer, response.endpoint) for answer in answers]

        body, ndjson = b"\n".join([*lines, b""]), "application/x-ndjson"
        request = Request("POST", "/v1/intents/batch", body, content_type=ndjson, may_look_up=True)
        request = replace(
            request, query={"key_lifetime": key_lifetime}, headers=run_headers(current_run())
        )
        items = await self.transport.send(request, read)
        for index, item in enumerate(items):
            if isinstance(item, Intent) and item.raw.get("idempotency_replayed"):
                items[index] = await self.intent(item.id)
        return items

    async def simulate(
        self,
        resource: str,
        payload: Any,
        *,
        trigger: str = "write",
        policy: str | None = None,
        metadata: Mapping[str, Any] | None = None,
        record_count: int | None = None,
        context: Mapping[str, Any] | None = None,
        on_behalf_of: str | None = None,
        on_behalf_of_verified: bool = False,
    ) -> Simulation:
        """What policy would decide. Nothing is stored."""
        body = intent_body(resource, payload, trigger, policy, metadata, record_count, context)
        body |= user_members(on_behalf_of, on_behalf_of_verified)
        request = Request("POST", "/v1/policies/simulate", dump(body), may_look_up=True)
        return await self.transport.send(request, lambda answer: read_simulation(answer.json()))

    async def intent(self, intent_id: str) -> Intent:
        """The intent as it is now, with its payload."""
        return await self.read_intent(Request("GET", intent_path(intent_id)), intent_id)

    async def intents(
        self, /, *, phase: str | None = None, **filters: str
    ) -> AsyncGenerator[Intent, None]:
        """The readable intents, newest first, by filters of `GET /v1/intents` such as `run`.

        Archived intents are left out unless you pass `archived="true"`.
        """

        def read(response: Response) -> tuple[list[Intent], Any]:
            body = response.json()
            rows = member(body, "intents", list)
            return [read_intent(row, response.endpoint) for row in rows], body.get("next")

        before = None
        while True:
            query = {"limit": 1000, **filters, "phase": phase, "before": before}
            page, before = await self.transport.send(
                Request("GET", "/v1/intents", None, query), read
            )
            for intent in page:
                yield intent
            if before is None:
                return

    async def wait(
        self,
        intent_id: str,
        *,
        until: Literal["decided", "done"] = "decided",
        timeout: float | None = None,
    ) -> Intent:
        """The intent once it is decided, or has ended; after `timeout` seconds as it is then.

        All waits for an agent's own intents share one connection.
        """
        if until not in ("decided", "done"):
            raise Misconfigured('until must be "decided" or "done"')
        pending = OPEN_PHASES if until == "done" else {"held"}
        left = math.inf if timeout is None else check_seconds("timeout", timeout)
        deadline = time.monotonic() + left
        intent = await self.intent(intent_id)
        if intent.phase in pending and intent.raw.get("sender_agent_id") == await self._whoami():
            return await self.watcher.wait(intent, pending, timeout)
        # The feed has only the caller's own intents.
        while intent.phase in pending and (left := deadline - time.monotonic()) > 0:
            wait = min(left, _POLL_SECONDS)
            query = {"wait": duration(wait), "until": "done" if until == "done" else None}
            request = Request("GET", intent_path(intent_id), None, query, wait=wait)
            intent = await self.read_intent(request, intent_id)
        return intent

    async def approve(
        self,
        intent_id: str,
        *,
        digest: str | None = None,
        reason: str | None = None,
        repeat: bool = False,
    ) -> Intent:
        """Votes for a held intent. With `digest` the vote counts only for what you have seen.

        `repeat` approves it although an equal intent was approved already.
        """
        return await self._act(
            intent_id, "approve", digest=digest, reason=reason, repeat=repeat or None
        )

    async def reject(
        self, intent_id: str, *, digest: str | None = None, reason: str | None = None
    ) -> Intent:
        """Refuses a held intent."""
        return await self._act(intent_id, "reject", digest=digest, reason=reason)

    async def request_changes(
        self, intent_id: str, reason: str, *, digest: str | None = None
    ) -> Intent:
        """Refuses a held intent, and tells its agent what to change before it calls again."""
        return await self._act(
            intent_id, "reject", digest=digest, reason=reason, request_changes=True
        )

    async def cancel(self, intent_id: str, *, reason: str | None = None) -> Intent:
        """Withdraws an intent that has not started."""
        return await self._act(intent_id, "cancel", reason=reason)

    async def revise(
        self,
        intent_id: str,
        payload: Any,
        *,
        digest: str | None = None,
        reason: str | None = None,
        record_count: int | None = None,
    ) -> Intent:
        """Replaces a held intent's payload. Approving it then needs its new `approval_digest`."""
        return await self._act(
            intent_id,
            "revise",
            payload=payload,
            digest=digest,
            reason=reason,
            recordCount=record_count,
        )

    async def resolve(
        self,
        intent_id: str,
        outcome: Literal["succeeded", "failed"],
        *,
        reason: str,
        effect: Literal["none", "partial", "unknown"] | None = None,
    ) -> Intent:
        """Records what really happened to an intent that is in doubt."""
        return await self._act(intent_id, "resolve", outcome=outcome, reason=reason, effect=effect)

    async def execute(self, intent_id: str, *, lease: float = 60) -> Order:
        """Claims an allowed intent. Write only if the order's `run_by` is `caller`.

        Send a heartbeat within every `lease` seconds, then report.
        """

        def read(response: Response) -> Order:
            order = read_order(response.json())
            if order.intent_id != intent_id:
                raise Malformed("the order is for another intent")
            return order

        # A random key: whoever repeats a claim's key gets its order, and would write again.
        path, body = intent_path(intent_id, "/execute"), dump({"lease": duration(lease)})
        headers = run_headers(current_run())
        request = Request("POST", path, body, key=random_key(), may_look_up=True, headers=headers)
        try:
            return await self.transport.send(request, read)
        except Refused as error:
            raise self._specific(error, intent_id) from None

    async def claim(
        self,
        destinations: Sequence[str] | None = None,
        *,
        wait: float = 0,
        lease: float = 60,
        restores: Sequence[str] | None = None,
    ) -> Order | None:
        """For workers: claims the oldest allowed intent, if there is one within `wait` seconds."""
        named = [destinations] if isinstance(destinations, str) else destinations
        body = given(
            destinations=named, restores=restores, wait=duration(wait), lease=duration(lease)
        )
        path = "/v1/executions/claim"
        request = Request("POST", path, dump(body), key=random_key(), wait=wait, may_look_up=True)
        return await self.transport.send(
            request, lambda answer: None if answer.status == 204 else read_order(answer.json())
        )

    async def heartbeat(self, order: Order) -> None:
        """Renews the lease. `Refused` with the code `order_over` means: stop the work."""
        await self._on_order(order, "heartbeat", {})

    async def report(
        self,
        order: Order,
        status: Literal["succeeded", "failed", "in_doubt"],
        *,
        result: Mapping[str, Any] | None = None,
        effect: Literal["none", "partial", "unknown"] | None = None,
        undo: Mapping[str, Any] | None = None,
    ) -> None:
        """Ends an order. A failure's `effect` is unknown unless you say otherwise."""
        body = given(status=status, result=result, effect=effect, undo=undo)
        await self._on_order(order, "report", body)

    async def execution(self, execution_id: str) -> dict[str, Any]:
        """An order as the gate has it now, with its `status` and `result`."""
        return await self.read_execution(execution_id, {})

    async def changes(
        self, *, after: int | None = None, seen_index: int | None = None
    ) -> AsyncGenerator[dict[str, Any], None]:
        """Follows the phase changes of this agent's intents, after a `sequence` or from now."""
        cursor = None if after is None else Cursor(after, seen_index)
        while True:
            page, cursor = await self.watcher.changes(cursor, _POLL_SECONDS if cursor else 0)
            for change in page:
                yield change

    async def audit(self, /, **filters: str | int) -> AsyncGenerator[dict[str, Any], None]:
        """Entries of the audit log, by the filters of `GET /v1/audit/entries`, over all pages."""

        def read(response: Response) -> tuple[list[dict[str, Any]], Any]:
            body = response.json()
            return member(body, "entries", list), body.get("cursor")

        query: dict[str, object] = {"limit": 1000, **filters}
        while True:
            request = Request("GET", "/v1/audit/entries", None, query)
            page, cursor = await self.transport.send(request, read)
            for entry in page:
                yield entry
            if cursor is None:
                return
            query = {**query, "after": None, "cursor": cursor}

    async def tail(
        self, /, *, after: int | None = None, seen_index: int | None = None, **filters: str
    ) -> AsyncGenerator[dict[str, Any], None]:
        """Follows the audit log across nodes, without gaps or repeats.

        It starts after the entry with the `sequence` `after`, else when you ask for the first one.
        With that entry's `index` as `seen_index`, it raises `Refused` if a restore has lost it.
        """
        cursor = None if after is None else Cursor(after, seen_index)
        async with aclosing(follow_audit(self.transport, filters, cursor)) as entries:
            async for entry in entries:
                yield entry

    async def request(
        self,
        method: Literal["GET", "POST", "PUT", "DELETE"],
        path: str,
        body: Any = None,
        *,
        query: Mapping[str, object] | None = None,
        yaml: str | None = None,
    ) -> dict[str, Any]:
        """Any other route, with the same fail-over and safe retries.

        It sends `body` as JSON, or `yaml` for a policy, a destination, a channel or a sink.
        """
        if method not in ("GET", "POST", "PUT", "DELETE") or not re.fullmatch(r"/[!-~]*", path):
            raise Misconfigured("expected GET, POST, PUT or DELETE, and a path such as /v1/freezes")
        key = random_key() if method == "POST" else None
        content = None if body is None else dump(encode(body, "body"))
        request = Request(method, path, content, query or {}, key)
        if yaml is not None:
            request = replace(request, body=yaml.encode(), content_type="application/yaml")
        return await self.transport.send(
            request,
            lambda answer: {} if answer.status == 204 else answer.json(),
        )

    async def close(self) -> None:
        """Closes idle connections now instead of in a few seconds. The client stays usable."""
        self.transport.close_idle()

    async def read_intent(self, request: Request, intent_id: str) -> Intent:
        def read(response: Response) -> Intent:
            intent = read_intent(response.json(), response.endpoint, response.index)
            if intent.id != intent_id:
                raise Malformed("the answer is about another intent")
            return intent

        return await self.transport.send(request, read)

    async def read_execution(self, order_id: str, query: Mapping[str, object]) -> dict[str, Any]:
        request = Request("GET", f"/v1/executions/{segment(order_id)}", None, query)
        return await self.transport.send(request, lambda a: read_execution(a.json(), order_id))

    async def _act(self, intent_id: str, verb: str, **members: Any) -> Intent:
        path, body = intent_path(intent_id, f"/{verb}"), dump(given(**members))
        is_judged = verb in ("approve", "revise")
        request = Request("POST", path, body, key=random_key(), may_look_up=is_judged)
        await self.transport.send(request, Response.json)
        return await self.intent(intent_id)

    async def _on_order(self, order: Order, verb: str, body: dict[str, Any]) -> None:
        def read(response: Response) -> None:
            if identifier(response.json(), "execution_id") != order.id:
                raise Malformed("the answer is about another order")

        # Without a key: the gate answers a repeated heartbeat or an equal report like the first.
        path = f"/v1/executions/{segment(order.id)}/{verb}"
        request = Request("POST", path, dump(body), token=order.token, urgent=True)
        await self.transport.send(request, read)

    async def _whoami(self) -> str:
        if self._own_id is None:
            request = Request("GET", "/v1/agents/self")
            self._own_id = await self.transport.send(request, lambda a: identifier(a.json(), "id"))
        return self._own_id

    def _batch_item(self, answer: dict[str, Any], endpoint: str) -> Intent | GateError:
        status = member(answer, "status", int)
        if is_temporary(status):
            return Unavailable(f"status {status}: {answer.get('message')}")
        if status >= 400:
            return self._specific(refusal(status, answer))
        return read_intent(answer, endpoint)

    def _specific(self, error: Refused, intent_id: str | None = None) -> GateError:
        """The error class of its own that a refusal has, if any."""
        kind = Expired if error.status == 410 else _REFUSALS.get(error.code)
        if kind is None:
            return error
        if kind is Duplicate:
            first = str(error.body.get("duplicate_of") or error.body.get("held_by") or "")
            intent_id = first if IDENTIFIER.fullmatch(first) else intent_id
        url = intent_url(self.transport.endpoint, intent_id) if intent_id else None
        detail = error.body.get("message") or error.body.get("block_reason") or ""
        return kind(str(detail), intent_id=intent_id, url=url)


_REFUSALS: dict[str, type[GateError]] = {
    "duplicate_blocked": Duplicate,
    "window_held": Duplicate,
    "frozen": Frozen,
}
