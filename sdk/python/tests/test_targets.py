"""Which settings of a tool must stay the same between a pause and its resume."""

from collections import namedtuple
from functools import partial, wraps
from types import SimpleNamespace
from urllib.parse import urlparse

import pydantic
import pytest

from quorum_gate._calls.target_digest import agree, digest
from quorum_gate._values.hidden import target_of
from quorum_gate._values.targets import current_targets, people_of


class Client:
    def __init__(self, project, host=None):
        self.project = project
        self.db = host and SimpleNamespace(host=host)

    def deploy(self):
        pass


def may_resume(paused, resumed):
    return agree(*(digest("key", target_of(one) + people_of(one)) for one in (paused, resumed)))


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
        (lambda value: tool_with(namedtuple("Config", "project")(value)), True),
        (lambda value: tool_with(urlparse(f"https://{value}/")), True),
        (lambda value: tool_with({"url": pydantic.AnyUrl(f"https://{value}/")}), True),
        (lambda value: tool_with({"dsn": f"postgres://app:secret@{value}/crm"}), True),
        (lambda value: tool_with({"repo": ("acme", value)}), True),
        (lambda value: tool_with({"s3": {"bucket": value}}), True),
        (lambda value: tool_with(Client(value).deploy), True),
        (lambda value: tool_with(partial(lambda project: None, value)), True),
        (lambda value: tool_with(type("Config", (), {"project": value})), True),
        (lambda value: tool_with(type("Config", (), {"project": value})()), True),
        (lambda value: tool_with({"a" * n + "_db": "x" for n in range(40)} | {"url": value}), True),
        (lambda value: tool_with({"dsn": f"postgres://app:{value}@db/crm"}), False),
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
    assert may_resume(build("one"), build("two")) is not is_compared


@pytest.mark.parametrize(
    ("one", "other", "is_same"),
    [
        (Client("staging"), Client("staging", "db-1"), True),
        (Client("staging", "db-2"), Client("staging", "db-1"), False),
        (Client("production"), Client("staging", "db-1"), False),
        (Client(None), Client("production"), False),
        ({}, {"project": "production"}, False),
    ],
)
def test_a_client_may_connect_later_but_a_setting_may_not_appear(one, other, is_same):
    assert may_resume(tool_with(one), tool_with(other)) is is_same
    assert may_resume(tool_with(other), tool_with(one)) is is_same


def test_a_tool_without_settings_does_not_resume_one_with_settings():
    assert not may_resume(tool_with(Client("staging")), lambda: None)


@pytest.mark.parametrize(
    ("name", "is_compared"),
    [
        *((name, True) for name in ("email", "customer_email", "emailAddress", "phone_number")),
        *((name, True) for name in ("username", "user_uuid", "uid", "owner", "patient_id")),
        *((name, False) for name in ("email_token", "last_sender", "client_secret")),
    ],
)
def test_a_person_is_compared_in_a_tool_and_in_a_runs_context(name, is_compared):
    ann, bob = {name: "ann"}, {name: "bob"}
    assert may_resume(tool_with(ann), tool_with(bob)) is not is_compared
    assert (current_targets("deps", ann) != current_targets("deps", bob)) is is_compared


def test_a_call_whose_digest_has_no_people_is_still_recognised():
    tool = tool_with({"project": "staging", "email": "ann"})
    assert target_of(tool) == target_of(tool_with({"project": "staging"}))
    assert agree(digest("key", target_of(tool)), digest("key", target_of(tool) + people_of(tool)))
