"""What must hold in every framework. A test class names its `driver`, and inherits the tests."""

import importlib
import json
import signal
import sys
import threading
import uuid
from concurrent.futures import Future
from contextlib import contextmanager

import parity
import pytest
from adapter_support import (
    DEADLINE_SECONDS,
    EXAMPLES,
    NONSENSE,
    Paused,
    as_async,
    broken_gate,
    contacts,
    die_after_write,
    http_server,
    in_process,
    is_replay,
    run_example,
    shop_tools,
    short_lease,
)

from quorum_gate import NotDone, Unavailable, call_context
from quorum_gate.adapters import Target
from quorum_gate.testing import DevGate


def decided(crm, agent, arguments, decide):
    """Makes a call that is held, lets `decide` act on its intent, and continues the run."""
    if agent.suspends:
        paused = agent.call(arguments)
        assert crm.writes == []
        decide(*paused.intent_ids)
        return agent.resume(paused)
    told = Future()

    def call():
        try:
            told.set_result(agent.call(arguments))
        except BaseException as error:
            told.set_exception(error)

    earlier = len(list(crm.dev.reviewer.intents(phase="held")))
    threading.Thread(target=call, daemon=True).start()
    held = crm.dev.held(earlier + 1)[-1]
    assert crm.writes == []
    decide(held.id)
    return told.result(DEADLINE_SECONDS)


def revise_to(crm, payload):
    def decide(intent_id):
        revised = crm.dev.reviewer.revise(intent_id, payload)
        crm.dev.reviewer.approve(intent_id, digest=revised.approval_digest)

    return decide


@contextmanager
def released_adapter(crm, driver, released):
    """In the block the driver's module uses a released adapter. Yields a client of that release."""
    tests = sys.modules[driver.__module__]
    adapter = importlib.import_module(
        f"{released.__name__}.adapters.{tests.__name__.removeprefix('test_')}"
    )
    with pytest.MonkeyPatch.context() as patch:
        for name in set(adapter.__all__) & set(vars(tests)):
            patch.setattr(tests, name, getattr(adapter, name))
        yield released.Gate(crm.dev.endpoints, crm.dev.keys["agent"])


