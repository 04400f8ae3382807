"""An OTLP receiver that decodes spans with OpenTelemetry's own messages."""

import gzip
import ssl
import threading
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from opentelemetry.proto.collector.trace.v1 import trace_service_pb2 as messages

WAIT_SECONDS = 180


@dataclass
class Span:
    name: str
    trace: str
    id: str
    parent: str
    start: int
    end: int
    is_error: bool
    attributes: dict
    resource: dict


def plain(attributes):
    return {one.key: getattr(one.value, one.value.WhichOneof("value")) for one in attributes}


class Inbox:
    """What a server has received, for a test to wait on."""

    def __init__(self):
        self.items, self._changed = [], threading.Condition()

    def add(self, item):
        with self._changed:
            self.items.append(item)
            self._changed.notify_all()

    def first(self, matches):
        with self._changed:
            found = self._changed.wait_for(
                lambda: next(filter(matches, self.items), None), WAIT_SECONDS
            )
        assert found, f"nothing matches in {self.items}"
        return found


class Collector:
    def __init__(self):
        self.spans, self.headers, self.raw = Inbox(), {}, b""

    def span(self, name, **fields):
        return self.spans.first(
            lambda span: span.name == name and fields.items() <= vars(span).items()
        )

    def receive(self, request, headers):
        self.headers = {name.lower(): value for name, value in headers}
        self.raw += request.SerializeToString()
        for group in request.resource_spans:
            for span in (span for scope in group.scope_spans for span in scope.spans):
                ids = (span.trace_id.hex(), span.span_id.hex(), span.parent_span_id.hex())
                times = (span.start_time_unix_nano, span.end_time_unix_nano)
                is_error = span.status.code == span.status.STATUS_CODE_ERROR
                details = (plain(span.attributes), plain(group.resource.attributes))
                self.spans.add(Span(span.name, *ids, *times, is_error, *details))

    @contextmanager
    def over_http(self, certificates=None):
        def respond(path, headers, body):
            assert (path, headers["content-type"]) == ("/v1/traces", "application/x-protobuf")
            body = gzip.decompress(body) if headers["content-encoding"] == "gzip" else body
            self.receive(messages.ExportTraceServiceRequest.FromString(body), headers.items())
            return 200, b""

        tls = None
        if certificates:
            tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=certificates.ca)
            tls.load_cert_chain(certificates.server, certificates.server)
            tls.verify_mode = ssl.CERT_REQUIRED
        with serving(respond, tls) as url:
            yield url


@contextmanager
def serving(respond, tls=None):
    """Serves HTTP on loopback. `respond(path, headers, body)` returns a status and a body."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["content-length"] or 0))
            status, answer = respond(self.path, self.headers, body)
            self.send_response(status)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        do_GET = do_POST

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
