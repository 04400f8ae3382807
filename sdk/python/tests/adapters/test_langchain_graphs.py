"""Tools without a gate next to gated ones, and subagents."""

import asyncio
import json

import pytest
from adapter_support import contacts
from langchain.agents import create_agent
from langchain_core.tools import StructuredTool, tool
from langgraph.checkpoint.memory import InMemorySaver
from test_langchain import NAME, Model, agent_of, graph_of, intent_ids, thread, told

from quorum_gate import Misconfigured
from quorum_gate.adapters.langchain import GateMiddleware

NOTE = ("add_note", {"text": "asked"})


def ask(*calls):
    return {"messages": [("user", json.dumps(calls))]}


def invoke(graph, given, config, is_async):
    return asyncio.run(graph.ainvoke(given, config)) if is_async else graph.invoke(given, config)


def with_notes(crm, build):
    notes = []

    @tool
    def add_note(text: str) -> str:
        """Adds a note."""
        notes.append(text)
        return "noted"

    gated = GateMiddleware(crm.dev.agent, {NAME: crm.resource})
    return build([tool(crm.function()), add_note], gated, InMemorySaver()), notes


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize("build", [agent_of, graph_of])
def test_a_resume_does_not_run_a_sibling_again(crm, build, is_async):
    (graph, notes), config = with_notes(crm, build), thread()
    result = invoke(graph, ask(NOTE, (NAME, contacts(3)), (NAME, contacts(4))), config, is_async)
    while held := intent_ids(result):
        crm.dev.reviewer.approve(held[0])
        result = invoke(graph, None, config, is_async)
    assert notes == ["asked"]
    assert sorted(len(write["records"]) for write in crm.writes) == [3, 4]


def test_a_call_that_is_held_after_a_sibling_has_run_does_not_interrupt(crm):
    graph, notes = with_notes(crm, graph_of)
    result = graph.invoke(ask(NOTE, (NAME, contacts(3))), thread() | {"max_concurrency": 1})
    assert "Held" in told(result)[1]
    assert (notes, crm.writes, intent_ids(result)) == (["asked"], [], [])


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize("protection", [None, "middleware", "guard"])
def test_a_subagent_cannot_run_an_inherited_tool_without_the_gate(crm, protection, is_async):
    gated, function = GateMiddleware(crm.dev.agent, {NAME: crm.resource}), crm.function()
    if protection == "guard":
        function = crm.dev.agent.guard(crm.resource)(function)
    middleware = [gated] if protection == "middleware" else []
    subagent = create_agent(Model(), [function], middleware=middleware)

    def delegate() -> str:
        """Has a subagent do it."""
        return told(subagent.invoke(ask((NAME, contacts(1)))))[0]

    async def adelegate() -> str:
        return told(await subagent.ainvoke(ask((NAME, contacts(1)))))[0]

    tools = [function, StructuredTool.from_function(delegate, adelegate)]
    given = (agent_of(tools, gated, InMemorySaver()), ask(("delegate", {})), thread(), is_async)
    if protection is None:
        with pytest.raises(Misconfigured, match="subagent"):
            invoke(*given)
    else:
        assert told(invoke(*given)) == ["written"]
    assert len(crm.writes) == len(crm.intents()) == (0 if protection is None else 1)


def test_a_resume_continues_although_the_tool_was_built_with_other_constants(crm):
    def agent(request_id):
        def update_contacts(records: list[dict]) -> str:
            """Updates contacts."""
            return crm.write(request=request_id)

        return agent_of(
            [update_contacts], GateMiddleware(crm.dev.agent, {NAME: crm.resource}), saver
        )

    saver, config = InMemorySaver(), thread()
    crm.dev.reviewer.approve(*intent_ids(agent("a").invoke(ask((NAME, contacts(3))), config)))
    assert told(agent("b").invoke(None, config)) == ["written"]