class Scenarios:
    driver = None

    def test_an_allowed_call_is_written_and_reported(self, crm):
        assert crm.agent(self.driver).call(contacts(1)) == "written"
        assert crm.writes == [contacts(1)]
        (intent,) = crm.intents()
        assert intent.phase == "succeeded"
        assert crm.dev.reviewer.intent(intent.id).payload == contacts(1) | {"notify": True}

    def test_an_equal_call_with_the_same_id_in_another_conversation_is_written(self, crm):
        agent = crm.agent(self.driver)
        assert [agent.call(contacts(1)), agent.call(contacts(1))] == ["written"] * 2
        assert len(crm.writes) == 2
        # Without an adapter, nothing names the conversation.
        if isinstance(self, AdapterScenarios):
            assert len({intent.raw["run"] for intent in crm.intents()}) == 2

    def test_a_held_call_is_written_once_after_its_approval(self, crm):
        agent = crm.agent(self.driver)
        assert decided(crm, agent, contacts(3), crm.dev.reviewer.approve) == "written"
        assert crm.writes == [contacts(3)]

    def test_what_a_reviewer_revised_is_written(self, crm):
        revise = revise_to(crm, contacts(4) | {"notify": False})
        told = decided(crm, crm.agent(self.driver), contacts(3), revise)
        assert told.startswith("written")
        assert crm.writes == [contacts(4) | {"quiet": 1}]

    @pytest.mark.parametrize(
        "payload",
        [{"records": 7, "notify": True}, contacts(3) | {"notify": True, "dry": True}, contacts(3)],
        ids=["type", "unknown", "missing"],
    )
    def test_a_revision_that_does_not_fit_is_not_written(self, crm, payload):
        told = decided(crm, crm.agent(self.driver), contacts(3), revise_to(crm, payload))
        assert "Not carried out" in told
        assert crm.writes == []
        assert crm.intents()[0].raw["effect"] == "none"

    def test_where_a_connector_serves_the_resource_only_the_gate_writes(self, crm):
        with http_server(b'{"ticket": 7}') as (port, bodies):
            document = {"kind": "http", "request": {"url": f"http://127.0.0.1:{port}/"}}
            crm.dev.admin.request(
                "PUT", f"/v1/destinations/{crm.resource}", yaml=json.dumps(document)
            )
            told = decided(crm, crm.agent(self.driver), contacts(3), crm.dev.reviewer.approve)
        assert "ticket" in told and "not run again" not in told
        assert [json.loads(body) for body in bodies] == [contacts(3) | {"notify": True}]
        assert crm.writes == []

    def test_a_rejection_is_text_for_the_model(self, crm):
        def reject(intent_id):
            crm.dev.reviewer.reject(intent_id, reason="wrong list")

        told = decided(crm, crm.agent(self.driver), contacts(3), reject)
        assert "Rejected" in told and "wrong list" in told and "Nothing was written" in told
        assert crm.writes == []

    def test_a_request_for_changes_is_text_for_the_model(self, crm):
        def request(intent_id):
            crm.dev.reviewer.request_changes(intent_id, "only the first two")

        told = decided(crm, crm.agent(self.driver), contacts(3), request)
        assert "requested changes" in told and "only the first two" in told
        assert "Make a new call" in told
        assert crm.writes == []

    def test_a_block_is_text_for_the_model(self, crm):
        told = crm.agent(self.driver).call({"records": [{"id": "confidential"}]})
        assert "Blocked by policy" in told and "Nothing was written" in told
        assert crm.writes == []

    def test_the_model_is_told_of_every_rule(self, crm):
        agent = crm.agent(self.driver, context={"test": True})
        told = agent.call({"records": [{"id": "confidential"}] * 3})
        (intent,) = crm.intents()
        reasons = crm.dev.reviewer.intent(intent.id).reasons
        assert [reason.message.rstrip(".") in told for reason in reasons] == [True] * 3

    def test_a_repeat_with_other_context_is_the_same_call(self, crm):
        def context(records, **_):
            return {"reason": f"{len(records)} contacts"}

        agent = crm.agent(self.driver, hold="tell", context=context)
        agent.conversation = "one"
        for attempt in range(2):
            with call_context(attempt=attempt, reason="overruled"):
                assert "Held" in agent.call(contacts(3))
        (intent,) = crm.intents()
        approved = crm.dev.reviewer.approve(intent.id)
        surrounding = {"attempt": 0} if agent.passes_context_variables else {}
        assert approved.raw["context"] == surrounding | {"reason": "3 contacts"}
        assert agent.call(contacts(3)) == "written"
        assert crm.writes == [contacts(3)]

    def test_a_told_call_is_carried_out_by_its_repeat(self, crm):
        agent = crm.agent(self.driver, hold="tell")
        agent.conversation = "one"
        for _ in range(2):
            assert "Do not repeat this call" in agent.call(contacts(3))
        (intent,) = crm.intents()
        crm.dev.reviewer.approve(intent.id)
        assert crm.writes == []
        assert agent.call(contacts(3)) == "written"
        assert crm.writes == [contacts(3)]

    def test_a_tool_that_writes_and_raises_runs_once(self, crm):
        crm.fail_after_write(ConnectionError("reset"))
        told = crm.agent(self.driver).call(contacts(1))
        assert "In doubt" in told and "ConnectionError: reset" in told
        assert crm.writes == [contacts(1)]
        assert [(i.phase, i.raw["effect"]) for i in crm.intents()] == [("in_doubt", None)]

    def test_a_declared_error_is_no_doubt(self, crm):
        crm.fail_after_write(ValueError("12A is taken"))
        agent = crm.agent(self.driver, not_done=(ValueError,))
        if agent.raises_tool_errors:
            with pytest.raises(ValueError, match="12A is taken"):
                agent.call(contacts(1))
        else:
            assert "12A is taken" in agent.call(contacts(1))
        assert {(i.phase, i.raw["effect"]) for i in crm.intents()} == {("failed", "none")}

    def test_a_declared_result_is_a_failure(self, crm):
        agent = crm.agent(self.driver, not_done_if=lambda result: result == "written")
        assert agent.call(contacts(1)) == "written"
        assert [(i.phase, i.raw["effect"]) for i in crm.intents()] == [("failed", "none")]

    def test_a_tool_may_say_that_it_did_nothing(self, crm):
        crm.fail_after_write(NotDone("no login"))
        assert "no login" in crm.agent(self.driver).call(contacts(1))
        assert [(i.phase, i.raw["effect"]) for i in crm.intents()] == [("failed", "none")]

    @pytest.mark.parametrize("fault", ["unreachable", "slow", *NONSENSE])
    def test_a_broken_gate_means_no_write(self, crm, fault):
        with broken_gate(fault) as gate:
            agent = crm.agent(self.driver, gate)
            if agent.suspends:
                with pytest.raises(Exception) as raised:
                    agent.call(contacts(1))
                assert Unavailable in (type(raised.value), type(raised.value.__cause__))
            else:
                assert "The gate is unavailable" in agent.call(contacts(1))
        assert crm.writes == []


