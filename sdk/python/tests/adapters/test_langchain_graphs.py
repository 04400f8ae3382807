"""Tools without a gate next to gated ones."""

import asyncio
import json

import pytest
from adapter_support import contacts
from langchain_core.tools import tool
from langgraph.checkpoint.memory import InMemorySaver
from test_langchain import NAME, agent_of, graph_of, intent_ids, thread, told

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
