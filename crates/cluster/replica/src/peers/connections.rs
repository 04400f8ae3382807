//! Connections to other nodes: kept open, with one for each kind of call that must not wait for
//! another.
//!
//! Promise: a call names its cluster, its sender and its target node, and has a deadline.
//! Invariant: entries, heartbeats, snapshots and forwarded commands never share a connection.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use failpoints::Bug;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use platform::net::TcpStream;
use proto::peer::ProbeRequest;
use proto::peer::peer_client::PeerClient;
use tls::{Identity, NodeName};
use tokio::sync::watch;
use tonic::codegen::InterceptedService;
use tonic::metadata::MetadataValue;
use tonic::service::Interceptor;
use tonic::transport::{Channel, Endpoint, Uri};
use tonic::{Request, Status};
use tower::service_fn;
use types::limits::PEER_MESSAGE_BYTES_MAX;
use types::{NodeId, hex};

use crate::peers::relay;
use crate::peers::tallies::Tallies;
use crate::peers::transport::Stream;
use crate::raft::types::NodeAddress;

/// Metadata of every call: the cluster, the sender and the target; and the incarnations of both,
/// unless that of the target is not known yet.
pub(crate) const CLUSTER: &str = "gate-cluster";

pub(crate) const FROM: &str = "gate-node";

pub(crate) const TO: &str = "gate-to";

pub(crate) const DATA: &str = "gate-data";

pub(crate) const FROM_DATA: &str = "gate-node-data";

/// Keep-alive time-out: a dead connection must be noticed soon.
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(2);

pub(crate) const ALIVE_EVERY: Duration = Duration::from_secs(1);

/// HTTP/2 flow-control window. A smaller one would halve the throughput of replication over high
/// latency.
const WINDOW_BYTES: u32 = 8 * 1024 * 1024;

/// What a connection is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Purpose {
    /// Entries.
    Append,
    /// Heartbeats, votes and everything else that is small and urgent.
    Urgent,
    /// Snapshots.
    Snapshot,
    /// Commands and reads forwarded to the leader.
    Forward,
}

pub(crate) type Client = PeerClient<InterceptedService<Channel, PeerHeaders>>;

/// Connections to other nodes, made when they are first used.
pub(crate) struct Peers {
    cluster_id: String,
    own: LocalNode,
    identity: Option<Arc<Identity>>,
    connect_wait: Duration,
    kept: Mutex<BTreeMap<(u64, Purpose), CachedConnection>>,
    /// Locked after `kept`.
    ways: Mutex<BTreeMap<u64, Way>>,
    pub(crate) tallies: Tallies,
}

/// The calling node.
#[derive(Clone, Copy)]
pub(crate) struct LocalNode {
    pub(crate) node: NodeId,
    /// Its incarnation.
    pub(crate) data: [u8; 16],
}

/// How a node is reached.
#[derive(Default)]
struct Way {
    via: Option<Via>,
    /// Changes when another way is taken.
    in_use: watch::Sender<()>,
}

/// A member that relays connections to another one.
#[derive(Clone)]
pub(crate) struct Via {
    pub(crate) node: u64,
    pub(crate) at: NodeAddress,
}

struct CachedConnection {
    address: String,
    data: Option<[u8; 16]>,
    /// The generation of this node's certificates when it was made.
    generation: Option<u64>,
    client: Client,
}

/// A node's address, and its incarnation.
#[derive(Clone, Copy)]
pub(crate) struct At<'a> {
    pub(crate) node: u64,
    pub(crate) address: &'a str,
    /// Its incarnation; `None` where only the address is known.
    pub(crate) data: Option<[u8; 16]>,
}

impl<'a> At<'a> {
    /// A member of the cluster.
    pub(crate) fn member(node: u64, address: &'a NodeAddress) -> Self {
        Self { node, address: &address.peer, data: Some(address.incarnation) }
    }
}

