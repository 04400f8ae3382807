//! Tells the story of an intent in sentences, from the leaves of its receipt.
//!
//! Invariant: it says only what the receipt proves, so people and agents appear by id. No text in a
//! receipt can add a line to the story or steer the terminal.

use audit_json::disclosure::{Field, commitments};
use audit_json::times::iso;
use ledger::forms::access::LeafAccess;
use ledger::forms::audit::{Leaf, LeafBody, LeafReason, LeafRetention, LeafRows};
use ledger::forms::people::LeafPeople;
use ledger::forms::undo::LeafUndo;
use types::codec::decode;
use types::name::visible;
use types::{Effect, LookupAnswer, Outcome, Phase, Proposal, RuleSource};

use crate::disclosed::Disclosed;

/// The number of characters of a disclosed value that the story shows.
const VALUE_CHARS_MAX: usize = 400;

/// One line for each leaf, followed by one for each value that the leaf commits to.
pub(crate) fn tell(leaves: &[Leaf], disclosed: Option<&Disclosed>) -> Vec<String> {
    let mut lines = Vec::new();
    let has_earlier_approval = leaves.iter().any(|leaf| match &leaf.body {
        LeafBody::People(people) => matches!(**people, LeafPeople::StandingApplied(..)),
        LeafBody::Undo(LeafUndo::StepOf(_)) => true,
        _ => false,
    });
    for leaf in leaves {
        lines.push(format!("{}  {}", iso(leaf.time), sentence(leaf, has_earlier_approval)));
        let Some(disclosed) = disclosed else { continue };
        for (field, _) in commitments(&leaf.body) {
            let value = disclosed.value(leaf, field);
            let text = value.map_or("(not disclosed)".into(), |value| excerpt(field, value));
            lines.push(format!("    {}: {text}", field.name()));
        }
    }
    lines.push("A receipt does not prove that nothing happened to the intent later.".into());
    lines.iter().map(|line| visible(line)).collect()
}

fn sentence(leaf: &Leaf, has_earlier_approval: bool) -> String {
    let who = leaf.actor.map_or("The gate".into(), |actor| actor.to_string());
    match &leaf.body {
        LeafBody::Submitted { .. } => {
            format!("{who} {}", submitted(&leaf.body, has_earlier_approval))
        }
        LeafBody::SubmissionContinued(_) => "The gate recorded the results of more rules.".into(),
        LeafBody::Evidence(evidence) => match (evidence.reads, evidence.context) {
            (0, _) => "The gate recorded the agent's context.".into(),
            (reads, None) => format!("The gate recorded the answers to {reads} look-up(s)."),
            (reads, Some(_)) => {
                format!("The gate recorded the context and the answers to {reads} look-up(s).")
            }
        },
        LeafBody::Shadow(shadow) => {
            let verb = match shadow.outcome {
                Outcome::Allow => "allowed it",
                Outcome::Hold => "held it",
                Outcome::Duplicate => "refused it as a duplicate",
                Outcome::Block => "blocked it",
            };
            let rules = objections(&shadow.reasons);
            format!("A gate in shadow mode would have {verb}, but was not enforced.{rules}")
        }
        LeafBody::DuplicateRefused { .. } => format!("The gate refused a duplicate from {who}."),
        LeafBody::Joined(_) => format!("{who} repeated the request, and joined this intent."),
        LeafBody::Revised(revised) => format!(
            "{who} revised the payload. Revision {} needs {} approval(s), and earlier ones no \
             longer count.",
            revised.revision, revised.approvals_needed
        ),
        LeafBody::Approved { origin: Some(origin), .. } if origin.is_confirmation => {
            format!("{who} confirmed it as the owner of its agent. No reviewer approved it.")
        }
        LeafBody::Approved { votes, required, .. } => {
            format!("{who} approved it ({votes} of {required} approvals).")
        }
        LeafBody::ApprovalVoided(voter) => format!("The approval by {voter} stopped counting."),
        LeafBody::Allowed => "The intent was allowed to run.".into(),
        LeafBody::Ended { phase: Phase::Expired, .. } => "The intent expired.".into(),
        LeafBody::Ended { phase, .. } => format!("{who} {} it.", phase.name()),
        LeafBody::PolicyChanged { policy_version, outcome, is_retry: Some(true), .. } => format!(
            "The gate retried the failed look-ups. Policy version {policy_version} then said: {}.",
            outcome.name()
        ),
        LeafBody::PolicyChanged { policy_version, .. } => format!(
            "The gate judged it again under policy version {policy_version}, and held it. Earlier \
             approvals no longer count."
        ),
        LeafBody::RowsWanted => format!("{who} asked for a new preview."),
        LeafBody::RowsRead(read) => preview(read),
        LeafBody::LinkIssued(until) => {
            format!("{who} got an approval link that is valid until {}.", iso(*until))
        }
        LeafBody::LinkUsed(_) => format!("The approval link of {who} was used."),
        LeafBody::Expiring => "The gate reminded reviewers that the intent expires soon.".into(),
        LeafBody::People(people) => people_sentence(&who, people, leaf),
        LeafBody::Retention(kept) => match kept.as_ref() {
            LeafRetention::Redacted { .. } => format!("{who} erased the payload and the texts."),
            LeafRetention::HoldPlaced { hold, .. } => format!("{who} placed legal hold {hold}."),
            LeafRetention::HoldLifted { hold, .. } => format!("{who} lifted legal hold {hold}."),
        },
        _ => execution_sentence(&who, leaf),
    }
}

