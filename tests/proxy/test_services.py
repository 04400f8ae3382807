"""The shipped service files, with the packs that declare their resources."""

import json

from processes import Gate, Processes, send
from proxy import proxy_for_all_services
from vendor import Vendor

DATA = "/services/data/v65.0"
CONTACT = f"{DATA}/sobjects/Contact"
OBJECTS = "/crm/v3/objects/contacts"
TITLE = {"properties": {"jobtitle": "CTO"}}

# The service and the request; the body, where text is a form; and the result with its resource.
CASES: list[tuple[str, object, str]] = [
    ("stripe GET /v1/charges?limit=3", None, "read"),
    ("stripe POST /v1/ephemeral_keys", "customer=cus_1", "refused"),
    ("stripe POST /v1/refunds", "charge=ch_1&amount=20000", "sent stripe.refunds.create"),
    ("stripe POST /v1/refunds", "charge=ch_2&amount=20001", "held stripe.refunds.create"),
    ("stripe POST /v1/charges/ch_1/refunds", "amount=20000", "held stripe.refunds.create"),
    ("stripe POST /v1/charges/ch_3/refunds", "amount=100", "sent stripe.refunds.create"),
    ("stripe POST /v1/payouts", "amount=100&currency=usd", "sent stripe.payouts.create"),
    ("stripe POST /v1/transfers", "amount=100", "blocked stripe.transfers.create"),
    ("stripe DELETE /v1/customers/cus_1", None, "held http.stripe.delete"),
    (f"salesforce GET {DATA}/query/?q=SELECT+Id+FROM+Contact", None, "read"),
    (f"salesforce GET {DATA}/tooling/executeAnonymous/?anonymousBody=a", None, "refused"),
    ("salesforce GET /services/apexrest/cleanup", None, "held http.salesforce.get"),
    ("salesforce POST /services/oauth2/token", "grant_type=password", "refused"),
    (f"salesforce POST {CONTACT}/", {"LastName": "Lee"}, "sent crm.contacts.create"),
    (f"salesforce PATCH {CONTACT}/003A", {"Title": "CTO"}, "sent crm.contacts"),
    (f"salesforce PATCH {DATA}/sobjects/Case/500A", {"Status": "New"}, "sent crm.cases"),
    (f"salesforce PATCH {DATA}/sobjects/Opportunity/006A", {"Amount": 1}, "held crm.deals"),
    (f"salesforce DELETE {CONTACT}/003A", None, "held crm.contacts.delete"),
    (f"salesforce POST {DATA}/sobjects/User", {"LastName": "Lee"}, "held http.salesforce.post"),
    (f"hubspot POST {OBJECTS}/search", {"query": "Lee"}, "read"),
    ("hubspot POST /oauth/v1/token", "grant_type=refresh_token", "refused"),
    (f"hubspot POST {OBJECTS}", TITLE, "sent crm.contacts.create"),
    (f"hubspot PATCH {OBJECTS}/a%40b.example?idProperty=email", TITLE, "sent crm.contacts.update"),
    ("hubspot PATCH /crm/objects/2026-09/contacts/1", TITLE, "sent crm.contacts.update"),
    (f"hubspot POST {OBJECTS}/batch/create", {"inputs": [TITLE]}, "sent crm.contacts.batch.create"),
    (f"hubspot DELETE {OBJECTS}/1", None, "held crm.contacts.archive"),
    ("github POST /api/graphql", {"query": "{ viewer { login } }"}, "read"),
    ("github POST /graphql", {"query": "mutation { addStar { id } }"}, "held github.graphql"),
    ("github POST /orgs/acme/actions/runners/registration-token", None, "refused"),
    ("github DELETE /repos/acme/shop/git/refs/heads/main", None, "held github.refs.delete"),
    ("slack POST /api/conversations.history", "channel=C1", "read"),
    ("slack POST /api/oauth.v2.access", "code=1", "refused"),
    ("slack POST /api/chat.delete", "channel=C1&ts=1", "held slack.chat.delete"),
    ("slack GET /api/chat.delete?channel=C1&ts=1", None, "held http.slack.get"),
]


def test_requests_reach_their_resources(processes: Processes, gate: Gate, vendor: Vendor) -> None:
    env = proxy_for_all_services(processes, gate, vendor).client_env

    def result(request: str, body: object) -> str:
        service, method, path = request.split()
        headers = {"Authorization": f"Bearer {env['QGATE_PROXY_TOKEN']}"}
        if isinstance(body, str):
            body = body.encode()
            headers["Content-Type"] = "application/x-www-form-urlencoded"
        port, received = env[f"{service.upper()}_PORT"], len(vendor.bodies)
        answer = send(f"http://127.0.0.1:{port}{path}", body, headers, method)
        print(request, json.load(answer))
        code, intent = answer.headers["Qgate-Code"], answer.headers["Qgate-Intent"]
        assert len(vendor.bodies) - received == (0 if code else 1), request
        return f"{code or 'sent'} {gate.intent(intent)['resource']}" if intent else code or "read"

    assert [(request, body, result(request, body)) for request, body, _ in CASES] == CASES
