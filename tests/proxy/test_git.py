"""Real `git` against git's own server, and real `gh` against a mock of GitHub."""

import random
from collections.abc import Iterator
from contextlib import closing

import pytest
from forge import GitHub, GitServer
from processes import Gate, Processes
from proxy import GH_SETTINGS, Program, Proxy, gate_with_policy, proxy_for_service, tool
from vendor import serving

POLICY = """
gates:
  - name: pushes
    resource: git.push
    policies:
      - block_when:
          if: payload.refs.exists(r, r.ref == "refs/heads/main" && r.action == "delete")
          message: Main stays.
      - require_approval_when:
          if: payload.refs.exists(r, r.ref == "refs/heads/main" && r.action == "update")
          message: A change to main needs approval.
  - name: merges
    resource: github.pulls.merge
    policies:
      - block_when: { if: "true", message: People merge. }
  - {name: github, resource: github.*, policies: [require_approval_over: 100]}
"""
GIT_SETTINGS = {
    "GIT_CONFIG_NOSYSTEM": "1",
    "GIT_TERMINAL_PROMPT": "0",
    "GIT_AUTHOR_NAME": "Ann",
    "GIT_COMMITTER_NAME": "Ann",
    "EMAIL": "ann@shop.example",
}
ORIGIN = "https://git.test/acme/shop.git"
BARE = "git --git-dir=forge/acme/shop.git"


class Forge:
    """A repository behind the proxy, with one commit on `main`, and its clone in `shop`."""

    def __init__(self, proxy: Proxy, gate: Gate, server: GitServer) -> None:
        self.proxy, self.gate, self.server = proxy, gate, server
        self.succeed(f"""
            git init -q -b main seed
            git -C seed commit -q --allow-empty -m first
            git clone -q --bare seed forge/acme/shop.git
            git clone {ORIGIN} shop
        """)

    def run(self, commands: str) -> Program:
        return self.proxy.run("sh", "-ec", commands, **GIT_SETTINGS)

    def succeed(self, commands: str) -> str:
        program = self.run(commands)
        program.expect_success()
        return program.output().strip()

    def pushes(self) -> list[str]:
        """The intents of the run, oldest first."""
        rows = self.gate.ask(f"/v1/intents?run={self.proxy.client_env['QGATE_RUN']}")["intents"]
        return [row["id"] for row in reversed(rows)]


@pytest.fixture(scope="module")
def gate(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Gate]:
    with closing(Processes(tmp_path_factory.mktemp("gate"))) as processes:
        yield gate_with_policy(processes, POLICY)


@pytest.fixture
def forge(processes: Processes, gate: Gate) -> Iterator[Forge]:
    with serving(server := GitServer(processes.directory / "forge")):
        proxy = proxy_for_service(processes, gate, "git", {"use": "git"}, server.server_port)
        yield Forge(proxy, gate, server)


@pytest.fixture
def github(request: pytest.FixtureRequest) -> Iterator[GitHub]:
    if not request.config.getoption("--all-clients"):
        pytest.skip("gh is tested with --all-clients")
    with serving(mock := GitHub()):
        yield mock


def test_clone_and_fetch_are_reads(forge: Forge) -> None:
    # Git compresses a request of over 1 KiB, such as one for this many branches.
    forge.succeed(f"""
        for n in $(seq 30); do
            {BARE} branch topic-$n $({BARE} commit-tree -p main -m $n main^{{tree}})
        done
        git -C shop fetch
    """)
    fetched = forge.succeed("git -C shop rev-parse origin/topic-30")
    assert fetched == forge.succeed(f"{BARE} rev-parse topic-30")
    assert forge.server.largest_fetch_bytes > 1024
    assert forge.pushes() == []


