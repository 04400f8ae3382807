"""The headers of a write are forwarded, known to be harmless, or refused."""

import json
import re

import pytest
from processes import DEADLINE, Gate, Processes
from proxy import ROOT, Proxy, Script, proxy_for_service
from vendor import Vendor


@pytest.fixture
def stripe(processes: Processes, gate: Gate, vendor: Vendor) -> Proxy:
    return proxy_for_service(processes, gate, "stripe", {"use": "stripe"}, vendor.server_port)


def refund(proxy: Proxy, charge: str, *headers: str) -> Script:
    """Without `--fail`, curl exits with 0 after a refusal."""
    options = [word for header in headers for word in ("-H", header)]
    form = ["-d", f"charge={charge}", "-d", "amount=100"]
    return proxy.script("curl", "-s", *options, *form, "https://stripe.test/v1/refunds", job="pay")


@pytest.mark.parametrize(("key", "sent"), [("forward_headers", "true"), ("drop_headers", None)])
def test_unlisted_header_is_refused_until_the_advised_line_is_added(
    stripe: Proxy, vendor: Vendor, key: str, sent: str | None
) -> None:
    headers = ["X-Dry-Run: true", "Stripe-Account: acct_1", "X-Stripe-Client-Telemetry: {}"]
    refused = refund(stripe, f"ch_{key}", *headers)
    assert (refused.process.wait(DEADLINE), vendor.bodies) == (1, [])

    config = json.loads(stripe.config.read_text())
    config["services"]["stripe"][key] = refused.says(rf"qgate: .*`{key}: \[(.*?)\]`").split(", ")
    stripe.config.write_text(json.dumps(config))
    stripe.kill_and_restart()
    refund(stripe, f"ch_{key}", *headers).expect_success()
    [received] = vendor.headers
    assert (received.get("x-dry-run"), received["stripe-account"]) == (sent, "acct_1")


def test_forwarded_header_without_a_value_arrives(stripe: Proxy, vendor: Vendor) -> None:
    refund(stripe, "ch_flag", "Stripe-Context;").expect_success()
    assert vendor.headers[0]["stripe-context"] == ""


def test_cookie_can_only_be_dropped(stripe: Proxy) -> None:
    output = refund(stripe, "ch_cookie", "Cookie: account=test").output()
    assert "drop_headers" in output and "forward_headers" not in output


def test_read_passes_without_its_unlisted_header(stripe: Proxy, vendor: Vendor) -> None:
    url = "https://stripe.test/v1/charges"
    stripe.run("curl", "--fail", "-H", "X-Unlisted: 1", url).expect_success()
    assert "x-unlisted" not in vendor.headers[0]


def test_manual_lists_the_headers_that_are_dropped() -> None:
    source = (ROOT / "crates/clients/proxy/src/headers.rs").read_text()
    patterns = source.partition("const DROPPED: &str = ")[2].partition(";")[0]
    page = (ROOT / "docs/reference/proxy.md").read_text()
    lists = "".join(re.findall(r"^\| (?:transport|tracing) \|.*", page, re.M))
    assert re.findall(r"`(.*?)`", lists.lower()) == re.findall(r"[\w*-]+", patterns)
