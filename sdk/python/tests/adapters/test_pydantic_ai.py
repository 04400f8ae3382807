import asyncio
import json
import uuid
from dataclasses import dataclass, field
from datetime import date
from typing import Annotated

import pytest
from adapter_scenarios import ProcessScenarios, SharedCodeScenarios, SuspendScenarios, revise_to
from adapter_support import Driver, Paused, cancel_when_held, contacts, import_adapter, in_process
from preview_scenarios import PreviewScenarios
from pydantic import BaseModel, Field, SecretStr
from pydantic_ai import (
    Agent,
    DeferredToolRequests,
    DeferredToolResults,
    ModelRetry,
    RunContext,
    Tool,
    ToolApproved,
)
from pydantic_ai.capabilities import HandleDeferredToolCalls
from pydantic_ai.messages import (
    ModelMessagesTypeAdapter,
    ModelResponse,
    TextPart,
    ToolCallPart,
    UserPromptPart,
    repair_messages,
)
from pydantic_ai.models.function import FunctionModel
from scope_scenarios import ScopeScenarios, update_contacts

from quorum_gate import Misconfigured
from quorum_gate.adapters.pydantic_ai import GateCapability


def respond(messages, info):
    """Makes the calls that the user's message lists, then repeats the last result."""
    last = messages[-1].parts[-1]
    if not isinstance(last, UserPromptPart):
        return ModelResponse([TextPart(str(last.content))])
    name, listed = info.function_tools[0].name, enumerate(json.loads(last.content))
    return ModelResponse([ToolCallPart(name, json.dumps(sent), f"call_{n}") for n, sent in listed])


def agent_of(function, capability):
    outputs = [str, DeferredToolRequests]
    return Agent(
        FunctionModel(respond), output_type=outputs, tools=[function], capabilities=[capability]
    )


def gated(crm, function=None):
    function = function or crm.function()
    return agent_of(function, GateCapability(crm.dev.agent, {function.__name__: crm.resource}))


def ask(*calls):
    return json.dumps(calls)


def intent_ids(result):
    return [held["intent_id"] for held in result.output.metadata.values()]


def last_calls(history):
    return [message for message in history if isinstance(message, ModelResponse)][-1].tool_calls


def wake(agent, result, **approvals):
    results = result.output.build_results(approvals=approvals, approve_all=True)
    return agent.run_sync(message_history=result.all_messages(), deferred_tool_results=results)


class Sync(Driver):
    suspends = True
    raises_tool_errors = True

    def call(self, *calls):
        return self.run(ask(*calls), conversation_id=self.conversation)

    def resume(self, paused):
        history = ModelMessagesTypeAdapter.validate_json(paused.state)
        approvals = {call.tool_call_id: ToolApproved() for call in last_calls(history)}
        results = DeferredToolResults(approvals=approvals)
        return self.run(message_history=history, deferred_tool_results=results)

    def run(self, *args, **kwargs):
        targets = {self.name: self.target} if self.target else {}
        agent = agent_of(self.function, GateCapability(self.gate, targets, **self.options))
        if self.is_async:
            result = asyncio.run(agent.run(*args, **kwargs))
        else:
            result = agent.run_sync(*args, **kwargs)
        if isinstance(result.output, str):
            return result.output
        return Paused(intent_ids(result), result.all_messages_json().decode())


class Async(Sync):
    is_async = True


class TestSync(SuspendScenarios, SharedCodeScenarios, ScopeScenarios, ProcessScenarios):
    driver, example = Sync, "pydantic-ai"


class TestAsync(SuspendScenarios, PreviewScenarios):
    driver = Async


def test_parallel_calls_are_decided_one_by_one(crm):
    agent = gated(crm)
    result = agent.run_sync(ask(contacts(3), contacts(4)))
    first, second = (result.output.metadata[f"call_{n}"]["intent_id"] for n in range(2))
    crm.dev.reviewer.approve(second)
    result = wake(agent, result)
    assert intent_ids(result) == [first]
    crm.dev.reviewer.approve(first)
    assert wake(agent, result).output == "written"
    assert crm.writes == [contacts(4), contacts(3)]


def test_override_args_do_not_replace_what_the_gate_approved(crm):
    agent = gated(crm)
    result = agent.run_sync(ask(contacts(3)))
    crm.dev.reviewer.approve(*intent_ids(result))
    assert (
        "another call" in wake(agent, result, call_0=ToolApproved(override_args=contacts(1))).output
    )
    assert crm.writes == []


