"""The public conformance suite gives the same with and without the proxy.

No tool is named as reading, so every call of the suite is submitted, claimed and reported.
"""

import json
import re
from pathlib import Path

import pytest
from processes import QGATE, node_file, python_server

SUITE = "node_modules/@modelcontextprotocol/conformance"
# These belong to scenarios that no revision requires. The proxy adds the Tasks extension, and it
# keeps the stream of a gated call open, so that its client has nothing to resume.
TASKS_ADVERTISED = "tasks-extension-advertised"
RESUMPTION = {"server-sse-priming-event", "server-sse-retry-field", "server-sse-disconnect-resume"}


def checks(processes, url, revision):
    """The status of every check, by scenario."""
    output = processes.directory / f"checks-{len(processes.started)}"
    command = ["node", "--import", node_file("node20.mjs"), node_file(f"{SUITE}/dist/index.js")]
    suite = processes.start(
        [*command, "server", "--url", url, "--requirements", revision, "-o", output]
    )
    suite.wait(600)
    found = {}
    for file in output.glob("*/checks.json"):
        scenario = re.fullmatch(r"server-(.*)-\d{4}-\d\d-\d\dT.*", file.parent.name)[1]
        judged = [check for check in json.loads(file.read_text()) if check["status"] != "INFO"]
        found[scenario] = [(check["id"], check["status"]) for check in judged]
    return found


@pytest.mark.skipif("not config.getoption('conformance')", reason="needs --conformance")
@pytest.mark.parametrize("revision", ["2025-11-25", "2026-07-28"])
def test_the_suite_gives_the_same_with_and_without_the_proxy(
    processes, gate, conformance_child, revision
):
    server = processes.listening(python_server("conformance", "http"))
    direct = checks(processes, server.url, revision)
    listed = Path(node_file(SUITE), "requirements", f"{revision}.yaml").read_text()
    required = re.findall(r"- (\S+)", re.search(r"\nserver:\n(.*?)\nclient:", listed, re.S)[1])
    assert len(required) >= 30
    for scenario in required:
        assert "FAILURE" not in {status for _, status in direct[scenario]}, scenario

    backs = {"url": ["--upstream", server.url], "child": ["--", *conformance_child]}
    for back, options in backs.items():
        name = f"suite-{back}-{revision}"
        command = [QGATE, "mcp", "--name", name, "--listen", "127.0.0.1:0", *options]
        proxy = processes.listening(command, gate.env())
        proxied = checks(processes, proxy.url, revision)
        assert proxied.keys() == direct.keys()
        for scenario in direct:
            assert comparable(proxied[scenario]) == comparable(direct[scenario]), (back, scenario)
        for scenario in required:
            assert proxied[scenario] == direct[scenario], (back, scenario)
        assert len(gate.intents(f"mcp.{name}")) >= 10


def comparable(found):
    """Without the checks that differ by design."""
    return [
        (check, status)
        for check, status in found
        if check != TASKS_ADVERTISED and (check not in RESUMPTION or status == "FAILURE")
    ]
