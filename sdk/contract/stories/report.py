"""Prints a story for the person who has to understand its failure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from .judge import Violation

SHOWN_OF_A_KIND_MAX = 2


def show(
    entrance: str,
    variant: str,
    seed: int,
    violations: Sequence[Violation],
    sections: Mapping[str, Sequence[str]],
) -> None:
    print(f"\n== {entrance} ({variant}), seed {seed}")
    sections = {
        "violations": [f"{one.kind}: {one.detail}" for one in violations],
        **sections,
        "repeat": [f"scripts/test-stories {entrance} --seed {seed} --stories 1"],
    }
    for title, lines in sections.items():
        print(f"{title}:", *lines or ["none"], sep="\n    ")
    print(flush=True)