class AdapterScenarios(Scenarios):
    """For an adapter, as opposed to the bare decorator."""

    @pytest.mark.parametrize("named", [True, False], ids=["named", "found"])
    def test_a_guarded_function_asks_once(self, crm, named):
        gate = crm.dev.agent
        guard = gate.guard(crm.resource, trigger="update", key="batch-{records[0][id]}")
        function = guard(crm.function(self.driver.is_async))
        agent = self.driver(gate, function, crm.resource if named else None, crm.folder)
        revise = revise_to(crm, contacts(4) | {"notify": True})
        assert "records has 4 items instead of 3" in decided(crm, agent, contacts(3), revise)
        # The guard's own key holds across conversations.
        assert is_replay(agent.call(contacts(3)))
        assert crm.writes == [contacts(4)]
        assert [intent.raw["trigger"] for intent in crm.intents()] == ["update"]

    def test_a_guarded_function_asks_once_under_a_target_with_options(self, crm):
        gate = crm.dev.agent
        function = gate.guard(crm.resource)(crm.function(self.driver.is_async))
        agent = self.driver(gate, function, short_lease(crm.resource), crm.folder)
        assert agent.call(contacts(1)) == "written"
        assert len(crm.intents()) == 1

    @pytest.mark.parametrize("is_guarded", [False, True])
    def test_an_approval_serves_only_its_conversation_and_tool(self, crm, is_guarded):
        def call(conversation, name="update_contacts"):
            function = crm.function(self.driver.is_async)
            function.__name__ = name
            if is_guarded:
                function = crm.dev.agent.guard(crm.resource)(function)
            agent = self.driver(crm.dev.agent, function, crm.resource, crm.folder, hold="tell")
            agent.conversation = conversation
            return agent.call(contacts(3))

        call("one")
        (intent,) = crm.intents()
        assert intent.raw["action"].endswith("update_contacts")
        crm.dev.reviewer.approve(intent.id)
        assert "Held" in call("two") and "Held" in call("one", "delete_contacts")
        assert crm.writes == []
        assert call("one") == "written"

    def test_invalid_arguments_make_no_intent(self, crm):
        assert "records" in crm.agent(self.driver).call({"records": 7})
        assert (crm.writes, crm.intents()) == ([], [])


