//! A gRPC client follows the audit log of a cluster that loses its leader.

use std::path::Path;
use std::time::Duration;

use proto::gate::audit_client::AuditClient;
use proto::gate::tail_reply::News;
use proto::gate::{TailReply, TailRequest};
use rustix::process::Signal;
use tempfile::TempDir;
use tokio::sync::watch;
use tonic::transport::Endpoint;
use tonic::{Request, Status, Streaming};

use crate::support::cluster::Cluster;
use crate::support::load::Load;
use crate::support::ports::base_port;
use crate::support::{DEADLINE, fixture};

/// How often a client of the load asks for a new lead.
const EVERY: Duration = Duration::from_millis(20);

/// Streams the audit log of one node from a leaf on.
async fn tail(endpoint: &str, key: &str, from: u64) -> Result<Streaming<TailReply>, Status> {
    let mut request = Request::new(TailRequest { from: Some(from), ..TailRequest::default() });
    let bearer = format!("Bearer {key}").parse().expect("plain text");
    request.metadata_mut().insert("authorization", bearer);
    let node = Endpoint::from_shared(endpoint.to_owned()).expect("an address");
    Ok(AuditClient::new(node.connect_lazy()).tail(request).await?.into_inner())
}

/// Follows the log, at the next node whenever a stream ends, until the wanted number of leaves is
/// seen; returns their sequences, and how many streams have ended.
async fn follow(
    mut news: Streaming<TailReply>,
    endpoints: Vec<String>,
    key: String,
    mut wanted: watch::Receiver<u64>,
) -> (Vec<u64>, u32) {
    let (mut seen, mut from, mut ends): (Vec<u64>, u64, u32) = (Vec::new(), 0, 0);
    let mut others = endpoints.iter().cycle().skip(1);
    loop {
        let next = tokio::select! {
            next = news.message() => next,
            _ = wanted.wait_for(|wanted| seen.len() as u64 >= *wanted) => return (seen, ends),
        };
        match next {
            Ok(Some(TailReply { news: Some(News::Entry(entry)) })) => {
                seen.push(entry.sequence);
                from = entry.sequence + 1;
            }
            Ok(Some(TailReply { news: Some(News::Sign(sign)) })) => from = sign.size,
            Ok(Some(TailReply { news: None })) => {}
            Ok(None) | Err(_) => {
                ends += 1;
                news = loop {
                    let endpoint = others.next().expect("a cycle has no end");
                    if let Ok(news) = tail(endpoint, &key, from).await {
                        break news;
                    }
                };
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tail_continues_without_gap_or_repeat_when_the_leader_dies() {
    let home = TempDir::new().expect("a directory");
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port());
    let leader = cluster.leader().await;
    let nodes = cluster.file["nodes"].as_array().expect("nodes").iter();
    let mut endpoints: Vec<(bool, String)> = nodes
        .map(|node| (node["id"] != leader, node["grpc"].as_str().expect("an address").to_owned()))
        .collect();
    endpoints.sort();
    // The leader comes first.
    let mut endpoints: Vec<String> = endpoints.into_iter().map(|(_, endpoint)| endpoint).collect();

    let (enough, wanted) = watch::channel(u64::MAX);
    let key = cluster.text("/auditor_key").to_owned();
    let mut readers = Vec::new();
    for ends_min in [1, 0] {
        let begun = tail(&endpoints[0], &key, 0).await.expect("the stream opens");
        let reader = tokio::spawn(follow(begun, endpoints.clone(), key.clone(), wanted.clone()));
        readers.push((reader, ends_min));
        endpoints.rotate_left(1);
    }
    let load = Load::start(cluster.pairs(2), EVERY);
    load.answers(100).await;
    cluster.signal(leader, Signal::KILL);
    cluster.gone(leader);
    load.answers(100).await;
    load.stop().await;

    let auditor = cluster.client("/auditor_key", 0);
    let head = auditor.get(&["v1", "audit", "checkpoint"]).await.expect("a head");
    let size = head.body["size"].as_u64().expect("a size");
    enough.send_replace(size);
    for (reader, ends_min) in readers {
        let read = tokio::time::timeout(DEADLINE, reader).await.expect("all leaves in time");
        let (seen, ends) = read.expect("it does not panic");
        let expected: Vec<u64> = (0..seen.len() as u64).collect();
        assert!(seen.len() as u64 >= size && ends >= ends_min, "{} of {size}, {ends}", seen.len());
        assert_eq!(seen, expected);
    }
}