def test_a_call_id_that_is_reused_in_a_later_turn_is_another_call(crm):
    agent = gated(crm)
    first = agent.run_sync(ask(contacts(1)))
    agent.run_sync(ask(contacts(1)), message_history=first.all_messages())
    assert len(crm.writes) == 2


def test_a_run_with_deps_needs_a_scope_which_keeps_approvals_apart(crm):
    gate, tools = crm.dev.client(require_scope=True), {"update_contacts": crm.resource}
    with pytest.raises(Misconfigured, match="in a run with deps"):
        agent_of(update_contacts, GateCapability(gate, tools)).run_sync(ask(contacts(3)), deps="eu")
    agent = agent_of(crm.function(), GateCapability(gate, tools, scope=lambda ctx: ctx.deps))
    first = agent.run_sync(ask(contacts(3)), deps="eu", conversation_id="one")
    crm.dev.reviewer.approve(*intent_ids(first))
    agent.run_sync(ask(contacts(3)), deps="us", conversation_id="one")
    assert crm.writes == []


def test_model_retry_after_a_write_is_a_doubt(crm):
    crm.fail_after_write(ModelRetry("try again"))
    assert "In doubt" in gated(crm).run_sync(ask(contacts(1))).output


def test_a_declared_model_retry_reaches_the_model_but_a_timeout_is_a_doubt(crm):
    async def update_contacts(is_slow: bool) -> str:
        if is_slow:
            await asyncio.Event().wait()
        raise ModelRetry("no such contact")

    gated = GateCapability(crm.dev.agent, {"update_contacts": crm.resource}, not_done=ModelRetry)
    agent = agent_of(Tool(update_contacts, timeout=0.05), gated)
    assert agent.run_sync(ask({"is_slow": False})).output == "no such contact"
    assert "In doubt" in agent.run_sync(ask({"is_slow": True})).output


class Renewal(BaseModel):
    records: list[dict]
    until: date


def test_a_revision_is_validated_and_the_context_stays_out_of_it(crm):
    def renew(ctx: RunContext[None], renewal: Renewal) -> str:
        return crm.write(year=renewal.until.year, call=ctx.tool_call_id)

    agent, asked = gated(crm, renew), contacts(3) | {"until": "2030-01-01"}
    result = agent.run_sync(ask(asked))
    assert crm.dev.reviewer.intent(*intent_ids(result)).payload == {"renewal": asked}
    revise_to(crm, {"renewal": asked | {"until": "2028-01-01"}})(*intent_ids(result))
    assert 'renewal.until is "2028-01-01"' in wake(agent, result).output
    assert crm.writes == [{"year": 2028, "call": "call_0"}]


def new_id():
    return uuid.uuid4().hex


class Ticket(BaseModel):
    id: str = Field(default_factory=new_id)
    note: str | None = None


@dataclass
class Stamp:
    id: str = field(default_factory=new_id)


@pytest.mark.parametrize("is_guarded", [False, True])
def test_generated_defaults_keep_their_approved_values_on_a_resume(crm, is_guarded):
    def open_ticket(
        records: list[dict],
        ticket: Ticket,
        stamp: Stamp,
        ref: Annotated[str, Field(default_factory=new_id)],
    ) -> str:
        return crm.write(ids=[ticket.id, stamp.id, ref], set=list(ticket.model_fields_set))

    agent = gated(
        crm, crm.dev.agent.guard(crm.resource)(open_ticket) if is_guarded else open_ticket
    )
    result = agent.run_sync(ask(contacts(3) | {"ticket": {}, "stamp": {}}))
    shown = crm.dev.reviewer.approve(*intent_ids(result)).payload
    assert wake(agent, result).output == "written"
    ids = [shown["ticket"]["id"], shown["stamp"]["id"], shown["ref"]]
    assert crm.writes == [{"ids": ids, "set": []}]


class Login(Ticket):
    password: SecretStr


@pytest.mark.parametrize("is_revised", [False, True])
def test_a_tool_gets_its_secret_and_not_the_mask(crm, is_revised):
    def log_in(records: list[dict], login: Login) -> str:
        return crm.write(password=login.password.get_secret_value())

    agent = gated(crm, log_in)
    result = agent.run_sync(ask(contacts(3) | {"login": {"password": "hunter2"}}))
    (held,) = intent_ids(result)
    if is_revised:
        revise_to(crm, crm.dev.reviewer.intent(held).payload | contacts(4))(held)
    else:
        crm.dev.reviewer.approve(held)
    wake(agent, result)
    assert crm.writes == [{"password": "hunter2"}]


