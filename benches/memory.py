"""How far one request raises the peak memory of a node, for the worst shapes of payload.

    python3 benches/memory.py --gate target/dist/qgate [--only NAME ...]

Each shape gets a new node. The goal is 64 MiB plus 20 times the size of the request.
"""

import argparse
import base64
import contextlib
import functools
import http.client
import json
import math
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

MIB = 1 << 20
GOAL_BASE_BYTES = 64 * MIB
GOAL_FACTOR = 20
WAIT_SECONDS = 600
# Just below the limit of JSON values in a body.
VALUES = 999_000
# A text that holds data, so the gate opens the payload that contains it.
OPENS = '"a=1&b=2"'
BODY_BYTES_MAX = 16 * MIB
# What the gate says of a payload beyond its budget.
TOO_LARGE = "it has more data than the gate reads"
REQUEST = '{{"resource":"crm.contacts","context":{{"n":1.0}},"payload":{}}}'.format

# Writes a payload of about the given size.
Writer = Callable[[int], str]
Largest = Callable[[Writer], str]
# A name, and a function that writes the payload as JSON.
Shape = tuple[str, Callable[[], str]]

POLICY = """
gates:
  - name: everything
    resource: crm.contacts
    policies:
      - require_approval: always
      - require_approval_over: 100
      - require_approval_if_clears
      - require_approval_if_template_error
      - block_if_terms: [confidential]
      - field_checks:
          - { path: amount, max: 1000 }
      - require_approval_when: has(record.amount) && record.amount > 200
      - require_approval_when: sql.exists(s, s.verb == "drop")
      - require_approval_when: shell.exists(c, c.program == "rm")
"""


def repeated(item: str, count: int) -> str:
    return "[" + ",".join([item] * count) + "]"


def numbered(template: str, count: int, separator: str = "") -> str:
    return separator.join(template.replace("#", str(at)) for at in range(count))


def member(name: str, text: str) -> str:
    return json.dumps({name: text})


def encoded(text: str, layers: int = 1) -> str:
    for _ in range(layers):
        text = base64.b64encode(text.encode()).decode()
    return text


def table(columns: int, rows: int, cell: str = "") -> str:
    head = "id,name" + numbered(",f#", columns - 2) + "\n"
    return head + numbered("#,Ann" + f",{cell}" * (columns - 2) + "\n", rows)


def mutation() -> str:
    calls = numbered("m#: sendMail(id: #, html: $t)", 2500, " ")
    query = "mutation($t: String) { " + calls + " }"
    return json.dumps({"query": query, "variables": {"t": "Some words here. " * 58823}})


def many_names() -> str:
    records = ("{" + numbered(f'"k{at}_#":""', 2_000, ",") + "}" for at in range(490))
    return "[" + ",".join(records) + "]"


def mail(part: str, count: int) -> str:
    head = "From: a@x.example\nTo: b@x.example\nContent-Type: multipart/mixed; boundary=b\n\n"
    return head + f"--b\n{part}\n" * count + "--b--\n"


