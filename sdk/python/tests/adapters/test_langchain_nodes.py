"""Guarded functions and tools that a node calls itself."""

import asyncio
from contextlib import nullcontext, suppress

import pytest
from adapter_support import contacts
from langchain_core.tools import tool
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.checkpoint.sqlite.aio import AsyncSqliteSaver
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.pregel._runner import PregelRunner
from langgraph.types import Command, interrupt
from support import Server, rotate_key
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

        @crm.dev.agent.guard(crm.resource, hold="raise", scope="{self.region}")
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


class Crash(BaseException):
    """Like a killed process, it leaves no error in the checkpoint."""


class Seats:
    """A node that reserves a seat, and then takes the steps of its attempt."""

    def __init__(self, crm):
        self.crm, self.gate = crm, crm.dev.agent
        self.options, self.attempt, self.config = {}, "", thread()
        self.graph = graph_of_node(self.node)

    def write(self, step, action="book", resource="", count=0, **options):
        def write(step, records):
            if step == "declined":
                raise ValueError(step)
            return self.crm.write(step=step)

        options |= {"action": action, "scope": "", "atomic": True, "hold": "raise"}
        guard = self.gate.guard(self.crm.resource + resource, **options)
        return guard(write)(step, **contacts(count))

    def node(self, _):
        self.write("reserve", **self.options)
        for step in self.attempt.split():
            self.take(step)

    def take(self, step):
        if step == "fail":
            raise ValueError(step)
        if step == "crash":
            raise Crash
        if step == "pause":
            interrupt(step)
        elif step == "handle":
            try:
                raise ValueError(step)
            except ValueError:
                self.write(step)
        elif step in ("held", "caught"):
            with suppress(Held) if step == "caught" else nullcontext():
                self.write("charge", "charge", ".cards", count=3)
        else:
            action = "release" if step in ("release", "other", "declined") else "book"
            self.write(step, action, ".other" if step == "other" else "")

    def run(self, attempts):
        """All attempts but the last end with an exception or a pause."""
        given = ask()
        for self.attempt in attempts[:-1]:
            with pytest.MonkeyPatch.context() as patch, suppress(ValueError, Held, Crash):
                if self.attempt.endswith("crash"):
                    patch.setattr(PregelRunner, "commit", lambda *_: None)
                self.graph.invoke(given, self.config)
            given = RESUME if self.attempt.endswith("pause") else None
        self.attempt = attempts[-1]
        self.graph.invoke(given, self.config)

    @property
    def reservations(self):
        return self.crm.writes.count({"step": "reserve"})


# "release" is another function's write to the same resource, and "more" is the same function's.
@pytest.mark.parametrize(
    ("attempts", "is_refused"),
    [
        (["release fail", ""], True),
        (["pause", "pause release fail", ""], True),
        (["handle fail", ""], True),
        (["handle crash", ""], True),
        (["caught more fail", ""], True),
        (["caught more crash", ""], True),
        (["more fail", ""], False),
        (["more held", ""], False),
        (["more caught fail", ""], False),
        (["release held", ""], False),
        (["release crash", ""], False),
        (["fail", ""], False),
        (["other fail", ""], False),
        (["declined", ""], False),
        (["release pause", "release pause"], False),
        (["release pause", "release pause fail", "release pause"], False),
        (["fail", "release pause", "release pause"], False),
    ],
)
def test_a_call_that_a_failed_attempt_may_have_reversed_is_not_replayed(crm, attempts, is_refused):
    seats = Seats(crm)
    with pytest.raises(Misconfigured, match="reversed") if is_refused else nullcontext():
        seats.run(attempts)
    assert seats.reservations == 1


@pytest.mark.parametrize(("options", "reservations"), [({"replay": True}, 1), ({"key": "new"}, 2)])
def test_the_advice_about_a_reversed_call_finishes_the_node(crm, options, reservations):
    seats = Seats(crm)
    with pytest.raises(Misconfigured, match=r"replay=True.*key="):
        seats.run(["release fail", "release"])
    seats.options = options
    seats.graph.invoke(None, seats.config)
    assert (seats.reservations, len(crm.writes)) == (reservations, reservations + 1)


def test_a_handler_around_the_graph_makes_no_write_a_cleanup(crm):
    seats = Seats(crm)
    try:
        raise ValueError
    except ValueError:
        seats.run(["more fail", "more"])
    assert len(crm.writes) == 2


