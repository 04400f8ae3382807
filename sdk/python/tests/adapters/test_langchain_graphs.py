"""Tools without a gate next to gated ones, subagents, and calls that a run gives up."""

import asyncio
import json
import operator
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from multiprocessing.pool import ThreadPool
from threading import Barrier
from types import SimpleNamespace
from typing import Annotated

import pytest
from adapter_support import cancel_when_held, contacts
from langchain.agents import create_agent
from langchain.agents.middleware import wrap_tool_call
from langchain.tools import ToolRuntime
from langchain_core.messages import AIMessage, ToolMessage
from langchain_core.tools import StructuredTool, tool
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.func import task
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.prebuilt import ToolNode
from langgraph.types import Command, interrupt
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


class Spending(MessagesState):
    spent: Annotated[int, operator.add]


@pytest.mark.parametrize("way", ["sync", "async", "guarded", "update_state", "subgraph", "exit"])
def test_a_resume_keeps_the_graph_update_of_a_sibling_that_has_written(crm, way):
    def buy(price: int, runtime: ToolRuntime) -> Command:
        """Buys."""
        message = ToolMessage(crm.write(price=price), tool_call_id=runtime.tool_call_id, artifact=7)
        return Command(update={"spent": price, "messages": [message]})

    def build():
        gated = GateMiddleware(crm.dev.agent, dict.fromkeys([NAME, "buy"], crm.resource))
        hooks = {"wrap_tool_call": gated.wrap_tool_call, "awrap_tool_call": gated.awrap_tool_call}
        function = crm.dev.agent.guard(crm.resource)(buy) if way == "guarded" else buy
        node = ToolNode([function, crm.function()], **hooks)
        if way == "subgraph":
            node = StateGraph(Spending).add_node("inner", node).add_edge(START, "inner").compile()
        graph = StateGraph(Spending).add_node("tools", node)
        graph.add_node("model", lambda state: {"messages": Model().invoke(state["messages"])})
        return graph.add_edge(START, "model").add_edge("model", "tools").compile(saver)

    def run(given):
        if way == "async":
            return asyncio.run(build().ainvoke(given, config))
        return build().invoke(given, config, durability="exit" if way == "exit" else None)

    saver, config = InMemorySaver(), thread() | {"max_concurrency": 1}
    crm.dev.reviewer.approve(*intent_ids(run(ask(("buy", {"price": 50}), (NAME, contacts(3))))))
    if way == "update_state":
        build().update_state(config, {"spent": 0})
    result = run(None)
    assert (result["spent"], told(result)) == (50, ["written"] * 2)
    assert result["messages"][-2].artifact == 7
    assert crm.writes == [{"price": 50}, contacts(3)]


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


def in_pool(work):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(work).result()


def in_thread(work):
    with ThreadPool(1) as threads:
        return threads.apply(work)


@pytest.mark.parametrize("start", [in_pool, in_thread])
@pytest.mark.parametrize("is_shared", [True, False], ids=["inherited", "only its name"])
def test_a_subagent_in_a_thread_cannot_run_an_inherited_tool(crm, is_shared, start):
    function = crm.function()
    subagent = create_agent(Model(), [function if is_shared else crm.function()])

    def delegate() -> str:
        """Has a subagent do it."""
        return told(start(lambda: subagent.invoke(ask((NAME, contacts(3))))))[0]

    gated = GateMiddleware(crm.dev.agent, {NAME: crm.resource})
    with pytest.raises(Misconfigured, match="subagent") if is_shared else nullcontext():
        agent_of([function, delegate], gated, None).invoke(ask(("delegate", {})))
    assert len(crm.writes) == (0 if is_shared else 1)


def test_an_unrelated_agent_may_share_a_pool_with_a_busy_gated_agent(crm):
    function, turns = crm.function(), Barrier(2, timeout=120)

    def search() -> str:
        """Starts the shared pool's thread, and stays busy."""
        shared.submit(turns.wait).result()
        return str(turns.wait())

    agent = agent_of([function, search], GateMiddleware(crm.dev.agent, {NAME: crm.resource}), None)
    with ThreadPoolExecutor(1) as shared, ThreadPoolExecutor(1) as own:
        own.submit(agent.invoke, ask(("search", {})))
        turns.wait()
        other = shared.submit(create_agent(Model(), [function]).invoke, ask((NAME, contacts(3))))
        shared.submit(turns.wait)
    assert told(other.result()) == ["written"]


def test_a_later_node_without_a_tool_node_cannot_run_the_tool(crm):
    shared = StructuredTool.from_function(crm.function())
    first = agent_of([shared], GateMiddleware(crm.dev.agent, {NAME: crm.resource}), None)
    call = {"type": "tool_call", "id": "1", "name": NAME, "args": contacts(3)}
    graph = StateGraph(MessagesState).add_sequence(
        [("first", first), ("second", lambda _: {"messages": [shared.invoke(call)]})]
    )
    with pytest.raises(Misconfigured, match="subagent"):
        graph.add_edge(START, "first").compile().invoke(ask())
    assert crm.writes == []


