"""`qgate hook`, with this driver as Claude Code. A client is a session, and a place a directory."""

from __future__ import annotations

import itertools
from typing import Any

from .. import wire
from ..history import Answer, Told
from ..story import Abilities, Trouble
from .base import Driver, Request, intent_in, told_in

_USES = itertools.count()


class Hook(Driver):
    # Claude Code reports a tool that got no answer as failed, not as in doubt.
    variants = (Abilities(troubles=(Trouble.GATE_ANSWER_LOST, Trouble.SLOW), joins_retries=True),)

    async def call(self, request: Request) -> Told:
        listen = ("hook", "--listen", f"{wire.HOST}:0")
        port = await self.once("hook", lambda: self.start_server(*listen))
        use = {
            "session_id": f"{request.story.name}-{request.call.client}",
            "cwd": f"/{request.call.place}",
            "tool_name": request.tool or "Write",
            "tool_use_id": f"toolu_{next(_USES)}",
        }

        async def event(name: str, **members: object) -> Any:
            answer = await wire.post(port, "/", {"hook_event_name": name, **use, **members}, {})
            return answer.json().get("hookSpecificOutput", {})

        output = await event("PreToolUse", tool_input=request.payload)
        if output.get("permissionDecision") == "deny":
            reason = output["permissionDecisionReason"]
            return _denial_for_destination(reason) if request.tool else _denial(reason)
        arguments = output.get("updatedInput", request.payload)
        receipt = await self.world.target.write(request.call.place, arguments)
        await event("PostToolUse", tool_input=arguments, tool_response=receipt)
        return Told(Answer.SUCCESS, receipt=receipt)


def _denial_for_destination(reason: str) -> Told:
    """The hook also denies a call that the gate carries out, so that the tool does not run."""
    answer = Answer.UNKNOWN
    if "was carried out" in reason:
        answer = Answer.SUCCESS
    elif "Held" in reason:
        answer = Answer.HELD
    elif "Nothing" in reason:
        answer = Answer.REFUSED
    return told_in(reason, answer, intent_in(reason))


def _denial(reason: str) -> Told:
    if "Once it is approved" in reason:
        return Told(Answer.HELD, intent_in(reason))
    is_unknown = "in doubt" in reason or "being carried out" in reason
    return Told(Answer.UNKNOWN if is_unknown else Answer.REFUSED, intent_in(reason), detail=reason)
