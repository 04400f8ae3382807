"""A gate with the unedited packs `payments` and `crm`, and a mock of the vendors."""

import signal
import subprocess
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from mock_salesforce import MockSalesforce
from processes import QGATE, Gate, Processes
from vendor import Vendor, serving


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--all-clients", action="store_true", help="test eight clients, not three")


def pytest_configure() -> None:
    # So that the fixtures end their processes.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


@pytest.fixture(scope="session")
def packs(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("packs")
    subprocess.run([QGATE, "policy", "init", directory, "--pack", "payments,crm"], check=True)
    return directory


@pytest.fixture(scope="module")
def gate(tmp_path_factory: pytest.TempPathFactory, packs: Path) -> Iterator[Gate]:
    with closing(Processes(tmp_path_factory.mktemp("gate"))) as processes:
        yield Gate(processes, packs)


@pytest.fixture
def processes(tmp_path: Path) -> Iterator[Processes]:
    with closing(Processes(tmp_path)) as processes:
        yield processes


@pytest.fixture
def vendor() -> Iterator[Vendor]:
    with serving(mock := Vendor()):
        yield mock
        mock.may_answer.set()


@pytest.fixture
def salesforce() -> Iterator[MockSalesforce]:
    with serving(mock := MockSalesforce(0)):
        yield mock