@pytest.mark.parametrize("is_async", [False, True])
def test_a_later_node_cannot_run_the_tool_without_the_gate(crm, is_async):
    function = crm.function()
    first = agent_of([function], GateMiddleware(crm.dev.agent, {NAME: crm.resource}), None)
    second = create_agent(Model(), [function])
    graph = StateGraph(MessagesState).add_sequence(
        [("first", first), ("ask", lambda _: ask((NAME, contacts(3)))), ("second", second)]
    )
    with pytest.raises(Misconfigured, match="subagent"):
        invoke(graph.add_edge(START, "first").compile(), ask(), None, is_async)
    assert crm.writes == []
    assert told(second.invoke(ask((NAME, contacts(1))))) == ["written"]


def plain_graph_of(tools, _, saver):
    return graph_of(tools, SimpleNamespace(wrap_tool_call=None, awrap_tool_call=None), saver)


def with_subagent(crm, build):
    def parent(tools, gated, saver):
        def delegate() -> str:
            """Has a subagent do it."""
            return told(agent_of(tools, gated, None).invoke(ask((NAME, contacts(3)))))[0]

        return build([*tools, delegate], gated, saver)

    return with_notes(crm, parent)


@pytest.mark.parametrize("build", [agent_of, graph_of, plain_graph_of])
@pytest.mark.parametrize("is_async", [False, True])
def test_a_subagents_held_call_does_not_run_a_sibling_again(crm, build, is_async):
    (graph, notes), config = with_subagent(crm, build), thread()
    result = invoke(graph, ask(NOTE, ("delegate", {})), config, is_async)
    assert intent_ids(result) or build is not agent_of
    for held in intent_ids(result):
        crm.dev.reviewer.approve(held)
        invoke(graph, None, config, is_async)
    assert notes == ["asked"]


def test_a_subagent_pauses_a_plain_tool_node_before_a_sibling_starts(crm):
    (graph, notes), config = with_subagent(crm, plain_graph_of), thread() | {"max_concurrency": 1}
    crm.dev.reviewer.approve(*intent_ids(graph.invoke(ask(("delegate", {}), NOTE), config)))
    assert told(graph.invoke(None, config)) == ["written", "noted"]
    assert notes == ["asked"]


def test_a_subagent_with_its_own_thread_pauses_next_to_a_sibling(crm):
    def parent(tools, gated, saver):
        def delegate() -> str:
            """Has a subagent do it."""
            subagent = agent_of(tools, gated, InMemorySaver())
            return " ".join(intent_ids(subagent.invoke(ask((NAME, contacts(3))), thread())))

        return plain_graph_of([*tools, delegate], gated, saver)

    graph, _ = with_notes(crm, parent)
    result = graph.invoke(ask(NOTE, ("delegate", {}), NOTE), thread() | {"max_concurrency": 1})
    assert told(result) == ["noted", crm.intents()[0].id, "noted"]


def test_a_node_with_two_tool_nodes_does_not_run_the_first_again(crm):
    def one_by_one(tools, gated, saver):
        def run_tools(state):
            node = ToolNode(tools, wrap_tool_call=gated.wrap_tool_call)
            calls = Model().invoke(state["messages"]).tool_calls
            turns = [AIMessage("", id=call["id"], tool_calls=[call]) for call in calls]
            return [node.invoke({"messages": [turn]}) for turn in turns][-1]

        graph = StateGraph(MessagesState).add_node(run_tools).add_edge(START, "run_tools")
        return graph.compile(saver)

    graph, notes = with_notes(crm, one_by_one)
    result = graph.invoke(ask(NOTE, (NAME, contacts(3))), thread())
    assert (notes, intent_ids(result)) == (["asked"], [])
    assert "Held" in told(result)[0]


@pytest.mark.parametrize(
    ("build", "denial", "is_async"),
    [(agent_of, {"decisions": [{"type": "reject"}]}, True), (graph_of, False, False)],
)
def test_a_denied_call_is_withdrawn(crm, build, denial, is_async):
    (graph, notes), config = with_notes(crm, build), thread()
    invoke(graph, ask((NAME, contacts(3)), NOTE), config, is_async)
    assert "Cancelled" in told(invoke(graph, Command(resume=denial), config, is_async))[0]
    assert (crm.phases(), notes) == (["cancelled"], ["asked"])


def approve_all(crm):
    for intent in crm.intents():
        if intent.phase == "held":
            crm.dev.reviewer.approve(intent.id)


