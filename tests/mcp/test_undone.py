"""A call that was rolled back is not reported as a success."""

from typing import Any

import pytest
from clients import intent_in, text_of
from processes import Gate


@pytest.mark.routes("stdio", "child", "handshake")
def test_the_result_of_an_undone_call_is_an_error(shop: Any, gate: Gate) -> None:
    client = shop.connect("--run-on", "repeat")
    call = intent_in(client.call("held_write", {"set": 1}))
    claim = {"destinations": [gate.intent(call)["resource"]]}

    def work(claim: dict[str, Any], **report: Any) -> None:
        order = gate.ask("/v1/executions/claim", claim, key=gate.admin_key)
        path = f"/v1/executions/{order['execution_id']}/report"
        gate.ask(path, {"status": "succeeded", **report}, key=order["execution_token"])

    gate.approve(call)
    work(claim, undo={"function": "write", "before": 0, "after": 1})
    rollback = gate.ask(f"/v1/intents/{call}/rollback", {}, key=gate.agent_key)["intentId"]
    assert not client.result(call).get("isError")

    gate.approve(rollback)
    work(claim | {"restores": ["write"]})
    result = client.result(call)
    assert result["isError"] and "a rollback has since undone" in text_of(result)
