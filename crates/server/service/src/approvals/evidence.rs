//! Evidence: a signed record of what people decided, bound to what they decided on.
//!
//! Computed from the ledger on each request, never stored, so it cannot diverge from it. The
//! signature is a MAC that only this cluster can verify; for others the audit tree is the proof.
//! Invariant: an intent that policy alone decided has none.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use cluster_keys::seal::{DataKey, mac};
use gate::Gate;
use ledger::forms::Fault;
use ledger::forms::execution::OrderRow;
use ledger::forms::intents::{Content, Head, Vote};
use ledger::query::{self, Read};
use serde::Serialize;
use serde_json::Number;
use types::{Digest, IntentId, LogTime, NamespaceId, PayloadKind, Phase};

use crate::intents::view::{factor, message_id, profile_fields_hash, rejected_through};
use crate::request::money::dollars;
use crate::response::times::iso;

const PROTOCOL: &str = "a2h.v1";
/// The header of the detached signature, byte for byte as existing clients verify it.
const HEADER: &str = r#"{"alg":"HS256","typ":"gate-jws","crit":["b64"],"b64":false}"#;

/// The key that signs evidence; the same on every node of a cluster. It is derived only for a
/// signature, since most intents have none.
pub(crate) struct EvidenceKey(DataKey);

impl EvidenceKey {
    pub(crate) fn of(gate: &Gate) -> Self {
        Self(gate.settings().data_key.clone())
    }

    /// The key is the text of 64 hex digits, not the decoded bytes.
    fn text(&self) -> String {
        types::hex(&self.0.derived("evidence v1"))
    }
}

/// `header..signature` over a detached payload.
fn sign(key: &str, payload: &str) -> String {
    let header = URL_SAFE_NO_PAD.encode(HEADER);
    let parts: [&[u8]; 3] = [header.as_bytes(), b".", payload.as_bytes()];
    format!("{header}..{}", URL_SAFE_NO_PAD.encode(mac(key.as_bytes(), &parts)))
}

/// The payload of `response_jws`. Clients rebuild it to verify the signature, so it cannot change.
#[derive(Serialize)]
struct SignedDecision<'a> {
    protocol: &'a str,
    interaction_id: &'a str,
    responds_to: &'a str,
    decision: &'a str,
    decided_at: u64,
    factor: &'a str,
    approved_intent_hash: &'a str,
}

/// The input of `approved_intent_hash`. An absent value is hashed as null.
#[derive(Serialize)]
struct HashedIntent<'a> {
    action: &'a str,
    destination: &'a str,
    estimated_value_usd: Option<Number>,
    intent_id: String,
    message_id: String,
    payload_hash: Option<String>,
    policy_id: Option<&'a str>,
    profile_fields_hash: Option<String>,
    profile_id: Option<&'a str>,
    sensitivity_tags: &'a [String],
}

fn canonical(members: &impl Serialize) -> String {
    payloads::json::canonical(&serde_json::to_value(members).expect("it has only string keys"))
}

/// What people decided.
struct Verdict<'a> {
    word: &'static str,
    at: LogTime,
    actor: &'a str,
    factor: &'static str,
    /// Set if several approvals were required.
    voted_by: Option<Vec<String>>,
    /// Set if the last approval was given in the place of another person.
    delegation: Option<api::EvidenceDelegation>,
    /// Whether the agent's owner has confirmed, in place of a reviewer.
    is_confirmation: bool,
}

/// The current evidence of an intent, with the order that used it.
pub(crate) fn read_evidence(
    state: &dyn Read,
    key: &EvidenceKey,
    namespace: NamespaceId,
    head: &Head,
    content: &Content,
) -> Result<Option<api::Evidence>, Fault> {
    if verdict(head).is_none() {
        return Ok(None);
    }
    let order = match head.execution {
        Some(id) => query::order(state, namespace, id)?,
        None => None,
    };
    Ok(evidence(key, head, content, order.as_ref()))
}

/// The evidence of an intent; `None` if no person decided, and if the intent is redacted, since the
/// content that was decided on is needed for the signature.
pub(crate) fn evidence(
    key: &EvidenceKey,
    head: &Head,
    content: &Content,
    order: Option<&OrderRow>,
) -> Option<api::Evidence> {
    let verdict = verdict(head).filter(|_| content.redacted.is_none())?;
    Some(signed(key, head, content, &verdict, order))
}

/// The evidence of an approval at the time of these votes, whatever came after.
pub(crate) fn approval_evidence(
    key: &EvidenceKey,
    head: &Head,
    content: &Content,
    votes: &[Vote],
) -> Option<api::Evidence> {
    let verdict = approval(votes).filter(|_| content.redacted.is_none())?;
    Some(signed(key, head, content, &verdict, None))
}

