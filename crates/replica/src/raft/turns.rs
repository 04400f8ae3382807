//! Requests and replies of one stream of entries take turns, so that no reply counts for a request
//! that was made after it.
//!
//! Raft knows that a node still leads by the send times of the requests that followers have
//! answered, and finds the request of a reply by its last entry. A request without entries, which
//! announces a commit, ends where the one before it ended: the reply to that one, read only now,
//! would count for both. A leader that was suspended for a while (its process was stopped, say)
//! would believe in a leadership that it has lost, and serve stale reads
//! (docs/development/decisions/0016-replies-take-turns.md).
//!
//! Invariant: when Raft reads a reply, no later request ends at the same entry, and none is made
//! until it has read it. A reply that must not count is left out: the next one says as much.
//!
//! That next reply comes up to a round trip later. So while entries on their way are not committed
//! yet, the commit of earlier ones gets no request of its own: it travels with the next entries.
//! And the commit of the last ones waits a moment for more, unless a follower waits for commits:
//! that halves the messages under a steady load.

use std::collections::VecDeque;
use std::sync::Arc;
use std::task::{Poll, Waker};
use std::time::Duration;

use failpoints::Bug;
use futures::{Stream, StreamExt as _, stream};
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

use crate::raft::types::{TypeConfig, Vote};

/// How long the commit of acknowledged entries waits for the next entries.
const COMMIT_DELAY: Duration = Duration::from_millis(2);

/// How long commits are announced at once after a follower has waited for one.
const AWAITED_FOR: Duration = Duration::from_secs(1);

/// The turns of one stream, owned by the reader of its replies. Its requests end with it: they hold
/// the log open, and might wait for a turn that never comes.
#[derive(Default)]
pub(crate) struct Turns(Arc<Mutex<State>>);

/// Where this node's log ends and how far it is committed, for the streams. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct LogEnds(Arc<Mutex<Ends>>);

#[derive(Default)]
struct Ends {
    last: Option<u64>,
    committed: Option<u64>,
    awaited_until: Option<Instant>,
    /// The newest vote that this node has begun to save.
    vote: Option<Vote>,
    /// Streams that wait for any of these to change.
    waiting: Vec<Waker>,
}

impl Ends {
    fn wake_at_change(&mut self, waker: &Waker) {
        if !self.waiting.iter().any(|other| other.will_wake(waker)) {
            self.waiting.push(waker.clone());
        }
    }
}

impl LogEnds {
    pub(crate) fn appended(&self, last: u64) {
        self.change(|ends| ends.last = Some(last));
    }

    pub(crate) fn committed(&self, index: Option<u64>) {
        self.change(|ends| ends.committed = index);
    }

    /// Raft saves a vote. It does so before it publishes any commit under that vote.
    pub(crate) fn voted(&self, vote: Vote) {
        self.change(|ends| ends.vote = Some(vote));
    }

    /// Whether this node has moved on to a later leadership than that of a request.
    fn has_outlived(&self, request: &AppendEntriesRequest<TypeConfig>) -> bool {
        self.0.lock().vote.is_some_and(|vote| vote.leader_id > request.vote.leader_id)
    }

    /// A follower has a caller that waits until it has applied what is committed.
    pub(crate) fn awaited(&self) {
        self.change(|ends| ends.awaited_until = Some(Instant::now() + AWAITED_FOR));
    }

    fn change(&self, change: impl FnOnce(&mut Ends)) {
        let mut ends = self.0.lock();
        change(&mut ends);
        ends.waiting.drain(..).for_each(Waker::wake);
    }

    /// Whether this is the last entry, and not committed; the next change wakes the caller then.
    fn is_open_end(&self, index: Option<u64>, waker: &Waker) -> bool {
        let mut ends = self.0.lock();
        let is_open = ends.last == index && ends.committed < index;
        if is_open {
            ends.wake_at_change(waker);
        }
        is_open
    }

    /// Whether this is the last entry, and no follower waits for its commit; the next change wakes
    /// the caller then.
    fn is_unhurried_end(&self, index: Option<u64>, waker: &Waker) -> bool {
        let mut ends = self.0.lock();
        let is_unhurried =
            ends.last == index && ends.awaited_until.is_none_or(|until| until <= Instant::now());
        if is_unhurried {
            ends.wake_at_change(waker);
        }
        is_unhurried
    }
}

#[derive(Default)]
struct State {
    /// The last entries of the requests that have no reply, oldest first.
    unanswered: VecDeque<Option<u64>>,
    /// The last entry of the newest request, if that had entries.
    sent_last: Option<u64>,
    /// Set once that request has its reply: until then a commit waits for more entries.
    delayed_until: Option<Instant>,
    /// Raft has a reply that it may not have read yet.
    is_reading: bool,
    has_ended: bool,
    /// Wakes the stream of requests when it has.
    waiting: Option<Waker>,
}

/// The last entry that a request covers.
pub(crate) fn end_of(request: &AppendEntriesRequest<TypeConfig>) -> Option<u64> {
    let last = request.entries.last().map(|entry| entry.log_id);
    last.or(request.prev_log_id).map(|id| id.index)
}

