"""The settings of a tool that must be the same when a paused call is resumed.

Programs often build their tools again for each request, with a new token or request id. A resume
therefore cannot compare all settings. It compares those that are named as a place or a person.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

_TARGET = re.compile(
    r"(^| )(account|bucket|cluster|customer|database|db|dir|directory|dsn|endpoint|env|environment"
    r"|folder|host|namespace|org|organi[sz]ation|path|project|region|repo|repository|root|stage"
    r"|table|target|tenant|uri|url|user|workspace)( ?(id|name))?$"
)
_TRANSIENT = re.compile(r"\b(cache|callback|last|log|req|request|temp|tmp)\b")
_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+")


def targets_in(settings: Mapping[str, Any], path: str = "") -> Iterator[tuple[str, Any]]:
    """The names and values of such settings. `settings` has results of `settings_of` by name."""
    for key, value in sorted(settings.items()):
        name = " ".join([path, *_WORD.findall(key)]).lower().strip()
        if _TRANSIENT.search(name):
            continue
        if isinstance(value, Mapping):
            # The items of a list, and the entries of a dict under numbered ids, are records.
            if key.isidentifier() or not re.search(r"[0-9]", key):
                yield from targets_in(value, name)
        elif value is not None and _TARGET.search(name):
            yield name, value
