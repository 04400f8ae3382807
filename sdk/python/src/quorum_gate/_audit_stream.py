"""Follows the audit log across nodes, without gaps or repeats."""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing
from dataclasses import dataclass
from typing import Any

from ._http import Malformed
from ._transport import Request, Response, Transport, read_object
from .errors import Unavailable
from .models import member


@dataclass(frozen=True)
class Cursor:
    """A position in the audit log. With `seen_index`, the gate can tell if a restore lost it."""

    after: int
    seen_index: int | None

    @property
    def headers(self) -> dict[str, str]:
        return {} if self.seen_index is None else {"Gate-Seen-Index": str(self.seen_index)}


async def follow_audit(
    transport: Transport, filters: Mapping[str, str], cursor: Cursor | None
) -> AsyncGenerator[dict[str, Any], None]:
    if cursor is None:
        cursor = await transport.send(Request("GET", "/v1/audit/checkpoint"), _end_of_log)
    heard_at = time.monotonic()
    while time.monotonic() - heard_at <= transport.settings.max_outage + 15:
        query = {**filters, "after": cursor.after}
        request = Request("GET", "/v1/audit/stream", None, query, headers=cursor.headers)
        try:
            async with aclosing(transport.events(request)) as events:
                async for event in events:
                    if re.fullmatch(r"[0-9]{1,20}", event.get("id", "")):
                        data = read_object(event.get("data", "").encode())
                        index = data.get("index")
                        cursor = Cursor(int(event["id"]), index if isinstance(index, int) else None)
                        if "event" not in event:
                            yield data
                        heard_at = time.monotonic()
        except (Unavailable, Malformed):
            pass
        await asyncio.sleep(0.1)
    position = f"after={cursor.after}, seen_index={cursor.seen_index}"
    raise Unavailable(f"no node streams the audit log; continue with {position}")


def _end_of_log(checkpoint: Response) -> Cursor:
    return Cursor(member(checkpoint.json(), "size", int) - 1, checkpoint.index)
