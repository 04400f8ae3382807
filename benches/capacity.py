"""What an intent costs a node: three nodes under `qgate bench`, at one rate after the other.

    python3 benches/capacity.py target/dist/qgate 100:60 3000:150

Each RATE:SECONDS prints a line with the highest figures among the nodes. Processor time includes
what a node does when idle; disk is the growth of the state, since the log is purged.
"""

import contextlib
import json
import os
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path
from typing import Any

INCIDENT = Path(__file__).resolve().parent.parent / "tests/fixtures/incident"
BASE_PORT = 14000
START_SECONDS = 120
MIB = 1 << 20


def processor_seconds(node: dict[str, Any]) -> float:
    fields = Path(f"/proc/{node['pid']}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def peak_memory_bytes(node: dict[str, Any]) -> int:
    status = Path(f"/proc/{node['pid']}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) * 1024


def disk_bytes(node: dict[str, Any], folder: str) -> int:
    total = 0
    for file in Path(node["data_dir"], folder).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += file.stat().st_blocks * 512
    return total


def index_bytes(node: dict[str, Any]) -> float:
    with urllib.request.urlopen(node["metrics"].removesuffix("/metrics") + "/metrics") as page:
        rest = page.read().decode().partition('gate_rocksdb_table_readers_bytes{database="state"}')
    return float(rest[2].split()[0])


def measure(gate: str, dev: dict[str, Any], rate: str, seconds: str) -> None:
    nodes = dev["nodes"]

    def used() -> list[tuple[float, int, float]]:
        # A backup flushes the state, part of which would else be in memory.
        for node in nodes:
            admin = ["--endpoint", node["http"], "--key", dev["admin_key"]]
            subprocess.run([gate, "cluster", "backup", *admin], check=True, capture_output=True)
        return [(processor_seconds(n), disk_bytes(n, "state"), index_bytes(n)) for n in nodes]

    command = [gate, "bench", "--intent", str(INCIDENT / "duplicate-call.json"), "--output", "json"]
    command += ["--vary", "/payload/lead_id", "--rate", rate, "--seconds", seconds]
    command += ["--connections", "128", "--backlog", "60", "--key", dev["agent_key"]]
    command += ["--endpoint", ",".join(node["http"] for node in nodes)]
    before, began = used(), time.monotonic()
    # Exit code 1: the rate was too high. The line then has the one that was sustained.
    run = json.loads(subprocess.run(command, check=False, stdout=subprocess.PIPE).stdout)
    took = time.monotonic() - began
    processor = max(processor_seconds(n) - then[0] for n, then in zip(nodes, before, strict=True))
    memory = max(map(peak_memory_bytes, nodes))
    pairs = list(zip(used(), before, strict=True))
    disk, index = (max(now[at] - then[at] for now, then in pairs) for at in (1, 2))
    intents = sum(run["answers"].values())
    print(
        f"{run['throughput_per_second']}/s, {intents} intents of {run['intent_bytes']} B: "
        f"{processor / took:.2f} cores, {processor / intents * 1e6:.0f} us, "
        f"{disk / intents:.0f} B of state and {index / intents:.0f} B of memory for each; "
        f"{memory / MIB:.0f} MiB of memory, "
        f"{max(disk_bytes(node, 'raft') for node in nodes) / MIB:.0f} MiB of log",
        flush=True,
    )


def main(gate: str, *stages: str) -> None:
    with tempfile.TemporaryDirectory() as home:
        options = ["--nodes", "3", "--base-port", str(BASE_PORT), "--policies", str(INCIDENT)]
        cluster = subprocess.Popen([gate, "dev", "--data", home, *options], stdout=subprocess.PIPE)
        try:
            described, ends = Path(home, "dev.json"), time.monotonic() + START_SECONDS
            while not described.exists():
                if cluster.poll() is not None or time.monotonic() > ends:
                    sys.exit("the cluster did not start")
                time.sleep(0.1)
            for stage in stages:
                measure(gate, json.loads(described.read_text()), *stage.split(":"))
        finally:
            cluster.terminate()
            cluster.communicate()


if __name__ == "__main__":
    main(*sys.argv[1:])
