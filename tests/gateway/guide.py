"""The files, commands and messages that the guide prints."""

import re
from pathlib import Path

PAGE = (Path(__file__).parents[2] / "docs/guides/agents/gateway.md").read_text()
EXAMPLE_INTENT = "int_2c2846cac3071a90"


def block(words: str) -> str:
    """The one code block that contains these words."""
    blocks: list[str] = re.findall(r"^```\w+\n(.*?)^```", PAGE, re.M | re.S)
    [found] = [text for text in blocks if words in text]
    return found


def shows(words: str, message: str) -> bool:
    """Whether the block with these words shows the message, where `…` stands for any text."""
    parts = " ".join(block(words).split()).split("…")
    return re.fullmatch(".*".join(re.escape(part.strip()) for part in parts), message) is not None
