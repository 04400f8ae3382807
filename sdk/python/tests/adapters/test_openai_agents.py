import asyncio
import io
import json
import uuid
from contextlib import closing

import pytest
from adapter_scenarios import (
    ProcessScenarios,
    SharedCodeScenarios,
    SuspendScenarios,
    released_adapter,
)
from adapter_support import (
    Driver,
    Paused,
    cancel_when_held,
    contacts,
    import_adapter,
    in_process,
    is_replay,
)
from agents import (
    Agent,
    FunctionTool,
    RunContextWrapper,
    Runner,
    RunState,
    SQLiteSession,
    ToolGuardrailFunctionOutput,
    ToolInputGuardrail,
    function_tool,
)
from agents.testing import ModelStep, ScriptedModel, assistant_message, function_call
from preview_scenarios import PreviewScenarios
from previewed import CLEARING, previewed_target
from pydantic import BaseModel
from scope_scenarios import ScopeScenarios, update_contacts

from quorum_gate import Misconfigured
from quorum_gate.adapters.openai_agents import guard_tool, held_intents, wake


def respond(call):
    """Makes the calls that the user's message lists, then repeats the last result."""
    last = call.input[-1]
    if last.get("type") == "function_call_output":
        return [assistant_message(last["output"])]
    listed = enumerate(json.loads(last["content"]))
    return [function_call(call.tools[0].name, sent, call_id=f"call_{n}") for n, sent in listed]


def agent_of(tool):
    return Agent("crm", model=ScriptedModel([ModelStep.respond(respond)] * 4), tools=[tool])


def start(agent, *calls):
    return Runner.run(agent, json.dumps(calls), context={"run": uuid.uuid4().hex})


def gated(crm, tool, **options):
    return agent_of(guard_tool(crm.dev.agent, tool, crm.resource, **options))


class Sync(Driver):
    suspends = True
    has_run_values = True

    def call(self, *calls):
        context = {"run": self.conversation or uuid.uuid4().hex}
        return self.run(self.agent(), json.dumps(calls), context=context)

    def resume(self, paused):
        agent = self.agent()
        state = asyncio.run(RunState.from_string(agent, paused.state))
        for interruption in state.get_interruptions():
            state.approve(interruption)
        return self.run(agent, state)

    def agent(self):
        tool = function_tool(self.function, strict_mode=False)
        options = self.options | {"run_id": lambda context: context.context["run"]}
        return agent_of(guard_tool(self.gate, tool, self.target, **options))

    def run(self, *args, **kwargs):
        result = self.finish(*args, **kwargs)
        if not result.interruptions:
            return result.final_output
        held = [intent.id for intent in asyncio.run(held_intents(result.to_state()))]
        return Paused(held, result.to_state().to_string())

    def finish(self, *args, **kwargs):
        return Runner.run_sync(*args, **kwargs)


class AsyncStreamed(Sync):
    is_async = True

    def finish(self, *args, **kwargs):
        async def stream():
            result = Runner.run_streamed(*args, **kwargs)
            async for _ in result.stream_events():
                pass
            return result

        return asyncio.run(stream())


class TestSync(SuspendScenarios, SharedCodeScenarios, ScopeScenarios, ProcessScenarios):
    driver, example = Sync, "openai-agents"


class TestAsyncStreamed(SuspendScenarios, PreviewScenarios):
    driver = AsyncStreamed


def test_parallel_calls_are_woken_one_by_one(crm):
    async def run():
        tool = function_tool(crm.function(), strict_mode=False)
        agent = gated(crm, tool, run_id=lambda context: context.context["run"])
        result = await start(agent, contacts(3), contacts(4))
        first, second = await held_intents(result.to_state())
        crm.dev.reviewer.approve(second.id)
        restored = await RunState.from_string(agent, result.to_state().to_string())
        result = await Runner.run(agent, await wake(restored))
        assert [intent.id for intent in await held_intents(result.to_state())] == [first.id]
        assert crm.writes == [contacts(4)]
        crm.dev.reviewer.approve(first.id)
        result = await Runner.run(agent, await wake(result.to_state()))
        assert result.final_output == "written"

    asyncio.run(run())
    assert crm.writes == [contacts(4), contacts(3)]


class Contact(BaseModel):
    id: str


@pytest.mark.parametrize("is_guarded", [False, True])
def test_the_context_stays_out_of_the_payload_of_a_strict_tool(crm, is_guarded):
    def update_contacts(context: RunContextWrapper[dict], records: list[Contact]) -> str:
        return crm.write(id=records[0].id, context=list(context.context))

    function = crm.dev.agent.guard(crm.resource)(update_contacts) if is_guarded else update_contacts
    asyncio.run(start(gated(crm, function_tool(function)), contacts(1) | {"context": {}}))
    (intent,) = crm.intents()
    assert crm.dev.reviewer.intent(intent.id).payload == contacts(1)
    assert crm.writes == [{"id": "c0", "context": ["run"]}]


