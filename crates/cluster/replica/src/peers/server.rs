//! The server for other nodes.
//!
//! Promise: a call is accepted only from a node of this cluster that addresses this node, and whose
//! certificate confirms it. Invariant: a heartbeat is answered without waiting for a disk.

use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::ready;
use futures::{Stream, StreamExt as _};
use platform::net::TcpListener;
use proto::peer::peer_server::{Peer, PeerServer};
use proto::peer::{
    AppendReply, AppendRequest, ChangeReply, ChangeRequest, ExamineReply, ExamineRequest,
    ForwardReply, ForwardRequest, JoinReply, JoinRequest, ProbeReply, ProbeRequest, ReadIndexReply,
    ReadIndexRequest, RelayPart, SnapshotPart, SnapshotReply, TransferReply, TransferRequest,
    VoteReply, VoteRequest,
};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;
use tokio_stream::wrappers::{ReceiverStream, UnboundedReceiverStream};
use tonic::transport::Server;
use tonic::{Request, Response, Status, Streaming};
use types::limits::{FORWARDS_MAX, PEER_MESSAGE_BYTES_MAX, PEER_RELAYS_MAX, PEER_STREAMS_MAX};
use types::{LogIndex, hex};

use crate::gather;
use crate::membership::join;
use crate::membership::members;
use crate::peers::connections::{ALIVE_EVERY, CLUSTER, DATA, FROM, FROM_DATA, SILENCE_MAX, TO};
use crate::peers::transport::{Certified, arrivals};
use crate::peers::{examine, relay};
use crate::raft::convert;
use crate::reads;
use crate::shared::Core;
use crate::snapshots::receive;

/// How long connections may take to close when the node stops.
const LEAVE_WITHIN: Duration = Duration::from_secs(1);

/// HTTP/2 flow-control window of a stream.
const WINDOW_BYTES: u32 = 8 * 1024 * 1024;

/// Serves until the node stops.
pub(crate) fn open(core: Arc<Core>, listener: TcpListener) -> JoinHandle<()> {
    tokio::spawn(async move {
        let mut stopping = core.stopping.subscribe();
        let arriving = arrivals(listener, core.config.identity.clone());
        // Connections outlive the server, and must not keep the disk open.
        let relays = Arc::new(Semaphore::new(PEER_RELAYS_MAX));
        let service = PeerServer::new(PeerService { core: Arc::downgrade(&core), relays })
            .max_decoding_message_size(PEER_MESSAGE_BYTES_MAX)
            .max_encoding_message_size(PEER_MESSAGE_BYTES_MAX);
        let mut told = stopping.clone();
        let told = async move { _ = told.wait_for(|stopping| *stopping).await };
        let served = Server::builder()
            .http2_keepalive_interval(Some(ALIVE_EVERY))
            .http2_keepalive_timeout(Some(SILENCE_MAX))
            .max_concurrent_streams(PEER_STREAMS_MAX)
            .initial_stream_window_size(WINDOW_BYTES)
            .initial_connection_window_size(2 * WINDOW_BYTES)
            .add_service(service)
            .serve_with_incoming_shutdown(arriving, told);
        drop(core);
        tokio::select! {
            served = served => {
                if let Err(error) = served {
                    tracing::error!(%error, "the server for other nodes failed");
                }
            }
            // Other nodes are asked to reconnect; those that do not react are not waited for.
            () = async {
                _ = stopping.wait_for(|stopping| *stopping).await;
                tokio::time::sleep(LEAVE_WITHIN).await;
            } => {}
        }
    })
}

struct PeerService {
    core: Weak<Core>,
    /// Room for relayed connections.
    relays: Arc<Semaphore>,
}

type Replies<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

impl PeerService {
    /// Refuses callers of another cluster or with another incarnation than the membership has, and
    /// calls for another node or for an earlier incarnation of this one.
    fn check<T>(&self, request: &Request<T>) -> Result<(Arc<Core>, u64), Status> {
        let (core, from) = self.check_new(request)?;
        let text = |name| request.metadata().get(name).and_then(|value| value.to_str().ok());
        if text(DATA) != Some(hex(&core.config.address.incarnation).as_str()) {
            let what = "this node lost the data that the cluster knows it by";
            return Err(Status::failed_precondition(what));
        }
        // A node that is new does not know the others yet.
        if let Some(known) = core.address_of(from)
            && text(FROM_DATA) != Some(hex(&known.incarnation).as_str())
        {
            return Err(Status::failed_precondition(format!(
                "node {from} calls with other data than the cluster knows it by; a node that lost \
                 its data joins under a new id, and then the old one is removed"
            )));
        }
        Ok((core, from))
    }