fn execution_sentence(who: &str, leaf: &Leaf) -> String {
    match &leaf.body {
        LeafBody::OrderIssued { attempt, .. } => {
            format!("{who} started attempt {attempt} to carry it out.")
        }
        LeafBody::ExecutionClaimed { .. } => "The gate began the write.".into(),
        LeafBody::Reported { phase, effect, .. } => {
            format!("The write was reported as {}.", outcome(*phase, *effect))
        }
        LeafBody::ReportedLate(late) => {
            format!("A late report on an earlier attempt said: {}.", late.ended.name())
        }
        LeafBody::DoubtBegan { .. } => "It is unknown whether the write happened.".into(),
        LeafBody::Restored(_) => {
            "The cluster was restored from a copy, so it is unknown whether the write happened."
                .into()
        }
        LeafBody::LeftToPeople => "The gate stopped retrying, and left it to a person.".into(),
        LeafBody::Resolved { effect: Some(Effect::Partial), .. } if leaf.actor.is_none() => {
            "The gate stopped the write halfway, because a new rule blocks its other records or \
             its undo was stopped."
                .into()
        }
        LeafBody::Resolved { phase, effect, .. } => {
            format!("{who} resolved the write as {}.", outcome(*phase, *effect))
        }
        LeafBody::GivenBack { .. } => "The attempt ended before anything was written.".into(),
        LeafBody::Drifted(..) => {
            "The records had changed since the preview, so the gate had to read them again.".into()
        }
        LeafBody::Undo(LeafUndo::Started { writes, steps, withdrawn }) => format!(
            "It undoes {writes} write(s) in {steps} step(s), and withdrew {withdrawn} intent(s)."
        ),
        LeafBody::Undo(LeafUndo::StepOf(undo)) => {
            format!("It is a step of the undo {undo}, whose receipt has the approvals.")
        }
        LeafBody::Undo(LeafUndo::Finished(phase)) => format!("The undo {}.", phase.name()),
        LeafBody::RollbackBegan(rollback) => format!("{who} requested the rollback {rollback}."),
        LeafBody::WebhookRegistered { .. } => format!("{who} registered a webhook for it."),
        LeafBody::DeliveryReported { notice, .. } => {
            let was_sent = leaf.body.kind() == "webhook_delivered";
            let did = if was_sent { "delivered" } else { "could not deliver" };
            format!("The gate {did} the notification `{}`.", notice.name())
        }
        other => format!("{who} caused the event `{}`.", other.kind()),
    }
}

fn people_sentence(who: &str, people: &LeafPeople, leaf: &Leaf) -> String {
    match people {
        LeafPeople::StandingApplied(id, ..) => format!("The standing approval {id} allowed it."),
        LeafPeople::StandingBounded(id, ..) => {
            format!("{who} made the standing approval {id} from it, with bounds.")
        }
        LeafPeople::DelegationUsed(_, from) => format!("{who} decided on behalf of {from}."),
        LeafPeople::Access(LeafAccess::ActionRefused(action, _)) => match action.legal_hold {
            Some(hold) => format!("{who} tried to erase it, and legal hold {hold} prevented that."),
            None => format!(
                "The gate refused the request `{}` from {who} ({}). Nothing changed.",
                action.route, action.cause
            ),
        },
        LeafPeople::Access(LeafAccess::Disclosed(
            ledger::forms::access::Disclosed::Intent(_),
            ..,
        )) => {
            format!("{who} opened it.")
        }
        LeafPeople::Access(LeafAccess::Disclosed(
            ledger::forms::access::Disclosed::Receipt(_),
            ..,
        )) => {
            format!("{who} got a receipt that discloses its content.")
        }
        LeafPeople::ApproversNamed(ledger::forms::people::LeafApprovers {
            count,
            approvers,
            ..
        }) => {
            let kind = if approvers.is_fallback { "fallback group" } else { "group" };
            let groups = approvers.groups.iter().map(|name| format!("the {kind} {name}"));
            let all: Vec<_> =
                approvers.people.iter().map(ToString::to_string).chain(groups).collect();
            format!("It needed {count} approval(s) from {}.", all.join(" or "))
        }
        LeafPeople::NobodyCanApprove(_) => "Nobody could approve it.".into(),
        LeafPeople::AskedAgain => "The gate asked for its approval again.".into(),
        LeafPeople::ApproversReplaced(_) => "A change of people gave it other approvers.".into(),
        LeafPeople::SlackUsed => format!("{who} decided in Slack."),
        LeafPeople::Escalated(groups) => format!("It was escalated to {}.", groups.join(", ")),
        _ => format!("{who} caused the event `{}`.", leaf.body.kind()),
    }
}

