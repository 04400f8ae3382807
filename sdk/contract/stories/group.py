"""Plays a group of stories in lockstep, so that they share their processes and their restarts."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass

from .drivers.base import Driver, World
from .history import History
from .judge import Violation, judge
from .player import Player
from .story import INTERLUDES, Event, Story

_STORIES_AT_ONCE = 40
_ACT_SECONDS_MAX = 180


@dataclass(frozen=True)
class Result:
    story: Story
    history: History
    violations: list[Violation]


async def play_group(world: World, kind: type[Driver], stories: Sequence[Story]) -> list[Result]:
    agent = await world.staff.register(stories[0].name)
    driver = kind(world, agent)
    players = [Player(story, driver) for story in stories]
    errors: dict[Player, Violation] = {}
    slots = asyncio.Semaphore(_STORIES_AT_ONCE)

    async def play(player: Player, act: int) -> None:
        async with slots:
            try:
                await asyncio.wait_for(player.play(act), _ACT_SECONDS_MAX)
            except Exception as error:
                errors[player] = Violation("story could not be played", repr(error))

    for act in range(max(story.last_act for story in stories) + 1):
        if act > 0:
            await world.staff.end_leases(agent)
            if INTERLUDES[act - 1] is Event.ROTATE:
                await world.staff.rotate_key(agent)
            for player in players:
                if player.history.lines and act <= player.story.last_act:
                    player.history.note(INTERLUDES[act - 1].value)
        playing = [one for one in players if one.story.acts[act] and one not in errors]
        try:
            await asyncio.gather(*(play(player, act) for player in playing))
        finally:
            await driver.kill()
            await asyncio.gather(*(player.abandon() for player in players))
    await driver.close()
    return [
        Result(one.story, one.history, [errors[one]] if one in errors else judge(one.history))
        for one in players
    ]
