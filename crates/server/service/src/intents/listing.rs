//! Lists of intents, newest first, with filters and a cursor.
//!
//! A page scans a bounded number of rows: with a selective filter it may be short or empty and
//! still have a cursor. The list ends where `next` is null.

use gate::{Description, Previewed, describe_in_list, parse_small};
use ledger::forms::Fault;
use ledger::forms::intents::{Content, Head};
use ledger::query::{self, Read, Roster};
use policy::PolicySet;
use serde::Serialize;
use types::limits::{LIST_DESCRIBED_BYTES_MAX, PAGE_ROWS_DEFAULT};
use types::{IntentId, PayloadKind, Phase};

use crate::access::permission::Permission;
use crate::access::reader::{Reader, Revision};
use crate::intents::changes::summary_view;
use crate::intents::decided_by::{account_name, decided_by};
use crate::intents::detail::reference;
use crate::intents::restricted;
use crate::intents::view::{description_view, summary};
use crate::operation::{Operation, get};
use crate::request::call::Authed;
use crate::response::answer::Answered;
use crate::response::problem::Problem;
use crate::selection::values::{phase, text};
use crate::selection::{self, Matcher, Selection};

/// Every phase, as a static list for filters.
static PHASES: [Phase; 12] = Phase::ALL;
/// The phases that existing clients call blocked.
static BLOCKED: [Phase; 4] = [Phase::Blocked, Phase::Rejected, Phase::Cancelled, Phase::Superseded];
/// The phases that existing clients call succeeded.
static SUCCEEDED: [Phase; 2] = [Phase::Succeeded, Phase::Delivered];

/// Query parameters of lists of intents.
pub(crate) const LIST: &[&str] =
    selection::query!["status", "phase", "limit", "before", "archived", "consistency", "min_index"];

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listIntents", "/v1/intents", Permission::ANY_KEY, list)
            .summary("List intents, newest first")
            .query(LIST),
    ]
}

/// One intent of a list, as read.
struct Listed {
    head: Head,
    content: Content,
    /// Only if it is a reference to a file.
    payload: Option<Vec<u8>>,
    description: Description,
    changes: Option<api::ChangeSummary>,
    reason_sentence: Option<String>,
}

impl Listed {
    /// Reads an intent, and its payload while the page has `bytes_left` for payloads.
    fn read(
        state: &dyn Read,
        reader: &Reader,
        policies: &PolicySet,
        head: Head,
        bytes_left: &mut usize,
    ) -> Result<Self, Fault> {
        let (namespace, head) = (reader.namespace, reader.shown(state, head)?);
        let is_reference =
            |content: &Content| content.proposal.payload_kind == PayloadKind::Reference;
        let plain = (*bytes_left == 0).then(|| reader.content(state, &head, head.revision));
        let Revision { content, payload, withheld_payload, withheld } = match plain.transpose()? {
            Some((content, withheld)) if !is_reference(&content) => {
                Revision { content, payload: None, withheld_payload: None, withheld }
            }
            _ => reader.revision(state, &head, head.revision)?,
        };
        let loaded = payload.as_ref().or(withheld_payload.as_ref());
        *bytes_left = bytes_left.saturating_sub(loaded.map_or(0, Vec::len));
        let judged_by = gate::judging_policies(state, namespace, &content)?;
        let preview = reader.preview(state, head.id, withheld)?;
        let compared = payload.as_deref().filter(|_| preview.is_some() && !withheld.values);
        let parsed = compared.and_then(|bytes| parse_small(&content, bytes));
        let description =
            describe_in_list(&content, payload.as_deref(), parsed.as_ref(), policies, &judged_by);
        let previewed = Previewed {
            head: &head,
            content: &content,
            payload: parsed.as_ref(),
            preview: preview.as_ref(),
        };
        let mut bytes = 0;
        let changes = previewed.changes(state, namespace, &mut bytes)?.as_ref().map(summary_view);
        *bytes_left = bytes_left.saturating_sub(bytes);
        let reason = content.decision.reasons.first().filter(|_| head.phase == Phase::Held);
        let reason_sentence =
            reason.map(|one| gate::sentences(&judged_by, preview.as_ref()).of(one));
        let payload = payload.filter(|_| is_reference(&content));
        Ok(Self { head, content, payload, description, changes, reason_sentence })
    }
}

