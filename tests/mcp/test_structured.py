"""A model that sees only `structuredContent` still learns of revisions and replays."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from clients import TASKS, Client, intent_in, text_of
from conftest import Shop
from jsonschema import validate
from processes import QGATE, Gate, Processes, filesystem_server, kill
from test_official import python_client, typescript_client

Json = dict[str, Any]

NOTE = "quorum-gate/note"
WRITTEN = "The write was made, so do not repeat it."
REVISED = 'instead of yours: {"amount":90}'
REPLAYED = "The tool was not called again."
OPEN = {"type": "object", "properties": {"said": {"type": "string"}}, "required": ["said"]}
CLOSED = OPEN | {"additionalProperties": False}
SCHEMAS = pytest.mark.parametrize("schema", [OPEN, CLOSED], ids=["open", "closed"])


def connect(shop: Shop, schema: Json | None, *options: str, **client: Any) -> Client:
    return shop.connect(*options, env={"SHOP_OUTPUT_SCHEMA": json.dumps(schema)}, **client)


def approved(client: Client, gate: Gate, tool: str = "held_write", revised: bool = False) -> str:
    intent = intent_in(client.call(tool, {"amount": 900}))
    gate.approve(intent, payload={"amount": 90} if revised else None)
    return intent


def as_task(client: Client, tool: str) -> str:
    """Repeats a call as a task, and returns the task's id."""
    if client.stateless:
        return client.call(tool, {"amount": 900})["taskId"]
    return client.call(tool, {"amount": 900}, task={})["task"]["taskId"]


def task_result(client: Client, task: str) -> Json:
    if client.stateless:
        return client.request("tasks/get", taskId=task)["result"]["result"]
    return client.request("tasks/result", taskId=task)["result"]


def assert_told(result: Json, note: str, schema: Json | None, has_room: bool) -> None:
    """Checks that a success has this note in a form that every kind of client passes on."""
    assert note in text_of(result)
    assert result["_meta"]["quorum-gate/intent"]["phase"] == "succeeded"
    assert bool(result.get("isError")) != has_room
    if has_room:
        validate(result["structuredContent"], schema or {})
        assert note in result["structuredContent"][NOTE]
    else:
        first = result["content"][0]["text"]
        assert first.startswith(WRITTEN) and note in first
        assert result.get("structuredContent") is None


@pytest.mark.routes("stdio", "child", "handshake")
@pytest.mark.parametrize(
    ("schema", "has_room"),
    [
        (None, True),
        ({}, True),
        (OPEN | {"additionalProperties": {}, "title": "Receipt"}, True),
        (CLOSED, False),
        (OPEN | {"additionalProperties": {"type": "integer"}}, False),
        (OPEN | {"maxProperties": 1}, False),
        (OPEN | {"properties": {NOTE: {"type": "integer"}}}, False),
        ({"$ref": "#/$defs/receipt", "$defs": {"receipt": CLOSED}}, False),
        # Clients of FastMCP take only one member of such a result.
        (OPEN | {"x-fastmcp-wrap-result": True}, False),
    ],
)
def test_direct_answer_names_the_revision(
    shop: Shop, gate: Gate, schema: Json | None, has_room: bool
) -> None:
    client = connect(shop, schema, "--run-on", "repeat")
    approved(client, gate, revised=True)
    result = client.call("held_write", {"amount": 900})
    assert_told(result, REVISED, schema, has_room)
    said = {"said": 'did {"amount": 90}'}
    if has_room:
        assert result["structuredContent"].items() > said.items()
    else:
        assert json.loads(result["content"][-1]["text"]) == said
    assert shop.calls() == [("held_write", {"amount": 90})]


@SCHEMAS
@pytest.mark.routes("child")
def test_only_a_repeat_is_marked_as_a_replay(shop: Shop, gate: Gate, schema: Json) -> None:
    client = connect(shop, schema)
    said = 'did {"amount": 900}'
    plain = {"content": [{"type": "text", "text": said}], "structuredContent": {"said": said}}
    for first in client.call("write", {"amount": 900}), client.result(approved(client, gate)):
        assert {key: first[key] for key in first.keys() - {"_meta", "resultType"}} == plain

    gate.reaches(approved(client, gate), "succeeded")
    assert_told(client.call("held_write", {"amount": 900}), REPLAYED, schema, schema is OPEN)
    assert len(shop.calls()) == 3


