"""Has a released build write a sample of its data, for these tests. Run it once for each release:

    python3 tests/upgrade/make_sample.py "$(scripts/build-commit 48072b32)" \\
        tests/fixtures/released/data/48072b3.tar.xz

The sample has the data of a node that was killed (snapshot, state, and its whole log), a backup,
a continuous backup, an archive, and the node's answers. It has no secrets: the data key and the
admin's key are all zeros. The build must have feature level 18 or a later one.
"""

import contextlib
import json
import os
import socket
import subprocess
import sys
import tarfile
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

INCIDENT = Path(__file__).resolve().parent.parent / "fixtures/incident"
ADMIN = "gate_sk_" + "0" * 48
LISTS = "agents budgets channels destinations freezes legal-holds namespaces policies"
PEOPLE_LISTS = "delegations groups standing-approvals"
BLOCKING = """\
gates:
  - {name: notes, resource: notes, policies: [block_if_terms: [forbidden]]}
  - {name: unsure, resource: unsure, policies: [block_if_terms: [forbidden]]}
"""
TOGETHER = """\
gates:
  - name: deals
    resource: deals
    policies:
      - require_approval: always
      - require_approvals: {group: sales, count: 1, escalate: {after: 4h, to: leads}}
  - name: forecasts
    resource: forecasts
    policies:
      - require_approval: always
      - require_approvals: {group: sales, count: 1, escalate: {after: 1s, to: leads}}
"""
RULES = """\
gates:
  - name: refunds
    resource: refunds
    policies:
      - require_approval_when: payload.amount > 200
      - block_when: payload.amount > 1000
      - budgets:
          - {name: daily, sum: payload.amount, max: 300, per: [payload.customer], within: 24h}
          - {name: yearly, distinct: payload.customer, max: 10, each: year}
"""
TOOLS = "gates: [{name: tools, resource: tools, policies: [require_approval: always]}]"
TITLED = """\
gates:
  - name: credits
    resource: credits
    title: "Credit {{amount}} to {{customer}}"
    key_fields: [amount, customer]
    policies: [require_approval: always, reviser_may_approve: false, require_digest: true]
"""
DECLARED = """\
resources:
  payouts:
    schema: {type: object, required: [customer, cents]}
    amount: {value: payload.cents, currency: USD, unit: minor}
    subjects: {customer: {id: payload.customer}}
gates:
  - {name: payouts, resource: payouts, policies: [block_when: amount > 200]}
  - {name: salaries, resource: salaries, visible_to: [leads], policies: [require_approval: always]}
  - {name: scores, resource: scores, policies: [block_when: payload.score < 0]}
"""
NAMED = """\
gates:
  - name: invoices
    resource: invoices
    policies:
      - require_approval: always
      - require_approvals: {from: {by: payload.centre, table: {north: deputy}}, fallback: leads}
"""
PURCHASES = """\
gates:
  - name: purchases
    resource: purchases
    policies: [{require_approval_when: payload.amount > 100, approvers: {group: leads}}]
"""
# Audit entries move to the archive only in whole tiles.
TILE_LEAVES = 256
WAIT_SECONDS = 120


