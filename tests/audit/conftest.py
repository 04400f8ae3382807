import pytest
from history import POLICY, make

from quorum_gate.testing import DevGate


@pytest.fixture(scope="session")
def history():
    """Tests only read from this gate."""
    gate = DevGate(POLICY)
    try:
        yield make(gate, 900)
    finally:
        gate.close()
