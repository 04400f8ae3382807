//! Prepares the cluster, and in the end compares its state with the answers that it gave.
//!
//! Invariant: nothing is checked before all nodes that can run do, have equal states, and no claim
//! is open.

use std::collections::BTreeSet;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use checker::audit::{self, NodeAuditLog};
use checker::effects::{self, Effect};
use checker::entries::{self, Kinds};
use checker::history::Listed;
use checker::life::Lifecycle;
use checker::questions::{BUDGETS, destinations, gates, refund_gate};
use checker::{budgets, changes, freezes, guarded};
use serde_json::{Value, json};

use crate::cluster::{Cluster, Keys, TARGET};
use crate::http::{self, AGAIN, SimResponse};
use crate::notes::EXPIRE_AFTER_MS;
use crate::shop;
use crate::workload::{checkpoint, now};

/// Longer than any run.
const WINDOW_SECONDS: u64 = 86_400;
/// How long the nodes may take to agree once there are no more requests.
const SETTLES_WITHIN: Duration = Duration::from_secs(20);
/// Targets have completed their delayed calls by then.
const AFTERWARDS: Duration = faulty_target::HANGS.saturating_add(Duration::from_secs(1));

/// The gates of the ordinary workload.
pub(crate) fn ordinary_gates(cluster: &Cluster) -> String {
    let mut gates = gates(WINDOW_SECONDS);
    gates.extend(cluster.has_budgets.then(refund_gate));
    gates.extend(cluster.shop.is_some().then_some(shop::POLICY));
    gates
}

/// Creates principals, gates and destinations.
pub(crate) async fn prepare(cluster: &Cluster, gates: &str) -> Keys {
    cluster.known().await;
    let admin = cluster.admin_key.reveal();
    let policies = json!({ "policies": { "gates": gates } });
    done(|| http::send(1, "PUT", "/v1/policies", admin, Some("policies"), &policies)).await;
    for (name, document) in destinations(&format!("http://{TARGET}")) {
        let (path, body) = (format!("/v1/destinations/{name}"), Value::String(document));
        done(|| http::send(1, "PUT", &path, admin, Some(name), &body)).await;
    }
    let mut keys = Keys::default();
    for (name, role) in [
        ("agent", "agent"),
        ("worker", "worker"),
        ("first", "reviewer"),
        ("second", "reviewer"),
        ("third", "reviewer"),
    ] {
        let body = json!({ "name": name, "role": role });
        let made =
            done(|| http::send(1, "POST", "/v1/agents/register", admin, Some(name), &body)).await;
        let [id, key] =
            ["agentId", "apiKey"].map(|name| made.body[name].as_str().expect(name).to_owned());
        match role {
            "agent" => (keys.agent_id, keys.agent) = (id, key),
            "worker" => keys.worker = key,
            _ => keys.people.push((id, key)),
        }
    }
    keys
}

/// Compares the answers with the state after all faults are over.
pub(crate) async fn judge(cluster: &Cluster) {
    let admin = cluster.admin_key.reveal();
    let (mut of, calls) = (cluster.history.borrow().kinds(EXPIRE_AFTER_MS), cluster.guarded.take());
    of.extend(calls.iter().map(|call| (call.intent().to_owned(), call.kind())));
    let kinds = Kinds { of, ..Kinds::default() };
    _ = settled(cluster, admin, &kinds).await;
    tokio::time::sleep(AFTERWARDS).await;
    let Settled { shown, lives, done, listed, entries } = settled(cluster, admin, &kinds).await;
    let history = cluster.history.borrow();
    let checked =
        listed.iter().try_for_each(|listed| history.check(&guarded::check(&calls, listed)?));
    let checked = checked.and_then(|()| audit::check(&shown, &history.seen));
    let checked = checked.and(lives).and_then(|lives| {
        if entries.iter().any(|entry| entry["event_type"] == "node_removed") {
            return Err("a removal that had to be refused has used up a node's id".to_owned());
        }
        let heard = cluster.heard.borrow();
        let mut contents = history.contents();
        contents.extend(calls.iter().map(|call| (call.intent().into(), call.content().into())));
        let seen = effects::check(&lives, &done, &heard, &contents)?;
        let reported = cluster.reported.borrow();
        effects::check_reports(&lives, &reported)?;
        changes::check(&cluster.target.written_over(), &cluster.saw.borrow())?;
        cluster.count(|counts| {
            (counts.jobs, counts.drifts) = (reported.len() as u64, seen.drifts);
            (counts.effects, counts.in_doubt) = (seen.effects, seen.in_doubt);
            (counts.rejected, counts.expired) = (seen.rejected, seen.expired);
        });
        let freezes = cluster.freezes.borrow();
        let stood = freezes::check(&entries, &freezes, &cluster.target.happened())?;
        cluster.count(|counts| counts.freezes = stood);
        let decided = budgets::check(&entries, &BUDGETS, &history.refunds())?;
        cluster.count(|counts| counts.budgets = decided);
        cluster.shop.as_ref().map_or(Ok(()), |shop| shop.check(cluster, &entries))
    });
    cluster.judged(checked);
}

