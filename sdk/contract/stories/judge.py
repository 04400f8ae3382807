"""The six properties that every history must have, whatever its entrance.

The target cannot see who made a write. Where several calls could have made it, a history passes if
any choice explains it.
"""

from __future__ import annotations

import itertools
from collections.abc import Hashable, Iterator
from dataclasses import dataclass

from .history import Answer, Attempt, History, Review, Write
from .story import HELD_ABOVE, Call, Destination, IfEqual


@dataclass(frozen=True)
class Violation:
    kind: str
    detail: str


def judge(history: History) -> list[Violation]:
    if any(attempt.call.destination for attempt in history.attempts):
        return [*_gate_writes_once(history), *_answers_about_the_gate_are_true(history)]
    return [
        *_successes_are_true(history),
        *_nothing_is_written_twice(history),
        *_writes_were_allowed(history),
        *_approved_calls_complete(history),
        *_allowed_calls_complete(history),
        *_resumes_repeat_nothing(history),
    ]


def _successes_are_true(history: History) -> Iterator[Violation]:
    """1. A caller who is told of a success has its own write, repeats its own key or invocation,
    or asked to join. One who cannot be told from a retry learns that the result is an earlier one.
    """
    writes = {write.receipt: write for write in history.writes}
    successes: dict[Write, list[Attempt]] = {}
    for attempt in history.attempts:
        if attempt.told.answer is not Answer.SUCCESS:
            continue
        write = writes.get(attempt.told.receipt or "")
        if write is None or not _asks_for(history, attempt.call, write):
            yield Violation("success without its write", f"{attempt.call} got {attempt.told}")
        elif write.undone_at < attempt.began:
            yield Violation("success of an undone write", f"{attempt.call} got {write.receipt}")
        else:
            successes.setdefault(write, []).append(attempt)
    for write, told in successes.items():
        earlier = {one.call for one in history.attempts if one.began < write.at}
        owners = [call for call in earlier if _asks_for(history, call, write)]
        if not any(all(_may_share(history, one, owner) for one in told) for owner in owners):
            numbers = sorted({one.call.number for one in told})
            yield Violation("success of another's write", f"calls {numbers} got {write.receipt}")


def _may_share(history: History, attempt: Attempt, owner: Call) -> bool:
    """Whether the attempt may get the result of the write that `owner` made."""
    call = attempt.call
    if call == owner or call.if_equal is IfEqual.JOIN:
        return True
    if call.key != owner.key or not attempt.told.is_earlier:
        return False
    tries = [one for one in _attempts_of(history, call) if one.began <= attempt.began]
    # It repeats its own invocation if another call carried out the intent that it was waiting for.
    is_repeat = call.key is not None or _has_waited_for(history, attempt, attempt.told.intent)
    return is_repeat or any(_looks_like_retry(history, one, owner) for one in tries)


def _looks_like_retry(history: History, attempt: Attempt, owner: Call) -> bool:
    """The owner has left without its result, or the same client is still waiting for it."""
    earlier = [one for one in _attempts_of(history, owner) if one.began < attempt.began]
    if not earlier:
        return False
    is_waiting = owner.client == attempt.call.client and earlier[-1].ended > attempt.began
    return is_waiting or earlier[-1].told.answer is not Answer.SUCCESS


def _nothing_is_written_twice(history: History) -> Iterator[Violation]:
    """2. No key writes the same content twice, and no approval is used twice. An attempt without
    a key writes once, and its retry does not write while the first write is in doubt.
    """
    choices = [spent for write in history.writes if (spent := _could_spend(history, write))]
    if not any(len(set(choice)) == len(choice) for choice in itertools.product(*choices)):
        yield Violation("key or attempt wrote twice", "there are more writes than they explain")
    for write in history.writes:
        approvals = _approvals_for(history, write)
        uses = [one for one in history.writes if one.at <= write.at and _is_same(one, write)]
        if approvals and len(uses) > len(approvals):
            yield Violation("approval used twice", f"{write.receipt} has none of its own")
        makers = _in_flight(history, write)
        if makers and all(_retries_doubt(history, one) for one in makers):
            yield Violation("write in doubt repeated", f"{makers[0].call} made {write.receipt}")


