//! Commands that clients sent to this node, forwarded to the leader.
//!
//! They are sent in batches over one stream, and their answers come back as they are ready.
//! Promise: an answer is returned when this node has applied it too, so that the caller can read
//! its own write. Invariant: a batch whose answer is lost goes back into the queue and to the next
//! leader, which recognises what was already committed.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster_log::{Committed, ProposeError};
use ledger::forms::Reply;
use parking_lot::Mutex;
use proto::peer;
use proto::peer::command_reply::Result as Outcome;
use proto::peer::{CommandReply, ForwardError, ForwardReply, ForwardRequest};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use types::LogIndex;
use types::codec::decode;
use types::limits::FORWARDS_MAX;

use crate::peers::connections::{At, Purpose, was_not_sent};
use crate::propose::Proposed;
use crate::queue::Item;
use crate::route::Route;
use crate::shared::Core;

/// The delay after a leader has refused because it lost leadership.
const REST: Duration = Duration::from_millis(10);

/// Forwarded batches of one stream without an answer; `None` once the stream has ended.
type Open = Arc<Mutex<Option<HashMap<u64, Arc<Proposed>>>>>;

/// Sends batches to the leader.
pub(crate) struct Forwarder {
    core: Arc<Core>,
    stream: Option<Stream>,
}

struct Stream {
    route: Route,
    requests: mpsc::Sender<ForwardRequest>,
    open: Open,
    next: u64,
    /// The leader took all of the last batch that it answered.
    is_accepted: Arc<AtomicBool>,
}

impl Forwarder {
    pub(crate) fn new(core: Arc<Core>) -> Self {
        Self { core, stream: None }
    }

    /// Whether the leader of a route is known to accept batches.
    pub(crate) fn is_accepted(&self, route: Route) -> bool {
        let stream = self.stream.as_ref().filter(|stream| stream.route == route);
        stream.is_some_and(|stream| stream.is_accepted.load(Ordering::Relaxed))
    }

    /// Sends a batch on its route. If that fails, it goes back into the queue.
    pub(crate) async fn send(&mut self, route: Route, proposed: Arc<Proposed>) {
        let is_open = self
            .stream
            .as_ref()
            .is_some_and(|stream| stream.route == route && stream.open.lock().is_some());
        if !is_open {
            self.stream = self.connect(route);
        }
        let Some(stream) = &mut self.stream else {
            return proposed.give_back(false);
        };
        let Some(commands) = proposed.commands() else { return };
        let number = stream.next;
        stream.next += 1;
        match stream.open.lock().as_mut() {
            Some(open) => _ = open.insert(number, proposed),
            None => return proposed.give_back(false),
        }
        // If the stream has ended meanwhile, its end puts the batch back.
        _ = stream.requests.send(ForwardRequest { number, commands }).await;
    }

    fn connect(&self, route: Route) -> Option<Stream> {
        let address = self.core.address_of(route.leader)?;
        let client = self.core.peers.client(At::member(route.leader, &address), Purpose::Forward);
        let mut client = client.ok()?;
        let (requests, receiver) = mpsc::channel(FORWARDS_MAX);
        let open: Open = Arc::new(Mutex::new(Some(HashMap::new())));
        let is_accepted = Arc::new(AtomicBool::new(false));
        let (core, waiting, accepted) = (self.core.clone(), open.clone(), is_accepted.clone());
        tokio::spawn(async move {
            let mut was_sent = true;
            let ended = async {
                let opened = client.forward(ReceiverStream::new(receiver)).await;
                was_sent = !opened.as_ref().is_err_and(was_not_sent);
                let mut replies = opened?.into_inner();
                while let Some(reply) = replies.message().await? {
                    let is_refused = reply.replies.iter().any(is_not_leader);
                    accepted.store(!is_refused, Ordering::Relaxed);
                    if is_refused {
                        // It has just lost leadership, and the next leader is not known yet.
                        tokio::time::sleep(REST).await;
                    }
                    answer(&core, &waiting, reply).await?;
                }
                Err::<(), _>(Status::unavailable("the leader ended the stream"))
            };
            let mut stopping = core.stopping.subscribe();
            let ended = tokio::select! {
                ended = ended => ended,
                _ = stopping.wait_for(|stopping| *stopping) => Ok(()),
            };
            accepted.store(false, Ordering::Relaxed);
            let left = waiting.lock().take().unwrap_or_default();
            let mut left: Vec<_> = left.into_iter().collect();
            // Later ones first, so that earlier ones end up before them in the queue.
            left.sort_unstable_by_key(|(number, _)| std::cmp::Reverse(*number));
            if let Err(status) = ended {
                tracing::debug!(leader = route.leader, why = status.message(), "forwarding ended");
                // A stopped leader refuses at once, and the next one is not known yet.
                tokio::time::sleep(REST).await;
            }
            left.into_iter().for_each(|(_, proposed)| proposed.give_back(was_sent));
        });
        Some(Stream { route, requests, open, next: 0, is_accepted })
    }
}

fn is_not_leader(reply: &CommandReply) -> bool {
    reply.result == Some(Outcome::Error(ForwardError::NotLeader as i32))
}

/// Answers the commands of one batch.
async fn answer(core: &Core, open: &Open, reply: ForwardReply) -> Result<(), Status> {
    let number = reply.number;
    let proposed = open.lock().as_mut().and_then(|open| open.remove(&number));
    let taken = proposed.and_then(|proposed| Some((proposed.take_with_place()?, proposed)));
    let Some(((items, place), proposed)) = taken else {
        // It timed out meanwhile.
        return Ok(());
    };
    let answered = match Item::with_answers(items, reply.replies) {
        Ok(answered) => answered,
        Err(items) => {
            core.queue.put_back(items, true);
            return Err(Status::internal("a batch has not one answer per command"));
        }
    };
    let mut newest = LogIndex(0);
    let mut done = Vec::new();
    let (mut not_begun, mut unknown) = (Vec::new(), Vec::new());
    for (item, CommandReply { result }) in answered {
        match result {
            Some(Outcome::Committed(committed)) => match committed_of(&committed) {
                Ok(committed) => {
                    newest = newest.max(committed.index);
                    done.push((item, committed));
                }
                Err(_) => unknown.push(item),
            },
            Some(Outcome::Error(error)) => match ForwardError::try_from(error) {
                Ok(ForwardError::QueueFull) => item.refuse_full(),
                Ok(ForwardError::NotLeader) => not_begun.push(item),
                _ => unknown.push(item),
            },
            None => unknown.push(item),
        }
    }
    if !not_begun.is_empty() {
        proposed.put_back(not_begun, false);
    }
    core.queue.put_back(unknown, true);
    drop(place);
    finish(core, newest, done).await;
    Ok(())
}

/// Returns the answers once they are applied here.
async fn finish(core: &Core, newest: LogIndex, done: Vec<(Item, Committed)>) {
    let mut progress = core.listeners.progress.subscribe();
    let applied = progress.wait_for(|progress| progress.index >= newest);
    let is_here =
        tokio::time::timeout(core.config.read_wait, applied).await.is_ok_and(|w| w.is_ok());
    for (item, committed) in done {
        item.end(if is_here { Ok(committed) } else { Err(ProposeError::Unknown) });
    }
}

fn committed_of(committed: &peer::Committed) -> Result<Committed, types::codec::CodecError> {
    let reply: Reply = decode(&committed.reply, "reply")?;
    Ok(Committed { index: LogIndex(committed.index), term: committed.term, reply })
}
