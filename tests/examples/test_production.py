"""The page "Your database, in production", with only the names that it tells readers to replace."""

import email
import email.policy
import os
import pty
import queue
import re
import shutil
import socket
import ssl
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

import psycopg
import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

ROOT = Path(__file__).parents[2]
DEADLINE = 120
NOT_ALL_UNDONE = 17
# A file's name is in the sentence before its block.
BLOCK = re.compile(r"(?:Save this as\s`(\S+)`:\n\n)?```(\w+)\n(.*?)```", re.S)
# What differs between runs: the page shows a sample, and later commands use it.
SAMPLE = re.compile(r"int_[0-9a-f]{16}|gate_sk_\w+…?")
CERTIFICATES = """
new='openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2'
$new -subj /CN=authority -keyout ca.key -out ca.pem -addext keyUsage=keyCertSign
$new -subj /CN=localhost -keyout http.key -out http.pem -CA ca.pem -CAkey ca.key \\
    -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost
"""


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as free:
        return free.getsockname()[1]


@pytest.fixture
def home(tmp_path):
    subprocess.run(["sh", "-ec", CERTIFICATES], cwd=tmp_path, check=True, capture_output=True)
    (tmp_path / "backups").mkdir()
    return tmp_path


@pytest.fixture
def crm(postgres_port, home):
    """The administrator's connection to a database with TLS."""
    server = f"host=127.0.0.1 port={postgres_port} user=admin"
    with psycopg.connect(server, dbname="postgres", autocommit=True) as connection:
        data = Path(connection.execute("SHOW data_directory").fetchone()[0])
        for source, name in [("http.pem", "server.crt"), ("http.key", "server.key")]:
            shutil.chown(shutil.copy(home / source, data / name), data.owner())
        connection.execute("ALTER SYSTEM SET ssl = on")
        connection.execute("SELECT pg_reload_conf()")
        connection.execute("CREATE DATABASE crm")
    with psycopg.connect(server, dbname="crm", autocommit=True) as connection:
        connection.execute("CREATE TABLE contacts (id int PRIMARY KEY, email text, phone text)")
        connection.execute(
            "INSERT INTO contacts SELECT generate_series(1, 13), 'a@b.example', 'old'"
        )
        yield connection


class Mailbox:
    def __init__(self):
        self.port, self.mails = free_port(), queue.Queue()

    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        self.mails.put((envelope.rcpt_tos, mail.get_body(["plain"]).get_content()))
        return "250 OK"


@pytest.fixture
def mailbox(home):
    def authenticate(server, session, envelope, mechanism, login):
        return AuthResult(success=login == (b"gate", b"mail-password"), handled=False)

    context, box = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH), Mailbox()
    context.load_cert_chain(home / "http.pem", home / "http.key")
    security = {"tls_context": context, "authenticator": authenticate, "auth_required": True}
    server = Controller(box, hostname="127.0.0.1", port=box.port, **security)
    server.start()
    yield box
    server.stop()


