//! Deciding: approve, reject, cancel, with the order of checks and messages of existing clients.
//!
//! Invariant: GET decides nothing; only what the ledger accepted is returned as a decision.

use api::legacy::aliases::{IGNORED_IN_DECISIONS, INTENT_ID, PROPOSAL_ID};
use api::{Field, field};
use gate::{DecideRequest, ErrorCode, Freshness, Gate};
use http::StatusCode;
use ledger::forms::intents::Vote;
use ledger::forms::{Refusal, Reply};
use ledger::query;
use types::{Digest, IntentId, LogIndex, NamespaceId, Phase, Role};

use crate::access::permission::{Permission, Scope};
use crate::approvals::evidence::{EvidenceKey, approval_evidence, evidence};
use crate::approvals::nonces::replay_guard;
use crate::intents::equals::refuse_unseen_repeat;
use crate::intents::read::intent_id;
use crate::intents::view::approval_state;
use crate::operation::{Operation, post};
use crate::request::LOG_TARGET;
use crate::request::body::{Json, JsonBody};
use crate::request::call::{Authed, bounded, catch_up};
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::{refused, unexpected};
use crate::response::times::iso;
use crate::state::App;

pub(crate) const DECIDE: Permission =
    Permission::role(Role::may_decide, "Reviewer API key required for approvals")
        .on(Scope::IntentContent)
        .note("Nobody can decide an intent that they submitted.");
const WITHDRAW: Permission = Permission {
    not_own: |role, _| {
        refused(&Refusal::Role { role, needed: "reviewer, admin or its own agent".into() })
    },
    ..Permission::CHANGE_INTENT
};

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("approveIntent", "/v1/intents/{id}/approve", DECIDE, approve)
            .summary("Approve a held intent"),
        post("rejectIntent", "/v1/intents/{id}/reject", DECIDE, reject)
            .summary("Reject a held intent"),
        post("cancelApproval", "/v1/intents/{id}/cancel-approval", DECIDE, cancel)
            .summary("Cancel the approval request of a held intent"),
        post("cancelIntent", "/v1/intents/{id}/cancel", WITHDRAW, withdraw)
            .summary("Cancel an intent that has not started, or is paused halfway"),
    ]
}

/// A decision about a held intent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verb {
    Approve,
    Reject,
    /// Cancels the approval request.
    Cancel,
    /// Withdraws the intent itself.
    Withdraw,
}

impl Verb {
    fn unknown(self) -> &'static str {
        match self {
            Self::Approve | Self::Reject => "Proposal not found",
            Self::Cancel | Self::Withdraw => "Intent not found",
        }
    }
}

pub(crate) async fn approve(
    call: Authed,
    body: Json<api::DecideRequest>,
) -> Answered<api::DecideAnswer> {
    decide(call, body.0, Verb::Approve).await
}

pub(crate) async fn reject(
    call: Authed,
    body: Json<api::DecideRequest>,
) -> Answered<api::DecideAnswer> {
    decide(call, body.0, Verb::Reject).await
}

async fn cancel(call: Authed, body: Json<api::DecideRequest>) -> Answered<api::DecideAnswer> {
    decide(call, body.0, Verb::Cancel).await
}

async fn withdraw(call: Authed, body: Json<api::DecideRequest>) -> Answered<api::DecideAnswer> {
    decide(call, body.0, Verb::Withdraw).await
}

async fn decide(call: Authed, body: JsonBody, verb: Verb) -> Answered<api::DecideAnswer> {
    let request_key = request_key(&call, &body)?;
    let mut fields = Fields::of(body.value);
    let id = if call.path("id").is_empty() {
        let id = named_in_body(&mut fields, verb)?;
        call.require_intents(&[id]).await?;
        id
    } else {
        intent_id(&call, verb.unknown())?
    };
    let gate = &call.app.gate;
    let repeats = repeats(&mut fields, verb)?;
    let mut request = read(gate, &mut fields, verb)?;
    request.request_key = request_key;
    request.channel = call.channel();
    if verb == Verb::Approve && !repeats {
        catch_up(&call.app).await?;
        request.freshness = Freshness::LOCAL;
        refuse_unseen_repeat(gate, call.namespace(), id).await?;
    }
    let answer = match verb {
        Verb::Approve => gate.approve(&call.caller, id, request).await?,
        Verb::Reject => gate.reject(&call.caller, id, request).await?,
        Verb::Cancel | Verb::Withdraw => {
            gate.cancel(&call.caller, id, verb == Verb::Withdraw, request).await?
        }
    };
    answered(&call.app, call.namespace(), &answer, verb).await
}

/// Whether an approval confirms that an equal intent is executed again.
pub(crate) fn repeats(fields: &mut Fields, verb: Verb) -> Result<bool, Problem> {
    let repeats = fields.flag(field!(api::DecideRequest, repeat));
    if verb == Verb::Approve { repeats } else { Ok(false) }
}