def test_rules_see_whether_a_ref_is_created_updated_or_deleted(forge: Forge) -> None:
    forge.succeed("""
        cd shop
        git push origin HEAD:refs/heads/topic
        git commit --allow-empty -m second
        git push origin HEAD:topic
        git push origin :topic
    """)
    first, second = forge.succeed("git -C shop rev-parse HEAD~ HEAD").split()
    none = "0" * len(first)
    changes = [("create", none, first), ("update", first, second), ("delete", second, none)]
    assert [forge.gate.reaches(push, "succeeded")["payload"] for push in forge.pushes()] == [
        {"refs": [{"ref": "refs/heads/topic", "action": action, "old": old, "new": new}]}
        for action, old, new in changes
    ]

    # One blocked ref stops the whole push.
    blocked = forge.run("git -C shop push origin :main HEAD:refs/heads/other")
    assert forge.gate.intent(blocked.expect_refusal())["phase"] == "blocked"
    blocked.says(r"\[remote rejected\] main .*Main stays")
    assert len(forge.server.pushes) == 3


@pytest.mark.parametrize("size_bytes", [10, 3 << 20], ids=["small", "over 1 MiB"])
def test_held_push_shows_the_reason_and_runs_once(forge: Forge, size_bytes: int) -> None:
    content = random.Random(1).randbytes(size_bytes)
    (forge.proxy.processes.directory / "shop/data").write_bytes(content)
    commit = forge.succeed("cd shop; git add data; git commit -qm data; git rev-parse HEAD")
    held = forge.run("git -C shop push")
    intent = held.expect_refusal()
    held.says(r"\[remote rejected\] main -> main \(Quorum Gate: .*A change to main needs approval")
    assert forge.run("git -C shop push").expect_refusal() == intent
    assert forge.server.pushes == []

    forge.gate.approve(intent)
    forge.succeed(f"git -C shop push; git -C shop push; git clone {ORIGIN} copy")
    forge.gate.reaches(intent, "succeeded")
    [push] = forge.server.pushes
    assert len(push) > size_bytes and forge.pushes() == [intent]
    assert forge.succeed("git -C copy rev-parse HEAD") == commit


def test_push_that_the_server_refuses_has_failed(forge: Forge) -> None:
    forge.succeed(f"{BARE} branch topic main; {BARE} config receive.denyDeletes true")
    forge.run("git -C shop push origin :topic").says("deletion prohibited")
    [push] = forge.pushes()
    forge.gate.reaches(push, "failed")


def test_script_with_pushes_can_be_resumed(forge: Forge) -> None:
    forge.succeed("git -C shop commit --allow-empty -m second")
    pushes = "cd shop; for to in before main after; do git push origin HEAD:refs/heads/$to; done"
    command = ["env", *map("=".join, GIT_SETTINGS.items()), "sh", "-ec", pushes]
    first = forge.proxy.script(*command)
    forge.gate.approve(first.expect_refusal())
    forge.proxy.script(*command, resume=first.run).expect_success()
    assert len(forge.server.pushes) == 3


def gh(proxy: Proxy, *arguments: str) -> Program:
    return proxy.run(tool("gh"), *arguments, "--repo", "github.test/acme/shop", **GH_SETTINGS)


def test_block_on_merges_stops_gh(github: GitHub, processes: Processes, gate: Gate) -> None:
    proxy = proxy_for_service(processes, gate, "github", {"use": "github"}, github.server_port)
    merge = gh(proxy, "pr", "merge", "1", "--squash")
    blocked = gate.intent(merge.expect_refusal())
    assert (blocked["phase"], blocked["resource"]) == ("blocked", "github.graphql")
    merge.says("People merge")
    assert github.mutations == []

    gh(proxy, "pr", "close", "1").expect_success()
    [mutation] = github.mutations
    assert "closePullRequest" in mutation


@pytest.mark.parametrize(
    ("error", "phase", "sent"), [("INTERNAL", "in_doubt", 1), ("RATE_LIMITED", "failed", 2)]
)
def test_answer_with_only_errors_is_in_doubt_unless_the_service_file_knows_them(
    github: GitHub, processes: Processes, gate: Gate, error: str, phase: str, sent: int
) -> None:
    proxy = proxy_for_service(processes, gate, "github", {"use": "github"}, github.server_port)
    github.mutation_answer = {"errors": [{"type": error, "message": "It went wrong."}]}
    gh(proxy, "pr", "close", "1").says("It went wrong")
    [intent] = gate.ask(f"/v1/intents?run={proxy.client_env['QGATE_RUN']}")["intents"]
    gate.reaches(intent["id"], phase)
    gh(proxy, "pr", "close", "1").output()
    assert len(github.mutations) == sent
