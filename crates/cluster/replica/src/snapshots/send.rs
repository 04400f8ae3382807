//! Sends a snapshot to another node: the files that it lacks, one by one, at a limited rate.
//!
//! Promise: it stays within its bandwidth limit, so that entries and heartbeats pass.

use std::fs::File;
use std::io;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use proto::peer::snapshot_part::Part;
use proto::peer::snapshot_reply::Reply;
use proto::peer::{
    SnapshotEnd, SnapshotFile, SnapshotHeader, SnapshotPart, SnapshotReply, SnapshotWanted,
};
use store::state::{Damage, Held, Snapshot};
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use types::limits::SNAPSHOT_CHUNK_BYTES;

use crate::peers::connections::Client;
use crate::raft::convert;
use crate::raft::state_machine::SnapshotDir;
use crate::raft::types::Vote;

/// Chunks read ahead of the connection.
const CHUNKS_AHEAD: usize = 4;

/// A receiver that is silent for this long is down; it may be busy comparing and installing.
const ANSWER_WITHIN: Duration = Duration::from_secs(300);

/// How often a receiver hears from a sender that is still verifying its snapshot.
const KEEP_ALIVE_EVERY: Duration = Duration::from_secs(10);

/// How often a receiver may request files for one snapshot: files that repeatedly arrive damaged
/// have another cause than the network.
pub(crate) const ROUNDS_MAX: u32 = 3;

/// The shared bandwidth limit of all snapshots that this node sends, in bytes per second.
#[derive(Clone)]
pub(crate) struct Pace {
    bytes_per_second: u64,
    free_from: Arc<Mutex<Instant>>,
}

impl Pace {
    pub(crate) fn new(bytes_per_second: u64) -> Self {
        let free_from = Arc::new(Mutex::new(Instant::now()));
        Self { bytes_per_second: bytes_per_second.max(1), free_from }
    }

    /// Waits until this many bytes may be sent.
    async fn pass(&self, bytes: usize) {
        let begins = {
            let mut free_from = self.free_from.lock();
            let begins = (*free_from).max(Instant::now());
            let micros = (bytes as u64).saturating_mul(1_000_000) / self.bytes_per_second;
            *free_from = begins + Duration::from_micros(micros);
            begins
        };
        tokio::time::sleep_until(begins).await;
    }
}

/// Sends a snapshot and waits until it is installed; the answer is the receiver's vote. A damaged
/// snapshot is recorded in `damage`, and is not sent.
pub(crate) async fn send(
    client: Client,
    vote: &Vote,
    snapshot: SnapshotDir,
    pace: &Pace,
    damage: &Damage,
) -> Result<Vote, Status> {
    let noted = damage.clone();
    // Newer ones are published meanwhile, and the oldest are deleted.
    let hold =
        move || Snapshot::open(&snapshot.0)?.hold().inspect_err(|error| noted.note_error(error));
    let snapshot = Arc::new(platform::blocking(hold).await.map_err(internal)?.map_err(internal)?);
    transmit(client, vote, &snapshot, pace, verify(snapshot.clone(), damage.clone())).await
}

/// Reads the whole snapshot in another thread, which stops if this future is dropped.
async fn verify(snapshot: Arc<Held>, damage: Damage) -> Result<(), Status> {
    let is_abandoned = Arc::new(AtomicBool::new(false));
    let _abandons = SetOnDrop(is_abandoned.clone());
    let verified = platform::blocking(move || snapshot.verify_contents(&is_abandoned)).await;
    verified.map_err(internal)?.inspect_err(|error| damage.note_error(error)).map_err(internal)
}

struct SetOnDrop(Arc<AtomicBool>);

impl Drop for SetOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

fn internal(error: impl std::fmt::Display) -> Status {
    Status::internal(format!("snapshot: {error}"))
}

