"""Arguments to a payload, and an approved payload back to arguments."""

import asyncio
import contextlib
import dataclasses
import enum
import functools
import inspect
import typing
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, Literal, NamedTuple, TypedDict
from uuid import UUID, uuid4

import pydantic
import pytest
from support import DEADLINE, background

import quorum_gate as qg

NOON = datetime(2026, 1, 2, 12, tzinfo=timezone.utc)
LATER = NOON + timedelta(hours=1)


class Tier(enum.Enum):
    GOLD = "gold"
    IRON = "iron"


@dataclasses.dataclass
class Line:
    price: Decimal
    tier: Tier = Tier.GOLD


class Point(NamedTuple):
    x: int
    y: int


class Row(TypedDict):
    at: datetime


class Refund(pydantic.BaseModel):
    order_id: int = pydantic.Field(alias="orderId", gt=0)
    at: datetime
    tags: set[str] = set()


class Login(pydantic.BaseModel):
    user: str
    password: pydantic.SecretStr


REFUND = Refund(orderId=1, at=NOON, tags=set("dcba"))
REFUND_JSON = {"order_id": 1, "at": "2026-01-02T12:00:00Z", "tags": list("abcd")}


def payload_of(function, *args, options=None, **kwargs):
    guarded = qg.Gate(require_scope=False).guard("r", **options or {})(function)
    return qg.guard_of(guarded).call(*args, **kwargs).arguments


def revised(fake, function, args, payload, **options):
    write = fake.agent.guard("hold.r", hold="raise", **options)(function)
    with pytest.raises(qg.Held) as held:
        write(*args)
    intent = fake.reviewer.revise(held.value.intent_id, payload)
    fake.reviewer.approve(intent.id, digest=intent.approval_digest)
    return write(*args)


def identity(hint):
    def write(value):
        return value

    write.__annotations__["value"] = hint
    return write


@pytest.mark.parametrize(
    ("value", "plain"),
    [
        (Line(Decimal("1E+2")), {"price": "100", "tier": "gold"}),
        (REFUND, REFUND_JSON),
        (Point(1, 2), {"x": 1, "y": 2}),
        ((NOON, date(2026, 1, 2)), ["2026-01-02T12:00:00+00:00", "2026-01-02"]),
        ({UUID(int=1): b"\xff", 2: Path("a/b")}, {str(UUID(int=1)): "/w==", "2": "a/b"}),
        (set("cab"), ["a", "b", "c"]),
        (timedelta(minutes=1), 60),
    ],
)
def test_data_becomes_json(value, plain):
    assert payload_of(identity(Any), value) == {"value": plain}


def cyclic():
    items = []
    items.append(items)
    return items


@pytest.mark.parametrize(
    ("value", "problem"),
    [
        ([{"a": float("inf")}], r"value\[0\]\['a'\] is inf"),
        (Decimal("Infinity"), "Infinity"),
        (object(), "type object"),
        (iter([1]), "list_iterator"),
        ({1: "a", "1": "b"}, "equal as text"),
        (cyclic(), "contains itself"),
        ("\ud800", "surrogate"),
        ("x" * 2**24, "16 MiB"),
        ([0] * 10**6, "1,000,000 values"),
    ],
    ids=lambda value: value if isinstance(value, str) and len(value) in range(2, 30) else "",
)
def test_what_is_not_json_is_refused_before_anything_is_sent(fake, value, problem):
    with pytest.raises(qg.Unencodable, match=problem):
        fake.agent.guard("allow.r")(identity(Any))(value)
    assert list(fake.agent.intents()) == []


def test_defaults_are_shown_unless_none_or_no_data():
    marker = object()

    def write(a, /, everything=True, *more, note=None, clock=marker, **extra):
        pass

    assert payload_of(write, 1) == {"a": 1, "everything": True}
    expected = {"a": 1, "everything": False, "more": [3], "note": None, "b": 4}
    assert payload_of(write, 1, False, 3, note=None, b=4) == expected
    with pytest.raises(qg.Unencodable, match="two arguments"):
        payload_of(write, 1, a=2)


