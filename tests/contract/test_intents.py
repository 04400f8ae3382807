"""The life of intents: submits, reviews, executions and the audit log."""

from datetime import datetime, timedelta, timezone
from typing import Any

from gates import Gate
from remote import Remote

POLICY = """
gates:
  - {name: open, resource: open.*, policies: [{block_if_terms: [secret]}]}
  - {name: held, resource: held.*, policies: [{require_approval: always}]}
  - {name: two, resource: two.*, policies: [{require_approval: always}, {require_approvals: 2}]}
  - {name: many, resource: many.*, policies: [{require_approval: always}, {require_approvals: 5}]}
  - {name: once, resource: once.*, policies: [{idempotency_key: {window_seconds: 900, key: id}}]}
  - {name: rate, resource: rate.*, policies: [{rate_limits: {per_agent_per_hour: 1, of: gate}}]}
  - {name: typed, resource: typed.*, policies: [{require_profile: email.send.v1}]}
  - {name: mail, resource: mail.*, policies: [require_approval_if_template_error]}
"""
PROFILE: dict[str, Any] = {
    "profile": "email.send.v1",
    "metadata": {"to": "ada@example.com", "subject": "Hello"},
}
REASON = {"reason": "checked"}


def seen(gate: Gate, path: str) -> dict[str, Any]:
    intent = gate.peek(path)
    return {"id": intent["id"], "digest": intent["approval_digest"]}


def test_submits(gate: Gate) -> None:
    def submit(resource: str, status: int = 200, query: str = "", **more: Any) -> Any:
        body = {"resource": resource, "payload": {"id": 1}, **more}
        return gate.post(f"/v1/intents{query}", body, by="agent", status=status, volatile="proof")

    gate.apply(POLICY)
    submit("open.a", query="?proof=1", expires_in="soon", trigger="cron", **PROFILE)
    blocked = submit("open.a", payload="a secret", sensitivityTags=["pii"], recordCount=500)
    gate.get(f"/v1/intents/{blocked['intent_id']}/decision")
    gate.get(f"/v1/audit/{blocked['intent_id']}")
    submit("held.a")
    submit("held.a", join=True)
    submit("held.a", 409, "?twins=refuse")
    submit("held.a")
    submit("many.a")
    first = submit("once.a", request_key="first")
    submit("once.a", 409, expires_in="soon")
    submit("once.b", 422, request_key="first")
    gate.get(f"/v1/intents/{first['intent_id']}/audit")
    gate.submit("rate.a", {})
    submit("rate.a")
    submit("typed.a", 400)
    submit("typed.a", 400, profile="email.send.v1")
    submit("typed.a", 400, profile="crm.import.v1")
    submit("open.a", 400, recrod_count=1)
    submit("open.a", 400, assurance={"level": "high"})
    submit("open.a", 400, principal_id="ada@example.com")
    gate.post("/v1/intents", b'{"a": 1, "a": 2}', status=400)
    gate.post("/v1/intents", {}, status=400)
    gate.post("/v1/intents", {}, by="auditor", status=403)

    exact = b'{"resource": "open.a", "estimated_value_usd": 12.50, "context": {"ticket": 7},'
    exact += b'"payload": {"price": 1.10, "large": 123456789012345678901234567890}}'
    claim = {"Gate-Claim": "a-random-value-of-the-caller", "Gate-Lease": "10m"}
    claimed = gate.post("/v1/intents", exact, by="agent", headers=claim)["intent_id"]
    gate.get(f"/v1/proposals/{claimed}", by="agent")
    gate.post("/v1/propose", {"destination": "held.b", "payload": "./leads.csv"}, by="agent")
    gate.get("/v1/proposals?limit=1")
    gate.get("/v1/intents?status=blocked&search=secret")
    gate.get("/v1/intents?stauts=held", status=400)
    gate.get("/v1/totals?resource=open.a&group_by=agent,run")

    lines = [{"resource": name, "payload": {"id": 1}} for name in ("open.b", "once.a", "typed.a")]
    joining = {"resource": "many.a", "payload": {"id": 1}, "join": True, "expires_in": "soon"}
    gate.post(
        "/v1/intents/batch", [*lines, joining, {**lines[1], "request_key": "first"}], by="agent"
    )
    gate.post("/v1/intents/batch", [{}] * 1001, status=400)
    gate.post("/v1/policies/simulate", {"resource": "two.a", "payload": [{"id": 1}]})
    gate.post("/v1/policies/simulate", {"resource": "open.a", "policies": {"other": POLICY}})
    stricter = {"other": "gates: [{name: a, resource: '*', policies: [block_when: count > 0]}]"}
    gate.post("/v1/policies/backtest", {"policies": stricter, "last": 2})
    gate.post("/v1/policies/backtest", {"policies": stricter}, by="agent", status=403)
    gate.get("/v1/changes?after=0&limit=2", by="agent", volatile="next")
    gate.get("/v1/changes/stream?after=0", by="agent")
    gate.get("/v1/changes/stream", by="agent", volatile="next")
    gate.get("/v1/metrics")
    gate.get("/.well-known/gate")


