"""The scope that is inferred for a call that states none."""

import datetime
import functools
import sqlite3
import warnings
from contextlib import closing
from types import SimpleNamespace

import pytest
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session
from support import rotate_key

import quorum_gate as qg


class Client:
    def __init__(self, tenant=1, **others):
        self.tenant, self.sent = tenant, 0
        vars(self).update(others)

    def send(self):
        self.sent += 1
        return self.tenant


class Connected(Client):
    def close(self):
        pass


def tenant_of(client):
    return client.tenant


def by_method(client):
    return lambda: client.send()


def by_helper(client):
    return lambda: tenant_of(client)


def by_id(client):
    return lambda: bool(client.connection_id)


def as_a_whole(value):
    return lambda: bool(value)


def by_key(config):
    return lambda: [config["db"]["host"], config.get("zone")]


def in_range(client):
    return lambda: 0 < client.tenant < 9


def filling_rows(client):
    def write():
        rows = {}
        rows[client.tenant] = {}
        rows[client.tenant]["tenant"] = client.tenant

    return write


def with_session(session):
    return lambda: session.execute(text("select 1")).scalar()


def for_tenant(tenant, function):
    return functools.wraps(function)(lambda *args: tenant and function(*args))


def keyed(gate, function):
    return gate.agent.guard("allow.r", key="k", action="write")(function)()


OTHER_PLACES = {
    "method": lambda n: by_method(Client(n)),
    "helper": lambda n: by_helper(Client(n)),
    "comparison": lambda n: in_range(Client(n)),
    "assignments": lambda n: filling_rows(Client(n)),
    "own connection": lambda n: by_method(Connected(n)),
    "whole connection": lambda n: as_a_whole(Connected(f"tenant {n}")),
    "id of a tenant": lambda n: as_a_whole(Connected(tenant_id=str(n))),
    "id in no connection": lambda n: as_a_whole(Client(connection_id=str(n))),
    "part of a connection": lambda n: as_a_whole(Connected(SimpleNamespace(name=f"tenant {n}"))),
    "key": lambda n: by_key({"db": {"host": n}}),
    "get": lambda n: by_key({"db": {"host": 1}, "zone": n}),
    "any name": lambda n: as_a_whole(SimpleNamespace(shop=n)),
    "class attribute": lambda n: by_helper(type("Config", (), {"tenant": n})()),
    "partial": lambda n: functools.partial(tenant_of, client=Client(n)),
    "callback": lambda n: as_a_whole(Client(n).send),
    "address": lambda n: as_a_whole(Session(create_engine(f"sqlite:///{n}.db"))),
}
SAME_PLACE = {
    "token": lambda n: as_a_whole(Client(access_token=str(n))),
    "password in a URL": lambda n: as_a_whole({"dsn": f"postgres://app:{n}@db/crm"}),
    "unread attribute": lambda n: by_method(Client(page_url=str(n))),
    "unread key": lambda n: by_key({"db": {"host": 1}, "user": n}),
    "counter": lambda n: by_method(Client(sent=n)),
    "connection": lambda n: as_a_whole(Connected(pid=n)),
    "id of a connection": lambda n: as_a_whole(Connected(connection_id=str(n))),
    "id that is read": lambda n: by_id(Connected(connection_id=str(n))),
    "session": lambda _: with_session(Session(create_engine("sqlite://"))),
}


@pytest.mark.parametrize("kind", OTHER_PLACES)
def test_a_key_does_not_return_the_result_of_another_place(fake, kind):
    build = OTHER_PLACES[kind]
    assert keyed(fake, build(1)) == keyed(fake, build(1))
    with pytest.raises(qg.KeyReused, match="scope="):
        keyed(fake, build(2))


@pytest.mark.parametrize("released", ["ed34ae8a"], indirect=True)
def test_a_key_of_a_release_that_read_fewer_settings_is_found(fake, released):
    write = OTHER_PLACES["whole connection"](1)
    assert keyed(SimpleNamespace(agent=released.Gate()), write) == keyed(fake, write)
    assert len(list(fake.agent.intents())) == 1


@pytest.mark.filterwarnings("ignore:.*scope=")
@pytest.mark.parametrize("build", [as_a_whole, by_id])
@pytest.mark.parametrize(
    ("released", "later_id", "rotates"),
    [
        ("ed34ae8a", "b", False),
        ("f03a59ee", "a", False),
        ("f03a59ee", "b", False),
        ("f03a59ee", "a", True),
        ("48072b32", "b", False),
        ("48072b32", "b", True),
    ],
    indirect=["released"],
)
def test_a_released_call_with_a_connection_id_is_found(real, released, build, later_id, rotates):
    def call(client, connection_id):
        write = build(Connected(connection_id=connection_id))
        return client.guard("hold.r", key="k", action="write", hold="raise")(write)()

    with pytest.raises(released.Held) as held:
        call(released.Gate(real.endpoints, real.keys["agent"]), "a")
    real.reviewer.approve(held.value.intent_id)
    client = qg.Gate(real.endpoints, rotate_key(real, real.agent)) if rotates else real.agent
    assert call(client, later_id) is call(client, later_id) is True
    assert [intent.phase for intent in client.intents()] == ["succeeded"]


