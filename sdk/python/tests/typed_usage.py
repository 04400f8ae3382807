"""Checked by mypy, never run: callers keep their types. An unused ignore is an error."""

from quorum_gate import AsyncGate, Gate, Intent

gate = Gate()


@gate.guard(resource="notes", context=lambda text: {"reason": text})
def write(text: str) -> int:
    return len(text)


@gate.guard(resource="notes", context={"team": "support"})
async def write_async(text: str) -> int:
    return len(text)


async def main() -> tuple[int, int, Intent, Intent]:
    write(5)  # type: ignore[arg-type]
    gate.write("notes", {}, kye="k")  # type: ignore[call-arg]
    print((await AsyncGate().write("notes", {"text": "a"}, key="k")).intent_id)
    gate.submit("notes", {}, kye="k")  # type: ignore[call-arg]
    return write("a"), await write_async("a"), gate.wait("i"), await AsyncGate().wait("i")