class Node:
    def __init__(self, gate: str, home: Path) -> None:
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        self.gate, self.home, self.url = gate, home, f"http://{address}"
        (home / "data.key").write_text("0" * 64)
        (home / "admin.key").write_text(ADMIN)
        self.config = (
            f"node: {{id: 1}}\ndata_dir: data\nbackup_dir: backups\nadmin_key_file: admin.key\n"
            f"http: {{listen: '{address}'}}\ndisk_ballast_bytes: 0\n"
            "cluster: {initialise: true, snapshot_entries: 100, log_kept_entries: 10000}\n"
            "outbound: {allow: [127.0.0.0/8], webhooks_allow: [127.0.0.0/8]}\n"
        )
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, **sections: Any) -> None:
        """Starts or restarts the node, with more sections in its configuration."""
        self.kill()
        more = "".join(f"{name}: {json.dumps(keys)}\n" for name, keys in sections.items())
        (self.home / "node.yaml").write_text(self.config + more)
        serve = [self.gate, "serve", "--config", "node.yaml"]
        self.process = subprocess.Popen(serve, cwd=self.home, stdout=subprocess.DEVNULL)
        self.run("health", "--ready", "--wait", "60s")

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def bucket(self, name: str) -> dict[str, Any]:
        return {"bucket": {"url": (self.home / name).as_uri()}}

    def run(self, *words: str) -> bytes:
        environment = os.environ | {"QGATE_ENDPOINT": self.url, "QGATE_API_KEY": ADMIN}
        return subprocess.check_output([self.gate, *words], cwd=self.home, env=environment)

    def ask(self, path: str, body: Any = None, key: str = ADMIN, **more: str) -> Any:
        """POSTs a body, or PUTs it with `method`; a text is YAML. Else `more` are headers."""
        method, is_yaml = more.pop("method", None), isinstance(body, str)
        text = body if is_yaml else json.dumps(body, separators=(",", ":"))
        data = None if body is None else text.encode()
        kind = "application/yaml" if is_yaml else "application/json"
        headers = {"Authorization": f"Bearer {key}", "Content-Type": kind, **more}
        request = urllib.request.Request(self.url + path, data, headers, method=method)
        with urllib.request.urlopen(request, timeout=60) as response:
            return json.load(response)

    def trust_head(self, name: str) -> None:
        self.run("audit", "export", "--out", "audit.txt")
        self.run("audit", "keys", "--out", "keys.txt")
        self.run("audit", "verify", "audit.txt", "--keys", "keys.txt", "--trusted", name)