def test_contexts_stay_out_of_the_payload():
    context = type("RunContext", (), {"__module__": "pydantic_ai._run_context"})
    injected = type("InjectedToolArg", (), {"__module__": "langchain_core.tools.base"})

    def write(self, ctx: "NotImported", state: Annotated[dict, injected], db, text):  # noqa: F821
        pass

    arguments = (object(), context(), {}, object(), "a")
    assert payload_of(write, *arguments, options={"exclude": ["db"]}) == {"text": "a"}
    with pytest.raises(qg.Misconfigured, match="'dbb'"):
        qg.Gate().guard("r", exclude=["dbb"])(write)


@pytest.mark.parametrize(
    ("hint", "before", "approved", "after"),
    [
        (Decimal, Decimal(5), 4.10, Decimal("4.1")),
        (float, 1.5, 2, 2.0),
        (datetime | None, None, "2026-01-02T12:00:00Z", NOON),
        (str | Decimal, Decimal(1), "2", Decimal(2)),
        (Annotated[Literal["a", "b"], "doc"], "a", "b", "b"),
        (set[Tier], {Tier.GOLD}, ["iron"], {Tier.IRON}),
        (tuple[int, bytes], (1, b""), [2, "/w=="], (2, b"\xff")),
        (dict[int, UUID], {}, {"1": str(UUID(int=2))}, {1: UUID(int=2)}),
        (list[Line], [], [{"price": "2", "tier": "iron"}], [Line(Decimal(2), Tier.IRON)]),
        (Point, Point(1, 2), {"x": 1, "y": 3}, Point(1, 3)),
        (Row, {"at": NOON}, {"at": LATER.isoformat()}, {"at": LATER}),
        (list[dict], [{"a": 1}, {"at": NOON}], [{"at": NOON.isoformat()}], [{"at": NOON}]),
        (Any, [{"at": NOON}], [{"at": LATER.isoformat(), "n": [1]}], [{"at": LATER, "n": [1]}]),
        (
            Refund,
            REFUND,
            {"order_id": 2, "at": LATER.isoformat(), "tags": ["b", "a"]},
            Refund(orderId=2, at=LATER, tags={"a", "b"}),
        ),
    ],
)
def test_a_revision_is_converted_to_the_parameters_type(fake, hint, before, approved, after):
    written = revised(fake, identity(hint), [before], {"value": approved})
    assert (written, type(written)) == (after, type(after))


@pytest.mark.parametrize(
    ("hint", "before", "approved"),
    [
        (int, 1, True),
        (int, 1, 1.5),
        (int, 1, None),
        (str, "a", 5),
        (Tier, Tier.GOLD, "tin"),
        (Decimal, Decimal(1), "NaN"),
        (Any, NOON, "tomorrow"),
        (list[int], [1], [1, "2"]),
        (set[int], {1}, [2, 2]),
        (Line, Line(Decimal(1)), {"price": "1", "tier": "gold", "discount": 5}),
        (Line, Line(Decimal(1), Tier.IRON), {"price": "1"}),
        (Refund, REFUND, REFUND_JSON | {"order_id": -1}),
        (Refund, REFUND, REFUND_JSON | {"only_if_paid": True}),
        (Login, Login(user="a", password="s"), {"user": "b", "password": "**********"}),
    ],
)
def test_a_revision_of_another_type_is_refused(fake, hint, before, approved):
    with pytest.raises(qg.NotDone, match="does not fit the function: value"):
        revised(fake, identity(hint), [before], {"value": approved})


