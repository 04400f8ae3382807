"""The workflows are valid, have few permissions, and refuse a tag of another version."""

import os
import re
from pathlib import Path

import pytest
import yaml
from commands import ROOT, attempt, run

WORKFLOW = ROOT / ".github/workflows/release.yml"
CHECKS = ROOT / ".github/workflows/checks.yml"
CHECK_VERSION = ROOT / "scripts/release/check-version"


def test_actionlint_passes() -> None:
    run(os.environ["ACTIONLINT"], WORKFLOW, CHECKS)


@pytest.mark.parametrize("path", [WORKFLOW, CHECKS], ids=["release", "checks"])
def test_only_the_job_that_drafts_the_release_can_write(path: Path) -> None:
    text = path.read_text()
    workflow = yaml.safe_load(text)
    assert workflow["permissions"] == {} and "secrets." not in text
    for name, job in workflow["jobs"].items():
        assert job["permissions"] == {"contents": "write" if name == "draft" else "read"}
        for action in (step["uses"] for step in job.get("steps", []) if "uses" in step):
            assert re.fullmatch("actions/[a-z-]+@[0-9a-f]{40}", action)


def test_a_release_is_a_draft_that_waits_for_the_checks() -> None:
    draft = yaml.safe_load(WORKFLOW.read_text())["jobs"]["draft"]
    assert "checks" in draft["needs"]
    assert "--draft" in draft["steps"][-1]["run"]


def test_the_workflow_builds_with_the_oldest_supported_rust() -> None:
    [version] = re.findall(r'^rust-version = "(.+)"', (ROOT / "Cargo.toml").read_text(), re.M)
    assert f"container: rust:{version}-" in WORKFLOW.read_text()
    assert set(re.findall(r"(?:rust:|default )([0-9.]+)", CHECKS.read_text())) == {version}


def test_a_tag_must_be_the_version_of_every_part() -> None:
    run(CHECK_VERSION, "v" + run(os.environ["QGATE_BIN"], "--version").split()[1])
    done = attempt(CHECK_VERSION, "v99.0.0")
    assert done.returncode == 1
    for part in ["Cargo.toml", "deploy/helm/Chart.yaml", "sdk/python/", "sdk/typescript/"]:
        assert part in done.stderr