def wait_until(what: str, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not is_done():
        if time.monotonic() > deadline:
            sys.exit(f"gave up waiting until {what}")
        time.sleep(0.1)


def call(lead: str) -> dict[str, Any]:
    return {"resource": "leads.outbound_call", "trigger": "webhook", "payload": {"lead_id": lead}}


def write(score: int) -> dict[str, Any]:
    records = [{"id": number, "set": {"score": score}} for number in range(101)]
    return {"resource": "crm.contacts", "trigger": "write", "payload": {"records": records}}


def register_people(node: Node) -> dict[str, Any]:
    """One reviewer in each group, and one in none."""
    people = {
        name: node.ask("/v1/agents/register", {"name": name, "role": "reviewer"})
        for name in ["sales", "leads", "deputy"]
    }
    for group in ["sales", "leads"]:
        node.ask(f"/v1/groups/{group}", {"members": [people[group]["agentId"]]}, method="PUT")
    return people


def configure(node: Node) -> None:
    incident = (INCIDENT / "gates.yaml").read_text()
    policies = {"incident": incident, "blocking": BLOCKING, "together": TOGETHER, "rules": RULES}
    node.ask("/v1/policies", {"policies": policies | {"declared": DECLARED}}, method="PUT")
    node.ask("/v1/namespaces", {"name": "second"})
    node.ask("/v1/destinations/notes", "kind: worker\n", method="PUT")
    # The node itself, which answers 404: no proof that nothing happened.
    target = f"kind: http\nrequest: {{url: '{node.url}/nothing'}}\n"
    node.ask("/v1/destinations/unsure", target, method="PUT")
    channel = f"kind: webhook\nurl: {node.url}/nothing\nevents: [expired]\n"
    node.ask("/v1/channels/operators", channel, method="PUT")


def intents_in_every_phase(node: Node, agent: str) -> dict[str, str]:
    intents = {name: write(score) for score, name in enumerate(["held", "approved", "rejected"])}
    intents |= {name: call(name) for name in ["allowed", "succeeded", "failed", "cancelled"]}
    intents["blocked"] = {"resource": "notes", "payload": {"text": "forbidden"}}
    intents["in_doubt"] = {"resource": "unsure", "payload": {"text": "maybe"}}
    intents["redacted"] = {"resource": "notes", "payload": {"text": "forbidden, and private"}}
    intents |= {f"filler-{number}": call(f"filler-{number}") for number in range(220)}
    ids = {name: node.ask("/v1/intents", body, agent)["intentId"] for name, body in intents.items()}
    reason = {"reason": "for the sample"}
    for name, verb in [("approved", "approve"), ("rejected", "reject"), ("redacted", "redact")]:
        node.ask(f"/v1/intents/{ids[name]}/{verb}", reason)
    node.ask(f"/v1/intents/{ids['cancelled']}/cancel", reason, agent)
    for status in ["succeeded", "failed"]:
        order = node.ask(f"/v1/intents/{ids[status]}/execute", {}, agent)
        report = f"/v1/executions/{order['executionId']}/report"
        node.ask(report, {"status": status}, order["execution_token"])
    assert node.ask(f"/v1/intents/{ids['in_doubt']}?wait=30s&until=done")["phase"] == "in_doubt"
    return ids


def intents_decided_together(node: Node, agent: str, people: dict[str, Any]) -> dict[str, str]:
    """A decision on many, a delegation, a standing approval and an escalation."""

    def submit(name: str, resource: str = "deals") -> Any:
        return node.ask("/v1/intents", {"resource": resource, "payload": {"deal": name}}, agent)

    sales = people["sales"]
    until = in_days(7)
    made = {name: submit(name) for name in ["first", "second", "delegated", "example"]}
    made["escalated"] = submit("escalated", "forecasts")
    many = [made["first"], made["second"]]
    listed = [{"id": one["intentId"], "digest": one["approval_digest"]} for one in many]
    node.ask("/v1/decisions", {"decision": "approve", "intents": listed}, sales["apiKey"])

    delegation = {"to": people["deputy"]["agentId"], "resources": ["deals"], "until": until}
    node.ask("/v1/delegations", delegation, sales["apiKey"])
    approve = f"/v1/intents/{made['delegated']['intentId']}/approve"
    node.ask(approve, {"on_behalf_of_principal": sales["agentId"]}, people["deputy"]["apiKey"])

    approve_like(node, made["example"], sales["apiKey"])
    made["covered"] = submit("covered")
    assert made["covered"]["standingApprovalId"]

    escalated = f"/v1/intents/{made['escalated']['intentId']}"
    node.ask(f"{escalated}?wait=3s")
    node.ask(f"{escalated}/approve", {}, people["leads"]["apiKey"])
    return {name: answer["intentId"] for name, answer in made.items()}


def intents_under_rules(node: Node, agent: str) -> dict[str, str]:
    """Conditions and budgets. Ann is left with 50 of her 300, and Bob's refund awaits approval."""
    refunds = {
        "booked": ("ann", 150, "allowed"),
        "booked_too": ("ann", 100, "allowed"),
        "over_budget": ("ann", 60, "held"),
        "held_by_condition": ("bob", 250, "held"),
        "blocked_by_condition": ("eve", 5000, "blocked"),
    }
    ids = {}
    for name, (customer, amount, phase) in refunds.items():
        payload, context = {"customer": customer, "amount": amount}, {"reason": "for the sample"}
        body = {"resource": "refunds", "payload": payload, "context": context}
        answer = node.ask("/v1/intents", body, agent)
        assert answer["phase"] == phase, answer
        ids[name] = answer["intentId"]
    return ids


def in_days(days: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + days * 86400))


def approve_like(node: Node, held: Any, key: str, **bounds: Any) -> None:
    until = in_days(7)
    like = {"like": held["intentId"], "digest": held["approval_digest"]}
    node.ask("/v1/standing-approvals", like | {"max_intents": 5, "until": until} | bounds, key)


