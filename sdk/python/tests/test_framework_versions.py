"""What an adapter says if its framework is too old. The frameworks here are empty stand-ins."""

import re
import subprocess
import sys
from importlib import metadata

import pytest
from support import SDK

from quorum_gate.adapters._versions import MINIMUM_VERSIONS, importing_framework

ADVICE = (
    "Quorum Gate's crewai adapter needs crewai {0} or later, but crewai {{}}. "
    'Run: pip install --upgrade "crewai>={0}"'
).format(MINIMUM_VERSIONS["crewai"]["crewai"])


@pytest.fixture
def install(monkeypatch):
    def install(installed):
        def version(name):
            if installed is None:
                raise metadata.PackageNotFoundError(name)
            return installed

        monkeypatch.setattr(metadata, "version", version)

    return install


def test_minimum_versions_match_the_extras():
    lines = re.findall(r"^([a-z-]+) = \[(.*>=.*)\]$", (SDK / "pyproject.toml").read_text(), re.M)
    extras = {name: dict(re.findall(r'"(.+?)>=(.+?)"', ranges)) for name, ranges in lines}
    del extras["requires"]
    assert extras == MINIMUM_VERSIONS


@pytest.mark.parametrize("extra", MINIMUM_VERSIONS)
def test_adapter_import_names_versions_and_command(extra, tmp_path):
    for name in MINIMUM_VERSIONS[extra]:
        folder = tmp_path / f"{name.replace('-', '_')}-0.1.2.dist-info"
        folder.mkdir()
        (folder / "METADATA").write_text(f"Name: {name}\nVersion: 0.1.2\n")
    script = (
        f"import sys; sys.path += {[str(tmp_path), str(SDK / 'src')]}; "
        f"import quorum_gate.adapters.{extra.replace('-', '_')}"
    )
    done = subprocess.run([sys.executable, "-ISBc", script], capture_output=True, text=True)
    error = done.stderr.splitlines()[-1]
    assert done.returncode == 1
    for name, minimum in MINIMUM_VERSIONS[extra].items():
        assert f"{name} {minimum} or later" in error
        assert f"{name} 0.1.2 is installed" in error
        assert f'"{name}>={minimum}"' in error.partition("pip install --upgrade")[2]


@pytest.mark.parametrize(
    ("installed", "kind", "message"),
    [
        ("1.6.1", ImportError, ADVICE.format("1.6.1 is installed")),
        ("1.6.1", ModuleNotFoundError, ADVICE.format("1.6.1 is installed")),
        (None, ModuleNotFoundError, ADVICE.format("is not installed")),
        (None, ImportError, "original"),
        ("99.0", ImportError, "original"),
        ("99.0", ModuleNotFoundError, "original"),
    ],
)
def test_failed_import_keeps_its_class_and_name(install, installed, kind, message):
    install(installed)
    with pytest.raises(ImportError) as raised, importing_framework("crewai"):
        raise kind("original", name="crewai")
    assert (raised.type, str(raised.value), raised.value.name) == (kind, message, "crewai")


@pytest.mark.parametrize(
    ("installed", "warns"),
    [
        ("1.6.1", True),
        ("1.15", True),
        ("1.15.15rc1", True),
        ("1.15.16", False),
        ("1.15.16+local", False),
        ("1.100.0", False),
        ("2", False),
        ("unknown", False),
        (None, False),
    ],
)
def test_framework_that_imports_is_never_refused(install, monkeypatch, caplog, installed, warns):
    monkeypatch.setitem(MINIMUM_VERSIONS, "crewai", {"crewai": "1.15.16"})
    install(installed)
    with importing_framework("crewai"):
        pass
    assert [f"crewai {installed} is installed" in text for text in caplog.messages] == [
        True
    ] * warns