impl Turns {
    /// The requests as they are made: each at its turn.
    pub(crate) fn requests<S>(
        &self,
        mut input: S,
        ends: LogEnds,
    ) -> impl Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + use<S>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        let (shared, mut delay) = (self.0.clone(), None);
        stream::poll_fn(move |context| {
            // Locked while the request is made: no reply is read at the same time.
            let mut state = shared.lock();
            if state.has_ended {
                return Poll::Ready(None);
            }
            let newest = state.unanswered.back();
            if state.is_reading || newest.is_some_and(|end| ends.is_open_end(*end, context.waker()))
            {
                state.waiting = Some(context.waker().clone());
                return Poll::Pending;
            }
            if let Some(until) = state.delayed_until
                && ends.is_unhurried_end(state.sent_last, context.waker())
            {
                let delay = delay.get_or_insert_with(|| Box::pin(sleep_until(until)));
                if delay.deadline() != until {
                    delay.as_mut().reset(until);
                }
                std::task::ready!(delay.as_mut().poll(context));
            }
            let made = input.poll_next_unpin(context);
            if let Poll::Ready(Some(request)) = &made {
                // openraft checks its leadership first and reads the commit afterwards. A thread
                // that stalls in between pairs the old vote with a later leadership's commit, and
                // the follower would apply an entry that was overwritten. So check again.
                if ends.has_outlived(request) {
                    state.has_ended = true;
                    return Poll::Ready(None);
                }
                state.sent_last = request.entries.last().map(|entry| entry.log_id.index);
                state.delayed_until = None;
                state.unanswered.push_back(end_of(request));
            }
            made
        })
    }

    /// Raft has read the reply that it had.
    pub(crate) fn has_read(&self) {
        let mut state = self.0.lock();
        state.is_reading = false;
        if let Some(waker) = state.waiting.take() {
            waker.wake();
        }
    }

    /// The oldest request has its reply, which acknowledges everything up to an entry, or nothing.
    /// Returns whether Raft may read it; until [`Turns::has_read`] no request is made then.
    pub(crate) fn may_read(&self, acknowledges: Option<Option<u64>>) -> bool {
        let mut state = self.0.lock();
        state.unanswered.pop_front();
        if state.unanswered.is_empty() && state.sent_last.is_some() {
            state.delayed_until = Some(Instant::now() + COMMIT_DELAY);
        }
        if Bug::ReplyCountsForLater.is_planted() {
            return true;
        }
        let would_count_for_later = acknowledges
            .is_some_and(|upto| state.unanswered.front().is_some_and(|end| *end <= upto));
        state.is_reading = !would_count_for_later;
        state.is_reading
    }
}