@pytest.mark.parametrize("count", [1, 3], ids=["allowed", "held"])
def test_without_a_run_id_a_reused_call_id_does_not_serve_another_customer(crm, count):
    def run(user):
        agent = gated(crm, function_tool(crm.function(), strict_mode=False))
        return Runner.run_sync(agent, json.dumps([contacts(count)]), context={"user": user})

    first = run("ann")
    with pytest.raises(Exception, match="run_id"):
        run("bob")
    assert first.interruptions or is_replay(run("ann").final_output)
    assert len(crm.intents()) == 1


def in_session(agent, name, count, driver=Sync):
    with closing(SQLiteSession(name)) as session:
        return driver.finish(None, agent, json.dumps([contacts(count)]), session=session)


@pytest.mark.parametrize(("driver", "count"), [(Sync, 1), (AsyncStreamed, 1), (Sync, 3)])
def test_without_a_run_id_a_reused_call_id_does_not_serve_another_session(crm, driver, count):
    def run(name):
        agent = gated(crm, function_tool(crm.function(), strict_mode=False))
        return in_session(agent, name, count, driver)

    first = run("ann")
    with pytest.raises(Exception, match="run_id"):
        run("bob")
    assert first.interruptions or is_replay(run("ann").final_output)
    assert len(crm.intents()) == 1


def test_calls_that_were_paused_in_a_session_are_resumed_without_it(crm):
    agent = gated(crm, function_tool(crm.function(), strict_mode=False))
    with closing(SQLiteSession("ann")) as session:
        result = Runner.run_sync(agent, json.dumps([contacts(3), contacts(4)]), session=session)
    for intent in crm.intents():
        crm.dev.reviewer.approve(intent.id)
        result = Runner.run_sync(agent, asyncio.run(wake(result.to_state())))
    assert crm.phases() == ["succeeded"] * 2


@pytest.mark.parametrize("hold", ["suspend", "wait"])
def test_a_session_recognises_a_call_of_the_released_sdk(crm, released, hold):
    def run(gate):
        tool = function_tool(crm.function(), strict_mode=False)
        return in_session(agent_of(guard_tool(gate, tool, crm.resource, hold=hold)), "ann", 1)

    with released_adapter(crm, Sync, released) as gate:
        run(gate)
    assert is_replay(run(crm.dev.agent).final_output)


def test_without_a_run_id_a_call_is_resumed_although_its_context_changed(crm):
    async def run():
        agent = gated(crm, function_tool(crm.function(), strict_mode=False))
        saved = (await start(agent, contacts(3), contacts(4))).to_state().to_string()
        for intent in crm.intents():
            crm.dev.reviewer.approve(intent.id)
            state = await RunState.from_string(agent, saved, context_override={"run": intent.id})
            result = await Runner.run(agent, await wake(state))
            saved = result.to_state().to_string()

    asyncio.run(run())
    assert [intent.phase for intent in crm.intents()] == ["succeeded"] * 2


def test_a_run_with_a_context_needs_a_scope(crm):
    def run(**options):
        tool = function_tool(update_contacts, strict_mode=False)
        gate = crm.dev.client(require_scope=True)
        return asyncio.run(
            start(agent_of(guard_tool(gate, tool, crm.resource, **options)), contacts(1))
        )

    with pytest.raises(Exception, match="in a run with a context"):
        run()
    assert run(scope="acme").final_output == "written"


def test_a_run_id_may_be_a_text_and_tell_needs_one(crm):
    tool = function_tool(crm.function(), strict_mode=False)
    for run_id in ("job-1", "job-2", "job-1"):
        result = asyncio.run(start(gated(crm, tool, run_id=run_id), contacts(1)))
        assert result.final_output.startswith("written")
    assert is_replay(result.final_output)
    assert len(crm.writes) == 2
    for options in ({"hold": "tell"}, {"run_id": 7}):
        with pytest.raises(Misconfigured, match="run_id"):
            gated(crm, tool, **options)


def test_without_a_run_id_calls_share_no_approval_but_a_doubt(crm):
    def run(call_id, arguments):
        step = ModelStep.respond(lambda _: [function_call(tool.name, arguments, call_id=call_id)])
        agent = gated(crm, tool).clone(model=ScriptedModel([step, ModelStep.respond(respond)]))
        return Runner.run_sync(agent, "Write.")

    tool = function_tool(crm.function(), strict_mode=False)
    run("a", contacts(3))
    crm.dev.reviewer.approve(crm.intents()[0].id)
    assert run("b", contacts(3)).interruptions
    crm.fail_after_write(ConnectionError("reset"))
    assert all("In doubt" in run(call_id, contacts(1)).final_output for call_id in "cd")
    assert crm.writes == [contacts(1)]


