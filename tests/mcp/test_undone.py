"""A call that was rolled back is not reported as a success."""

from typing import Any

import pytest
from clients import intent_in, text_of
from processes import Gate, Processes
from test_hook import Hook, denial


def work(gate: Gate, intent: str, restores: list[str] | None = None, **report: Any) -> None:
    """Approves an intent if it is held, and carries it out as a worker."""
    if (found := gate.intent(intent))["phase"] == "held":
        gate.approve(intent)
    claim = {"destinations": [found["resource"]]} | ({"restores": restores} if restores else {})
    order = gate.ask("/v1/executions/claim", claim, key=gate.admin_key)
    path = f"/v1/executions/{order['execution_id']}/report"
    gate.ask(path, {"status": "succeeded", **report}, key=order["execution_token"])


def write_and_undo(gate: Gate, intent: str) -> None:
    work(gate, intent, undo={"function": "write", "before": 0, "after": 1})
    rollback = gate.ask(f"/v1/intents/{intent}/rollback", {}, key=gate.agent_key)["intentId"]
    work(gate, rollback, ["write"])


@pytest.mark.routes("stdio", "child", "handshake")
def test_the_result_and_the_repeats_of_an_undone_call_say_so(shop: Any, gate: Gate) -> None:
    client = shop.connect("--run-on", "repeat")
    call = intent_in(client.call("held_once", {"a": 1}))
    write_and_undo(gate, call)
    # The first repeat finds the undelivered result, and the second the policy's dedup window.
    results = [client.call("held_once", {"a": 1}) for _ in range(2)]
    for result in [*results, client.result(call)]:
        assert result["isError"] and "a rollback has since undone" in text_of(result)


def test_the_hook_tells_a_repeat_that_its_call_was_undone(processes: Processes, gate: Gate) -> None:
    hook = Hook(processes, gate)
    write_and_undo(gate, intent_in(denial(hook.before("held_once", {"a": 1}))))
    for use in [hook.use, None]:
        assert "a rollback has since undone" in denial(hook.before("held_once", {"a": 1}, use))
