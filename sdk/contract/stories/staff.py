"""What reviewers, admins and workers do at the gate during a story."""

from __future__ import annotations

import asyncio
import json
import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from . import wire

Document = dict[str, Any]

_POLL_SECONDS = 0.1
_WAIT_SECONDS_MAX = 30


class RefusedError(Exception):
    """The gate has answered with an error."""


@dataclass
class Agent:
    id: str
    key: str


class Staff:
    def __init__(self, gate_port: int, keys: Mapping[str, str]) -> None:
        self._port = gate_port
        self._admin, self._reviewer = keys["admin"], keys["reviewer"]

    async def register(self, name: str) -> Agent:
        answer = await self._ask(self._admin, "/v1/agents/register", {"name": name})
        return Agent(answer["agent_id"], answer["apiKey"])

    async def rotate_key(self, agent: Agent) -> None:
        path = f"/v1/agents/{agent.id}/rotate-key"
        agent.key = (await self._ask(self._admin, path, {"overlap_seconds": 0}))["apiKey"]

    async def put_destination(self, name: str, document: Document) -> None:
        await self._ask(self._admin, f"/v1/destinations/{name}", document, method="PUT")

    async def wait(self, intent: str, *phases: str) -> Document:
        """Returns the intent once it has its preview, and is in none of these phases."""
        return await wait_while(lambda: self._ask(self._admin, f"/v1/intents/{intent}"), *phases)

    async def approve(self, intent: str, revised: Mapping[str, Any] | None = None) -> None:
        path = f"/v1/intents/{intent}"
        body: dict[str, object] = {"repeat": True}
        if revised is not None:
            await self._ask(self._reviewer, f"{path}/revise", {"payload": revised})
            body["digest"] = (await self.wait(intent))["approval_digest"]
        await self._ask(self._reviewer, f"{path}/approve", body)

    async def refuse(self, intent: str, verb: str) -> None:
        await self._ask(self._reviewer, f"/v1/intents/{intent}/{verb}", {"reason": "a story"})

    async def resolve(self, intent: str, has_written: bool) -> None:
        body = {"outcome": "succeeded"} if has_written else {"outcome": "failed", "effect": "none"}
        path = f"/v1/intents/{intent}/resolve"
        await self._ask(self._reviewer, path, body | {"reason": "a story"})

    async def intents(self, agent: Agent, phase: str) -> list[Document]:
        path = f"/v1/intents?agent={agent.id}&phase={phase}&limit=1000"
        rows = (await self._ask(self._admin, path))["intents"]
        return [await self._ask(self._admin, f"/v1/intents/{row['id']}") for row in rows]

    async def roll_back(self, agent: Agent, intent: str) -> None:
        """Requests, approves, claims and reports a rollback."""
        rollback = await self._ask(agent.key, f"/v1/intents/{intent}/rollback", {})
        if rollback["phase"] == "held":
            await self.approve(rollback["intent_id"])
        rollback = await self._ask(self._admin, f"/v1/intents/{rollback['intent_id']}")
        function = rollback["payload"]["function"]
        # The search for it may take a while in a long run.
        claim = {"destinations": [rollback["resource"]], "restores": [function], "wait": "60s"}
        order = await self._ask(self._admin, "/v1/executions/claim", claim)
        await self._report(order["execution_id"], "succeeded")

    async def end_leases(self, agent: Agent) -> None:
        """Leaves the writes of killed clients in doubt at once, as their leases would later."""
        for intent in await self.intents(agent, "claimed"):
            # A report that was sent just before the kill may still arrive first.
            with suppress(RefusedError):
                await self._report(intent["execution_id"], "in_doubt")

    async def _report(self, execution: str, status: str) -> None:
        await self._ask(self._admin, f"/v1/executions/{execution}/report", {"status": status})

    async def _ask(self, key: str, path: str, body: object = None, method: str = "POST") -> Any:
        line, data = (f"GET {path}", "") if body is None else (f"{method} {path}", json.dumps(body))
        answer = await wire.request(self._port, line, data.encode(), wire.bearer(key))
        if answer.status not in (200, 201):
            raise RefusedError(f"{line}: {answer.status} {answer.body.decode()}")
        return answer.json()


async def wait_while(read: Callable[[], Awaitable[Document]], *phases: str) -> Document:
    """Reads an intent while it awaits its preview or is in one of these phases.

    After a deadline it returns the intent as it is, and the judge reports what is missing.
    """
    deadline = time.monotonic() + _WAIT_SECONDS_MAX
    while True:
        intent = await read()
        rules = [reason["rule"] for reason in intent["reasons"] if intent["phase"] == "held"]
        is_pending = "preview_pending" in rules or intent["phase"] in phases
        if not is_pending or time.monotonic() > deadline:
            return intent
        # The parameter `wait` waits only for a decision, and neither for a preview nor a write.
        await asyncio.sleep(_POLL_SECONDS)
