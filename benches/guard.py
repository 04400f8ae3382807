"""How long an allowed call of a guarded function takes, in units of one plain submit.

    python3 benches/guard.py --gate target/dist/qgate

Three nodes run on loopback. One caller takes turns between a submit, a guarded function and a
guarded method, first at the leader and then at a follower.
"""

from __future__ import annotations

import argparse
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "sdk/python/src"))

from quorum_gate import Gate
from quorum_gate.testing import DevGate

POLICIES = "gates: [{name: notes, resource: notes, policies: [require_approval_over: 100]}]"
WARM_UP_CALLS = 100
STARTS_WITHIN, RETURNS_WITHIN = 1.5, 2.5


def subjects(gate: Gate) -> dict[str, Callable[[int], float]]:
    """Each returns the time at which the write could start."""

    def submit(number: int) -> float:
        assert gate.submit("notes", {"number": number}).phase == "allowed"
        return time.perf_counter()

    @gate.guard("notes")
    def function(number: int) -> float:
        return time.perf_counter()

    class Notes:
        @gate.guard("notes", scope="")
        def method(self, number: int) -> float:
            return time.perf_counter()

    return {"submit": submit, "function": function, "method": Notes().method}


def measure(gate: Gate, calls: int) -> dict[str, tuple[float, float]]:
    """For each subject, the median seconds until it starts and until it returns."""
    turns = list(subjects(gate).items())
    samples: dict[str, list[tuple[float, float]]] = {name: [] for name, _ in turns}
    for number in range(-WARM_UP_CALLS, calls):
        turns.append(turns.pop(0))
        for name, call in turns:
            began = time.perf_counter()
            started = call(number)
            samples[name].append((started - began, time.perf_counter() - began))
    medians = {}
    for name, times in samples.items():
        starts, returns = zip(*times[WARM_UP_CALLS:], strict=True)
        medians[name] = (statistics.median(starts), statistics.median(returns))
    return medians


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gate", required=True, help="the qgate program")
    parser.add_argument("--calls", type=int, default=1_000, help="calls of each kind at each node")
    options = parser.parse_args()
    with DevGate(POLICIES, nodes=3, binary=options.gate) as cluster:
        leader = cluster.leader() - 1
        for role, node in [("the leader", leader), ("a follower", (leader + 1) % 3)]:
            print(f"{options.calls} calls of each kind at {role}", flush=True)
            medians = measure(Gate(cluster.endpoints[node], cluster.keys["agent"]), options.calls)
            _, submit = medians.pop("submit")
            print(f"  a submit takes {submit * 1_000:.2f} ms")
            for name, times in medians.items():
                starts, returns = (seconds / submit for seconds in times)
                is_within = starts <= STARTS_WITHIN and returns <= RETURNS_WITHIN
                print(
                    f"  a {name} starts after {starts:.2f} submits and returns after "
                    f"{returns:.2f}; {'within' if is_within else 'NOT within'} the goals of "
                    f"{STARTS_WITHIN} and {RETURNS_WITHIN}"
                )


if __name__ == "__main__":
    main()
