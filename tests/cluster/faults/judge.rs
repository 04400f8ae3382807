//! The final state of every node, checked against what clients were answered.
//!
//! Invariant: nothing is checked before all nodes run, all clients have stopped, and no claim is
//! open.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use checker::audit::{self, NodeAuditLog};
use checker::effects::{self, Effect, VoteResult};
use checker::entries::{self, Kinds};
use checker::history::{Listed, TreeRead};
use checker::life::Lifecycle;
use checker::{changes, freezes};
use client::{Client, Request};
use faulty_target::{HANGS, Target};
use serde_json::Value;
use tokio::time::sleep;

use crate::support::DEADLINE;
use crate::tally::Tally;
use crate::work::{EXPIRE_AFTER_MS, Record};
use crate::world::World;

/// Time for the late effects of targets.
const AFTERWARDS: Duration = HANGS.saturating_add(Duration::from_secs(1));
/// The polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Fails with the first promise that was broken.
pub(crate) async fn judge(
    world: &World,
    record: &Record,
    fillers: BTreeSet<String>,
    target: &Target,
    tally: &mut Tally,
) -> Result<(), String> {
    let of = record.history.kinds(EXPIRE_AFTER_MS);
    let kinds = Kinds { of, others: fillers };
    _ = settled(world, &kinds, target).await;
    sleep(AFTERWARDS).await;
    let (lives, shown, done, entries) = settled(world, &kinds, target).await;
    let mut all_listed = Vec::new();
    for id in world.ids() {
        let client = world.client(id, &world.keys.admin);
        let mut listed = listed(&client).await;
        listed.retain(|row| !kinds.others.contains(&row.id));
        all_listed.push(listed);
    }
    let Record { history, left, heard, saw, reported, freezes, .. } = record;
    all_listed.iter().try_for_each(|listed| history.check(listed))?;
    let told: Vec<TreeRead> = history.seen.iter().chain(left).cloned().collect();
    audit::check(&shown, &told)?;
    let lives = lives?;
    let seen = effects::check(&lives, &done, heard, &history.contents())?;
    effects::check_reports(&lives, reported)?;
    let written_over = target.written_over();
    changes::check(&written_over, saw)?;
    (tally.jobs, tally.changes) = (reported.len(), written_over.len());
    (tally.effects, tally.in_doubt) = (seen.effects, seen.in_doubt);
    (tally.rejected, tally.expired) = (seen.rejected, seen.expired);
    tally.freezes = freezes::check(&entries, freezes, &target.happened())?;
    tally.accepted = all_listed[0].len() as u64;
    let counts = heard.iter().filter(|heard| heard.answer == VoteResult::Counts);
    tally.votes = counts.count() as u64;
    Ok(())
}

type All = (Result<Vec<Lifecycle>, String>, Vec<NodeAuditLog>, Vec<Effect>, Vec<Value>);

/// Waits until all nodes agree and nothing is in progress. At the deadline the state is returned as
/// it is.
async fn settled(world: &World, kinds: &Kinds, target: &Target) -> All {
    let ends = Instant::now() + DEADLINE;
    loop {
        let (is_settled, all) = look(world, kinds, target).await;
        if is_settled || Instant::now() > ends {
            return all;
        }
        sleep(LOOK_EVERY).await;
    }
}

/// The current state, and whether all nodes agree on it and nothing is in progress.
async fn look(world: &World, kinds: &Kinds, target: &Target) -> (bool, All) {
    let done = target.effects();
    let (mut shown, mut last, mut is_one) = (Vec::new(), Vec::new(), true);
    for id in world.ids() {
        world.caught_up(id).await;
        let (size, root) = world.checkpoint(id).await;
        last = entries(&world.client(id, &world.keys.admin)).await;
        // An entry may have been added in the meantime.
        is_one &= last.len() as u64 == size;
        shown.push(NodeAuditLog { node: id, root, leaves: leaves(&last) });
    }
    is_one &= shown.iter().all(|one| one.leaves.len() == shown[0].leaves.len());
    let lives = entries::lives(&last, kinds);
    let is_under_way = lives.as_ref().is_ok_and(|lives| lives.iter().any(Lifecycle::is_under_way));
    // What is in doubt is retried continuously where that is safe.
    let is_quiet = !is_under_way && target.effects().len() == done.len();
    (is_one && is_quiet, (lives, shown, done, last))
}

async fn entries(client: &Client) -> Vec<Value> {
    rows(client, &["v1", "audit", "entries"], "entries", "after").await
}

/// Every leaf that a node lists of what it has.
fn leaves(entries: &[Value]) -> Vec<(u64, Vec<u8>)> {
    let leaf = |row: &Value| {
        let bytes = BASE64_STANDARD.decode(row["leaf"].as_str().expect("a leaf"));
        (row["sequence"].as_u64().expect("a number"), bytes.expect("bytes"))
    };
    entries.iter().map(leaf).collect()
}

/// Every intent that a node has.
async fn listed(client: &Client) -> Vec<Listed> {
    let text = |row: &Value, name: &str| row[name].as_str().expect(name).to_owned();
    let listed =
        |row: &Value| Listed { id: text(row, "intentId"), payload_hash: text(row, "payload_hash") };
    let rows = rows(client, &["v1", "intents"], "intents", "before").await;
    rows.iter().map(listed).collect()
}

/// All pages of a list that a node has, each row as it is.
async fn rows(client: &Client, path: &[&str], name: &str, cursor: &str) -> Vec<Value> {
    let (mut all, mut from) = (Vec::new(), None);
    loop {
        let request = Request::get(path).query("limit", "1000").query("consistency", "stale");
        let request = request.query_if(cursor, from.clone()).patience(DEADLINE);
        let page = client.send(request).await.expect("a page");
        all.extend(page.body[name].as_array().expect(name).iter().cloned());
        from = match &page.body["next"] {
            Value::Null => return all,
            Value::String(text) => Some(text.clone()),
            other => Some(other.to_string()),
        };
    }
}
