"""What the tests of all adapters share: a target that counts writes, and gates that are broken."""

import asyncio
import functools
import importlib
import inspect
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import uuid
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import FunctionType

import quorum_gate
from quorum_gate import Gate
from quorum_gate.adapters import Target

DEADLINE_SECONDS = 180
EXAMPLES = Path(__file__).parents[4] / "examples" / "agents"


@dataclass
class Paused:
    """A suspended run. `state` is all that another process needs to resume it."""

    intent_ids: list[str]
    state: str


class Driver:
    """An agent of one framework with one tool, and a scripted model that calls it as `call_0`.

    `call` and `resume` return what the model was told, or `Paused`. `resume` gives the framework's
    own approval, whatever the gate says.
    """

    suspends = False
    is_async = False
    passes_context_variables = True
    raises_tool_errors = False
    """Whether the framework lets an exception of a tool end the run."""
    has_checkpoints = False
    """Whether the framework itself knows that a resumed run has ended."""
    has_run_values = False
    """Whether its runs have values of their own, and so need a scope."""
    conversation = None
    """If set, calls continue the conversation of this name."""

    def __init__(self, gate, function, target, folder, **options):
        self.gate = gate
        self.function = function
        self.name = function.__name__
        self.target = target
        self.folder = Path(folder)
        self.options = options


def contacts(count):
    return {"records": [{"id": f"c{number}"} for number in range(count)]}


def is_replay(told):
    return told.startswith("written") and "was not run again" in told


def as_async(function):
    @functools.wraps(function)
    async def wrapper(*args, **kwargs):
        return function(*args, **kwargs)

    return wrapper


async def cancel_when_held(crm, run):
    """Cancels a run as soon as its call is held."""
    earlier = len(list(crm.dev.reviewer.intents(phase="held")))
    task = asyncio.ensure_future(run)
    await asyncio.to_thread(crm.dev.held, earlier + 1)
    task.cancel()
    await asyncio.wait([task])
    (intent,) = crm.intents()
    ended = await asyncio.to_thread(crm.dev.agent.wait, intent.id, timeout=5)
    if ended.phase == "held":
        # A thread that waits for it would keep the test from ending.
        crm.dev.reviewer.reject(intent.id)
    return ended.phase


class Crm:
    """A resource of its own for one test. Writes go to a file, so that processes share them."""

    def __init__(self, dev, folder, resource=None):
        self.dev = dev
        self.folder = Path(folder)
        self.resource = resource or f"crm.{uuid.uuid4().hex}"
        self.after_write = lambda: None

    def write(self, **arguments):
        with (self.folder / "writes").open("a") as file:
            file.write(json.dumps(arguments) + "\n")
        self.after_write()
        return "written"

    @property
    def writes(self):
        file = self.folder / "writes"
        return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []

    def function(self, is_async=False):
        def update_contacts(records: list[dict], notify: bool = True) -> str:
            """Updates contacts."""
            return self.write(records=records) if notify else self.write(records=records, quiet=1)

        return as_async(update_contacts) if is_async else update_contacts

    def agent(self, driver, gate=None, target=None, **options):
        function = self.function(driver.is_async)
        return driver(
            gate or self.dev.agent, function, target or self.resource, self.folder, **options
        )

    def intents(self):
        found = self.dev.reviewer.intents()
        return [intent for intent in found if intent.raw["resource"] == self.resource]

    def phases(self):
        return [intent.phase for intent in self.intents()]

    def guarded_if(self, is_guarded):
        function = self.function()
        return self.dev.agent.guard(self.resource)(function) if is_guarded else function

    def fail_after_write(self, error):
        def fail():
            raise error

        self.after_write = fail


def environment(dev):
    paths = [str(Path(quorum_gate.__file__).parents[1]), str(Path(__file__).parent), *sys.path]
    return os.environ | dev.env | {"PYTHONPATH": os.pathsep.join(paths), "PYTHONUNBUFFERED": "1"}