def _could_spend(history: History, write: Write) -> set[Hashable]:
    """The keys and attempts, one of which the write has used up."""
    spent: set[Hashable] = set()
    for attempt in _in_flight(history, write):
        call = attempt.call
        if call.key is not None:
            spent.add((call.key, call.place, call.amount))
        else:
            # An approved write may run at any time, and uses up its approval instead.
            spent.add(write if call.amount > HELD_ABOVE else attempt)
    return spent


def _retries_doubt(history: History, attempt: Attempt) -> bool:
    lost = [write for write in history.writes if write.is_answer_lost and write.at < attempt.began]
    # An approved call may write in the background, while only an equal one is being sent.
    makers = [
        {one.call for one in _in_flight(history, write)}
        | {review.call for review in _approvals_for(history, write)}
        for write in lost
    ]
    return attempt.call.if_equal is not IfEqual.IGNORE and {attempt.call} in makers


def _writes_were_allowed(history: History) -> Iterator[Violation]:
    """3. The target receives what was allowed, in the place for which it was allowed."""
    for write in history.writes:
        needs_approval = write.amount > HELD_ABOVE
        if not (_approvals_for(history, write) if needs_approval else _in_flight(history, write)):
            yield Violation("write not allowed", f"nobody allowed {write.amount} in {write.place}")


def _approved_calls_complete(history: History) -> Iterator[Violation]:
    """4. An approved call can be completed in its own place, unless a guarantee stops it."""
    for review in history.reviews:
        if review.approved_amount is None:
            continue
        uses = [write for write in history.writes if review in _approvals_for(history, write)]
        for retry in history.attempts:
            is_due = retry.began > review.at and _has_waited_for(history, retry, review.intent)
            if not is_due or retry.told.answer is Answer.NOTHING:
                continue
            is_used = any(write.at < retry.ended for write in uses)
            if not is_used and not _is_stopped_by_guarantee(history, retry, review):
                yield Violation("approved call not completed", f"{retry.call} got {retry.told}")
                break


def _allowed_calls_complete(history: History) -> Iterator[Violation]:
    """4. So can a call that policy allows. No guarantee stops the first of its key and content."""
    for attempt in history.attempts:
        call = attempt.call
        if call.amount > HELD_ABOVE or attempt.told.answer is Answer.NOTHING:
            continue
        others = (one for one in history.attempts if one is not attempt)
        is_first = not any(
            _is_same(one.call, call) or (call.key is not None and one.call.key == call.key)
            for one in others
            if one.began < attempt.ended
        )
        if is_first and not any(attempt in _in_flight(history, one) for one in history.writes):
            yield Violation("allowed call not completed", f"{call} got {attempt.told}")


def _resumes_repeat_nothing(history: History) -> Iterator[Violation]:
    """5. Each call of a script writes once, however often its run is resumed. After a success, it
    gets the same result again, marked as an earlier one. Policy alone decides what is held.
    """
    for call in dict.fromkeys(one.call for one in history.attempts if one.call.is_in_script):
        attempts = _attempts_of(history, call)
        # A script makes one call at a time, so here the maker of each write is known.
        made = [one for one in history.writes if set(attempts) & set(_in_flight(history, one))]
        if len(made) > 1:
            yield Violation("resume wrote again", f"{call} made {made[1].receipt}")
            continue
        answers = [one.told for one in attempts if one.told.answer is not Answer.NOTHING]
        for before, told in itertools.pairwise(answers):
            is_replayed = told.receipt == before.receipt and told.is_earlier
            if before.answer is Answer.SUCCESS and not is_replayed:
                yield Violation("resume lost a result", f"{call} got {told}")
        if call.amount <= HELD_ABOVE and any(told.answer is Answer.HELD for told in answers):
            yield Violation("resume held an allowed call", str(call))


