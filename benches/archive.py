"""What the archive saves in disk and in the time to add a node, and what it adds to a submit.

    python3 benches/archive.py --gate target/dist/qgate

The buckets are directories. The intents are blocked and have no idempotency key, so that they can
be archived within seconds.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import secrets
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit
from urllib.request import Request, urlopen

from capacity import MIB, processor_seconds

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "sdk/python/src"))

from quorum_gate.testing import DevGate

POLICY = "gates: [{name: calls, resource: call, policies: [block_when: payload.rep == 'rep-7']}]"
SIZE_GOAL = 1.3
COST_GOAL = 1.15
BATCH = 1_000
CALLERS = 64
AFTER_SECONDS = 5
# The last 256 audit entries can stay live, and with them the rest of their batch.
LEFT_OVER_MAX = 256 + BATCH
WAIT_SECONDS = 1_800


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gate", required=True, help="the qgate program")
    parser.add_argument("--only", choices=("size", "cost"), help="make only one comparison")
    parser.add_argument("--live", type=int, default=100_000, help="a tenth of all intents")
    parser.add_argument("--submits", type=int, default=100_000, help="submits to each cluster")
    options = parser.parse_args()
    if options.only != "cost":
        plain = measure_size(options.gate, archived=0, live=options.live)
        archiving = measure_size(options.gate, archived=9 * options.live, live=options.live)
        for name, value in archiving.items():
            ratio = f"{value / plain[name]:.2f} times as much (goal {SIZE_GOAL})"
            print(f"{name}: {value:.2f} against {plain[name]:.2f}, {ratio}")
    if options.only != "size":
        compare_cost(options.gate, options.submits)


def measure_size(binary: str, *, archived: int, live: int) -> dict[str, float]:
    with DevGate(POLICY, binary=binary) as gate:
        settings = {}
        if archived:
            with serving(gate, {"archive": archive(gate, AFTER_SECONDS)}) as nodes:
                fill(gate, archived)
                wait_until_archived(nodes[0], archived)
                wait_until_idle(nodes)
            each = disk_bytes(gate.directory / "archive") / archived
            print(f"the bucket has {each:.0f} B for each of {archived} intents", flush=True)
            settings = {"archive": archive(gate, 86_400)}
        with serving(gate, settings) as nodes:
            fill(gate, live)
            wait_until_idle(nodes)
            data = Path(nodes[0]["data_dir"])
            total, log = disk_bytes(data) / MIB, disk_bytes(data / "raft") / MIB
        # Otherwise a new node of the smaller cluster could replay the whole log, which is slower.
        with serving(gate, settings, snapshot_entries=100, log_kept_entries=100) as nodes:
            for _ in range(300):
                fill(gate, 1)
            with ExitStack() as stack:
                joins = []
                for new in (2, 3, 4):
                    wait_until_idle(nodes)
                    joins.append(stack.enter_context(joined(gate, new, settings)))
    seconds = statistics.median(joins)
    return {"disk, MiB": total, "disk without the Raft log": total - log, "join, s": seconds}


def compare_cost(binary: str, submits: int) -> None:
    """Both clusters run at once, so that other work on the machine slows them alike."""
    with ExitStack() as stack:
        gates = [stack.enter_context(DevGate(POLICY, nodes=3, binary=binary)) for _ in range(2)]
        backup = {"bucket": {"url": (gates[1].directory / "backup").as_uri()}}
        settings = {"backup": backup, "archive": archive(gates[1], AFTER_SECONDS)}
        plain = stack.enter_context(serving(gates[0], {}))
        archiving = stack.enter_context(serving(gates[1], settings))
        leaders = {gate: leader_endpoint(gate) for gate in gates}
        each = submits // CALLERS

        async def load() -> None:
            callers = list(leaders.items()) * CALLERS
            await asyncio.gather(*(submit(gate, leader, each) for gate, leader in callers))

        began = used(plain), used(archiving)
        asyncio.run(load())
        wait_until_archived(archiving[0], each * CALLERS)
        wait_until_idle(plain + archiving)
        without = (used(plain) - began[0]) / (each * CALLERS) * 1e6
        cost = (used(archiving) - began[1]) / (each * CALLERS) * 1e6
    ratio = f"{cost / without:.2f} times as much (goal {COST_GOAL})"
    print(f"processor time of a submit, us: {cost:.0f} against {without:.0f}, {ratio}")


def archive(gate: DevGate, after_seconds: int) -> dict[str, Any]:
    return {
        "bucket": {"url": (gate.directory / "archive").as_uri()},
        "after_seconds": after_seconds,
    }


@contextmanager
def serving(
    gate: DevGate, sections: dict[str, Any], **cluster: int
) -> Iterator[list[dict[str, Any]]]:
    """Restarts the nodes with more sections in their configuration, and more keys in `cluster`."""
    gate.stop()
    keys = "".join(f"\n  {key}: {value}" for key, value in cluster.items())
    more = "".join(f"{name}: {json.dumps(value)}\n" for name, value in sections.items())
    with ExitStack() as stack:
        nodes = []
        for number, endpoint in enumerate(gate.endpoints, 1):
            home = gate.directory / f"data/node-{number}"
            text = (home / "node.yaml").read_text()
            # With long time-outs, a busy machine causes no elections.
            text = text.replace("profile: lan", f"profile: regional{keys}") + more
            pid = stack.enter_context(running(gate, home / "bench.yaml", text))
            metrics = f"http://127.0.0.1:{port_of(endpoint) + 3}/metrics"
            nodes.append({"pid": pid, "data_dir": home / "data", "metrics": metrics})
        for endpoint in gate.endpoints:
            wait_until_answered(gate, f"{endpoint}/readyz")
        yield nodes


@contextmanager
def running(gate: DevGate, config: Path, text: str) -> Iterator[int]:
    config.write_text(text.replace("info,openraft=warn", "error,openraft=off"))
    with subprocess.Popen([gate.binary, "serve", "--config", config]) as node:
        try:
            yield node.pid
        finally:
            node.terminate()


@contextmanager
def joined(gate: DevGate, new: int, sections: dict[str, Any]) -> Iterator[float]:
    """Runs a new node, and yields the seconds until it answers a linearizable read."""
    home = gate.directory / "data"

    def run(*words: str) -> bytes:
        admin = ["--endpoint", gate.endpoints[0], "--key", gate.keys["admin"]]
        command = [gate.binary, "cluster", *words, *admin]
        return subprocess.run(command, cwd=home, check=True, capture_output=True).stdout

    cluster_id = (home / "ca/cluster-id").read_text().strip()
    run("certificates", "--dir", "ca", "--cluster-id", cluster_id, "--nodes", str(new))
    (home / "join.token").write_bytes(run("token"))
    (home / "join.token").chmod(0o600)
    with (
        socket.create_server(("127.0.0.1", 0)) as one,
        socket.create_server(("127.0.0.1", 0)) as two,
    ):
        http, peer = (f"127.0.0.1:{free.getsockname()[1]}" for free in (one, two))
    text = f"""