def intents_in_review(node: Node, agent: str, reviewer: str) -> dict[str, str]:
    """A standing approval for a statement, one with bounds, a request for changes that is
    remembered, and a reviser who may not approve."""

    def submit(resource: str, **payload: Any) -> Any:
        return node.ask("/v1/intents", {"resource": resource, "payload": payload}, agent)

    node.ask("/v1/policies/tools", TOOLS, method="PUT")
    made = {"statement": submit("tools", sql="DELETE FROM tmp_import WHERE id = 1")}
    approve_like(node, made["statement"], reviewer)
    node.ask("/v1/policies/titled", TITLED, method="PUT")
    for name in ["bounded", "returned", "revised"]:
        made[name] = submit("credits", customer=name, amount=600)
    bounds = {"where": "record.amount <= 600", "total": {"sum": "record.amount", "max": 1000}}
    approve_like(node, made["bounded"], reviewer, **bounds)
    changes = {"request_changes": True, "reason": "for the sample"}
    node.ask(f"/v1/intents/{made['returned']['intentId']}/reject", changes, reviewer)
    revision = {
        "digest": made["revised"]["approval_digest"],
        "payload": {"customer": "revised", "amount": 700},
    }
    node.ask(f"/v1/intents/{made['revised']['intentId']}/revise", revision, reviewer)
    made["within_bounds"] = submit("credits", customer="ann", amount=300)
    made["rejected_before"] = submit("credits", customer="returned", amount=600)
    assert made["within_bounds"]["standingApprovalId"]
    assert made["rejected_before"]["rejected_before"]
    return {name: answer["intentId"] for name, answer in made.items()}


def intents_in_approved_run(node: Node, agent: str, reviewer: str) -> dict[str, str]:
    """Approvers from a table, keys that last 90 days, and an approval for the rest of a run."""
    node.ask("/v1/policies/named", NAMED, method="PUT")
    body = {"resource": "invoices", "run": "invoices", "payload": {"centre": "north"}}
    path = "/v1/intents?key_lifetime=90d"
    first = node.ask(path, body, agent, **{"Idempotency-Key": "first-invoice"})
    approve_like(node, first, reviewer, rest_of_run=True, max_records=5)
    second = node.ask(path, body, agent, **{"Idempotency-Key": "second-invoice"})
    assert second["standingApprovalId"]
    return {"first_of_run": first["intentId"], "rest_of_run": second["intentId"]}


def intents_in_job(node: Node, agent: str, people: dict[str, Any]) -> dict[str, str]:
    """A start of a run, a rule with its own approvers, and a delegation with a start."""
    node.ask("/v1/policies/purchases", PURCHASES, method="PUT")
    start = node.ask("/v1/runs/purchases", {"action": "supersede"}, agent)["start"]
    body = {"resource": "purchases", "run": "purchases", "payload": {"amount": 500}}
    held = node.ask("/v1/intents", body, agent, **{"Gate-Run-Start": str(start)})
    assert held["phase"] == "held", held
    starts_at, until = in_days(1), in_days(7)
    terms = {"to": people["deputy"]["agentId"], "resources": ["purchases"], "until": until}
    node.ask("/v1/delegations", terms | {"starts_at": starts_at}, people["leads"]["apiKey"])
    return {"held_in_job": held["intentId"]}


def intents_claimed_by_submit(node: Node, agent: str) -> dict[str, str]:
    """An intent that its submit has claimed, in the index of twins."""
    body, claim = call("claimed") | {"join": True}, {"Gate-Claim": "nonce-of-the-sample"}
    order = node.ask("/v1/intents?twins=refuse", body, agent, **claim)["order"]
    node.ask(f"/v1/executions/{order['execution_id']}/report", {"status": "in_doubt"}, agent)
    return {"claimed_by_submit": order["intent_id"]}


def intents_in_shadow(node: Node, agent: str) -> dict[str, str]:
    """An objection of a gate in shadow mode, and a refused action."""
    gate = "{name: trial, resource: notes, mode: shadow, policies: [block_if_terms: [trial]]}"
    node.ask("/v1/policies/trial", f"gates: [{gate}]", method="PUT")
    intent = node.ask("/v1/intents", {"resource": "notes", "payload": "a trial"}, agent)["intentId"]
    with contextlib.suppress(urllib.error.HTTPError):
        node.ask(f"/v1/intents/{intent}/approve", {}, agent)
    return {"objected_in_shadow": intent}


def payout(customer: str, cents: int, run: str) -> dict[str, Any]:
    return {"resource": "payouts", "run": run, "payload": {"customer": customer, "cents": cents}}


def carry_out(node: Node, intent: str, agent: str, query: str = "", **report: Any) -> None:
    order = node.ask(f"/v1/intents/{intent}/execute{query}", {}, agent)
    path = f"/v1/executions/{order['executionId']}/report"
    node.ask(path, {"status": "succeeded", **report}, order["execution_token"])


