import pytest
from history import POLICY, make
from provider import running_gate, running_provider

from quorum_gate.testing import DevGate


@pytest.fixture(scope="session")
def history():
    """Tests only read from this gate."""
    gate = DevGate(POLICY)
    try:
        yield make(gate, 900)
    finally:
        gate.close()


@pytest.fixture(scope="module")
def issuer():
    with running_provider() as url:
        yield url


@pytest.fixture(scope="module")
def gate(issuer):
    with running_gate(issuer) as running:
        yield running
