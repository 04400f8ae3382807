"""A call that was rolled back is not reported as a success."""

from typing import Any

import pytest
from clients import intent_in, text_of
from processes import Gate, Processes
from test_hook import Hook, denial


@pytest.mark.routes("stdio", "child", "handshake")
def test_the_result_and_the_repeats_of_an_undone_call_say_so(shop: Any, gate: Gate) -> None:
    client = shop.connect("--run-on", "repeat")
    call = intent_in(client.call("held_once", {"a": 1}))
    gate.write_and_undo(call)
    # The first repeat finds the undelivered result, and the second the policy's dedup window.
    results = [client.call("held_once", {"a": 1}) for _ in range(2)]
    for result in [*results, client.result(call)]:
        assert result["isError"] and "a rollback has since undone" in text_of(result)


def test_the_hook_tells_a_repeat_that_its_call_was_undone(processes: Processes, gate: Gate) -> None:
    hook = Hook(processes, gate)
    gate.write_and_undo(intent_in(denial(hook.before("held_once", {"a": 1}))))
    for use in [hook.use, None]:
        assert "a rollback has since undone" in denial(hook.before("held_once", {"a": 1}, use))
