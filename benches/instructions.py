"""Instructions and allocations per request on one node, as valgrind's callgrind counts them.

    python3 benches/instructions.py --gate target/release/qgate

Unlike times, these counts hardly depend on other work on the machine. They leave out the kernel.
Valgrind lacks the processor's SHA instructions, so a hash counts for much more than it costs. The
program needs its symbols. "Request threads" are those that ran code of the HTTP API; the rest is
mostly applying and storing.
"""

from __future__ import annotations

import argparse
import itertools
import json
import re
import secrets
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlsplit

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "sdk/python/src"))

from quorum_gate.testing import DevGate  # noqa: E402

INCIDENT = ROOT / "tests/fixtures/incident"
START_SECONDS = 300
# The entry points of mimalloc, for Rust, and of the C library's allocator, for RocksDB.
ALLOCATES = re.compile(r"(mi_(malloc|zalloc|realloc)_aligned|malloc|calloc|realloc)('\d+)?")
NOTES = (
    "Asked for a demo on Thursday after four; speaks for a team of thirty, uses a spreadsheet "
    "today, wants to see imports and the audit trail first. Do not call before noon their time; "
    "ask for Jean."
)
LEADS = itertools.count()


@dataclass(frozen=True)
class Load:
    """One kind of request, which each caller sends once a round."""

    method: str
    path: str
    body: Callable[[], str]
    callers: int = 64
    intents: int = 1
    is_minimal: bool = False


@dataclass
class Counts:
    instructions: int = 0
    allocations: int = 0


def intent(**fields: str) -> str:
    """The intent of the other benchmarks, for a new lead."""
    payload = {"lead_id": f"lead-{next(LEADS):012}", "phone": "+1-555-010-2233", "rep": "rep-7"}
    payload |= {"script": "inbound-demo", "notes": NOTES}
    body = {"resource": "leads.outbound_call", "trigger": "webhook", "payload": payload}
    return json.dumps(body | fields, separators=(",", ":"))


def batch() -> str:
    return "\n".join(intent(request_key=secrets.token_hex(16)) for _ in range(100))


def loads(stored: str) -> dict[str, Load]:
    return {
        "submit": Load("POST", "/v1/intents", intent),
        "minimal-submit": Load("POST", "/v1/intents", intent, is_minimal=True),
        "batch": Load("POST", "/v1/intents/batch", batch, 1, 100),
        "minimal-batch": Load("POST", "/v1/intents/batch", batch, 1, 100, is_minimal=True),
        "read": Load("GET", f"/v1/intents/{stored}", str),
        "simulate": Load("POST", "/v1/policies/simulate", intent),
        "livez": Load("GET", "/livez", str),
    }


def send(connections: list[HTTPConnection], key: str, load: Load) -> bytes:
    """Sends one round, and returns its last answer."""
    headers = {"Authorization": f"Bearer {key}"}
    if load.is_minimal:
        headers["Prefer"] = "return=minimal"
    for connection in connections[: load.callers]:
        if load.path == "/v1/intents":
            headers["Idempotency-Key"] = secrets.token_hex(16)
        connection.request(load.method, load.path, load.body().encode() or None, headers)
    body = b""
    for connection in connections[: load.callers]:
        answer = connection.getresponse()
        body = answer.read()
        if answer.status != 200 or b'"error"' in body:
            raise RuntimeError(f"the gate answered {answer.status}: {body[:500]!r}")
    return body


@contextmanager
def counted_node(gate: DevGate, address: str) -> Iterator[Callable[[str], None]]:
    """Runs the stopped node under callgrind, and yields a function that commands callgrind."""
    command = ["valgrind", "--quiet", "--tool=callgrind", "--instr-atstart=no", "--fair-sched=yes"]
    command += ["--separate-threads=yes", f"--callgrind-out-file={gate.directory}/counts"]
    serve = [gate.binary, "serve", "--config", str(gate.directory / "data/node-1/node.yaml")]
    log = gate.directory / "valgrind.log"
    with log.open("wb") as errors, subprocess.Popen([*command, *serve], stderr=errors) as node:

        def control(option: str) -> None:
            arguments = ["callgrind_control", option, str(node.pid)]
            subprocess.run(arguments, check=True, capture_output=True)

        try:
            if not becomes_ready(node, address):
                raise RuntimeError(f"the node did not start under valgrind:\n{log.read_text()}")
            yield control
        finally:
            node.kill()


def becomes_ready(node: subprocess.Popen[bytes], address: str) -> bool:
    deadline = time.monotonic() + START_SECONDS
    while node.poll() is None and time.monotonic() < deadline:
        with suppress(OSError):
            probe = HTTPConnection(address)
            probe.request("GET", "/readyz")
            if probe.getresponse().status == 200:
                return True
        time.sleep(0.5)
    return False


def read_counts(profile: str) -> Counts:
    """Adds up the profile of one thread."""
    counts, names, callee = Counts(), dict[str, str](), ""
    for line in profile.splitlines():
        field, _, value = line.partition("=")
        if field in ("fn", "cfn"):
            # A name is written out only where it first occurs.
            number, _, name = value.partition(" ")
            callee = names.setdefault(number, name)
        elif field == "calls" and ALLOCATES.fullmatch(callee):
            counts.allocations += int(value.split()[0])
        elif line.startswith("totals:"):
            counts.instructions = int(line.split()[1])
    return counts


def report(name: str, profiles: list[str], requests: int) -> None:
    cells = []
    for chosen in ([one for one in profiles if "http_api::" in one], profiles):
        counts = [read_counts(profile) for profile in chosen]
        cells.append(sum(one.instructions for one in counts) / requests)
        cells.append(sum(one.allocations for one in counts) / requests)
    print(f"{name:16}" + "".join(f"{cell:14,.0f}" for cell in cells), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gate", required=True, help="the qgate program")
    parser.add_argument("--rounds", type=int, default=10, help="counted rounds of each load")
    parser.add_argument("--loads", nargs="+", choices=list(loads("")), default=list(loads("")))
    parser.add_argument("--keep", type=Path, help="a directory for callgrind's profiles")
    options = parser.parse_args()
    with ExitStack() as stack:
        gate = stack.enter_context(DevGate(INCIDENT, binary=options.gate))
        key, address = gate.keys["agent"], urlsplit(gate.endpoints[0]).netloc
        first = send([HTTPConnection(address)], key, loads("")["submit"])
        gate.stop()
        control = stack.enter_context(counted_node(gate, address))
        control("--instr=on")
        print(f"{'':16}{'request threads':>28}{'all threads':>28}")
        print(f"{'per intent':16}" + f"{'instructions':>14}{'allocations':>14}" * 2)
        for name in options.loads:
            load = loads(json.loads(first)["intent_id"])[name]
            connections = [HTTPConnection(address) for _ in range(load.callers)]
            for _ in range(2):
                send(connections, key, load)
            control("--zero")
            for _ in range(options.rounds):
                send(connections, key, load)
            control("--dump")
            paths = sorted(gate.directory.glob("counts.*"))
            requests = options.rounds * load.callers * load.intents
            report(name, [path.read_text() for path in paths], requests)
            for path in paths:
                if options.keep:
                    options.keep.mkdir(parents=True, exist_ok=True)
                    shutil.copy(path, options.keep / f"{name}{path.suffix}")
                path.unlink()


if __name__ == "__main__":
    main()
