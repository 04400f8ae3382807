"""Each test runs with each agent."""

import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
from agents import Agent, Codex, Gemini, Opencode
from processes import Processes


def pytest_configure() -> None:
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        raise pytest.UsageError("the agents must have no network: run scripts/test-coding-agents")


@pytest.fixture(params=[Codex, Gemini, Opencode], ids=lambda kind: kind.name)
def agent(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Agent]:
    processes = Processes(tmp_path)
    yield request.param(processes)
    processes.close()
