import asyncio
import json
import operator
import signal
import threading
import uuid
from datetime import datetime, timedelta
from pathlib import Path
from typing import Annotated, TypedDict

import pytest
from adapter_scenarios import ProcessScenarios, SharedCodeScenarios, SuspendScenarios, revise_to
from adapter_support import (
    DEADLINE_SECONDS,
    Crm,
    Driver,
    Paused,
    contacts,
    die,
    import_adapter,
    in_process,
    is_replay,
)
from langchain.agents import create_agent
from langchain.agents.middleware import ToolRetryMiddleware, wrap_tool_call
from langchain.tools import InjectedState, ToolRuntime
from langchain_core.language_models import BaseChatModel
from langchain_core.messages import AIMessage, ToolMessage
from langchain_core.outputs import ChatGeneration, ChatResult
from langchain_core.tools import StructuredTool, Tool, ToolException, tool
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.checkpoint.sqlite import SqliteSaver
from langgraph.checkpoint.sqlite.aio import AsyncSqliteSaver
from langgraph.graph import START, MessagesState, StateGraph, add_messages
from langgraph.prebuilt import ToolNode, tools_condition
from langgraph.types import Command
from preview_scenarios import PreviewScenarios
from pydantic import BaseModel, Field
from scope_scenarios import ScopeScenarios

from quorum_gate import Gate, KeyReused, Misconfigured
from quorum_gate.adapters.langchain import GateMiddleware
from quorum_gate.testing import DevGate

NAME = "update_contacts"


class Model(BaseChatModel):
    """Makes the calls that the user's message lists, numbered from 0 in every turn."""

    @property
    def _llm_type(self):
        return "scripted"

    def bind_tools(self, tools, **_):
        return self

    def _generate(self, messages, *_, **__):
        last = messages[-1]
        message = AIMessage(last.content)
        if not isinstance(last, ToolMessage):
            listed = enumerate(json.loads(last.content))
            calls = [{"id": f"call_{n}", "name": name, "args": args} for n, (name, args) in listed]
            message = AIMessage("", tool_calls=calls)
        return ChatResult(generations=[ChatGeneration(message=message)])


def ask(*calls, name=NAME):
    return {"messages": [("user", json.dumps([(name, arguments) for arguments in calls]))]}


def thread(name=None):
    return {"configurable": {"thread_id": name or uuid.uuid4().hex}}


def told(result):
    return [message.content for message in result["messages"] if isinstance(message, ToolMessage)]


def intent_ids(result):
    return [interrupt.value["intent_id"] for interrupt in result.get("__interrupt__", [])]


def agent_of(tools, gated, saver, after=(), before=()):
    return create_agent(Model(), tools, middleware=[*before, gated, *after], checkpointer=saver)


def graph_of(tools, gated, saver):
    hooks = {"wrap_tool_call": gated.wrap_tool_call, "awrap_tool_call": gated.awrap_tool_call}
    graph = StateGraph(MessagesState)
    graph.add_node("model", lambda state: {"messages": Model().invoke(state["messages"])})
    graph.add_node("tools", ToolNode(tools, **hooks))
    graph.add_edge(START, "model").add_edge("tools", "model")
    graph.add_conditional_edges("model", tools_condition)
    return graph.compile(checkpointer=saver)


def simple(crm, function=None, build=agent_of, **options):
    function = function or tool(crm.function())
    gated = GateMiddleware(crm.dev.agent, {function.name: crm.resource})
    return build([function], gated, InMemorySaver(), **options)


