"""Where the gate is and how to speak to it, from arguments or the environment."""

from __future__ import annotations

import hashlib
import math
import os
import re
import ssl
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from ._http import Endpoint
from .errors import Misconfigured

DEFAULT_ENDPOINT = "http://127.0.0.1:4000"
_TIMEOUT_SECONDS = 15
# With the profile `global`, an election takes up to 20 seconds, and each split vote 10 more.
_ELECTION_TIMEOUT_SECONDS = 45
KEY_SECONDS = 86_400
"""How long a key lasts at the gate after its call has ended, unless the call asks for longer."""
KEY_SECONDS_MAX = 90 * KEY_SECONDS
KEY_LIFETIME = "30d"
"""What a call asks for if a later process can repeat its key."""
_SECONDS = {
    "ms|milliseconds?": 0.001,
    "s|secs?|seconds?": 1,
    "m|mins?|minutes?": 60,
    "h|hrs?|hours?": 3600,
    "d|days?": 86_400,
    "w|weeks?": 604_800,
}


@dataclass(frozen=True)
class Settings:
    endpoints: tuple[Endpoint, ...]
    api_key: str = field(repr=False)
    timeout: float | None
    max_outage: float
    ssl_context: ssl.SSLContext | None
    trust_env: bool = False
    report_in_background: bool = False
    requires_scope: bool = True
    key_digest: str = ""
    """In a worker process, it identifies the key that the client had before it was pickled."""

    @property
    def timeout_min(self) -> float:
        return self.timeout or _TIMEOUT_SECONDS

    @property
    def timeout_max(self) -> float:
        """The timeout while the cluster may be electing a leader."""
        return self.timeout or _ELECTION_TIMEOUT_SECONDS


def read_endpoints(given: str | Sequence[str] | None) -> tuple[Endpoint, ...]:
    if given is None:
        given = os.environ.get("QGATE_ENDPOINT") or DEFAULT_ENDPOINT
    urls = given.split(",") if isinstance(given, str) else given
    if not urls:
        raise Misconfigured("name at least one endpoint")
    return tuple(Endpoint.parse(url) for url in urls)


def read_api_key(given: str | None) -> str:
    """The key, or an empty text if there is none."""
    key = (os.environ.get("QGATE_API_KEY", "") if given is None else given).strip()
    if not re.fullmatch(r"[!-~]*", key):
        raise Misconfigured("the API key contains blanks or characters other than ASCII")
    return key


def without_key(settings: Settings) -> Settings:
    """The settings for another process, which reads the key from its own environment."""
    if not settings.api_key:
        return settings
    if settings.api_key != read_api_key(None):
        raise TypeError(
            "this Gate cannot be pickled, because its API key would be written into the pickle. "
            "Put the key in QGATE_API_KEY, where worker processes find it, or create a Gate in each"
        )
    return replace(settings, api_key="", key_digest=_digest(settings.api_key))


def check_key(settings: Settings, api_key: str) -> None:
    if settings.key_digest not in ("", _digest(api_key)):
        raise Misconfigured(
            "QGATE_API_KEY is another key here than in the process that pickled this Gate, so the "
            "call would be made as another agent. Set the variable before the workers start"
        )


def _digest(api_key: str) -> str:
    return hashlib.sha256(f"pickled {api_key}".encode()).hexdigest()[:16]


def default_context() -> ssl.SSLContext:
    """Trusts the CAs in QGATE_CA_FILE, else the system's."""
    path = os.environ.get("QGATE_CA_FILE") or None
    try:
        return ssl.create_default_context(cafile=path)
    except OSError as error:
        raise Misconfigured(f"QGATE_CA_FILE names {path}, which cannot be used: {error}") from None


def check_seconds(name: str, seconds: float, least: float = 0, most: float = math.inf) -> float:
    if not isinstance(seconds, int | float) or not math.isfinite(seconds):
        raise Misconfigured(f"{name} must be a number of seconds")
    if not least <= seconds <= most:
        upper = f" and at most {most:g}" if math.isfinite(most) else ""
        raise Misconfigured(f"{name} must be at least {least:g}{upper} seconds")
    return seconds


def check_key_lifetime(lifetime: str | None, has_key: bool = True) -> None:
    """Its limits are for the gate to check."""
    if lifetime is not None and not (isinstance(lifetime, str) and lifetime):
        raise Misconfigured('key_lifetime must be a duration such as "30d"')
    if lifetime is not None and not has_key:
        raise Misconfigured("key_lifetime says how long a key lasts, but the call has no key=")


def seconds_in(duration: str) -> float | None:
    """Reads the usual spellings, such as `30s`, `1h30m`, `7 days` and `PT48H`."""
    text = duration.strip().lower()
    if re.fullmatch(r"p(\d+[wd])*(t(\d+[hms])+)?", text):
        text = text[1:].replace("t", "")
    part = r"(\d+(?:\.\d+)?) *([a-z]+) *"
    parts = re.findall(part, text) if re.fullmatch(f"(?:{part})+", text) else []
    seconds = [
        float(count) * size
        for count, unit in parts
        for names, size in _SECONDS.items()
        if re.fullmatch(names, unit)
    ]
    return sum(seconds) if parts and len(seconds) == len(parts) else None
