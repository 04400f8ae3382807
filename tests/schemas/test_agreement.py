"""Each schema agrees with its parser.

The documents in valid/ use every key of the schemas, and the parsers accept them. For the other
direction, a parser's error for an unknown key or word lists the known ones, and the schema must
have them all. After adding a key to a parser, add it to the schema and to a document in valid/.
"""

import re
from typing import Any

import pytest
from conftest import Parsers
from documents import HERE, KINDS, Location, errors, load, parts, schema, uses, valid_documents

# It resembles no valid word, so the parser lists all of them instead of suggesting one.
UNKNOWN = "zzzzzzzzzzzz"

# Keys that a parser lists as known, but refuses in this place with an error of their own.
MISPLACED = {
    ("policy", "#/definitions/ruleMapping"): {"gate", "gates"},
    ("channel", "#/definitions/slack"): {"secret"},
    ("destination", "#/definitions/worker"): set(
        schema("destination", "#/definitions/httpRequest/properties")
    ),
}


def having(*keywords: str) -> list[tuple[str, str]]:
    """Returns the subschemas that have one of these keywords."""
    found = [(kind, pointer) for kind in KINDS for pointer in parts(kind)]
    return [part for part in found if schema(*part).keys() & keywords]


MAPPINGS = [part for part in having("properties") if "additionalProperties" in schema(*part)]
# The error for a bare name lists all rules, including those that need a value.
ENUMS = [part for part in having("enum") if part != ("policy", "#/definitions/bareRule")]


def mappings(kind: str, pointer: str) -> list[Location]:
    return [location for location in uses(kind)[pointer] if isinstance(location.value, dict)]


def listed(error: str) -> set[str]:
    """Returns the keys or words that an error offers as valid."""
    start = r"known are|one of|` is(?! one of)|expected(?= `)"
    match = re.search(rf"(?:{start}) (.+?)(?:, not | at line |[;\"\n]| \(|$)", error)
    assert match, f"expected a list of valid words in {error!r}"
    return {word.strip("`") for word in re.split(", | or ", match[1])}


@pytest.mark.parametrize("kind", KINDS)
def test_parser_accepts_every_key_of_the_schema(parsers: Parsers, kind: str) -> None:
    for document in valid_documents(kind):
        assert not errors(kind, document)
        assert not parsers.error(kind, document)
    keys = {pointer for pointer in parts(kind) if re.search("/properties/[^/]+$", pointer)}
    assert not keys - uses(kind).keys(), f"use these keys in valid/{kind}.yaml"


@pytest.mark.parametrize(("kind", "pointer"), MAPPINGS)
def test_schema_has_every_key_of_the_parser(parsers: Parsers, kind: str, pointer: str) -> None:
    location = mappings(kind, pointer)[0]
    document = location.replaced(location.value | {UNKNOWN: 1})
    assert errors(kind, document)
    known = listed(parsers.error(kind, document))
    keys = set(schema(kind, pointer)["properties"])
    assert not known - keys - MISPLACED.get((kind, pointer), set())
    for key in known - keys:
        assert f"`{key}`" in parsers.error(kind, location.replaced(location.value | {key: 1}))


@pytest.mark.parametrize(("kind", "pointer"), MAPPINGS)
def test_required_keys_agree(parsers: Parsers, kind: str, pointer: str) -> None:
    location = min(mappings(kind, pointer), key=lambda location: len(location.value))
    for key in location.value:
        document = location.replaced({k: v for k, v in location.value.items() if k != key})
        error = parsers.error(kind, document)
        if errors(kind, document):
            assert error, f"only the schema requires `{key}`"
        else:
            assert f"`{key}` is missing" not in error


@pytest.mark.parametrize(("kind", "pointer"), ENUMS)
def test_enumerations_agree(parsers: Parsers, kind: str, pointer: str) -> None:
    location = uses(kind)[pointer][0]
    words = set(schema(kind, pointer)["enum"])
    known = listed(parsers.error(kind, location.replaced(UNKNOWN)))
    assert not known - words
    for word in words - known:
        assert not parsers.error(kind, location.replaced(word))


@pytest.mark.parametrize(("kind", "pointer"), having("minimum", "maximum"))
def test_ranges_agree(parsers: Parsers, kind: str, pointer: str) -> None:
    for keyword, step in [("minimum", -1), ("maximum", 1)]:
        if (bound := schema(kind, pointer).get(keyword)) is None:
            continue
        # Other keys can narrow the range, so one place that accepts the bound is enough.
        places = (at for at in uses(kind)[pointer] if not parsers.error(kind, at.replaced(bound)))
        location = next(places, None)
        assert location, f"the parser refuses {bound}"
        assert parsers.error(kind, location.replaced(bound + step))


@pytest.mark.parametrize(
    ("kind", "reason", "document"),
    [
        (kind, reason, document)
        for kind, cases in load((HERE / "invalid.yaml").read_text())[0].items()
        for reason, document in cases
    ],
)
def test_both_refuse(parsers: Parsers, kind: str, reason: str, document: Any) -> None:
    assert errors(kind, document)
    assert reason in parsers.error(kind, document)
