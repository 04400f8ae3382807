//! Raft's calls to other nodes.
//!
//! Promise: a call that cannot be made, or is not answered in time, returns an error; nothing waits
//! for ever. Invariant: an answer is that of the node it was meant for, in this cluster.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt as _, stream};
use openraft::alias::{SnapshotOf, VoteOf};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{
    Backoff, RPCOption, RaftNetworkFactory, RaftNetworkV2, stream_append_sequential,
};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use parking_lot::Mutex;
use store::state::Damage;
use tokio::sync::watch;
use tokio::time::Instant;
use tonic::Status;

use crate::peers::connections::{At, Client, Peers, Purpose};
use crate::peers::held::{Held, HeldBytes};
use crate::peers::outstanding::Outstanding;
use crate::raft::convert;
use crate::raft::pacing::{LogEnds, Pacing, end_of};
use crate::raft::state_machine::SnapshotDir;
use crate::raft::types::{NodeAddress, TypeConfig};
use crate::snapshots::send;

/// Entries that are not acknowledged for this long are sent again, over a new stream. A disk may be
/// slow, but a follower that does not answer at all is down.
const ACKNOWLEDGED_WITHIN: Duration = Duration::from_secs(10);

/// Back-off between attempts to reach a node.
const REST_MIN: Duration = Duration::from_millis(20);

const REST_MAX: Duration = Duration::from_millis(500);

/// Creates the connections to each node.
pub(crate) struct Network {
    pub(crate) peers: Arc<Peers>,
    pub(crate) pace: send::Pace,
    pub(crate) held: HeldBytes,
    pub(crate) damage: Damage,
    pub(crate) ends: LogEnds,
    pub(crate) stopping: watch::Receiver<bool>,
}

impl Network {
    fn way(&self, target: u64, node: &NodeAddress, purpose: Purpose) -> PeerLink {
        PeerLink {
            peers: self.peers.clone(),
            target,
            address: node.clone(),
            purpose,
            pace: self.pace.clone(),
            held: self.held.clone(),
            damage: self.damage.clone(),
            ends: self.ends.clone(),
            stopping: self.stopping.clone(),
        }
    }
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = PeerLink;

    async fn new_client(&mut self, target: u64, node: &NodeAddress) -> PeerLink {
        self.way(target, node, Purpose::Append)
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &NodeAddress) -> PeerLink {
        self.way(target, node, Purpose::Urgent)
    }

    async fn new_snapshot_client(&mut self, target: u64, node: &NodeAddress) -> PeerLink {
        self.way(target, node, Purpose::Snapshot)
    }
}

/// The connection to one node for one purpose.
pub(crate) struct PeerLink {
    peers: Arc<Peers>,
    target: u64,
    /// Raft makes a new link when the target moves.
    address: NodeAddress,
    purpose: Purpose,
    pace: send::Pace,
    held: HeldBytes,
    /// Damage of the state whose snapshots it sends.
    damage: Damage,
    ends: LogEnds,
    stopping: watch::Receiver<bool>,
}

/// Raft backs off after this error and retries.
pub(crate) fn unreachable(status: &Status) -> Unreachable<TypeConfig> {
    Unreachable::from_string(format!("{:?}: {}", status.code(), status.message()))
}

impl PeerLink {
    fn client(&self, purpose: Purpose) -> Result<Client, Status> {
        self.peers.client(At::member(self.target, &self.address), purpose)
    }

    /// Makes a call that must be answered within `wait`.
    async fn call<T>(
        &self,
        wait: Duration,
        call: impl AsyncFnOnce(Client) -> Result<tonic::Response<T>, Status>,
    ) -> Result<T, RPCError<TypeConfig>> {
        let client = self.client(Purpose::Urgent).map_err(|status| unreachable(&status))?;
        match tokio::time::timeout(wait, call(client)).await {
            Ok(Ok(response)) => Ok(response.into_inner()),
            Ok(Err(status)) => Err(unreachable(&status).into()),
            Err(_) => Err(unreachable(&Status::deadline_exceeded("no answer in time")).into()),
        }
    }

