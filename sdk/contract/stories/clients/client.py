"""A program that uses the Python SDK. It makes one guarded call for each line of its input."""

from __future__ import annotations

import asyncio
import json
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

from quorum_gate import Gate, GateError, Undo, record_outcomes

_THREADS_MAX = 256

gate = Gate()


async def call(command: dict[str, Any]) -> dict[str, Any]:
    receipts: list[str] = []

    def write(**payload: Any) -> str:
        with closing(HTTPConnection("127.0.0.1", command["target_port"])) as target:
            target.request("POST", f"/write/{command['place']}", json.dumps(payload))
            receipts.append(json.load(target.getresponse()))
        return receipts[-1]

    async def write_async(**payload: Any) -> str:
        return await asyncio.to_thread(write, **payload)

    payload = command["payload"]
    guard = gate.guard(
        command["resource"],
        action="write",
        scope=command["place"],
        key=command["key"],
        join=command["join"] or None,
        hold="raise",
        undo=Undo(lambda _: list(receipts), lambda *_: None),
    )
    with record_outcomes() as outcomes:
        if command["variant"] == "async":
            receipt = await guard(write_async)(**payload)
        else:
            receipt = await asyncio.to_thread(guard(write), **payload)
    outcome = outcomes[-1]
    return {"receipt": receipt, "intent": outcome.intent_id, "is_replay": outcome.is_replay}


async def answer(command: dict[str, Any]) -> None:
    try:
        told = await call(command)
    except (Exception, asyncio.CancelledError) as error:
        intent = error.intent_id if isinstance(error, GateError) else None
        told = {"error": type(error).__name__, "message": str(error), "intent": intent}
        told["for_model"] = error.for_model if isinstance(error, GateError) else ""
    print(json.dumps({"id": command["id"], **told}), flush=True)


async def main() -> None:
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(_THREADS_MAX))
    calls: dict[int, asyncio.Task[None]] = {}
    while line := await asyncio.to_thread(sys.stdin.readline):
        command = json.loads(line)
        if "cancel" in command:
            calls[command["cancel"]].cancel()
        else:
            calls[command["id"]] = asyncio.create_task(answer(command))


if __name__ == "__main__":
    asyncio.run(main())