/// `verification` runs before the first file is sent, so it costs nothing if the receiver is down.
async fn transmit(
    mut client: Client,
    vote: &Vote,
    snapshot: &Snapshot,
    pace: &Pace,
    verification: impl Future<Output = Result<(), Status>>,
) -> Result<Vote, Status> {
    let mut verification = Some(Box::pin(verification));
    let manifest = snapshot.manifest.to_bytes().into();
    let (parts, receiver) = mpsc::channel::<SnapshotPart>(CHUNKS_AHEAD);
    let parts = Parts(parts);
    parts.push(Part::Header(SnapshotHeader { vote: Some(convert::vote(vote)), manifest })).await?;
    let mut replies = within(client.snapshot(ReceiverStream::new(receiver))).await?.into_inner();
    for _ in 0..ROUNDS_MAX {
        match next(&mut replies).await? {
            Reply::Installed(vote) => return convert::vote_of(Some(vote)),
            Reply::Wanted(SnapshotWanted { files }) => {
                if let Some(first) = files.first()
                    && let Some(mut verification) = verification.take()
                {
                    loop {
                        match tokio::time::timeout(KEEP_ALIVE_EVERY, &mut verification).await {
                            Ok(verified) => break verified?,
                            // Naming a file again changes nothing for the receiver.
                            Err(_) => parts.push(Part::File(first.clone())).await?,
                        }
                    }
                }
                let sending = send_files(snapshot, files, pace, &parts);
                tokio::select! {
                    biased;
                    sent = sending => match sent {
                        // Its answer says why it disconnected.
                        Err(_) if parts.0.is_closed() => return Err(reason(&mut replies).await),
                        sent => sent?,
                    },
                    early = replies.message() => return Err(refusal(early)),
                }
            }
        }
    }
    match next(&mut replies).await? {
        Reply::Installed(vote) => convert::vote_of(Some(vote)),
        Reply::Wanted(_) => Err(Status::invalid_argument("files were requested too often")),
    }
}

/// Sends the requested files, and then the end marker.
async fn send_files(
    snapshot: &Snapshot,
    files: Vec<SnapshotFile>,
    pace: &Pace,
    parts: &Parts,
) -> Result<(), Status> {
    for file in files {
        if !snapshot.manifest.files.iter().any(|known| known.name == file.name) {
            return Err(Status::invalid_argument("a file was requested that does not exist"));
        }
        parts.push(Part::File(file.clone())).await?;
        send_file(&snapshot.dir, &file, pace, parts).await?;
    }
    parts.push(Part::End(SnapshotEnd {})).await
}

/// The answer of a receiver that accepts no more.
async fn reason(replies: &mut tonic::Streaming<SnapshotReply>) -> Status {
    match within(replies.message()).await {
        Ok(None) => Status::unavailable("the receiver of a snapshot disconnected"),
        answer => refusal(answer),
    }
}

/// An answer before everything was sent.
fn refusal(answer: Result<Option<SnapshotReply>, Status>) -> Status {
    match answer {
        Err(status) => status,
        Ok(Some(_)) => Status::invalid_argument("an answer before everything was sent"),
        Ok(None) => Status::unavailable("the receiver of a snapshot sent no answer"),
    }
}

/// The stream of a snapshot's parts.
struct Parts(mpsc::Sender<SnapshotPart>);

impl Parts {
    async fn push(&self, part: Part) -> Result<(), Status> {
        let gone = |_| Status::unavailable("the receiver of a snapshot disconnected");
        self.0.send(SnapshotPart { part: Some(part) }).await.map_err(gone)
    }
}

