"""A guarded write to PostgreSQL while the leader is killed: the gate settles every doubt itself.

QGATE_LEADER_KILLS sets the number of kills.
"""

import json
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from quorum_gate.testing import DevGate

KILLS = int(os.environ.get("QGATE_LEADER_KILLS", "1"))
POLICY = "gates: [{name: stock, resource: stock, policies: [require_approval_over: 100]}]"
WAITS_FOR_LOCK = "select count(*) from pg_locks where not granted"


@pytest.mark.timeout(600 + 30 * KILLS)
def test_a_killed_leader_causes_no_doubt_and_no_second_write(db, postgres_port):
    db.execute("create table stock (id int primary key, amount int)")
    db.execute("create table stock_writes (amount int)")
    db.execute(
        "create function log_write() returns trigger language plpgsql as "
        "$$ begin insert into stock_writes values (new.amount); return new; end $$"
    )
    db.execute("create trigger log after update on stock for each row execute function log_write()")
    db.execute("insert into stock values (1, -1)")
    connect = {"host": "127.0.0.1", "port": postgres_port, "database": "shop", "user": "admin"}
    document = {"kind": "postgres", "table": "public.stock", "key": "id", "lock_timeout": "60s"}
    document["connect"] = connect | {"tls": "off", "password": "${secret:unused}"}
    options = {"env": {"UNUSED": "trusted"}, "args": ["--secret", "unused=env:UNUSED"]}
    with DevGate(POLICY, nodes=3, **options) as dev, ThreadPoolExecutor(1) as caller:
        dev.admin.request("PUT", "/v1/destinations/stock", yaml=json.dumps(document))

        @dev.agent.guard("stock")
        def set_stock(records):
            pytest.fail("the gate writes")

        for amount in range(KILLS):
            if amount:
                dev.restart()
            leader = dev.leader()
            # The lock keeps the gate inside its transaction, so that every kill begins a doubt.
            with db.transaction():
                db.execute("select from stock for update")
                call = caller.submit(set_stock, [{"id": 1, "set": {"amount": amount}}])
                while not db.execute(WAITS_FOR_LOCK).fetchone()[0]:
                    assert not call.done(), call.result()
                dev.kill(leader)
            call.result()
        attempts = [dev.agent.intent(row.id).raw["attempts"] for row in dev.agent.intents()]
    assert min(attempts) >= 2
    assert db.execute("select amount from stock_writes").fetchall() == [(n,) for n in range(KILLS)]
