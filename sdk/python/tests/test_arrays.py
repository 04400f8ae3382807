"""NumPy and pandas values as payloads, and revised payloads as such values."""

from typing import Any

import numpy as np
import pandas as pd
import pydantic
import pytest
from test_arguments import identity, payload_of, revised

import quorum_gate as qg

FRAME = pd.DataFrame({"id": [1, 2], "score": [0.5, None]})
ROWS = [{"id": 1, "score": 0.5}, {"id": 2, "score": None}]
TOTALS = FRAME.groupby("id").agg({"score": ["sum", "count"]})
TOTAL = {"id": 1, "score.sum": 0.5, "score.count": 1}
DAY = "2026-01-02T00:00:00"


class Sample(pydantic.BaseModel):
    value: Any
    score: float = float("nan")


@pytest.mark.parametrize(
    ("value", "plain"),
    [
        ([np.int64(1), np.float32(0.5), np.True_, np.str_("a")], [1, 0.5, True, "a"]),
        ([np.nan, pd.NA, pd.NaT, np.datetime64("NaT", "s")], [None] * 4),
        ({np.int8(1): np.timedelta64(2, "m")}, {"1": 120}),
        (np.array([[1.5, np.nan]]), [[1.5, None]]),
        (np.array([DAY], dtype="datetime64[ns]"), [DAY + ".000000000"]),
        (np.ma.array([1, 2], mask=[False, True]), [1, None]),
        (np.array([(1, "a")], dtype=[("id", int), ("name", "U1")]), [{"id": 1, "name": "a"}]),
        (FRAME, ROWS),
        (TOTALS[:1], [TOTAL]),
        (FRAME.to_dict("records"), ROWS),
        (FRAME.set_index("id"), ROWS),
        (FRAME[1:], [{"index": 1} | ROWS[1]]),
        (FRAME["id"], [1, 2]),
        (FRAME.set_index("id")["score"], ROWS),
        (FRAME.iloc[0], ROWS[0]),
        (pd.to_datetime([DAY, None]), [DAY, None]),
        (pd.Categorical(["a", None]), ["a", None]),
        (Sample(value=np.int64(1)), {"value": 1, "score": None}),
    ],
)
def test_they_become_json(value, plain):
    assert payload_of(identity(Any), value) == {"value": plain}


@pytest.mark.parametrize(
    "value", [FRAME[["id", "id"]], np.array([np.inf]), np.complex64(1), np.zeros(10**6 + 1)]
)
def test_what_json_cannot_show_is_refused(value):
    with pytest.raises(qg.Unencodable):
        payload_of(identity(Any), value)


def test_the_rows_of_a_frame_count_as_records(real):
    assert real.agent.guard("allow.r")(identity(pd.DataFrame))(FRAME) is FRAME
    assert [intent.raw["record_count"] for intent in real.agent.intents()] == [2]


@pytest.mark.parametrize(
    ("before", "approved", "after"),
    [
        (np.int32(1), 2, np.int32(2)),
        (np.array([1, 2], dtype=np.int8), [3], np.array([3], dtype=np.int8)),
        (FRAME, ROWS[:1], FRAME[:1]),
        (TOTALS, [TOTAL], TOTALS[:1]),
        (FRAME.set_index("id"), ROWS[1:], FRAME.set_index("id")[1:]),
        (FRAME["id"], [7], pd.Series([7], name="id")),
        (
            pd.DataFrame({"at": pd.to_datetime([DAY] * 2)}),
            [{"at": DAY}],
            pd.DataFrame({"at": pd.to_datetime([DAY])}),
        ),
    ],
)
def test_a_revision_keeps_the_types(fake, before, approved, after):
    written = revised(fake, identity(Any), [before], {"value": approved})
    assert repr(written) == repr(after)
    assert str(getattr(written, "dtypes", "")) == str(getattr(after, "dtypes", ""))


@pytest.mark.parametrize(
    ("before", "approved"),
    [(np.array([1]), [1.5]), (FRAME, [ROWS[0] | {"more": 1}]), (FRAME, [{"id": 1}])],
)
def test_a_revision_that_the_types_would_change_is_refused(fake, before, approved):
    with pytest.raises(qg.NotDone):
        revised(fake, identity(Any), [before], {"value": approved})