@pytest.mark.parametrize(
    ("released", "is_upgraded"),
    [("48072b32", False), ("48072b32", True), ("f03a59ee", True)],
    indirect=["released"],
)
def test_a_node_with_three_refunds_pays_each_once(crm, released, is_upgraded):
    gate = released.Gate(crm.dev.endpoints, crm.dev.keys["agent"]) if is_upgraded else crm.dev.agent

    def refund(amount, records):
        crm.write(amount=amount)

    def node(_):
        for amount, count in (5, 1), (6, 1), (900, 3):
            gate.guard(crm.resource, hold="raise", scope="")(refund)(amount, **contacts(count))

    graph, config = graph_of_node(node), thread()
    with pytest.raises((Held, released.Held)):
        graph.invoke(ask(), config)
    approve_all(crm)
    gate = crm.dev.agent
    graph.invoke(None, config)
    assert [write["amount"] for write in crm.writes] == [5, 6, 900]


@pytest.mark.parametrize("durability", ["async", "exit"])
def test_another_checkpointer_object_knows_of_the_failed_attempt(crm, durability):
    seats, config = Seats(crm), thread()

    async def node(_):
        seats.write("reserve")
        seats.take("release")
        raise ValueError

    async def attempt(given):
        async with AsyncSqliteSaver.from_conn_string(str(crm.folder / "saver.db")) as saver:
            graph = StateGraph(MessagesState).add_node(node).add_edge(START, "node").compile(saver)
            await graph.ainvoke(given, config, durability=durability)

    with pytest.raises(ValueError):
        asyncio.run(attempt(ask()))
    with pytest.raises(Misconfigured, match="key="):
        asyncio.run(attempt(None))


def test_a_resume_with_a_new_api_key_does_not_repeat_a_call(crm):
    gate, function = Gate(crm.dev.endpoints, crm.dev.register("rotated")), crm.function()

    def node(_):
        assert gate.guard(crm.resource, scope="eu")(function)([]) == "written"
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


@pytest.mark.parametrize("released", ["48072b32"], indirect=True)
@pytest.mark.parametrize("scope", ["", None])
def test_a_resume_with_an_added_scope_does_not_repeat_a_released_step(crm, released, scope):
    gate, options = released.Gate(crm.dev.endpoints, crm.dev.keys["agent"]), {}

    def payment(currency):
        return lambda: crm.write(currency=currency)

    def node(_):
        for currency in ("EUR", "USD"):
            assert gate.guard(crm.resource, action="pay", **options)(payment(currency))()
        interrupt("Go on?")

    graph, config = graph_of_node(node), thread()
    graph.invoke(ask(), config)
    gate, options = crm.dev.agent, {"scope": "acme"}
    with pytest.raises(Misconfigured, match="without a scope"):
        graph.invoke(None, config)
    options = {"scope": scope}
    graph.invoke(RESUME, config)
    assert len(crm.writes) == 2


def test_a_step_and_a_tool_call_ask_for_keys_of_30_days(crm):
    with Server(lambda seen: seen.forward(crm.dev)) as proxy:
        gate = Gate(proxy.url, crm.dev.keys["agent"], require_scope=False)
        update = gate.guard(crm.resource)(crm.function())
        graph_of_node(lambda _: update([]) and {}).invoke(ask(), thread())
        agent = agent_of([crm.function()], GateMiddleware(gate, {NAME: crm.resource}), None)
        agent.invoke(ask((NAME, contacts(1))))
    assert len(proxy.sent("key_lifetime=30d")) == 2


def test_a_resume_with_another_scope_does_not_use_the_approval(crm):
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


def update_contacts(records: list[dict]) -> str:
    """Updates contacts."""
    return "written"


@pytest.mark.parametrize(("values", "context"), [({"tenant": "acme"}, None), ({}, {"user": "ann"})])
def test_a_run_with_values_of_its_own_needs_a_scope(crm, values, context):
    def run(**options):
        gated = GateMiddleware(crm.dev.client(require_scope=True), {NAME: crm.resource}, **options)
        config = {"configurable": {"thread_id": crm.resource, **values}}
        agent = agent_of([update_contacts], gated, InMemorySaver())
        agent.invoke(ask((NAME, contacts(1))), config, context=context)

    with pytest.raises(Misconfigured, match="in a run with"):
        run()
    run(scope="acme")
    assert crm.phases() == ["succeeded"]
