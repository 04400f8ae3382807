"""Calls with equal payloads: which of them are the same call."""

import functools
import hashlib

import pydantic
import pytest
from support import DEADLINE, python

import quorum_gate as qg


class Crm:
    def __init__(self, region):
        self.region = region
        self.attempts = 0

    def update(self, ids):
        return self.region

    def fail(self, ids):
        self.attempts += 1
        raise TimeoutError


class Login(pydantic.BaseModel):
    password: pydantic.SecretStr


class Account(pydantic.BaseModel):
    region: str = pydantic.Field(exclude=True)


def archive(ids):
    return "archived"


def delete(ids):
    return "deleted"


def send(to, ids):
    return "sent"


def enclosing(place):
    def update(ids):
        return str(place)

    return update


def held(function, *args):
    with pytest.raises(qg.Held) as caught:
        function(*args)
    return caught.value.intent_id


HIDDEN = {"exclude": ["to"]}
# Each makes the call for "eu" or "us".
KINDS = {
    "secret": lambda g, r: g()(send)([Login(password=r)], [1]),
    "excluded field": lambda g, r: g()(send)(Account(region=r), [1]),
    "key": lambda g, r: g(key=r)(archive)([1]),
    "scope": lambda g, r: g(scope="{self.region}")(Crm.update)(Crm(r), [1]),
    "function": lambda g, r: g()(archive if r == "eu" else delete)([1]),
}


@pytest.mark.parametrize("kind", KINDS)
def test_an_approval_serves_its_own_repeat_and_no_other_call(gate, kind):
    call = functools.partial(
        KINDS[kind], functools.partial(gate.agent.guard, "hold.r", hold="raise")
    )
    first = held(call, "eu")
    assert held(call, "eu") == first
    gate.reviewer.approve(first)
    assert held(call, "us") != first
    call("eu")
    assert gate.agent.intent(first).phase == "succeeded"


@pytest.mark.parametrize("kind", KINDS)
def test_a_call_that_the_released_sdk_began_is_continued(fake, released, kind):
    def call(client):
        return KINDS[kind](functools.partial(client.guard, "hold.r", hold="raise"), "eu")

    with pytest.raises(released.Held) as first:
        call(released.Gate())
    fake.reviewer.approve(first.value.intent_id)
    call(fake.agent)
    assert [intent.phase for intent in fake.agent.intents()] == ["succeeded"]


def test_reviewers_see_the_function_but_no_excluded_value(real):
    def seen(client):
        write = client.guard("hold.r", hold="raise", scope="{to}", **HIDDEN)(send)
        return real.reviewer.intent(held(write, "hunter2", [1])).raw

    ours, theirs = seen(real.agent), seen(real.admin)
    assert ours["action"] == "test_origin.send"
    assert "hunter2" not in str(ours)
    assert hashlib.sha256(b"hunter2").hexdigest()[:16] not in str(ours)
    assert set(ours["metadata"]["quorum_gate"].values()).isdisjoint(
        theirs["metadata"]["quorum_gate"].values()
    )


def test_a_key_belongs_to_its_function_and_scope(gate):
    guard = gate.agent.guard("allow.r", key="{ids}")
    assert [guard(archive)(7), guard(delete)(7)] == ["archived", "deleted"]
    update = gate.agent.guard("allow.r", key="{ids}", scope="{self.region}")(Crm.update)
    assert [update(Crm(region), 7) for region in ("eu", "us", "eu")] == ["eu", "us", "eu"]
    assert len(list(gate.agent.intents())) == 4


def test_a_keyed_call_that_the_released_sdk_began_is_continued(fake, released):
    def call(client):
        write = client.guard("hold.r", key="k", hold="raise")(enclosing(Crm("eu")))
        return write(Login(password="hunter2"))

    with pytest.raises(released.Held) as first:
        call(released.Gate())
    fake.reviewer.approve(first.value.intent_id)
    assert call(fake.agent) == call(fake.agent)


def test_calls_that_differ_in_a_secret_share_a_doubt_but_no_key(gate):
    def call(password, perform=len, **options):
        arguments = {"login": Login(password=password)}
        return gate.agent.run(qg.Call("allow.r", arguments, **options), perform)

    assert call("a", key="k") == call("a", pytest.fail, key="k")
    with pytest.raises(qg.KeyReused):
        call("b", key="k")
    for password, perform in [("a", int), ("b", pytest.fail)]:
        with pytest.raises(qg.InDoubt):
            call(password, perform)


def test_a_retry_with_new_objects_is_no_second_write(gate):
    crms = [Crm("eu") for _ in range(3)]
    for crm in [crms[0], *crms]:
        with pytest.raises(qg.InDoubt) as doubt:
            gate.client().guard("allow.r")(Crm.fail)(crm, [1])
    assert [crm.attempts for crm in crms] == [1, 0, 0]
    for _ in range(2):
        gate.reviewer.resolve(doubt.value.intent_id, "failed", reason="not there", effect="none")
        with pytest.raises(qg.InDoubt) as doubt:
            gate.agent.guard("allow.r")(Crm.fail)(crms[1], [1])
    assert crms[1].attempts == 2


def test_a_function_has_one_name_whether_it_is_run_or_imported(fake, tmp_path):
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/__init__.py").touch()
    (tmp_path / "shop/job.py").write_text(
        "import quorum_gate\n"
        "@quorum_gate.Gate().guard('allow.r', key='k', scope='')\n"
        "def write(): print('written', end='')\n"
        "write()\n"
    )
    printed = []
    for arguments in (["shop/job.py"], ["-m", "shop.job"], ["-c", "import shop.job"]):
        with python(fake, *arguments, cwd=tmp_path) as process:
            printed.append(process.communicate(timeout=DEADLINE))
    assert printed == [("written", ""), ("", ""), ("", "")]
    assert [intent.raw["action"] for intent in fake.agent.intents()] == ["shop.job.write"]


def test_a_lambda_needs_a_name(fake):
    with pytest.raises(qg.Misconfigured, match="action="):
        fake.agent.guard("allow.r")(lambda: 1)
    assert fake.agent.guard("allow.r", action="count")(lambda: 1)() == 1