/// The ledger's answer to a decision, in the format of existing clients.
pub(crate) async fn answered(
    app: &App,
    namespace: NamespaceId,
    answer: &gate::CommandReply,
    verb: Verb,
) -> Answered<api::DecideAnswer> {
    let body = match answer.unwrapped().0 {
        Reply::Refused(refusal) => return Err(refusal_of(refusal, verb).committed(answer)),
        Reply::PolicyChanged { intent, digest } => {
            return Err(policy_changed(*intent, *digest).committed(answer));
        }
        reply => {
            let evidence = match of_a_person(reply) {
                Some((intent, votes)) => {
                    evidence_at(app, namespace, intent, votes, answer.index).await
                }
                None => None,
            };
            decided(reply, evidence).ok_or_else(|| unexpected(reply))?
        }
    };
    Ok(Answer::ok(&body).committed(answer))
}

/// The legacy routes name the intent in the body.
fn named_in_body(fields: &mut Fields, verb: Verb) -> Result<IntentId, Problem> {
    let named = match fields.words(PROPOSAL_ID)? {
        None => fields.words(INTENT_ID)?,
        named => named,
    };
    let missing =
        || Problem::invalid(PROPOSAL_ID, "name the intent").says(format!("{PROPOSAL_ID} required"));
    let unknown = |_| Problem::not_found(verb.unknown(), "no such intent");
    let id = named.ok_or_else(missing)?.parse().map_err(unknown)?;
    traces::logs::note_intent(id);
    Ok(id)
}

pub(crate) fn read(gate: &Gate, fields: &mut Fields, verb: Verb) -> Result<DecideRequest, Problem> {
    let digest = fields.words(field!(api::DecideRequest, digest))?.map(|text| parse_digest(&text));
    let reason = fields.words(field!(api::DecideRequest, reason))?;
    let guard = replay_guard(gate, fields)?;
    let on_behalf_of = match verb {
        Verb::Approve => fields.words(field!(api::DecideRequest, on_behalf_of_principal))?,
        Verb::Reject | Verb::Cancel | Verb::Withdraw => None,
    };
    let flag = field!(api::DecideRequest, request_changes);
    let requests_changes =
        verb == Verb::Reject && requests_changes(fields, flag, reason.as_deref())?;
    // A decision with a misspelled `digest` would not be bound to what the person saw.
    fields.nothing_else(&IGNORED_IN_DECISIONS)?;
    Ok(DecideRequest {
        digest,
        reason,
        guard,
        on_behalf_of,
        requests_changes,
        ..DecideRequest::default()
    })
}

/// Whether a rejection asks the agent for changes, which its reason must describe.
pub(crate) fn requests_changes(
    fields: &mut Fields,
    field: Field<Option<bool>>,
    reason: Option<&str>,
) -> Result<bool, Problem> {
    let is_requested = fields.flag(field)?;
    if is_requested && reason.is_none_or(|reason| reason.trim().is_empty()) {
        let message = "required with `request_changes`: tell the agent what to change";
        return Err(Problem::invalid(field!(api::DecideRequest, reason), message));
    }
    Ok(is_requested)
}

/// An invalid digest becomes one that matches nothing.
pub(crate) fn parse_digest(text: &str) -> Digest {
    let hex = text.strip_prefix("sha256:").unwrap_or(text);
    let mut bytes = [0_u8; 32];
    let digits = hex.len() == 64 && hex.bytes().all(|byte| byte.is_ascii_hexdigit());
    for (byte, at) in bytes.iter_mut().zip((0..64).step_by(2)) {
        let pair = hex.get(at..at + 2).filter(|_| digits);
        match pair.and_then(|pair| u8::from_str_radix(pair, 16).ok()) {
            Some(value) => *byte = value,
            None => return Digest::of_parts(&[b"no digest", text.as_bytes()]),
        }
    }
    Digest(bytes)
}

/// The intent that this decision just settled, and the votes if it was approved.
fn of_a_person(reply: &Reply) -> Option<(IntentId, &[Vote])> {
    match reply {
        Reply::Approved { intent, already: false, votes, .. } => {
            Some((*intent, votes.as_deref().unwrap_or_default()))
        }
        Reply::Ended { intent, phase: Phase::Rejected, .. } => Some((*intent, &[])),
        _ => None,
    }
}

/// The evidence of a decision at the time it was made, before any order used it, so that replayed
/// responses are identical: a rejection is final, and an approval is identified by its votes.
/// `None` if this node cannot read it; the decision is valid all the same.
async fn evidence_at(
    app: &App,
    namespace: NamespaceId,
    intent: IntentId,
    votes: &[Vote],
    min_index: LogIndex,
) -> Option<api::Evidence> {
    let key = EvidenceKey::of(&app.gate);
    let read = app.gate.read(Freshness::including(min_index), |state, _| {
        let Some(head) = query::head(state, namespace, intent)? else { return Ok(None) };
        let content = query::content(state, namespace, intent, head.revision)?;
        Ok(match votes {
            [] => evidence(&key, &head, &content, None),
            votes => approval_evidence(&key, &head, &content, votes),
        })
    });
    match bounded(read).await {
        Ok((evidence, _)) => evidence,
        Err(_) => {
            tracing::warn!(target: LOG_TARGET, %intent, "cannot read the evidence of a decision");
            None
        }
    }
}

