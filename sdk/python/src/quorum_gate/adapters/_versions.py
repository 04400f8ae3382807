"""Tells the user when a framework is older than its adapter needs.

Invariant: a version number alone never stops a program, since an older framework may work for it.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import metadata

log = logging.getLogger("quorum_gate")

# The extras of pyproject.toml, which a vendored copy of the SDK could not read.
MINIMUM_VERSIONS = {
    "langchain": {"langchain": "1.7", "langgraph": "1.3"},
    "crewai": {"crewai": "1.15.16"},
    "openai-agents": {"openai-agents": "0.27"},
    "pydantic-ai": {"pydantic-ai-slim": "2.82"},
}


@contextmanager
def importing_framework(extra: str) -> Iterator[None]:
    """Surrounds an adapter's imports. If they succeed with an old framework, it logs a warning.

    Raises:
        ImportError: the imports failed, and the framework is too old or not installed.
    """
    needed = MINIMUM_VERSIONS[extra]
    installed = {name: _installed_version(name) for name in needed}
    is_old = any(_is_older(installed[name], needed[name]) for name in needed)
    try:
        yield
    except ImportError as error:
        if not is_old and not (
            isinstance(error, ModuleNotFoundError) and None in installed.values()
        ):
            raise
        # Programs with an optional framework may catch only the narrower class.
        kind = ModuleNotFoundError if isinstance(error, ModuleNotFoundError) else ImportError
        raise kind(_advice(extra, installed), name=error.name, path=error.path) from error
    if is_old:
        log.warning("%s", _advice(extra, installed))


def _installed_version(name: str) -> str | None:
    try:
        return metadata.version(name)
    except (ImportError, KeyError, OSError, ValueError):
        # A frozen program may have the framework's code, but no readable metadata.
        return None


def _is_older(version: str | None, minimum: str) -> bool:
    release = re.match(r"\d+(\.\d+)*", version or "")
    if release is None:
        return False
    return [*map(int, release[0].split(".")), 0, 0] < [*map(int, minimum.split("."))]


def _advice(extra: str, installed: dict[str, str | None]) -> str:
    needed = MINIMUM_VERSIONS[extra]
    needs = " and ".join(f"{name} {minimum} or later" for name, minimum in needed.items())
    found = " and ".join(
        f"{name} {version} is installed" if version else f"{name} is not installed"
        for name, version in installed.items()
        if not version or _is_older(version, needed[name])
    )
    ranges = " ".join(f'"{name}>={minimum}"' for name, minimum in needed.items())
    return (
        f"Quorum Gate's {extra} adapter needs {needs}, but {found}. "
        f"Run: pip install --upgrade {ranges}"
    )