# JSON texts with about the given number of values.
DOCUMENTS: dict[str, Writer] = {
    "numbers": lambda values: repeated("0", values),
    "texts": lambda values: repeated('"a"', values),
    "objects": lambda values: repeated(repeated('{"a":0}', 9), values // 19),
    "lists": lambda values: repeated(repeated("[0]", 9), values // 19),
    "deep-lists": lambda values: repeated("[" * 50 + "]" * 50, values // 50),
    "deep-objects": lambda values: repeated('{"a":' * 49 + "0" + "}" * 49, values // 50),
    "unsorted": lambda values: repeated('{"b":0,"a":' * 49 + "0" + "}" * 49, values // 99),
    "one-object": lambda values: "{" + numbered('"#":0', values, ",") + "}",
    "one-record": lambda values: '[{"id":1,"a":' + "{" + numbered('"k#":""', values, ",") + "}}]",
    "updates": lambda values: '{"records":[{"id":1,"set":{"a":' + repeated("0", values) + "}}]}",
}

# Texts with about the given number of entries.
TEXTS: dict[str, Writer] = {
    "csv-narrow": lambda entries: table(2, entries // 2),
    "csv-wide": lambda entries: table(140, entries // 140, "1"),
    "csv-column": lambda entries: "id\n" + "1\n" * entries,
    "json-lines": lambda entries: '{"a":0}\n' * (entries // 4),
    "yaml": lambda entries: "- a: 1\n" * entries,
    "form": lambda entries: numbered("k#=1", entries, "&"),
    "form-nested": lambda entries: numbered("#[a][a][a][a][a][a][a]=", entries // 23, "&"),
    "mime-parts": lambda entries: mail("\na", entries // 3),
    "mime-headers": lambda entries: "From: a@x.example\nTo: b@x.example\n" + "a:\n" * entries,
    "graphql": lambda entries: "mutation{" + "a(b:1) " * (entries // 4) + "}",
    "sql": lambda entries: "INSERT INTO t (a) VALUES " + ",".join(["(1)"] * (entries // 4)),
    "html": lambda entries: "<table>" + "<tr><td>1</td><td>a</td></tr>" * (entries // 2),
}


def shapes(largest: Largest) -> Iterator[Shape]:
    yield "records", lambda: "[" + numbered('{"id":#,"name":"Ann","n":5}', 100_000, ",") + "]"
    yield "csv", lambda: member("csv", table(8, 20_000, "some text"))
    yield "csv-15mb", lambda: member("csv", table(140, 99_000))
    yield "graphql-variable", mutation
    for name, write in DOCUMENTS.items():
        yield from document_shapes(name, write, largest)
    for name, write in TEXTS.items():
        yield name, functools.partial(largest, lambda n, w=write: member("query", w(n)))
    yield "dense-text", lambda: json.dumps(repeated("0", VALUES))
    yield "dense-opened", lambda: f'{{"a":{repeated("0", VALUES)},"b":{OPENS}}}'
    yield "exponents", lambda: largest(lambda n: repeated("1e63", n))
    yield "many-names", many_names
    yield "many-paths", lambda: "{" + numbered('"k#":' + "[" * 50 + "]" * 50, 9_000, ",") + "}"
    yield "many-texts", lambda: repeated(OPENS, 99_000)
    yield "path-keys", lambda: "{" + numbered('"#.1.a.a.a.a.a.a":0', 9_000, ",") + "}"
    yield "long-keys", lambda: "{" + numbered(f'"{"k" * 4000}#":{OPENS}', 4_000, ",") + "}"
    yield "long-path", lambda: f'{{"{"k" * 4000}":' * 50 + repeated("{}", 99_000) + "}" * 50
    yield (
        "long-path-fields",
        lambda: (
            "[" + f'{{"{"k" * 4000}":' * 50 + "{" + numbered('"k#":""', 5_000, ",") + "}" * 51 + "]"
        ),
    )
    yield "prose", lambda: json.dumps("Some words here. " * 980_000)
    yield "layers", lambda: member("data", encoded("Some words here. " * 170_000, 6))
    yield "sql-terms", lambda: member("sql", "SELECT 1" + "+1" * 1_000_000)
    yield "graphql-fields", lambda: member("query", "mutation{a(b:1){" + "a " * 1_000_000 + "}}")
    yield "shell", lambda: member("command", "a;" * 30_000)
    yield "shell-words", lambda: member("command", "rm" + " a" * 1_000_000)


def document_shapes(name: str, write: Writer, largest: Largest) -> Iterator[Shape]:
    yield name, lambda: write(VALUES)
    yield f"{name}/parsed", lambda: largest(write)
    yield f"{name}/opened", lambda: largest(lambda n: f'{{"a":{write(n)},"b":{OPENS}}}')
    yield f"{name}/text", lambda: largest(lambda n: json.dumps(write(n)))
    yield f"{name}/base64", lambda: largest(lambda n: member("data", encoded(write(n), 2)))


def largest_read(dev: dict[str, Any], port: int, write: Writer) -> str:
    """Returns the largest payload of a shape that the gate still reads: that one costs most."""
    low, high = 10_000, VALUES
    while high - low > low // 50:
        middle = math.isqrt(low * high)
        # No gate covers this resource, so no time is spent on rules.
        body = f'{{"resource":"other","payload":{write(middle)}}}'
        is_read = len(body) <= BODY_BYTES_MAX and TOO_LARGE not in json.dumps(
            call(port, dev["agent_key"], "/v1/policies/simulate", body)
        )
        low, high = (middle, high) if is_read else (low, middle)
    return write(low)


@contextlib.contextmanager
def running_gate(gate: str, port: int, home: str) -> Iterator[dict[str, Any]]:
    """Starts a node, with the data that an earlier one has left in `home`."""
    Path(home, "policies").mkdir(exist_ok=True)
    Path(home, "policies/gates.yaml").write_text(POLICY)
    described, ends = Path(home, "data/dev.json"), time.monotonic() + WAIT_SECONDS
    log_file = Path(home, "log")
    command = [gate, "dev", "--data", f"{home}/data", "--policies", f"{home}/policies"]
    with log_file.open("w") as log:
        process = subprocess.Popen([*command, "--base-port", str(port)], stdout=log, stderr=log)
    try:
        while "Policies in force" not in log_file.read_text():
            if process.poll() is not None or time.monotonic() > ends:
                sys.exit(f"The gate did not start:\n{log_file.read_text()}")
            time.sleep(0.05)
        yield json.loads(described.read_text())
    finally:
        process.terminate()
        process.wait()


def call(port: int, key: str, path: str, body: str | None = None) -> tuple[int, Any]:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT_SECONDS)
    with contextlib.closing(connection):
        headers = {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}
        if body is not None:
            # With a key and a context, the gate computes two more digests of the body.
            headers["Idempotency-Key"] = str(len(body))
        connection.request("GET" if body is None else "POST", path, body, headers)
        response = connection.getresponse()
        return response.status, json.load(response)


def peak_bytes(dev: dict[str, Any]) -> int:
    status = Path(f"/proc/{dev['nodes'][0]['pid']}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) * 1024


def reset_peak(dev: dict[str, Any]) -> int:
    """Lowers the peak to the memory that the node has now, and returns it."""
    Path(f"/proc/{dev['nodes'][0]['pid']}/clear_refs").write_text("5")
    return peak_bytes(dev)


def read(dev: dict[str, Any], port: int, path: str) -> Any:
    status, page = call(port, dev["admin_key"], path)
    if status != 200:
        sys.exit(f"GET {path} failed with {status}: {page}")
    return page


def rises(gate: str, port: int, home: str, body: str) -> tuple[str, list[int]]:
    """Returns the outcome of a submit, and the rises by it, by the queue and by the diff."""
    with running_gate(gate, port, home) as dev:
        _, small = call(port, dev["agent_key"], "/v1/intents", REQUEST('[{"id":1,"name":""}]'))
        before = reset_peak(dev)
        status, answer = call(port, dev["agent_key"], "/v1/intents", body)
        submit = peak_bytes(dev) - before
    if status == 400 and "send several intents" in json.dumps(answer):
        return "refused: too many records", [submit, 0, 0]
    if status >= 300:
        sys.exit(f"The submit failed with {status}: {answer}")
    # After a restart, the reads can neither reuse the memory of the submit nor be charged for it.
    with running_gate(gate, port, home) as dev:
        read(dev, port, f"/v1/intents/{small['intentId']}/diff")
        before = reset_peak(dev)
        read(dev, port, "/v1/queue")
        queue = peak_bytes(dev) - before
        for query in ("summary=true", "after=50"):
            page = read(dev, port, f"/v1/intents/{answer['intentId']}/diff?limit=50&{query}")
        diff = peak_bytes(dev) - before
    return f"{answer['status']}, {page['total']} listed", [submit, queue, diff]


def measure(gate: str, port: int, name: str, payload: str) -> float:
    """Prints the line of one shape, and returns its highest rise as a share of its goal."""
    body = REQUEST(payload)
    with tempfile.TemporaryDirectory() as home:
        outcome, measured = rises(gate, port, home, body)
    goal = GOAL_BASE_BYTES + GOAL_FACTOR * len(body)
    share = max(measured) / goal
    columns = "".join(f"{rise / MIB:8.0f}" for rise in measured)
    print(f"{name:28}{len(body) / MIB:6.1f}{columns}{goal / MIB:6.0f}{share:7.2f}  {outcome}")
    return share


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--gate", required=True, metavar="FILE", help="the binary to measure")
    parser.add_argument("--only", nargs="+", metavar="NAME", help="measure only these shapes")
    parser.add_argument("--port", type=int, default=23000, help="the first of the node's ports")
    options = parser.parse_args()

    def largest(write: Writer) -> str:
        with (
            tempfile.TemporaryDirectory() as home,
            running_gate(options.gate, options.port, home) as dev,
        ):
            return largest_read(dev, options.port, write)

    chosen = dict(shapes(largest))
    if unknown := set(options.only or ()) - set(chosen):
        parser.error(f"unknown shapes: {', '.join(sorted(unknown))}; use {', '.join(chosen)}")
    names = options.only or list(chosen)
    print("Sizes and rises of the peak are in MiB.")
    print(f"{'':8}{'shape':28}{'size':>6}  submit   queue    diff  goal  share")
    shares = {}
    for at, name in enumerate(names, 1):
        print(f"{at:3}/{len(names):<4}", end="", flush=True)
        shares[name] = measure(options.gate, options.port, name, chosen[name]())
    worst = max(shares, key=shares.__getitem__)
    print(f"The worst shape is {worst}, at {shares[worst]:.2f} of its goal.")
    if missed := sum(share > 1 for share in shares.values()):
        sys.exit(f"{missed} of {len(shares)} shapes missed the goal.")


if __name__ == "__main__":
    main()