def test_a_key_does_not_return_the_result_of_another_database_file(real, tmp_path):
    def write_to(name):
        with closing(sqlite3.connect(tmp_path / name)) as db:
            return keyed(real, lambda: db.execute("create table notes (text)").rowcount)

    assert write_to("ann") == write_to("ann")
    with pytest.raises(qg.KeyReused, match="scope=") as refused:
        write_to("bob")
    assert "new key" not in f"{refused.value} {refused.value.for_model}"


@pytest.mark.parametrize("released", ["7f6b8c5c", "48072b32"], indirect=True)
@pytest.mark.parametrize("key", [None, "{order}"])
@pytest.mark.parametrize("is_decorated", [False, True])
def test_a_standing_approval_outlasts_an_upgrade(real, released, key, is_decorated):
    client, old = Client(), released.Gate(real.endpoints, real.keys["agent"])

    def refund(order):
        return client.send()

    refund = for_tenant(1, lambda order: 1) if is_decorated else refund
    with pytest.raises(released.Held) as held:
        old.guard("hold.r", key=key, action="refund", hold="raise")(refund)("A-1")
    sample = real.reviewer.intent(held.value.intent_id)
    until = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=1)
    body = {"like": sample.id, "digest": sample.approval_digest, "max_intents": 1, "until": until}
    real.reviewer.request("POST", "/v1/standing-approvals", body)
    assert real.agent.guard("hold.r", key=key, action="refund", hold="raise")(refund)("A-2") == 1


@pytest.mark.parametrize("kind", SAME_PLACE)
def test_a_retry_for_the_same_place_gets_the_recorded_result(fake, kind, recwarn):
    first = keyed(fake, SAME_PLACE[kind](1))
    assert (keyed(fake, SAME_PLACE[kind](1)), len(recwarn)) == (first, 0)
    assert keyed(fake, SAME_PLACE[kind](2)) == first
    assert len(list(fake.agent.intents())) == 1
    warned = [one.filename for one in recwarn if "scope=" in str(one.message)]
    warns = kind in ("token", "password in a URL", "connection", "id that is read")
    assert warned == [__file__] * warns


def test_another_credential_gets_the_approval_with_a_warning(fake):
    def pay(token):
        client = Client(token=token)
        return fake.agent.guard("hold.r", key="k", action="pay", hold="raise")(
            lambda: client.token
        )()

    with pytest.raises(qg.Held) as held:
        pay("test")
    fake.reviewer.approve(held.value.intent_id)
    with warnings.catch_warnings(), pytest.raises(UserWarning):
        warnings.simplefilter("error")
        pay("live")
    with pytest.warns(UserWarning, match=r"client\.token.*scope=") as caught:
        assert pay("live") == "live"
    assert "live" not in str(caught[0].message)


@pytest.mark.parametrize("released", ["ed34ae8a"], indirect=True)
def test_a_credential_that_another_process_has_used_gets_a_warning(fake, released):
    write = as_a_whole(Client(token="a"))
    keyed(SimpleNamespace(agent=released.Gate()), write)
    with pytest.warns(UserWarning, match="scope="):
        keyed(fake, write)


@pytest.mark.filterwarnings("error::UserWarning")
@pytest.mark.parametrize("released", ["ed34ae8a"], indirect=True)
def test_a_key_is_found_whether_or_not_its_engine_has_been_used(fake, released, tmp_path):
    def job(client, engine, key):
        with Session(engine) as session:

            def write():
                session.execute(text("select 1"))
                session.commit()

            client.guard("allow.r", key=key)(write)()

    warm, cold = (create_engine(f"sqlite:///{tmp_path}/shop.db") for _ in range(2))
    for client, engine, key in [
        (fake.agent, warm, "first cold"),
        (fake.agent, warm, "first cold"),
        (fake.agent, warm, "first warm"),
        (fake.agent, cold, "first warm"),
        (released.Gate(), warm, "released"),
        (fake.agent, warm, "released"),
    ]:
        job(client, engine, key)
    assert len(list(fake.agent.intents())) == 3


def test_an_object_that_moves_to_another_tenant_does_not_get_the_first_result(fake):
    write = by_method(client := Client(1))
    keyed(fake, write)
    client.tenant = 2
    with pytest.raises(qg.KeyReused):
        keyed(fake, write)


@pytest.mark.parametrize(("tenant", "error"), [(1, qg.Misconfigured), (2, qg.Held)])
def test_a_repeat_with_a_new_object_is_told_to_set_a_scope(gate, tenant, error):
    send = gate.agent.guard("hold.r", hold="raise")(Client.send)
    with pytest.raises(qg.Held) as held:
        send(Client(1))
    gate.reviewer.approve(held.value.intent_id)
    with pytest.raises(error, match="scope="):
        send(Client(tenant))


@pytest.mark.filterwarnings("error")
def test_a_default_that_is_named_like_a_credential_gets_a_warning():
    def send(to, smtp_password="made up", max_tokens=5, page_token=""): ...

    with pytest.warns(UserWarning, match=r'exclude=\["smtp_password"\]') as caught:
        qg.Gate().guard("r")(send)
    assert [warning.filename for warning in caught] == [__file__]
    qg.Gate().guard("r", exclude=["smtp_password"])(send)
