//! The commands, reads and waits of the checks.

use std::time::Duration;

use cluster_log::{Committed, Log, Progress, Reach};
use ledger::forms::cluster::{Bootstrap, CreateNamespace, FirstKey};
use ledger::forms::{Command, Envelope, Reply, encode_command};
use ledger::query;
use tokio::time::{sleep, timeout};
use types::{AgentId, Digest, KeyId, NamespaceId};

/// The deadline of every wait.
const LONG: Duration = Duration::from_secs(180);

const POLL_EVERY: Duration = Duration::from_millis(5);

/// The number of the first admin, of its key, and of the request that creates them.
const ADMIN: u64 = 1;

/// Creates the first admin of a cluster, whose key has the id 1.
pub async fn bootstrap(log: &dyn Log) {
    let cluster_id = log.status().cluster_id;
    let first = Bootstrap { cluster_id, admin: first_key(ADMIN), node: None, level: None };
    let committed = commit(log, &encode(ADMIN, None, Command::Bootstrap(first))).await;
    assert_eq!(committed.reply, Reply::Done);
}

/// Makes commands, each with a request id of its own.
#[derive(Default)]
pub(super) struct Client {
    requests: u64,
}

impl Client {
    /// A command that changes nothing that is cached.
    pub(super) fn tick(&mut self) -> Vec<u8> {
        encode(self.next_request(), None, Command::Tick)
    }

    /// A new name, and the command that creates a namespace with it.
    pub(super) fn create_namespace(&mut self) -> (String, Vec<u8>) {
        let request = self.next_request();
        let name = format!("n{request}");
        let create = CreateNamespace { name: name.clone(), admin: first_key(request) };
        (name, encode(request, Some(KeyId(ADMIN)), Command::CreateNamespace(Box::new(create))))
    }

    fn next_request(&mut self) -> u64 {
        self.requests += 1;
        ADMIN + self.requests
    }
}

fn first_key(number: u64) -> FirstKey {
    FirstKey {
        agent: AgentId(number),
        name: format!("agent {number}"),
        key: KeyId(number),
        key_hash: Digest::of(&number.to_be_bytes()),
    }
}

fn encode(request: u64, credential: Option<KeyId>, command: Command) -> Vec<u8> {
    let (request, namespace) = (u128::from(request).to_be_bytes(), NamespaceId::DEFAULT);
    encode_command(&Envelope { request, credential, namespace, request_key: None, command })
}

pub(super) async fn commit(log: &dyn Log, command: &[u8]) -> Committed {
    let reply = log.propose(command.to_vec(), Reach::Cluster).expect("it is queued");
    in_time("a reply comes", reply).await.expect("it is answered").expect("it is committed")
}

/// What a node shows without catching up first.
pub(super) struct View {
    pub(super) namespaces: Vec<String>,
    pub(super) applied: Progress,
}

pub(super) fn view(log: &dyn Log) -> View {
    let mut view = None;
    let read = log.with_state(&mut |rows, applied| {
        let rows = query::namespaces(rows).expect("the rows are readable");
        view = Some(View { namespaces: rows.into_iter().map(|row| row.name).collect(), applied });
    });
    read.expect("there is a view");
    view.expect("it was read")
}

pub(super) async fn in_time<T>(what: &str, future: impl Future<Output = T>) -> T {
    timeout(LONG, future).await.unwrap_or_else(|_| panic!("timed out waiting until {what}"))
}

/// Waits until `find` returns something.
pub(super) async fn until<T>(what: &str, find: impl Fn() -> Option<T>) -> T {
    let found = async {
        loop {
            if let Some(found) = find() {
                return found;
            }
            sleep(POLL_EVERY).await;
        }
    };
    in_time(what, found).await
}