def test_minimal_answers(gate: Gate) -> None:
    def submit(body: Any, path: str = "/v1/intents", **headers: str) -> None:
        gate.post(path, body, by="agent", headers={"Prefer": "return=minimal", **headers})

    gate.apply(POLICY)
    allowed = {"resource": "open.a", "payload": {"id": 1}}
    submit(allowed)
    submit({**allowed, "expires_in": "soon"}, **{"Gate-Claim": "a-random-value-of-the-caller"})
    submit([allowed, {**allowed, "resource": "held.a"}], "/v1/intents/batch")


def test_approvals(gate: Gate) -> None:
    gate.apply(POLICY)
    path = gate.submit("two.a", {"amount": 5, "note": "long " * 60}, **PROFILE)
    gate.post(f"{path}/revise", {"payload": {"amount": 4}, "dry_run": True}, by="cy")
    gate.post(f"{path}/revise", {"payload": {"amount": 4}, **REASON}, by="cy")
    gate.get(f"{path}/revisions/1")
    gate.get(f"{path}/revisions/3", status=404)
    gate.post(f"{path}/approve", {"digest": "outdated"}, by="ann", status=409)
    vote = {"digest": seen(gate, path)["digest"]}
    gate.post(f"{path}/approve", {**vote, "nonce": "unknown"}, by="ann", status=409)
    gate.post(f"{path}/approve", {**vote, "nonce": gate.get("/v1/nonce")["nonce"]}, by="ann")
    gate.get(path, by="ann")
    link = gate.post(f"{path}/approval-link", by="bob")["path"]
    gate.get(link, by="")
    gate.post(f"{link}/approve", vote, by="")
    gate.get(link, by="", status=410)
    gate.post(f"{path}/approve", vote, by="cy")
    gate.post(f"{path}/reject", {}, by="cy", status=409)
    gate.get("/v1/intents")
    gate.post(f"{path}/cancel", REASON, by="agent")
    gate.post(f"{path}/cancel", {}, by="agent", status=409)
    gate.get(path)

    statement = {"sql": "DELETE FROM orders"}
    path = gate.submit("held.sql", statement)
    link = gate.get(f"{path}/approval-link", by="ann")["path"]
    gate.post(f"{link}/reject", {"request_changes": True, **REASON}, by="")
    gate.get(path)
    gate.get(f"{path}/decision")
    again = gate.post("/v1/intents", {"resource": "held.sql", "payload": statement}, by="agent")
    gate.post("/v1/reject", {"proposalId": again["intent_id"]}, by="ann")
    gate.post(f"{gate.submit('held.a', 1)}/reject", REASON, by="ann")

    first, second = (gate.submit("held.a", {"id": 2}) for _ in range(2))
    gate.post("/v1/approve", {"intentId": seen(gate, first)["id"]}, by="ann")
    gate.post(f"{second}/approve", {}, by="ann", status=409)
    gate.post(f"{second}/cancel-approval", {}, by="ann")
    gate.get(f"{second}/audit")
    path = gate.submit("held.a", 3, expires_in="1ms")
    gate.get(f"{path}?wait=50s&view=status")
    gate.post(f"{path}/approve", {}, by="ann", status=410)
    gate.get(f"{path}/audit")

    path = gate.submit("held.a", 4)
    gate.apply(POLICY.replace("always}]", "always}, {require_approvals: 3}]"))
    gate.post(f"{path}/approve", {}, by="ann", status=409)
    gate.get(f"{path}/audit")


