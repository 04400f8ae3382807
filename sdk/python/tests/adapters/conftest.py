"""Each framework has an environment of its own: scripts/test-adapters runs its file there."""

import os
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[4]
sys.path.append(str(ROOT / "tests" / "agents"))
pytest.register_assert_rewrite("adapter_scenarios", "preview_scenarios", "scope_scenarios")

# Before any framework is imported, and inherited by the processes of tests.
os.environ.update(
    CREWAI_DISABLE_TELEMETRY="true",
    CREWAI_DISABLE_VERSION_CHECK="true",
    CREWAI_TRACING_ENABLED="false",
    LANGSMITH_TRACING="false",
    LANGCHAIN_TRACING_V2="false",
    OPENAI_AGENTS_DISABLE_TRACING="true",
    OTEL_SDK_DISABLED="true",
    PYDANTIC_AI_NO_BANNER="1",
)

PACKAGES = {
    "test_autogen.py": "autogen_agentchat",
    "test_crewai.py": "crewai",
    "test_langchain.py": "langgraph",
    "test_langchain_graphs.py": "langgraph",
    "test_langchain_nodes.py": "langgraph",
    "test_openai_agents.py": "openai",
    "test_pydantic_ai.py": "pydantic_ai",
}
collect_ignore = [name for name, package in PACKAGES.items() if find_spec(package) is None]

POLICY = """
gates:
  - name: crm
    resource: crm.*
    policies:
      - require_approval_over: 2
      - block_if_terms: [confidential]
      - block_when: {if: has(context.test), message: Tests do not write.}
  - {name: rest, resource: "rest.*", policies: [require_approval_if_clears: {over: 0}]}
"""


@pytest.fixture(scope="session")
def shared_gate(qgate_factory):
    return qgate_factory(POLICY)


@pytest.fixture
def crm(shared_gate, tmp_path):
    from adapter_support import Crm

    return Crm(shared_gate, tmp_path)


@pytest.fixture(scope="session")
def decisions_of_curl(qgate_factory):
    import parity

    gate = qgate_factory(parity.POLICIES)
    return parity.through_curl(gate.endpoints[0], gate.keys["agent"])
