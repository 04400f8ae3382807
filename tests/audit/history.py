"""Three days of varied work at a real gate, and a separate record of what was done.

The record is kept as the requests are made, so it owes nothing to the audit log.
"""

import os
import random
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

from quorum_gate.testing import DevGate

POLICY = """
gates:
  - {name: crm, resource: crm.*, policies: [require_approval_over: 100]}
  - name: refunds
    resource: billing.refund
    policies:
      - require_approval_when: payload.amount > 200
      - block_when: payload.amount > 990
  - {name: mail, resource: mail.send, policies: [require_approval: always]}
"""
AGENTS = ("crm-bot", "billing-bot", "=Zoë's bot")
RESOURCES = ("crm.contacts", "crm.deals", "billing.refund")
# In Berlin, the second day begins a new month. In UTC, it is still the first day.
DAYS = ("2030-01-31 09:00:00", "2030-01-31 23:10:00", "2030-02-10 09:00:00")
LATER = "2030-03-05 09:00:00"
BATCH_MAX = 500
DECISIONS_MAX = 50
# One intent in twenty is a mail that a standing approval allows.
INTENTS_PER_STANDING_USE = 20


@dataclass
class Work:
    id: str
    digest: str
    day: int
    agent: str
    resource: str
    records: int
    phase: str
    revision: int = 1
    decided_by: str | None = None
    decided_on: int | None = None
    revised_by: str | None = None


@dataclass
class History:
    gate: DevGate
    intents: list[Work] = field(default_factory=list)
    ids: dict[str, str] = field(default_factory=dict)
    standing: dict[str, str] = field(default_factory=dict)
    """The id of the standing approval that allowed each intent."""

    def post(self, by, path, body=None, method="POST"):
        return self.gate.client(by, timeout=120).request(method, path, body or {})

    def register(self, name, role):
        self.gate.register(name, role)
        self.ids[name] = self.gate.client(name).request("GET", "/v1/agents/self")["id"]

    def submit(self, day, agent, bodies):
        new = []
        for body, answer in zip(
            bodies, self.gate.client(agent, timeout=120).batch(bodies), strict=True
        ):
            records = body.get("record_count", 1)
            facts = (day, agent, body["resource"], records, answer.phase)
            new.append(Work(answer.id, answer.approval_digest, *facts))
        self.intents += new
        return new

    def decide(self, day, by, decision, intents):
        for start in range(0, len(intents), DECISIONS_MAX):
            part = intents[start : start + DECISIONS_MAX]
            chosen = [{"id": one.id, "digest": one.digest, "repeat": True} for one in part]
            self.post(
                by, "/v1/decisions", {"decision": decision, "intents": chosen, "reason": "-ok"}
            )
        for one in intents:
            one.decided_by, one.decided_on = by, day
            one.phase = "allowed" if decision == "approve" else "rejected"

    def revise(self, by, one, records):
        payload = {"records": [{"id": number, "phone": one.id} for number in range(records)]}
        body = {"payload": payload, "digest": one.digest, "record_count": records}
        one.digest = self.post(by, f"/v1/intents/{one.id}/revise", body)["approval_digest"]
        one.revision, one.records, one.revised_by = 2, records, by

    def set_finance(self, *members):
        self.post("admin", "/v1/groups/finance", {"members": [self.ids[m] for m in members]}, "PUT")


def clock(utc):
    (library,) = Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
    return {
        "LD_PRELOAD": str(library),
        "FAKETIME": f"@{utc}",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "FAKETIME_DISABLE_SHM": "1",
        "TZ": "UTC",
    }


def qgate(gate, *arguments, by="auditor", code=0):
    """Runs the command line, and returns what it printed, as bytes."""
    env = os.environ | {"QGATE_ENDPOINT": gate.endpoints[0], "QGATE_API_KEY": gate.keys[by]}
    return _run([gate.binary, *arguments], code, env)


def verify(gate, *arguments, code=0):
    return _run([Path(gate.binary).with_name("qgate-verify"), *arguments], code, {})


def _run(command, code, env):
    done = subprocess.run(command, env=env, capture_output=True, check=False)
    assert done.returncode == code, done.stderr.decode()
    return done