def test_queue(gate: Gate) -> None:
    ann, bob, cy = map(gate.id_of, ("ann", "bob", "cy"))
    until = (datetime.now(timezone.utc) + timedelta(hours=1)).isoformat()
    gate.put("/v1/groups/finance", {"members": [ann]})
    gate.put("/v1/groups/leads", {"members": [cy], "claims": ["a"], "claims_max_age_seconds": 600})
    gate.apply(
        POLICY
        + """
  - name: pay
    resource: pay.*
    policies:
      - require_approval: always
      - require_approvals: {all_of: [{group: finance, count: 1, escalate: {after: 30m, to: leads}}]}
"""
    )
    paths = [
        gate.submit("held.a", {"amount": amount, "currency": "EUR"})
        for amount in (10, 11, 12, 13, 14, 9000)
    ]
    kind = gate.get("/v1/queue", by="ann")["groups"][0]["kind"]
    gate.get(f"/v1/queue/intents?kind={kind}&sort=outliers&limit=1", by="ann")
    first, second, third = (seen(gate, path) for path in paths[:3])
    gate.post("/v1/decisions", {"decision": "approve", "intents": [first]}, by="ann")
    gate.post("/v1/decisions", {"decision": "reject", "intents": [second], **REASON}, by="ann")
    gate.post("/v1/decisions", {"decision": "approve", "intents": [second]}, by="ann", status=409)

    like = seen(gate, gate.submit("two.a", {"amount": 1}))
    limits = {"max_intents": 5, "until": until}
    bounds = {"where": "record.amount < 9", "total": {"sum": "record.amount", "max": 20.5}}
    for one, more in ((third, {}), (like, bounds)):
        body = {"like": one["id"], "digest": one["digest"], **limits, **more}
        standing = gate.post("/v1/standing-approvals", body, by="ann", status=201)["id"]
    gate.post(f"/v1/standing-approvals/{standing}/approve", {}, by="bob")
    gate.get(gate.submit("two.a", {"amount": 2}))
    gate.post(f"/v1/standing-approvals/{standing}/revoke", REASON, by="bob")
    gate.get("/v1/standing-approvals")

    body = {"to": bob, "resources": ["pay.*"], "until": until}
    delegation = gate.post("/v1/delegations", body, by="ann", status=201)["id"]
    path = gate.submit("pay.a", {"amount": 1, "note": "long " * 60})
    gate.get(path, by="bob")
    gate.post(f"{path}/approve", {"on_behalf_of_principal": ann}, by="bob")
    gate.get(path)
    gate.post(f"/v1/delegations/{delegation}/revoke", REASON, by="ann")
    for name in ("delegations", "groups", "people"):
        gate.get(f"/v1/{name}")
    changes = {"groups": {"finance": None}, "sinks": {"a": "kind: x"}, "policies": {"p": POLICY}}
    gate.post("/v1/configuration/check", changes)
    gate.delete("/v1/groups/finance")


def test_runs(gate: Gate) -> None:
    gate.apply(POLICY)
    path = "/v1/runs/payroll"
    first = gate.post(path, {"action": "join"}, by="agent")["start"]
    second = gate.post(path, {"action": "supersede"}, by="agent")["start"]
    begin = {"action": "begin", "job": True, "reports_exit": True, "accepts_writes": True}
    gate.post(path, {**begin, "start": first}, by="agent", status=409)
    gate.post(path, {**begin, "start": second}, by="agent")
    gate.post(path, begin, by="agent", status=400)

    intent = {"resource": "open.a"}
    old, new = ({"Gate-Run": "payroll", "Gate-Run-Start": start} for start in (first, second))
    gate.post("/v1/intents", intent, by="agent", headers=old, status=409)
    allowed = gate.post("/v1/intents", intent, by="agent", headers=new, record=False)["intent_id"]
    gate.post(f"/v1/intents/{allowed}/execute", {}, by="agent", headers=old, status=409)
    gate.post(path, {"action": "fail", "start": second}, by="agent")
    gate.post(path, {"action": "fail", "start": second, "left_out_from_ms": 1}, by="agent")
    gate.post(path, {**begin, "start": second}, by="agent")
    gate.post(path, {"action": "succeed", "start": second, "job": True}, by="agent")
    gate.get(path, by="agent")
    gate.get(path, by="admin", status=404)
    gate.get("/v1/call-keys/unused", by="agent")


