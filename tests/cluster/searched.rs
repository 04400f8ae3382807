//! Searches of the audit log while others write: whatever was answered before a search began is in
//! it, whichever node is asked.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use client::{Client, Request, Verdict};
use futures::future::join_all;
use serde_json::json;
use tempfile::TempDir;

use crate::support::cluster::Cluster;
use crate::support::fixture;
use crate::support::ports::base_port;

const NODES: u16 = 3;
/// Clients that write continuously, through all nodes.
const WRITERS: usize = 6;
/// Searches at each node.
const SEARCHES: usize = 50;
/// Entries of a page.
const PAGE: &str = "50";

/// What was submitted, and the leaves of what was answered.
#[derive(Default)]
struct Written {
    leads: AtomicU64,
    leaves: Mutex<Vec<u64>>,
    is_over: AtomicBool,
}

impl Written {
    async fn submit(&self, client: &Client) {
        let lead = format!("lead-{}", self.leads.fetch_add(1, Ordering::SeqCst));
        let payload = json!({ "lead_id": lead });
        let intent =
            json!({ "resource": "leads.outbound_call", "trigger": "webhook", "payload": payload });
        let submitted = client.submit(&intent, Some(&lead)).await.expect("an answer");
        assert_eq!(submitted.verdict, Verdict::Allowed);
        let leaf = submitted.answer.body["audit_leaf"].as_u64().expect("its leaf");
        self.leaves.lock().expect("the lock is not poisoned").push(leaf);
    }

    fn leaves(&self) -> Vec<u64> {
        self.leaves.lock().expect("the lock is not poisoned").clone()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_has_all_that_was_answered_before_it_whichever_node_is_asked() {
    let home = TempDir::new().expect("a directory");
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), NODES, base_port());
    let own = cluster.client("/agent_key", 0).get(&["v1", "agents", "self"]).await;
    let agent = own.expect("its key").text("id").expect("its id").to_owned();
    let written = Arc::new(Written::default());
    let write = |first| {
        let (client, written) = (cluster.client("/agent_key", first), written.clone());
        tokio::spawn(async move {
            while !written.is_over.load(Ordering::SeqCst) {
                written.submit(&client).await;
            }
        })
    };
    let writers: Vec<_> = (0..WRITERS).map(write).collect();
    let search = |node| {
        let writer = cluster.client("/agent_key", node + 1);
        search_again(&written, writer, cluster.client("/auditor_key", node), &agent)
    };
    join_all((0..usize::from(NODES)).map(search)).await;
    written.is_over.store(true, Ordering::SeqCst);
    for writer in writers {
        writer.await.expect("it does not panic");
    }
    cluster.stop(&cluster.ids());
}

/// Writes through another node and searches at once, so that a node that lags would show it. The
/// last search goes through all pages from the first on.
async fn search_again(written: &Written, writer: Client, auditor: Client, agent: &str) {
    let mut seen = BTreeSet::new();
    for search in 1..=SEARCHES {
        if search == SEARCHES {
            seen.clear();
        }
        written.submit(&writer).await;
        let before = written.leaves();
        read_on(&auditor, agent, &mut seen).await;
        let missed: Vec<u64> = before.into_iter().filter(|leaf| !seen.contains(leaf)).collect();
        assert!(missed.is_empty(), "search {search} lacks leaves {missed:?}");
    }
}

/// Reads every page after what was seen before.
async fn read_on(auditor: &Client, agent: &str, seen: &mut BTreeSet<u64>) {
    let ask = || {
        let request = Request::get(&["v1", "audit", "entries"]);
        request.query("agent", agent).query("limit", PAGE)
    };
    let mut request = ask().query_if("after", seen.last().map(u64::to_string));
    loop {
        let page = auditor.send(request).await.expect("a page").body;
        for entry in page["entries"].as_array().expect("entries") {
            let leaf = entry["sequence"].as_u64().expect("a sequence");
            let is_next = seen.last().is_none_or(|last| *last < leaf);
            assert!(is_next, "leaf {leaf} is repeated, or out of order");
            seen.insert(leaf);
        }
        let Some(cursor) = page["cursor"].as_str() else { return };
        request = ask().query("cursor", cursor);
    }
}
