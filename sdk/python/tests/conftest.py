import importlib.util
import subprocess
import sys
import uuid
from pathlib import Path

import pytest

RELEASED = ["a23f6559", "7f6b8c5c", "ed34ae8a", "f03a59ee", "48072b32"]
# Stored, so that the tests need no history: `git archive COMMIT:sdk/python/src/quorum_gate | xz`.
ARCHIVES = Path(__file__).parents[3] / "tests/fixtures/released/python-sdk"


@pytest.fixture(scope="session")
def shared_gate(qgate_factory):
    from support import POLICIES

    return qgate_factory(POLICIES)


@pytest.fixture
def real(shared_gate):
    """The shared gate with an agent of this test's own, and nothing held."""
    shared_gate.keys["agent"] = shared_gate.register(f"agent-{uuid.uuid4().hex}")
    shared_gate.agent = shared_gate.client()
    yield shared_gate
    for intent in shared_gate.held(0):
        shared_gate.reviewer.cancel(intent.id)


@pytest.fixture
def fake(fake_qgate):
    from support import RULES

    fake_qgate.rules.update(RULES)
    return fake_qgate


@pytest.fixture(scope="session", params=RELEASED)
def released(request, tmp_path_factory):
    """A released SDK, imported under another name."""
    folder = tmp_path_factory.mktemp("released")
    subprocess.run(["tar", "-xf", ARCHIVES / f"{request.param}.tar.xz"], cwd=folder, check=True)
    spec = importlib.util.spec_from_file_location(
        f"released_{request.param}", folder / "__init__.py"
    )
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    # Under its own name, it would not read settings out of the SDK's objects.
    if objects := sys.modules.get(f"{spec.name}._values.objects"):
        objects._SDK = "quorum_gate"
    return module


@pytest.fixture(params=["real", "fake"])
def gate(request):
    return request.getfixturevalue(request.param)
