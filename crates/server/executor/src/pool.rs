//! The open connections of a node, which its look-ups, previews and writes share.
//!
//! Invariant: a connection serves one user at a time, and only the namespace, the server and the
//! secrets that it was opened for.

use std::collections::BTreeMap;
use std::time::Duration;

use outbound::KeptConnection;
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use types::Digest;

/// Even a busy connection is replaced after this long, so that changes of DNS records and of a
/// database's settings take effect.
const AGE_MAX: Duration = Duration::from_secs(300);
/// A connection that nothing has used for this long is closed.
pub(crate) const IDLE_MAX: Duration = Duration::from_secs(30);

/// The connections that nothing uses at the moment.
#[derive(Default)]
pub struct Pools {
    pub(crate) http: Pool<KeptConnection>,
    pub(crate) postgres: Pool<PostgresConnection>,
}

/// A connection with the login done. If it is dropped, it takes its leave of the server.
pub(crate) struct PostgresConnection {
    pub(crate) client: tokio_postgres::Client,
    /// The statements that return its session to the state in which it began.
    pub(crate) reset: String,
    /// Aborting this task closes the connection at once, whatever has been sent on it.
    pub(crate) driver: JoinHandle<()>,
    pub(crate) opened: Instant,
}

/// A connection that a pool can keep.
pub(crate) trait Pooled {
    /// When it was established.
    fn opened(&self) -> Instant;

    /// False once this node has seen the server close it.
    fn is_open(&self) -> bool;
}

/// What a connection is opened for.
#[derive(Clone)]
pub(crate) struct PoolKey {
    /// The namespace, the server and the names of the secrets.
    server: Vec<String>,
    /// The values of those secrets.
    secrets: Digest,
}

/// The idle connections of one protocol.
pub(crate) struct Pool<C> {
    state: Mutex<State<C>>,
}

struct State<C> {
    /// By server, the most recently used last.
    idle: BTreeMap<Vec<String>, Vec<Idle<C>>>,
    /// Connections that were opened up to this time are not used again.
    cleared_at: Option<Instant>,
}

struct Idle<C> {
    connection: C,
    secrets: Digest,
    since: Instant,
}

impl Pools {
    /// Closes the connections that nothing has used for this long.
    pub fn close_idle(&self, idle_max: Duration) {
        self.http.close_idle(idle_max);
        self.postgres.close_idle(idle_max);
    }

    /// Closes every connection: the idle ones now, and the others when their use ends.
    pub fn clear(&self) {
        self.http.clear();
        self.postgres.clear();
    }
}

impl PoolKey {
    /// `secrets` has the digest of each value, by its name.
    pub(crate) fn new(
        namespace: &str,
        server: &[&str],
        secrets: &BTreeMap<String, Digest>,
    ) -> Self {
        let names = secrets.keys().map(String::as_str);
        let server = [namespace].into_iter().chain(server.iter().copied()).chain(names);
        let values: Vec<&[u8]> = secrets.values().map(|digest| &digest.0[..]).collect();
        Self { server: server.map(str::to_owned).collect(), secrets: Digest::of_parts(&values) }
    }
}

impl<C> Default for Pool<C> {
    fn default() -> Self {
        Self { state: Mutex::new(State { idle: BTreeMap::new(), cleared_at: None }) }
    }
}

impl<C: Pooled> Pool<C> {
    /// Takes the most recently used connection, so that the others become idle when the load drops.
    /// Closes those that were opened with other values of the secrets.
    pub(crate) fn take(&self, key: &PoolKey) -> Option<C> {
        let mut state = self.state.lock();
        let idle = state.idle.get_mut(&key.server)?;
        idle.retain(|one| one.secrets == key.secrets);
        let found = std::iter::from_fn(|| idle.pop()).find(|one| one.is_usable(IDLE_MAX));
        found.map(|one| one.connection)
    }

    /// Keeps a connection for its next user.
    pub(crate) fn put(&self, key: PoolKey, connection: C) {
        let mut state = self.state.lock();
        if state.cleared_at.is_none_or(|at| at < connection.opened()) {
            let idle = Idle { connection, secrets: key.secrets, since: Instant::now() };
            state.idle.entry(key.server).or_default().push(idle);
        }
    }

    /// Closes the idle connections to a server. Whatever has broken one of them, such as a failover
    /// or a firewall, has probably broken the others too.
    pub(crate) fn discard(&self, key: &PoolKey) {
        self.state.lock().idle.remove(&key.server);
    }

    fn close_idle(&self, idle_max: Duration) {
        self.state.lock().idle.retain(|_, idle| {
            idle.retain(|one| one.is_usable(idle_max));
            !idle.is_empty()
        });
    }

    fn clear(&self) {
        *self.state.lock() = State { idle: BTreeMap::new(), cleared_at: Some(Instant::now()) };
    }
}

impl<C: Pooled> Idle<C> {
    fn is_usable(&self, idle_max: Duration) -> bool {
        self.connection.is_open()
            && self.since.elapsed() < idle_max
            && self.connection.opened().elapsed() < AGE_MAX
    }
}

impl Pooled for KeptConnection {
    fn opened(&self) -> Instant {
        Self::opened(self)
    }

    fn is_open(&self) -> bool {
        Self::is_open(self)
    }
}

impl Pooled for PostgresConnection {
    fn opened(&self) -> Instant {
        self.opened
    }

    fn is_open(&self) -> bool {
        !self.client.is_closed()
    }
}
