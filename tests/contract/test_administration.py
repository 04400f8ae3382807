"""Principals, documents, sessions, the cluster, and the errors that all routes share."""

import hmac
import re
import time
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import rsa
from gates import FORM, SECRET, Gate
from jwt.algorithms import RSAAlgorithm
from remote import Remote

HOLD = "gates: [{name: all, resource: '*', policies: [{require_approval: always}]}]"
SERVER = "host: 127.0.0.1, port: PORT, user: gate, password: SECRET"
POSTGRES = f"kind: postgres, connect: {{{SERVER}, database: crm}}"
DOCUMENTS = {
    "destinations": {
        "worker": "kind: worker, environment: prod",
        "http": """kind: http, request: {method: POST, url: URL, headers: {X-Key: SECRET}},
            idempotency: header, order_by: id, success: {status: [200], when: {ok: true}},
            failed_without_effect: {status: [200], when: {ok: false}}""",
        "rest": """kind: rest, names: {score: Score__c}, reads_late: 2s,
            read: {method: POST, url: URL, body: '{"ids": {{ ids }}}', records_at_a_time: 9,
                list: found, id: key, fields: values},
            write: {url: URL, records_at_a_time: 5, results: {list: all, when: {ok: true}}}""",
        "table": f"{POSTGRES}, table: public.contacts, key: id, operations: [update, insert]",
        "sql": f"{POSTGRES}, statements: [delete], effects: public.effects",
        "read-sql": f"{POSTGRES}, read_only: true",
        "read-http": "kind: http, read_only: true, url: URL",
        "smtp": f"""kind: smtp, server: {{{SERVER}}}, from: gate@example.com, each: messages,
            to: ada@example.com, subject: Hello, text: Hello""",
    },
    "channels": {
        "webhook": "kind: webhook, url: URL, secret: SECRET, events: [held], resources: [sql]",
        "json": "kind: json, url: URL, headers: {X-Key: SECRET}, body: {a: b}, events: [held]",
        "email": f"""kind: email, server: {{{SERVER}}}, from: gate@example.com,
            to: [ada@example.com], events: [held]""",
        "slack": """kind: slack_app, url: URL, token: SECRET, signing_secret: SECRET,
            channel: C0123ABCDEF, users: {U0123ABCDEF: REVIEWER}, events: [held]""",
    },
}


def test_principals(gate: Gate) -> None:
    body = {"name": "bot", "owner": "sales", "riskTier": "high", "metadata": {"team": 1}}
    once = {"Idempotency-Key": "once"}
    bot = gate.post("/v1/agents/register", body, status=201, headers=once)
    gate.post("/v1/agents/register", body, status=201, headers=once)
    for name in ("dee", "eve"):
        gate.post(
            "/v1/agents/register",
            {"name": name, "role": "reviewer", "owner": "dee@example.com"},
            status=201,
        )
    path = f"/v1/agents/{bot['agent_id']}"
    gate.get(path)
    gate.get("/v1/agents?limit=1")

    gate.apply("gate: {quotas: {per_agent: {requests_per_second: 500}}}")
    gate.put("/v1/quotas", {"owner": "sales", "bytes_per_second": 1_000_000})
    gate.put("/v1/quotas", {"namespace": "default", "intents_per_day": 100})
    gate.put("/v1/quotas", {"agent": bot["agent_id"], "intents_per_day": 1})
    gate.get("/v1/quotas")
    large = {"resource": "a", "payload": "x" * 10_000}
    gate.post("/v1/intents", large, by=bot["apiKey"], record=False)
    gate.post("/v1/intents", large, by=bot["apiKey"], status=429, volatile="message")
    gate.get("/v1/agents/top?by=bytes&limit=1")

    gate.post(f"{path}/rotate-key", {"overlap_seconds": 600}, status=201)
    gate.post(f"{path}/suspend")
    gate.get(path, by=bot["apiKey"], status=403)
    gate.post(f"{path}/resume")
    gate.post(f"{path}/role", {"role": "worker"})
    gate.post(f"{path}/revoke")
    gate.post(f"{path}/resume", status=409)
    for status in (201, 409):
        gate.post("/v1/namespaces", {"name": "trial", "expires_in": "1h"}, status=status)
    gate.get("/v1/namespaces")
    gate.delete("/v1/namespaces/trial")