class Reader:
    """Follows the page in terminals that share a directory and variables, and answers `y`."""

    def __init__(self, home, stack):
        self.home, self.folder, self.stack = home, home, stack
        self.variables, self.samples, self.printed, self.agent = "", {}, "", None

    def start(self, command):
        for sample, real in self.samples.items():
            command = command.replace(sample, real)
        programs = [Path(sys.executable).parent, Path(os.environ["QGATE_BIN"]).parent, os.defpath]
        env = {
            "HOME": str(self.home),
            "PATH": ":".join(map(str, programs)),
            "PYTHONPATH": str(ROOT / "sdk/python/src"),
            "PYTHONDONTWRITEBYTECODE": "1",
            "SSL_CERT_FILE": str(self.home / "ca.pem"),
        }
        keyboard, terminal = pty.openpty()
        self.stack.callback(os.close, keyboard)
        os.write(keyboard, b"y\n")
        with open(terminal) as stdin, open(self.home / f"{keyboard}.log", "w") as log:
            streams = {"stdin": stdin, "stdout": log, "stderr": log}
            script = ["bash", "-ec", self.variables + command]
            process = subprocess.Popen(script, cwd=self.folder, env=env, **streams)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        return process, Path(log.name)

    def run(self, command, shown="…"):
        if command.startswith("cd "):
            self.folder /= command.removeprefix("cd ")
        elif command.startswith((". ", "export ")):
            self.variables += command + "\n"
        elif command.startswith("qgate serve"):
            self.start(command)
        elif command.endswith("agent.py"):
            self.agent = process, log = self.start(command)
            deadline = time.monotonic() + DEADLINE
            while not log.read_text().endswith("\n"):
                assert process.poll() is None and time.monotonic() < deadline, log.read_text()
                time.sleep(0.05)
            self.compare(log.read_text(), shown)
        else:
            process, log = self.start(command)
            code = NOT_ALL_UNDONE if command.startswith("qgate undo") else 0
            assert process.wait(DEADLINE) == code, f"$ {command}\n{log.read_text()}"
            self.compare(log.read_text(), shown)

    def compare(self, printed, shown):
        def words(text):
            return " ".join(SAMPLE.sub("SAMPLE", text).split())

        print(printed)
        pattern = ".*".join(re.escape(part.strip()) for part in words(shown).split("…"))
        assert re.fullmatch(pattern, words(printed)), f"the page shows:\n{shown}"
        for sample, real in zip(SAMPLE.findall(shown), SAMPLE.findall(printed), strict=False):
            self.samples.setdefault(sample, real)
        self.printed = printed


def phones(crm):
    return [phone for (phone,) in crm.execute("SELECT phone FROM contacts ORDER BY id")]


def test_the_page_leads_to_an_approved_write_and_its_undo(home, crm, postgres_port, mailbox):
    page, port = (ROOT / "docs/start/production.md").read_text(), free_port()
    own_names = {
        r"(gate|db|mail)\.example": "localhost",
        r"10\.0\.0\.0/8": "127.0.0.0/8",
        "/mnt/backups": str(home / "backups"),
        r"0\.0\.0\.0": "127.0.0.1",
        ":4000": f":{port}",
        "port: 5432": f"port: {postgres_port}",
        "port: 587": f"port: {mailbox.port}",
    }
    for example, own in own_names.items():
        page = re.sub(example, own, page)

    with ExitStack() as stack:
        reader = Reader(home, stack)
        for name, language, text in BLOCK.findall(page):
            if name:
                (reader.folder / name).write_text(text)
            elif language == "sh":
                for command in text.splitlines():
                    reader.run(command)
            elif language == "console":
                for step in re.split(r"(?m)^\$ ", text)[1:]:
                    if step.startswith("qgate intent approve"):
                        assert phones(crm) == ["old"] * 13
                    reader.run(*step.split("\n", 1))
            elif text.startswith("UPDATE"):
                agent, log = reader.agent
                assert agent.wait(DEADLINE) == 0, log.read_text()
                assert phones(crm) == [f"555-01{n:02}" for n in range(1, 13)] + ["old"]
                crm.execute(text)
            elif language == "sql":
                if "GRANT" in text:
                    assert text.split() == " ".join(re.findall(".*;\n", reader.printed)).split()
                crm.execute(text)

    assert phones(crm) == ["old"] * 6 + ["555-0777"] + ["old"] * 6
    intent = reader.samples["int_2c2846cac3071a90"]
    assert log.read_text().endswith(f"written as {intent}\n")
    for words in ["Test message", f"https://localhost:{port}/#/intent/{intent}"]:
        mails = [mailbox.mails.get(timeout=DEADLINE) for _ in range(2)]
        assert sorted(to for (to,), _ in mails) == ["alice@acme.example", "bob@acme.example"]
        assert all(words.lower() in text.lower() for _, text in mails), mails
