"""The wheel, and an install from git, both used outside of the checkout."""

import os
import shutil
import subprocess
import sys
import zipfile

import pytest
from support import SDK

USERS_TEST = """
import pytest, quorum_gate

gate = quorum_gate.Gate()

@gate.guard("notes")
def write(text):
    return text

@pytest.mark.qgate("gates: [{name: n, resource: notes, policies: [require_approval_over: 5]}]")
def test_write(qgate):
    assert "installed" in quorum_gate.__file__
    with qgate.redirect(gate):
        assert write("a") == "a"
"""


def run(*command, cwd, **variables):
    inherited = {n: v for n, v in os.environ.items() if not n.startswith(("PYTHONPATH", "GIT_"))}
    done = subprocess.run(
        list(map(str, command)), cwd=cwd, env=inherited | variables, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stdout + done.stderr


def install(requirement, folder):
    # The pinned build backend of this environment, so that no registry is needed.
    options = ["--no-index", "--no-build-isolation", "--no-cache-dir", "--no-compile"]
    run(
        sys.executable, "-m", "pip", "install", *options, "-t", "installed", requirement, cwd=folder
    )
    return str(folder / "installed")


@pytest.fixture
def sources(tmp_path):
    skipped = shutil.ignore_patterns(".*", "__pycache__", "dist", "tests")
    return shutil.copytree(SDK, tmp_path / "repository/sdk/python", ignore=skipped)


def test_the_wheel_brings_types_licence_and_the_fixture(sources, tmp_path):
    run(sys.executable, "-m", "build", "--no-isolation", "--outdir", "dist", sources, cwd=tmp_path)
    (wheel,) = tmp_path.glob("dist/quorum_gate_sdk-*-py3-none-any.whl")
    with zipfile.ZipFile(wheel) as archive:
        names = archive.namelist()
    assert "quorum_gate/py.typed" in names
    assert any(name.endswith("/LICENSE") for name in names)
    (tmp_path / "test_user.py").write_text(USERS_TEST)
    installed = install(wheel, tmp_path)
    run(sys.executable, "-m", "pytest", "test_user.py", cwd=tmp_path, PYTHONPATH=installed)


def test_it_installs_from_git_and_needs_only_the_standard_library(sources, tmp_path, fake):
    repository = sources.parents[1]
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for step in (["init"], ["add", "."], ["commit", "--no-gpg-sign", "-m", "sources"]):
        run(*git, *step, cwd=repository)
    # With a host, since the pip that Python 3.10 and 3.11 bring refuses such a URL without one.
    url = repository.as_uri().replace("file://", "file://localhost")
    requirement = f"quorum-gate-sdk @ git+{url}#subdirectory=sdk/python"
    installed = install(requirement, tmp_path)
    script = (
        "import quorum_gate as q, quorum_gate.testing; q.Gate().run(q.Call('allow.r', {}), len)"
    )
    run(sys.executable, "-S", "-c", script, cwd=tmp_path, PYTHONPATH=installed)
    assert [intent.phase for intent in fake.agent.intents()] == ["succeeded"]
