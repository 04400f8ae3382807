//! People decide together on three real nodes: a standing approval is exact although the leader
//! dies, and the command line decides a kind of intents as it showed them.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use client::{Client, Request, Verdict};
use futures::StreamExt as _;
use futures::stream::{self, FuturesUnordered};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::cluster::Cluster;
use crate::support::node::eventually;
use crate::support::ports::base_port;

const SUBMITTERS: u64 = 60;
const COVERED: usize = 20;

fn start(home: &TempDir) -> Cluster {
    let policies = home.path().join("policies");
    fs::create_dir(&policies).unwrap();
    let gates = "gates: [{name: crm, resource: crm, policies: [{require_approval: always}]}]";
    fs::write(policies.join("gates.yaml"), gates).unwrap();
    Cluster::start(Path::new(env!("CARGO_BIN_EXE_qgate")), home.path(), &policies, 3, base_port())
}

/// Sends it until it has an answer.
async fn submit(client: Client, number: u64) -> (String, Verdict) {
    let intent = json!({ "resource": "crm", "payload": { "records": [{ "id": number, "a": 1 }] } });
    let key = format!("intent-{number}");
    let answer =
        eventually("an answer", || async { client.submit(&intent, Some(&key)).await.ok() });
    let answer = answer.await;
    (answer.id, answer.verdict)
}

/// The exit code and the output of a command of a reviewer.
fn qgate(cluster: &Cluster, line: &str) -> (Option<i32>, String) {
    let mut command = Command::new(cluster.gate());
    command.env("QGATE_ENDPOINT", cluster.text("/nodes/1/http"));
    command.env("QGATE_API_KEY", cluster.text("/reviewer_keys/0"));
    let done = command.args(line.split(' ')).output().unwrap();
    (done.status.code(), String::from_utf8([done.stdout, done.stderr].concat()).unwrap())
}

