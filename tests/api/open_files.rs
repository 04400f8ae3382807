//! A node with few open files, as container runtimes start it, and more clients than files.

use std::path::Path;
use std::process::Command;

use client::{Decision, Request};
use proto::gate::GetRequest;
use proto::gate::intents_client::IntentsClient;
use serde_json::json;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tonic::Code;
use tonic::transport::Endpoint;

use crate::support::node::{Node, eventually};
use crate::support::ports::base_port;

const CALLS: usize = 1_100;
/// Connections that a listener serves if the hard limit is 1,024.
const SERVED: usize = 256;

/// A node with a soft limit of 1,024 files, and the calls that wait there for a held intent.
struct Crowded {
    node: Node,
    grpc: String,
    held: String,
    waiting: JoinSet<String>,
    /// The responses to the calls that did not wait.
    refused: Vec<String>,
}

impl Crowded {
    async fn start(home: &Path, hard_limit: u32) -> Self {
        // The clients need their files too.
        platform::OpenFiles::raise_limit().unwrap();
        let grpc = format!("127.0.0.1:{}", base_port());
        let more = format!("grpc: {{listen: \"{grpc}\"}}\nbackup_dir: backups\n");
        let limit = format!("ulimit -n {hard_limit} && ulimit -Sn 1024 && exec \"$0\" \"$@\"");
        let node = Node::start_under(home, &more, &["sh", "-c", &limit]).await;
        let held = node.submit("crm.import", json!({ "id": 1 })).await;
        let mut waiting = JoinSet::new();
        for _ in 0..CALLS {
            let sent = send(&node, &format!("/v1/intents/{held}?view=status&wait=60s")).await;
            waiting.spawn(response(sent));
        }
        let mut refused = Vec::new();
        eventually("every call waits or was refused", || {
            refused.extend(std::iter::from_fn(|| waiting.try_join_next()).map(Result::unwrap));
            let in_flight = node.metric("gate_http_requests_in_flight");
            std::future::ready((in_flight == waiting.len() as f64).then_some(()))
        })
        .await;
        Self { node, grpc, held, waiting, refused }
    }

    /// Submits and flushes over the connections that were open before, and ends the waiting calls.
    async fn keeps_working(mut self) {
        let node = &mut self.node;
        for lead in 0..60 {
            node.submit("phone.call", json!({ "lead_id": lead })).await;
        }
        // A backup flushes the state to new files.
        node.admin.send(Request::post(&["v1", "cluster", "backup"], &json!({}))).await.unwrap();
        let live = response(send(node, "/livez").await).await;
        assert!(live.starts_with("HTTP/1.1 200"), "{live}");
        node.admin.approve(&self.held, &Decision::default()).await.unwrap();
        for answer in self.waiting.join_all().await {
            assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
        }
        eventually("new clients are served", || async {
            response(send(node, "/readyz").await).await.starts_with("HTTP/1.1 200").then_some(())
        })
        .await;
        node.stop();
        assert!(!node.log().contains("Too many open files"), "{}", node.log());
    }
}

/// Sends a GET as the agent, on a new connection.
async fn send(node: &Node, path: &str) -> TcpStream {
    let mut stream = TcpStream::connect(node.http.trim_start_matches("http://")).await.unwrap();
    let request = format!(
        "GET {path} HTTP/1.1\r\nHost: gate\r\nAuthorization: Bearer {}\r\n\
         Connection: close\r\n\r\n",
        node.keys[1]
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    stream
}

async fn response(mut stream: TcpStream) -> String {
    let mut text = String::new();
    stream.read_to_string(&mut text).await.unwrap();
    text
}

#[tokio::test]
async fn a_low_soft_limit_is_raised_and_every_call_waits() {
    let home = TempDir::new().unwrap();
    let crowded = Crowded::start(home.path(), 8_192).await;
    assert_eq!(crowded.node.metric("gate_process_max_fds"), 8_192.0);
    assert_eq!(crowded.refused.first(), None);
    crowded.keeps_working().await;
}

#[tokio::test]
async fn under_a_low_hard_limit_excess_clients_get_503_and_the_node_keeps_working() {
    let home = TempDir::new().unwrap();
    let crowded = Crowded::start(home.path(), 1_024).await;
    // The clients that set the node up have connections too.
    assert!((SERVED - 8..=SERVED).contains(&crowded.waiting.len()), "{}", crowded.waiting.len());
    for answer in &crowded.refused {
        let parts = ["HTTP/1.1 503", "retry-after: ", "\"overloaded\"", "limit of connections"];
        assert!(parts.iter().all(|part| answer.contains(part)), "{answer}");
    }
    for (path, status) in [("livez", "200"), ("readyz", "503")] {
        let mut curl = Command::new("curl");
        curl.args(["-s", "--noproxy", "*", "--http2-prior-knowledge", "-w", " %{http_code}"]);
        let done = curl.arg(format!("{}/{path}", crowded.node.http)).output().unwrap();
        assert!(done.stdout.ends_with(status.as_bytes()), "{path}: {done:?}");
    }

    let mut idle = Vec::new();
    for _ in 0..SERVED {
        idle.push(TcpStream::connect(&crowded.grpc).await.unwrap());
    }
    let endpoint = Endpoint::from_shared(format!("http://{}", crowded.grpc)).unwrap();
    let mut grpc = IntentsClient::new(endpoint.connect_lazy());
    let status = grpc.get(GetRequest::default()).await.unwrap_err();
    assert_eq!(status.code(), Code::Unavailable, "{status}");
    assert!(status.message().contains("limit of connections"), "{status}");

    crowded.node.wait_for_log("open files is only 1024");
    crowded.node.wait_for_log("connection limit");
    crowded.keeps_working().await;
}
