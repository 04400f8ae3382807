//! The audit trail of an intent, the entries of a namespace, and the tree's head.

use ledger::forms::audit::{CosignedRow, WitnessKey};
use ledger::query::{self, Read};
use types::limits::{PAGE_ROWS_DEFAULT, PAGE_ROWS_MAX};
use types::{IntentId, Role};

use crate::access::permission::Permission;
use crate::approvals::evidence::{EvidenceKey, read_evidence};
use crate::audit::entries::entry_rows;
use crate::audit::proofs::cluster;
use crate::audit::query::{Page, Question};
use crate::audit::titles::titled_rows;
use crate::compat::trail::audit_rows;
use crate::intents::read::intent_id;
use crate::operation::{Operation, READ, get};
use crate::request::call::Authed;
use crate::response::answer::Answered;
use crate::response::problem::{Problem, no_such_route};
use crate::response::redaction::redaction_view;
use crate::response::times::iso;

/// Query parameters for audit leaves.
#[rustfmt::skip]
const ENTRIES: &[&str] = crate::selection::query![
    "limit", "after", "cursor", "order", "destination", "gate", "phase", "kind", "actor", "intent",
    "min_records", "key_id", "address", "node", "titles", "consistency", "min_index",
];

/// Query parameters of the trail of one intent.
pub(crate) const TRAIL: &[&str] = &["limit", "after", "consistency", "min_index"];

pub(crate) const READ_LOG: Permission = Permission::role(
    Role::may_read_all,
    "reading the audit log needs a key of role reviewer, auditor or admin",
);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getAuditTrail", "/v1/intents/{id}/audit", Permission::READ_INTENT, trail)
            .summary("Read the audit trail of an intent")
            .query(TRAIL)
            .section("Intents"),
        get("listAuditEntries", "/v1/audit/entries", READ_LOG, entries)
            .summary("Search the namespace's audit log")
            .query(ENTRIES),
        get("getCheckpoint", "/v1/audit/checkpoint", Permission::ANY_KEY, checkpoint)
            .summary("Get the audit log's size and root hash")
            .query(READ),
    ]
}

pub(crate) async fn trail(call: Authed) -> Answered<api::AuditTrail> {
    if !call.path("id").starts_with(IntentId::PREFIX) {
        return Err(no_such_route(&call.uri));
    }
    let id = intent_id(&call, "Proposal not found")?;
    let limit = call.limit(PAGE_ROWS_MAX)?;
    let after = call.query_number("after")?;
    let namespace = call.namespace();
    let key = EvidenceKey::of(&call.app.gate);
    call.answer_aside(move |state, reader, _| {
        let head = reader.intent(state, id)?;
        let (decided, withheld) = reader.content(state, &head, head.revision)?;
        let evidence = read_evidence(state, &key, namespace, &head, &decided)?;
        // The first leaf is about the first revision.
        let (content, _) = reader.content(state, &head, 1)?;
        let page = reader.trail(state, &head, withheld, after, limit)?;
        let events = audit_rows(id, &content, &page.entries);
        Ok(api::AuditTrail {
            intent_id: id.to_string(),
            count: events.len(),
            events,
            truncated: page.next.is_some() || limit == 0,
            next: page.next,
            approval_evidence: evidence,
            redacted: content.redacted.as_ref().map(redaction_view),
            legacy: api::legacy::LegacyProposalId { proposal_id: id.to_string() },
        })
    })
    .await
}

/// All entries of the caller's namespace, also those without an intent.
async fn entries(call: Authed) -> Answered<api::AuditEntries> {
    let limit = call.limit(PAGE_ROWS_DEFAULT)?;
    let question = Question::of(&call)?;
    let position = question.position(&call)?;
    let has_titles = call.query_flag("titles")?;
    let page = call.answer_aside(move |state, reader, progress| {
        position.check(state, progress)?;
        let Page { found, size, cursor } = question.page(state, reader, limit)?;
        Ok(api::AuditEntries {
            entries: if has_titles {
                titled_rows(state, reader, &found.entries)?
            } else {
                entry_rows(&found.entries)
            },
            count: found.entries.len(),
            next: found.next.filter(|_| question.continues_by_leaf()),
            cursor,
            size,
            index: progress.index.0,
        })
    });
    Ok(page.await?.converted_on(call.long_reads()))
}

/// The current tree, its newest signed and its newest cosigned head.
async fn checkpoint(call: Authed) -> Answered<api::Checkpoint> {
    call.answer(|state, _, progress| {
        let (size, root) = query::tree(state)?;
        let newest = query::checkpoint(state)?.map_or(0, |head| head.size);
        let signed = query::head_with(state, newest, 0)?;
        let cosigned = query::cosigned(state)?;
        Ok(api::Checkpoint {
            size,
            root: root.to_string(),
            index: progress.index.0,
            signed: signed.map(|row| head(state, &row)).transpose()?,
            witnesses: witnesses(&call.app.gate.settings().witnesses, cosigned.as_ref()),
            cosigned: cosigned.map(|row| head(state, &row)).transpose()?,
        })
    })
    .await
}

fn head(state: &dyn Read, row: &CosignedRow) -> Result<api::SignedHead, Problem> {
    let note = row.note(&cluster(state)?).to_string();
    Ok(api::SignedHead { size: row.head.size, at: iso(row.head.at), note })
}

/// Witnesses of the newest cosigned head, and configured ones that are missing; null without any.
fn witnesses(asked: &[WitnessKey], cosigned: Option<&CosignedRow>) -> Option<api::Witnesses> {
    let rows = cosigned.map_or(&[][..], |row| row.witnesses.as_slice());
    if asked.is_empty() && rows.is_empty() {
        return None;
    }
    let names = rows.iter().map(|one| one.name.clone()).collect();
    let has_not = |key: &&WitnessKey| !cosigned.is_some_and(|row| row.is_by(key));
    let missing = asked.iter().filter(has_not).map(|key| key.name.clone()).collect();
    Some(api::Witnesses { cosigned: names, missing })
}