impl Drop for Turns {
    fn drop(&mut self) {
        self.0.lock().has_ended = true;
        self.has_read();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::task::{Context, Wake};

    use futures::FutureExt as _;
    use futures::channel::mpsc;
    use openraft::impls::leader_id_adv::LeaderId;

    use super::*;
    use crate::raft::types::{Entry, LogId, Payload, Vote};

    /// Whether somebody was woken.
    #[derive(Default)]
    struct Woken(AtomicBool);

    impl Wake for Woken {
        fn wake(self: Arc<Self>) {
            self.0.store(true, Ordering::SeqCst);
        }
    }

    /// A request without entries that ends at one.
    fn ends_at(index: u64) -> AppendEntriesRequest<TypeConfig> {
        let leader_id = LeaderId { term: 1, node_id: 1 };
        AppendEntriesRequest {
            vote: Vote { leader_id, committed: true },
            prev_log_id: Some(LogId { leader_id, index }),
            entries: Vec::new(),
            leader_commit: None,
        }
    }

    #[test]
    fn a_reply_is_left_out_while_a_later_request_ends_where_it_does() {
        let (raft, made) = mpsc::unbounded();
        let turns = Turns::default();
        let mut requests = Box::pin(turns.requests(made, LogEnds::default()));
        let mut make = |index| {
            raft.unbounded_send(ends_at(index)).expect("it is open");
            assert!(requests.next().now_or_never().is_some(), "it is its turn");
        };
        make(7);
        make(7);
        make(8);
        assert!(!turns.may_read(Some(Some(7))), "the second ends there too");
        assert!(turns.may_read(Some(Some(7))), "the third ends behind it");
        turns.has_read();
        make(8);
        assert!(!turns.may_read(Some(Some(8))));
        assert!(turns.may_read(Some(Some(8))), "the last one");
    }

    #[test]
    fn a_request_is_not_sent_if_the_leadership_changed_while_it_was_made() {
        for (term, is_sent) in [(1, true), (2, false)] {
            let ends = LogEnds::default();
            let core = ends.clone();
            let made = stream::repeat_with(move || {
                core.voted(Vote { leader_id: LeaderId { term, node_id: 1 }, committed: true });
                ends_at(7)
            });
            let turns = Turns::default();
            let mut requests = Box::pin(turns.requests(made, ends));
            let sent = requests.next().now_or_never().expect("it is its turn");
            assert_eq!(sent.is_some(), is_sent, "term {term}");
        }
    }

    #[test]
    fn a_commit_waits_for_new_entries_or_for_the_end_of_those_on_their_way() {
        type Release = fn(&LogEnds, &Turns);
        let releases: [Release; 3] = [
            |ends, _| ends.appended(9),
            |ends, _| ends.committed(Some(8)),
            |_, turns| {
                assert!(turns.may_read(Some(Some(8))), "nothing hides this reply");
                turns.has_read();
            },
        ];
        for release in releases {
            let (raft, made) = mpsc::unbounded();
            let (turns, ends) = (Turns::default(), LogEnds::default());
            let mut requests = Box::pin(turns.requests(made, ends.clone()));
            ends.appended(8);
            ends.committed(Some(7));
            (0..2).for_each(|_| raft.unbounded_send(ends_at(8)).expect("it is open"));
            assert!(requests.next().now_or_never().is_some());
            let woken = Arc::new(Woken::default());
            let waker = Waker::from(woken.clone());
            let mut context = Context::from_waker(&waker);
            assert!(requests.poll_next_unpin(&mut context).is_pending());
            release(&ends, &turns);
            assert!(woken.0.load(Ordering::SeqCst));
            assert!(requests.poll_next_unpin(&mut context).is_ready());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_commit_of_the_last_entries_waits_a_moment_unless_a_follower_waits_for_it() {
        type Event = fn(&LogEnds);
        let cases: [(Event, Event, Duration); 4] = [
            // before the reply, while the commit waits, how long it waits
            (|_| {}, |_| {}, COMMIT_DELAY),
            (|_| {}, |ends| ends.appended(9), Duration::ZERO),
            (|_| {}, LogEnds::awaited, Duration::ZERO),
            (LogEnds::awaited, |_| {}, Duration::ZERO),
        ];
        // The same stream throughout: a follower's waiting is forgotten.
        let (raft, made) = mpsc::unbounded();
        let (turns, ends) = (Turns::default(), LogEnds::default());
        let mut requests = Box::pin(turns.requests(made, ends.clone()));
        for (at, (before, meanwhile, expected)) in cases.into_iter().cycle().take(5).enumerate() {
            let mut with_entry = ends_at(8);
            let log_id = with_entry.prev_log_id.expect("an entry");
            with_entry.entries.push(Entry { log_id, payload: Payload::Blank });
            ends.appended(8);
            raft.unbounded_send(with_entry).expect("it is open");
            assert!(requests.next().now_or_never().is_some(), "{at}");
            before(&ends);
            assert!(turns.may_read(Some(Some(8))));
            turns.has_read();
            ends.committed(Some(8));
            raft.unbounded_send(ends_at(8)).expect("it is open");
            let began = Instant::now();
            let (commit, ()) = tokio::join!(biased; requests.next(), async { meanwhile(&ends) });
            assert_eq!((commit.is_some(), began.elapsed()), (true, expected), "{at}");
            assert!(turns.may_read(Some(Some(8))));
            turns.has_read();
            tokio::time::advance(AWAITED_FOR).await;
        }
    }

    #[test]
    fn requests_end_when_nobody_reads_their_replies() {
        let (_raft, made) = mpsc::unbounded();
        let turns = Turns::default();
        let mut requests = Box::pin(turns.requests(made, LogEnds::default()));
        assert!(requests.next().now_or_never().is_none());
        drop(turns);
        assert!(matches!(requests.next().now_or_never(), Some(None)));
    }

    #[test]
    fn what_acknowledges_nothing_is_read() {
        let (raft, made) = mpsc::unbounded();
        let turns = Turns::default();
        let mut requests = Box::pin(turns.requests(made, LogEnds::default()));
        for _ in 0..2 {
            raft.unbounded_send(ends_at(7)).expect("it is open");
            assert!(requests.next().now_or_never().is_some());
        }
        assert!(turns.may_read(None));
    }

    #[test]
    fn no_request_is_made_while_raft_reads() {
        let (raft, made) = mpsc::unbounded();
        let turns = Turns::default();
        let mut requests = Box::pin(turns.requests(made, LogEnds::default()));
        raft.unbounded_send(ends_at(7)).expect("it is open");
        assert!(requests.next().now_or_never().is_some());
        assert!(turns.may_read(Some(Some(7))));
        raft.unbounded_send(ends_at(7)).expect("it is open");
        let woken = Arc::new(Woken::default());
        let waker = Waker::from(woken.clone());
        let mut context = Context::from_waker(&waker);
        assert!(requests.poll_next_unpin(&mut context).is_pending());
        assert!(!woken.0.load(Ordering::SeqCst));
        turns.has_read();
        assert!(woken.0.load(Ordering::SeqCst), "it is notified");
        assert!(requests.poll_next_unpin(&mut context).is_ready());
    }
}
