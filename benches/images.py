"""How much longer a SQL statement takes if the gate keeps the images of its rows.

    python3 benches/images.py --gate target/dist/qgate --port 5432 --user gate --database scratch

It needs `psql` and a PostgreSQL server on loopback that asks for no password, in which it creates
and drops two tables. Only one has a primary key, so the gate takes no images of the other. Each
update is timed from its claim to its outcome, by the audit log of three nodes.
"""

from __future__ import annotations

import argparse
import json
import statistics
import subprocess
import sys
import time
from datetime import datetime
from pathlib import Path
from typing import Any
from urllib.request import Request, urlopen

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "sdk/python/src"))

from quorum_gate.testing import DevGate

POLICIES = """
gates:
  - name: sql
    resource: sql
    one_record: true
    policies: [auto_approve_under: 1000000]
"""
KEYS = {"bench_with_images": "PRIMARY KEY", "bench_without_images": "UNIQUE"}
ENDS_WITHIN_SECONDS = 120


def ask(cluster: DevGate, line: str, body: object = None, *, role: str = "agent") -> dict[str, Any]:
    method, path = line.split()
    headers = {"Authorization": f"Bearer {cluster.keys[role]}", "Content-Type": "application/json"}
    data = None if body is None else json.dumps(body).encode()
    with urlopen(Request(cluster.endpoints[0] + path, data, headers, method=method)) as answer:
        found: dict[str, Any] = json.load(answer)
    return found


def seconds_to_run(cluster: DevGate, sql: str) -> float:
    submitted = ask(cluster, "POST /v1/intents", {"resource": "sql", "payload": {"sql": sql}})
    route = f"GET /v1/intents/{submitted['intent_id']}?until=done&wait=5s"
    deadline = time.monotonic() + ENDS_WITHIN_SECONDS
    while (intent := ask(cluster, route))["phase"] != "succeeded":
        assert time.monotonic() < deadline and intent["phase"] != "failed", intent
    times = {
        one["event_type"]: datetime.fromisoformat(one["created_at"]) for one in intent["auditTrail"]
    }
    return (times["execution_succeeded"] - times["execution_claimed"]).total_seconds()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gate", required=True, help="the qgate program")
    parser.add_argument("--port", type=int, required=True, help="the port of PostgreSQL")
    parser.add_argument("--user", required=True)
    parser.add_argument("--database", required=True)
    parser.add_argument("--rows", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=9)
    options = parser.parse_args()
    connect = {
        "host": "127.0.0.1",
        "port": options.port,
        "user": options.user,
        "database": options.database,
    }
    psql = [
        "psql",
        "-Xq",
        "-h",
        "127.0.0.1",
        "-p",
        str(options.port),
        "-U",
        options.user,
        options.database,
        "-c",
    ]
    for table, key in KEYS.items():
        rows = (
            f"SELECT n, 'Ann ' || n, n || '@mail.example' FROM generate_series(1, {options.rows}) n"
        )
        create = f"CREATE TABLE {table} (id int {key}, name text, email text)"
        subprocess.run([*psql, f"{create}; INSERT INTO {table} {rows}"], check=True)
    try:
        with DevGate(POLICIES, nodes=3, binary=options.gate) as cluster:
            document = {
                "kind": "postgres",
                "connect": connect | {"tls": "off"},
                "statements": ["update"],
                "effects": "public.quorum_gate_effects",
            }
            ask(cluster, "PUT /v1/destinations/sql", document, role="admin")
            updates = [f"UPDATE {table} SET email = reverse(email)" for table in KEYS]
            rounds = [
                [seconds_to_run(cluster, sql) for sql in updates] for _ in range(options.rounds)
            ]
    finally:
        subprocess.run([*psql, f"DROP TABLE {', '.join(KEYS)}"], check=True)
    kept, plain = (statistics.median(times) for times in zip(*rounds, strict=True))
    print(f"{kept:.3f} s with images, {plain:.3f} s without: {kept / plain:.2f} times as long")


if __name__ == "__main__":
    main()
