"""One local server that stands in for targets, webhook receivers and the identity provider."""

import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any


class Remote(ThreadingHTTPServer):
    """Answers each path with its document. PATCH changes the document first."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.documents: dict[str, dict[str, Any]] = {"/hook": {}}


class _Handler(BaseHTTPRequestHandler):
    server: Remote

    def answer(self) -> None:
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        document = self.server.documents.get(self.path)
        if document and self.command == "PATCH":
            document.update(json.loads(sent))
        body = json.dumps(document).encode()
        self.send_response_only(404 if document is None else 200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_PATCH = answer