def make(gate, size, progress=lambda text: None):
    """Fills a gate that has not been started yet, and leaves it running."""
    history, draw = History(gate), random.Random(1)
    for day, start in enumerate(DAYS):
        gate.restart(env=clock(start))
        if day == 0:
            _set_up(history)
        count = size // len(DAYS)
        for first in range(0, count, BATCH_MAX):
            progress(f"day {day + 1}: {first} of {count} intents")
            _work(history, draw, day, min(BATCH_MAX, count - first))
        if day == 0:
            _use_a_standing_approval(history, size // INTENTS_PER_STANDING_USE)
        elif day == 1:
            _change_policy(history)
        else:
            _change_access(history)
    gate.restart(env=clock(LATER))
    history.register("latecomer", "auditor")
    return history


def _set_up(history):
    for name in AGENTS:
        history.register(name, "agent")
    for name in ("ann", "bob", "cy", "dee"):
        history.register(name, "reviewer")
    history.register("pat", "admin")
    history.set_finance("ann", "bob")


def _work(history, draw, day, count):
    for agent in AGENTS:
        bodies = [_body(draw) for _ in range(count // len(AGENTS))]
        history.submit(day, agent, bodies)
    # A tenth stays held, and can be decided on a later day.
    held = [one for one in history.intents if one.phase == "held" and one.resource in RESOURCES]
    shares = {}
    for one in held[: count // 2]:
        by = draw.choice(("ann", "ann", "cy", "pat"))
        if one.resource == "crm.contacts" and one.revision == 1 and draw.random() < 20 / count:
            history.revise(draw.choice((by, "ann")), one, draw.choice((150, 600)))
        decision = draw.choices(("approve", "reject", None), (7, 2, 1))[0]
        shares.setdefault((by, decision), []).append(one)
    for (by, decision), intents in shares.items():
        if decision:
            history.decide(day, by, decision, intents)


def _body(draw):
    resource = draw.choice(RESOURCES)
    body = {"resource": resource, "expires_in": "29d"}
    if resource == "billing.refund":
        amount = draw.randrange(1, draw.choice((200, 200, 1000)))
        return body | {"payload": {"order": draw.getrandbits(50), "amount": amount}}
    records = draw.choice((1, 1, 1, 1, 2, 5, 20, 100, 101, 500, 501, 847))
    return body | {"record_count": records, "metadata": {"run": draw.getrandbits(50)}}


def _use_a_standing_approval(history, uses):
    def mail(number):
        return {
            "resource": "mail.send",
            "payload": {"subject": f"Invoice {number}"},
            "expires_in": "29d",
        }

    (sample,) = history.submit(0, "billing-bot", [mail(0)])
    body = {
        "like": sample.id,
        "digest": sample.digest,
        "max_intents": uses,
        "until": "2030-02-02T00:00:00Z",
    }
    standing = history.post("bob", "/v1/standing-approvals", body)["id"]
    # The last mail finds the standing approval used up.
    bodies = [mail(number) for number in range(1, uses + 2)]
    for first in range(0, len(bodies), BATCH_MAX):
        mails = history.submit(0, "billing-bot", bodies[first : first + BATCH_MAX])
        history.standing |= {one.id: standing for one in mails if one.phase == "allowed"}


def _change_policy(history):
    files = {
        "policies": POLICY.replace("over: 100", "over: 100 "),
        "spare": "destinations: [spare]\n",
    }
    history.post("pat", "/v1/policies", {"policies": files}, "PUT")


def _change_access(history):
    ids = history.ids
    history.post("admin", f"/v1/agents/{ids['bob']}/suspend")
    history.post("admin", f"/v1/agents/{ids['bob']}/resume")
    history.set_finance("bob", "cy")
    body = {"to": ids["dee"], "resources": ["billing.*"], "until": "2030-02-10T12:00:00Z"}
    history.post("bob", "/v1/delegations", body)
    history.post("admin", f"/v1/agents/{ids['cy']}/role", {"role": "auditor"})
    history.post("admin", f"/v1/agents/{ids['crm-bot']}/rotate-key", {"overlap_seconds": 600})
    freeze = history.post("admin", "/v1/freezes", {"scope": "namespace", "reason": "drill"}, "PUT")
    history.post("admin", f"/v1/freezes/{freeze['id']}/unfreeze", {"reason": "over"})