def test_executions(gate: Gate) -> None:
    gate.apply(POLICY)
    path = gate.submit("held.a", {"id": 1})
    gate.post(f"{path}/execute", {}, by="agent", status=409)
    gate.post(f"{path}/approve", {}, by="ann", record=False)
    order = gate.post(f"{path}/execute", {"lease": "10m"}, by="agent", status=201)
    execution, token = f"/v1/executions/{order['execution_id']}", order["execution_token"]
    gate.post(f"{execution}/heartbeat", {}, by=token)

    scope = {"scope": "namespace", **REASON}
    freeze = f"/v1/freezes/{gate.put('/v1/freezes', scope, status=201)['id']}"
    gate.put("/v1/freezes", scope)
    gate.get("/v1/freezes")
    gate.get(freeze, by="agent")
    frozen = gate.post("/v1/intents", {"resource": "open.a"}, by="agent")["intent_id"]
    gate.post(f"/v1/intents/{frozen}/execute", {}, by="agent", status=409)
    gate.post(f"{freeze}/unfreeze", REASON)

    gate.post(f"{path}/redact", REASON, status=409)
    gate.post(
        f"{execution}/report", {"status": "succeeded", "result": {"password": "hunter2"}}, by=token
    )
    gate.post(f"{execution}/heartbeat", {}, by="agent", status=409)
    gate.get(execution, by="auditor")
    gate.get(f"{path}/audit")
    scope = {"intent": order["intent_id"], "since": "2020-01-01", **REASON}
    hold = gate.put("/v1/legal-holds", scope, status=201)["id"]
    gate.get("/v1/legal-holds")
    gate.post(f"{path}/redact", REASON, status=409)
    gate.post(f"/v1/legal-holds/{hold}/lift", REASON)
    gate.post(f"{path}/redact", REASON)
    for view in ("", "/decision", "/diff", "/revisions/1", "/audit?limit=1", "?view=commitments"):
        gate.get(path + view, volatile="next")
    gate.get(execution)
    gate.get(f"/v1/audit/entries?intent={order['intent_id']}")

    order = gate.post(
        "/v1/executions/claim", {"destinations": ["open.*"], "lease": "10m"}, status=201
    )
    gate.post("/v1/executions/claim", {}, status=204)
    doubt = {"status": "in_doubt", "result": {"error": "timed out"}}
    gate.post(f"/v1/executions/{order['execution_id']}/report", doubt)
    for status in (200, 409):
        finding = {"outcome": "failed", "effect": "none", **REASON}
        gate.post(f"/v1/intents/{frozen}/resolve", finding, by="ann", status=status)
    gate.get(f"/v1/intents/{frozen}")


def test_undos(gate: Gate, remote: Remote) -> None:
    remote.documents["/1"] = {"id": 1, "name": "Ada"}
    url = f"{{url: '{remote.url}/{{{{ record.id }}}}'}}"
    destinations = {"crm": f"{{kind: rest, read: {url}, write: {url}}}"}
    gate.put("/v1/destinations", {"destinations": destinations}, record=False)
    gate.apply("gates: [{name: crm, resource: crm, policies: [require_approval_over: 5]}]")
    path = gate.submit("crm", {"records": [{"id": 1, "set": {"name": "Bo"}}]})
    gate.until(path, lambda intent: intent["phase"] == "succeeded")
    remote.documents["/1"]["name"] = "Cy"
    selected = {"selection": {"resource": "crm"}}
    plan = gate.post("/v1/undos/plan", {**selected, "limit": 5})
    gate.post("/v1/undos", {**selected, "digest": "outdated"}, status=409)
    undo = gate.post("/v1/undos", {**selected, "digest": plan["digest"], **REASON})["intent_id"]
    gate.get(f"/v1/undos/{undo}/plan")
    gate.post(f"/v1/intents/{undo}/approve", {}, record=False)
    gate.until(f"/v1/undos/{undo}", lambda shown: shown["done"])
    gate.get(f"/v1/undos/{undo}")