async fn send_file(
    dir: &Path,
    file: &SnapshotFile,
    pace: &Pace,
    parts: &Parts,
) -> Result<(), Status> {
    let failed =
        |error: &dyn std::fmt::Display| Status::internal(format!("{}: {error}", file.name));
    let (path, offset) = (dir.join(&file.name), file.offset);
    let opening = platform::blocking(move || {
        let mut open = File::open(path)?;
        open.seek(SeekFrom::Start(offset)).map(|_| open)
    });
    let mut open =
        opening.await.map_err(|error| failed(&error))?.map_err(|error| failed(&error))?;
    loop {
        let reading = platform::blocking(move || {
            let mut chunk = Vec::with_capacity(SNAPSHOT_CHUNK_BYTES);
            (&mut open).take(SNAPSHOT_CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
            Ok::<_, io::Error>((open, chunk))
        });
        let read = reading.await.map_err(|error| failed(&error))?;
        let (rest, chunk) = read.map_err(|error| failed(&error))?;
        if chunk.is_empty() {
            return Ok(());
        }
        open = rest;
        pace.pass(chunk.len()).await;
        parts.push(Part::Chunk(Bytes::from(chunk))).await?;
    }
}

async fn next(replies: &mut tonic::Streaming<SnapshotReply>) -> Result<Reply, Status> {
    let ended = || Status::unavailable("the receiver of a snapshot sent no answer");
    within(replies.message()).await?.and_then(|reply| reply.reply).ok_or_else(ended)
}

async fn within<T>(answer: impl Future<Output = Result<T, Status>>) -> Result<T, Status> {
    let late = |_| Status::deadline_exceeded("the receiver of a snapshot timed out");
    tokio::time::timeout(ANSWER_WITHIN, answer).await.map_err(late)?
}

#[cfg(test)]
mod tests {
    use std::fs::{self, OpenOptions};
    use std::path::PathBuf;

    use cluster_keys::seal::DataKey;
    use cluster_log::{Consistency, Log as _, Status as NodeStatus};
    use openraft::impls::leader_id_adv::LeaderId;
    use platform::net::TcpListener;
    use store::state::StateStore;
    use tempfile::TempDir;
    use tonic::Code;
    use types::{LogIndex, NodeId};

    use super::*;
    use crate::peers::connections::{At, LocalNode, Peers, Purpose};
    use crate::raft::apply::{self, Applied, Chunk};
    use crate::raft::types::{Entry, LogId, NodeAddress, Payload};
    use crate::{Config, Replica};

    const INDEX: u64 = 100;

    /// A snapshot of another node, and one node that is to receive it.
    struct Pair {
        _dirs: [TempDir; 2],
        snapshot: Snapshot,
        receiver: Arc<Replica>,
        client: Client,
    }

    impl Pair {
        async fn new() -> Self {
            let dirs = [tempfile::tempdir().expect("dir"), tempfile::tempdir().expect("dir")];
            let [own, other] = [dirs[0].path(), dirs[1].path()];
            let snapshot = {
                let state = StateStore::open(own, &store::MasterKey::new([7; 32])).expect("state");
                let mut chunk = Chunk::default();
                let leader_id = LeaderId { term: 9, node_id: 2 };
                let log_id = LogId { leader_id, index: INDEX };
                chunk.push(Entry { log_id, payload: Payload::Blank }, true);
                apply::apply(&state, &mut Applied::default(), chunk).expect("applied");
                state.checkpoint().expect("made")
            };
            let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
            let address = listener.local_addr().expect("bound").to_string();
            let shown = NodeAddress { peer: address.clone(), ..NodeAddress::default() };
            let config = Config::new(other.to_owned(), NodeId(1), shown, DataKey::draw());
            let receiver = Replica::start(config, Some(listener)).await.expect("start");
            receiver.wait_for_leader(Duration::from_secs(30)).await.expect("it leads");
            let NodeStatus { cluster_id, members, .. } = receiver.status();
            let wait = Duration::from_secs(30);
            let peers =
                Peers::new(cluster_id, LocalNode { node: NodeId(2), data: [2; 16] }, None, wait);
            let at = At { node: 1, address: &address, data: Some(members[0].incarnation) };
            let client = peers.client(at, Purpose::Snapshot).expect("a client");
            Self { _dirs: dirs, snapshot, receiver, client }
        }

        fn table(&self) -> PathBuf {
            let mut names = self.snapshot.manifest.files.iter().map(|file| &file.name);
            let name = names.find(|name| name.ends_with(".sst")).expect("a table");
            self.snapshot.dir.join(name)
        }

        async fn send(&self) -> Result<Vote, Status> {
            let vote = Vote { leader_id: LeaderId { term: 9, node_id: 2 }, committed: true };
            let (pace, unverified) = (Pace::new(u64::MAX), std::future::ready(Ok(())));
            transmit(self.client.clone(), &vote, &self.snapshot, &pace, unverified).await
        }

        async fn applied(&self) -> u64 {
            let read = self.receiver.read_point(Consistency::Stale, LogIndex(0));
            read.await.expect("it serves").index.0
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_damaged_byte_on_the_way_is_refused_and_stops_nobody() {
        let pair = Pair::new().await;
        let table = pair.table();
        let good = fs::read(&table).expect("read");
        let mut bad = good.clone();
        let middle = bad.len() / 2;
        bad[middle] ^= 1;
        fs::write(&table, bad).expect("write");
        let refused = pair.send().await.expect_err("damaged");
        assert_eq!(refused.code(), Code::DataLoss, "{refused}");
        assert!(pair.receiver.status().healthy);
        assert!(pair.applied().await < INDEX);

        fs::write(&table, good).expect("write");
        pair.send().await.expect("installed");
        assert!(pair.receiver.status().healthy);
        assert_eq!(pair.applied().await, INDEX);
        pair.receiver.shutdown().await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_snapshot_that_is_skipped_is_confirmed_after_a_sync_of_the_log() {
        let pair = Pair::new().await;
        pair.send().await.expect("installed");
        let before = pair.receiver.log_stats().syncs;
        pair.send().await.expect("skipped");
        assert!(pair.receiver.log_stats().syncs > before);
        pair.receiver.shutdown().await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_sender_learns_why_it_is_refused() {
        let pair = Pair::new().await;
        // More than was announced, and more than fits into a connection.
        let table = OpenOptions::new().write(true).open(pair.table()).expect("open");
        table.set_len(128 * 1024 * 1024).expect("room");
        let refused = pair.send().await.expect_err("refused");
        assert!(refused.message().contains("more bytes than it has"), "{refused}");
        pair.receiver.shutdown().await;
    }
}