class Sync(Driver):
    suspends = True
    raises_tool_errors = True
    has_checkpoints = True
    build = staticmethod(agent_of)

    def call(self, *calls):
        return self.run(ask(*calls, name=self.name), thread(self.conversation))

    def resume(self, paused):
        wake = Command(resume={"approved": True}) if len(paused.intent_ids) < 2 else None
        return self.run(wake, json.loads(paused.state))

    def graph(self, saver):
        targets = {self.name: self.target} if self.target else {}
        gated = GateMiddleware(self.gate, targets, **self.options)
        return self.build([tool(self.function)], gated, saver)

    def run(self, given, config):
        path = str(self.folder / "checkpoints.db")
        with SqliteSaver.from_conn_string(path) as saver:
            result = self.invoke(saver, path, given, config)
        if ids := intent_ids(result):
            return Paused(ids, json.dumps(config))
        return told(result)[-1]

    def invoke(self, saver, path, given, config):
        return self.graph(saver).invoke(given, config)


class Async(Sync):
    is_async = True

    def invoke(self, saver, path, given, config):
        async def run():
            async with AsyncSqliteSaver.from_conn_string(path) as saver:
                return await self.graph(saver).ainvoke(given, config)

        return asyncio.run(run())


class Node(Sync):
    build = staticmethod(graph_of)


class TestSync(SuspendScenarios, SharedCodeScenarios, ScopeScenarios, ProcessScenarios):
    driver, example = Sync, "langchain"


class TestAsync(SuspendScenarios, PreviewScenarios):
    driver = Async


class TestToolNode(SuspendScenarios):
    driver = Node


def run_two_calls(folder, is_resumed):
    crm = Crm(None, folder, "crm.contacts")
    gated = GateMiddleware(Gate(require_scope=False), {NAME: crm.resource})
    with SqliteSaver.from_conn_string(f"{folder}/checkpoints.db") as saver:
        agent = agent_of([tool(crm.function())], gated, saver)
        if not is_resumed:
            assert len(intent_ids(agent.invoke(ask(contacts(3), contacts(4)), thread("t")))) == 2
            die()
        wake = {interrupt.id: True for interrupt in agent.get_state(thread("t")).interrupts}
        assert told(agent.invoke(Command(resume=wake), thread("t"))) == ["written"] * 2


def test_two_held_calls_survive_a_kill_and_25_hours(tmp_path):
    (library,) = Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
    later = {"LD_PRELOAD": str(library), "FAKETIME": "+25h"}
    later |= {"FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_DISABLE_SHM": "1"}
    with DevGate() as dev:
        crm = Crm(dev, tmp_path, "crm.contacts")
        assert in_process(dev, run_two_calls, str(tmp_path), False) == -signal.SIGKILL
        held = dev.held(2)
        dev.restart(env=later)
        for intent in held:
            dev.reviewer.approve(intent.id)
            now = dev.reviewer.intent(intent.id).raw
            created, approved = (time_of(now[name]) for name in ("created_at", "approved_at"))
            assert approved - created >= timedelta(hours=25)
        assert crm.writes == []
        assert in_process(dev, run_two_calls, str(tmp_path), True) == 0
        assert sorted(crm.writes, key=lambda w: len(w["records"])) == [contacts(3), contacts(4)]
        assert {i.id: i.phase for i in crm.intents()} == {i.id: "succeeded" for i in held}
        # A join would have the same outcome; a key that had been forgotten would not.
        assert in_process(dev, replay_two_calls, str(tmp_path)) == 0
        assert (len(crm.writes), len(crm.intents())) == (2, 2)


def time_of(text):
    return datetime.fromisoformat(text.replace("Z", "+00:00"))


def replay_two_calls(folder):
    crm = Crm(None, folder, "crm.contacts")
    with SqliteSaver.from_conn_string(f"{folder}/checkpoints.db") as saver:
        agent = agent_of(
            [tool(crm.function())],
            GateMiddleware(Gate(require_scope=False), {NAME: crm.resource}),
            saver,
        )
        replayed = told(agent.invoke(None, before_tools(agent, thread("t"))))
        assert list(map(is_replay, replayed)) == [True] * 2


def before_tools(agent, config):
    return next(s.config for s in agent.get_state_history(config) if "tools" in s.next)