async fn list(call: Authed) -> Answered<api::IntentList> {
    listed(&call, |list| list).await
}

pub(crate) async fn proposals(call: Authed) -> Answered<api::legacy::ProposalList> {
    listed(&call, |api::IntentList { count, next, intents: mut proposals, live_since }| {
        for proposal in &mut proposals {
            proposal.summary.legacy.intent_id = None;
        }
        api::legacy::ProposalList { count, next, proposals, live_since }
    })
    .await
}

async fn listed<T: Serialize + 'static>(
    call: &Authed,
    body: fn(api::IntentList) -> T,
) -> Answered<T> {
    let limit = call.limit(PAGE_ROWS_DEFAULT)?;
    let mut selection = Selection::from_call(call)?;
    if let Some(status) = text(call, "status")?.filter(|status| *status != "all") {
        selection.keep_phases(of_status(status)?);
    }
    if let Some(name) = text(call, "phase")? {
        selection.keep_phases(&[phase("phase", name)?]);
    }
    let before: Option<IntentId> = call.query_id("before")?;
    let (namespace, archived) = (call.namespace(), call.query_flag("archived")?);
    call.answer_aside(move |state, reader, _| {
        let (mut matcher, mut heads) = (Matcher::new(state, reader, &selection)?, Vec::new());
        let live_since = matcher.cover_archive(reader, archived)?;
        let next = matcher.scan(before, limit, &mut |head| {
            heads.push(head);
            Ok(())
        })?;
        let mut roster = Roster::new(state, namespace);
        let mut rows = Vec::with_capacity(heads.len());
        let policies = query::policy_set(state, namespace)?;
        let mut bytes_left = LIST_DESCRIBED_BYTES_MAX;
        for head in heads {
            if !matcher.viewer.sight(&head)?.has_content() {
                let proposal = query::content(state, namespace, head.id, head.revision)?.proposal;
                let agent_name = account_name(&mut roster, head.agent)?;
                rows.push(restricted::row(&head, proposal.destination, agent_name));
                continue;
            }
            let listed = Listed::read(state, reader, &policies, head, &mut bytes_left)?;
            rows.push(show(listed, &mut roster)?);
        }
        let next = next.map(|next| next.to_string());
        Ok(body(api::IntentList { count: rows.len(), next, intents: rows, live_since }))
    })
    .await
}

fn show(
    listed: Listed,
    roster: &mut Roster<'_, dyn Read + '_>,
) -> Result<api::ListedIntent, Fault> {
    let Listed { head, content, payload, description, changes, reason_sentence } = listed;
    let reference = reference(&content, payload.as_deref());
    Ok(api::ListedIntent {
        summary: summary(&head, &content, reference, |at| api::LinkTime::UnixMs(at.0)),
        description: description_view(&description),
        agent_name: account_name(roster, head.agent)?,
        restricted: None,
        changes,
        reason_sentence,
        decided_by: decided_by(roster, &head)?,
    })
}

/// The phases for a status of existing clients; none for a status that no stored intent has.
fn of_status(status: &str) -> Result<&'static [Phase], Problem> {
    match api::Status::from(status) {
        api::Status::Blocked => return Ok(&BLOCKED),
        api::Status::Succeeded => return Ok(&SUCCEEDED),
        api::Status::Delivered => return Ok(&SUCCEEDED[1..]),
        api::Status::DuplicateBlocked => return Ok(&[]),
        _ if matches!(status, "proposed" | "executing") => return Ok(&[]),
        _ => {}
    }
    match PHASES.iter().position(|phase| phase.status() == status) {
        Some(at) => Ok(&PHASES[at..=at]),
        None => Err(Problem::field(
            "status",
            "expected pending_approval, approved, blocked, scheduled, succeeded, failed, expired \
             or in_doubt",
        )),
    }
}