node: {{id: {new}}}
data_dir: data-{new}
data_key_file: data.key
disk_ballast_bytes: 0
log: {{filter: error}}
http: {{listen: "{http}"}}
peer:
  listen: "{peer}"
  tls: {{ca: ca/ca.pem, certificate: ca/node-{new}.pem, key: ca/node-{new}.key}}
cluster:
  profile: regional
  join: {{ask: {{1: "127.0.0.1:{port_of(gate.endpoints[0]) + 2}"}}, token_file: join.token}}
""" + "".join(f"{name}: {json.dumps(value)}\n" for name, value in sections.items())
    began = time.monotonic()
    with running(gate, home / f"node-{new}.yaml", text):
        wait_until_answered(gate, f"http://{http}/v1/intents?limit=1")
        yield time.monotonic() - began


def body() -> str:
    payload = {"lead_id": secrets.token_hex(16), "phone": "+1-555-010-2233", "rep": "rep-7"}
    return json.dumps({"resource": "call", "trigger": "webhook", "payload": payload})


def fill(gate: DevGate, count: int) -> None:
    headers = {"Authorization": f"Bearer {gate.keys['agent']}"}
    headers |= {"Content-Type": "application/x-ndjson", "Prefer": "return=minimal"}
    while count:
        print(f"{count} intents to go ", end="\r", file=sys.stderr)
        lines = "\n".join(body() for _ in range(min(BATCH, count))).encode()
        with urlopen(Request(f"{gate.endpoints[0]}/v1/intents/batch", lines, headers)) as response:
            answers = response.read()
        if not (stored := answers.count(b'"phase":"blocked"')):
            sys.exit(f"the gate refused a batch: {answers[:500]!r}")
        count -= stored


async def submit(gate: DevGate, endpoint: str, count: int) -> None:
    """Submits single intents on one connection. `qgate bench` would add idempotency keys."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port_of(endpoint))
    head = (
        "POST /v1/intents HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
        f"Authorization: Bearer {gate.keys['agent']}\r\nContent-Length: {len(body())}\r\n\r\n"
    )
    for _ in range(count):
        writer.write((head + body()).encode())
        headers = (await reader.readuntil(b"\r\n\r\n")).lower()
        answer = await reader.readexactly(int(headers.split(b"content-length:")[1].split()[0]))
        if b'"phase":"blocked"' not in answer:
            raise RuntimeError(f"the gate refused a submit: {answer!r}")
    writer.close()


def leader_endpoint(gate: DevGate) -> str:
    return gate.endpoints[int(gate.admin.request("GET", "/v1/cluster")["leader_id"]) - 1]


def port_of(endpoint: str) -> int:
    return urlsplit(endpoint).port or 80


def used(nodes: list[dict[str, Any]]) -> float:
    return sum(map(processor_seconds, nodes))


def disk_bytes(folder: Path) -> int:
    """Counts a file once, even if a snapshot has a hard link to it."""
    blocks = {}
    for file in folder.rglob("*"):
        with suppress(FileNotFoundError):
            status = file.stat()
            blocks[status.st_ino] = status.st_blocks
    return sum(blocks.values()) * 512


def wait_until_archived(node: dict[str, Any], count: int) -> None:
    def is_done() -> bool:
        time.sleep(0.5)
        with urlopen(node["metrics"]) as page:
            moved = float(page.read().split(b"\ngate_archived_intents ")[1].split()[0])
        print(f"{moved:.0f} of {count} intents archived", end="\r", file=sys.stderr)
        return moved >= count - LEFT_OVER_MAX

    wait_until("the intents are archived", is_done)


def wait_until_idle(nodes: list[dict[str, Any]]) -> None:
    """Lets flushes and compactions finish, until no node uses a fifth of a core."""

    def is_idle() -> bool:
        before = [(node, processor_seconds(node)) for node in nodes]
        time.sleep(5)
        return all(processor_seconds(node) - then < 1 for node, then in before)

    wait_until("the nodes are idle", is_idle)


def wait_until_answered(gate: DevGate, url: str) -> None:
    def is_answered() -> bool:
        headers = {"Authorization": f"Bearer {gate.keys['admin']}"}
        with suppress(OSError), urlopen(Request(url, headers=headers)):
            return True
        return False

    wait_until(f"{url} answers", is_answered)


def wait_until(what: str, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not is_done():
        if time.monotonic() > deadline:
            sys.exit(f"gave up waiting until {what}")
        time.sleep(0.02)


if __name__ == "__main__":
    main()
