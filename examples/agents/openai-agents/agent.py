"""An agent of the OpenAI Agents SDK whose update of 847 contacts pauses until it is approved."""

import asyncio
import uuid
from typing import Any

from agents import Agent, Runner, function_tool, set_tracing_disabled
from agents.testing import ModelCall, ModelStep, ScriptedModel, assistant_message, function_call
from pydantic import BaseModel

from quorum_gate import AsyncGate
from quorum_gate.adapters.openai_agents import guard_tool, held_intents, wake

RECORDS = [{"id": f"c{number}", "tier": "gold"} for number in range(847)]


def script(call: ModelCall) -> Any:
    """Needs no API key: calls the tool, then repeats its result."""
    if "output" in call.input[-1]:
        return [assistant_message(call.input[-1]["output"])]
    return [function_call("update_contacts", {"records": RECORDS}, call_id=uuid.uuid4().hex)]


class Contact(BaseModel):
    id: str
    tier: str


@function_tool
def update_contacts(records: list[Contact]) -> str:
    """Update contacts in the CRM."""
    print(f"CRM: wrote {len(records)} contacts")
    return f"updated {len(records)} contacts"


async def main() -> None:
    gate = AsyncGate()
    agent = Agent(
        "CRM clerk",
        model=ScriptedModel([ModelStep.respond(script)] * 2),  # a real model: "gpt-5"
        tools=[guard_tool(gate, update_contacts, "crm.contacts")],
    )
    result = await Runner.run(agent, "Move all contacts to the gold tier.")
    while result.interruptions:
        state = result.to_state()  # with state.to_string(), any process can resume
        for intent in await held_intents(state):
            print(f"Held. Decide at {intent.url}")
            await gate.wait(intent.id)
        result = await Runner.run(agent, await wake(state))
    print(result.final_output)


set_tracing_disabled(True)
asyncio.run(main())
