"""Guarded functions and tools that a node calls itself."""

import asyncio
from contextlib import suppress

import pytest
from adapter_support import contacts
from langchain_core.tools import tool
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt
from support import rotate_key
from test_langchain import NAME, agent_of, intent_ids, thread
from test_langchain_graphs import approve_all, ask, invoke

from quorum_gate import Gate, Held, Misconfigured
from quorum_gate.adapters.langchain import GateMiddleware

RESUME = Command(resume="yes")


def graph_of_node(node):
    graph = StateGraph(MessagesState).add_node("node", node).add_edge(START, "node")
    return graph.compile(InMemorySaver())


def client_class(crm):
    class Client:
        def __init__(self, region):
            self.region = region

        @crm.dev.agent.guard(crm.resource, hold="raise")
        def update(self, records):
            return crm.write(region=self.region)

    return Client


@pytest.mark.parametrize("is_async", [False, True])
def test_a_resume_does_not_repeat_a_guarded_function(crm, is_async):
    update = crm.dev.agent.guard(crm.resource)(crm.function(is_async))

    def node(_):
        assert [update([]), update([])] == ["written"] * 2
        interrupt("Go on?")

    async def anode(_):
        assert await asyncio.gather(update([]), update([])) == ["written"] * 2
        interrupt("Go on?")

    graph, config = graph_of_node(anode if is_async else node), thread()
    for given, writes in [(ask(), 2), (RESUME, 2), (ask(), 4)]:
        invoke(graph, given, config, is_async)
        assert len(crm.writes) == writes


def test_a_resume_with_a_new_api_key_does_not_repeat_a_call(crm):
    gate, function = Gate(crm.dev.endpoints, crm.dev.register("rotated")), crm.function()

    def node(_):
        assert gate.guard(crm.resource)(function)([]) == "written"
        interrupt("Go on?")

    graph, config = graph_of_node(node), thread()
    graph.invoke(ask(), config)
    gate = Gate(crm.dev.endpoints, rotate_key(crm.dev, gate))
    graph.invoke(RESUME, config)
    assert len(crm.writes) == 1


def test_a_resume_does_not_repeat_a_call_that_the_node_retried(crm):
    update = crm.dev.agent.guard(crm.resource, hold="raise")(crm.function())

    def node(_):
        for decide in (crm.dev.reviewer.reject, crm.dev.reviewer.approve, None):
            try:
                update(**contacts(3))
                break
            except Held as held:
                decide(held.intent_id)
        interrupt("Go on?")

    graph, config = graph_of_node(node), thread()
    graph.invoke(ask(), config)
    graph.invoke(RESUME, config)
    assert crm.phases() == ["succeeded", "rejected"]


def test_a_resume_may_have_new_objects_but_not_other_settings(crm):
    client, regions = client_class(crm), iter(["eu", "us", "eu"])

    def node(_):
        client(next(regions)).update([])
        interrupt("Go on?")

    graph, config = graph_of_node(node), thread()
    graph.invoke(ask(), config)
    with pytest.raises(Misconfigured, match="scope="):
        graph.invoke(None, config)
    graph.invoke(RESUME, config)
    assert crm.writes == [{"region": "eu"}]


def test_a_resume_with_other_settings_does_not_use_the_approval(crm):
    client, regions = client_class(crm), iter(["eu", "us"])

    def node(_):
        with suppress(Held):
            client(next(regions)).update(**contacts(3))
        interrupt("Go on?")

    graph, config = graph_of_node(node), thread()
    graph.invoke(ask(), config)
    approve_all(crm)
    graph.invoke(RESUME, config)
    assert crm.phases() == ["held", "allowed"]


@pytest.mark.parametrize("kind", ["key", "no key", "read-only"])
def test_a_tool_that_is_safe_to_repeat_keeps_the_pause(crm, kind):
    def prepare() -> str:
        """Prepares the update."""
        return "read" if kind == "read-only" else crm.write()

    if kind == "read-only":
        first = tool(prepare).model_copy(update={"metadata": {"readOnlyHint": True}})
    else:
        first = tool(crm.dev.agent.guard(crm.resource, key="k" if kind == "key" else None)(prepare))
    agent = agent_of([crm.function()], GateMiddleware(crm.dev.agent, {NAME: crm.resource}), None)

    def node(state):
        first.invoke({})
        return agent.invoke(state)

    graph, config = graph_of_node(node), thread()
    (held,) = intent_ids(graph.invoke(ask((NAME, contacts(3))), config))
    crm.dev.reviewer.approve(held)
    graph.invoke(None, config)
    assert crm.writes == ([contacts(3)] if kind == "read-only" else [{}, contacts(3)])
