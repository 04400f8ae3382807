"""A CrewAI agent whose update of 847 contacts waits until a person approves it."""

import json
import os
from typing import Any

# CrewAI reads these when it is imported.
os.environ["CREWAI_DISABLE_TELEMETRY"] = os.environ["CREWAI_DISABLE_VERSION_CHECK"] = "true"

from crewai import Agent, BaseLLM, Crew, Task
from crewai.tools import tool

from quorum_gate import Gate
from quorum_gate.adapters.crewai import guard_tool

RECORDS = [{"id": f"c{number}", "tier": "gold"} for number in range(847)]


class ScriptedModel(BaseLLM):
    """Needs no API key: calls the tool, then repeats its result."""

    def supports_function_calling(self) -> bool:
        return True

    def call(self, messages: Any, *_: Any, **__: Any) -> Any:
        if results := [message["content"] for message in messages if message["role"] == "tool"]:
            return results[-1]
        function = {"name": "update_contacts", "arguments": json.dumps({"records": RECORDS})}
        return [{"id": "call_0", "function": function}]


@tool
def update_contacts(records: list[dict[str, str]]) -> str:
    """Update contacts in the CRM."""
    print(f"CRM: wrote {len(records)} contacts")
    return f"updated {len(records)} contacts"


agent = Agent(
    role="CRM clerk",
    goal="Keep the contacts up to date.",
    backstory="You look after the CRM.",
    llm=ScriptedModel(model="scripted"),  # a real model: "openai/gpt-5"
    tools=[guard_tool(Gate(), update_contacts, "crm.contacts")],
)
task = Task(
    description="Move all contacts to the gold tier.", expected_output="A line.", agent=agent
)
print(Crew(agents=[agent], tasks=[task], tracing=False).kickoff())