/// Checks that the backup catches up after the faults, and gives the audit log of the nodes.
pub(crate) async fn judge_backup(cluster: &Cluster) {
    let Some(backup) = &cluster.backup else { return };
    let (admin, ends) = (cluster.admin_key.reveal(), now() + 2 * SETTLES_WITHIN);
    let mut wanted = None;
    loop {
        let node = cluster.nodes()[0];
        let restored = backup.restore(&cluster.data_key).await;
        if let Some(entries) = rows(node, admin, "/v1/audit/entries", "entries", "after").await {
            // The log may still grow, so the backup has to reach only its first size.
            let sizes = *wanted.get_or_insert(entries.len() as u64)..=entries.len() as u64;
            if let Some(restored) = restored.filter(|found| sizes.contains(&found.tree_size)) {
                let mut leaves = leaves(&entries);
                leaves.retain(|(sequence, _)| *sequence < restored.tree_size);
                let log = NodeAuditLog { node, root: restored.tree_root.to_string(), leaves };
                let checked = audit::check(&[log], &[]);
                return checked.expect("the backup gives the audit log of the nodes");
            }
        }
        assert!(now() < ends, "the backup does not catch up");
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
}

/// What all nodes return once they agree, and what the target had done by then.
struct Settled {
    shown: Vec<NodeAuditLog>,
    lives: Result<Vec<Lifecycle>, String>,
    done: Vec<Effect>,
    /// What each node returns.
    listed: Vec<Vec<Listed>>,
    /// The audit log.
    entries: Vec<Value>,
}

/// Waits until all nodes return the same, and nothing is in progress any more. After a time-out the
/// last state is used.
async fn settled(cluster: &Cluster, admin: &str, kinds: &Kinds) -> Settled {
    let ends = now() + SETTLES_WITHIN;
    loop {
        let shown = look(cluster, admin, kinds).await;
        match shown {
            Some((true, settled)) => return settled,
            Some((false, settled)) if now() > ends => return settled,
            _ => tokio::time::sleep(10 * AGAIN).await,
        }
    }
}

/// The current state, and whether it is final, if all nodes answer.
async fn look(cluster: &Cluster, admin: &str, kinds: &Kinds) -> Option<(bool, Settled)> {
    let done = cluster.target.effects();
    let (mut shown, mut last, mut is_one) = (Vec::new(), Vec::new(), true);
    let mut listed = Vec::new();
    for node in cluster.nodes() {
        let all = checkpoint(node, admin, "linearizable").await?;
        let own = checkpoint(node, admin, "stale").await?;
        last = rows(node, admin, "/v1/audit/entries", "entries", "after").await?;
        listed.push(list(node, admin).await?);
        is_one &= all.0 == own.0 && last.len() as u64 == own.0;
        shown.push(NodeAuditLog { node, root: own.1, leaves: leaves(&last) });
    }
    is_one &= shown.iter().all(|one| one.leaves.len() == shown[0].leaves.len());
    let others = if cluster.shop.is_some() { shop::intents(&last) } else { BTreeSet::new() };
    for intents in &mut listed {
        intents.retain(|intent| !others.contains(&intent.id));
    }
    let lives = entries::lives(&last, &Kinds { of: kinds.of.clone(), others });
    let is_under_way = lives.as_ref().is_ok_and(|lives| lives.iter().any(Lifecycle::is_under_way));
    // Safe retries of what is in doubt never stop.
    let is_settled = is_one && !is_under_way && cluster.target.effects().len() == done.len();
    Some((is_settled, Settled { shown, lives, done, listed, entries: last }))
}

/// Every leaf in a node's list.
pub(crate) fn leaves(entries: &[Value]) -> Vec<(u64, Vec<u8>)> {
    let leaf = |row: &Value| {
        let bytes = BASE64_STANDARD.decode(row["leaf"].as_str().unwrap_or_default());
        (row["sequence"].as_u64().unwrap_or_default(), bytes.unwrap_or_default())
    };
    entries.iter().map(leaf).collect()
}

/// Every intent of a node.
async fn list(node: u64, admin: &str) -> Option<Vec<Listed>> {
    let rows = rows(node, admin, "/v1/intents", "intents", "before").await?;
    let text = |row: &Value, name: &str| row[name].as_str().unwrap_or_default().to_owned();
    let listed = |row: Value| Listed {
        id: text(&row, "intentId"),
        payload_hash: text(&row, "payload_hash"),
    };
    Some(rows.into_iter().map(listed).collect())
}

/// All pages of a node's list, each row unchanged, if it answers.
pub(crate) async fn rows(
    node: u64,
    admin: &str,
    list: &str,
    name: &str,
    cursor: &str,
) -> Option<Vec<Value>> {
    let (mut all, mut from) = (Vec::new(), String::new());
    let separator = if list.contains('?') { '&' } else { '?' };
    loop {
        let path = format!("{list}{separator}limit=1000&consistency=stale{from}");
        let page = http::send(node, "GET", &path, admin, None, &Value::Null).await.ok()?;
        if page.status != 200 {
            return None;
        }
        all.extend(page.body[name].as_array().into_iter().flatten().cloned());
        let next = match &page.body["next"] {
            Value::Null => return Some(all),
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        from = format!("&{cursor}={next}");
    }
}

/// Repeats a request until it succeeds.
async fn done<F: Future<Output = Result<SimResponse, String>>>(
    send: impl Fn() -> F,
) -> SimResponse {
    loop {
        match send().await {
            Ok(answer) if answer.status < 300 => return answer,
            other => tracing::info!(?other, "not yet"),
        }
        tokio::time::sleep(AGAIN).await;
    }
}