    /// The same for callers that do not know this node's incarnation yet.
    fn check_new<T>(&self, request: &Request<T>) -> Result<(Arc<Core>, u64), Status> {
        let stopping = || Status::unavailable("this node is stopping");
        let core = self.core.upgrade().filter(|core| !*core.stopping.borrow());
        let core = core.ok_or_else(stopping)?;
        let text = |name: &str| {
            let value = request.metadata().get(name).and_then(|value| value.to_str().ok());
            value.ok_or_else(|| Status::invalid_argument(format!("the call has no {name}")))
        };
        let cluster = text(CLUSTER)?;
        if cluster != core.cluster_id {
            let own = &core.cluster_id;
            let what = format!("this node is in cluster {own}, the caller in cluster {cluster}");
            return Err(Status::failed_precondition(what));
        }
        let own = core.config.node.0;
        if text(TO)? != own.to_string() {
            return Err(Status::failed_precondition(format!("this is node {own}, not that one")));
        }
        let from: u64 = text(FROM)?
            .parse()
            .map_err(|_| Status::invalid_argument(format!("{FROM} is not a node id")))?;
        let certified = request.extensions().get::<Certified>();
        if let Some(Certified(Some(name))) = certified
            && (name.node() != from || name.cluster_id() != cluster)
        {
            let what = format!("the certificate is for node {}, not for {from}", name.node());
            return Err(Status::permission_denied(what));
        }
        if core.config.identity.is_some() && !matches!(certified, Some(Certified(Some(_)))) {
            return Err(Status::permission_denied("the call has no certificate"));
        }
        Ok((core, from))
    }
}

fn must_serve(core: &Core) -> Result<(), Status> {
    if core.is_healthy() { Ok(()) } else { Err(Status::unavailable("this node is out of service")) }
}

fn stopped(error: impl std::fmt::Display) -> Status {
    Status::unavailable(error.to_string())
}

#[tonic::async_trait]
impl Peer for PeerService {
    type AppendStream = Replies<AppendReply>;
    type SnapshotStream = Replies<SnapshotReply>;
    type ForwardStream = Replies<ForwardReply>;
    type RelayStream = Replies<RelayPart>;

    async fn append(
        &self,
        request: Request<Streaming<AppendRequest>>,
    ) -> Result<Response<Self::AppendStream>, Status> {
        let (core, from) = self.check(&request)?;
        let (route, mut stopping) = (core.route.clone(), core.stopping.subscribe());
        // An invalid request ends the stream, and the leader opens another.
        let requests = request.into_inner().scan((), move |(), request| {
            if request.is_ok() {
                route.heard_from(from);
            }
            let request = request.and_then(convert::append_request_of);
            let known = request.inspect_err(|error| {
                tracing::debug!(why = error.message(), "a leader's stream ended");
            });
            ready(known.ok())
        });
        let results = core.raft.stream_append(requests);
        let replies = results.map(|result| match result {
            Ok(result) => Ok(convert::append_reply(&result)),
            Err(fatal) => Err(stopped(fatal)),
        });
        // An idle stream would keep its connection open, and a stop waiting.
        let stops = async move { _ = stopping.wait_for(|stopping| *stopping).await };
        Ok(Response::new(Box::pin(replies.take_until(stops))))
    }

    async fn heartbeat(
        &self,
        request: Request<AppendRequest>,
    ) -> Result<Response<AppendReply>, Status> {
        let (core, from) = self.check(&request)?;
        core.route.heard_from(from);
        let request = convert::append_request_of(request.into_inner())?;
        if !request.entries.is_empty() {
            return Err(Status::invalid_argument("a heartbeat has no entries"));
        }
        let result = core.raft.append_entries(request).await.map_err(stopped)?;
        Ok(Response::new(convert::append_reply(&result)))
    }

    async fn vote(&self, request: Request<VoteRequest>) -> Result<Response<VoteReply>, Status> {
        let (core, _) = self.check(&request)?;
        let request = convert::vote_request_of(request.into_inner())?;
        let reply = core.raft.vote(request).await.map_err(stopped)?;
        Ok(Response::new(convert::vote_reply(&reply)))
    }

    async fn pre_vote(&self, request: Request<VoteRequest>) -> Result<Response<VoteReply>, Status> {
        let (core, _) = self.check(&request)?;
        let request = convert::vote_request_of(request.into_inner())?;
        let reply = core.raft.pre_vote(request).await.map_err(stopped)?;
        Ok(Response::new(convert::vote_reply(&reply)))
    }

    async fn transfer_leader(
        &self,
        request: Request<TransferRequest>,
    ) -> Result<Response<TransferReply>, Status> {
        let (core, _) = self.check(&request)?;
        must_serve(&core)?;
        if let Some(why) = core.look.barred() {
            return Err(Status::unavailable(format!("this node must not lead now: {why}")));
        }
        let request = convert::transfer_request_of(request.into_inner())?;
        let reply = core.raft.handle_transfer_leader(request).await.map_err(stopped)?;
        Ok(Response::new(convert::transfer_reply(&reply)))
    }

