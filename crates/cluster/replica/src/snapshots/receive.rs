//! Receives a snapshot next to the live state; Raft then installs it.
//!
//! Promise: the old state serves until the new one is complete; an error leaves the old one. Files
//! damaged in transit are discarded and requested again, a limited number of times.

use std::sync::Arc;
use std::time::Duration;

use openraft::errors::Fatal;
use proto::peer::snapshot_part::Part;
use proto::peer::snapshot_reply::Reply;
use proto::peer::{SnapshotFile, SnapshotPart, SnapshotReply, SnapshotWanted};
use store::StoreError;
use store::state::{Incoming, MissingFile, StateStore};
use tokio::sync::{mpsc, oneshot};
use tonic::{Status, Streaming};

use crate::raft::convert;
use crate::raft::state_machine;
use crate::raft::types::{TypeConfig, Vote};
use crate::shared::Core;
use crate::snapshots::send::ROUNDS_MAX;

/// A sender that is silent for this long is down.
const PART_WITHIN: Duration = Duration::from_secs(60);

/// The stream of answers.
pub(crate) type Replies = mpsc::Sender<Result<SnapshotReply, Status>>;

/// Receives one snapshot, installs it and confirms that.
pub(crate) async fn receive(core: Arc<Core>, parts: Streaming<SnapshotPart>, replies: Replies) {
    // Two at a time would write to the same files.
    let Ok(_one) = core.receiving.try_lock() else {
        let busy = Status::unavailable("another snapshot is being received");
        _ = replies.send(Err(busy)).await;
        return;
    };
    let mut stopping = core.stopping.subscribe();
    let result = tokio::select! {
        result = receive_one(&core, parts, &replies) => result,
        _ = stopping.wait_for(|stopping| *stopping) => {
            Err(Status::unavailable("this node is stopping"))
        }
    };
    if let Err(status) = &result {
        tracing::warn!(why = status.message(), "a snapshot was not installed");
    }
    let reply =
        result.map(|vote| SnapshotReply { reply: Some(Reply::Installed(convert::vote(&vote))) });
    _ = replies.send(reply).await;
}

async fn receive_one(
    core: &Arc<Core>,
    mut parts: Streaming<SnapshotPart>,
    replies: &Replies,
) -> Result<Vote, Status> {
    let Some(Part::Header(header)) = next(&mut parts).await? else {
        return Err(Status::invalid_argument("a snapshot begins with its header"));
    };
    let vote = convert::vote_of(header.vote)?;
    let state = core.state.clone();
    let manifest = header.manifest;
    let Some((mut incoming, wanted)) = blocking(move || begin(&state, &manifest)).await? else {
        // It is here already; the answer that said so was lost.
        until_log_is_synced(core).await?;
        let vote = core.raft.with_raft_state(|state| *state.vote_ref()).await;
        return vote.map_err(|error| Status::unavailable(error.to_string()));
    };
    want(replies, wanted).await?;
    let mut rounds = 1;
    loop {
        incoming = take_files(&mut parts, incoming).await?;
        let checked = blocking(move || {
            let wanted = incoming.check()?;
            Ok((incoming, wanted))
        });
        let damaged;
        (incoming, damaged) = checked.await?;
        let Some(first) = damaged.first() else { break };
        let (name, files) = (first.name.clone(), damaged.len());
        tracing::warn!(name, files, rounds, "a part of a snapshot arrived damaged");
        if rounds == ROUNDS_MAX {
            let what = format!("{name} arrived damaged {rounds} times; nothing is installed");
            return Err(Status::data_loss(what));
        }
        rounds += 1;
        want(replies, damaged).await?;
    }
    let snapshot = blocking(move || incoming.finish()).await?;
    let snapshot = state_machine::with_meta(snapshot)
        .map_err(|error| Status::invalid_argument(error.to_string()))?;
    match core.raft.install_full_snapshot(vote, snapshot).await {
        Ok(response) => Ok(response.vote),
        Err(Fatal::<TypeConfig>::Stopped) => Err(Status::unavailable("this node is stopping")),
        Err(error) => Err(Status::internal(error.to_string())),
    }
}

/// Raft never sees a snapshot whose entries this node has applied already, but those may not be on
/// the disk yet. The leader takes the answer as the promise that they are.
async fn until_log_is_synced(core: &Core) -> Result<(), Status> {
    let failed = |error: &dyn std::fmt::Display| Status::unavailable(error.to_string());
    let (sender, synced) = oneshot::channel();
    let done = Box::new(move |result| _ = sender.send(result));
    core.log.append(Vec::new(), done).map_err(|error| failed(&error))?;
    synced.await.map_err(|error| failed(&error))?.map_err(|error| failed(&error))
}

/// Requests these files.
async fn want(replies: &Replies, files: Vec<MissingFile>) -> Result<(), Status> {
    let files = files.into_iter().map(|MissingFile { name, offset }| SnapshotFile { name, offset });
    let wanted = SnapshotWanted { files: files.collect() };
    let reply = SnapshotReply { reply: Some(Reply::Wanted(wanted)) };
    replies.send(Ok(reply)).await.map_err(|_| Status::cancelled("the sender disconnected"))
}

/// Receives what is sent, up to the end.
async fn take_files(
    parts: &mut Streaming<SnapshotPart>,
    mut incoming: Incoming,
) -> Result<Incoming, Status> {
    loop {
        match next(parts).await? {
            Some(Part::File(file)) => {
                incoming = blocking(move || {
                    incoming.file(&file.name, file.offset)?;
                    Ok(incoming)
                })
                .await?;
            }
            Some(Part::Chunk(bytes)) => {
                incoming = blocking(move || {
                    incoming.chunk(&bytes)?;
                    Ok(incoming)
                })
                .await?;
            }
            Some(Part::End(_)) => return Ok(incoming),
            Some(Part::Header(_)) => return Err(Status::invalid_argument("a second header")),
            None => return Err(Status::cancelled("the sender ended before the snapshot did")),
        }
    }
}

/// The missing files of a snapshot; `None` if the state is as new.
fn begin(
    state: &StateStore,
    manifest: &[u8],
) -> Result<Option<(Incoming, Vec<MissingFile>)>, StoreError> {
    let incoming = match state.receive(manifest) {
        Err(StoreError::NotNewer { .. }) => return Ok(None),
        received => received?,
    };
    let wanted = incoming.wanted()?;
    Ok(Some((incoming, wanted)))
}

async fn next(parts: &mut Streaming<SnapshotPart>) -> Result<Option<Part>, Status> {
    let late = |_| Status::deadline_exceeded("the sender of a snapshot timed out");
    let part = tokio::time::timeout(PART_WITHIN, parts.message()).await.map_err(late)??;
    Ok(part.and_then(|part| part.part))
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
) -> Result<T, Status> {
    match platform::blocking(work).await {
        Ok(result) => result.map_err(|error| Status::failed_precondition(error.to_string())),
        Err(error) => Err(Status::internal(error.to_string())),
    }
}
