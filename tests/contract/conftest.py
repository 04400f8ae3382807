from collections.abc import Generator, Iterator
from pathlib import Path
from threading import Thread

import pytest
from gates import Gate
from remote import Remote


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--update", action="store_true", help="rewrite the goldens")
    parser.addoption(
        "--no-schema", action="store_true", help="skip validation, to record an older build"
    )


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> Generator[None, object, object]:
    """Compares what a test has recorded with the golden file of the same name."""
    result = yield
    gate = pyfuncitem.funcargs.get("gate")
    if isinstance(gate, Gate):
        name = pyfuncitem.originalname.removeprefix("test_")
        gate.recording.check(name, pyfuncitem.config.getoption("update"))
    return result


@pytest.fixture
def gate(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Gate]:
    """A new gate. Its parameter is the number of nodes."""
    yield from _run(request, tmp_path)


@pytest.fixture(scope="session")
def shared_gate(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Gate]:
    """A gate for tests that have no golden file."""
    yield from _run(request, tmp_path_factory.mktemp("shared"))


@pytest.fixture
def remote() -> Iterator[Remote]:
    with Remote() as server:
        Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield server
        server.shutdown()


def _run(request: pytest.FixtureRequest, folder: Path) -> Iterator[Gate]:
    gate = Gate(folder, validates=not request.config.getoption("no_schema"))
    try:
        gate.start(getattr(request, "param", 1))
        yield gate
    finally:
        gate.stop()
