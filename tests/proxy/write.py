"""write.py CLIENT MARKER makes one write with a vendor's SDK, which keeps its own retries.

The hosts under .test exist only as aliases in the proxy.
"""

import os
import sys


def stripe_python(marker: str) -> None:
    import stripe

    stripe.api_key = "unused"
    stripe.api_base = "https://stripe.test"
    stripe.ca_bundle_path = os.environ["SSL_CERT_FILE"]
    stripe.enable_telemetry = False
    key = os.environ.get("IDEMPOTENCY_KEY")
    stripe.Refund.create(charge=marker, amount=25000, idempotency_key=key)


def simple_salesforce(marker: str) -> None:
    from simple_salesforce.api import SFType

    contacts = SFType("Contact", session_id="unused", sf_instance="salesforce.test")
    contacts.update("003000000000001AAA", {"Title": marker, "Phone": None})


def hubspot(marker: str) -> None:
    from hubspot import HubSpot

    # This SDK ignores HTTPS_PROXY.
    host = f"https://127.0.0.1:{os.environ['HUBSPOT_PORT']}"
    api = HubSpot(access_token=os.environ["QGATE_PROXY_TOKEN"], host=host).crm.contacts.basic_api
    assert api.api_client.configuration.host == host
    api.update("1", {"properties": {"jobtitle": marker, "phone": ""}})


def pygithub(marker: str) -> None:
    from github import Auth, Github

    github = Github(base_url="https://github.test", auth=Auth.Token("unused"), lazy=True)
    github.get_repo("acme/shop").create_issue(marker)


def slack_sdk(marker: str) -> None:
    from slack_sdk import WebClient

    slack = WebClient("unused", base_url="https://slack.test/api/")
    slack.conversations_list()
    slack.chat_postMessage(channel="C1", text=marker)


if __name__ == "__main__":
    globals()[sys.argv[1]](sys.argv[2])
