//! Paces a replication stream, so that a commit rarely needs a request of its own.
//!
//! While entries on their way are not committed yet, the commit of earlier ones travels with the
//! next entries. The commit of the last ones waits a moment for more, unless a follower waits for
//! commits. That halves the messages under a steady load.
//!
//! Invariant: a request waits only for a reply or for [`COMMIT_DELAY`], so a stream that Raft has
//! stopped still reaches its end.

use std::collections::VecDeque;
use std::sync::Arc;
use std::task::{Poll, Waker};
use std::time::Duration;

use futures::{Stream, StreamExt as _, stream};
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

use crate::raft::types::TypeConfig;

/// How long the commit of acknowledged entries waits for the next entries.
const COMMIT_DELAY: Duration = Duration::from_millis(2);

/// How long commits are announced at once after a follower has waited for one.
const AWAITED_FOR: Duration = Duration::from_secs(1);

/// The pacing of one stream, owned by the reader of its replies. Its requests end with it, because
/// they keep the log open and might wait for a reply that never comes.
#[derive(Default)]
pub(crate) struct Pacing(Arc<Mutex<State>>);

/// Where this node's log ends and how far it is committed, for the streams. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct LogEnds(Arc<Mutex<Ends>>);

#[derive(Default)]
struct Ends {
    last: Option<u64>,
    committed: Option<u64>,
    awaited_until: Option<Instant>,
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
    has_ended: bool,
    /// Wakes the stream of requests at a reply, or at the end.
    waiting: Option<Waker>,
}

/// The last entry that a request covers.
pub(crate) fn end_of(request: &AppendEntriesRequest<TypeConfig>) -> Option<u64> {
    let last = request.entries.last().map(|entry| entry.log_id);
    last.or(request.prev_log_id).map(|id| id.index)
}

impl Pacing {
    /// Takes each of Raft's requests when it is due.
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
            let mut state = shared.lock();
            if state.has_ended {
                return Poll::Ready(None);
            }
            let newest = state.unanswered.back();
            if newest.is_some_and(|end| ends.is_open_end(*end, context.waker())) {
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
                state.sent_last = request.entries.last().map(|entry| entry.log_id.index);
                state.delayed_until = None;
                state.unanswered.push_back(end_of(request));
            }
            made
        })
    }

    /// The oldest request has its reply.
    pub(crate) fn answered(&self) {
        let mut state = self.0.lock();
        state.unanswered.pop_front();
        if state.unanswered.is_empty() && state.sent_last.is_some() {
            state.delayed_until = Some(Instant::now() + COMMIT_DELAY);
        }
        if let Some(waker) = state.waiting.take() {
            waker.wake();
        }
    }
}

impl Drop for Pacing {
    fn drop(&mut self) {
        let mut state = self.0.lock();
        state.has_ended = true;
        if let Some(waker) = state.waiting.take() {
            waker.wake();
        }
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
    fn a_commit_waits_for_new_entries_or_for_the_end_of_those_on_their_way() {
        type Release = fn(&LogEnds, &Pacing);
        let releases: [Release; 3] = [
            |ends, _| ends.appended(9),
            |ends, _| ends.committed(Some(8)),
            |_, pacing| pacing.answered(),
        ];
        for release in releases {
            let (raft, made) = mpsc::unbounded();
            let (pacing, ends) = (Pacing::default(), LogEnds::default());
            let mut requests = Box::pin(pacing.requests(made, ends.clone()));
            ends.appended(8);
            ends.committed(Some(7));
            (0..2).for_each(|_| raft.unbounded_send(ends_at(8)).expect("it is open"));
            assert!(requests.next().now_or_never().is_some());
            let woken = Arc::new(Woken::default());
            let waker = Waker::from(woken.clone());
            let mut context = Context::from_waker(&waker);
            assert!(requests.poll_next_unpin(&mut context).is_pending());
            release(&ends, &pacing);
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
        let (pacing, ends) = (Pacing::default(), LogEnds::default());
        let mut requests = Box::pin(pacing.requests(made, ends.clone()));
        for (at, (before, meanwhile, expected)) in cases.into_iter().cycle().take(5).enumerate() {
            let mut with_entry = ends_at(8);
            let log_id = with_entry.prev_log_id.expect("an entry");
            with_entry.entries.push(Entry { log_id, payload: Payload::Blank });
            ends.appended(8);
            raft.unbounded_send(with_entry).expect("it is open");
            assert!(requests.next().now_or_never().is_some(), "{at}");
            before(&ends);
            pacing.answered();
            ends.committed(Some(8));
            raft.unbounded_send(ends_at(8)).expect("it is open");
            let began = Instant::now();
            let (commit, ()) = tokio::join!(biased; requests.next(), async { meanwhile(&ends) });
            assert_eq!((commit.is_some(), began.elapsed()), (true, expected), "{at}");
            pacing.answered();
            tokio::time::advance(AWAITED_FOR).await;
        }
    }

    #[test]
    fn requests_end_when_nobody_reads_their_replies() {
        let (_raft, made) = mpsc::unbounded();
        let pacing = Pacing::default();
        let mut requests = Box::pin(pacing.requests(made, LogEnds::default()));
        assert!(requests.next().now_or_never().is_none());
        drop(pacing);
        assert!(matches!(requests.next().now_or_never(), Some(None)));
    }

    #[test]
    fn a_stopped_stream_ends_with_its_last_reply() {
        let (pacing, ends) = (Pacing::default(), LogEnds::default());
        // A former leader never commits this entry.
        ends.appended(8);
        let mut requests = Box::pin(pacing.requests(stream::iter([ends_at(8)]), ends));
        assert!(matches!(requests.next().now_or_never(), Some(Some(_))));
        pacing.answered();
        assert!(matches!(requests.next().now_or_never(), Some(None)));
    }
}
