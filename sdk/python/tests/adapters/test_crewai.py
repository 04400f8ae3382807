import asyncio
import json
import uuid

import pytest
from adapter_scenarios import AdapterScenarios, ProcessScenarios, SharedCodeScenarios
from adapter_support import Driver, cancel_when_held, contacts, is_replay
from crewai import Agent, BaseLLM, Crew, Task
from crewai.tools import BaseTool, tool
from crewai.tools.tool_failure import ToolFailure
from pydantic import BaseModel, Field
from scope_scenarios import ScopeScenarios

from quorum_gate.adapters.crewai import guard_tool

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning:crewai.*")


@pytest.fixture(autouse=True)
def storage(tmp_path, monkeypatch):
    monkeypatch.setenv("CREWAI_STORAGE_DIR", str(tmp_path))


class Model(BaseLLM):
    """Makes `script`'s calls one after the other, natively or as ReAct text."""

    script: list
    is_native: bool
    told: str = ""

    def supports_function_calling(self):
        return self.is_native

    def call(self, messages, *_, **__):
        texts = [m["content"] for m in messages if m["role"] == "tool"] or [
            m["content"].split("Observation:", 1)[1]
            for m in messages
            if m["role"] == "assistant" and "Observation:" in (m["content"] or "")
        ]
        self.told = texts[-1].split("\n\n\n")[0].strip() if texts else ""
        if not self.script:
            return "Thought: done\nFinal Answer: done"
        name, arguments = self.script.pop(0)
        if self.is_native:
            return [
                {"id": "call_0", "function": {"name": name, "arguments": json.dumps(arguments)}}
            ]
        return f"Thought: write\nAction: {name}\nAction Input: {json.dumps(arguments)}"

    async def acall(self, *args, **kwargs):
        return self.call(*args, **kwargs)


def crew_of(one_tool, calls, is_native=True, **options):
    script = [(one_tool.name, arguments) for arguments in calls]
    model = Model(model="scripted", script=script, is_native=is_native)
    agent = Agent(role="Clerk", goal="Write.", backstory="A clerk.", llm=model, tools=[one_tool])
    task = Task(description="Write.", expected_output="A word.", agent=agent)
    return Crew(agents=[agent], tasks=[task], tracing=False, **options), model


def gated(crm, **options):
    return guard_tool(crm.dev.agent, tool(crm.function()), crm.resource, **options)


class Native(Driver):
    is_native = True

    def call(self, *calls):
        run_id = self.conversation or (uuid.uuid4().hex if "hold" in self.options else None)
        function = tool(self.function)
        guarded = guard_tool(self.gate, function, self.target, run_id=run_id, **self.options)
        crew, model = crew_of(guarded, calls, self.is_native)
        asyncio.run(crew.akickoff()) if self.is_async else crew.kickoff()
        return model.told


class ReAct(Native):
    is_native = False


class Async(Native):
    is_async = True


class TestNative(AdapterScenarios, SharedCodeScenarios, ScopeScenarios, ProcessScenarios):
    driver, example = Native, "crewai"


class TestReAct(AdapterScenarios):
    driver = ReAct


class TestAsync(AdapterScenarios):
    driver = Async


def test_without_the_gate_a_tool_that_raises_writes_six_times(crm):
    crm.fail_after_write(ConnectionError("reset"))
    crew_of(tool(crm.function()), [contacts(1)], is_native=False)[0].kickoff()
    assert len(crm.writes) == 6


@pytest.mark.parametrize("told", ["written", "In doubt"])
def test_equal_calls_in_one_task_are_one_write(crm, told):
    if told != "written":
        crm.fail_after_write(ConnectionError("reset"))
    crew, model = crew_of(gated(crm), [contacts(2), contacts(1), contacts(1)])
    crew.kickoff()
    assert is_replay(model.told) if told == "written" else told in model.told
    assert crm.writes == [contacts(2), contacts(1)]


