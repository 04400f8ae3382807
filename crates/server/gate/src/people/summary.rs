//! What follows from the payload of a held intent: its kind, its outline and what it would do.

use std::sync::OnceLock;

use ledger::decide::KindOf;
use ledger::forms::intents::{Content, Head};
use ledger::forms::previews::PreviewRow;
use ledger::query::{self, Read, RequestDigests};
use payload_views::changes::ChangeSummary;
use payload_views::describe::Description;
use payload_views::{Declared, Figure, Outline};
use payloads::Payload;
use payloads::json::parse;
use policy::PolicySet;
use types::codec::encode;
use types::{Digest, NamespaceId, Reason};

use crate::errors::GateError;
use crate::intents::changes::{Previewed, parse_small};
use crate::intents::describe::{describe_in_list, judging_policies};
use crate::intents::sameness::review_sameness;

/// Bytes of the largest payload that is read a second time, for its title, once a page shows it.
/// A larger one is described at once, so that the cost of a page stays small.
const DESCRIBED_LATER_BYTES_MAX: usize = 8 * 1024;
/// Reasons that are kept of an intent, and characters of each.
const REASONS_MAX: usize = 8;
const MESSAGE_CHARS_MAX: usize = 200;

/// What people need to know of an intent before they open it.
#[derive(Debug)]
pub struct Summary {
    /// Equal for intents that may be decided together.
    pub kind: Digest,
    /// Its resource.
    pub resource: String,
    /// Its action.
    pub action: String,
    /// Its trigger.
    pub trigger: Option<String>,
    /// On whose behalf it was submitted.
    pub on_behalf_of: Option<String>,
    /// Whether the agent has verified that user.
    pub is_user_verified: bool,
    /// The first reasons that hold it, without their hits.
    pub reasons: Vec<Reason>,
    /// Its fields and their values in short.
    pub outline: Outline,
    /// What it would do.
    pub impact: Impact,
    /// Its old and new values, if the gate has a preview.
    pub changes: Option<ChangeSummary>,
    /// Whether a rule blocks it or may block it, so that no approval can succeed.
    pub is_blocked: bool,
    /// Whether a standing approval can cover intents of its kind, as long as its rules are current.
    pub is_coverable: bool,
    /// Whether its decision has asked for look-ups.
    pub has_lookups: bool,
    description: OnceLock<Description>,
    /// Whether a budget or an order rule applies to it.
    pub(crate) has_accounts: bool,
    pub(super) sameness: Digest,
    pub(super) request: RequestDigests,
    /// The reading of its target that it was worked out with; it may change while the head stays.
    pub preview: Option<PreviewRow>,
}

/// What an intent would do, in numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Impact {
    /// Its records, if anybody knows.
    pub records: Option<u64>,
    /// Fields that would change, if its target was read and all of them were counted.
    pub changed_fields: Option<u64>,
    /// Fields that would lose their value: as read at the target, else as a rule has found.
    pub cleared_fields: u64,
    /// Records that the target does not have.
    pub missing_records: u64,
    /// Placeholders that are unfilled.
    pub template_errors: u64,
    /// `claimed`, `pending`, `observed` or `failed`.
    pub preview: &'static str,
}

impl Impact {
    /// That of a stored intent.
    #[must_use]
    pub fn of(content: &Content, preview: Option<&PreviewRow>) -> Self {
        let counts = preview.and_then(|row| row.rows).map(|rows| rows.counts);
        let stated = content.proposal.record_count_claim.max(content.record_count);
        let found_by = |rule: &str| {
            let reasons = content.decision.reasons.iter().filter(|reason| reason.rule == rule);
            reasons.map(|reason| reason.hits_total).max().unwrap_or(0)
        };
        Self {
            // Only its preview says how many rows a statement affects.
            records: stated.max(counts.map(|counts| counts.records)),
            changed_fields: counts
                .filter(|counts| !counts.is_incomplete)
                .map(|counts| counts.changed_fields),
            cleared_fields: counts.map_or_else(
                || found_by("require_approval_if_clears"),
                |counts| counts.cleared_fields,
            ),
            missing_records: counts.map_or(0, |counts| counts.unknown),
            template_errors: found_by("require_approval_if_template_error"),
            preview: match preview {
                None => "claimed",
                Some(PreviewRow { wanted: Some(_), .. }) => "pending",
                Some(PreviewRow { rows: Some(_), .. }) => "observed",
                Some(_) => "failed",
            },
        }
    }
}

impl Summary {
    /// Its amounts, by field and currency.
    #[must_use]
    pub fn figures(&self) -> &[Figure] {
        &self.outline.amounts.figures
    }

