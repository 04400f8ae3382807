"""The judge finds each kind of bad evidence, and accepts the good one that is closest to it."""

from __future__ import annotations

import unittest
from dataclasses import replace

from .judge import Evidence, Start, judge
from .script import Write, run_once
from .story import Event, Job, Keys, Moment, Refusal, Trouble, generate

DEBIT, CREDIT, REFUND = Write("debit", 9), Write("credit", 900), Write("refund", 9)
NOTICE = Write("job-failed", 0)
TRANSFER = Job("""
post(1, "debit", 9)
try:
    post(2, "credit", 900)
except BaseException:
    post(3, "refund", 9)
    raise
""")
REJECTED = replace(TRANSFER, refusal=Refusal(CREDIT, is_lasting=True))
REJECTED_ONCE = replace(TRANSFER, refusal=Refusal(CREDIT, is_lasting=False))
SIGNALLED = replace(TRANSFER, troubles=(Trouble(Event.SIGNAL_SCRIPT, Moment.BEFORE, step=2),))
PAYMENTS = Job('post(1, "debit", 9)\npost(2, "credit", 900)')
SKIPPING = Job('if not get("debit"): post(1, "debit", 9)\npost(2, "credit", 900)')
FAILED = Start(exit_code=1, has_run=True)
ASKS = Start(exit_code=1, asks_to_accept=[NOTICE])
LATER = Start(exit_code=0, is_after_finish=True, writes_at_exit=2)


def finished(*writes: Write, earlier: Start = FAILED, later: Start | None = None) -> Evidence:
    starts = [earlier, Start(exit_code=0, has_run=True, writes_at_exit=len(writes))]
    starts += [later] if later else []
    return Evidence(starts, list(writes), held=[CREDIT], approved=[CREDIT])


def failed(*writes: Write) -> Evidence:
    return Evidence([FAILED, FAILED], list(writes), was_refused=True, has_failed_by_itself=True)


def accepted(*writes: Write, listed: Write = NOTICE) -> Evidence:
    asks = replace(ASKS, asks_to_accept=[listed])
    return replace(finished(*writes, earlier=asks), was_refused=True)


GOOD = finished(DEBIT, CREDIT)
ENDS_EARLY = Start(exit_code=0, has_run=True, writes_at_exit=1)