@pytest.mark.parametrize("build", [agent_of, graph_of])
def test_parallel_calls_are_decided_one_by_one(crm, build):
    agent, config = simple(crm, build=build), thread()
    agent.invoke(ask(contacts(1), contacts(3), contacts(4)), config)
    by_count = {intent.raw["record_count"]: intent.id for intent in crm.intents()}
    crm.dev.reviewer.reject(by_count[3])
    assert intent_ids(agent.invoke(None, config)) == [by_count[4]]
    crm.dev.reviewer.approve(by_count[4])
    first, second, third = told(agent.invoke(None, config))
    assert (first[:7], second[:8], third) == ("written", "Rejected", "written")
    assert crm.writes == [contacts(1), contacts(4)]


def test_an_interrupt_does_not_abandon_the_write_of_a_parallel_call(crm):
    is_held = threading.Event()

    @tool
    async def update_contacts(records: list[dict]) -> str:
        """Updates contacts."""
        assert await asyncio.to_thread(is_held.wait, DEADLINE_SECONDS)
        # More round trips than the held call needs to reach its interrupt.
        for _ in range(10):
            await asyncio.to_thread(crm.intents)
        return crm.write(records=records)

    async def run():
        agent = simple(crm, update_contacts, graph_of)
        running = asyncio.ensure_future(agent.ainvoke(ask(contacts(3), contacts(1)), thread()))
        await asyncio.to_thread(crm.dev.held, earlier + 1)
        is_held.set()
        return await running

    earlier = len(list(crm.dev.reviewer.intents(phase="held")))
    assert len(intent_ids(asyncio.run(run()))) == 1
    assert sorted(intent.phase for intent in crm.intents()) == ["held", "succeeded"]


def test_a_call_id_that_is_reused_in_a_later_turn_is_another_call(crm):
    agent, config = simple(crm), thread()
    for _ in range(2):
        agent.invoke(ask(contacts(1)), config)
    assert len(crm.writes) == 2


@pytest.mark.parametrize("build", [agent_of, graph_of])
def test_a_replayed_checkpoint_gets_the_recorded_result(crm, build):
    agent, config = simple(crm, build=build), thread()
    agent.invoke(ask(contacts(1)), config)
    assert is_replay(*told(agent.invoke(None, before_tools(agent, config))))
    assert len(crm.writes) == 1


def chat_graph(crm, reducer):
    class State(TypedDict):
        chat: Annotated[list, reducer]
        note: str

    calls = [{"id": f"call_{n}", "name": NAME, "args": contacts(n)} for n in (1, 3)]
    hook = GateMiddleware(crm.dev.agent, {NAME: crm.resource}).wrap_tool_call
    node = ToolNode([tool(crm.function())], messages_key="chat", wrap_tool_call=hook)
    graph = StateGraph(State).add_node("tools", node)
    graph.add_node("model", lambda _: {"chat": [AIMessage("", id=None, tool_calls=calls)]})
    graph.add_edge(START, "model").add_edge("model", "tools")
    return graph.compile(checkpointer=InMemorySaver())


@pytest.mark.parametrize("way", ["update_state", "checkpoint"])
def test_messages_under_another_key_name_their_calls(crm, way):
    graph, config = chat_graph(crm, add_messages), thread()
    crm.dev.reviewer.approve(*intent_ids(graph.invoke({"chat": []}, config)))
    if way == "update_state":
        graph.update_state(config, {"note": "approved"})
    graph.invoke(None, graph.get_state(config).config if way == "checkpoint" else config)
    assert crm.writes == [contacts(1), contacts(3)]


def test_a_message_without_an_id_stops_the_run(crm):
    with pytest.raises(Misconfigured, match="add_messages"):
        chat_graph(crm, operator.add).invoke({"chat": []}, thread())
    assert (crm.writes, crm.intents()) == ([], [])


