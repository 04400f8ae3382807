//! The readable files of the archive: the lines of a sink, without anything that can be erased.
//!
//! A file has the tree before its first leaf, then the leaves of one date, then a signed head with
//! the proof that it covers them. Invariant: apart from its [`JoinedMembers`], an entry's line
//! follows from leaves alone, and never changes, because `qgate-verify` writes it again and
//! compares the two.

use std::ops::Range;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ledger::forms::Fault;
use ledger::forms::retention::DAY_MS;
use ledger::query::archive::{self, Submission};
use ledger::query::{self, JoinedFields, LeafEntry, Read};
use serde::Deserialize;
use serde_json::{Value, json};
use types::LogTime;

use crate::times::iso;

/// One readable file.
#[derive(Debug, Clone)]
pub struct File {
    /// Its path below the directory of its cluster.
    pub name: String,
    /// Its leaves.
    pub leaves: Range<u64>,
}

/// The members that every line about an intent repeats from the leaf of its submit.
#[derive(Debug, PartialEq, Eq, Hash, Deserialize)]
pub struct SubmitMembers {
    resource: String,
    agent_id: String,
    submitted_at: String,
}

/// The members of a line that come from the ledger's state, and that no proof covers.
#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
pub struct JoinedMembers {
    actor: Option<String>,
    record_count: Option<u64>,
}

impl JoinedMembers {
    /// Their names in a line.
    pub const NAMES: [&str; 2] = ["actor", "record_count"];
}

impl From<Submission> for SubmitMembers {
    fn from(Submission { resource, agent, at }: Submission) -> Self {
        Self { resource, agent_id: agent.to_string(), submitted_at: iso(at) }
    }
}

/// The file that begins with the first of these leaves. It ends with them, or at midnight UTC.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn file(ledger: &dyn Read, Range { start, end }: Range<u64>) -> Result<File, Fault> {
    let time_of = |leaf: u64| query::leaves_in(ledger, leaf..leaf + 1).map(|found| found[0].time);
    let first = time_of(start)?;
    let midnight = LogTime((first.0 / DAY_MS + 1) * DAY_MS);
    let is_one_day = time_of(end.saturating_sub(1))? < midnight;
    let end = if is_one_day { end } else { query::first_leaf_since(ledger, midnight)? };
    Ok(File { name: format!("{}/{start:020}.jsonl.gz", partition(first)), leaves: start..end })
}

/// Some lines of a file, from a leaf on, and the leaf with which the next call continues.
///
/// # Errors
/// [`Fault`] if state cannot be read, or if no signed head covers the file.
pub fn lines(ledger: &dyn Read, file: &File, from: u64) -> Result<(String, u64), Fault> {
    let (edge, leaves) = archive::readable_leaves(ledger, from..file.leaves.end)?;
    let (mut lines, next) = (Vec::new(), from + leaves.len() as u64);
    if from == file.leaves.start {
        let edge = BASE64_STANDARD.encode(edge.encode());
        lines.push(json!({ "size": from, "edge": edge }).to_string());
    }
    for leaf in leaves {
        let joined = JoinedMembers { actor: leaf.actor, record_count: leaf.record_count };
        let submit = leaf.submission.map(SubmitMembers::from);
        lines.push(entry_line(&leaf.entry, submit.as_ref(), &joined));
    }
    if next == file.leaves.end {
        lines.push(proof_line(ledger, next)?);
    }
    Ok((lines.join("\n") + "\n", next))
}

/// The name of the directory for the entries of a time.
#[must_use]
pub fn partition(time: LogTime) -> String {
    format!("date={}", iso(time).split('T').next().unwrap_or_default())
}

/// The line of one entry, without its newline.
#[must_use]
pub fn entry_line(
    entry: &LeafEntry,
    submit: Option<&SubmitMembers>,
    joined: &JoinedMembers,
) -> String {
    let mut row = crate::show(entry, &JoinedFields::default());
    if let Value::Object(members) = &mut row {
        members.retain(|name, _| !crate::UNPROVEN.contains(&name.as_str()));
    }
    if let Some(SubmitMembers { resource, agent_id, submitted_at }) = submit {
        row["resource"] = resource.as_str().into();
        row["agent_id"] = agent_id.as_str().into();
        row["submitted_at"] = submitted_at.as_str().into();
    }
    if let Some(actor) = &joined.actor {
        row["actor"] = actor.as_str().into();
    }
    if let Some(count) = joined.record_count {
        row["record_count"] = count.into();
    }
    row["leaf_hash"] = BASE64_STANDARD.encode(ledger::forms::audit::leaf_hash(&entry.bytes)).into();
    row.to_string()
}

/// The ledger keeps only its newest signed head, so a proof connects the file's end to that.
fn proof_line(ledger: &dyn Read, size: u64) -> Result<String, Fault> {
    let (Some(head), Some(cluster)) = (query::checkpoint(ledger)?, query::cluster(ledger)?) else {
        return Err(Fault("no head of the audit log is signed yet".into()));
    };
    let proof = query::consistency_proof(ledger, size, head.size)
        .map_err(|error| Fault(error.to_string()))?;
    let proof: Vec<String> = proof.iter().map(|hash| BASE64_STANDARD.encode(hash)).collect();
    let checkpoint = head.note(&cluster).to_string();
    Ok(json!({ "size": size, "checkpoint": checkpoint, "proof": proof }).to_string())
}
