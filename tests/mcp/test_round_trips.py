"""An allowed call takes a submit that claims, and a report: through the proxy and the hook."""

import re
import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pytest
from clients import text_of
from processes import DEADLINE
from test_hook import Hook

SUBMIT, REPORT = "POST /v1/intents", "POST /v1/executions/*/report"
EXECUTE = "POST /v1/intents/*/execute"


class Relay(BaseHTTPRequestHandler):
    """Forwards to the gate, and notes all requests but the feed that a proxy always follows."""

    def do_GET(self):
        server = self.server
        if not self.path.startswith("/v1/changes"):
            server.routes.append(f"{self.command} {self.path}")
        if not server.claims:
            del self.headers["Gate-Claim"], self.headers["Gate-Lease"]
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
        with suppress(OSError):
            try:
                answer = urlopen(
                    Request(server.gate + self.path, body, self.headers), None, DEADLINE
                )
            except HTTPError as refusal:
                answer = refusal
            with answer:
                content = b"{}" if server.garbles and body else answer.read()
            self.send_response(answer.status)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(content)

    do_POST = do_GET

    def log_message(self, *args):
        pass


def routes_about(relay, intents):
    """The requests so far, without ids. All tests share an agent, so a proxy also reads the
    intents that other tests left open, whenever they change; those reads are left out."""
    own = {intent["id"] for intent in intents}
    about_own = (route for route in relay.routes if own.issuperset(re.findall(r"int_\w+", route)))
    return [re.sub(r"(int|exe)_\w+", "*", route) for route in about_own]


@pytest.fixture
def relay(gate):
    with ThreadingHTTPServer(("127.0.0.1", 0), Relay) as server:
        server.gate, server.routes, server.claims, server.garbles = (
            gate.endpoints[0],
            [],
            True,
            False,
        )
        server.env = {"QGATE_ENDPOINT": f"http://127.0.0.1:{server.server_port}"}
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.routes("stdio", "child", "handshake")
@pytest.mark.parametrize(
    ("claims", "expected"), [(True, [SUBMIT, REPORT]), (False, [SUBMIT, EXECUTE, REPORT])]
)
def test_an_allowed_call_takes_one_request_more_only_at_an_older_gate(
    shop, processes, gate, relay, claims, expected
):
    relay.claims = claims
    hook = Hook(processes, gate, env=relay.env)
    assert hook.before("Write", {"a": 1})["updatedInput"] == {"a": 1}
    hook.event("PostToolUse", tool_response={})
    assert routes_about(relay, gate.intents(hook.prefix)) == expected

    client = shop.connect(env=relay.env)
    # A proxy lists the open calls once, before its first one.
    client.call("write", {"a": 0})
    relay.routes.clear()
    assert text_of(client.call("write", {"a": 1})) == 'did {"a": 1}'
    assert routes_about(relay, shop.intents()) == expected
    for intent in [*gate.intents(hook.prefix), *shop.intents()]:
        entries = gate.ask(f"/v1/audit/entries?intent={intent['id']}")["entries"]
        assert len({entry["index"] for entry in entries}) == len(expected)


@pytest.mark.routes("stdio", "child", "handshake")
def test_a_repeat_gets_the_order_of_a_submit_whose_answer_was_unusable(shop, relay):
    client, relay.garbles = shop.connect(env=relay.env), True
    assert "Nothing was done" in text_of(client.call("write", {"a": 1}))
    assert (shop.calls(), shop.outcomes()) == ([], [("claimed", None)])
    relay.garbles = False
    assert text_of(client.call("write", {"a": 1})) == 'did {"a": 1}'
    assert shop.outcomes() == [("succeeded", None)]