    async fn snapshot(
        &self,
        request: Request<Streaming<SnapshotPart>>,
    ) -> Result<Response<Self::SnapshotStream>, Status> {
        let (core, _) = self.check(&request)?;
        let (replies, receiver) = mpsc::channel(2);
        tokio::spawn(receive::receive(core, request.into_inner(), replies));
        Ok(Response::new(Box::pin(ReceiverStream::new(receiver))))
    }

    async fn forward(
        &self,
        request: Request<Streaming<ForwardRequest>>,
    ) -> Result<Response<Self::ForwardStream>, Status> {
        let (core, _) = self.check(&request)?;
        let (replies, receiver) = mpsc::unbounded_channel();
        tokio::spawn(bring(core, request.into_inner(), replies));
        Ok(Response::new(Box::pin(UnboundedReceiverStream::new(receiver))))
    }

    async fn relay(
        &self,
        request: Request<Streaming<RelayPart>>,
    ) -> Result<Response<Self::RelayStream>, Status> {
        let (core, from) = self.check(&request)?;
        let room = self.relays.clone().try_acquire_owned();
        let room = room.map_err(|_| Status::resource_exhausted("this node relays too much"))?;
        let (mut parts, within) = (request.into_inner(), core.config.connect_wait());
        let first = tokio::time::timeout(within, parts.message()).await;
        let first = first.map_err(|_| Status::deadline_exceeded("no node was named in time"))??;
        let to = core.address_of(from).and(first).and_then(|first| core.address_of(first.to));
        let to = to.ok_or_else(|| Status::permission_denied("only members are connected"))?;
        let stopping = core.stopping.subscribe();
        drop(core);
        let replies = relay::serve(parts, &to.peer, within, room, stopping).await?;
        Ok(Response::new(Box::pin(replies)))
    }

    async fn probe(&self, request: Request<ProbeRequest>) -> Result<Response<ProbeReply>, Status> {
        let (core, from) = self.check(&request)?;
        Ok(Response::new(core.probed(from, request.get_ref())))
    }

    async fn examine(
        &self,
        request: Request<ExamineRequest>,
    ) -> Result<Response<ExamineReply>, Status> {
        let (core, _) = self.check(&request)?;
        must_serve(&core)?;
        examine::answer(core, request.into_inner()).await.map(Response::new)
    }

    async fn join(&self, request: Request<JoinRequest>) -> Result<Response<JoinReply>, Status> {
        let (core, node) = self.check_new(&request)?;
        must_serve(&core)?;
        join::take_in(&core, node, request.into_inner()).await.map(Response::new)
    }

    async fn change(
        &self,
        request: Request<ChangeRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let (core, _) = self.check(&request)?;
        must_serve(&core)?;
        let LogIndex(index) = members::passed_on(&core, request.into_inner()).await?;
        Ok(Response::new(ChangeReply { index }))
    }

    async fn read_index(
        &self,
        request: Request<ReadIndexRequest>,
    ) -> Result<Response<ReadIndexReply>, Status> {
        let (core, _) = self.check(&request)?;
        let by_lease = request.into_inner().by_lease;
        match reads::index_here(&core, by_lease).await {
            Ok(index) => Ok(Response::new(ReadIndexReply { index, term: core.term() })),
            Err(error) => Err(Status::unavailable(error.to_string())),
        }
    }
}

/// Queues the commands that another node forwards, up to its limit of open batches.
async fn bring(core: Arc<Core>, mut requests: Streaming<ForwardRequest>, replies: gather::Replies) {
    let room = Arc::new(Semaphore::new(FORWARDS_MAX));
    let mut stopping = core.stopping.subscribe();
    loop {
        let permit = tokio::select! {
            permit = room.clone().acquire_owned() => permit,
            _ = stopping.wait_for(|stopping| *stopping) => return,
        };
        let Ok(permit) = permit else { return };
        let request = tokio::select! {
            // The caller is gone.
            () = replies.closed() => return,
            _ = stopping.wait_for(|stopping| *stopping) => return,
            request = requests.message() => request,
        };
        let Ok(Some(ForwardRequest { number, commands })) = request else { return };
        if commands.is_empty() {
            continue;
        }
        core.ends.awaited();
        let places = gather::places(number, commands.len(), replies.clone(), permit);
        for (command, place) in commands.into_iter().zip(places) {
            if core.route.now().is_some_and(|route| route.is_here()) && core.is_healthy() {
                core.queue.push_brought(command, place);
            } else {
                place.fill(Err(cluster_log::ProposeError::NoLeader));
            }
        }
    }
}