def test_documents(gate: Gate, remote: Remote) -> None:
    def yaml(members: str) -> str:
        values = {
            "URL": f"'{remote.url}/hook'",
            "PORT": str(remote.server_port),
            "SECRET": "'${secret:shared}'",
            "REVIEWER": gate.id_of("ann"),
        }
        return "{" + re.sub("|".join(values), lambda found: values[found[0]], members) + "}"

    gate.get("/v1/policies")
    gate.put("/v1/policies/first", HOLD, status=201)
    gate.put("/v1/policies/first", HOLD.replace("resource", "resuorce"), status=400)
    gate.put("/v1/policies/first", HOLD, headers={"If-Match": "9"}, status=412)
    gate.get("/v1/policies/first")
    gate.delete("/v1/policies/first")
    gate.put("/v1/policies", {"policies": {"second": HOLD}, "origin": "main"})
    gate.get("/v1/policies/first/versions")
    gate.get("/v1/policies")

    for kind, documents in DOCUMENTS.items():
        gate.get(f"/v1/{kind}")
        for name, members in documents.items():
            gate.put(f"/v1/{kind}/{name}", yaml(members), status=201)
            gate.get(f"/v1/{kind}/{name}", volatile="port yaml")
        gate.get(f"/v1/{kind}", volatile="port")
        gate.put(f"/v1/{kind}/wrong", "kind: wrong", status=400)
        gate.delete(f"/v1/{kind}/{next(iter(documents))}")

    now = str(int(time.time()))
    signature = hmac.new(SECRET.encode(), f"v0:{now}:payload=%7B%7D".encode(), "sha256").hexdigest()
    headers = {
        "Content-Type": FORM,
        "X-Slack-Request-Timestamp": now,
        "X-Slack-Signature": f"v0={signature}",
    }
    gate.post("/v1/slack/default/interactions", {"payload": "{}"}, by="", headers=headers)

    gate.put("/v1/channels", {"channels": {}}, headers={"If-Match": "99"}, status=412)
    gate.put(
        "/v1/channels", {"channels": {"hook": yaml("kind: webhook, url: URL, events: [held]")}}
    )
    path = gate.submit("smtp", {"messages": [{"id": 1}]})
    deliveries = "/v1/channels/hook/deliveries"
    gate.until(deliveries, lambda page: any(one["ended_at"] for one in page["deliveries"]))
    gate.get(deliveries)
    gate.post(
        "/v1/webhooks/register", {"intentId": gate.peek(path)["id"], "url": f"{remote.url}/hook"}
    )
    gate.get(path)

    gate.put("/v1/sinks", {"sinks": {}})
    gate.put("/v1/sinks/siem", yaml("kind: webhook, url: URL"), status=201)
    gate.until("/v1/sinks/siem", lambda sink: sink["lag_leaves"] == 0)
    gate.get("/v1/sinks")
    gate.get("/v1/sinks/siem")
    gate.post("/v1/doctor", {"channels": ["hook", "none"], "sinks": ["siem"], "send_test": True})
    gate.post("/v1/doctor", {"url": remote.url}, status=400)
    gate.delete("/v1/sinks/siem")