def test_a_timeout_of_the_tool_is_a_doubt(crm):
    @function_tool(timeout=0.05)
    async def update_contacts(note: str) -> str:
        await asyncio.Event().wait()

    agent = gated(crm, update_contacts, atomic=True)
    assert "In doubt" in asyncio.run(start(agent, {"note": "a"})).final_output


@pytest.mark.parametrize("atomic", [False, True])
def test_the_tools_own_error_function_decides_what_the_model_reads(crm, atomic):
    crm.fail_after_write(ValueError("internal detail"))
    options = {"strict_mode": False, "failure_error_function": lambda *_: "Try later"}
    agent = gated(crm, function_tool(crm.function(), **options), atomic=atomic)
    told = asyncio.run(start(agent, contacts(1))).final_output
    assert "Try later" in told and "internal detail" not in told
    assert ("In doubt" in told) is not atomic


def test_a_guard_on_the_function_also_covers_the_original_tool(crm):
    function = crm.dev.agent.guard(crm.resource, hold="tell")(crm.function())
    original = function_tool(function, strict_mode=False)
    guarded = guard_tool(crm.dev.agent, original)
    assert asyncio.run(start(agent_of(guarded), contacts(3))).interruptions
    assert "Held" in asyncio.run(start(agent_of(original), contacts(3))).final_output
    assert crm.writes == []


def test_a_tool_without_a_function_is_guarded(crm):
    async def invoke(context, sent):
        return crm.write(**json.loads(sent))

    schema = {"type": "object", "properties": {"note": {"type": "string"}}}
    tool = FunctionTool("note", "Notes.", schema, invoke)
    asyncio.run(start(gated(crm, tool), {"note": "confidential"}, {"note": "a"}))
    assert crm.writes == [{"note": "a"}]


def test_malformed_json_writes_nothing_when_the_sdk_pauses_for_it(crm):
    async def run():
        agent = gated(crm, function_tool(crm.function(), strict_mode=False))
        result = await start(agent, '{"records": [')
        assert await held_intents(result.to_state()) == []
        return (await Runner.run(agent, await wake(result.to_state()))).final_output

    assert "not a JSON object" in asyncio.run(run())
    assert crm.writes == []


def test_a_tool_needs_a_resource_and_no_approval_of_its_own(crm):
    with pytest.raises(Misconfigured, match="name the resource"):
        guard_tool(crm.dev.agent, function_tool(crm.function(), strict_mode=False))
    with pytest.raises(Misconfigured, match="needs_approval"):
        gated(crm, function_tool(crm.function(), strict_mode=False, needs_approval=True))


@pytest.mark.parametrize("is_guarded", [False, True])
@pytest.mark.parametrize("run_id", [None, "job"])
def test_a_rejected_call_is_withdrawn_and_stays_rejected(crm, run_id, is_guarded):
    async def run():
        tool = function_tool(crm.guarded_if(is_guarded), strict_mode=False)
        agent = gated(crm, tool, run_id=run_id)
        saved = (await start(agent, contacts(3), contacts(4))).to_state().to_string()
        state = await RunState.from_string(agent, saved)
        state.reject(state.get_interruptions()[0], rejection_message="No.")
        found = {intent.raw["record_count"]: intent for intent in crm.intents()}
        assert (found[3].phase, found[4].phase) == ("cancelled", "held")
        crm.dev.reviewer.approve(found[4].id)
        return (await Runner.run(agent, await wake(state))).to_input_list()

    assert [item["output"] for item in asyncio.run(run()) if "output" in item] == ["No.", "written"]


def test_a_denial_after_the_gates_write_is_logged(crm, caplog):
    def update_contacts(records: list[dict]) -> None: ...

    async def run(resource):
        tool = function_tool(update_contacts, strict_mode=False)
        agent = agent_of(guard_tool(crm.dev.agent, tool, resource))
        state = (await start(agent, CLEARING)).to_state()
        (intent,) = await held_intents(state)
        crm.dev.reviewer.approve(intent.id)
        crm.dev.agent.wait(intent.id, until="done")
        state.reject(state.get_interruptions()[0])

    with previewed_target(crm.dev) as target:
        asyncio.run(run(target.resource))
    assert "the gate has already started its write. It is in phase succeeded" in caplog.text


