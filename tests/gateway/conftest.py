"""All tests share one deployment, and each has orders of its own."""

import socket
from collections.abc import Iterator

import pytest
from agent import Agent, connect
from deployment import Deployment
from processes import Processes


def pytest_configure() -> None:
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        raise pytest.UsageError("LiteLLM must have no network: run scripts/test-gateway")


@pytest.fixture(scope="session")
def shop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Deployment]:
    processes = Processes(tmp_path_factory.mktemp("gateway"))
    try:
        yield Deployment(processes)
    finally:
        processes.close()


@pytest.fixture
def agent(shop: Deployment) -> Iterator[Agent]:
    with connect(shop.key) as agent:
        yield agent
