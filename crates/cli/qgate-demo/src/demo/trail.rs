//! What the gate recorded of the story: the decisions, the trail of each intent, the audit tree.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use client::{Client, Request, TypedBody};
use ledger::forms::audit::Leaf;
use qgate_terminal::failure::Failure;
use qgate_terminal::layout::terminal_width;
use qgate_terminal::output::{Column, cell, table_within};
use serde_json::{Value, json};
use tlog::{Edge, leaf_hash};
use types::Digest;
use types::codec::decode;
use types::limits::PAGE_ROWS_MAX;

use crate::demo::cast::Cast;
use crate::demo::report::Report;
use crate::demo::story::StoryRow;
use crate::demo::targets::count;

const DECISIONS: &[Column<Value>] = &[
    ("intent", |row| cell(&row["intent"])),
    ("resource", |row| cell(&row["resource"])),
    ("asked by", |row| cell(&row["agent"])),
    ("decision", |row| cell(&row["decision"])),
    ("by rule", |row| cell(&row["rule"])),
    ("then", |row| cell(&row["then"])),
];

/// Shows it, and checks that it says what happened.
///
/// # Errors
/// Errors of the gate.
pub(crate) async fn tell(
    cast: &Cast,
    told: &[StoryRow],
    report: &mut Report,
) -> Result<(), Failure> {
    report.scene("7  What the gate recorded");
    let rows: Vec<Value> = told.iter().map(|told| told.row.clone()).collect();
    report.block(&table_within(&rows, DECISIONS, terminal_width(2)));
    let mut ids: Vec<&str> = told.iter().map(|told| told.intent.as_str()).collect();
    ids.dedup();
    let mut trails = Vec::new();
    for id in &ids {
        let trail = cast.admin.get(&["v1", "intents", id, "audit"]).await?;
        let events = trail.typed::<api::AuditTrail>()?.take_rows();
        report.gap();
        report.say(id);
        by_leaf(&events).iter().for_each(|line| report.say(line));
        trails.push(events);
    }
    report.gap();
    let [bulk, sound, call, broken, corrected, slice] = trails.as_slice() else {
        return Err(Failure::refused("the story did not record its six intents"));
    };
    let cases = [
        ("of the bulk overwrite", bulk, 0, 0),
        ("of what was sound of it", sound, 1, 0),
        ("of the call", call, 1, 1),
        ("of the broken batch", broken, 0, 0),
        ("of the corrected batch", corrected, 1, 0),
        ("of the first slice", slice, 0, 0),
    ];
    for (which, events, claims, duplicates) in cases {
        report.check(&format!("claims in the trail {which}"), claims, used_claims(events));
        if duplicates > 0 {
            let what = format!("refused duplicates in the trail {which}");
            report.check(&what, duplicates, number_of(events, "duplicate_refused"));
        }
    }
    let tree = cast.admin.get(&["v1", "audit", "checkpoint"]).await?.typed::<api::Checkpoint>()?;
    report.say(&format!("Audit tree: {} leaves, root {}", tree.data.size, tree.data.root));
    let leaves = Leaves::read(&cast.admin, tree.data.size).await?;
    report.check("the root, computed here from every leaf", tree.data.root.as_str(), leaves.root());
    let holds = ids.iter().zip(&trails).all(|(id, events)| leaves.hold(id, events));
    report.check("every leaf shown is one of them, and of its intent", true, holds);
    report.narrate(&format!(
        "The audit log has {} entries. Its root was recomputed here.",
        tree.data.size
    ));
    report.keep(json!({ "decisions": rows, "trails": trails, "audit": tree }));
    Ok(())
}

/// The claims that led to a call. On a busy machine the leader's lease can lapse between a claim
/// and its call; the leader then gives the claim back without sending anything, and claims again.
fn used_claims(events: &[TypedBody<api::AuditEvent>]) -> u64 {
    number_of(events, "execution_claimed").saturating_sub(number_of(events, "execution_given_back"))
}

fn number_of(events: &[TypedBody<api::AuditEvent>], kind: &str) -> u64 {
    count(events.iter().filter(|event| event.data.event_type == kind).count())
}

