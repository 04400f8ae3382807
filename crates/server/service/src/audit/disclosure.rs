//! Collects the values that open the commitments in an intent's leaves.
//!
//! Invariant: a disclosure has nothing that its reader could not read elsewhere. In particular, a
//! result with a detected secret stays closed, because a masked result would not open anything.

use std::fmt::Write as _;

use audit_json::disclosure::{FIRST_LINE, Field, Opening, VALUE_BYTES_MAX, commitments};
use ledger::forms::Fault;
use ledger::forms::audit::{Leaf, LeafBody, LeafDetail};
use ledger::forms::intents::Content;
use ledger::query::{self, Read};
use types::IntentId;
use types::codec::encode;

use crate::response::problem::Problem;

/// The lines that precede the receipt of these leaves.
pub(super) fn disclosure(
    state: &dyn Read,
    intent: IntentId,
    trail: &[(Leaf, LeafDetail)],
) -> Result<String, Problem> {
    let (mut text, mut bytes) = (format!("{FIRST_LINE}\n"), 0_usize);
    let mut current: Option<(Content, Option<Vec<u8>>)> = None;
    for (leaf, detail) in trail {
        let revision = match &leaf.body {
            LeafBody::Submitted { .. } => Some(1),
            LeafBody::Revised(revised) => Some(revised.revision),
            _ => None,
        };
        if let Some(revision) = revision {
            current = Some(query::content_and_payload(state, leaf.namespace, intent, revision)?);
        }
        let Some((content, payload)) = &mut current else { continue };
        for (field, commitment) in commitments(&leaf.body) {
            let value = match field {
                Field::Payload => payload.take(),
                Field::Request => Some(encode(&content.proposal)),
                Field::Context => content.context.clone().map(String::into_bytes),
                Field::Lookups => lookups(state, intent, leaf)?,
                Field::Owner => owner(state, leaf)?,
                Field::Reason | Field::Result => {
                    gate::shown_reason(leaf, detail).map(|text| text.into_owned().into_bytes())
                }
            };
            let Some(value) = value else { continue };
            let salt = detail.salt.unwrap_or(content.salt);
            let opening = Opening { sequence: leaf.sequence, field, salt, value };
            // A value that was masked, erased or changed since no longer matches.
            if opening.commitment() != commitment {
                continue;
            }
            bytes += opening.value.len();
            if bytes > VALUE_BYTES_MAX {
                let message = format!(
                    "this intent has more than {VALUE_BYTES_MAX} bytes to disclose; get the \
                     receipt alone, and the salt with GET /v1/intents/{intent}?view=commitments"
                );
                return Err(Problem::field("disclose", message));
            }
            _ = writeln!(text, "{opening}");
        }
    }
    Ok(text)
}

fn lookups(state: &dyn Read, intent: IntentId, leaf: &Leaf) -> Result<Option<Vec<u8>>, Fault> {
    let row = query::lookups_of_leaf(state, leaf.namespace, intent, leaf.sequence)?;
    Ok(row.map(|row| encode(&row.answers)))
}

fn owner(state: &dyn Read, leaf: &Leaf) -> Result<Option<Vec<u8>>, Fault> {
    let Some(voter) = leaf.actor else { return Ok(None) };
    let row = query::agent(state, leaf.namespace, voter)?;
    Ok(row.and_then(|row| row.owner).map(String::into_bytes))
}