def test_sessions(gate: Gate, remote: Remote) -> None:
    key = rsa.generate_private_key(65537, 2048)

    def token(**claims: Any) -> str:
        now = int(time.time())
        usual = {"iss": remote.url, "aud": "gate", "sub": "ada", "iat": now, "exp": now + 300}
        return jwt.encode(usual | claims, key, "RS256")

    def sign_in(status: int, **claims: Any) -> Any:
        url = gate.post("/v1/sign-in", by="", headers={"Gate-Session": "cookie"})[
            "authorization_url"
        ]
        query = dict(parse_qsl(urlsplit(url).query))
        remote.documents["/token"] = {
            "access_token": "unused",
            "token_type": "Bearer",
            "id_token": token(nonce=query["nonce"], **claims),
        }
        return gate.post(
            "/v1/sessions",
            {"code": "code", "state": query["state"]},
            by="",
            headers=cookie(),
            status=status,
            volatile="proof",
        )

    def cookie() -> dict[str, str]:
        return {"Gate-Session": "cookie", "Cookie": gate.headers["Set-Cookie"].split(";")[0]}

    remote.documents["/keys"] = {"keys": [RSAAlgorithm.to_jwk(key.public_key(), as_dict=True)]}
    remote.documents["/.well-known/openid-configuration"] = {
        "issuer": remote.url,
        "authorization_endpoint": f"{remote.url}/authorize",
        "token_endpoint": f"{remote.url}/token",
        "jwks_uri": f"{remote.url}/keys",
    }
    gate.get("/v1/sign-in")
    gate.restart_with(
        "oidc",
        {
            "issuer": remote.url,
            "client_id": "gate",
            "audiences": ["api"],
            "redirect_urls": [f"http://127.0.0.1:{gate.port}/"],
            "roles": [{"when": {"groups": "staff"}, "role": "reviewer"}],
        },
    )
    gate.get("/v1/sign-in")
    gate.get("/.well-known/gate")
    begun = sign_in(201, groups=["staff"], name="Ada", email="ada@example.com", email_verified=True)
    session = cookie() | {"Gate-Session-Proof": begun["proof"]}
    gate.put("/v1/groups/staff", {"claims": ["staff"], "claims_max_age_seconds": 600})
    gate.get("/v1/groups")
    gate.get(f"/v1/people?after={gate.id_of('auditor')}")
    gate.delete("/v1/sessions/current", by="", headers=session)
    page = {"Gate-Session": "cookie"}
    begun = gate.post("/v1/key-sessions", by="auditor", headers=page, status=201, volatile="proof")
    session = cookie() | {"Gate-Session-Proof": begun["proof"]}
    gate.delete("/v1/sessions/current", by="", headers=session)
    logout = token(jti="1", events={"http://schemas.openid.net/event/backchannel-logout": {}})
    gate.post(
        "/v1/sessions/backchannel-logout",
        {"logout_token": logout},
        by="",
        headers={"Content-Type": FORM},
    )
    sign_in(403, sub="stranger")
    [refusal] = gate.get("/v1/audit/entries?kind=sign_in_refused")["entries"]
    gate.post(
        "/v1/refused-sign-ins/redact",
        {"sequences": [refusal["sequence"]], "reason": "asked"},
        volatile="redacted",
    )


@pytest.mark.parametrize("gate", [3], indirect=True)
def test_membership(gate: Gate) -> None:
    def is_healthy(cluster: Any) -> bool:
        return all(node["healthy"] for node in cluster["nodes"]) and not cluster["changing"]

    gate.until("/v1/nodes", lambda nodes: nodes["leader_id"] is not None)
    gate.get("/v1/nodes", volatile="leader_id")
    for change, node in (("transfer-leader", 2), ("demote", 3), ("promote", 3), ("remove", 3)):
        gate.until("/v1/cluster", is_healthy)
        gate.post(f"/v1/cluster/{change}", {"node": node}, volatile="leader_id")
    gate.post("/v1/cluster/promote", {"node": 9}, status=409)


def test_service(gate: Gate) -> None:
    for path in ("/health", "/livez", "/readyz", "/readyz?verbose=true", "/openapi.json", "/"):
        gate.get(path, by="", volatile="version")
    gate.get("/", headers={"If-None-Match": "*"}, status=304)
    gate.get("/ui/main.js")
    gate.get("/ui/queue/queue.js")
    gate.until("/v1/audit/checkpoint", lambda tree: tree["signed"])
    gate.get("/v1/cluster", volatile="version feature_level warnings disk_slow")
    gate.post("/v1/cluster/raise-level", {}, volatile="feature_level")
    gate.post("/v1/cluster/join-token", {"valid_seconds": 60})
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    gate.post("/v1/cluster/confirm-time", {"time": now})
    gate.post("/v1/cluster/backup", {}, volatile="path")
    gate.post("/v1/cluster/end-precaution", {})
    gate.post("/v1/cluster/rotate-storage-keys", {})


def test_errors(gate: Gate) -> None:
    gate.get("/v1/nothing", status=404)
    gate.delete("/v1/intents", status=405)
    gate.get("/v1/intents", by="wrong", status=401)
    gate.post("/v1/intents", b"{}", headers={"Content-Length": "999999999"}, status=413)
    for route, operation in sorted(gate.document.operations.items()):
        method, path = re.sub(r"\{\w+\}", "unknown", route).split()
        if operation["security"]:
            gate.call(method, path, by="", status=401)
        if method in ("GET", "DELETE") and "unknown" in path and "{key}" not in route:
            gate.call(method, path, status=404)
