"""Sends the calls of calls.json through one entrance of the gate, for comparison with curl.

Standard library only, so that every test environment can import it. Each run needs a fresh gate
with the policies of POLICIES, since dedup windows belong to the gate and not to the agent:

    ours = observe(first.endpoint, first.agent_key, send)
    assert_equal(ours, through_curl(second.endpoint, second.agent_key))
"""

from __future__ import annotations

import json
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.request import ProxyHandler, Request, build_opener

POLICIES = Path(__file__).parent / "policies"
SERVER = "shop"
TIMEOUT_SECONDS = 180


@dataclass(frozen=True)
class Call:
    """A tool call, and the `status` that a submit of it is expected to get."""

    tool: str
    status: str
    arguments: dict[str, Any]

    @property
    def resource(self) -> str:
        return f"mcp.{SERVER}.{self.tool}"


@dataclass(frozen=True)
class Decision:
    """What the gate recorded of a call. A duplicate has only the position of the first call."""

    outcome: str
    phase: str | None = None
    resource: str | None = None
    trigger: str | None = None
    rules: tuple[tuple[str | None, str, str], ...] = ()
    rules_digest: str | None = None
    payload_hash: str | None = None
    record_count: int | None = None
    duplicate_of: int | None = None


CALLS = [Call(**call) for call in json.loads(POLICIES.with_name("calls.json").read_bytes())]

_OUTCOMES = {
    "approved": "allow",
    "pending_approval": "hold",
    "blocked": "block",
    "duplicate_blocked": "duplicate",
}


def observe(endpoint: str, agent_key: str, send: Callable[[Call], object]) -> list[Decision]:
    """Calls `send` for each call in order, and reads from the gate what became of it.

    `send` carries out what is allowed, does not wait for what is held, and returns what its caller
    was told. The gate stores no intent for a duplicate, so there the text must name the first one.
    """
    opener = build_opener(ProxyHandler({}))

    def get(path: str) -> Any:
        request = Request(endpoint + path, headers={"Authorization": f"Bearer {agent_key}"})
        with opener.open(request, timeout=TIMEOUT_SECONDS) as response:
            return json.load(response)

    positions: dict[str, int] = {}
    decisions = []
    for position, call in enumerate(CALLS):
        told = str(send(call))
        new = [one for one in get("/v1/intents?limit=100")["intents"] if one["id"] not in positions]
        if not new:
            named = [first for intent_id, first in positions.items() if intent_id in told]
            assert len(named) == 1, f"{call} made no intent and names no earlier one: {told}"
            decisions.append(Decision("duplicate", duplicate_of=named[0]))
            continue
        assert len(new) == 1, f"{call} made {len(new)} intents"
        intent = new[0]
        positions[intent["id"]] = position
        decision = get(f"/v1/intents/{intent['id']}/decision")
        decisions.append(
            Decision(
                outcome=decision["outcome"],
                phase=intent["phase"],
                resource=intent["resource"],
                trigger=intent["trigger"],
                rules=tuple((r.get("gate"), r["rule"], r["outcome"]) for r in decision["reasons"]),
                rules_digest=decision["rules_digest"],
                payload_hash=intent["payload_hash"],
                record_count=intent["record_count"],
            )
        )
    return decisions


def through_curl(endpoint: str, agent_key: str) -> list[Decision]:
    """The reference: submit, execute and report with the real curl."""

    def post(path: str, body: object) -> Any:
        command = ["curl", "--disable", "--silent", "--show-error", "--noproxy", "*"]
        command += ["-H", f"Authorization: Bearer {agent_key}"]
        command += ["-H", "Content-Type: application/json", "--data-binary", "@-", endpoint + path]
        sent = json.dumps(body, ensure_ascii=False).encode()
        return json.loads(subprocess.check_output(command, input=sent, timeout=TIMEOUT_SECONDS))

    def send(call: Call) -> object:
        intent = {"resource": call.resource, "trigger": "write", "payload": call.arguments}
        answer = post("/v1/intents", {**intent, "expiresIn": "3d"})
        if answer.get("status") == "approved":
            order = post(f"/v1/intents/{answer['intentId']}/execute", {})
            post(f"/v1/executions/{order['execution_id']}/report", {"status": "succeeded"})
        return answer

    return observe(endpoint, agent_key, send)


def assert_equal(ours: list[Decision], reference: list[Decision]) -> None:
    """Fails with every call that differs from the reference, or from its expected status."""
    problems = []
    for call, one, other in zip(CALLS, ours, reference, strict=True):
        if one != other or one.outcome != _OUTCOMES[call.status]:
            problems.append(f"{call}\n   got: {one}\n  curl: {other}")
    assert not problems, "\n".join(problems)