class SuspendScenarios(AdapterScenarios):
    def test_the_frameworks_approval_without_the_gates_writes_nothing(self, crm):
        agent = crm.agent(self.driver)
        paused = agent.call(contacts(3))
        for _ in range(2):
            again = agent.resume(paused)
            if isinstance(again, Paused):
                assert again.intent_ids == paused.intent_ids
                paused = again
            else:
                assert "Held for a person's approval" in again
        assert crm.writes == []
        assert [intent.phase for intent in crm.intents()] == ["held"]
        crm.dev.reviewer.approve(*paused.intent_ids)
        assert agent.resume(paused) == "written"
        assert crm.writes == [contacts(3)]

    def test_a_resume_while_the_gate_is_down_can_be_repeated(self, crm):
        paused = crm.agent(self.driver).call(contacts(3))
        crm.dev.reviewer.approve(*paused.intent_ids)
        with broken_gate("unreachable") as gate, pytest.raises(Exception, match="unavailable"):
            crm.agent(self.driver, gate).resume(paused)
        assert crm.agent(self.driver).resume(paused) == "written"
        assert crm.writes == [contacts(3)]

    def test_a_state_that_is_resumed_twice_tells_of_a_revision_twice(self, crm):
        agent = crm.agent(self.driver)
        paused = agent.call(contacts(3))
        revised = crm.dev.reviewer.revise(*paused.intent_ids, contacts(3) | {"notify": False})
        crm.dev.reviewer.approve(revised.id, digest=revised.approval_digest)
        for _ in range(2):
            assert "notify is false instead of true" in agent.resume(paused)
        assert len(crm.writes) == 1

    def test_a_state_that_is_resumed_twice_gets_the_recorded_result(self, crm):
        agent = crm.agent(self.driver)
        paused = agent.call(contacts(3))
        crm.dev.reviewer.approve(*paused.intent_ids)
        assert agent.resume(paused) == "written"
        assert is_replay(agent.resume(paused)) is not agent.has_checkpoints
        assert crm.writes == [contacts(3)]
        assert len(crm.intents()) == 1

    def test_equal_calls_in_one_turn_each_write_once_although_the_run_is_resumed(self, crm):
        agent = crm.agent(self.driver)
        paused = agent.call(*[contacts(1)] * 3, contacts(3))
        crm.dev.reviewer.approve(*paused.intent_ids)
        if agent.has_checkpoints:
            agent.resume(paused)
        assert crm.writes.count(contacts(1)) == 3

    def project_agent(self, crm, project, gate=None, **options):
        settings = {"project": project, "token": uuid.uuid4().hex}

        def update_contacts(records: list[dict]) -> str:
            """Updates contacts."""
            assert settings["token"]
            return crm.write(project=settings["project"])

        function = as_async(update_contacts) if self.driver.is_async else update_contacts
        return self.driver(gate or crm.dev.agent, function, crm.resource, crm.folder, **options)

    @pytest.mark.parametrize("released", ["48072b32"], indirect=True)
    @pytest.mark.parametrize("has_ended", [False, True])
    def test_a_resume_with_an_added_scope_does_not_write_again(self, crm, released, has_ended):
        with released_adapter(crm, self.driver, released) as gate:
            paused = self.project_agent(crm, "staging", gate).call(contacts(3))
            crm.dev.reviewer.approve(*paused.intent_ids)
            if has_ended:
                crm.dev.agent.resume(*paused.intent_ids, crm.resource, lambda _: crm.write())
        with pytest.raises(Exception, match="without a scope"):
            self.project_agent(crm, "staging", scope="acme").resume(paused)
        assert self.project_agent(crm, "staging", scope="").resume(paused).startswith("written")
        assert (len(crm.writes), crm.phases()) == (1, ["succeeded"])

    def test_a_run_that_the_released_sdk_paused_is_resumed(self, crm, released):
        with released_adapter(crm, self.driver, released) as gate:
            paused = self.project_agent(crm, "staging", gate).call(contacts(3))
        crm.dev.reviewer.approve(*paused.intent_ids)
        assert self.project_agent(crm, "staging").resume(paused) == "written"
        assert crm.phases() == ["succeeded"]