def in_process(dev, function, *arguments):
    """Runs a function of a test module in a new Python, and returns how that ended."""
    code = f"import {function.__module__} as m; m.{function.__name__}(*{arguments!r})"
    command = [sys.executable, "-c", code]
    return subprocess.run(command, env=environment(dev), timeout=DEADLINE_SECONDS).returncode


def import_adapter(name, framework):
    """Fails if that replaces anything in a class of the framework."""
    importlib.import_module(framework)
    modules = [m for n, m in list(sys.modules.items()) if n.startswith(framework.split(".")[0])]
    classes = [one for module in modules for one in vars(module).values() if inspect.isclass(one)]
    before = [(c, n, f) for c in classes for n, f in vars(c).items() if type(f) is FunctionType]
    importlib.import_module(f"quorum_gate.adapters.{name}")
    assert [(kind, n) for kind, n, function in before if vars(kind)[n] is not function] == []


def die():
    os.kill(os.getpid(), signal.SIGKILL)


def short_lease(resource):
    return Target(resource, lease=5)


def die_after_write(module, name, folder, resource, state):
    driver = getattr(importlib.import_module(module), name)
    crm = Crm(None, folder, resource)
    crm.after_write = die
    agent = crm.agent(driver, Gate(require_scope=False), short_lease(resource))
    agent.resume(Paused([], state)) if state else agent.call(contacts(1))


def run_example(dev, name, folder):
    """Approves what the example holds, and returns the lines that it printed."""
    command = [sys.executable, str(EXAMPLES / name / "agent.py")]
    pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(command, env=environment(dev), cwd=folder, **pipes) as example:
        try:
            (held,) = dev.held(timeout=DEADLINE_SECONDS)
            assert held.raw["record_count"] == 847
            dev.reviewer.approve(held.id)
            printed = example.communicate(timeout=DEADLINE_SECONDS)[0]
        finally:
            example.kill()
    assert example.returncode == 0
    return printed.splitlines()


NONSENSE = {
    "html": b"<html>approved</html>",
    "empty": b"{}",
    # Passes as the answer to a submit, but is no order.
    "no-order": json.dumps(
        dict.fromkeys(["id", "intentId", "intent_id"], "int_1")
        | {"status": "approved", "phase": "allowed", "revision": 1, "reasons": []}
    ).encode(),
}


@contextmanager
def broken_gate(fault):
    """A client of a gate that is `unreachable`, `slow`, or answers one of `NONSENSE`."""

    def client(port):
        return Gate(f"http://127.0.0.1:{port}", "gate_sk_test", timeout=0.3, require_scope=False)

    if fault in NONSENSE:
        with http_server(NONSENSE[fault]) as (port, _):
            yield client(port)
        return
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        if fault == "slow":
            listener.listen()
        yield client(listener.getsockname()[1])


@contextmanager
def http_server(answer):
    """Answers every request with 200. Yields its port, and the bodies that it receives."""
    bodies = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            bodies.append(self.rfile.read(int(self.headers.get("Content-Length", 0))))
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        do_GET = do_POST

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield server.server_port, bodies
        finally:
            server.shutdown()


def shop_tools():
    """The tools of tests/agents/calls.json. With `float`, frameworks would turn 5 into 5.0."""

    def update_contacts(records: list[dict]) -> str:
        """Updates contacts."""
        return "done"

    def send_mail(to: str, body: str) -> str:
        """Sends a mail."""
        return "done"

    def call_lead(lead_id: str, attempt: int) -> str:
        """Calls a lead."""
        return "done"

    def refund(order: str, amount: int | float) -> str:
        """Refunds an order."""
        return "done"

    def configure(settings: dict) -> str:
        """Changes settings."""
        return "done"

    def close_account(account: str, notify: bool) -> str:
        """Closes an account."""
        return "done"

    tools = [update_contacts, send_mail, call_lead, refund, configure, close_account]
    return {tool.__name__: tool for tool in tools}
