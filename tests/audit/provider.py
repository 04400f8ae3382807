"""A gate with an identity provider and file sinks, for which `qgate dev` has no flags."""

import json
import time
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from subprocess import Popen
from threading import Thread

import jwt
from cryptography.hazmat.primitives.asymmetric import rsa
from history import qgate
from jwt.algorithms import RSAAlgorithm

from quorum_gate import Gate
from quorum_gate.testing import DevGate

POLICY = "gates: [{name: all, resource: '*', policies: [require_approval_over: 5]}]"
KEY = rsa.generate_private_key(65537, 2048)


class Provider(BaseHTTPRequestHandler):
    def do_GET(self):
        url = f"http://127.0.0.1:{self.server.server_port}"
        endpoints = ("authorization_endpoint", "token_endpoint", "jwks_uri")
        keys = [RSAAlgorithm.to_jwk(KEY.public_key(), as_dict=True)]
        body = json.dumps({"issuer": url, "keys": keys} | dict.fromkeys(endpoints, url)).encode()
        self.send_response_only(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@contextmanager
def running_provider():
    with ThreadingHTTPServer(("127.0.0.1", 0), Provider) as server:
        Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@contextmanager
def running_gate(issuer):
    with DevGate(POLICY) as dev:
        dev.stop()
        roles = [{"when": {"groups": "leads"}, "role": "admin"}]
        roles += [{"when": {"groups": "staff"}, "role": "reviewer"}]
        roles += [{"when": {"groups": "blue"}, "role": "reviewer", "namespace": "blue"}]
        oidc = {"issuer": issuer, "client_id": "gate", "audiences": ["api"], "roles": roles}
        oidc["redirect_urls"] = [f"{dev.endpoints[0]}/"]
        files = {"archive": "audit.ndjson", "blue/archive": "blue.ndjson"}
        sinks = {"files": {name: str(dev.directory / file) for name, file in files.items()}}
        config = dev.directory / "data/node-1/node.yaml"
        config.write_text(
            f"{config.read_text()}oidc: {json.dumps(oidc)}\nsinks: {json.dumps(sinks)}\n"
        )
        with Popen([dev.binary, "serve", "--config", config]) as node:
            try:
                dev.client("admin", timeout=120).request(
                    "PUT", "/v1/sinks/archive", yaml="kind: file"
                )
                yield dev
            finally:
                node.terminate()


def sign_in(gate, issuer, name, groups):
    now = int(time.time())
    claims = {"iss": issuer, "aud": "api", "sub": name, "name": name, "groups": groups}
    claims |= {"email": f"{name}@example.com", "email_verified": True}
    token = jwt.encode(
        claims | {"iat": now, "exp": now + 600, "jti": str(time.time())}, KEY, "RS256"
    )
    return Gate(gate.endpoints, token).request("GET", "/v1/agents/self")["id"]


def entries(gate, **query):
    return gate.admin.request("GET", "/v1/audit/entries", query=query | {"limit": 1000})["entries"]


def report(gate, *arguments):
    return json.loads(qgate(gate, "audit", "report", *arguments, "--json").stdout)