def test_a_denial_after_approval_withdraws_the_call(crm):
    async def run():
        agent = gated(crm, function_tool(crm.function(), strict_mode=False))
        state = (await start(agent, contacts(3))).to_state()
        crm.dev.reviewer.approve(crm.intents()[0].id)
        state.reject(state.get_interruptions()[0])
        await Runner.run(agent, await wake(state))

    asyncio.run(run())
    assert (crm.phases(), crm.writes) == (["cancelled"], [])


def test_a_call_that_a_guardrail_rejects_is_withdrawn(crm):
    guardrail = ToolInputGuardrail(lambda _: ToolGuardrailFunctionOutput.reject_content("No."))
    tool = function_tool(crm.function(), strict_mode=False, tool_input_guardrails=[guardrail])
    assert asyncio.run(start(gated(crm, tool), contacts(1))).final_output == "No."
    assert crm.phases() == ["cancelled"]


@pytest.mark.parametrize("is_guarded", [False, True])
def test_a_cancelled_call_is_withdrawn(crm, is_guarded):
    agent = gated(crm, function_tool(crm.guarded_if(is_guarded), strict_mode=False), hold="wait")
    assert asyncio.run(cancel_when_held(crm, start(agent, contacts(3)))) == "cancelled"


class Customer:
    def __init__(self, name):
        self.name = name


@pytest.mark.parametrize(
    "context",
    [lambda name: {"user": Customer(name)}, lambda name: Customer([Customer(name)]), io.StringIO],
    ids=["in a dict", "in an object", "no data"],
)
def test_a_customer_inside_the_context_is_told_from_another(crm, context):
    agent, ann = gated(crm, function_tool(crm.function(), strict_mode=False)), context("ann")
    for _ in range(2):
        told = Runner.run_sync(agent, json.dumps([contacts(1)]), context=ann).final_output
    assert is_replay(told)
    agent = gated(crm, function_tool(crm.function(), strict_mode=False))
    with pytest.raises(Exception, match="run_id"):
        Runner.run_sync(agent, json.dumps([contacts(1)]), context=context("bob"))


@pytest.mark.parametrize("run_id", [None, "chat"])
@pytest.mark.parametrize("count", [1, 3], ids=["allowed", "held"])
def test_on_off_on_under_one_call_id_is_three_writes(crm, run_id, count):
    async def run(arguments):
        agent = gated(crm, function_tool(crm.function(), strict_mode=False), run_id=run_id)
        result = await Runner.run(agent, json.dumps([arguments]), session=session)
        if result.interruptions:
            state = await RunState.from_string(agent, result.to_state().to_string())
            crm.dev.reviewer.approve((await held_intents(state))[0].id)
            await Runner.run(agent, await wake(state), session=session)

    calls = [contacts(count), contacts(2), contacts(count)]
    with closing(SQLiteSession("chat")) as session:
        for arguments in calls:
            asyncio.run(run(arguments))
    assert (crm.writes, crm.phases()) == (calls, ["succeeded"] * 3)


@pytest.mark.parametrize("run_id", [None, "chat"])
def test_on_off_on_without_a_history_stops_the_run(crm, run_id, monkeypatch):
    def run(*calls):
        agent = gated(crm, function_tool(crm.function(), strict_mode=False), run_id=run_id)
        return Runner.run_sync(agent, json.dumps(calls)).final_output

    run(contacts(1), contacts(2))
    assert is_replay(run(contacts(1), contacts(2)))
    run(contacts(0))
    if run_id is None:
        # As in another process.
        monkeypatch.setattr("quorum_gate.adapters.openai_agents.is_followed", lambda _: False)
    with pytest.raises(Exception, match="another run has written since"):
        run(contacts(1), contacts(2))
    assert len(crm.writes) == 3


@pytest.mark.parametrize("run_id", [None, "chat"])
def test_a_reused_id_that_ended_under_the_released_sdk_is_not_run_again(crm, released, run_id):
    def agent(gate):
        tool = function_tool(crm.function(), strict_mode=False)
        return agent_of(guard_tool(gate, tool, crm.resource, run_id=run_id))

    async def resume(agent):
        return await Runner.run(agent, await wake(await RunState.from_string(agent, saved)))

    with released_adapter(crm, Sync, released) as gate:
        history = Runner.run_sync(agent(gate), json.dumps([contacts(1)])).to_input_list()
        history.append({"role": "user", "content": json.dumps([contacts(3)])})
        saved = Runner.run_sync(agent(gate), history).to_state().to_string()
        crm.dev.reviewer.approve(crm.intents()[0].id)
        asyncio.run(resume(agent(gate)))
    result = asyncio.run(resume(agent(crm.dev.agent)))
    assert crm.phases() == ["succeeded"] * 2
    assert is_replay(result.final_output)


def test_importing_the_adapter_changes_nothing(crm):
    assert in_process(crm.dev, import_adapter, "openai_agents", "agents") == 0
