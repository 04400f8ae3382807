"""How long the first page of a long review queue takes, compared with the previous release.

    python3 benches/queue_page.py --gate "$(scripts/build-commit "$(git rev-parse HEAD)")" \\
        --release "$(scripts/build-commit 48072b32)"

Each build gets one node with the same held and previewed changes of a price. The builds then start
in turn. Each run requests the page once after the start, and again after each of three rejections.
"""

from __future__ import annotations

import argparse
import json
import sys
import threading
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from typing import Any
from urllib.request import Request, urlopen

from undo import SCORES, SUBMITS_AT_A_TIME, Crm, Server, destination, send

from quorum_gate.testing import DevGate  # `undo` has put the SDK on the path.

POLICIES = """gates: [{name: prices, resource: crm, policies: [
    require_approval_if_changes_over: {percent: 10}]}]"""
PAGE = "/v1/queue?limit=50"
# Each build is asked as its own review page asks.
PAGES = {"release": PAGE, "gate": f"{PAGE}&waiting_for=people"}
REJECTIONS = 3
PREVIEWS_WITHIN_SECONDS = 600


def get(gate: DevGate, path: str) -> Any:
    headers = {"Authorization": f"Bearer {gate.keys['reviewer']}"}
    with urlopen(Request(gate.endpoints[0] + path, headers=headers)) as answer:
        return json.load(answer)


def fill(gate: DevGate, port: int) -> list[str]:
    """Holds one change of each record, and returns some of their ids once all are previewed."""
    route = "PUT /v1/destinations/crm"
    send(gate, route, destination(port, 1), role="admin", media_type="application/yaml")
    payloads = [
        {"records": [{"id": key, "set": {"score": old * 2}}]} for key, old in SCORES.items()
    ]
    lines = [json.dumps({"resource": "crm", "payload": payload}) for payload in payloads]
    for first in range(0, len(lines), SUBMITS_AT_A_TIME):
        body = "\n".join(lines[first : first + SUBMITS_AT_A_TIME])
        send(gate, "POST /v1/intents/batch", body, role="agent", media_type="application/x-ndjson")
    deadline = time.monotonic() + PREVIEWS_WITHIN_SECONDS
    newest = get(gate, "/v1/intents?limit=200")["intents"]
    for intent in newest:
        while get(gate, f"/v1/intents/{intent['id']}")["preview"]["state"] != "observed":
            assert time.monotonic() < deadline, "the previews were not read"
            time.sleep(0.5)
    return [intent["id"] for intent in newest]


def seconds_for(gate: DevGate, page: str) -> float:
    began = time.perf_counter()
    answer = get(gate, page)
    seconds = time.perf_counter() - began
    assert answer["held"] > len(SCORES) / 2, "the queue is too short"
    return seconds


def run(gate: DevGate, page: str, held: list[str]) -> tuple[float, float]:
    """Starts a node, and times its first page and the pages after a change."""
    gate.start()
    first, later = seconds_for(gate, page), []
    for _ in range(REJECTIONS):
        route, body = f"POST /v1/intents/{held.pop()}/reject", '{"reason": "a typo"}'
        send(gate, route, body, role="reviewer", media_type="application/json")
        later.append(seconds_for(gate, page))
    gate.stop()
    return first, median(later)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gate", required=True, type=Path, help="the qgate program")
    parser.add_argument("--release", required=True, type=Path, help="that of the release")
    parser.add_argument("--held", type=int, default=10_000, help="intents in the queue")
    parser.add_argument("--runs", type=int, default=21, help="starts of each build, at most 66")
    options = parser.parse_args()
    SCORES.update({str(number): number + 1 for number in range(options.held)})
    server = Server(("127.0.0.1", 0), Crm)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    times: dict[str, list[tuple[float, float]]] = {name: [] for name in PAGES}
    with ExitStack() as stack:
        gates, held = {}, {}
        for name in PAGES:
            print(f"holding {options.held} intents in the {name}", file=sys.stderr)
            gates[name] = stack.enter_context(DevGate(POLICIES, binary=getattr(options, name)))
            held[name] = fill(gates[name], server.server_port)
            gates[name].stop()
        for number in range(options.runs):
            print(f"run {number + 1} of {options.runs}", file=sys.stderr)
            for name, page in PAGES.items():
                times[name].append(run(gates[name], page, held[name]))
    for at, what in enumerate(["a node's first request", "after a change"]):
        old, new = (median(pair[at] for pair in times[name]) * 1000 for name in PAGES)
        print(f"{what}: {new:.0f} ms instead of {old:.0f} ms, {new / old:.2f} times as long")


if __name__ == "__main__":
    main()
