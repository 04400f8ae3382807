"""Plays the stories of many jobs side by side, and prints those that fail."""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import Sequence

from ..drivers.base import World
from ..judge import Violation
from ..report import SHOWN_OF_A_KIND_MAX, show
from .judge import judge
from .player import Player
from .story import Event, generate

FIXED_SEEDS = (*range(1, len(Event) + 1), 68, 79, 152, 1069, 1203)
"""Each event, and then stories that have found faults."""
_STORIES_AT_ONCE = 20


async def play_jobs(world: World, mode: str, seeds: Sequence[int], is_verbose: bool) -> int:
    """Returns the number of failed stories."""
    began, slots = time.monotonic(), asyncio.Semaphore(_STORIES_AT_ONCE)
    failed: dict[str, list[int]] = {}
    totals: Counter[str] = Counter()

    async def play(seed: int) -> None:
        job, name = generate(seed), f"{mode.replace('-', '_')}_{seed}"
        async with slots:
            player = Player(world, await world.staff.register(name), name, job, mode)
            try:
                await player.play()
                violations = judge(job, player.evidence)
            except asyncio.TimeoutError:
                violations = [Violation("start does not end", "see the end of the evidence")]
            except Exception as error:
                violations = [Violation("story could not be played", repr(error))]
        kinds = {violation.kind for violation in violations}
        for kind in kinds:
            failed.setdefault(kind, []).append(seed)
        evidence = player.evidence
        totals.update(
            starts=len(evidence.starts), writes=len(evidence.writes), failed=min(len(kinds), 1)
        )
        if is_verbose or any(len(failed[kind]) <= SHOWN_OF_A_KIND_MAX for kind in kinds):
            sections = {
                "script": job.source.splitlines(),
                "steps": job.describe(),
                "evidence": player.history.lines,
            }
            show(mode, job.keys.value, seed, violations, sections)

    await asyncio.gather(*map(play, seeds))
    counts = ", ".join(f"{totals[what]} {what}" for what in ("starts", "writes", "failed"))
    print(f"{mode}: {len(seeds)} stories, {counts} ({time.monotonic() - began:.0f} s)", flush=True)
    for kind, found in failed.items():
        print(f"    {kind}: seeds {', '.join(map(str, sorted(found)))}")
    return totals["failed"]
