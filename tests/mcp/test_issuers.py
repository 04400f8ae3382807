"""Issuers that depart from the specification, as Entra ID and Google do."""

import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from oauth import SharedShop, bearer, query_of, refusal
from processes import DEADLINE, QGATE, send
from test_credentials import CODE, sign_in_page

PING = {"jsonrpc": "2.0", "id": 1, "method": "ping"}


class Issuer(ThreadingHTTPServer):
    """An issuer with the departures of both providers, and the metadata of its MCP server."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.metadata: dict[str, object] = {
            "issuer": self.url,
            "authorization_endpoint": f"{self.url}/authorize",
            "token_endpoint": f"{self.url}/token",
        }


class Handler(BaseHTTPRequestHandler):
    server: Issuer

    def do_GET(self) -> None:
        url = self.server.url
        resource = {"resource": f"{url}/mcp", "authorization_servers": [f"{url}/"]}
        self.answer(200, resource if "protected-resource" in self.path else self.server.metadata)

    def do_POST(self) -> None:
        form = query_of("?" + self.rfile.read(int(self.headers["Content-Length"])).decode())
        if "resource" in form or "code_verifier" not in form:
            self.answer(400, {"error": "invalid_request"})
        else:
            self.answer(200, {"access_token": "issued", "token_type": "Bearer"})

    def answer(self, status: int, body: object) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


@pytest.fixture
def issuer() -> Iterator[Issuer]:
    with Issuer() as server:
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


@pytest.mark.routes("http", "url", "stateless")
def test_each_departure_needs_its_option(
    shared: SharedShop, issuer: Issuer, tmp_path: Path
) -> None:
    processes, env = shared.shop.processes, shared.env | {"BROWSER": "true"}
    command = [QGATE, "mcp", "--name", "crm", "--upstream", f"{issuer.url}/mcp", *CODE]
    command += ["--upstream-issuer", issuer.url, "--upstream-client-id", "desktop"]
    command += ["--upstream-sign-in", "--upstream-token-file", tmp_path / "tokens.json"]
    command += ["--upstream-omit-resource"]
    for option in (
        ["--upstream-scope", "offline_access"],
        ["--upstream-issuer-alias", f"{issuer.url}/"],
        ["--upstream-assume-pkce"],
    ):
        assert option[0] in refusal(processes, command, env)
        command += option
    command += ["--upstream-sign-in-parameter"]
    assert "sets `state` itself" in refusal(processes, [*command, "state=1"], env)
    command += ["prompt=login"]

    process = processes.start(command, env)
    asked = query_of(page := sign_in_page(process))
    assert (asked["code_challenge_method"], asked["prompt"]) == ("S256", "login")
    assert "resource" not in asked and "consent" not in page
    send(f"{asked['redirect_uri']}?code=1&state={asked['state']}")
    assert process.wait(DEADLINE) == 0

    issuer.metadata["code_challenge_methods_supported"] = ["plain"]
    assert "PKCE (S256)" in refusal(processes, command, env)


@pytest.mark.routes("http", "url", "stateless")
def test_a_token_may_omit_only_the_declared_prefix_of_a_scope(shared: SharedShop) -> None:
    required = ["--oauth-scope", "api://crm/write"]
    strict = shared.start(*required)
    lenient = shared.start(*required, "--oauth-scope-prefix", "api://crm/")
    assert "api://crm/write" in send(lenient.url, PING).headers["WWW-Authenticate"]
    for proxy, scope in [(strict, "write"), (lenient, "read"), (lenient, "api://other/write")]:
        token = shared.provider.token("ann", scp=scope)
        assert send(proxy.url, PING, headers=bearer(token)).status == 403
    assert not shared.client(lenient, "ann", scp="write").call("write").get("isError")
