"""Plays stories against one real gate, and prints those that break a property."""

from __future__ import annotations

import argparse
import asyncio
import os
import signal
import sys
import time
from collections import Counter
from collections.abc import Iterator
from urllib.parse import urlsplit

from quorum_gate.testing import DevGate

from . import wire
from .drivers import ENTRANCES
from .drivers.base import World, tool_of
from .group import Result, play_group
from .jobs.campaign import FIXED_SEEDS, play_jobs
from .jobs.player import MODES
from .relay import Relay
from .report import SHOWN_OF_A_KIND_MAX, show
from .staff import Staff
from .story import HELD_ABOVE, Destination, Story, generate
from .target import Target

_POLICY = f"""
gates:
  - name: all
    resource: "*"
    policies:
      - require_approval_when: has(payload.amount) && payload.amount > {HELD_ABOVE}
  - name: previewed
    resource: "*.credit_*"
    policies:
      - require_approval_when: record.amount > before.amount + {HELD_ABOVE}
"""
_STORIES, _STORIES_LONG = 10, 30
_GROUP_STORIES_MAX = 100
_NAMES = (*ENTRANCES, *MODES)


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/test-stories", description=__doc__)
    parser.add_argument("entrances", nargs="*", metavar="ENTRANCE", help=", ".join(_NAMES))
    parser.add_argument("--stories", type=int, help="for each entrance")
    parser.add_argument("--seed", type=int, help="of the first story")
    parser.add_argument("--verbose", action="store_true", help="print every story")
    options = parser.parse_args()
    if unknown := set(options.entrances) - set(_NAMES):
        parser.error(f"no entrance {', '.join(unknown)}; choose from {', '.join(_NAMES)}")
    options.is_default = options.stories is None and options.seed is None
    if options.stories is None:
        options.stories = _STORIES_LONG if os.environ.get("QGATE_LONG") else _STORIES
    options.seed = 1 if options.seed is None else options.seed
    if options.stories < 1 or options.seed < 0:
        parser.error("--stories must be at least 1, and --seed at least 0")
    # So that the gate and the clients are stopped.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with DevGate(_POLICY) as gate:
        failures = asyncio.run(_play_all(gate, options))
    print(f"{failures} stories failed" if failures else "all stories passed")
    return 1 if failures else 0


async def _play_all(gate: DevGate, options: argparse.Namespace) -> int:
    port = urlsplit(gate.endpoints[0]).port or 0
    target, relay = Target(), Relay(port)
    servers = await wire.serve_json(target.answer), await wire.listen(relay.connected)
    world = World(
        qgate=gate.binary,
        directory=gate.directory,
        staff=Staff(port, gate.keys),
        target=target,
        relay=relay,
        gate_port=port,
        target_port=wire.port_of(servers[0]),
        relay_port=wire.port_of(servers[1]),
    )
    record = {"url": f"http://{wire.HOST}:{world.target_port}/records/{{{{ record.id }}}}"}
    for destination in Destination:
        # A blocked read takes up one of the destination's slots.
        document = {"kind": "rest", "read": record, "write": record, "concurrency": 256}
        document["execute"] = destination.value
        await world.staff.put_destination(f"*.{tool_of(destination)}", document)
    seeds, failures = range(options.seed, options.seed + options.stories), 0
    for name in options.entrances or (*ENTRANCES, "job"):
        if name in MODES:
            chosen = sorted({*seeds, *FIXED_SEEDS}) if options.is_default else seeds
            failures += await play_jobs(world, name, chosen, options.verbose)
        else:
            failures += await _play(world, name, seeds, options.verbose)
    return failures


async def _play(world: World, entrance: str, seeds: range, is_verbose: bool) -> int:
    """Returns the number of failed stories."""
    driver, began = ENTRANCES[entrance], time.monotonic()
    kinds: Counter[str] = Counter()
    played = writes = failures = 0
    for first in range(0, len(seeds), _GROUP_STORIES_MAX):
        part = seeds[first : first + _GROUP_STORIES_MAX]
        for group in _groups([generate(entrance, seed, driver.variants) for seed in part]):
            for result in await play_group(world, driver, group):
                found = {violation.kind for violation in result.violations}
                kinds.update(found)
                if is_verbose or any(kinds[kind] <= SHOWN_OF_A_KIND_MAX for kind in found):
                    _show(result)
                played += 1
                writes += len(result.history.writes)
                failures += bool(found)
        progress = f"{played} of {len(seeds)} stories, {writes} writes, {failures} failed"
        print(f"{entrance}: {progress} ({time.monotonic() - began:.0f} s)", flush=True)
    for kind, count in kinds.most_common():
        print(f"    {kind}: {count}")
    return failures


def _groups(stories: list[Story]) -> Iterator[list[Story]]:
    """Calls that run on approval wait for each other, so their stories cannot share a proxy."""
    if shared := [story for story in stories if not story.abilities.runs_on_approval]:
        yield shared
    yield from ([story] for story in stories if story.abilities.runs_on_approval)


def _show(result: Result) -> None:
    story = result.story
    sections = {"steps": story.describe(), "evidence": result.history.lines}
    show(story.entrance, story.abilities.variant, story.seed, result.violations, sections)


if __name__ == "__main__":
    sys.exit(main())