def test_previews(gate: Gate, remote: Remote) -> None:
    remote.documents["/1"] = {"id": 1, "name": "Ada", "phone": "555", "total": 9.5}
    url = f"{{url: '{remote.url}/{{{{ record.id }}}}'}}"
    destinations = {
        "held.crm": f"{{kind: rest, read: {url}, write: {url}}}",
        "shop": f"{{kind: http, read_only: true, url: '{remote.url}'}}",
    }
    gate.put("/v1/destinations", {"destinations": destinations})
    gate.apply(
        POLICY
        + """
  - name: refunds
    resource: refund
    policies:
      - require_approval_when: lookup.order == null || record.amount > lookup.order.total
      - budgets: [{name: daily, sum: record.amount, max: 10, per: [record.order], within: 24h}]
lookups:
  order: {destination: shop, path: "/{record.order}"}
"""
    )
    path = gate.submit("held.crm", {"records": [{"id": 1, "set": {"name": "Bo", "phone": None}}]})
    gate.until(f"{path}/diff", lambda diff: diff["state"] == "observed")
    gate.get(f"{path}/diff?summary=true")
    gate.post(f"{path}/rollback", {}, status=409)
    gate.post(f"{path}/approve", {"digest": seen(gate, path)["digest"]}, by="ann", record=False)
    gate.get(f"{path}?wait=50s&until=done")
    rollback = f"/v1/intents/{gate.post(f'{path}/rollback', REASON, by='agent')['intent_id']}"
    gate.until(f"{rollback}/diff", lambda diff: diff["state"] == "observed")
    gate.post(f"{path}/rollback", {}, status=409)
    remote.documents["/1"]["name"] = "Cy"
    gate.post(f"{rollback}/preview", by="ann", status=202)
    gate.until(f"{rollback}/diff", lambda diff: diff["state"] == "observed")
    gate.get(f"{rollback}/diff")
    gate.post("/v1/policies/simulate", {"resource": "held.crm"})
    mails = {"subject": "{{topic}}", "messages": [{"body": "Hello"}, {"body": "Hello {{name}}"}]}
    gate.get(f"{gate.submit('mail.a', mails)}/diff?order=unfilled_first&limit=1&summary=true")

    path = gate.submit("refund", {"order": 1, "amount": 7.25}, context={"ticket": 7})
    gate.get(path)
    gate.get(f"{path}?view=commitments")
    gate.get("/v1/budgets")
    path = gate.submit("refund", {"order": 2, "amount": 11})
    gate.get(gate.post(f"{path}/approval-link", by="ann", record=False)["path"])


def test_audit(gate: Gate) -> None:
    gate.apply(POLICY)
    gate.get(f"{gate.submit('open.a', {})}/receipt")
    gate.get("/v1/audit/entries?kind=agent_registered&limit=1", volatile="next")
    gate.get("/v1/audit/entries?cursor=wrong", status=400)
    gate.get("/v1/audit/stream?from=0")
    gate.get("/v1/audit/stream?resource=nothing")
    gate.get("/v1/audit/checkpoint", volatile="note")
    gate.get("/v1/audit/keys", volatile="key origin")
    gate.get("/v1/audit/export?to=2&limit=1", volatile="lines")
    gate.get("/v1/audit/proof/inclusion?leaf=0&size=2", volatile="proof")
    gate.get("/v1/audit/proof/consistency?from=1&to=2", volatile="proof")
    gate.get("/v1/audit/log/checkpoint")
    gate.get("/v1/audit/log/tile/0/000.p/1")


def test_statistics(gate: Gate) -> None:
    gate.apply(POLICY)
    gate.submit("open.a", {})
    gate.submit("open.a", "a secret")
    gate.post(f"{gate.submit('held.a', {})}/approve", by="ann", record=False)
    gate.submit("uncovered", {})
    gate.get("/v1/statistics?interval=2d", by="auditor", volatile="median_ms p90_ms")
    gate.get("/v1/statistics?interval=1s", status=400)
    gate.get("/v1/statistics", by="agent", status=403)
    gate.get("/v1/policy-rules")
    gate.get("/v1/policy-rules?version=99", status=404)
    gate.get("/v1/policy-history?limit=1")