def _gate_writes_once(history: History) -> Iterator[Violation]:
    """2 to 4, for calls with a destination. The gate may write after the call has ended, but no two
    calls of such a story are equal, so the call of each write is known.
    """
    calls = list(dict.fromkeys(attempt.call for attempt in history.attempts))
    for write in history.writes:
        is_asked_for = any(_asks_for(history, call, write) for call in calls)
        if not (_approvals_for(history, write) if write.amount > HELD_ABOVE else is_asked_for):
            yield Violation("write not allowed", f"nobody allowed {write.amount} in {write.place}")
        if not write.is_by_gate:
            yield Violation("caller wrote instead of the gate", write.receipt)
    approved = {one.call for one in history.reviews if one.approved_amount is not None}
    for call in calls:
        writes = _writes_of(history, call)
        if len(writes) > 1:
            yield Violation("call wrote twice", f"{call} made {writes[1].receipt}")
        if not writes and call in approved:
            yield Violation("approved call not completed", str(call))
        if not writes and call.amount <= HELD_ABOVE and _answered(history, call):
            yield Violation("allowed call not completed", str(call))


def _answers_about_the_gate_are_true(history: History) -> Iterator[Violation]:
    """6. A caller who is told that nothing was written, or that a person must decide, has no write
    yet, and gets none without an approval. If the gate writes by itself, nobody is asked to repeat.
    """
    for call in dict.fromkeys(attempt.call for attempt in history.attempts):
        writes, attempts = _writes_of(history, call), _answered(history, call)
        if attempts and call.amount > HELD_ABOVE and attempts[0].told.answer is not Answer.HELD:
            yield Violation("hold not reported", f"{call} got {attempts[0].told}")
        for attempt in attempts:
            told, detail = attempt.told, f"{call} got {attempt.told}"
            if told.answer is Answer.SUCCESS and not any(one.at < attempt.ended for one in writes):
                yield Violation("success without its write", detail)
            if told.answer in (Answer.HELD, Answer.REFUSED) and any(
                one.at < attempt.began or not _approvals_for(history, one) for one in writes
            ):
                yield Violation("told that nothing was written", detail)
            if told.asks_for_repeat and call.destination is Destination.ON_APPROVAL:
                yield Violation("asked to repeat the gate's write", detail)


def _is_stopped_by_guarantee(history: History, retry: Attempt, review: Review) -> bool:
    """An equal write may be running or in doubt, or the call waits its turn behind a held one."""
    if retry.told.answer is Answer.UNKNOWN:
        earlier = (write for write in history.writes if write.at < retry.ended)
        return any(_asks_for(history, retry.call, write) for write in earlier)
    decided = {one.intent for one in history.reviews if one.at < retry.began}
    answers = (one.told for one in history.attempts if one.ended < retry.began)
    held = {told.intent for told in answers if told.answer is Answer.HELD} - decided
    return bool(held) and retry.told.answer is Answer.HELD and retry.told.intent == review.intent


def _has_waited_for(history: History, attempt: Attempt, intent: str | None) -> bool:
    """Whether an earlier attempt of the same call was told that this intent is held."""
    earlier = (one.told for one in _attempts_of(history, attempt.call) if one.ended < attempt.began)
    return any(told.answer is Answer.HELD and told.intent == intent for told in earlier)


def _asks_for(history: History, call: Call, write: Write) -> bool:
    """Whether the write is what the call asked for, or what a reviewer made of that."""
    revised = {review.call.amount for review in _approvals_for(history, write)}
    return call.place == write.place and call.amount in {write.amount, *revised}


def _approvals_for(history: History, write: Write) -> list[Review]:
    return [
        review
        for review in history.reviews
        if review.at < write.at
        and (review.call.place, review.approved_amount) == (write.place, write.amount)
    ]


def _in_flight(history: History, write: Write) -> list[Attempt]:
    """The attempts that could have made the write."""
    running = (one for one in history.attempts if one.began < write.at < one.ended)
    return [one for one in running if _asks_for(history, one.call, write)]


def _attempts_of(history: History, call: Call) -> list[Attempt]:
    return [attempt for attempt in history.attempts if attempt.call == call]


def _answered(history: History, call: Call) -> list[Attempt]:
    return [one for one in _attempts_of(history, call) if one.told.answer is not Answer.NOTHING]


def _writes_of(history: History, call: Call) -> list[Write]:
    return [write for write in history.writes if _asks_for(history, call, write)]


def _is_same(one: Call | Write, other: Call | Write) -> bool:
    return (one.place, one.amount) == (other.place, other.amount)
