"""The variables by which a program reaches the proxy, and the proxy's own access to a service."""

import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs

from processes import Gate, Processes, until
from proxy import proxy_for_service
from vendor import TOKEN, Vendor, send_json, serving

CHARGES = "https://stripe.test/v1/charges"


class Issuer(ThreadingHTTPServer):
    """An authorization server whose refresh tokens work once."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), IssuerHandler)
        self.presented: list[str] = []


class IssuerHandler(BaseHTTPRequestHandler):
    server: Issuer

    def do_POST(self) -> None:
        form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        presented = self.server.presented
        presented += form["refresh_token"]
        if presented[-1] != f"refresh-token-{len(presented)}":
            send_json(self, {"error": "invalid_grant"}, 400)
            return
        # The access token is about to expire, so a restarted proxy needs another.
        answer = {"access_token": TOKEN, "token_type": "Bearer", "expires_in": 1}
        send_json(self, answer | {"refresh_token": f"refresh-token-{len(presented) + 1}"})


def test_wget_reads_and_writes(processes: Processes, gate: Gate, vendor: Vendor) -> None:
    proxy = proxy_for_service(processes, gate, "stripe", {"use": "stripe"}, vendor.server_port)
    proxy.run("wget", "-O-", CHARGES).expect_success()
    refund = ["wget", "--post-data=charge=ch_wget&amount=25000", "https://stripe.test/v1/refunds"]
    first = proxy.script(*refund)
    gate.approve(first.expect_refusal())
    proxy.script(*refund, resume=first.run).expect_success()
    assert vendor.writes("ch_wget") == 1


def test_program_reaches_loopback_names_that_no_service_uses(
    processes: Processes, gate: Gate, vendor: Vendor
) -> None:
    proxy = proxy_for_service(processes, gate, "stripe", {"use": "stripe"}, vendor.server_port)
    # Only the proxy has the token, so the status shows which way a request went.
    for host, status in {"127.0.0.1": "200", "localhost": "401"}.items():
        url = f"http://{host}:{vendor.server_port}/v1/charges"
        assert proxy.run("curl", "-4so", "answer", "-w", "%{http_code}", url).output() == status


def test_program_inherits_no_secret(processes: Processes, gate: Gate, vendor: Vendor) -> None:
    proxy = proxy_for_service(processes, gate, "stripe", {"use": "stripe"}, vendor.server_port)
    config = json.loads(proxy.config.read_text())
    oauth2 = {
        "token_url": "http://127.0.0.1/token",
        "client_id": "proxy",
        "client_secret": {"env": "CLIENT_SECRET"},
        "refresh_token": {"env": "REFRESH_TOKEN"},
        "jwt_bearer": {"key": {"env": "SIGNING_KEY"}, "subject": "a", "audience": "b"},
    }
    config["secrets"]["other"] = {"oauth2": oauth2, "hosts": ["127.0.0.1"]}
    config["clients"]["other"] = {"token": {"env": "OTHER_TOKEN"}, "api_key": {"env": "OTHER_KEY"}}
    proxy.config.write_text(json.dumps(config))
    named = ["VENDOR_TOKEN", "CLIENT_SECRET", "REFRESH_TOKEN", "SIGNING_KEY"]
    named += ["OTHER_TOKEN", "OTHER_KEY"]
    secrets = dict.fromkeys([*named, "QGATE_API_KEY", "QGATE_ADMIN_KEY"], "canary")
    line = "qgate proxy run --client scoring --job look -- env"
    script = proxy.shell(line, OWN_SETTING="kept", **secrets)
    script.expect_success()
    seen = dict(line.split("=", 1) for line in script.lines("") if "=" in line)
    assert {seen[name] for name in [*named, "SCORING_TOKEN"]} == {"kept-by-qgate-proxy"}
    assert {name for name in seen if name.startswith("QGATE_")} == {
        "QGATE_PROXY_TOKEN",
        "QGATE_RUN",
    }
    assert seen["OWN_SETTING"] == "kept" and "canary" not in script.output()


def test_rotated_refresh_token_survives_a_restart(
    processes: Processes, gate: Gate, vendor: Vendor, tmp_path: Path
) -> None:
    (tmp_path / "refresh.token").write_text("refresh-token-1")
    with serving(issuer := Issuer()):
        oauth2 = {
            "token_url": f"http://127.0.0.1:{issuer.server_port}/token",
            "client_id": "proxy",
            "refresh_token": {"file": "refresh.token"},
        }
        secrets = {"stripe": {"oauth2": oauth2, "hosts": ["127.0.0.1"]}}
        proxy = proxy_for_service(
            processes, gate, "stripe", {"use": "stripe"}, vendor.server_port, secrets=secrets
        )

        def has_renewed(count: int) -> bool:
            proxy.run("curl", "--fail-with-body", CHARGES).expect_success()
            return len(issuer.presented) > count

        assert has_renewed(0)
        proxy.kill_and_restart()
        before = len(issuer.presented)
        until(lambda: has_renewed(before), "a renewal")
    assert issuer.presented[:2] == ["refresh-token-1", "refresh-token-2"]
    stored = [file.read_bytes() for file in (tmp_path / "proxy-ca/tokens").iterdir()]
    assert any(stored) and not any(b"refresh-token" in content for content in stored)