impl Peers {
    pub(crate) fn new(
        cluster_id: String,
        own: LocalNode,
        identity: Option<Arc<Identity>>,
        connect_wait: Duration,
    ) -> Self {
        let (kept, ways, tallies) = (Mutex::default(), Mutex::default(), Tallies::default());
        Self { cluster_id, own, identity, connect_wait, kept, ways, tallies }
    }

    /// A client for one purpose of a node. It connects on first use, and reconnects after a lost
    /// connection.
    pub(crate) fn client(&self, at: At<'_>, purpose: Purpose) -> Result<Client, Status> {
        let At { node, address, data } = at;
        // New calls leave a connection with former certificates before either side closes it.
        let generation = self.identity.as_deref().map(Identity::generation);
        let mut kept = self.kept.lock();
        if let Some(found) = kept.get(&(node, purpose))
            && (found.address == address || Bug::LinkKeepsAddress.is_planted())
            && found.data == data
            && found.generation == generation
        {
            return Ok(found.client.clone());
        }
        let client = self.make(at, self.ways.lock().entry(node).or_default())?;
        let known = CachedConnection {
            address: address.to_owned(),
            data,
            generation,
            client: client.clone(),
        };
        kept.insert((node, purpose), known);
        Ok(client)
    }

    /// The node through which another one is reached, if it is not reached directly.
    pub(crate) fn via(&self, node: u64) -> Option<u64> {
        Some(self.ways.lock().get(&node)?.via.as_ref()?.node)
    }

    /// Changes the way to a node. Calls through a former relay fail, and their callers retry.
    pub(crate) fn set_via(&self, node: u64, via: Option<Via>) {
        let mut kept = self.kept.lock();
        if let Some(former) = self.ways.lock().insert(node, Way { via, ..Way::default() }) {
            former.in_use.send_replace(());
        }
        kept.retain(|(to, _), _| *to != node);
    }

    /// Closes what is kept for nodes that are not members any more.
    pub(crate) fn keep_ways(&self, is_member: impl Fn(u64) -> bool) {
        let gone: Vec<u64> = {
            let ways = self.ways.lock();
            let is_gone = |(node, way): &(&u64, &Way)| way.via.is_some() && !is_member(**node);
            ways.iter().filter(is_gone).map(|(node, _)| *node).collect()
        };
        gone.into_iter().for_each(|node| self.set_via(node, None));
    }

    /// Whether a node answers on a new connection by this way.
    pub(crate) async fn answers(&self, at: At<'_>, via: Option<Via>, within: Duration) -> bool {
        let way = Way { via, ..Way::default() };
        let Ok(mut client) = self.make(at, &way) else { return false };
        let asked = tokio::time::timeout(within, client.probe(ProbeRequest::default()));
        matches!(asked.await, Ok(Ok(_)))
    }

    fn make(&self, At { node, address, data }: At<'_>, way: &Way) -> Result<Client, Status> {
        let bad = |what: &str| Status::failed_precondition(format!("node {node}: {what}"));
        if address.is_empty() {
            return Err(bad("it has no address for peers"));
        }
        let uri: Uri = format!("http://{address}")
            .parse()
            .map_err(|_| bad("its address for peers is not host:port"))?;
        let endpoint = Endpoint::from(uri)
            .connect_timeout(self.connect_wait)
            .http2_keep_alive_interval(ALIVE_EVERY)
            .keep_alive_timeout(SILENCE_MAX)
            .keep_alive_while_idle(true)
            .initial_stream_window_size(WINDOW_BYTES)
            .initial_connection_window_size(2 * WINDOW_BYTES);
        let name =
            NodeName::new(&self.cluster_id, node).map_err(|error| bad(&error.to_string()))?;
        // A connection of its own to the relay, so that purposes do not wait for each other there.
        let direct = Way { via: None, in_use: way.in_use.clone() };
        let relay = way.via.as_ref().map(|via| self.make(At::member(via.node, &via.at), &direct));
        let dial = Dial {
            node,
            address: address.to_owned(),
            security: self.identity.clone().map(|identity| (identity, name)),
            relay: relay.transpose()?,
            wait: self.connect_wait,
            in_use: way.in_use.subscribe(),
        };
        let connector = service_fn(move |_: Uri| dial.clone().connect());
        let channel = endpoint.connect_with_connector_lazy(connector);
        let named = PeerHeaders::new(&self.cluster_id, self.own, node, data)?;
        Ok(PeerClient::with_interceptor(channel, named)
            .max_decoding_message_size(PEER_MESSAGE_BYTES_MAX)
            .max_encoding_message_size(PEER_MESSAGE_BYTES_MAX))
    }
}