fn json_of(cluster: &Cluster, line: &str) -> Value {
    let (code, said) = qgate(cluster, &format!("{line} --output json"));
    assert_eq!(code, Some(0), "{line}: {said}");
    serde_json::from_str(&said).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standing_approval_of_20_lets_20_of_60_pass_although_the_leader_dies() {
    let home = TempDir::new().unwrap();
    let mut cluster = start(&home);
    let (like, _) = submit(cluster.client("/agent_key", 0), 0).await;
    let digest = json_of(&cluster, &format!("intent show {like}"))["approval_digest"].take();
    let create = format!("standing create {like} --digest {} --for 1h", digest.as_str().unwrap());
    let standing = json_of(&cluster, &format!("{create} --max-intents {COVERED}"))["id"].take();

    // Half of them are in flight when the leader dies, the others begin without one.
    let leader = cluster.leader().await;
    let begin = |cluster: &Cluster, number: u64| {
        tokio::spawn(submit(
            cluster.client("/agent_key", usize::try_from(number % 3).unwrap()),
            number,
        ))
    };
    let mut open: FuturesUnordered<_> = (1..=SUBMITTERS / 2).map(|n| begin(&cluster, n)).collect();
    let mut answers = vec![open.next().await.unwrap().unwrap()];
    cluster.signal(leader, Signal::KILL);
    open.extend((SUBMITTERS / 2 + 1..=SUBMITTERS).map(|number| begin(&cluster, number)));
    answers.extend(open.map(Result::unwrap).collect::<Vec<_>>().await);
    cluster.gone(leader);
    cluster.start_again(leader);
    cluster.ready(leader).await;

    let with =
        |verdict| answers.iter().filter(move |one| one.1 == verdict).map(|one| one.0.as_str());
    let allowed: BTreeSet<&str> = with(Verdict::Allowed).collect();
    assert_eq!((allowed.len(), with(Verdict::Held).count()), (COVERED, 40));
    let uses = Request::get(&["v1", "audit", "entries"]).query("kind", "standing_approval_applied");
    let uses = cluster.client("/auditor_key", 0).send(uses).await.unwrap().body["entries"].take();
    let uses = uses.as_array().unwrap();
    assert!(
        uses.len() == COVERED
            && uses.iter().all(|one| one["metadata"]["standing_approval_id"] == standing)
    );
    assert_eq!(
        uses.iter().filter_map(|one| one["intent_id"].as_str()).collect::<BTreeSet<_>>(),
        allowed
    );

    // Another one is in force at once on every node, and so is its revocation.
    let second = json_of(&cluster, &format!("{create} --max-intents 9"))["id"].take();
    for (round, expected) in [(100, Verdict::Allowed), (200, Verdict::Held)] {
        for node in 0..3 {
            assert_eq!(
                submit(cluster.client("/agent_key", node), round + node as u64).await.1,
                expected
            );
        }
        json_of(&cluster, &format!("standing revoke {}", second.as_str().unwrap()));
    }
    assert!(cluster.equal().await > 0);
    cluster.stop(&cluster.ids());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_line_decides_a_kind_as_it_showed_it() {
    let home = TempDir::new().unwrap();
    let mut cluster = start(&home);
    let agent = || cluster.client("/agent_key", 0);
    let mut ids = Vec::new();
    for number in 0..5 {
        ids.push(submit(agent(), number).await.0);
    }
    let kind =
        json_of(&cluster, "queue list")["groups"][0]["kind"].as_str().unwrap()[..12].to_owned();
    assert!(qgate(&cluster, "queue list --mine").1.contains(&kind));
    let shown = |select: &str| {
        let said = qgate(&cluster, &format!("queue show {select}")).1;
        assert!(
            said.contains("in all: records[].a = 1") && said.contains("records[].id = 3"),
            "{said}"
        );
        said.rsplit_once("selection ").unwrap().1.trim().to_owned()
    };
    let before = shown(&kind);
    assert_eq!(qgate(&cluster, &format!("queue approve {kind}")).0, Some(2));
    submit(agent(), 5).await;
    let (code, said) = qgate(&cluster, &format!("queue approve {kind} --selection {before}"));
    assert!(code == Some(1) && said.contains("the list has changed"), "{said}");

    let mistyped = format!("queue approve {kind} --except int_0000000000000001 --yes");
    let (code, said) = qgate(&cluster, &mistyped);
    assert!(code == Some(1) && said.contains("is not held"), "{said}");

    let select = format!("{kind} --except {}", ids[0]);
    let approved =
        qgate(&cluster, &format!("queue approve {select} --selection {}", shown(&select)));
    assert_eq!(approved, (Some(0), "5 approved\n".into()));
    assert_eq!(
        qgate(&cluster, &format!("queue reject {kind} --yes")),
        (Some(0), "1 rejected\n".into())
    );
    assert_eq!(json_of(&cluster, &format!("intent show {}", ids[0]))["phase"], "rejected");

    // A repeat is left out, also once the intent that it repeats is no longer held.
    let twice = json!({ "resource": "crm", "payload": { "records": [{ "id": 7, "a": 1 }] } });
    for round in 0..2 {
        agent().submit(&twice, None).await.unwrap();
        submit(agent(), 7 + round).await;
        let said = qgate(&cluster, &format!("queue approve {kind} --yes")).1;
        assert!(said.starts_with(&format!("1 approved\n{} left out", round + 1)), "{said}");
    }
    cluster.stop(&cluster.ids());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delegate_finds_and_approves_what_only_the_delegator_may() {
    let home = TempDir::new().unwrap();
    let mut cluster = start(&home);
    let (admin, delegator) =
        (cluster.client("/admin_key", 0), cluster.client("/reviewer_keys/1", 0));
    let id_of = async |client: &Client| {
        client.get(&["v1", "agents", "self"]).await.unwrap().text("id").unwrap().to_owned()
    };
    let (from, to) = (id_of(&delegator).await, id_of(&cluster.client("/reviewer_keys/0", 0)).await);
    let group = Request::put(&["v1", "groups", "security"], &json!({ "members": [from] }));
    admin.send(group).await.unwrap();
    let rules = "[{require_approval: always}, {require_approvals: {group: security}}]";
    let gates = format!("gates: [{{name: crm, resource: crm, policies: {rules}}}]");
    let policies = json!({ "policies": { "gates": gates } });
    admin.send(Request::put(&["v1", "policies"], &policies)).await.unwrap();
    let (first, _) = submit(cluster.client("/agent_key", 0), 1).await;
    submit(cluster.client("/agent_key", 0), 2).await;
    assert_eq!(json_of(&cluster, "queue list --mine")["matching"], 0);

    let until = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(1);
    let new = json!({ "to": to, "resources": ["crm"], "until": until.as_millisecond() });
    delegator.post(&["v1", "delegations"], &new).await.unwrap();
    let kind = json_of(&cluster, "queue list --mine")["groups"][0]["kind"].take();
    let (kind, flag) = (kind.as_str().unwrap(), format!("--on-behalf-of {from}"));
    let said = qgate(&cluster, &format!("queue show {kind}")).1;
    assert!(said.contains(&format!("only with {flag}")), "{said}");
    assert_eq!(
        json_of(&cluster, &format!("intent approve {first} --yes {flag}"))["phase"],
        "allowed"
    );
    let approved = qgate(&cluster, &format!("queue approve {kind} --yes {flag}"));
    assert_eq!(approved, (Some(0), "1 approved\n".into()));
    cluster.stop(&cluster.ids());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_run_reaches_the_rest_of_a_kind_that_waits_for_others() {
    let home = TempDir::new().unwrap();
    let mut cluster = start(&home);
    let rules = "[{require_approval: always}, {require_approvals: 2}]";
    let gates = format!("gates: [{{name: crm, resource: crm, policies: {rules}}}]");
    let policies = json!({ "policies": { "gates": gates } });
    cluster.client("/admin_key", 0).put(&["v1", "policies"], &policies).await.unwrap();
    let agent = cluster.client("/agent_key", 0);
    let all = stream::iter(0..1_003).map(|number| submit(agent.clone(), number));
    assert_eq!(all.buffer_unordered(16).count().await, 1_003);
    let kind = json_of(&cluster, "queue list")["groups"][0]["kind"].take();
    let approve = format!("queue approve {} --yes", kind.as_str().unwrap());
    assert_eq!([(); 2].map(|()| json_of(&cluster, &approve)["decided"].take()), [1_000, 3]);
    cluster.stop(&cluster.ids());
}
