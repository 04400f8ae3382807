"""What `require_scope` means in every framework. A test class names its `driver`."""

import pytest
from adapter_support import contacts

from quorum_gate import Misconfigured


def update_contacts(records: list[dict]) -> str:
    """Updates contacts."""
    return "written"


class ScopeScenarios:
    driver = None

    def test_require_scope_asks_for_the_scope_of_a_closure_only(self, crm):
        gate = crm.dev.client(require_scope=True)
        with pytest.raises(Misconfigured, match="scope="):
            crm.agent(self.driver, gate).call(contacts(1))
        assert crm.intents() == []
        for agent in [
            crm.agent(self.driver, gate, scope="eu", hold="wait_or_tell"),
            self.driver(gate, gate.guard(crm.resource, scope="")(crm.function()), None, crm.folder),
            self.driver(gate, update_contacts, crm.resource, crm.folder),
        ]:
            assert agent.call(contacts(1)) == "written"

    def test_a_resume_by_id_compares_the_scope_of_the_adapter(self, crm):
        assert crm.agent(self.driver, scope="eu").call(contacts(1)) == "written"
        gate, (intent,) = crm.dev.agent, crm.intents()
        with pytest.raises(Misconfigured, match="with another scope"):
            gate.resume(intent.id, crm.resource, pytest.fail, scope="us")
        assert "written" in str(gate.resume(intent.id, crm.resource, pytest.fail, scope="eu"))