/// The leaves of the audit tree as the gate returns them: their bytes, from the first on.
struct Leaves(Vec<Vec<u8>>);

impl Leaves {
    /// Reads the first `size` of them.
    async fn read(client: &Client, size: u64) -> Result<Self, Failure> {
        let mut leaves: Vec<Vec<u8>> = Vec::new();
        let mut after: Option<u64> = None;
        while (leaves.len() as u64) < size {
            let request = Request::get(&["v1", "audit", "entries"])
                .query("limit", PAGE_ROWS_MAX.to_string())
                .query_if("after", after.map(|after| after.to_string()));
            let page: api::AuditEntries = client.fetch(request).await?.data;
            let bytes = page
                .entries
                .iter()
                .map(|entry| BASE64_STANDARD.decode(&entry.leaf).unwrap_or_default());
            leaves.extend(bytes);
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        leaves.truncate(usize::try_from(size).unwrap_or(usize::MAX));
        Ok(Self(leaves))
    }

    /// The root of the tree over them, as defined in RFC 6962.
    fn root(&self) -> String {
        let mut edge = Edge::new();
        self.0.iter().for_each(|leaf| edge.append(leaf_hash(leaf), &mut |_, _| {}));
        Digest(edge.root()).to_string()
    }

    /// Every event's leaf is one of these, at its index, and belongs to this intent.
    fn hold(&self, intent: &str, events: &[TypedBody<api::AuditEvent>]) -> bool {
        events.iter().all(|event| {
            let place = usize::try_from(event.data.sequence).ok();
            let bytes = place.and_then(|place| self.0.get(place));
            let leaf = bytes.and_then(|bytes| decode::<Leaf>(bytes, "audit leaf").ok());
            leaf.is_some_and(|leaf| {
                leaf.sequence == event.data.sequence
                    && leaf.intent.is_some_and(|id| id.to_string() == intent)
            })
        })
    }
}

/// One line for each leaf: what it says, and who did it.
fn by_leaf(events: &[TypedBody<api::AuditEvent>]) -> Vec<String> {
    let mut lines = Vec::new();
    for of_leaf in events.chunk_by(|one, next| one.data.sequence == next.data.sequence) {
        let kinds: Vec<&str> = of_leaf
            .iter()
            .map(|event| event.data.event_type.as_str())
            // Each comes with a more precise event.
            .filter(|kind| *kind != "approval_state_changed")
            .collect();
        let actors = of_leaf.iter().map(|event| event.data.actor.as_str());
        let actor = actors.clone().find(|actor| *actor != "system").unwrap_or("system");
        let number = of_leaf[0].data.sequence;
        lines.push(format!("  leaf {number:>3}  {:<36} {actor}", kinds.join(", ")));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(sequence: u64, kind: &str, actor: &str) -> TypedBody<api::AuditEvent> {
        let sample = json!({
            "id": "", "proposal_id": "int_1", "event_type": "proposed", "actor": "bot",
            "metadata": {}, "created_at": "", "sequence": 1, "index": 1,
        });
        let sample = client::decode(&sample).unwrap();
        let data =
            api::AuditEvent { sequence, event_type: kind.into(), actor: actor.into(), ..sample };
        TypedBody { body: json!(data), data }
    }

    #[test]
    fn a_leaf_is_one_line_with_whoever_did_it() {
        let events = [
            event(7, "approval_state_changed", "system"),
            event(7, "proposed", "bot"),
            event(7, "policy_checked", "system"),
            event(12, "execution_claimed", "executor"),
        ];
        assert_eq!(
            by_leaf(&events),
            [
                format!("  leaf   7  {:<36} bot", "proposed, policy_checked"),
                format!("  leaf  12  {:<36} executor", "execution_claimed"),
            ]
        );
    }

    #[test]
    fn a_claim_that_was_given_back_does_not_count() {
        let kinds = ["execution_claimed", "execution_given_back", "execution_claimed"];
        assert_eq!(used_claims(&kinds.map(|kind| event(1, kind, "executor"))), 1);
    }
}
