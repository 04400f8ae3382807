"""How long a backtest of a million intents takes, and whether it finds exactly what was planted.

    python3 benches/backtest.py --gate target/dist/qgate

One node runs on loopback. Each figure is the time of a whole command.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "sdk/python/src"))

from quorum_gate import Intent
from quorum_gate.testing import DevGate

GOAL_SECONDS = 120
BATCH = 1_000
POLICY = """
gates:
  - name: crm
    resource: crm.*
    policies:
      - require_approval_over: 10
      - require_approval_if_template_error
  - name: refunds
    resource: billing.refund
    policies:
      - require_approval_when: payload.amount > 900
      - budgets:
          - {name: customer, sum: payload.amount, max: 9000, per: [payload.customer], within: 24h,
             over: block}
  - name: calls
    resource: phone.call
    policies:
      - idempotency_key: {window_seconds: 3600, key: phone}
      - hold_after: {resource: billing.refund, same: payload.customer, within: 2s}
"""
# The first change allows 12 records, and the second blocks calls to one country.
PLANTED = POLICY.replace("over: 10\n", "over: 12\n") + (
    "      - block_when: payload.phone.startsWith('+99')\n"
)


def draw_body(draw: random.Random) -> dict[str, Any]:
    customer = f"C-{draw.randrange(20_000)}"
    kind = draw.randrange(10)
    if kind < 4:
        payload: dict[str, Any] = {"customer": customer, "amount": draw.randrange(1, 1_000)}
        return {"resource": "billing.refund", "payload": payload}
    if kind < 6:
        phone = f"+{draw.randrange(10, 100)}{draw.randrange(10**6):06}"
        return {"resource": "phone.call", "payload": {"customer": customer, "phone": phone}}
    count = draw.choices((1, 3, 12, 20), (90, 8, 1, 1))[0]
    records = [{"id": draw.getrandbits(30), "stage": "won"} for _ in range(count)]
    return {"resource": "crm.deals", "payload": {"records": records}}


def fill(gate: DevGate, size: int) -> Counter[tuple[str, str]]:
    """Submits that many intents, and counts those whose outcome the planted changes alter."""
    draw, agent = random.Random(1), gate.client(timeout=120)
    phases: Counter[str] = Counter()
    planted: Counter[tuple[str, str]] = Counter()
    while (missing := size - phases.total()) > 0:
        print(f"{phases.total()} of {size} intents", end="\r", file=sys.stderr)
        bodies = [draw_body(draw) for _ in range(min(BATCH, missing))]
        for body, answer in zip(bodies, agent.batch(bodies), strict=True):
            if not isinstance(answer, Intent):
                continue
            phases[answer.phase] += 1
            if len(body["payload"].get("records", ())) == 12:
                planted["hold", "allow"] += 1
            if body["payload"].get("phone", "").startswith("+99"):
                planted["hold" if answer.phase == "held" else "allow", "block"] += 1
    print(f"{size} intents: {dict(phases)}")
    return planted


def measure(gate: DevGate, policy: str, size: int, expected: Counter[tuple[str, str]]) -> bool:
    folder = gate.directory / "candidate"
    folder.mkdir(exist_ok=True)
    (folder / "policies.yaml").write_text(policy)
    env = os.environ | {"QGATE_ENDPOINT": gate.endpoints[0], "QGATE_API_KEY": gate.keys["admin"]}
    began = time.perf_counter()
    command = [gate.binary, "policy", "backtest", str(folder), "--json"]
    result = json.loads(subprocess.check_output(command, env=env))
    seconds = time.perf_counter() - began
    found: Counter[tuple[str, str]] = Counter()
    for change in result["changes"]:
        found[change["before"], change["after"]] += change["intents"]
    is_exact = found == expected and result["judged"] == size
    print(
        f"{seconds:5.1f} s, {'within' if seconds < GOAL_SECONDS else 'NOT within'} "
        f"{GOAL_SECONDS} s: {result['judged']} judged, {found.total()} changed, "
        f"{'as expected' if is_exact else f'NOT as expected: {found} instead of {expected}'}"
    )
    return is_exact


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gate", required=True, help="the qgate program")
    parser.add_argument("--intents", type=int, default=1_000_000, help="the size of the log")
    options = parser.parse_args()
    with DevGate(POLICY, binary=options.gate) as gate:
        planted = fill(gate, options.intents)
        same = measure(gate, POLICY, options.intents, Counter())
        changed = measure(gate, PLANTED, options.intents, planted)
    sys.exit(0 if same and changed else 1)


if __name__ == "__main__":
    main()
