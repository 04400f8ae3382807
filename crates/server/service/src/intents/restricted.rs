//! The row that a list has for an intent that is hidden from the caller.
//!
//! It is made from an empty intent, so that a new member of lists reveals nothing by default.

use ledger::forms::intents::{ApprovalState, Content, Decision, Head};
use policy::ApprovalRule;
use types::{Digest, Outcome, PayloadKind, Proposal, Risk, RiskLevel, Salt};

use crate::intents::view::summary;

const NO_DIGEST: Digest = Digest([0; 32]);

pub(super) fn row(head: &Head, resource: String, agent_name: Option<String>) -> api::ListedIntent {
    let approval = ApprovalState {
        rule: ApprovalRule::default(),
        votes: Vec::new(),
        digest: NO_DIGEST,
        digests: 1,
        involved: None,
    };
    let head =
        Head { approval, decided: None, effect: None, link: None, standing: None, ..head.clone() };
    let content = empty_content(&head, resource);
    let summary = summary(&head, &content, None, |at| api::LinkTime::UnixMs(at.0));
    api::ListedIntent {
        summary: api::IntentSummary { reason_code: "restricted".into(), ..summary },
        description: api::Description { title: "Restricted intent".into(), ..Default::default() },
        agent_name,
        restricted: Some(true),
        changes: None,
        reason_sentence: None,
        decided_by: None,
    }
}

fn empty_content(head: &Head, resource: String) -> Content {
    let proposal = Proposal {
        action: resource.clone(),
        destination: resource,
        trigger: None,
        policy: None,
        payload_kind: PayloadKind::Absent,
        payload_digest: None,
        payload_type: None,
        record_count_claim: None,
        value_usd_micros: None,
        sensitivity_tags: Vec::new(),
        idempotency_key: None,
        on_behalf_of: None,
        on_behalf_of_verified: None,
        expires_in_ms: 0,
        metadata: None,
        profile: None,
        peer_spelling: false,
        undoes: None,
    };
    let decision = Decision {
        outcome: Outcome::Hold,
        reasons: Vec::new(),
        policy_version: 0,
        policy_digest: None,
        rules_digest: NO_DIGEST,
        at: head.submitted_at,
        destination: None,
        rows: None,
        rate_limit_ends_at: None,
        grounds: None,
    };
    Content {
        proposal,
        decision,
        salt: Salt([0; 32]),
        risk: Risk { score_hundredths: 0, level: RiskLevel::Low, factors: Vec::new() },
        record_count: None,
        environment: None,
        redacted: None,
        context: None,
        counted: None,
        by_value: None,
        trace: None,
        labels: None,
        place: None,
        resembles: Vec::new(),
        target_key: None,
        address: None,
    }
}
