"""A Pydantic AI agent whose update of 847 contacts is deferred until a person approves it."""

from pydantic_ai import Agent, DeferredToolRequests
from pydantic_ai.messages import ModelMessage, ModelResponse, TextPart, ToolCallPart, ToolReturnPart
from pydantic_ai.models.function import AgentInfo, FunctionModel

from quorum_gate import Gate
from quorum_gate.adapters.pydantic_ai import GateCapability

RECORDS = [{"id": f"c{number}", "tier": "gold"} for number in range(847)]


def script(messages: list[ModelMessage], _: AgentInfo) -> ModelResponse:
    """Needs no API key: calls the tool, then repeats its result."""
    if isinstance(last := messages[-1].parts[-1], ToolReturnPart):
        return ModelResponse([TextPart(str(last.content))])
    return ModelResponse([ToolCallPart("update_contacts", {"records": RECORDS})])


def update_contacts(records: list[dict[str, str]]) -> str:
    """Update contacts in the CRM."""
    print(f"CRM: wrote {len(records)} contacts")
    return f"updated {len(records)} contacts"


gate = Gate()
agent = Agent[None, str | DeferredToolRequests](
    FunctionModel(script),  # a real model: "openai:gpt-5"
    output_type=[str, DeferredToolRequests],
    tools=[update_contacts],
    capabilities=[GateCapability(gate, {"update_contacts": "crm.contacts"})],
)

result = agent.run_sync("Move all contacts to the gold tier.")
while isinstance(result.output, DeferredToolRequests):
    for held in result.output.metadata.values():
        print(f"Held. Decide at {held['url']}")
        gate.wait(held["intent_id"])
    result = agent.run_sync(
        message_history=result.all_messages(),  # with all_messages_json(), any process can resume
        deferred_tool_results=result.output.build_results(approve_all=True),  # only wakes the run
    )
print(result.output)
