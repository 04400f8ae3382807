"""A model that makes the calls that a test gives it, through the API of each agent's vendor."""

import itertools
import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from queue import Queue
from threading import Thread
from typing import Any

Json = dict[str, Any]
NUMBERS = itertools.count()


@dataclass
class Call:
    tool: str
    # A text is the input of a free-form tool.
    arguments: Json | str


class Model(ThreadingHTTPServer):
    """Puts each request into `requests`, and answers with the next of `calls`; `None` ends."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.requests: Queue[Json] = Queue()
        self.calls: Queue[Call | None] = Queue()


@contextmanager
def serving() -> Iterator[Model]:
    with Model() as model:
        Thread(target=model.serve_forever, args=(0.02,), daemon=True).start()
        yield model
        model.shutdown()


class Handler(BaseHTTPRequestHandler):
    server: Model

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        call = None
        # A request without tools asks for something else, such as the title of the session.
        if request.get("tools"):
            self.server.requests.put(request)
            call = self.server.calls.get()
        api = responses if "input" in request else gemini if "contents" in request else chat
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.end_headers()
        for event in api(call):
            self.wfile.write(f"data: {json.dumps(event)}\n\n".encode())

    def log_message(self, format: str, *args: Any) -> None:
        pass


def responses(call: Call | None) -> list[Json]:
    name = f"call_{next(NUMBERS)}"
    item: Json
    if call is None:
        text = {"type": "output_text", "text": "done"}
        item = {"type": "message", "role": "assistant", "content": [text]}
    elif isinstance(call.arguments, str):
        item = {"type": "custom_tool_call", "call_id": name, "name": call.tool}
        item["input"] = call.arguments
    else:
        item = {"type": "function_call", "call_id": name, "name": call.tool}
        item["arguments"] = json.dumps(call.arguments)
    return [
        {"type": "response.created", "response": {"id": name}},
        {"type": "response.output_item.done", "item": item},
        {"type": "response.completed", "response": {"id": name}},
    ]


def gemini(call: Call | None) -> list[Json]:
    part: Json = {"text": "done"}
    if call:
        part = {"functionCall": {"name": call.tool, "args": call.arguments}}
    content = {"role": "model", "parts": [part]}
    return [{"candidates": [{"content": content, "finishReason": "STOP"}]}]


def chat(call: Call | None) -> list[Json]:
    delta: Json = {"content": "done"}
    if call:
        function = {"name": call.tool, "arguments": json.dumps(call.arguments)}
        delta = {"tool_calls": [{"index": 0, "id": f"call_{next(NUMBERS)}", "function": function}]}
    end = "tool_calls" if call else "stop"
    return [{"choices": [{"index": 0, "delta": delta, "finish_reason": end}]}]