class JudgeTest(unittest.TestCase):
    def check(self, *cases: tuple[Job, Evidence, str | None]) -> None:
        for number, (job, evidence, kind) in enumerate(cases):
            with self.subTest(number=number, kind=kind):
                found = [violation.kind for violation in judge(job, evidence)]
                self.assertEqual(found, [kind] if kind else [])

    def test_target_must_be_as_after_one_run(self) -> None:
        self.check(
            (TRANSFER, GOOD, None),
            (TRANSFER, finished(DEBIT, DEBIT, CREDIT), "write is repeated"),
            (TRANSFER, finished(DEBIT, REFUND, CREDIT), "script took another path"),
            (TRANSFER, finished(DEBIT), "write is missing"),
            (TRANSFER, finished(CREDIT, DEBIT), "writes are out of order"),
            (TRANSFER, replace(GOOD, approved=[]), "write without approval"),
        )

    def test_job_may_fail_only_as_a_single_run_would(self) -> None:
        once = replace(PAYMENTS, refusal=REJECTED_ONCE.refusal)
        interrupted = replace(failed(DEBIT, REFUND), has_failed_by_itself=False)
        self.check(
            (REJECTED, failed(DEBIT, REFUND), None),
            (REJECTED_ONCE, failed(DEBIT, REFUND), None),
            (REJECTED, failed(DEBIT, REFUND, REFUND), "write is repeated"),
            (REJECTED, finished(DEBIT, REFUND), "failed job exits with 0"),
            (REJECTED, interrupted, "job cannot be finished"),
            (TRANSFER, failed(DEBIT, REFUND), "job cannot be finished"),
            (once, failed(DEBIT), "job cannot be finished"),
        )

    def test_only_accepted_writes_that_take_nothing_back_are_excused(self) -> None:
        after_refund = accepted(DEBIT, REFUND, CREDIT, listed=REFUND)
        self.check(
            (REJECTED_ONCE, accepted(DEBIT, NOTICE, CREDIT), None),
            (REJECTED_ONCE, finished(DEBIT, NOTICE, CREDIT), "script took another path"),
            (REJECTED_ONCE, accepted(DEBIT, NOTICE, NOTICE, CREDIT), "script took another path"),
            (REJECTED_ONCE, accepted(DEBIT, NOTICE, DEBIT, CREDIT), "write is repeated"),
            (REJECTED_ONCE, after_refund, "script took another path"),
            (TRANSFER, accepted(DEBIT, NOTICE, CREDIT), "script took another path"),
        )

    def test_job_that_is_given_up_must_be_as_after_its_failed_run(self) -> None:
        given_up = Evidence([FAILED], [DEBIT, REFUND], was_refused=True, was_given_up=True)
        self.check(
            (REJECTED_ONCE, given_up, None),
            (SIGNALLED, given_up, None),
            (SIGNALLED, finished(DEBIT, REFUND, CREDIT), "script took another path"),
            (TRANSFER, given_up, "job cannot be finished"),
            (REJECTED_ONCE, replace(given_up, writes=[DEBIT, REFUND, REFUND]), "write is repeated"),
        )

    def test_finished_job_must_run_nothing(self) -> None:
        runs, fails = replace(LATER, has_run=True), replace(LATER, exit_code=1)
        self.check(
            (TRANSFER, finished(DEBIT, CREDIT, later=LATER), None),
            (TRANSFER, finished(DEBIT, CREDIT, later=runs), "finished job starts again"),
            (TRANSFER, finished(DEBIT, CREDIT, later=fails), "finished job starts again"),
            (TRANSFER, replace(GOOD, starts=[ENDS_EARLY]), "write after the finish"),
        )

    def test_people_must_not_be_asked_needlessly(self) -> None:
        held, edited = replace(GOOD, held=[DEBIT, CREDIT]), replace(GOOD, was_edited=True)
        self.check(
            (SKIPPING, held, None),
            (TRANSFER, held, "needless hold"),
            (TRANSFER, finished(DEBIT, CREDIT, earlier=ASKS), "needless option"),
            (TRANSFER, edited, None),
            (replace(TRANSFER, honours_keys=True, keys=Keys.NONE), edited, None),
            (replace(TRANSFER, honours_keys=True), edited, "needless edit"),
        )

    def test_advice_must_work(self) -> None:
        ran, refused = replace(FAILED, was_advised=True), Start(exit_code=1, was_advised=True)
        silent = finished(DEBIT, CREDIT, earlier=replace(ASKS, asks_to_accept=[]))
        self.check(
            (TRANSFER, finished(DEBIT, CREDIT, earlier=ran), None),
            (TRANSFER, finished(DEBIT, CREDIT, earlier=refused), "advised command is refused"),
            (REJECTED_ONCE, replace(silent, was_refused=True), "earlier writes are not listed"),
        )


class ModelTest(unittest.TestCase):
    def test_refusal_reaches_the_error_handler(self) -> None:
        outcome = run_once(TRANSFER.source, CREDIT)
        self.assertEqual((outcome.writes, outcome.succeeds), ([DEBIT, REFUND], False))

    def test_reads_see_earlier_writes(self) -> None:
        twice = SKIPPING.source + '\nif not get("debit"): post(3, "debit", 9)'
        self.assertEqual(run_once(twice).writes, [DEBIT, CREDIT])

    def test_seeds_in_a_row_have_every_event_and_scripts_that_succeed(self) -> None:
        jobs = [generate(seed) for seed in range(500, 500 + len(Event))]
        self.assertEqual({job.troubles[0].event for job in jobs}, set(Event))
        self.assertTrue(all(run_once(job.source).succeeds for job in jobs))