    /// The title and the key fields of the intent with this head.
    pub(super) fn description(
        &self,
        state: &dyn Read,
        (namespace, head): (NamespaceId, &Head),
    ) -> Result<&Description, GateError> {
        if let Some(known) = self.description.get() {
            return Ok(known);
        }
        let (content, stored) =
            query::content_and_payload(state, namespace, head.id, head.revision)?;
        let description = in_list(state, namespace, &content, stored.as_deref(), None)?;
        Ok(self.description.get_or_init(|| description))
    }

    pub(super) fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        (head, preview): (&Head, Option<PreviewRow>),
        bytes: &mut usize,
    ) -> Result<Self, GateError> {
        let (content, stored) =
            query::content_and_payload(state, namespace, head.id, head.revision)?;
        let size = stored.as_ref().map_or(0, Vec::len);
        *bytes += size;
        let set = judging_policies(state, namespace, &content)?;
        let payload = stored.as_deref().unwrap_or_default();
        let parsed = parse_small(&content, payload);
        let outline = declared_outline(&content, parsed.as_ref(), size, Some(&*set));
        let description = if size > DESCRIBED_LATER_BYTES_MAX {
            in_list(state, namespace, &content, stored.as_deref(), parsed.as_ref())?.into()
        } else {
            OnceLock::new()
        };
        let counts = preview.as_ref().and_then(|row| row.rows).map(|rows| rows.counts);
        let kind = KindOf::stored(head.agent, &content, counts);
        let short = |reason: &Reason| Reason {
            message: reason.message.chars().take(MESSAGE_CHARS_MAX).collect(),
            hits: Vec::new(),
            ..reason.clone()
        };
        let mut impact = Impact::of(&content, preview.as_ref());
        impact.template_errors = impact.template_errors.max(outline.placeholders as u64);
        let (payload, read) = (parsed.as_ref(), preview.as_ref());
        let previewed = Previewed { head, content: &content, payload, preview: read };
        Ok(Self {
            kind: kind.digest(outline.shape),
            changes: previewed.changes(state, namespace, bytes)?,
            reasons: kind.holding().take(REASONS_MAX).map(short).collect(),
            is_coverable: kind.needs_people().is_none() && outline.shape.is_coverable(),
            description,
            outline,
            impact,
            is_blocked: content.decision.outcome == types::Outcome::Block
                || (content.decision.unchecked().is_some() && !content.decision.retries_lookups()),
            has_lookups: content.decision.lookups().is_some(),
            has_accounts: content.decision.grounds.as_ref().is_some_and(|it| !it.stakes.is_empty()),
            sameness: review_sameness(head.agent, &content, stored.as_deref()).by_value,
            request: RequestDigests::new(head.agent, &content),
            preview,
            is_user_verified: content.proposal.verified_user().is_some(),
            resource: content.proposal.destination,
            action: content.proposal.action,
            trigger: content.proposal.trigger,
            on_behalf_of: content.proposal.on_behalf_of,
        })
    }
}

fn in_list(
    state: &dyn Read,
    namespace: NamespaceId,
    content: &Content,
    payload: Option<&[u8]>,
    parsed: Option<&Payload>,
) -> Result<Description, GateError> {
    let set = query::policy_set(state, namespace)?;
    let judged_by = judging_policies(state, namespace, content)?;
    Ok(describe_in_list(content, payload, parsed, &set, &judged_by))
}

/// The outline of a stored intent. A large payload is a kind of its own and stays unread.
#[must_use]
pub fn outline(content: &Content, payload: &[u8]) -> Outline {
    declared_outline(content, parse_small(content, payload).as_ref(), payload.len(), None)
}

/// The outline of a payload of so many bytes, with the meanings that a set declares.
fn declared_outline(
    content: &Content,
    payload: Option<&Payload>,
    bytes: usize,
    set: Option<&PolicySet>,
) -> Outline {
    let Content { proposal, decision, .. } = content;
    let metadata = proposal.metadata.as_deref();
    let Some(payload) = payload else {
        let content = Digest::of(&encode(&(proposal.payload_digest, metadata)));
        return Outline::unread(content, bytes);
    };
    let metadata = metadata.and_then(|text| parse(text.as_bytes()).ok());
    // An intent that was judged before feature level 17 keeps its kind until it is judged again.
    let has_identified_reasons = decision.reasons.iter().any(|reason| reason.identity.is_some());
    let resource = has_identified_reasons.then_some(proposal.destination.as_str());
    let mut outline = Outline::for_resource(resource, payload, metadata.as_ref());
    if let Some(set) = set {
        outline.declare(&Declared::read(set, proposal, payload));
    }
    outline
}