def intents_in_archive(node: Node, agent: str) -> dict[str, str]:
    """Intents without keys, which nothing keeps on the node once they have ended."""

    def submit(customer: str, cents: int, run: str = "archived") -> str:
        return str(node.ask("/v1/intents", payout(customer, cents, run), agent)["intentId"])

    ids = {"archived_succeeded": submit("ann", 1_000), "archived_blocked": submit("ann", 50_000)}
    carry_out(node, ids["archived_succeeded"], agent)
    ids["recalled"] = submit("eve", 60_000, "recalled")
    while node.ask("/v1/audit/checkpoint")["size"] <= TILE_LEAVES:
        submit("filler", 50_000, "filler")

    def is_archived() -> bool:
        live = {one["id"] for one in node.ask("/v1/intents?limit=1000")["intents"]}
        return live.isdisjoint(ids.values()) and any(node.home.glob("archive/readable/*/*/*.gz"))

    wait_until("the intents are archived", is_archived)
    return ids


def redact_in_archive(node: Node, intent: str) -> None:
    node.ask(f"/v1/intents/{intent}/redact", {"reason": "for the sample"})
    wait_until(
        "its segment is rewritten", lambda: not node.ask("/v1/cluster")["archive"]["stale_segments"]
    )


def intents_with_declarations(node: Node, agent: str) -> dict[str, str]:
    """An amount and a subject, a payload that does not fit its schema, and a restricted intent."""
    intents = {
        "declared": (payout("bob", 1_999, "live"), "allowed"),
        "malformed": ({"resource": "payouts", "payload": {"cents": 1}}, "blocked"),
        "restricted": ({"resource": "salaries", "payload": {"employee_id": 7}}, "held"),
    }
    ids = {}
    for name, (body, phase) in intents.items():
        keys = dict.fromkeys(["Idempotency-Key", "Gate-Call-Key"], f"call-{name}-of-the-sample")
        answer = node.ask("/v1/intents", body, agent, **keys)
        assert answer["phase"] == phase, answer
        ids[name] = answer["intentId"]
    return ids


def intents_with_undo(node: Node, agent: str) -> dict[str, str]:
    """Two runs whose calls kept their states. A worker has undone the first."""
    ids = {}
    for run in ["undone", "undoable"]:
        body = {"resource": "scores", "run": run, "payload": {"contact_id": run, "score": 2}}
        ids[run] = node.ask("/v1/intents", body, agent)["intentId"]
        carry_out(node, ids[run], agent, undo={"function": "set_score", "before": 1, "after": 2})
    selection = {"selection": {"run": "undone"}}
    digest = node.ask("/v1/undos/plan", selection)["digest"]
    undo = node.ask("/v1/undos", selection | {"digest": digest})
    ids["undo"] = undo["intent_id"]
    node.ask(f"/v1/intents/{ids['undo']}/approve", {"digest": undo["approval_digest"]})
    worker = node.ask("/v1/agents/register", {"name": "restorer", "role": "worker"})["apiKey"]
    claim = {"destinations": ["scores"], "restores": ["set_score"], "wait": "30s"}
    order = node.ask("/v1/executions/claim", claim, worker)
    report = f"/v1/executions/{order['execution_id']}/report"
    node.ask(report, {"status": "succeeded"}, order["execution_token"])
    wait_until("the undo is complete", lambda: node.ask(f"/v1/undos/{ids['undo']}")["complete"])
    return ids | {"undo_step": order["intent_id"]}


def intents_in_repeat_window(node: Node) -> dict[str, str]:
    """It is the admin's, because the tests have no other key to repeat it with."""
    query = "?repeat_window=1h"
    intent = node.ask(f"/v1/intents{query}", payout("cy", 500, "repeated"))["intentId"]
    carry_out(node, intent, ADMIN, query)
    return {"repeated": intent}


