"""Calls with equal payloads: which of them are the same call."""

import dataclasses
import functools
import hashlib
import sqlite3
from contextlib import closing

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


@dataclasses.dataclass(frozen=True)
class Region:
    name: str

    def update(self, ids):
        return self.name


class Login(pydantic.BaseModel):
    password: pydantic.SecretStr


class Account(pydantic.BaseModel):
    region: str = pydantic.Field(exclude=True)


class RunContext:
    __module__ = "pydantic_ai._run_context"

    def __init__(self, conversation_id):
        self.conversation_id = conversation_id


def archive(ids):
    return "archived"


def delete(ids):
    return "deleted"


def send(to, ids):
    return "sent"


def connect(ids, crm):
    return crm.region


def in_region(region, function):
    @functools.wraps(function)
    def wrapper(ids):
        return region, function(ids)

    return wrapper


def enclosing(place):
    def update(ids):
        return str(place)

    return update


def closure(crm):
    def update(ids):
        return crm.region

    return update


def held(function, *args):
    with pytest.raises(qg.Held) as caught:
        function(*args)
    return caught.value.intent_id


EU, US = Crm("eu"), Crm("us")
HIDDEN = {"exclude": ["to"]}
# Each makes the call for "eu" or "us".
KINDS = {
    "self": lambda g, r: g()(Crm.update)(EU if r == "eu" else US, [1]),
    "frozen self": lambda g, r: g()(Region.update)(Region(r), [1]),
    "bound method": lambda g, r: g()((EU if r == "eu" else US).update)([1]),
    "partial": lambda g, r: g()(functools.partial(send, r))([1]),
    "closure": lambda g, r: g()(closure(EU if r == "eu" else US))([1]),
    "excluded": lambda g, r: g(**HIDDEN)(send)(r, [1]),
    "excluded secret": lambda g, r: g(**HIDDEN)(send)(Login(password=r), [1]),
    "secret": lambda g, r: g()(send)([Login(password=r)], [1]),
    "excluded field": lambda g, r: g()(send)(Account(region=r), [1]),
    "preset object": lambda g, r: g()(functools.partial(connect, crm=Crm(r)))([1]),
    "decorator": lambda g, r: g()(in_region(r, archive))([1]),
    "mapped": lambda g, r: g(payload=lambda to, ids: {"ids": ids})(send)(r, [1]),
    "context": lambda g, r: g()(send)(RunContext(r), [1]),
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


@pytest.mark.parametrize("kind", [k for k in KINDS if k not in ("self", "bound method", "closure")])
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
        write = client.guard("hold.r", hold="raise", **HIDDEN)(send)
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


def test_a_key_does_not_cover_what_it_cannot_compare(gate):
    with pytest.raises(qg.Misconfigured, match="self is not in the payload"):
        gate.agent.guard("allow.r", key="k")(Crm.update)(EU, 7)
    write = gate.agent.guard("allow.r", key="k", **HIDDEN)(send)
    write("eu", 7)
    with pytest.raises(qg.KeyReused, match="scope="):
        write("us", 7)


PLACES = {
    "object": Crm,
    "dict": lambda region: {"cloud": {"project": len(region) + (region == "eu")}},
    "class": lambda region: type(region, (), {})(),
    "list": lambda region: [region],
    "url": lambda region: {"url": pydantic.AnyUrl(f"https://{region}.example")},
    "method": lambda region: Crm(region).update,
    "secret": lambda region: {"account": pydantic.SecretStr(region)},
}


@pytest.mark.parametrize("kind", PLACES)
def test_a_key_does_not_serve_a_closure_for_another_place(gate, kind):
    def call(region):
        guard = gate.agent.guard("hold.r", key="k", hold="raise")
        return guard(enclosing(PLACES[kind](region)))([1])

    gate.reviewer.approve(held(call, "eu"))
    for _ in range(2):
        with pytest.raises(qg.KeyReused, match="scope="):
            call("us")
        assert call("eu")
    assert [intent.phase for intent in gate.agent.intents()] == ["succeeded"]


def test_a_key_survives_what_the_write_keeps_in_its_closure(fake):
    def call(crm, log):
        @fake.agent.guard("allow.r", key="k")
        def update():
            crm.attempts += 1
            log["last"] = "update"

        update()

    crm, log = Crm("eu"), {}
    for objects in [(crm, log), (crm, log), (Crm("eu"), {})]:
        call(*objects)
    assert crm.attempts == len(list(fake.agent.intents())) == 1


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


def test_an_object_at_the_address_of_a_freed_one_is_another(fake):
    write = fake.agent.guard("hold.r", hold="raise", **HIDDEN)(send)
    found = {held(write, Crm("eu"), 1) for _ in range(5)}
    for _ in range(40):
        with closing(sqlite3.connect(":memory:")) as db:
            found.add(held(write, db, 1))
    assert len(found) == 45


def test_a_function_has_one_name_whether_it_is_run_or_imported(fake, tmp_path):
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/__init__.py").touch()
    (tmp_path / "shop/job.py").write_text(
        "import quorum_gate\n"
        "@quorum_gate.Gate().guard('allow.r', key='k')\n"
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
