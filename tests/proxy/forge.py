"""Mocks of a forge: git's own HTTP server, and enough of GitHub's GraphQL API for `gh pr merge`."""

import json
import os
import subprocess
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from vendor import TOKEN, send_json

PULL_REQUEST = {
    "id": "PR_1",
    "number": 1,
    "state": "OPEN",
    "title": "Fix the totals",
    "baseRefName": "main",
    "headRefName": "totals",
    "mergeStateStatus": "CLEAN",
}


class GitServer(ThreadingHTTPServer):
    """Serves the repositories in a directory."""

    def __init__(self, root: Path) -> None:
        super().__init__(("127.0.0.1", 0), GitHandler)
        self.root = root
        self.pushes: list[bytes] = []
        self.largest_fetch_bytes = 0


class GitHandler(BaseHTTPRequestHandler):
    server: GitServer

    def respond(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.headers["Authorization"] != f"Basic {TOKEN}":
            self.send_error(401)
            return
        path, _, query = self.path.partition("?")
        if path.endswith("/git-receive-pack") and body != b"0000":
            self.server.pushes.append(body)
        if path.endswith("/git-upload-pack"):
            self.server.largest_fetch_bytes = max(self.server.largest_fetch_bytes, len(body))
        env = {
            "PATH": os.environ["PATH"],
            "GIT_CONFIG_NOSYSTEM": "1",
            "GIT_PROJECT_ROOT": str(self.server.root),
            "GIT_HTTP_EXPORT_ALL": "1",
            "GIT_PROTOCOL": self.headers.get("Git-Protocol", ""),
            "REMOTE_USER": "proxy",
            "REQUEST_METHOD": self.command,
            "PATH_INFO": path,
            "QUERY_STRING": query,
            "CONTENT_TYPE": self.headers.get("Content-Type", ""),
            "CONTENT_LENGTH": str(len(body)),
        }
        output = subprocess.check_output(["git", "http-backend"], input=body, env=env)
        head, _, content = output.partition(b"\r\n\r\n")
        headers = dict(line.split(": ", 1) for line in head.decode().split("\r\n"))
        self.send_response(int(headers.pop("Status", "200")[:3]))
        for name, value in (headers | {"Content-Length": str(len(content))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_POST = respond


class GitHub(ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), GitHubHandler)
        self.mutations: list[str] = []
        self.mutation_answer: dict[str, Any] = {"data": {}}


class GitHubHandler(BaseHTTPRequestHandler):
    server: GitHub

    def do_GET(self) -> None:
        send_json(self, {"installed_version": "3.19.0"})

    def do_POST(self) -> None:
        query = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["query"]
        if query.startswith("mutation"):
            self.server.mutations.append(query)
            send_json(self, self.server.mutation_answer)
        elif "pullRequest(" in query:
            send_json(self, {"data": {"repository": {"pullRequest": PULL_REQUEST}}})
        else:
            send_json(self, {"data": {}})
