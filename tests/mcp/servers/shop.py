"""An MCP server that runs any tool, checks nothing, and writes down every message that it gets.

shop.py JOURNAL [http [CERTIFICATE KEY]]. What a tool does is in its name, after `held_` or `read_`.
With SHOP_ISSUER in the environment, it needs access tokens of that issuer.
With SHOP_OUTPUT_SCHEMA, its results have `structuredContent`, and its held tools have that schema.
"""

import json
import os
import queue
import sys
import threading
from pathlib import Path

JOURNAL = Path(sys.argv[1])
ANY = {"type": "object"}
REGION = {"type": "object", "properties": {"region": {"type": "string", "x-mcp-header": "Region"}}}
QUESTION = {"method": "elicitation/create", "params": {"message": "Sure?", "requestedSchema": ANY}}
PAGES = {
    None: {"tools": [{"name": "write", "inputSchema": ANY, "x-new": 1.5}], "nextCursor": "2"},
    "2": {
        "tools": [
            {"name": "gate_result", "inputSchema": ANY},
            {"name": "held_route", "inputSchema": REGION},
            {"name": "read_route", "inputSchema": REGION},
        ]
    },
}
OUTPUT_SCHEMA = os.environ.get("SHOP_OUTPUT_SCHEMA")
if OUTPUT_SCHEMA:
    PAGES["2"]["tools"] += [
        {"name": name, "inputSchema": ANY, "outputSchema": json.loads(OUTPUT_SCHEMA)}
        for name in ("held_write", "held_fail", "held_job")
    ]
released = threading.Event()
responses = queue.Queue()
sessions = set()


def text(value):
    structured = {"structuredContent": {"said": value}} if OUTPUT_SCHEMA else {}
    return {"content": [{"type": "text", "text": value}], **structured}


def call(params, notify):
    tool = params["name"].removeprefix("held_").removeprefix("read_")
    arguments = params.get("arguments", {})
    if (token := params.get("_meta", {}).get("progressToken")) is not None:
        notify("notifications/progress", {"progressToken": token, "progress": 1})
    match tool:
        case "crash":
            os._exit(1)
        case "wait":
            released.wait()
        case "release":
            released.set()
        case "forget":
            sessions.clear()
        case "fail" | "wait_fail":
            if tool == "wait_fail":
                released.wait()
            return text("disk full") | {"isError": True}
        case "repeat":
            return text(chr(arguments["code"]) * arguments["times"])
        case "environment":
            return text(json.dumps(dict(os.environ)))
        case "confirm" if "inputResponses" not in params:
            asked = {"inputRequests": {"sure": QUESTION}, "requestState": "asked"}
            return {"resultType": "input_required", **asked}
        case "where" if "io.modelcontextprotocol/protocolVersion" not in params.get("_meta", {}):
            notify("roots/list", {}, id="where")
            return text(json.dumps(responses.get().get("result")))
        case "where" | "where_confirm" if "inputResponses" not in params:
            asked = {"where": {"method": "roots/list"}}
            asked |= {"sure": QUESTION} if tool == "where_confirm" else {}
            return {"resultType": "input_required", "inputRequests": asked, "requestState": "asked"}
        case "where" | "where_confirm":
            return text(json.dumps(params["inputResponses"]["where"]))
        case "job":
            task = {"taskId": "job-1", "status": "working", "pollIntervalMs": 100}
            return {"task": task} if "task" in params else {"resultType": "task", **task}
    return text(f"did {json.dumps(arguments)}")


def record(line, message, headers):
    with JOURNAL.open("a") as journal:
        journal.write(json.dumps({"line": line, "message": message, "headers": headers}) + "\n")


def handle(line, headers, write):
    message = json.loads(line)
    record(line, message, headers)
    if "method" not in message:
        responses.put(message)
    if "id" not in message or "method" not in message:
        return
    params = message.get("params", {})

    def notify(method, params, **members):
        write({"jsonrpc": "2.0", "method": method, "params": params, **members})

    match message["method"]:
        case "initialize":
            result = {"protocolVersion": "2025-11-25", "capabilities": {"tools": {}}}
        case "tools/list":
            result = PAGES[params.get("cursor")]
        case "tools/call":
            result = call(params, notify)
        case "tasks/get" if released.is_set():
            result = {"taskId": "job-1", "status": "completed", "result": text("job done")}
        case "tasks/get":
            result = {"taskId": "job-1", "status": "working", "pollIntervalMs": 100}
        case "tasks/list":
            result = {"tasks": [{"taskId": "job-1"}]}
        case "tasks/result":
            result = text("job done")
        case _:
            result = {}
    write({"jsonrpc": "2.0", "id": message["id"], "result": result})


def serve_stdio():
    def write(message):
        with lock:
            print(json.dumps(message), flush=True)

    lock = threading.Lock()
    # As in many servers, a carriage return ends a line too.
    sys.stdin.reconfigure(newline=None)
    for line in sys.stdin:
        threading.Thread(target=handle, args=(line.rstrip("\n"), {}, write), daemon=True).start()


def serve_http(certificate=None, key=None):
    import ssl
    from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            line = self.rfile.read(int(self.headers["Content-Length"])).decode()
            headers = {name.lower(): value for name, value in self.headers.items()}
            message = json.loads(line)
            if guard:
                headers["account"] = guard.account(self, message)
                if not headers["account"]:
                    return
            if headers.get("mcp-session-id") not in {None, *sessions}:
                return self.send_error(404)
            self.send_response(200 if "id" in message else 202)
            self.send_header("Content-Type", "text/event-stream")
            if message.get("method") == "initialize":
                sessions.add(session := os.urandom(8).hex())
                self.send_header("Mcp-Session-Id", session)
            self.end_headers()
            if message.get("params", {}).get("name") == "read_numbered":
                self.wfile.write(b"id: 7.1\n")
            handle(line, headers, lambda m: self.wfile.write(f"data: {json.dumps(m)}\n\n".encode()))

        def do_GET(self):
            if guard and self.path == METADATA:
                return guard.describe(self)
            if event := self.headers["Last-Event-ID"]:
                record("", {"method": "GET"}, {"last-event-id": event})
            self.send_error(405)

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    if certificate:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        server.socket = context.wrap_socket(server.socket, server_side=True)
    scheme = "https" if certificate else "http"
    origin, guard = f"{scheme}://127.0.0.1:{server.server_port}", None
    if issuer := os.environ.get("SHOP_ISSUER"):
        from protected import METADATA, Guard

        guard = Guard(issuer, origin, os.environ.get("SHOP_RESOURCE"))
    print(f"listening on {origin}/mcp", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    serve_http(*sys.argv[3:]) if len(sys.argv) > 2 else serve_stdio()