/// What it takes to connect to a node by one way.
#[derive(Clone)]
struct Dial {
    node: u64,
    address: String,
    security: Option<(Arc<Identity>, NodeName)>,
    relay: Option<Client>,
    wait: Duration,
    in_use: watch::Receiver<()>,
}

impl Dial {
    async fn connect(self) -> io::Result<TokioIo<Stream>> {
        let (wait, mut in_use) = (self.wait, self.in_use.clone());
        tokio::select! {
            biased;
            Ok(()) = in_use.changed() => Err(io::Error::other("the way to the node has changed")),
            stream = tokio::time::timeout(wait, self.open()) => Ok(TokioIo::new(stream??)),
        }
    }

    async fn open(self) -> io::Result<Stream> {
        let Self { node, address, security, relay, wait, in_use } = self;
        if let Some(mut relay) = relay {
            let (stream, parts, end) = relay::near_end(node);
            let replies = relay.relay(parts).await.map_err(io::Error::other)?;
            end.receive(replies.into_inner(), in_use);
            let Some((identity, name)) = security else {
                return Ok(Stream::Relayed(Box::new(stream)));
            };
            let stream = identity.connect_over(stream, &address, &name, wait).await;
            return Ok(Stream::Relayed(Box::new(stream.map_err(io::Error::other)?)));
        }
        let stream = TcpStream::connect(address.as_str()).await?;
        stream.set_nodelay(true)?;
        let Some((identity, name)) = security else { return Ok(Stream::Plain(stream)) };
        let stream = identity.connect(stream, &name, wait).await.map_err(io::Error::other)?;
        Ok(Stream::Tls(Box::new(stream), name))
    }
}

/// Whether the call was never sent, for lack of a connection.
pub(crate) fn was_not_sent(status: &Status) -> bool {
    let mut cause = std::error::Error::source(status);
    while let Some(error) = cause {
        if error.is::<tonic::ConnectError>() {
            return true;
        }
        cause = error.source();
    }
    false
}

/// Why a call failed, for people: the innermost reason.
pub(crate) fn cause(status: &Status) -> String {
    let causes = std::iter::successors(std::error::Error::source(status), |error| error.source());
    causes.last().map_or_else(|| status.message().to_owned(), ToString::to_string)
}

/// Adds the sender and the target to each call.
#[derive(Clone)]
pub(crate) struct PeerHeaders(Vec<(&'static str, MetadataValue<tonic::metadata::Ascii>)>);

impl PeerHeaders {
    fn new(
        cluster_id: &str,
        from: LocalNode,
        to: u64,
        data: Option<[u8; 16]>,
    ) -> Result<Self, Status> {
        let value = |text: String| {
            text.parse().map_err(|_| Status::internal("a cluster id has no such characters"))
        };
        let mut all = vec![
            (CLUSTER, value(cluster_id.to_owned())?),
            (FROM, value(from.node.0.to_string())?),
            (FROM_DATA, value(hex(&from.data))?),
            (TO, value(to.to_string())?),
        ];
        if let Some(data) = data {
            all.push((DATA, value(hex(&data))?));
        }
        Ok(Self(all))
    }
}

impl Interceptor for PeerHeaders {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        for (name, value) in &self.0 {
            request.metadata_mut().insert(*name, value.clone());
        }
        Ok(request)
    }
}
