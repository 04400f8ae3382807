"""A stand-in for Salesforce with 847 contacts, which can be queried, read and updated."""

import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

TOKEN = "mock-salesforce-token"


class MockSalesforce(ThreadingHTTPServer):
    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        ids = (f"003{number:012}AAA" for number in range(847))
        self.contacts: dict[str, dict[str, Any]] = {
            key: {"Id": key, "Lead_Score__c": 70} for key in ids
        }
        self.updates = 0


class Handler(BaseHTTPRequestHandler):
    server: MockSalesforce

    def respond(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        status, answer = self.route(body)
        content = b"" if answer is None else json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_POST = do_PATCH = respond

    def route(self, body: dict[str, Any]) -> tuple[int, object]:
        contacts = self.server.contacts
        if self.headers["Authorization"] != f"Bearer {TOKEN}":
            return 401, [{"errorCode": "INVALID_SESSION_ID"}]
        # Every path starts with /services/data/VERSION.
        match self.command, self.path.split("?")[0].strip("/").split("/")[3:]:
            case "GET", ["query"]:
                records = list(contacts.values())
                return 200, {"totalSize": len(records), "done": True, "records": records}
            case "PATCH", ["sobjects", "Contact", key] if key in contacts:
                contacts[key].update(body)
                self.server.updates += 1
                return 204, None
            case "POST", ["composite", "sobjects", "Contact"]:
                return 200, [contacts.get(key) for key in body["ids"]]
            case "PATCH", ["composite", "sobjects"]:
                for record in body["records"]:
                    fields = record.keys() - {"attributes", "id"}
                    contacts[record["id"]].update({name: record[name] for name in fields})
                return 200, [{"id": record["id"], "success": True} for record in body["records"]]
        return 404, [{"errorCode": "NOT_FOUND"}]


if __name__ == "__main__":
    MockSalesforce(4020).serve_forever()
