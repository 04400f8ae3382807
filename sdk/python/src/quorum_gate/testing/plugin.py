"""The pytest fixtures. Installing the package registers them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from typing import Any

import pytest

from .dev import DevGate
from .fake import FakeGate


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "qgate(policies, nodes=1, ...): the arguments of DevGate for the fixture qgate"
    )


@pytest.fixture(scope="session")
def qgate_factory() -> Iterator[Callable[..., DevGate]]:
    """Starts real gates, with the arguments of `DevGate`, that last until the session ends."""
    with ExitStack() as gates:
        yield lambda *args, **options: gates.enter_context(DevGate(*args, **options))


@pytest.fixture
def qgate(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[DevGate]:
    """A real gate for this test, as `@pytest.mark.qgate(...)` says. `Gate()` is its agent."""
    marker: Any = request.node.get_closest_marker("qgate")
    args, options = (marker.args, marker.kwargs) if marker else ((), {})
    with DevGate(*args, **options) as gate:
        for name, value in gate.env.items():
            monkeypatch.setenv(name, value)
        yield gate


@pytest.fixture
def fake_qgate(monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeGate]:
    """A fake for this test, which holds whatever its `rules` do not name. `Gate()` is its agent."""
    with FakeGate() as gate:
        for name, value in gate.env.items():
            monkeypatch.setenv(name, value)
        yield gate
