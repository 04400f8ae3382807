"""What a program changes outside the payload, while its call is held, is never written."""

import threading
import types
from uuid import UUID, uuid4

import pydantic
import pytest
from support import DEADLINE, background

import quorum_gate as qg


class Masked(pydantic.BaseModel):
    account: pydantic.SecretStr


class Excluded(pydantic.BaseModel):
    account: str = pydantic.Field(exclude=True)


class Generated(Excluded):
    id: UUID = pydantic.Field(default_factory=uuid4)


class Uncopyable(Masked):
    _lock = pydantic.PrivateAttr(default_factory=threading.Lock)


def approve_after(fake, caplog, change):
    """The guard logs that it waits once it has seen that the call is held."""
    (intent,) = fake.held()
    while "Waiting for a decision" not in caplog.text:
        fake.agent.intent(intent.id)
    change()
    fake.reviewer.approve(intent.id)
    return intent


@pytest.mark.parametrize("kind", [Masked, Excluded, Generated, Uncopyable])
def test_a_hidden_value_stays_as_it_was_submitted(fake, caplog, kind):
    @fake.agent.guard("hold.r")
    def pay(order: Masked | Excluded):
        return order.account

    order = kind(account="ann")
    before = order.account
    call = background(pay, order)
    approve_after(fake, caplog, lambda: setattr(order, "account", kind(account="bob").account))
    if kind is Uncopyable:
        with pytest.raises(qg.NotDone, match="secrets"):
            call.result(DEADLINE)
    else:
        assert call.result(DEADLINE) == before


def deployer(gate, **options):
    class Deployer:
        def __init__(self):
            self.project, self.count = "staging", 0
            self.client = types.SimpleNamespace(host=None, region="eu")

        @gate.guard("hold.r", **options)
        def deploy(self, order):
            return self.project, order["zone"]

    return Deployer()


def move(tool, order):
    tool.project = "production"


def move_client(tool, order):
    tool.client.region = "us"


def work_on(tool, order):
    tool.count, tool.client.host, order["zone"] = 1, "connected", "b"


@pytest.mark.parametrize(
    ("scope", "change", "refusal"),
    [
        ("{self.project}", move, "the scope changed"),
        (lambda self, order: self.project, move, "the scope changed"),
        ("{self.project}", move_client, None),
        ("{order[zone]}", work_on, None),
    ],
)
def test_a_call_does_not_follow_its_object_to_another_place(fake, caplog, scope, change, refusal):
    tool, order = deployer(fake.agent, scope=scope), {"zone": "a"}
    call = background(tool.deploy, order)
    intent = approve_after(fake, caplog, lambda: change(tool, order))
    if refusal is None:
        assert call.result(DEADLINE) == ("staging", "a")
        return
    with pytest.raises(qg.NotDone, match=refusal):
        call.result(DEADLINE)
    assert fake.agent.intent(intent.id).raw["effect"] == "none"


def test_a_repeat_does_not_take_the_approval_to_another_place(gate):
    tool = deployer(gate.agent, hold="raise", scope="{self.project}")
    with pytest.raises(qg.Held) as held:
        tool.deploy({"zone": "a"})
    gate.reviewer.approve(held.value.intent_id)
    tool.project = "production"
    with pytest.raises(qg.Held):
        tool.deploy({"zone": "a"})
    tool.project = "staging"
    assert tool.deploy({"zone": "a"}) == ("staging", "a")
