"""How long an auditor's questions take on a log of 100,000 varied intents.

    python3 benches/questions.py --gate target/dist/qgate
    python3 benches/questions.py --gate target/dist/qgate --find --intents 1000000

One node runs on loopback. Each figure is the median time of a whole command.
With `--find`, it measures finding a run, a subject and a record among refunds instead.
"""

from __future__ import annotations

import argparse
import shlex
import statistics
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from subprocess import CompletedProcess

ROOT = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(ROOT / "sdk/python/src"), str(ROOT / "tests/audit")]

import history  # noqa: E402

from quorum_gate.testing import DevGate  # noqa: E402

GOAL_SECONDS = 2
RUNS = 3
WEEK = "--since 2030-02-04 --until 2030-02-11"
QUESTIONS = [
    f"report approvals --resource crm.contacts --min-records 501 {WEEK}",
    "report conflicts",
    "query --agent crm-bot --since '2030-02-10 10:00' --until '2030-02-10 11:00' --all",
    "report standing",
    "report approvers finance --on 2030-02-10",
    "report access --since 2030-02-01 --until 2030-03-01",
    "report decision-times",
]
FIND_GOAL_SECONDS = 0.1
FIND_POLICY = """
resources:
  billing.refund:
    amount: {value: payload.amount, currency: USD, unit: major}
    subjects: {customer: payload.customer}
gates:
  - {name: refunds, resource: billing.refund, policies: [require_approval_when: amount > 200]}
"""
# The intents of a run are neighbours, and those of a customer are spread over the whole log.
MATCHES = 20
SEARCHES = [
    "intent list --run run-1",
    "intent list --subject customer=C-1",
    "intent list --record order-1",
    "intent totals --subject customer=C-1",
    "audit query --run run-1 --newest",
]


def measure(
    name: str, command: Callable[[], CompletedProcess[bytes]], goal: float = GOAL_SECONDS
) -> None:
    times = []
    for _ in range(RUNS):
        began = time.perf_counter()
        lines = command().stdout.count(b"\n")
        times.append(time.perf_counter() - began)
    seconds = statistics.median(times)
    verdict = "within" if seconds < goal else "NOT within"
    print(f"{seconds:6.3f} s, {verdict} {goal} s, {lines:6} lines: {name}", flush=True)


def measure_searches(binary: str, intents: int) -> None:
    customers = max(intents // MATCHES, 1)

    def refund(number: int) -> dict[str, object]:
        payload = {"order_id": f"order-{number}", "customer": f"C-{number % customers}"}
        run = f"run-{number // MATCHES}"
        return {"resource": "billing.refund", "run": run, "payload": {**payload, "amount": 5}}

    gate = DevGate(FIND_POLICY, binary=binary)
    try:
        gate.restart()
        agent = gate.client("agent", timeout=120)
        for first in range(0, intents, history.BATCH_MAX):
            print(f"{first} of {intents} intents", end="\r", file=sys.stderr)
            numbers = range(first, min(first + history.BATCH_MAX, intents))
            agent.batch([refund(number) for number in numbers])
        # The searches must not profit from what the submits have left in memory.
        gate.restart()
        for search in SEARCHES:
            measure(search, partial(history.qgate, gate, *search.split()), FIND_GOAL_SECONDS)
    finally:
        gate.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gate", required=True, help="the qgate program")
    parser.add_argument("--intents", type=int, default=100_000, help="the size of the log")
    parser.add_argument("--find", action="store_true", help="measure the indexed searches")
    options = parser.parse_args()
    if options.find:
        measure_searches(options.gate, options.intents)
        return
    gate = DevGate(history.POLICY, binary=options.gate)
    try:
        made = history.make(gate, options.intents, partial(print, end="\r", file=sys.stderr))
        decided = sum(1 for one in made.intents if one.decided_by)
        print(f"\n{len(made.intents)} intents, of which people decided {decided}", end="")
        print(f" and a standing approval allowed {len(made.standing)}")
        for question in QUESTIONS:
            arguments = ["audit", *shlex.split(question), "--tz", "Europe/Berlin", "-o", "csv"]
            measure(question, partial(history.qgate, gate, *arguments))
        keys, export = gate.directory / "keys.txt", gate.directory / "export.txt"
        history.qgate(gate, "audit", "keys", "--out", keys)
        history.qgate(gate, "audit", "export", "--out", export, *WEEK.split())
        gate.stop()
        check = partial(history.verify, gate, export, "--keys", keys, *WEEK.split())
        measure(f"qgate-verify {WEEK}", check)
    finally:
        gate.close()


if __name__ == "__main__":
    main()
