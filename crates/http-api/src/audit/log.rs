//! The audit trail of an intent, the entries of a namespace, and the tree's head.

use axum::Extension;
use axum::response::IntoResponse;
pub(crate) use ledger::query::shown_to;
use ledger::{CosignedRow, Read, WitnessKey, query};
use types::limits::{PAGE_ROWS_DEFAULT, PAGE_ROWS_MAX};
use types::{IntentId, Role};

use crate::approvals::evidence::{EvidenceKey, read_evidence};
use crate::audit::entries::entry_rows;
use crate::audit::proofs::cluster;
use crate::audit::query::{Page, Question};
use crate::compat::trail::audit_rows;
use crate::intents::read::{intent_id, visible};
use crate::request::call::Authed;
use crate::response::answer::Success;
use crate::response::problem::Problem;
use crate::response::redaction::redaction_view;
use crate::response::times::iso;
use crate::server::finish::no_such_route;

pub(crate) const FORBIDDEN: &str =
    "reading the audit log needs a key of role reviewer, auditor or admin";

/// `GET /v1/intents/{id}/audit` and `GET /v1/audit/{id}`.
pub(crate) async fn trail(call: Authed) -> Result<Success, Problem> {
    if !call.path("id").starts_with(IntentId::PREFIX) {
        return Err(no_such_route(&call.uri));
    }
    let id = intent_id(&call, "Proposal not found")?;
    let limit = call.limit(PAGE_ROWS_MAX)?;
    let after = call.query_number("after")?;
    let namespace = call.namespace();
    let key = EvidenceKey::of(&call.app.gate);
    call.answer_aside(move |state, reader, _| {
        let head = visible(state, namespace, reader, id)?;
        let decided = query::content(state, namespace, id, head.revision)?;
        let evidence = read_evidence(state, &key, namespace, &head, &decided)?;
        // The first leaf is about the first revision.
        let content = query::content(state, namespace, id, 1)?;
        let page = query::trail(state, namespace, id, after, limit)?;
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

/// `GET /v1/audit/entries`: all entries of the caller's namespace, also those without an intent.
pub(crate) async fn entries(mut call: Authed) -> Result<impl IntoResponse, Problem> {
    call.need(Role::may_read_all, FORBIDDEN).await?;
    let limit = call.limit(PAGE_ROWS_DEFAULT)?;
    let question = Question::of(&call)?;
    let namespace = call.namespace();
    let page = call.answer_aside(move |state, reader, progress| {
        if !reader.role.may_read_all() {
            return Err(Problem::forbidden(FORBIDDEN));
        }
        let Page { found, size, cursor } = question.page(state, namespace, limit)?;
        Ok(api::AuditEntries {
            entries: entry_rows(&found.entries),
            count: found.entries.len(),
            next: found.next.filter(|_| question.continues_by_leaf()),
            cursor,
            size,
            index: progress.index.0,
        })
    });
    // The gRPC API converts the page with the same share.
    Ok((Extension(call.long_reads()), page.await?))
}

/// `GET /v1/audit/checkpoint`: the current tree, its newest signed and its newest cosigned head.
pub(crate) async fn checkpoint(call: Authed) -> Result<Success, Problem> {
    let (body, point) = call
        .read(|state, _, progress| {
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
        .await?;
    Ok(Success::ok(&body).at(point))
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
