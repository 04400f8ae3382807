import uuid

import pytest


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


@pytest.fixture(params=["real", "fake"])
def gate(request):
    return request.getfixturevalue(request.param)