fn decided(reply: &Reply, evidence: Option<api::Evidence>) -> Option<api::DecideAnswer> {
    Some(match reply {
        Reply::VoteRecorded { intent, votes, required, voted_by } => api::DecideAnswer {
            votes: Some(*votes),
            required_approvals: Some(*required),
            voted_by: Some(voted_by.clone()),
            ..in_phase(*intent, Phase::Held)
        },
        Reply::Approved { intent, at, already, votes, .. } => {
            let mut body = in_phase(*intent, Phase::Allowed);
            body.approved_at = Some(iso(*at));
            body.confirmation = votes.iter().flatten().any(Vote::is_confirmation).then_some(true);
            if *already {
                body.legacy.approval_state = None;
            } else {
                body.approval_evidence = Some(evidence);
                (body.legacy.auto_deliver, body.legacy.gate_exec) = (Some(false), Some(false));
            }
            body
        }
        Reply::Ended { intent, phase, reason } => api::DecideAnswer {
            // A rejection without a reason omits the member; a cancellation has null.
            reason: (reason.is_some() || *phase == Phase::Cancelled).then(|| reason.clone()),
            approval_evidence: (*phase == Phase::Rejected).then_some(evidence),
            ..in_phase(*intent, *phase)
        },
        _ => return None,
    })
}

fn in_phase(intent: IntentId, phase: Phase) -> api::DecideAnswer {
    api::DecideAnswer {
        intent_id: intent.to_string(),
        status: phase.status().into(),
        phase: phase.name().into(),
        legacy: api::legacy::LegacyDecideAnswer {
            approval_state: Some(approval_state(phase).into()),
            ..Default::default()
        },
        approved_at: None,
        votes: None,
        required_approvals: None,
        confirmation: None,
        voted_by: None,
        reason: None,
        approval_evidence: None,
    }
}

fn policy_changed(intent: IntentId, digest: Digest) -> Problem {
    let message = format!(
        "policies, destinations or look-ups changed while {intent} was held, or a budget or an \
         order rule objects to it now, so earlier votes are void; read it again and decide on \
         digest {digest}"
    );
    Problem::new(ErrorCode::PolicyChanged, message)
        .with(|body| &mut body.approval_digest, digest.to_string())
}

/// A refusal in the format of this verb's routes.
pub(crate) fn refusal_of(refusal: &Refusal, verb: Verb) -> Problem {
    match refusal {
        Refusal::Role { .. } if verb != Verb::Withdraw => DECIDE.refused(),
        Refusal::UnknownIntent { .. } => refused(refusal).says(verb.unknown()),
        Refusal::NotHeld { phase, .. } => not_held(refusal, *phase, verb),
        refusal => refused(refusal),
    }
}

/// Too late to decide, with the messages and the order of checks of existing clients.
fn not_held(refusal: &Refusal, phase: Phase, verb: Verb) -> Problem {
    let code = match phase {
        Phase::Expired => ErrorCode::ApprovalExpired,
        Phase::Cancelled | Phase::Superseded => ErrorCode::ApprovalCancelled,
        Phase::Blocked => ErrorCode::PolicyBlocks,
        _ => ErrorCode::AlreadyAnswered,
    };
    let with_phase = |status| {
        Problem::new(code, refusal.to_string())
            .with_status(status)
            .with(|body| &mut body.phase, phase.name())
            .with(|body| &mut body.status, phase.status())
    };
    if matches!(verb, Verb::Cancel | Verb::Withdraw) {
        return with_phase(StatusCode::CONFLICT)
            .says("cannot_cancel")
            .with(|body| &mut body.legacy.approval_state, approval_state(phase));
    }
    match (phase, verb) {
        (Phase::Delivered, Verb::Approve) => {
            with_phase(StatusCode::CONFLICT).says("Proposal already delivered")
        }
        (
            Phase::Blocked | Phase::Rejected | Phase::Cancelled | Phase::Superseded,
            Verb::Approve,
        ) => with_phase(StatusCode::CONFLICT).says("Cannot approve a blocked proposal"),
        (Phase::Expired, Verb::Approve) => with_phase(StatusCode::GONE),
        (
            Phase::Blocked
            | Phase::Rejected
            | Phase::Cancelled
            | Phase::Superseded
            | Phase::Expired
            | Phase::Delivered,
            _,
        ) => {
            let known = if phase == Phase::Delivered { phase.name() } else { phase.status() };
            with_phase(StatusCode::CONFLICT)
                .says(format!("Cannot reject proposal with status: {known}"))
        }
        _ => with_phase(StatusCode::CONFLICT).with(|body| &mut body.legacy.decision, "APPROVE"),
    }
}