def test_a_revision_reaches_all_kinds_of_parameters_but_no_excluded_one(fake):
    def write(db, a, /, note=None, *more: int, **extra: Tier):
        return db, a, note, more, extra

    options = {"exclude": ["db", "token"]}
    payload = {"a": 2, "more": [3], "tier": "iron"}
    expected = ("db", 2, None, (3,), {"tier": Tier.IRON})
    assert revised(fake, write, ["db", 1], payload, **options) == expected
    for name in ("db", "token"):
        with pytest.raises(qg.NotDone, match=f"no parameter '{name}'"):
            revised(fake, write, ["db", 1], payload | {name: "iron"}, **options)


def test_changes_by_the_caller_while_it_is_held_are_not_written(fake):
    records = [{"id": 1, "at": NOON}]
    call = background(fake.agent.guard("hold.r")(identity(Any)), records)
    (intent,) = fake.held()
    records[0]["id"] = 2
    records.append({"id": 3})
    fake.reviewer.approve(intent.id)
    assert call.result(DEADLINE) == [{"id": 1, "at": NOON}]


def test_an_approved_call_gets_the_callers_own_objects(fake):
    line = Line(Decimal(1))
    call = background(fake.agent.guard("hold.r")(identity(Line)), line)
    fake.reviewer.approve(fake.held()[0].id)
    assert call.result(DEADLINE) is line


class Patch(pydantic.BaseModel):
    id: int
    phone: str | None = None
    email: str | None = None


class Batch(pydantic.BaseModel):
    patches: list[Patch]
    note: str | None = None


def test_unset_fields_stay_unset_after_a_revision(fake):
    batch = Batch(patches=[Patch(id=1, email="a"), Patch(id=2, phone=None), Patch(id=3, phone="5")])
    approved = batch.model_dump()
    del approved["patches"][0]
    approved["patches"][1]["email"] = "c"
    written = revised(fake, identity(Batch), [batch], {"value": approved})
    expected = [{"id": 2, "phone": None}, {"id": 3, "phone": "5", "email": "c"}]
    assert written.model_dump(exclude_unset=True) == {"patches": expected}


class Ticket(pydantic.BaseModel):
    title: str
    id: UUID = pydantic.Field(default_factory=uuid4)


@pytest.mark.parametrize("options", [{"key": "k", "hold": "raise"}, {"hold": "tell"}])
@pytest.mark.parametrize("title", ["asked", "revised"])
def test_a_repeat_continues_with_the_generated_values_that_were_approved(gate, options, title):
    write = gate.agent.guard("hold.r", **options)(identity(list[Ticket]))
    with contextlib.suppress(qg.Held):
        write([Ticket(title="asked")])
    intent = gate.reviewer.intent(gate.held()[0].id)
    approved = intent.payload["value"][0] | {"title": title}
    if title == "revised":
        intent = gate.reviewer.revise(intent.id, {"value": [approved]})
    gate.reviewer.approve(intent.id, digest=intent.approval_digest)
    assert approved["id"] in str(write([Ticket(title="asked")]))
    assert [intent.phase for intent in gate.agent.intents()] == ["succeeded"]


class Order(Ticket):
    token: pydantic.SecretStr
    _account: str = "none"


class FrozenOrder(Order, frozen=True):
    pass


@pytest.mark.parametrize("kind", [Order, FrozenOrder])
def test_generated_values_go_into_the_callers_own_object(fake, kind):
    write = fake.agent.guard("hold.r", key="k", hold="raise")(identity(list[kind]))
    first, second = (kind(title="a", token="hunter2") for _ in range(2))
    second._account = "eu"
    with pytest.raises(qg.Held) as held:
        write([first])
    fake.reviewer.approve(held.value.intent_id)
    (got,) = write([second])
    assert (got is second) is (kind is Order)
    assert (got.id, got._account, got.token) == (first.id, "eu", first.token)
    assert got.model_fields_set == {"title", "token"}


