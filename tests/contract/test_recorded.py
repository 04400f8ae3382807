"""The answers that the Rust tests of the HTTP API received match the OpenAPI document too."""

import json
import os
from collections.abc import Hashable
from pathlib import Path

import pytest
from gates import EVENTS, LINES, Gate
from jsonschema import ValidationError  # type: ignore[import-untyped]


def shape(value: object) -> Hashable:
    """Returns the member names and types of a value. Many answers differ in nothing else."""
    if isinstance(value, dict):
        return tuple((name, shape(member)) for name, member in value.items())
    return frozenset(map(shape, value)) if isinstance(value, list) else type(value).__name__


@pytest.mark.skipif("QGATE_ANSWERS" not in os.environ, reason="`make test` records the answers")
def test_recorded_answers_match_the_document(shared_gate: Gate) -> None:
    document = shared_gate.document
    checked, mismatches = set(), set()
    with Path(os.environ["QGATE_ANSWERS"]).open("rb") as lines:
        for method, path, status, content_type, body in map(json.loads, lines):
            route = document.route(method, path)
            if route is None or (case := (route, status, shape(body))) in checked:
                continue
            checked.add(case)
            media_type = content_type.partition(";")[0]
            parts = body if media_type == LINES else [] if body is None else [body]
            if media_type == EVENTS and body is not None:
                data = (line for line in body.split("\n") if line.startswith("data:"))
                parts = [json.loads(line.removeprefix("data:")) for line in data]
            try:
                document.check_answer(route, status, media_type, parts)
            except ValidationError as error:
                mismatches.add(f"{route} {status} {error.json_path}: {error.message[-200:]}")
            except KeyError as error:
                mismatches.add(f"{route} {status}: {error} is not declared")
    assert not mismatches, "\n".join(sorted(mismatches))
    assert len(checked) > 500
