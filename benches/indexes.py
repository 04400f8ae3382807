"""What the indexes of runs, subjects and record ids add to the processor time of a submit.

    python3 benches/indexes.py --gate target/dist/qgate

Two clusters of three nodes get refunds at the same time. In one, each refund has a new run, subject
and record id. The other gets the same three values in fields that are not indexed.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tracing import processor_seconds

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "sdk/python/src"))

from quorum_gate.testing import DevGate

GOAL = 1.1
POLICY = """
gates: [{name: refunds, resource: refund, policies: [require_approval_when: amount > 200]}]
resources:
  refund:
    amount: {value: payload.amount, currency: USD, unit: major}
"""
SUBJECTS = "    subjects: {customer: payload.customer}\n"
PLAIN = {"payload": {"chat": "c", "order_no": "o", "customer": "c", "amount": 5}}
INDEXED = {"run": "c", "payload": {"order_id": "o", "customer": "c", "amount": 5}}


def cost(gate: DevGate, *, is_indexed: bool, seconds: int) -> float:
    """Returns the nodes' processor time for each submit, in microseconds."""
    intent = gate.directory / "intent.json"
    intent.write_text(json.dumps({"resource": "refund", **(INDEXED if is_indexed else PLAIN)}))
    varied = ["/run", "/payload/order_id"] if is_indexed else ["/payload/chat", "/payload/order_no"]
    command = [gate.binary, "bench", "--intent", str(intent), "--json", "--warm-up", "0"]
    command += [f"--vary={pointer}" for pointer in [*varied, "/payload/customer"]]
    command += ["--closed", "--connections", "64"]
    command += ["--seconds", str(seconds), "--key", gate.keys["agent"]]
    command += ["--endpoint", gate.endpoints[gate.leader() - 1]]
    began = processor_seconds(gate)
    run = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)
    submits: int = sum(run["answers"].values())
    return (processor_seconds(gate) - began) / submits * 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gate", required=True, help="the qgate program")
    parser.add_argument("--seconds", type=int, default=30, help="length of the load")
    options = parser.parse_args()
    with (
        DevGate(POLICY, nodes=3, binary=options.gate) as plain,
        DevGate(POLICY + SUBJECTS, nodes=3, binary=options.gate) as indexed,
        ThreadPoolExecutor() as pool,
    ):
        baseline = pool.submit(cost, plain, is_indexed=False, seconds=options.seconds)
        with_indexes = cost(indexed, is_indexed=True, seconds=options.seconds)
        without = baseline.result()
    ratio = f"{with_indexes / without:.2f} times as much (goal {GOAL})"
    print(f"a submit takes {with_indexes:.0f} us against {without:.0f}: {ratio}")


if __name__ == "__main__":
    main()
