"""An AutoGen agent whose update of 847 contacts waits until a person approves it.

The decorator is all it takes, here and in any other framework that calls Python functions.
"""

import asyncio
import json

from autogen_agentchat.agents import AssistantAgent
from autogen_core import FunctionCall
from autogen_core.models import CreateResult, RequestUsage
from autogen_ext.models.replay import ReplayChatCompletionClient

from quorum_gate import Gate

RECORDS = [{"id": f"c{number}", "tier": "gold"} for number in range(847)]


def scripted_model() -> ReplayChatCompletionClient:
    """Needs no API key: calls the tool."""
    calls = [FunctionCall("call_0", json.dumps({"records": RECORDS}), "update_contacts")]
    usage = RequestUsage(prompt_tokens=0, completion_tokens=0)
    reply = CreateResult(finish_reason="function_calls", content=calls, usage=usage, cached=False)
    model = ReplayChatCompletionClient([reply])
    model.model_info["function_calling"] = True
    return model


gate = Gate()


@gate.guard(resource="crm.contacts")
async def update_contacts(records: list[dict[str, str]]) -> str:
    """Update contacts in the CRM."""
    print(f"CRM: wrote {len(records)} contacts")
    return f"updated {len(records)} contacts"


model = scripted_model()  # a real model: OpenAIChatCompletionClient(model="gpt-5")
agent = AssistantAgent("clerk", model, tools=[update_contacts])
result = asyncio.run(agent.run(task="Move all contacts to the gold tier."))
print(result.messages[-1].to_text())
