"""Golden answers: one JSON line for each answer, with everything masked that differs between runs.

Masking keeps the type of a value, and the difference between null and an absent member. Ids and
digests are numbered in order of appearance, so that an answer cannot swap two of them unnoticed.
"""

import difflib
import json
import re
from decimal import Decimal
from pathlib import Path
from typing import Any

FOLDER = Path(__file__).parent / "golden"

# Positions in the logs depend on background work, and measurements depend on the machine.
VOLATILE = re.compile(
    r"(\w+_)?(index|term|leaf|us|root)|sequences?|fence|size|tree_size|lag|lag_leaves|leaf_hash"
    r"|request_id|cluster_id|state_hash|salt|nonce|token|response_jws|receipt|checkpoint|cursor"
    r"|disk_(free|size)_bytes|\w+_last_minute|stored_bytes_today|avg_approval_latency_ms|checksum"
    r"|approval_link_\w+_at|authorization_url"
)
REPLACED = [
    (re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z"), "<time>"),
    (re.compile(r"127\.0\.0\.1:\d+"), "<address>"),
    (re.compile(r"evt_[0-9a-f]{16}"), "<event>"),
    (re.compile(r"entries \d+ to \d+"), "entries <range>"),
]
NUMBERED = re.compile(r"\b([a-z_]+_)?[0-9a-f]{16,}\b")


class Recording:
    """The masked answers of one test."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self._numbers: dict[str, dict[str, int]] = {}

    def add(self, request: str, status: int, body: Any, volatile: list[str]) -> None:
        self.lines.append(_dump(self._mask([request, status, body], volatile)))

    def check(self, name: str, update: bool) -> None:
        file = FOLDER / f"{name}.jsonl"
        if update:
            file.write_text("".join(f"{line}\n" for line in self.lines), "utf-8")
        golden = file.read_text("utf-8").splitlines()
        for number, (old, new) in enumerate(zip(golden, self.lines, strict=True), 1):
            difference = difflib.unified_diff(old.split(","), new.split(","), lineterm="")
            assert old == new, "\n".join([f"{file.name}:{number}: {old[:60]}", *difference])

    def _mask(self, value: Any, volatile: list[str]) -> Any:
        if isinstance(value, dict):
            # Members that are named by a random id have no stable order by name.
            has_ids = any(NUMBERED.search(name) for name in value)
            members = sorted(value.items(), key=lambda item: str(item[1]) if has_ids else item[0])
            return {
                NUMBERED.sub(self._number, name): _blank(name, member)
                if name in volatile or VOLATILE.fullmatch(name)
                else self._mask(member, volatile)
                for name, member in members
            }
        if isinstance(value, list):
            return [self._mask(item, volatile) for item in value]
        if isinstance(value, str):
            for pattern, replacement in REPLACED:
                value = pattern.sub(replacement, value)
            return NUMBERED.sub(self._number, value)
        return value

    def _number(self, found: re.Match[str]) -> str:
        prefix = found[1] or "hex_"
        known = self._numbers.setdefault(prefix, {})
        return f"<{prefix}{known.setdefault(found[0], len(known) + 1)}>"


def _blank(name: str, value: Any) -> Any:
    # Timing decides whether a node has measured its disk, or has heard of a new leader.
    return None if value is None or name in ("sync_us", "leader_id") else type(value)()


def _dump(value: Any) -> str:
    """Writes compact JSON in which fractions keep their digits."""
    if isinstance(value, dict):
        return "{" + ",".join(f"{_dump(name)}:{_dump(item)}" for name, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(_dump, value)) + "]"
    return str(value) if isinstance(value, Decimal) else json.dumps(value)
