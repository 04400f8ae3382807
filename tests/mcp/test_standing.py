"""What a standing approval covers under the pack for coding agents."""

import shutil
import subprocess

from processes import DEADLINE, HERE, QGATE, Gate


def test_a_standing_approval_of_another_push_does_not_cover_a_forced_one(processes, tmp_path):
    (policies := tmp_path / "policies").mkdir()
    shutil.copy(HERE / "../../crates/cli/qgate-commands/packs/coding-agent.yaml", policies)
    gate = Gate(processes, policies)

    def push(arguments):
        call = {"resource": "claude.Bash", "payload": {"command": f"git push {arguments}"}}
        answer = gate.ask("/v1/intents", call | {"trigger": "write"}, key=gate.agent_key)
        return gate.intent(answer["intent_id"])

    sample = push("origin --delete old")
    create = [QGATE, "standing", "create", sample["id"], "--digest", sample["approval_digest"]]
    create += ["--max-intents", "9", "--for", "1h", "--key", gate.reviewer_key]
    subprocess.run(create, env=gate.env(), check=True, timeout=DEADLINE)
    assert push("origin :old")["phase"] == "allowed"
    assert push("origin :older")["phase"] == "held"
    pushes = ["--force", "--force origin old", "-uf origin main", "origin :old +main", "--mirror"]
    for forced in pushes:
        assert push(forced)["phase"] == "held", forced
