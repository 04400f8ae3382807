//! Exports of the audit log: pages of the lines that `qgate-verify` reads.
//!
//! Promise: the pages of one export are of one signed tree, which includes everything recorded
//! before the first request. Leaves of other namespaces and of hidden intents are hashes.

use std::ops::Range;

use ledger::forms::access::Disclosed;
use ledger::forms::audit::{ExportHead, ExportedLeaf, Leaf};
use ledger::query::{self, Read};
use types::codec::decode;
use types::limits::{PAGE_BYTES_MAX, PAGE_ROWS_DEFAULT};

use crate::access::reader::Reader;
use crate::audit::log::READ_LOG;
use crate::audit::position::Position;
use crate::audit::proofs::{cluster, once_cosigned, signed, witnesses};
use crate::operation::{Operation, get};
use crate::request::call::Authed;
use crate::response::answer::Answered;
use crate::response::problem::Problem;

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("exportAuditLog", "/v1/audit/export", READ_LOG, export)
            .summary("Export the audit log")
            .query(&["from", "to", "limit", "witnesses", "consistency", "min_index"]),
    ]
}

async fn export(call: Authed) -> Answered<api::AuditExport> {
    let (from, to) = (call.query_number("from")?.unwrap_or(0), call.query_number("to")?);
    let limit = call.limit(PAGE_ROWS_DEFAULT)? as u64;
    if limit == 0 {
        return Err(Problem::field("limit", "a page has at least one leaf"));
    }
    let witnesses = witnesses(&call)?;
    let position = match to {
        Some(size) => Position { size, ..Position::new(&call, "to", from)? },
        None => Position::new(&call, "from", from)?,
    };
    // The signed tree must include everything recorded before this request.
    let size = call.read(|state, _, progress| {
        position.check(state, progress)?;
        Ok(query::tree_size(state)?)
    });
    let (least, _) = size.await?;
    let answer = once_cosigned(&call, witnesses, move |state, reader| {
        // Later pages name the tree of the first.
        let to = match to {
            Some(to) => to,
            None => match query::head_with(state, least, witnesses)? {
                Some(signed) => signed.head.size,
                None => return Ok(None),
            },
        };
        page(state, reader, from..to, limit).map(Some)
    })
    .await?;
    call.record(Some(Disclosed::Export)).await?;
    Ok(answer)
}

fn page(
    state: &dyn Read,
    reader: &Reader,
    Range { start: from, end: to }: Range<u64>,
    limit: u64,
) -> Result<api::AuditExport, Problem> {
    signed(state, Some(to), "to")?;
    if from > to {
        let message = format!("the export ends at {to}; use that or less");
        return Err(Problem::field("from", message));
    }
    let end = from.saturating_add(limit).min(to);
    let end = query::end_within(state, from..end, PAGE_BYTES_MAX)?;
    let (before, leaves) = query::tree_leaves(state, from, end)?;
    let (viewer, namespaces) = (reader.viewer(state)?, query::shown_to(reader.namespace));
    let line = |(sequence, bytes): (u64, Vec<u8>)| {
        let leaf: Leaf = decode(&bytes, "audit leaf").map_err(ledger::forms::Fault::from)?;
        let mut line = ExportedLeaf::of(sequence, bytes);
        let is_shown = namespaces.contains(&leaf.namespace) && viewer.sees_leaf(&leaf)?;
        line.bytes = line.bytes.filter(|_| is_shown);
        Ok(line.to_string())
    };
    let lines: Vec<String> = (from..).zip(leaves).map(line).collect::<Result<_, Problem>>()?;
    let begins = ExportHead { before, to };
    // Earlier heads are not stored, so the signed head is in the first page.
    let head = query::head_with(state, to, 0)?.filter(|signed| signed.head.size == to);
    let cluster = cluster(state)?;
    let note = head.map(|signed| signed.note(&cluster).to_string());
    Ok(api::AuditExport {
        head: begins.to_string(),
        lines,
        to,
        note,
        next: (end < to).then_some(end),
    })
}