@pytest.mark.parametrize(("is_async", "is_guarded"), [(False, False), (True, True)])
@pytest.mark.parametrize("build", [agent_of, graph_of])
def test_a_denial_after_approval_withdraws_the_call(crm, build, is_async, is_guarded):
    gated, config = GateMiddleware(crm.dev.agent, {NAME: crm.resource}), thread()
    graph = build([crm.guarded_if(is_guarded)], gated, InMemorySaver())
    paused = invoke(graph, ask((NAME, contacts(3)), (NAME, contacts(4))), config, is_async)
    early = {one.id: True for one in paused["__interrupt__"]}
    paused = invoke(graph, Command(resume=early), config, is_async)
    approve_all(crm)
    invoke(graph, Command(resume={paused["__interrupt__"][0].id: False}), config, is_async)
    # The calls of one ToolNode share an interrupt, so the denial may be meant for either.
    other = "succeeded" if build is agent_of else "cancelled"
    assert sorted(crm.phases()) == ["cancelled", other]
    assert crm.dev.agent.intent(intent_ids(paused)[0]).phase == "cancelled"


def test_a_denial_after_approval_reaches_a_subagent(crm):
    (graph, _), config = with_subagent(crm, agent_of), thread()
    graph.invoke(ask(("delegate", {})), config)
    approve_all(crm)
    denial = Command(resume={"decisions": [{"type": "reject"}]})
    assert "Cancelled" in told(graph.invoke(denial, config))[0]
    assert (crm.phases(), crm.writes) == (["cancelled"], [])


def test_the_answer_to_an_earlier_interrupt_is_no_denial(crm):
    def one_by_one(tools, gated, saver):
        def run_tools(state):
            assert interrupt("Send a copy?") is False
            node = ToolNode(tools, wrap_tool_call=gated.wrap_tool_call)
            for call in Model().invoke(state["messages"]).tool_calls:
                node.invoke({"messages": [AIMessage("", id=call["id"], tool_calls=[call])]})

        graph = StateGraph(MessagesState).add_node(run_tools).add_edge(START, "run_tools")
        return graph.compile(saver)

    (graph, _), config = with_notes(crm, one_by_one), thread()
    graph.invoke(ask((NAME, contacts(3)), (NAME, contacts(4))), config)
    for answer in (False, True, False):
        approve_all(crm)
        result = graph.invoke(Command(resume=answer), config)
    assert (crm.writes, intent_ids(result)) == ([contacts(3)], [])


@pytest.mark.parametrize("is_async", [False, True])
def test_a_call_is_withdrawn_when_its_thread_goes_on_without_it(crm, is_async):
    (graph, _), config = with_notes(crm, agent_of), thread()
    invoke(graph, ask((NAME, contacts(3))), config, is_async)
    invoke(graph, ask(NOTE), config, is_async)
    assert crm.phases() == ["cancelled"]


@pytest.mark.parametrize("is_guarded", [False, True])
def test_a_cancelled_call_is_withdrawn_and_its_resume_asks_again(crm, is_guarded):
    def agent(hold):
        return agent_of(
            tools, GateMiddleware(crm.dev.agent, {NAME: crm.resource}, hold=hold), saver
        )

    tools, saver, config = [crm.guarded_if(is_guarded)], InMemorySaver(), thread()
    run = agent("wait").ainvoke(ask((NAME, contacts(3))), config)
    assert asyncio.run(cancel_when_held(crm, run)) == "cancelled"
    crm.dev.reviewer.approve(*intent_ids(agent("suspend").invoke(None, config)))
    assert told(agent("suspend").invoke(None, config)) == ["written"]
    assert crm.phases() == ["succeeded", "cancelled"]


def test_a_later_middleware_may_supply_the_gated_tool(crm):
    @wrap_tool_call
    def supply(request, handler):
        return handler(request.override(tool=tool(crm.function())))

    gated = GateMiddleware(crm.dev.agent, {NAME: crm.resource})
    agent = agent_of([], gated, None, after=[supply])
    assert told(agent.invoke(ask((NAME, contacts(1))))) == ["written"]


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize("is_task", [False, True])
def test_a_tool_that_a_node_calls_itself_runs_once(crm, is_task, is_async):
    def by_hand(tools, gated, saver):
        def note():
            return tools[1].invoke(NOTE[1])

        def run_tools(state):
            task(note)().result() if is_task else note()
            return agent_of(tools, gated, None).invoke(state)

        graph = StateGraph(MessagesState).add_node(run_tools).add_edge(START, "run_tools")
        return graph.compile(saver)

    (graph, notes), config = with_notes(crm, by_hand), thread()
    result = invoke(graph, ask((NAME, contacts(3))), config, is_async)
    approve_all(crm)
    invoke(graph, None, config, is_async)
    assert (notes, bool(intent_ids(result))) == (["asked"], is_task)


def test_the_programs_own_interrupt_does_not_repeat_a_gated_call(crm):
    def confirm() -> str:
        """Asks the user."""
        return interrupt("Go on?")

    gated = GateMiddleware(crm.dev.agent, {NAME: crm.resource})
    graph, config = graph_of([crm.function(), confirm], gated, InMemorySaver()), thread()
    graph.invoke(ask((NAME, contacts(1)), ("confirm", {})), config)
    assert told(graph.invoke(Command(resume="yes"), config)) == ["written", "yes"]
    assert crm.writes == [contacts(1)]