@pytest.mark.parametrize("is_native", [True, False])
def test_on_off_on_is_three_writes_also_if_the_task_is_retried(crm, is_native):
    calls, verdicts = [contacts(1), contacts(2), contacts(1)], [False, True]
    crew, model = crew_of(gated(crm), calls, is_native)

    def guardrail(output):
        assert crm.writes == calls
        model.script.extend(("update_contacts", arguments) for arguments in calls)
        return verdicts.pop(0), "Do it again."

    task = Task(
        description="Write.", expected_output="A word.", agent=crew.agents[0], guardrail=guardrail
    )
    Crew(agents=crew.agents, tasks=[task], tracing=False).kickoff()
    assert verdicts == [] and is_replay(model.told)


class Ticket(BaseModel):
    id: str = Field(default_factory=lambda: uuid.uuid4().hex)


@pytest.mark.parametrize("is_native", [True, False])
def test_a_told_call_keeps_the_generated_default_that_was_approved(crm, is_native):
    @tool
    def open_ticket(records: list[dict], ticket: Ticket) -> str:
        """Opens a ticket."""
        return crm.write(**ticket)

    guarded = guard_tool(crm.dev.agent, open_ticket, crm.resource, hold="tell", run_id="job")
    crew_of(guarded, [contacts(3) | {"ticket": {}}], is_native)[0].kickoff()
    approved = crm.dev.reviewer.approve(crm.intents()[0].id)
    crew_of(guarded, [contacts(3) | {"ticket": {}}] * 2, is_native)[0].kickoff()
    assert crm.writes == [approved.payload["ticket"]]
    assert len(crm.intents()) == 1


@pytest.mark.parametrize(("run_id", "writes"), [(None, 2), ("ticket-7", 1)])
def test_another_kickoff_is_another_run_unless_it_is_named(crm, run_id, writes):
    crew, model = crew_of(gated(crm, run_id=run_id), [], cache=True)
    for _ in range(2):
        model.script.append(("update_contacts", contacts(1)))
        crew.kickoff()
        assert model.told.startswith("written")
    assert len(crm.writes) == writes


def test_a_held_call_is_not_the_final_answer(crm):
    final = tool(result_as_answer=True)(crm.function())
    guarded = guard_tool(crm.dev.agent, final, crm.resource, hold="tell", run_id="job")
    crew, _ = crew_of(guarded, [contacts(3)])
    assert "Held" not in crew.kickoff().raw


@pytest.mark.parametrize("is_async", [False, True])
def test_arun_writes_once(crm, is_async):
    guarded = guard_tool(crm.dev.agent, tool(crm.function(is_async)), crm.resource)
    assert asyncio.run(guarded.arun(**contacts(1))) == "written"
    assert crm.writes == [contacts(1)]


def test_a_cancelled_call_is_withdrawn(crm):
    assert asyncio.run(cancel_when_held(crm, gated(crm).arun(**contacts(3)))) == "cancelled"


def test_a_failure_that_a_tool_class_returns_is_a_doubt(crm):
    class Note(BaseTool):
        name: str = "note"
        description: str = "Notes."

        def _run(self, text: str, tag: str | None = None):
            return ToolFailure(message="half done")

    failure = guard_tool(crm.dev.agent, Note(), crm.resource).run(text="a")
    assert failure.details["error"] == "InDoubt"
    assert crm.dev.reviewer.intent(failure.details["intent_id"]).payload == {"text": "a"}
    assert "half done" in failure.message
    declared = guard_tool(crm.dev.agent, Note(), crm.resource, atomic=True).run(text="b")
    assert declared == ToolFailure(message="half done")
    assert crm.intents()[0].raw["effect"] == "none"


@pytest.mark.parametrize(("join", "writes"), [(None, 1), (True, 1), (False, 2)])
def test_a_second_equal_call_is_refused_unless_join_says_what_it_is(crm, join, writes):
    function = crm.dev.agent.guard(crm.resource, join=join)(crm.function())
    crew, model = crew_of(guard_tool(crm.dev.agent, tool(function)), [contacts(1)] * 2)
    crew.kickoff()
    assert ("second write was refused" in model.told, len(crm.writes)) == (join is None, writes)