    async fn append_stream<S>(
        &self,
        input: S,
    ) -> Result<BoxStream<'static, Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>>, Status>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        let mut client = self.client(self.purpose)?;
        let waiting = Outstanding::new(ACKNOWLEDGED_WITHIN, Instant::now());
        let held = Held::new(self.held.clone());
        let way = Arc::new((held, Mutex::new(waiting)));
        let sent = way.clone();
        let pacing = Pacing::default();
        let requests = pacing.requests(input, self.ends.clone()).then(move |request| {
            let sent = sent.clone();
            async move {
                let (held, waiting) = sent.as_ref();
                held.add(&request).await;
                waiting.lock().sent(end_of(&request), Instant::now());
                convert::append_request(&request)
            }
        });
        let replies = client.append(requests).await?.into_inner();
        let state = (replies, way, pacing);
        let results = stream::try_unfold(state, |(mut replies, way, pacing)| async move {
            loop {
                let (held, waiting) = way.as_ref();
                let (now, due) = (Instant::now(), waiting.lock().due());
                if due.is_some_and(|due| due <= now) {
                    return Err(Status::deadline_exceeded("entries were not acknowledged in time"));
                }
                // Requests sent meanwhile are due after this time-out.
                let look = due.unwrap_or(now + ACKNOWLEDGED_WITHIN);
                let Ok(reply) = tokio::time::timeout_at(look, replies.message()).await else {
                    continue;
                };
                let Some(reply) = reply? else { return Ok(None) };
                held.confirmed();
                let result = convert::append_reply_of(reply)?;
                if let Ok(upto) = &result {
                    waiting.lock().acknowledged(upto.map(|id| id.index), Instant::now());
                }
                pacing.answered();
                return Ok(Some((result, (replies, way, pacing))));
            }
        });
        Ok(results.map(|result| result.map_err(|status| unreachable(&status).into())).boxed())
    }
}

impl RaftNetworkV2<TypeConfig> for PeerLink {
    type SnapshotData = SnapshotDir;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        let request = convert::append_request(&request);
        let call = async |mut client: Client| client.heartbeat(request).await;
        let reply = self.call(option.hard_ttl(), call).await;
        if reply.is_err() && self.purpose == Purpose::Urgent {
            self.peers.tallies.heartbeat_failed(self.target);
        }
        convert::append_reply_of(reply?).map_err(|status| unreachable(&status).into())
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<
        's,
        Result<
            BoxStream<'s, Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>>,
            RPCError<TypeConfig>,
        >,
    >
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        if self.purpose == Purpose::Urgent {
            return stream_append_sequential(self, input, option);
        }
        // Raft reads a stopped stream to its end, and keeps the log open meanwhile. A node that
        // stops must not wait for a silent follower.
        let mut stopping = self.stopping.clone();
        let mut stops = Box::pin(async move { _ = stopping.wait_for(|stopping| *stopping).await });
        Box::pin(async move {
            let opened = tokio::select! {
                biased;
                () = &mut stops => Err(Status::unavailable("this node is stopping")),
                opened = self.append_stream(input) => opened,
            };
            match opened {
                Ok(results) => Ok(results.take_until(stops).boxed()),
                Err(status) => Err(unreachable(&status).into()),
            }
        })
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let request = convert::vote_request(&request);
        let call = async |mut client: Client| client.vote(request).await;
        let reply = self.call(option.hard_ttl(), call).await?;
        convert::vote_reply_of(reply).map_err(|status| unreachable(&status).into())
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let request = convert::vote_request(&request);
        let call = async |mut client: Client| client.pre_vote(request).await;
        let reply = self.call(option.hard_ttl(), call).await?;
        convert::vote_reply_of(reply).map_err(|status| unreachable(&status).into())
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<TypeConfig>,
        snapshot: SnapshotOf<TypeConfig, SnapshotDir>,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        if self.damage.what().is_some() {
            let status = Status::data_loss("the state of this node is damaged; another must lead");
            return Err(unreachable(&status).into());
        }
        let client = self.client(Purpose::Snapshot).map_err(|status| unreachable(&status))?;
        let on_its_way = self.peers.tallies.sending(self.target);
        let sending = send::send(client, &vote, snapshot.snapshot, &self.pace, &self.damage);
        tokio::select! {
            closed = cancel => Err(closed.into()),
            sent = sending => match sent {
                Ok(vote) => {
                    on_its_way.installed();
                    tracing::info!("node {} has installed a snapshot", self.target);
                    Ok(SnapshotResponse::new(vote))
                }
                Err(status) => Err(unreachable(&status).into()),
            },
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        let asked = convert::transfer_request(&request);
        let call = async |mut client: Client| client.transfer_leader(asked).await;
        let reply = self.call(option.hard_ttl(), call).await?;
        convert::transfer_reply_of(reply, &request).map_err(|status| unreachable(&status).into())
    }

    fn backoff(&self) -> Option<Backoff> {
        let doubled = std::iter::successors(Some(REST_MIN), |rest| Some((*rest * 2).min(REST_MAX)));
        Some(Backoff::new(doubled))
    }
}
