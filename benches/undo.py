"""How long it takes to undo single writes, compared with making them.

    python3 benches/undo.py --gate target/dist/qgate

Three nodes on loopback write to a CRM in this process. The writes are submitted in batches and run
concurrently. The undo is timed from the start of `qgate undo` to its end, with plan and approval.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.request import Request, urlopen

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "sdk/python/src"))

from quorum_gate.testing import DevGate

POLICIES = "gates: [{name: crm, resource: crm, policies: [require_approval_over: 100]}]"
SUBMITS_AT_A_TIME = 500
WRITES_WITHIN_SECONDS = 600
SCORES: dict[str, int] = {}


class Crm(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        records = body if isinstance(body, list) else [body]
        if self.path == "/write":
            SCORES.update({record["id"]: record["set"]["score"] for record in records})
        rows = [{"id": record["id"], "score": SCORES[record["id"]]} for record in records]
        answer = json.dumps(rows if isinstance(body, list) else rows[0]).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, format: str, *args: object) -> None:
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 128


def destination(port: int, batch: int) -> str:
    body = "{{ records }}" if batch > 1 else "{{ record }}"
    request = {"method": "POST", "body": body, "records_at_a_time": batch}
    url = f"http://127.0.0.1:{port}"
    requests = {name: {"url": f"{url}/{name}", **request} for name in ("read", "write")}
    return json.dumps({"kind": "rest", **requests})


def send(cluster: DevGate, line: str, body: str, *, role: str, media_type: str) -> None:
    method, path = line.split()
    headers = {"Authorization": f"Bearer {cluster.keys[role]}", "Content-Type": media_type}
    request = Request(cluster.endpoints[0] + path, body.encode(), headers, method=method)
    with urlopen(request) as answer:
        answer.read()


def write(cluster: DevGate) -> None:
    payloads = [{"records": [{"id": key, "set": {"score": 0}}]} for key in SCORES]
    lines = [json.dumps({"resource": "crm", "payload": payload}) for payload in payloads]
    for first in range(0, len(lines), SUBMITS_AT_A_TIME):
        body = "\n".join(lines[first : first + SUBMITS_AT_A_TIME])
        route = "POST /v1/intents/batch"
        send(cluster, route, body, role="agent", media_type="application/x-ndjson")
    deadline = time.monotonic() + WRITES_WITHIN_SECONDS
    while any(SCORES.values()):
        assert time.monotonic() < deadline, "the writes did not reach the CRM"
        time.sleep(0.05)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gate", required=True, help="the qgate program")
    parser.add_argument("--writes", type=int, default=10_000, help="writes of one record each")
    parser.add_argument("--batch", type=int, default=200, help="records that the CRM takes at once")
    options = parser.parse_args()
    before = {str(number): number + 1 for number in range(options.writes)}
    SCORES.update(before)
    server = Server(("127.0.0.1", 0), Crm)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with DevGate(POLICIES, nodes=3, binary=options.gate) as cluster:
        document = destination(server.server_port, options.batch)
        route = "PUT /v1/destinations/crm"
        send(cluster, route, document, role="admin", media_type="application/yaml")
        began = time.perf_counter()
        write(cluster)
        making = time.perf_counter() - began
        time.sleep(1)  # The outcomes of the last writes are still being recorded.
        command = [cluster.binary, "undo", "--resource", "crm", "--yes"]
        env = {"QGATE_ENDPOINT": cluster.endpoints[0], "QGATE_API_KEY": cluster.keys["reviewer"]}
        began = time.perf_counter()
        subprocess.run(command, env=env, check=True, stdout=subprocess.DEVNULL)
        undoing = time.perf_counter() - began
    assert before == SCORES, "the undo left wrong scores"
    print(f"{options.writes} writes took {making:.1f} s, and undoing them took {undoing:.1f} s")


if __name__ == "__main__":
    main()
