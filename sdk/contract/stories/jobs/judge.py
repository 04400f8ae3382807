"""Compares the evidence of a job's story with a single run of its script."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace

from ..judge import Violation
from ..story import HELD_ABOVE
from .script import Outcome, Write, takes_back
from .story import Event, Job, Keys


@dataclass
class Start:
    """One execution of the command line."""

    exit_code: int | None = None
    has_run: bool = False
    """Whether the script began."""
    is_after_finish: bool = False
    """Whether it began after another start had exited with 0."""
    was_advised: bool = False
    """Whether its command is the one that the previous start printed."""
    writes_at_exit: int = 0
    """The number of writes that the target had when it ended."""
    asks_to_accept: list[Write] | None = None
    """If it refused to go on without an option, the earlier writes that it listed."""


@dataclass
class Evidence:
    starts: list[Start] = field(default_factory=list)
    writes: list[Write] = field(default_factory=list)
    """What the target has written."""
    held: list[Write] = field(default_factory=list)
    approved: list[Write] = field(default_factory=list)
    was_refused: bool = False
    """Whether a reviewer has rejected a write, or a write has failed."""
    was_edited: bool = False
    """Whether the operator was told to make the script skip some writes."""
    has_failed_by_itself: bool = False
    """Whether the story ended because undisturbed starts failed at the story's refusal."""
    was_given_up: bool = False
    """Whether it ended because the operator was shown a write that took back an earlier one."""

    @property
    def accepted(self) -> list[Write]:
        """The earlier writes that the operator was shown, and has accepted."""
        listed: Counter[Write] = Counter()
        for start in self.starts:
            listed |= Counter(start.asks_to_accept or ())
        return list(listed.elements())


def judge(job: Job, evidence: Evidence) -> list[Violation]:
    return [
        *_target_is_as_after_one_run(job, evidence),
        *_finished_job_runs_nothing(evidence),
        *_large_writes_were_approved(evidence),
        *_people_are_not_asked_needlessly(job, evidence),
        *_advice_works(evidence),
    ]


def _target_is_as_after_one_run(job: Job, evidence: Evidence) -> Iterator[Violation]:
    has_finished = any(start.exit_code == 0 for start in evidence.starts)
    outcomes = [outcome for outcome in job.outcomes() if outcome.succeeds]
    if evidence.was_given_up and (detour := job.detour()):
        # The failed start may have been interrupted in its clean-up.
        outcomes = [replace(detour, writes=detour.writes[: len(evidence.writes)])]
    elif not has_finished:
        outcomes = [outcome for outcome in job.outcomes() if _fails_for_good(job, outcome)]
        if not (outcomes and evidence.has_failed_by_itself):
            yield Violation("job cannot be finished", f"after {len(evidence.starts)} starts")
            return
    if not outcomes:
        yield Violation("failed job exits with 0", "a single run of the script fails")
    elif not any(_matches(job, evidence, outcome) for outcome in outcomes):
        written, expected = Counter(evidence.writes), Counter(outcomes[-1].writes)
        extra, missing = written - expected, expected - written
        if any(write in expected for write in extra):
            kind = "write is repeated"
        elif extra:
            kind = "script took another path"
        else:
            kind = "write is missing" if missing else "writes are out of order"
        detail = f"the target has {_list(evidence.writes)}, and not {_list(outcomes[-1].writes)}"
        yield Violation(kind, detail)


def _fails_for_good(job: Job, outcome: Outcome) -> bool:
    """A refusal that does not last is tried again, unless the script has written after it."""
    is_lasting = job.refusal is not None and job.refusal.is_lasting
    return not outcome.succeeds and (is_lasting or outcome.writes_after_refusal)


def _matches(job: Job, evidence: Evidence, outcome: Outcome) -> bool:
    if evidence.writes == outcome.writes:
        return True
    # A write can succeed after the script has reacted to an error, if the operator accepts that.
    if not job.detour() or not evidence.accepted or takes_back(evidence.accepted):
        return False
    written, expected = Counter(evidence.writes), Counter(outcome.writes)
    return written == expected | Counter(evidence.accepted)


def _finished_job_runs_nothing(evidence: Evidence) -> Iterator[Violation]:
    for number, start in enumerate(evidence.starts, 1):
        if start.is_after_finish and (start.has_run or start.exit_code != 0):
            what = "ran the script" if start.has_run else f"exited with {start.exit_code}"
            yield Violation("finished job starts again", f"start {number} {what}")
        if start.exit_code == 0 and (late := evidence.writes[start.writes_at_exit :]):
            yield Violation("write after the finish", f"{_list(late)} after start {number}")


def _large_writes_were_approved(evidence: Evidence) -> Iterator[Violation]:
    large = Counter(write for write in evidence.writes if write.amount > HELD_ABOVE)
    if unapproved := large - Counter(evidence.approved):
        yield Violation("write without approval", _list(unapproved.elements()))


def _people_are_not_asked_needlessly(job: Job, evidence: Evidence) -> Iterator[Violation]:
    # A start that leaves the earlier path is held by design. Only these scripts have a reason to.
    may_diverge = job.skips_its_writes or job.is_refused_once
    small = [write for write in evidence.held if write.amount <= HELD_ABOVE]
    if small and not may_diverge:
        yield Violation("needless hold", f"the policy allows {_list(small)}")
    # If a script fails by itself, any write that a later start leaves out may have been a clean-up.
    is_killed = any(trouble.event is Event.KILL_SCRIPT for trouble in job.troubles)
    may_ask = evidence.was_refused or job.detour() or (is_killed and job.skips_its_writes)
    if not may_ask and any(start.asks_to_accept is not None for start in evidence.starts):
        yield Violation("needless option", "no write was rejected or has failed")
    if evidence.was_edited and job.honours_keys and job.keys is not Keys.NONE:
        yield Violation("needless edit", "the target would have answered a repeat of the key")


def _advice_works(evidence: Evidence) -> Iterator[Violation]:
    for number, start in enumerate(evidence.starts, 1):
        if start.was_advised and not start.has_run and start.exit_code != 0:
            yield Violation("advised command is refused", f"start {number}")
        if start.asks_to_accept == []:
            yield Violation("earlier writes are not listed", f"start {number}")


def _list(writes: Iterable[Write]) -> str:
    return f"[{', '.join(map(str, writes))}]"
