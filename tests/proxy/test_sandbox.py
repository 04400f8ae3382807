"""The commands of the manual's section on making the proxy a script's only way out."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from mock_salesforce import TOKEN, MockSalesforce
from processes import Gate, Processes
from proxy import ROOT, example_proxy

PAGE = ROOT / "docs/reference/proxy.md"


def has_namespaces() -> bool:
    command = ["bwrap", "--unshare-all", "--ro-bind", "/", "/", "--proc", "/proc", "true"]
    return shutil.which("bwrap") is not None and subprocess.call(command) == 0


def test_script_reaches_only_the_proxy(
    processes: Processes, gate: Gate, salesforce: MockSalesforce, tmp_path: Path
) -> None:
    if not os.environ.get("QGATE_LONG") and not has_namespaces():
        pytest.skip("bubblewrap is missing, or may not create namespaces here")
    section = PAGE.read_text().partition("\n## Sandbox\n")[2]
    page = section.replace(":4020", f":{salesforce.server_port}")
    wrapper, write, connect, read = re.findall(r"^```\w+\n(.*?)^```", page, re.M | re.S)
    (tmp_path / "sandbox.sh").write_text(wrapper)
    proxy = example_proxy(processes, gate, salesforce)

    written = proxy.shell(write)
    written.expect_success()
    written.says("^qgate: written in this run: 1$")
    assert salesforce.updates == 1

    # Each of these works outside, so it is the sandbox that stops it.
    for command, error in {connect: "Failed to connect", read: "No such file"}.items():
        proxy.shell(command.replace("bash sandbox.sh ", "")).expect_success()
        stopped = proxy.shell(command)
        stopped.says(error)
        assert stopped.process.wait() != 0

    # The user's shell has the proxy's secrets too.
    secrets = {"SALESFORCE_TOKEN": TOKEN, "QGATE_API_KEY": gate.agent_key}
    look = f"cat /proc/[0-9]*/environ; find {tmp_path} -type f -printf 'sees %f\\n'"
    (tmp_path / "job/look.sh").write_text(f"{{ {look}; }} | tr '\\0' '\\n'")
    seen = proxy.shell("qgate proxy run --run look -- bash sandbox.sh sh look.sh", **secrets)
    assert seen.lines("QGATE_RUN=") and not any(one in seen.output() for one in secrets.values())
    assert sorted(seen.lines("sees ")) == ["bundle.pem", "ca.pem", "wgetrc"]
