"""What a scope means in every framework. A test class names its `driver`."""

import pytest
from adapter_scenarios import released_adapter
from adapter_support import as_async, contacts

from quorum_gate import Misconfigured


def update_contacts(records: list[dict]) -> str:
    """Updates contacts."""
    return "written"


class ScopeScenarios:
    driver = None

    def test_only_a_closure_needs_a_scope(self, crm):
        gate = crm.dev.client(require_scope=True)
        with pytest.raises(Misconfigured, match="scope="):
            crm.agent(self.driver, gate).call(contacts(1))
        assert crm.intents() == []
        options = {"scope": ""} if self.driver.has_run_values else {}
        for agent in [
            crm.agent(self.driver, gate, scope="eu", hold="wait_or_tell"),
            self.driver(gate, gate.guard(crm.resource, scope="")(crm.function()), None, crm.folder),
            self.driver(gate, update_contacts, crm.resource, crm.folder, **options),
        ]:
            assert agent.call(contacts(1)) == "written"

    def test_a_resume_by_id_compares_the_scope_of_the_adapter(self, crm):
        assert crm.agent(self.driver, scope="eu").call(contacts(1)) == "written"
        gate, (intent,) = crm.dev.agent, crm.intents()
        with pytest.raises(Misconfigured, match="with another scope"):
            gate.resume(intent.id, crm.resource, pytest.fail, scope="us")
        assert "written" in str(gate.resume(intent.id, crm.resource, pytest.fail, scope="eu"))

    def told(self, crm, gate, **options):
        """The first call of a conversation whose tool has data in its closure."""
        project, write = "staging", crm.write

        def update_contacts(records: list[dict]) -> str:
            """Updates contacts."""
            return write(project=project)

        function = as_async(update_contacts) if self.driver.is_async else update_contacts
        agent = self.driver(gate, function, crm.resource, crm.folder, hold="tell", **options)
        agent.conversation = "one"
        return agent.call(contacts(3))

    @pytest.mark.parametrize("released", ["48072b32"], indirect=True)
    @pytest.mark.parametrize("scope", ["", None])
    def test_a_scope_that_is_added_does_not_repeat_a_released_call(self, crm, released, scope):
        with released_adapter(crm, self.driver, released) as gate:
            self.told(crm, gate)
        crm.dev.reviewer.approve(crm.intents()[0].id)
        try:
            told = self.told(crm, crm.dev.agent, scope="acme")
        except Exception as error:
            # Only CrewAI goes on, and OpenAI Agents wraps the error.
            told = str(error)
        assert "without a scope" in told
        assert (crm.writes, crm.phases()) == ([], ["allowed"])
        assert self.told(crm, crm.dev.agent, scope=scope) == "written"
        assert crm.phases() == ["succeeded"]
