//! Budgets are exact across nodes and leaders: 300 submitters compete for them through all nodes,
//! and the leader is killed while there is still room.

use std::collections::BTreeMap;
use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use client::{Client, Error, Request, Verdict};
use futures::future::join_all;
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::sync::Semaphore;

use crate::support::cluster::Cluster;
use crate::support::ports::base_port;
use crate::support::{DEADLINE, qgate, submit_patiently};

const SUBMITTERS: usize = 300;
/// Those that start before the kill. They are too few to use up any account, so the rest of each
/// is always booked by the next leader.
const EARLY: usize = 80;
/// The leader is killed at this answer, while other submits are on their way.
const KILL_AT: usize = 10;
/// Customers, each with the amount of its refunds and how many of them fit into 100.
const CUSTOMERS: [(&str, &str, usize); 3] = [("a", "2.5", 40), ("b", "3", 33), ("c", "1.25", 80)];

#[tokio::test(flavor = "multi_thread")]
async fn a_budget_of_100_allows_exactly_100() {
    let allowed = compete("{name: hour, max: 100, within: 1h}", Verdict::Held).await;
    assert_eq!(allowed.values().sum::<usize>(), 100, "{allowed:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sum_is_exact_for_each_key() {
    let budget = "{name: day, sum: payload.amount, per: [payload.customer], max: 100, within: 1d, \
                  over: block}";
    let allowed = compete(budget, Verdict::Blocked).await;
    assert_eq!(allowed, CUSTOMERS.map(|(customer, _, fit)| (customer, fit)).into());
}

/// Runs the submitters, and checks that both survivors have stored exactly what was answered.
/// Returns the number of allowed intents of each customer; all others have the verdict `over`.
async fn compete(budget: &str, over: Verdict) -> BTreeMap<&'static str, usize> {
    let home = TempDir::new().unwrap();
    let mut cluster = start(&home, budget);
    let leader = cluster.leader().await;
    let clients = [0, 1, 2].map(|first| cluster.client("/agent_key", first));
    let (starts, answered) = (Semaphore::new(EARLY), AtomicUsize::new(0));
    let submitter = async |number: usize| {
        starts.acquire().await.unwrap().forget();
        let answer = submit(&clients[number / CUSTOMERS.len() % clients.len()], number).await;
        if answered.fetch_add(1, Ordering::SeqCst) + 1 == KILL_AT {
            cluster.signal(leader, Signal::KILL);
            starts.add_permits(SUBMITTERS - EARLY);
        }
        answer
    };
    let answers = join_all((0..SUBMITTERS).map(submitter)).await;
    cluster.gone(leader);

    cluster.equal().await;
    let survivors: Vec<u64> = cluster.ids().into_iter().filter(|node| *node != leader).collect();
    let expected: BTreeMap<_, _> =
        answers.iter().map(|(id, verdict)| (id.clone(), verdict.name().to_owned())).collect();
    assert_eq!(expected.len(), SUBMITTERS);
    for node in &survivors {
        assert_eq!(stored_phases(&cluster, *node).await, expected, "node {node}");
    }
    cluster.stop(&survivors);

    let mut allowed = BTreeMap::new();
    for (number, (id, verdict)) in answers.into_iter().enumerate() {
        assert!([Verdict::Allowed, over].contains(&verdict), "{id} is {verdict:?}");
        let (customer, ..) = CUSTOMERS[number % CUSTOMERS.len()];
        *allowed.entry(customer).or_default() += usize::from(verdict == Verdict::Allowed);
    }
    allowed
}

fn start(home: &TempDir, budget: &str) -> Cluster {
    let policies = home.path().join("policies");
    fs::create_dir(&policies).unwrap();
    let gate = format!("{{name: refunds, resource: refunds, policies: [{{budgets: [{budget}]}}]}}");
    fs::write(policies.join("gates.yaml"), format!("gates: [{gate}]")).unwrap();
    Cluster::start(qgate().get_program().as_ref(), home.path(), &policies, 3, base_port())
}

/// Retries a submitter's refund under its `Idempotency-Key` until it has a definite answer.
async fn submit(client: &Client, number: usize) -> (String, Verdict) {
    let (customer, amount, _) = CUSTOMERS[number % CUSTOMERS.len()];
    let amount: Value = amount.parse().unwrap();
    let payload = json!({ "number": number, "customer": customer, "amount": amount });
    let (intent, key) = (json!({ "resource": "refunds", "payload": payload }), number.to_string());
    let ends = Instant::now() + DEADLINE;
    loop {
        match submit_patiently(client, &intent, &key).await {
            Ok(submitted) => return (submitted.id, submitted.verdict),
            Err(Error::Unreachable(_) | Error::NoQuorum(_)) if Instant::now() < ends => {}
            Err(error) => panic!("submitter {number}: {error}"),
        }
    }
}

/// The phase of every intent in a node's own state.
async fn stored_phases(cluster: &Cluster, node: u64) -> BTreeMap<String, String> {
    let list = Request::get(&["v1", "intents"]).query("limit", "1000");
    let auditor = cluster.client_at_within(node, "/auditor_key", DEADLINE);
    let page = auditor.send(list.query("consistency", "stale")).await.unwrap().body;
    assert!(page["next"].is_null(), "there is another page");
    let text = |row: &Value, name: &str| row[name].as_str().expect(name).to_owned();
    let rows = page["intents"].as_array().unwrap().iter();
    rows.map(|row| (text(row, "intentId"), text(row, "phase"))).collect()
}