fn signed(
    key: &EvidenceKey,
    head: &Head,
    content: &Content,
    verdict: &Verdict<'_>,
    order: Option<&OrderRow>,
) -> api::Evidence {
    let (interaction, message) = (interaction_id(head.id), message_id(head.id));
    let hash = approved_intent_hash(head, content);
    let decision = SignedDecision {
        protocol: PROTOCOL,
        interaction_id: &interaction,
        responds_to: &message,
        decision: verdict.word,
        decided_at: verdict.at.0,
        factor: verdict.factor,
        approved_intent_hash: &hash,
    };
    let response_jws = sign(&key.text(), &canonical(&decision));
    let fields_hash = profile_fields_hash(&content.proposal);
    let profile = content.proposal.profile.as_deref();
    api::Evidence {
        protocol: PROTOCOL.into(),
        interaction_id: interaction,
        request_jws: None,
        response_jws,
        responds_to: message,
        decision: verdict.word.into(),
        decided_at: iso(verdict.at),
        factor: verdict.factor.into(),
        proof: api::EvidenceProof {
            actor: verdict.actor.into(),
            profile: profile.map(|id| api::EvidenceProfile { id: id.into(), fields_hash }),
            delegation: verdict.delegation.clone(),
            voted_by: verdict.voted_by.clone(),
            confirmation: verdict.is_confirmation.then_some(true),
        },
        approved_intent_hash: hash,
        consumed_at: order.map(|order| iso(order.issued_at)),
    }
}

/// SHA-256 of the decided content, with the fields of existing clients.
fn approved_intent_hash(head: &Head, content: &Content) -> String {
    let proposal = &content.proposal;
    let hashed = proposal.payload_kind != PayloadKind::Reference;
    let intent = HashedIntent {
        action: &proposal.action,
        destination: &proposal.destination,
        estimated_value_usd: proposal.value_usd_micros.map(dollars),
        intent_id: head.id.to_string(),
        message_id: message_id(head.id),
        payload_hash: proposal.payload_digest.filter(|_| hashed).map(|hash| hash.to_string()),
        policy_id: proposal.policy.as_deref(),
        profile_fields_hash: profile_fields_hash(proposal),
        profile_id: proposal.profile.as_deref(),
        sensitivity_tags: &proposal.sensitivity_tags,
    };
    Digest::of(canonical(&intent).as_bytes()).to_string()
}

fn verdict(head: &Head) -> Option<Verdict<'_>> {
    if head.phase == Phase::Rejected {
        let decided = head.decided.as_ref().filter(|decided| decided.by.is_some())?;
        return Some(Verdict {
            word: "REJECT",
            at: decided.at,
            actor: &decided.name,
            factor: factor(rejected_through(head)),
            voted_by: None,
            delegation: None,
            is_confirmation: false,
        });
    }
    // Votes are cleared when a policy change holds the intent again, so enough votes in any other
    // phase are an approval, whatever came after.
    let votes = &head.approval.votes;
    let required = head.approval.rule.count.max(1) as usize;
    let approved = head.was_allowed && head.phase != Phase::Held && votes.len() >= required;
    approval(votes).filter(|_| approved)
}

/// No vote is accepted after the last required one, so several votes mean that several were needed.
fn approval(votes: &[Vote]) -> Option<Verdict<'_>> {
    let last = votes.last()?;
    let names = || votes.iter().map(|vote| vote.shown_name().into()).collect();
    Some(Verdict {
        word: "APPROVE",
        at: last.at,
        actor: last.shown_name(),
        factor: factor(last.factor),
        voted_by: (votes.len() > 1).then(names),
        is_confirmation: last.is_confirmation(),
        delegation: last.delegated.as_ref().map(|used| api::EvidenceDelegation {
            delegation_id: used.id.to_string(),
            principal_id: used.agent.to_string(),
            delegate_agent_id: last.agent.to_string(),
        }),
    })
}

/// The id of the approval request: derived, so that it is the same on every node.
fn interaction_id(id: IntentId) -> String {
    let digest = Digest::of_parts(&[b"interaction", &id.0.to_be_bytes()]);
    let mut text = format!("itx_{digest}");
    text.truncate("itx_".len() + 24);
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected value comes from another implementation of HMAC and base64url.
    #[test]
    fn a_signature_is_what_others_compute() {
        let key = "0123456789abcdef".repeat(4);
        let payload = r#"{"decision":"APPROVE","decided_at":1795349928618}"#;
        let expected = concat!(
            "eyJhbGciOiJIUzI1NiIsInR5cCI6ImdhdGUtandzIiwiY3JpdCI6WyJiNjQiXSwiYjY0IjpmYWxzZX0",
            "..mNzuXs5rMrhDME88ZF33TbsKyz5vRQh5KuylrQF1NmA"
        );
        assert_eq!(sign(&key, payload), expected);
    }

    #[test]
    fn the_key_is_hex_text_and_not_the_data_key() {
        let data_key = DataKey::draw();
        let key = EvidenceKey(data_key.clone()).text();
        assert!(key.len() == 64 && key.bytes().all(|byte| byte.is_ascii_hexdigit()));
        assert_ne!(key, data_key.to_hex());
    }
}