fn submitted(body: &LeafBody, has_earlier_approval: bool) -> String {
    let LeafBody::Submitted {
        phase, destination, policy_version, reasons, approvals_needed, ..
    } = body
    else {
        return String::new();
    };
    let decision = match phase {
        Phase::Held if !body.holds_for_review() => "needed a preview to decide".into(),
        Phase::Held => format!("held it for {approvals_needed} approval(s)"),
        Phase::Allowed if has_earlier_approval => "required approval".into(),
        other => format!("{} it", other.name()),
    };
    let rules = objections(reasons);
    format!(
        "submitted a write to {destination}. Policy version {policy_version} {decision}.{rules}"
    )
}

/// A further sentence with the rules that did not allow the intent, if there are any.
fn objections(reasons: &[LeafReason]) -> String {
    let objects = |one: &&LeafReason| one.outcome > Outcome::Allow && !one.is_preview_pending();
    let rules = reasons.iter().filter(objects).map(|reason| match &reason.source {
        RuleSource::Gate(name) | RuleSource::Policy(name) => {
            format!("{} in {name}", reason.rule)
        }
        RuleSource::Default | RuleSource::System => reason.rule.clone(),
    });
    let rules = rules.collect::<Vec<_>>().join(", ");
    if rules.is_empty() { rules } else { format!(" These rules objected: {rules}.") }
}

fn preview(read: &LeafRows) -> String {
    let found = match read.counts {
        Some(counts) if counts.is_incomplete => format!(
            "The gate previewed {} record(s), but could not count all the fields that would change \
             or be cleared.",
            counts.records
        ),
        Some(counts) => format!(
            "The gate previewed {} record(s). The write would change {} field(s), and clear {}.",
            counts.records, counts.changed_fields, counts.cleared_fields
        ),
        None => "The gate could not read the records for a preview.".into(),
    };
    let decision = match read.outcome {
        None | Some(Outcome::Allow) => "",
        Some(Outcome::Hold | Outcome::Duplicate) => " The gate held it for approval.",
        Some(Outcome::Block) => " The gate blocked it, so nobody could approve it.",
    };
    format!("{found}{decision}")
}

fn outcome(phase: Phase, effect: Option<Effect>) -> String {
    let effect = match effect {
        None => "",
        Some(Effect::None) => ", with nothing changed",
        Some(Effect::Partial) => ", with a part written",
        Some(Effect::Unknown) => ", with an unknown effect",
    };
    format!("{}{effect}", phase.name())
}

/// The start of a disclosed value, as text.
fn excerpt(field: Field, value: &[u8]) -> String {
    let text = match field {
        Field::Request => decode(value, "request").ok().map(|request| request_text(&request)),
        Field::Lookups => decode::<Vec<LookupAnswer>>(value, "look-ups")
            .ok()
            .map(|answers| answers.iter().map(lookup_text).collect::<Vec<_>>().join("; ")),
        _ => Some(String::from_utf8_lossy(value).into_owned()),
    };
    let text = text.unwrap_or_else(|| "(in a format that this verifier does not know)".into());
    match text.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => {
            format!("{}… ({} more characters)", &text[..end], text[end..].chars().count())
        }
        None => text,
    }
}

fn request_text(request: &Proposal) -> String {
    let is_verified = request.verified_user().is_some();
    let on_behalf = if is_verified { "on behalf of the verified user" } else { "on behalf of" };
    let members = [
        ("action", Some(&request.action)),
        ("trigger", request.trigger.as_ref()),
        (on_behalf, request.on_behalf_of.as_ref()),
        ("metadata", request.metadata.as_ref()),
    ];
    let present =
        members.into_iter().filter_map(|(name, value)| Some(format!("{name} {}", value?)));
    present.collect::<Vec<_>>().join(", ")
}

fn lookup_text(LookupAnswer { request, result }: &LookupAnswer) -> String {
    match result {
        types::LookupResult::Found(text) => format!("{} returned {text}", request.name),
        types::LookupResult::NotFound => format!("{} found nothing", request.name),
        types::LookupResult::Failed(why) => format!("{} failed: {why}", request.name),
    }
}
