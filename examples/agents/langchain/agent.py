"""A LangChain agent whose update of 847 contacts is interrupted until a person approves it."""

import uuid
from typing import Any

from langchain.agents import create_agent
from langchain_core.language_models import BaseChatModel
from langchain_core.messages import AIMessage, BaseMessage, HumanMessage, ToolMessage
from langchain_core.outputs import ChatGeneration, ChatResult
from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.memory import InMemorySaver
from langsmith import configure

from quorum_gate import Gate
from quorum_gate.adapters.langchain import GateMiddleware

RECORDS = [{"id": f"c{number}", "tier": "gold"} for number in range(847)]


class ScriptedModel(BaseChatModel):
    """Needs no API key: calls the tool, then repeats its result."""

    @property
    def _llm_type(self) -> str:
        return "scripted"

    def bind_tools(self, *_: Any, **__: Any) -> "ScriptedModel":
        return self

    def _generate(self, messages: list[BaseMessage], *_: Any, **__: Any) -> ChatResult:
        call = {"id": "call_0", "name": "update_contacts", "args": {"records": RECORDS}}
        last = messages[-1]
        is_done = isinstance(last, ToolMessage)
        message = AIMessage(last.content) if is_done else AIMessage("", tool_calls=[call])
        return ChatResult(generations=[ChatGeneration(message=message)])


def update_contacts(records: list[dict[str, str]]) -> str:
    """Update contacts in the CRM."""
    print(f"CRM: wrote {len(records)} contacts")
    return f"updated {len(records)} contacts"


configure(enabled=False)  # no tracing
gate = Gate()
agent = create_agent(
    ScriptedModel(),  # a real model: "openai:gpt-5"
    [update_contacts],
    middleware=[GateMiddleware(gate, {"update_contacts": "crm.contacts"})],
    checkpointer=InMemorySaver(),  # with SqliteSaver or PostgresSaver, any process can resume
)

config: RunnableConfig = {"configurable": {"thread_id": str(uuid.uuid4())}}
result = agent.invoke({"messages": [HumanMessage("Move all contacts to the gold tier.")]}, config)
while "__interrupt__" in result:
    for held in result["__interrupt__"]:
        print(f"Held. Decide at {held.value['url']}")
        gate.wait(held.value["intent_id"])
    result = agent.invoke(None, config)
print(result["messages"][-1].content)