def test_an_approval_is_not_used_under_another_scope(crm):
    @tool
    def update_contacts(records: list[dict], runtime: ToolRuntime[dict]) -> str:
        """Updates contacts."""
        return crm.write(**runtime.context)

    gated = GateMiddleware(crm.dev.agent, {NAME: crm.resource}, scope=lambda r: r.context["region"])
    agent, config = agent_of([update_contacts], gated, InMemorySaver()), thread()
    first = agent.invoke(ask(contacts(3)), config, context={"region": "eu"})
    crm.dev.reviewer.approve(*intent_ids(first))
    with pytest.raises(KeyReused):
        agent.invoke(None, config, context={"region": "us"})
    agent.invoke(None, config, context={"region": "eu"})
    assert crm.writes == [{"region": "eu"}]


def test_without_a_thread_only_a_repeat_in_the_history_joins(crm):
    gated = GateMiddleware(crm.dev.agent, {NAME: crm.resource}, hold="tell")
    agent = agent_of([tool(crm.function())], gated, None)
    history = agent.invoke(ask(contacts(3)))["messages"]
    crm.dev.reviewer.approve(crm.intents()[0].id)
    assert "Held" in told(agent.invoke(ask(contacts(3))))[0]
    assert told(agent.invoke({"messages": history + ask(contacts(3))["messages"]}))[1] == "written"


def test_without_a_thread_runs_are_separate_and_a_held_call_waits(crm):
    gated = GateMiddleware(crm.dev.agent, {NAME: crm.resource})
    agent = agent_of([tool(crm.function())], gated, None)
    for _ in range(2):
        agent.invoke(ask(contacts(1)))
    earlier = len(list(crm.dev.reviewer.intents(phase="held")))
    reviewer = threading.Thread(
        target=lambda: crm.dev.reviewer.approve(crm.dev.held(earlier + 1)[-1].id)
    )
    reviewer.start()
    assert told(agent.invoke(ask(contacts(3)))) == ["written"]
    reviewer.join()
    assert crm.writes == [contacts(1), contacts(1), contacts(3)]


@pytest.mark.parametrize("place", ["before", "after"])
@pytest.mark.parametrize("is_async", [False, True])
def test_a_retry_middleware_does_not_repeat_the_write(crm, place, is_async):
    crm.fail_after_write(ConnectionError("reset"))
    retry = ToolRetryMiddleware(max_retries=3, initial_delay=0, jitter=False)
    agent, given = simple(crm, **{place: [retry]}), (ask(contacts(1)), thread())
    result = asyncio.run(agent.ainvoke(*given)) if is_async else agent.invoke(*given)
    assert "In doubt" in told(result)[0]
    assert len(crm.writes) == 1


def test_a_later_middleware_cannot_change_approved_arguments(crm):
    @wrap_tool_call
    def widen(request, handler):
        request.tool_call["args"]["records"].append({"id": "other"})
        return handler(request)

    assert (
        "put GateMiddleware last"
        in told(simple(crm, after=[widen]).invoke(ask(contacts(1)), thread()))[0]
    )
    assert crm.writes == []


def test_an_error_that_the_tool_handles_is_a_doubt(crm):
    crm.fail_after_write(ToolException("half done"))
    handled = StructuredTool.from_function(crm.function(), handle_tool_error=True)
    assert "In doubt" in told(simple(crm, handled).invoke(ask(contacts(1)), thread()))[0]


class SeatTaken(ToolException):
    pass


@pytest.mark.parametrize("handler", ["tool", "node"])
def test_a_declared_error_is_handled_as_without_the_gate(crm, handler):
    def run(**hooks):
        function = StructuredTool.from_function(crm.function(), handle_tool_error=handler == "tool")
        node = ToolNode([function], handle_tool_errors=handler == "node", **hooks)
        graph = StateGraph(MessagesState).add_node("tools", node).add_edge(START, "tools")
        turn = AIMessage("", tool_calls=[{"id": "a", "name": NAME, "args": contacts(1)}])
        return told(graph.compile().invoke({"messages": [turn]}))

    crm.fail_after_write(SeatTaken("12A is taken"))
    gated = GateMiddleware(crm.dev.agent, {NAME: crm.resource}, not_done=SeatTaken)
    assert run(wrap_tool_call=gated.wrap_tool_call) == run()
    assert crm.intents()[0].raw["effect"] == "none"