def test_an_approval_for_one_user_is_not_used_for_another(crm):
    agent = gated(crm)
    first = agent.run_sync(ask(contacts(3)), user_id="ann", conversation_id="one")
    crm.dev.reviewer.approve(*intent_ids(first))
    agent.run_sync(ask(contacts(3)), user_id="bob", conversation_id="one")
    assert crm.writes == []
    assert wake(agent, first).output == "written"


@pytest.mark.parametrize("is_guarded", [False, True])
def test_a_denied_call_is_withdrawn(crm, is_guarded):
    result = gated(crm, crm.guarded_if(is_guarded)).run_sync(ask(contacts(3), contacts(4)))
    result = wake(gated(crm, crm.guarded_if(is_guarded)), result, call_0=False)
    phases = {intent.raw["record_count"]: intent.phase for intent in crm.intents()}
    assert phases == {3: "cancelled", 4: "held"}


@pytest.mark.parametrize("way", ["handler", "new prompt"])
def test_a_call_that_the_run_leaves_behind_is_withdrawn(crm, way):
    def deny(ctx, requests):
        return requests.build_results(approvals={"call_0": False})

    handlers = [HandleDeferredToolCalls(deny)] if way == "handler" else []
    result = gated(crm).run_sync(ask(contacts(3)), capabilities=handlers)
    if way == "new prompt":
        gated(crm).run_sync(
            ask(contacts(1)), message_history=repair_messages(result.all_messages())
        )
    assert crm.phases()[-1] == "cancelled"


def test_a_denial_after_approval_withdraws_the_call(crm):
    result = gated(crm).run_sync(ask(contacts(3)))
    crm.dev.reviewer.approve(crm.intents()[0].id)
    wake(gated(crm), result, call_0=False)
    assert (crm.phases(), crm.writes) == (["cancelled"], [])


def test_a_call_that_is_denied_before_the_gate_makes_no_intent(crm):
    capability = GateCapability(crm.dev.agent, {"update_contacts": crm.resource})
    agent = agent_of(Tool(crm.function(), requires_approval=True), capability)
    wake(agent, agent.run_sync(ask(contacts(1))), call_0=False)
    assert crm.intents() == []


@pytest.mark.parametrize("is_guarded", [False, True])
def test_a_cancelled_call_is_withdrawn(crm, is_guarded):
    capability = GateCapability(crm.dev.agent, {"update_contacts": crm.resource}, hold="wait")
    agent = agent_of(crm.guarded_if(is_guarded), capability)
    assert asyncio.run(cancel_when_held(crm, agent.run(ask(contacts(3))))) == "cancelled"
    assert crm.phases() == ["cancelled"]


@pytest.mark.parametrize("way", ["shared", "from the function", "in a thread"])
def test_a_delegate_cannot_run_a_shared_tool_without_the_gate(crm, way):
    shared = Tool(crm.function(way == "shared"))
    helper = Agent(
        FunctionModel(respond), tools=[shared.function if way == "from the function" else shared]
    )

    async def delegate() -> str:
        run = helper.run(ask(contacts(3)))
        if way == "in a thread":
            run = asyncio.get_running_loop().run_in_executor(None, asyncio.run, run)
        return (await run).output

    capability = GateCapability(crm.dev.agent, {shared.name: crm.resource})
    agent = Agent(FunctionModel(respond), tools=[delegate, shared], capabilities=[capability])
    with pytest.raises(Misconfigured, match="subagent"):
        agent.run_sync(ask({}))
    assert crm.writes == []
    assert agent_of(shared, capability).run_sync(ask(contacts(1))).output == "written"
    # Outside of a gated agent's tool calls, the function is the program's to use.
    assert helper.run_sync(ask(contacts(1))).output == "written"


def test_a_misspelled_name_stops_the_run(crm):
    capability = GateCapability(crm.dev.agent, {"update_contact": crm.resource})
    with pytest.raises(Misconfigured, match="no tool 'update_contact'"):
        agent_of(crm.function(), capability).run_sync(ask(contacts(3)))
    assert crm.writes == []


def test_importing_the_adapter_changes_nothing(crm):
    assert in_process(crm.dev, import_adapter, "pydantic_ai", "pydantic_ai") == 0
