"""The SDK under gevent, in worker processes, and behind an HTTP proxy."""

import base64
import pickle
import select
import socket
import socketserver
import ssl
import threading
from contextlib import suppress

import pytest
import trustme
from support import DEADLINE, Server, python

import quorum_gate as qg

CALL = qg.Call("allow.notes", {})

GEVENT = """
import gevent.monkey
gevent.monkey.patch_all()
import asyncio, os, quorum_gate as qg

gate = qg.Gate(os.environ["QGATE_ENDPOINT"].replace("127.0.0.1", "localhost"))

def write(number):
    assert asyncio._get_running_loop() is None
    return number

held = gevent.spawn(gate.guard("hold.notes")(write), -1)
given_up = gevent.spawn(gate.guard("hold.other")(write), -2)
calls = [gevent.spawn(gate.guard("allow.notes")(write), number) for number in range(20)]
print(sum(call.get() for call in calls), flush=True)
print(held.get(), asyncio.run(gate.arun(qg.Call("allow.notes", {}), len)), write(3))
given_up.kill()
"""


def test_greenlets_see_no_event_loop_and_do_not_wait_for_each_other(fake):
    with python(fake, "-c", GEVENT) as process:
        assert process.stdout.readline() == "190\n"
        (held,) = (intent for intent in fake.held(2) if intent.raw["resource"] == "hold.notes")
        fake.reviewer.approve(held.id)
        printed, errors = process.communicate(timeout=DEADLINE)
    assert (printed, process.returncode) == ("-1 0 3\n", 0), errors
    assert "Traceback" not in errors


WORKERS = """
import joblib, quorum_gate as qg

gate = qg.Gate(not_done=KeyError, require_scope=False)

@gate.guard("allow.notes")
def write(number):
    return {0: "a", 1: "b"}[number]

class Crm:
    @gate.guard("allow.notes")
    def write(self, number):
        return number

write(0)
calls = [joblib.delayed(write)(1), joblib.delayed(Crm().write)(2)]
print(joblib.Parallel(2)(calls))
try:
    joblib.Parallel(2)([joblib.delayed(write)(3)])
except KeyError:
    print("not done")
"""


def test_the_guarded_functions_of_a_script_run_in_worker_processes(fake):
    with python(fake, "-c", WORKERS) as process:
        printed, errors = process.communicate(timeout=DEADLINE)
    assert printed == "['b', 2]\nnot done\n", errors
    assert len(list(fake.agent.intents())) == 4


def test_a_pickled_gate_has_no_key_and_stays_the_same_agent(fake, monkeypatch):
    pickled = pickle.dumps(fake.agent)
    assert fake.keys["agent"].encode() not in pickled
    monkeypatch.delenv("QGATE_ENDPOINT")
    assert pickle.loads(pickled).run(CALL, lambda _: 1) == 1
    monkeypatch.setenv("QGATE_API_KEY", fake.keys["admin"])
    with pytest.raises(qg.Misconfigured, match="another agent"):
        pickle.loads(pickled).run(CALL, pytest.fail)


class Relay(socketserver.BaseRequestHandler):
    """An HTTP proxy that passes everything on to the one port of its test."""

    def handle(self):
        with suppress(OSError), socket.create_connection(self.server.target) as upstream:
            head = self.request.recv(65536)
            self.server.heads.append(head.decode())
            if head.startswith(b"CONNECT"):
                self.request.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            else:
                upstream.sendall(head)
            peers = {self.request: upstream, upstream: self.request}
            while data := (ready := select.select(list(peers), [], [])[0][0]).recv(65536):
                peers[ready].sendall(data)


@pytest.fixture
def proxy(monkeypatch):
    for name in ("http_proxy", "https_proxy", "all_proxy", "no_proxy"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as server:
        server.daemon_threads, server.heads = True, []
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        for name in ("HTTP_PROXY", "HTTPS_PROXY"):
            monkeypatch.setenv(name, f"http://ann:p%40ss@127.0.0.1:{server.server_address[1]}")
        yield server
        server.shutdown()


@pytest.mark.parametrize("has_tls", [False, True])
def test_a_proxy_is_used_on_request(fake, proxy, monkeypatch, has_tls):
    authority, tls = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1").configure_cert(tls)
    trusting = ssl.create_default_context(cadata=authority.cert_pem.bytes().decode())

    def run(**options):
        with qg.Gate(node.url, fake.keys["agent"], ssl_context=trusting, **options) as gate:
            assert gate.run(CALL, lambda _: 1) == 1

    with Server(lambda seen: seen.forward(fake), tls if has_tls else None) as node:
        proxy.target = node.server_address
        run()
        with monkeypatch.context() as patch:
            patch.setenv("NO_PROXY", "127.0.0.1")
            run(trust_env=True)
        assert proxy.heads == []
        run(trust_env=True)
    (head,) = proxy.heads
    start = f"CONNECT 127.0.0.1:{node.server_port} " if has_tls else f"POST {node.url}/v1/intents "
    assert head.startswith(start)
    assert base64.b64encode(b"ann:p@ss").decode() in head
    if has_tls:
        assert fake.keys["agent"] not in head
        assert not any("Proxy-Authorization" in seen.headers for seen in node.requests)


def test_a_connection_error_names_the_proxy_variable_that_was_ignored(proxy):
    with socket.socket() as unused, pytest.raises(qg.Unavailable) as caught:
        unused.bind(("127.0.0.1", 0))
        qg.Gate(f"http://127.0.0.1:{unused.getsockname()[1]}", "key", timeout=0.1).check(CALL)
    assert "HTTP_PROXY is set but was ignored" in str(caught.value)
    assert "p%40ss" not in str(caught.value)
