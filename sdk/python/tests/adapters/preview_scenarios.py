"""A destination that the gate previews, in every framework. A test class names its `driver`."""

from collections.abc import Iterator
from typing import Any

import pytest
from adapter_support import DEADLINE_SECONDS, Crm, Driver
from previewed import CHANGE, CLEARING, Contacts, previewed_target


def update_contacts(records: list[dict]) -> str:
    """Updates contacts."""
    raise AssertionError("the gate makes the write")


class PreviewScenarios:
    driver: Any = None

    @pytest.fixture
    def target(self, crm: Crm) -> Iterator[Contacts]:
        with previewed_target(crm.dev) as contacts:
            yield contacts

    def previewing(self, crm: Crm, target: Contacts, **options: str) -> Driver:
        return self.driver(crm.dev.agent, update_contacts, target.resource, crm.folder, **options)

    def test_a_write_that_its_preview_allows_does_not_pause(self, crm, target):
        told = self.previewing(crm, target).call(CHANGE)
        assert isinstance(told, str) and "not run again" not in told
        assert target.writes == [{"phone": "556"}]

    def test_a_hold_after_the_preview_is_written_once(self, crm, target):
        agent = self.previewing(crm, target)
        paused = agent.call(CLEARING)
        crm.dev.reviewer.approve(*paused.intent_ids)
        assert "not run again" not in agent.resume(paused)
        assert target.writes == [{"phone": ""}]

    def test_a_slow_preview_is_told_and_does_not_pause(self, crm, target, monkeypatch):
        monkeypatch.setattr("quorum_gate._calls.previews.PREVIEW_SECONDS", 0.1)
        target.may_read.clear()
        told = self.previewing(crm, target).call(CHANGE)
        assert "may still make the write by itself. Do not repeat this call." in told
        target.may_read.set()
        (intent,) = crm.dev.agent.intents(resource=target.resource)
        crm.dev.agent.wait(intent.id, until="done", timeout=DEADLINE_SECONDS)
        assert len(target.writes) == 1