def test_only_generated_values_may_differ_under_a_key(gate):
    write = gate.agent.guard("allow.r", key="k")(identity(Ticket))
    first = write(Ticket(title="a"))
    assert write(Ticket(title="a")) == first.model_dump(mode="json")
    for other in (Ticket(title="b"), Ticket(title="a", id=uuid4())):
        with pytest.raises(qg.KeyReused):
            write(other)


def test_mapped_arguments_run_only_while_they_map_to_what_was_approved(fake, tmp_path):
    file = tmp_path / "contacts.csv"
    file.write_text("a")
    options = {"payload": lambda value: {"csv": value.read_text()}}
    assert fake.agent.guard("allow.r", **options)(identity(Path))(file) is file
    call = background(fake.agent.guard("hold.r", **options)(identity(Path)), file)
    (intent,) = fake.held()
    file.write_text("b")
    fake.reviewer.approve(intent.id)
    with pytest.raises(qg.NotDone):
        call.result(DEADLINE)


def test_a_recorded_result_has_the_annotated_type(fake):
    @fake.agent.guard("allow.r", key="k")
    def write() -> list[Line]:
        return [Line(Decimal("1.50"))]

    assert write() == write() == [Line(Decimal("1.50"))]


def test_frameworks_see_the_function_as_it_was_written():
    async def write(line: "Line", count: int = 1) -> int:
        """Writes a line."""

    guarded = qg.Gate(require_scope=False).guard("r")(write)
    assert inspect.signature(guarded) == inspect.signature(write)
    assert typing.get_type_hints(guarded) == {"line": Line, "count": int, "return": int}
    assert (guarded.__name__, guarded.__doc__) == ("write", "Writes a line.")
    assert inspect.iscoroutinefunction(guarded)


def test_partials_and_callable_objects_are_guarded(fake):
    class Tool:
        async def __call__(self, text):
            return text

    assert asyncio.run(fake.agent.guard("allow.r")(Tool())("a")) == "a"
    assert fake.agent.guard("allow.r")(functools.partial(identity(int), 5))() == 5


def test_writes_that_would_run_after_their_report_are_refused(fake):
    def generator():
        yield

    async def async_generator():
        yield

    for function in (generator, async_generator, staticmethod(print)):
        with pytest.raises(qg.Misconfigured):
            fake.agent.guard("allow.r")(function)
    for lazy in (generator, lambda: asyncio.sleep(0)):
        with pytest.raises(qg.InDoubt):
            fake.agent.run(qg.Call("allow.r", {}), lambda _, lazy=lazy: lazy())


@pytest.mark.parametrize(
    "options", [{"resource": print}, {"hold": "skip"}, {"lease": 1}, {"timeout": float("nan")}]
)
def test_wrong_options_are_refused_where_the_function_is_defined(options):
    with pytest.raises(qg.Misconfigured):
        qg.Gate().guard(**{"resource": "r"} | options)


def test_an_async_function_below_a_plain_decorator_is_refused_before_any_claim(fake):
    def logged(function):
        @functools.wraps(function)
        def wrapper(*args):
            return function(*args)

        return wrapper

    async def write(text):
        return text

    with pytest.raises(qg.Misconfigured, match="directly above its async def"):
        fake.agent.guard("allow.r")(logged(logged(write)))
    assert asyncio.run(logged(fake.agent.guard("allow.r")(write))("a")) == "a"


def test_a_generated_default_stays_unset_when_a_revised_call_is_repeated(gate):
    write = gate.agent.guard("hold.r", key="k", hold="raise")(identity(Ticket))
    with pytest.raises(qg.Held) as held:
        write(Ticket(title="asked"))
    intent = gate.reviewer.intent(held.value.intent_id)
    intent = gate.reviewer.revise(intent.id, {"value": intent.payload["value"] | {"title": "new"}})
    gate.reviewer.approve(intent.id, digest=intent.approval_digest)
    assert write(Ticket(title="asked")).model_dump(exclude_unset=True) == {"title": "new"}