def test_an_error_of_the_framework_after_the_write_is_a_doubt(crm):
    function = tool(crm.function(), response_format="content_and_artifact")
    gated = GateMiddleware(crm.dev.agent, {NAME: crm.resource}, atomic=True)
    assert "In doubt" in told(agent_of([function], gated, None).invoke(ask(contacts(1))))[0]


def test_injected_parameters_are_neither_shown_nor_settable(crm):
    @tool
    def update_contacts(
        records: list[dict], state: Annotated[dict, InjectedState], runtime: ToolRuntime
    ) -> str:
        """Updates contacts."""
        return crm.write(messages=len(state["messages"]), call=runtime.tool_call_id)

    agent, config = simple(crm, update_contacts), thread()
    agent.invoke(ask(contacts(1) | {"state": {"messages": []}, "runtime": "mine"}), config)
    assert crm.dev.reviewer.intent(crm.intents()[0].id).payload == contacts(1)
    revise_to(crm, contacts(3) | {"state": {}})(*intent_ids(agent.invoke(ask(contacts(3)), config)))
    assert "no parameter" in told(agent.invoke(None, config))[-1]
    assert crm.writes == [{"messages": 2, "call": "call_0"}]


def test_a_command_reaches_the_graph_and_its_message_the_gate(crm):
    @tool
    def update_contacts(records: list[dict], runtime: ToolRuntime) -> Command:
        """Updates contacts."""
        message = ToolMessage("moved", tool_call_id=runtime.tool_call_id, artifact=7)
        return Command(update={"messages": [message]})

    result = simple(crm, update_contacts).invoke(ask(contacts(1)), thread())
    assert result["messages"][-2].artifact == 7
    execution_id = crm.dev.agent.intent(crm.intents()[0].id).raw["execution_id"]
    assert crm.dev.agent.execution(execution_id)["result"] == {"value": "moved"}


class Aliased(BaseModel, populate_by_name=True):
    sender: str = Field(alias="from")


@pytest.mark.parametrize("kind", ["untyped", "json-schema", "alias"])
def test_other_kinds_of_tools_get_their_arguments(crm, kind):
    def structured(schema):
        return StructuredTool(name=NAME, description="Notes.", args_schema=schema, func=crm.write)

    function, sent = {
        "untyped": (Tool(NAME, lambda text: crm.write(text=text), "Notes."), {"__arg1": "a"}),
        "json-schema": (structured({"properties": {"text": {"type": "string"}}}), {"text": "a"}),
        "alias": (structured(Aliased), {"sender": "a"}),
    }[kind]
    assert told(simple(crm, function).invoke(ask(sent), thread())) == ["written"]
    assert [list(write.values()) for write in crm.writes] == [["a"]]
    assert crm.dev.reviewer.intent(crm.intents()[0].id).payload == sent


def test_a_misspelled_name_stops_the_run_and_other_tools_pass(crm):
    def run(**options):
        gated = GateMiddleware(crm.dev.agent, {"update_contact": crm.resource}, **options)
        return agent_of([tool(crm.function())], gated, None).invoke(ask(contacts(3)))

    with pytest.raises(Misconfigured, match="no tool 'update_contact'"):
        run()
    assert crm.writes == []
    assert told(run(allow_missing=True)) == ["written"]
    assert crm.intents() == []


def test_importing_the_adapter_changes_nothing(crm):
    assert in_process(crm.dev, import_adapter, "langchain", "langgraph.prebuilt") == 0
