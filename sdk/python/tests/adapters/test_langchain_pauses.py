"""Which later writes of a node that pauses stop the replay of an earlier one."""

from collections.abc import Callable
from contextlib import suppress
from typing import Any

import pytest
from langgraph.types import interrupt
from test_langchain_graphs import approve_all, ask
from test_langchain_nodes import RESUME, Seats, graph_of_node

from quorum_gate import Held, Misconfigured


class Booking(Seats):
    """A node that reserves a seat, and then runs `rest`. All its calls have one resource."""

    def __init__(self, crm: Any, rest: Callable[["Booking"], None]) -> None:
        def node(_: object) -> None:
            self.write("reserve", **self.options)
            rest(self)

        super().__init__(crm)
        self.graph = graph_of_node(node)

    def pay(self, step: str = "pay", count: int = 3) -> None:
        self.write(step, "pay", count=count)

    def finish(self) -> list[str]:
        """Approves and resumes at each pause, and returns the writes."""
        assert "__interrupt__" in self.graph.invoke(ask(), self.config)
        for _ in range(4):
            approve_all(self.crm)
            if "__interrupt__" not in self.graph.invoke(RESUME, self.config):
                return self.steps()
        raise AssertionError("the node does not finish")

    def steps(self) -> list[str]:
        return [write["step"] for write in self.crm.writes]


def release_in_handler(seats: Booking, action: str = "release") -> None:
    try:
        seats.pay()
    except Held:
        seats.write("release", action)
        interrupt("Approved?")


def same_function_in_handler(seats: Booking) -> None:
    release_in_handler(seats, "book")


def release_after_handler(seats: Booking) -> None:
    with suppress(Held):
        return seats.pay()
    seats.take("release")
    interrupt("Approved?")


def release_after_another_pause(seats: Booking) -> None:
    interrupt("Go on?")
    release_in_handler(seats)


def handle_an_error(seats: Booking) -> None:
    seats.take("handle")
    interrupt("Go on?")


@pytest.mark.parametrize(
    "rest",
    [
        release_in_handler,
        same_function_in_handler,
        release_after_handler,
        release_after_another_pause,
        handle_an_error,
    ],
)
def test_a_call_is_not_replayed_after_a_cleanup_and_a_pause(crm: Any, rest: Any) -> None:
    seats = Booking(crm, rest)
    with pytest.raises(Misconfigured, match="reversed"):
        seats.finish()
    assert seats.steps() in (["reserve", "release"], ["reserve", "handle"])


@pytest.mark.parametrize(
    ("options", "added"), [({"replay": True}, ["pay"]), ({"key": "new"}, ["reserve", "pay"])]
)
def test_the_advice_finishes_a_paused_node(crm: Any, options: Any, added: list[str]) -> None:
    seats = Booking(crm, release_in_handler)
    with pytest.raises(Misconfigured, match=r"replay=True.*key="):
        seats.finish()
    seats.options = options
    assert "__interrupt__" not in seats.graph.invoke(None, seats.config)
    assert seats.steps() == ["reserve", "release", *added]


def several_writes(seats: Booking) -> None:
    seats.take("more")
    seats.take("release")
    interrupt("Go on?")


def holds_in_turn(seats: Booking) -> None:
    for step in "first", "second":
        while True:
            try:
                seats.pay(step)
                break
            except Held:
                interrupt("Approved?")
        seats.write("confirm", "confirm")


def repeat_in_handler(seats: Booking) -> None:
    try:
        seats.pay("first")
    except Held:
        interrupt("Approved?")
        approve_all(seats.crm)
        seats.pay("first")
        seats.write("confirm", "confirm")
    else:
        seats.write("confirm", "confirm")
    try:
        seats.pay("second")
    except Held:
        interrupt("Approved?")


def loop_past_holds(seats: Booking) -> None:
    for step, count in ("first", 3), ("small", 1), ("second", 3):
        with suppress(Held):
            seats.pay(step, count)
        seats.take("more")
    interrupt("Approved?")


@pytest.mark.parametrize(
    ("rest", "steps"),
    [
        (several_writes, "more release"),
        (holds_in_turn, "first confirm second confirm"),
        (loop_past_holds, "more small more more first second"),
    ],
)
def test_an_ordinary_pause_replays_and_finishes(crm: Any, rest: Any, steps: str) -> None:
    assert Booking(crm, rest).finish() == ["reserve", *steps.split()]


def test_a_repeat_of_the_held_call_in_its_handler_is_no_cleanup(crm: Any) -> None:
    seats = Booking(crm, repeat_in_handler)
    for given in ask(), RESUME:
        assert "__interrupt__" in seats.graph.invoke(given, seats.config)
    approve_all(crm)
    assert "__interrupt__" not in seats.graph.invoke(RESUME, seats.config)
    assert seats.steps() == ["reserve", "first", "confirm", "second"]