def kill_when_backed_up(node: Node) -> Any:
    """Returns what the released build says of its continuous backup."""
    began, last = time.monotonic(), node.ask("/v1/cluster")["committed_index"]

    def is_uploaded() -> bool:
        elapsed, age = time.monotonic() - began, node.ask("/v1/cluster")["backup"]["age_seconds"]
        return age is not None and age + 1 < elapsed

    wait_until("the log is uploaded", is_uploaded)
    node.kill()
    checked = json.loads(node.run("cluster", "check-backup", "--config", "node.yaml", "--json"))
    assert checked["last_index"] >= last, checked
    del checked["age_seconds"]
    return checked


def fill(node: Node) -> dict[str, Any]:
    archive = node.bucket("archive") | {"readable": True}
    node.start(archive=archive | {"after_seconds": 1})
    people = register_people(node)
    configure(node)
    agent = node.ask("/v1/agents/register", {"name": "sample-agent"})
    ids = intents_in_archive(node, agent["apiKey"])

    # Nothing more is archived. The base backup has all of the above, and its log has the rest.
    node.start(archive=archive, backup=node.bucket("continuous"))
    wait_until(
        "the base backup is complete",
        lambda: node.ask("/v1/cluster")["backup"]["age_seconds"] is not None,
    )
    redact_in_archive(node, ids["recalled"])
    ids |= intents_with_declarations(node, agent["apiKey"])
    ids |= intents_with_undo(node, agent["apiKey"])
    ids |= intents_in_repeat_window(node)
    ids |= intents_in_review(node, agent["apiKey"], people["deputy"]["apiKey"])
    ids |= intents_in_approved_run(node, agent["apiKey"], people["deputy"]["apiKey"])
    ids |= intents_in_job(node, agent["apiKey"], people)
    ids |= intents_claimed_by_submit(node, agent["apiKey"])
    ids |= intents_in_shadow(node, agent["apiKey"])
    ids |= intents_in_every_phase(node, agent["apiKey"])
    ids |= intents_decided_together(node, agent["apiKey"], people)
    ids |= intents_under_rules(node, agent["apiKey"])
    in_backup = list(ids.values())
    node.trust_head("trusted-before-backup.txt")
    Path(node.ask("/v1/cluster/backup", {})["path"]).rename(node.home / "backup")

    # Only the log has these.
    keyed = node.ask("/v1/intents", call("keyed"), **{"Idempotency-Key": "sample"})
    ids["keyed"] = keyed["intentId"]
    freeze = {"scope": "resource", "match": "notes", "reason": "for the sample"}
    node.ask("/v1/freezes", freeze, method="PUT")
    node.trust_head("trusted.txt")

    paths = [f"/v1/{name}" for name in f"{LISTS} {PEOPLE_LISTS}".split()]
    paths += [f"/v1/intents/{intent}" for intent in ids.values()]
    named = {name: intent for name, intent in ids.items() if not name.startswith("filler")}
    paths += [f"/v1/intents/{intent}/audit" for intent in named.values()]
    paths.append(f"/v1/undos/{ids['undo']}")
    answers = {path: node.ask(path) for path in paths}
    for answer in answers.values():
        answer.pop("index", None)  # of the log when it was read
    continuous_backup = kill_when_backed_up(node)
    return {
        "made_at": int(time.time()) + 1,
        "intents": named,
        "in_backup": in_backup,
        "keyed": call("keyed"),
        "repeated": payout("cy", 500, "repeated"),
        "continuous_backup": continuous_backup,
        "answers": answers,
    }


def kept(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
    """Without the signing key, and RocksDB's diagnostics, which name this machine's paths."""
    name = Path(entry.name).name
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    return None if name == "audit.key" or name.startswith("LOG") else entry


def main(gate: str, archive: str) -> None:
    with tempfile.TemporaryDirectory() as directory:
        home = Path(directory)
        node = Node(os.path.abspath(gate), home)
        try:
            (home / "expected.json").write_text(json.dumps(fill(node), indent=1))
        except urllib.error.HTTPError as error:
            sys.exit(f"{error.url} was refused: {error.read().decode()}")
        finally:
            node.kill()
        names = [path.name for path in home.glob("trusted*")]
        with tarfile.open(archive, "w:xz") as sample:
            for name in [*names, "expected.json", "backup", "continuous", "archive", "data"]:
                sample.add(home / name, name, filter=kept)


if __name__ == "__main__":
    main(*sys.argv[1:])
