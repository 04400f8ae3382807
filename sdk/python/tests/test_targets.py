"""Which settings of a tool must stay the same between a pause and its resume."""

from functools import partial, wraps
from types import SimpleNamespace

import pytest

from quorum_gate._values.hidden import target_of


def tool_with(settings):
    return lambda: settings


def decorated(project=None, client=None, token=None, tool=lambda: None):
    return wraps(tool)(lambda: (project, client, token, tool()))


def with_default(preset):
    return lambda records, client=preset: None


@pytest.mark.parametrize(
    ("build", "is_compared"),
    [
        (lambda project: lambda: project, True),
        (lambda tenant_id: lambda: tenant_id, True),
        (lambda value: partial(lambda region, records: None, value), True),
        (lambda value: tool_with({"baseURL": value}), True),
        (lambda value: tool_with(SimpleNamespace(customer=SimpleNamespace(id=value))), True),
        (lambda value: tool_with({"db": {"host": value}}), True),
        (lambda value: decorated(project=value), True),
        (lambda value: decorated(client=SimpleNamespace(project=value)), True),
        (lambda value: decorated("outer", tool=decorated(project=value)), True),
        (lambda value: decorated(tool=partial(lambda region: None, value)), True),
        (lambda value: with_default(SimpleNamespace(project=value)), True),
        (lambda value: lambda records, *, project=value: None, True),
        (lambda value: partial(lambda project: None, project=value), True),
        (lambda value: partial(with_default(None), client=SimpleNamespace(project=value)), True),
        (lambda value: decorated(token=value), False),
        (lambda value: with_default(SimpleNamespace(token=value)), False),
        (lambda project_token: lambda: project_token, False),
        (lambda user_agent: lambda: user_agent, False),
        (lambda tmp_dir: lambda: tmp_dir, False),
        (lambda value: tool_with(SimpleNamespace(request={"path": value})), False),
        (lambda value: tool_with([{"customer": value}]), False),
        (lambda value: tool_with({"A-1": {"customer": value}}), False),
    ],
)
def test_only_settings_that_are_named_as_a_place_or_a_person_are_compared(build, is_compared):
    assert target_of(build("one")) == target_of(build("one"))
    assert (target_of(build("one")) != target_of(build("two"))) is is_compared
