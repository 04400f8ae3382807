"""The OpenAPI document is complete, and agrees with the parser and the SDK."""

import json
import re
from pathlib import Path

import goldens
import pytest
from document import referenced
from gates import JSON, Gate
from jsonschema import Draft202012Validator  # type: ignore[import-untyped]

ROOT = Path(__file__).parents[2]


def test_every_route_has_a_golden_answer(shared_gate: Gate) -> None:
    lines = [line for file in goldens.FOLDER.iterdir() for line in file.read_text().splitlines()]
    succeeded = {route for route, status, _ in map(json.loads, lines) if status < 300}
    assert succeeded == set(shared_gate.document.operations)


def test_everything_is_named_and_described(shared_gate: Gate) -> None:
    document = shared_gate.document
    names = {operation["operationId"] for operation in document.operations.values()}
    assert len(names - {""}) == len(document.operations)
    for route, operation in document.operations.items():
        for parameter in operation["parameters"]:
            assert parameter["description"], (route, parameter["name"])
    for name, schema in document.schemas.items():
        Draft202012Validator.check_schema(schema)
        assert schema["description"], name
        for member, value in schema.get("properties", {}).items():
            # The description of a nullable reference is inside its `oneOf`.
            parts = [value, *value.get("oneOf", [])]
            assert any(part.get("description", "").strip() for part in parts), (name, member)


def test_older_spellings_are_deprecated(shared_gate: Gate) -> None:
    for schema, old, new in [
        ("SubmitRequest", "recordCount", "record_count"),
        ("SubmitAnswer", "riskScore", "risk_score"),
        ("Intent", "destination", "resource"),
        ("Order", "executionId", "execution_id"),
    ]:
        members = shared_gate.document.schemas[schema]["properties"]
        assert members[old]["deprecated"] and "deprecated" not in members[new]


def test_no_type_has_two_current_spellings_of_the_intent_id(shared_gate: Gate) -> None:
    for name, schema in shared_gate.document.schemas.items():
        members = schema.get("properties", {})
        current = {member for member, value in members.items() if not value.get("deprecated")}
        assert len(current & {"intentId", "intent_id"}) <= 1, name


def test_routes_that_need_the_session_header_declare_it(shared_gate: Gate) -> None:
    for route, operation in shared_gate.document.operations.items():
        required = {one["name"] for one in operation["parameters"] if one["required"]}
        assert ("Gate-Session" in required) == ("Gate-Session" in operation["description"]), route


def test_request_types_have_the_members_that_the_parser_reads(shared_gate: Gate) -> None:
    """The parser refuses an unknown member with a list of those that it takes."""
    gate, document = shared_gate, shared_gate.document
    intent, agent = "int_0000000000000001", gate.id_of("ann")
    ids = {
        "intents": intent,
        "agents": agent,
        "freezes": "frz_0000000000000001",
        "legal-holds": "lgh_0000000000000001",
    }
    required = {
        "decision": "reject",
        "intents": [{"id": intent, "digest": "a"}],
        "outcome": "failed",
        "until": "2100-01-01T00:00:00Z",
        "time": "2100-01-01T00:00:00Z",
        "like": intent,
        "to": agent,
        "resources": [],
        "max_intents": 1,
        "node": 1,
        "selection": {},
    }
    # These ignore unknown members, need a session, or have no members.
    lenient = {"SubmitRequest", "SimulateRequest", "ReportRequest", "SessionRequest", "Empty"}
    taken: dict[str, set[str]] = {}
    for route, operation in document.operations.items():
        content = operation.get("requestBody", {}).get("content", {}).get(JSON)
        if not content or not operation["security"] or operation.get("deprecated"):
            continue
        if (name := referenced(content["schema"])) in lenient:
            continue
        schema = document.schemas[name]
        body = {
            member: required.get(
                member, {} if schema["properties"][member].get("type") == "object" else "a"
            )
            for member in schema.get("required", [])
        }
        method, path = re.sub(r"\{\w+\}", ids.get(route.split("/")[2], "a"), route).split()
        message = gate.call(method, path, {**body, "unheard_of": 1}, status=400)["message"]
        assert "this request takes " in message, (route, message)
        taken.setdefault(name, set()).update(message.split("takes ")[1].split(", "))
    assert len(taken) > 20
    for name, members in taken.items():
        declared = document.schemas[name]["properties"]
        assert members <= set(declared), name
        current = {member for member, value in declared.items() if not value.get("deprecated")}
        assert current <= {re.sub("([A-Z])", r"_\1", member).lower() for member in members}, name


@pytest.mark.parametrize(
    ("reader", "schemas"),
    [
        ("def read_intent", ["Intent", "SubmitAnswer"]),
        ("class Intent", ["Intent"]),
        ("def _earlier_rejection", ["RejectedBefore"]),
        ("def read_order", ["ClaimedOrder"]),
        ("def read_simulation", ["Simulation"]),
        ("        Reason", ["Reason"]),
    ],
)
def test_the_python_sdk_reads_declared_members(
    shared_gate: Gate, reader: str, schemas: list[str]
) -> None:
    source = (ROOT / "sdk/python/src/quorum_gate/models.py").read_text("utf-8")
    code = source[source.index(f"\n{reader}") :].split("\n\n\n")[0]
    needed = re.findall(r'member\(\w+, "(\w+)", (\w+)\)', code)
    others = re.findall(r"""(?:\.get\(|\w\[|identifier\(\w+, )["'](\w+)["']""", code)
    assert others
    for name in schemas:
        schema = shared_gate.document.schemas[name]
        assert set(others) <= set(schema["properties"]), name
        for member, kind in needed:
            assert member in schema["required"], name
            assert schema["properties"][member]["type"] == {"str": "string", "int": "integer"}[kind]