@pytest.mark.routes("stdio", "child")
def test_result_tool_has_room_for_a_note_whatever_the_schema(shop: Shop, gate: Gate) -> None:
    client = connect(shop, CLOSED)
    assert_told(client.result(approved(client, gate, revised=True)), REVISED, None, has_room=True)


@SCHEMAS
@pytest.mark.routes("stdio", "child")
def test_task_names_the_revision_and_the_repeat(shop: Shop, gate: Gate, schema: Json) -> None:
    client = connect(shop, schema, capabilities=TASKS)
    task = as_task(client, "held_write")
    assert as_task(client, "held_write") == task
    gate.approve(task, payload={"amount": 90})
    gate.reaches(task, "succeeded")
    for note in REVISED, "called only once":
        assert_told(task_result(client, task), note, schema, schema is OPEN)


@pytest.mark.routes("stdio", "child")
def test_task_of_the_server_names_the_revision(shop: Shop, gate: Gate) -> None:
    client = connect(shop, OPEN, "--run-on", "repeat", capabilities=TASKS)
    intent = approved(client, gate, "held_job", revised=True)
    task = as_task(client, "held_job")
    client.call("read_release")
    gate.reaches(intent, "succeeded")
    assert_told(task_result(client, task), REVISED, OPEN, has_room=True)


@SCHEMAS
@pytest.mark.routes("stdio", "child", "handshake")
def test_failure_names_the_revision_and_claims_no_write(
    shop: Shop, gate: Gate, schema: Json
) -> None:
    client = connect(shop, schema, "--run-on", "repeat")
    assert client.call("fail")["structuredContent"] == {"said": "disk full"}
    approved(client, gate, "held_fail", revised=True)
    result = client.call("held_fail", {"amount": 900})
    assert result["isError"] and WRITTEN not in text_of(result)
    assert REVISED in (result["structuredContent"][NOTE] if schema is OPEN else text_of(result))
    assert ("structuredContent" in result) == (schema is OPEN)


@pytest.mark.routes("stdio", "child", "handshake")
@pytest.mark.parametrize("schema", [None, OPEN])
def test_success_without_a_stored_result_is_an_error_only_under_a_schema(
    shop: Shop, gate: Gate, schema: Json | None
) -> None:
    client = connect(shop, schema, "--keep", "outcome")
    intent = gate.reaches(approved(client, gate), "succeeded")["id"]
    kill(client.process)
    client = connect(shop, schema, "--keep", "outcome")
    for result in client.call("held_write", {"amount": 900}), task_result(client, intent):
        assert f"The call was carried out as {intent}" in text_of(result)
        assert bool(result.get("isError")) == text_of(result).startswith(WRITTEN) == bool(schema)
    assert not client.result(intent).get("isError")
    assert len(shop.calls()) == 1


@pytest.mark.parametrize("sdk", ["python", "1", "2"])
def test_official_clients_accept_both_forms(
    processes: Processes, gate: Gate, conformance_child: list[str], tmp_path: Path, sdk: str
) -> None:
    def replay(server: list[str], tool: str, arguments: Json) -> Json:
        proxy = [QGATE, "mcp", "--name", f"files-{sdk}", "--", *server]
        if sdk == "python":
            client = python_client(processes, proxy, gate.env())
        else:
            client = typescript_client(processes, proxy, gate.env(), sdk)
        with client as call:
            intent = intent_in(call(tool, arguments))
            gate.approve(intent)
            gate.reaches(intent, "succeeded")
            return call(tool, arguments)

    total = replay(conformance_child, "held_sum", {"a": 1, "b": 2})
    assert_told(total, REPLAYED, None, has_room=True)
    assert total["structuredContent"]["result"] == 3

    (file := tmp_path / "file").write_text("x")
    edit = {"path": str(file), "edits": [{"oldText": "x", "newText": "xx"}]}
    edited = replay(filesystem_server(tmp_path), "edit_file", edit)
    assert_told(edited, REPLAYED, None, has_room=False)
    assert "+xx" in text_of(edited) and file.read_text() == "xx"
