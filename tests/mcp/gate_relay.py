"""A relay in front of the gate, which can garble, refuse and count requests."""

from contextlib import suppress
from http.server import BaseHTTPRequestHandler
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from processes import DEADLINE


class Relay(BaseHTTPRequestHandler):
    """Forwards to the gate, and notes all requests but the feed that a proxy always follows."""

    def do_GET(self):
        server = self.server
        if not self.path.startswith("/v1/changes"):
            server.routes.append(f"{self.command} {self.path}")
        elif "after=" in self.path and not server.has_feed:
            return self.send_error(503)
        if server.refuses and self.path.endswith(server.refuses):
            return self.send_error(503)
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