class SharedCodeScenarios:
    """What does not depend on how a framework runs its tools, and so runs for one driver only."""

    driver = None

    @pytest.mark.parametrize("place", ["guard", "adapter"])
    def test_a_declaration_reaches_a_guarded_function(self, crm, place):
        gate, declared = crm.dev.agent, {"not_done_if": bool}
        guard = gate.guard(crm.resource, **(declared if place == "guard" else {}))
        function = guard(crm.function(self.driver.is_async))
        target, options = (short_lease(crm.resource), {}) if place == "guard" else (None, declared)
        self.driver(gate, function, target, crm.folder, **options).call(contacts(1))
        assert [intent.raw["effect"] for intent in crm.intents()] == ["none"]

    def test_the_model_is_told_of_a_revision(self, crm):
        revise = revise_to(crm, contacts(3) | {"notify": False})
        told = decided(crm, crm.agent(self.driver), contacts(3), revise)
        assert told.startswith("written") and "notify is false instead of true" in told

    def test_a_reworded_label_is_the_same_call(self, crm):
        def update_contacts(records: list[dict], description: str) -> str:
            """Updates contacts."""
            return crm.write(description=description)

        function = as_async(update_contacts) if self.driver.is_async else update_contacts
        target = Target(crm.resource, context=["description"])
        agent = self.driver(crm.dev.agent, function, target, crm.folder, hold="tell")
        agent.conversation = "one"
        agent.call(contacts(3) | {"description": "Fix the list"})
        approved = crm.dev.reviewer.approve(crm.intents()[0].id)
        assert approved.payload == contacts(3)
        assert approved.raw["context"] == {"description": "Fix the list"}
        assert agent.call(contacts(3) | {"description": "Correct it"}) == "written"
        assert crm.writes == [{"description": "Correct it"}]

    @pytest.mark.parametrize("place", [None, "target", "guard"])
    def test_equal_calls_in_one_turn_write_once_only_if_they_join(self, crm, place):
        gate, function = crm.dev.agent, crm.function(self.driver.is_async)
        if place == "guard":
            function = gate.guard(crm.resource, join=False)(function)
        target = crm.resource if place == "guard" else Target(crm.resource, join=place is None)
        agent = self.driver(gate, function, target, crm.folder)
        # Held calls are certain to be open at the same time.
        told = agent.call(*[contacts(3 if agent.suspends else 1)] * 2)
        if agent.suspends:
            for intent_id in set(told.intent_ids):
                crm.dev.reviewer.approve(intent_id, repeat=True)
            agent.resume(told)
        assert len(crm.writes) == len(crm.intents()) == (2 if place else 1)

    def test_a_replay_leaves_a_json_result_as_it_is(self, crm):
        @crm.dev.agent.guard(crm.resource, key="k")
        def update_contacts(records: list[dict]) -> dict:
            """Updates contacts."""
            return {"count": len(records)}

        agent = self.driver(crm.dev.agent, update_contacts, None, crm.folder)
        assert agent.call(contacts(1)) == agent.call(contacts(1))

    def test_a_scope_may_be_a_text(self, crm):
        assert crm.agent(self.driver, scope="staging").call(contacts(1)) == "written"

    def told_agent(self, crm, project, gate=None):
        def update_contacts(records: list[dict]) -> str:
            """Updates contacts."""
            return crm.write(place=project)

        function = as_async(update_contacts) if self.driver.is_async else update_contacts
        agent = self.driver(gate or crm.dev.agent, function, crm.resource, crm.folder, hold="tell")
        agent.conversation = "one"
        return agent

    def test_a_call_that_the_released_sdk_began_is_continued(self, crm, released):
        with released_adapter(crm, self.driver, released) as gate:
            self.told_agent(crm, "staging", gate).call(contacts(3))
        crm.dev.reviewer.approve(crm.intents()[0].id)
        assert self.told_agent(crm, "staging").call(contacts(3)) == "written"
        assert len(crm.intents()) == 1


class ProcessScenarios:
    """Those that start gates or processes of their own, and so run for one driver only."""

    driver = None
    example = None

    def test_killed_between_write_and_report_is_in_doubt(self, crm):
        driver = self.driver
        agent = crm.agent(driver, target=short_lease(crm.resource))
        arguments = contacts(3 if driver.suspends else 1)
        paused = agent.call(arguments) if driver.suspends else None
        if paused:
            crm.dev.reviewer.approve(*paused.intent_ids)
        place = (driver.__module__, driver.__name__, str(crm.folder), crm.resource)
        ended = in_process(crm.dev, die_after_write, *place, paused and paused.state)
        assert ended == -signal.SIGKILL
        if paused:
            assert "In doubt" in agent.resume(paused)
        else:
            # Nothing tells this run from a restart of the killed one.
            assert "In doubt" in agent.call(arguments)
        assert crm.writes == [arguments]
        assert [intent.phase for intent in crm.intents()] == ["in_doubt"]

    def test_40_calls_are_decided_as_through_curl(self, decisions_of_curl, tmp_path):
        tools, driver = shop_tools(), self.driver
        options = {} if driver.suspends else {"hold": "tell"}

        def send(call):
            function = as_async(tools[call.tool]) if driver.is_async else tools[call.tool]
            return driver(dev.agent, function, call.resource, tmp_path, **options).call(
                call.arguments
            )

        with DevGate(parity.POLICIES) as dev:
            ours = parity.observe(dev.endpoints[0], dev.keys["agent"], send)
        parity.assert_equal(ours, decisions_of_curl)

    def test_the_example_writes_once_after_its_approval(self, tmp_path):
        with DevGate(EXAMPLES.parent / "policies") as dev:
            lines = run_example(dev, self.example, tmp_path)
            assert [intent.phase for intent in dev.reviewer.intents()] == ["succeeded"]
        assert lines.count("CRM: wrote 847 contacts") == 1
        assert "updated 847 contacts" in lines
