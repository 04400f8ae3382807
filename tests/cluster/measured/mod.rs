//! The performance of executions, measured on real nodes and printed: nothing here fails for being
//! slow. The latency of a freeze under load, and what the preview of 100,000 records takes.
//!
//! The numbers are of one run on one machine, which the targets share with the nodes.

mod freezes;

use std::path::Path;
use std::time::Instant;

use client::{Client, Method, Request};
use faulty_target::{CallPlan, Target};
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::phone::{http, listen, now};

use crate::moments::targets::Leads;
use crate::support::cluster::Cluster;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::postgres::Postgres;
use crate::support::shown;

/// Everything small is carried out at once.
const POLICY: &str = "gate:\n  default_policy:\n    - require_approval_over: 50\n";
/// Records of the large preview.
const RECORDS: usize = 100_000;

/// A cluster under the policy above.
pub(crate) fn cluster(home: &TempDir, nodes: u16) -> Cluster {
    let policies = home.path().join("policies");
    std::fs::create_dir(&policies).unwrap();
    std::fs::write(policies.join("gates.yaml"), POLICY).unwrap();
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    Cluster::start(gate, home.path(), &policies, nodes, base_port())
}

pub(crate) async fn put(admin: &Client, name: &str, document: String) {
    let put = Request::new(Method::Put, &["v1", "destinations", name]);
    admin.send(put.yaml(document.into_bytes())).await.unwrap();
}

/// A target that answers immediately, and its document.
pub(crate) async fn quick() -> (Target, String) {
    let target = Target::new(now).faring(|_| CallPlan::WELL);
    let document = http(listen(&target).await, false, "10s");
    (target, document)
}

/// What a process holds of memory, and the most that it ever did, in MB.
fn memory(process: u32) -> [f64; 2] {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).unwrap();
    ["VmRSS:", "VmHWM:"].map(|name| {
        let line = status.lines().find_map(|line| line.strip_prefix(name)).unwrap();
        line.trim().trim_end_matches(" kB").parse::<f64>().unwrap() / 1_000.0
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_preview_of_many_records() {
    let home = TempDir::new().unwrap();
    let server = Postgres::start("", &[]);
    let leads = Leads::make(&server).await;
    leads.fill(RECORDS).await;
    let mut cluster = cluster(&home, 1);
    put(&cluster.client("/admin_key", 0), "leads", leads.document(server.port)).await;
    let record = |n| json!({ "id": format!("many-{n}"), "set": { "phone": format!("new-{n}") } });
    let records: Vec<Value> = (1..=RECORDS).map(record).collect();
    let process = cluster.process_id(1);
    let [before, _] = memory(process);
    let intent = json!({ "resource": "leads", "payload": { "records": records } });
    let submitted = cluster.client("/agent_key", 0).submit(&intent, None).await.unwrap();
    let began = Instant::now();
    let reviewer = cluster.client("/reviewer_keys/0", 0);
    let counts = eventually("its target was read", || async {
        let path = ["v1", "intents", &submitted.id, "diff"];
        let diff = reviewer.send(Request::get(&path).query("limit", "1")).await.ok()?.body;
        (diff["state"] == "observed").then(|| diff["counts"].clone())
    })
    .await;
    let took = began.elapsed().as_secs_f64();
    assert_eq!((&counts["records"], &counts["changed_fields"]), (&json!(RECORDS), &json!(RECORDS)));
    let [_, most] = memory(process);
    let more = most - before;
    shown(&format!("the preview of {RECORDS} records took {took:.1} s"));
    shown(&format!(
        "the node held {before:.0} MB before it was submitted, at most {more:.0} MB more"
    ));
    cluster.stop(&[1]);
}
