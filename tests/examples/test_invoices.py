"""One gate sends each invoice to the owner of its cost centre."""

import os
import subprocess
from pathlib import Path

import pytest

from quorum_gate import Gate, GateError
from quorum_gate.testing import DevGate

POLICIES = Path(__file__).parents[2] / "examples/invoices"


def reviewer(dev, name):
    body = {"name": name.title(), "role": "reviewer", "owner": f"{name}@acme.example"}
    account = dev.admin.request("POST", "/v1/agents/register", body)
    return account["agent_id"], Gate(dev.endpoints, account["apiKey"])


def test_only_the_owner_of_each_cost_centre_can_approve_and_the_log_verifies(tmp_path):
    with DevGate() as dev:
        people = {f"CC-{number}": reviewer(dev, f"owner{number}") for number in range(100, 140)}
        people["CC-unknown"] = reviewer(dev, "carl")
        dev.admin.request("PUT", "/v1/groups/controllers", {"members": [people["CC-unknown"][0]]})
        policy = (POLICIES / "invoices.yaml").read_text()
        dev.admin.request("PUT", "/v1/policies", {"policies": {"invoices": policy}})

        centres = list(people)
        for centre, neighbour in zip(centres, centres[1:] + centres[:1], strict=True):
            payload = {"invoice": f"R-{centre}", "cost_centre": centre, "amount": 1200}
            body = {"resource": "erp.invoice.pay", "payload": payload}
            path = "/v1/intents/" + dev.agent.request("POST", "/v1/intents", body)["intentId"]
            with pytest.raises(GateError, match="needed"):
                people[neighbour][1].request("POST", f"{path}/approve", {})
            assert people[centre][1].request("POST", f"{path}/approve", {})["phase"] == "allowed"

        env = os.environ | dev.env | {"QGATE_API_KEY": dev.keys["admin"]}
        for command in ("keys --out keys", "export --out log", "verify log --keys keys"):
            argv = [os.environ["QGATE_BIN"], "audit", *command.split()]
            subprocess.run(argv, env=env, cwd=tmp_path, check=True)
