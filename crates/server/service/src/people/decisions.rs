//! One decision on many intents.
//!
//! Promise: it decides exactly the intents that it lists, as they were seen, or none; and it
//! approves no repeat of an approved or a rejected intent unless the list says so.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use api::{DecideManyRequest, Field, SelectedIntent, field};
use gate::{DecideRequest, ErrorCode, GateError, approved_since, has_effect, review_sameness};
use ledger::forms::intents::Head;
use ledger::forms::{Counted, Refusal, Reply};
use ledger::query::{self, Read};
use serde_json::Value;
use types::limits::SELECTION_MAX;
use types::{Digest, IntentId, NamespaceId, Phase, Role};

use crate::access::permission::{Permission, Scope};
use crate::approvals::decide::{Verb, parse_digest, refusal_of, requests_changes};
use crate::intents::rejections::rejected_equal;
use crate::operation::{Operation, post};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;

/// Bytes of payloads that are read to compare their numbers by value; the rest compare by digest.
const COMPARED_BYTES_MAX: usize = 16 * 1024 * 1024;

const DECIDE: Permission =
    Permission::role(Role::may_decide, "deciding needs role reviewer or admin")
        .on(Scope::IntentContent)
        .note("Nobody can decide an intent that they submitted.");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("decideMany", "/v1/decisions", DECIDE, decide)
            .summary("Approve or reject up to 1,000 intents atomically"),
    ]
}

/// One intent of the list.
#[derive(Debug, Clone, Copy)]
struct Listed {
    id: IntentId,
    digest: Digest,
    /// It is to be carried out although an equal one is.
    repeats: bool,
    /// Whether it is to be approved if an equal request was rejected. Programs that predate this
    /// member do not send it, and are not refused.
    despite_rejection: Option<bool>,
}

async fn decide(
    call: Authed,
    Json(body, _): Json<DecideManyRequest>,
) -> Answered<api::DecidedMany> {
    let request_key = request_key(&call, &body)?;
    let mut fields = Fields::of(body.value);
    let verb = match fields.words(field!(DecideManyRequest, decision))?.as_deref() {
        Some("approve") => Verb::Approve,
        Some("reject") => Verb::Reject,
        _ => {
            let message = "expected approve or reject";
            return Err(Problem::invalid(field!(DecideManyRequest, decision), message));
        }
    };
    let listed = read_list(&mut fields)?;
    let reason = fields.words(field!(DecideManyRequest, reason))?;
    let on_behalf_of = fields
        .words(field!(DecideManyRequest, on_behalf_of_principal))?
        .filter(|_| verb == Verb::Approve);
    let flag = field!(DecideManyRequest, request_changes);
    let requests_changes =
        verb == Verb::Reject && requests_changes(&mut fields, flag, reason.as_deref())?;
    fields.nothing_else(&[])?;
    call.require_intents(&Vec::from_iter(listed.iter().map(|one| one.id))).await?;
    let seen: Vec<_> = listed.iter().map(|one| (one.id, one.digest)).collect();
    let mut freshness = gate::Freshness::default();
    if verb == Verb::Approve {
        refuse_unseen_repeats(&call, listed).await?;
        freshness = gate::Freshness::LOCAL;
    }
    let request = DecideRequest {
        freshness,
        reason,
        on_behalf_of,
        request_key,
        requests_changes,
        channel: call.channel(),
        ..DecideRequest::default()
    };
    let answer =
        call.app.gate.decide_many(&call.caller, verb == Verb::Approve, &seen, request).await?;
    match answer.unwrapped().0 {
        Reply::DecidedMany(all) => {
            let intents = all.iter().map(counted_view).collect();
            let body = api::DecidedMany { decided: all.len(), intents };
            Ok(Answer::ok(&body).committed(&answer))
        }
        Reply::Refused(Refusal::SelectionChanged(all)) => {
            let one = |(id, refusal): &(IntentId, Refusal)| {
                changed(*id, refusal_of(refusal, verb).code().name(), &refusal.to_string())
            };
            Err(selection_changed(all.iter().map(one).collect()).committed(&answer))
        }
        _ => Err(not_accepted(&answer)),
    }
}

fn read_list(fields: &mut Fields) -> Result<Vec<Listed>, Problem> {
    let field = field!(DecideManyRequest, intents);
    let items = match fields.value(field) {
        Some(Value::Array(items)) if (1..=SELECTION_MAX).contains(&items.len()) => items,
        _ => {
            let message = format!("expected a list of 1 to {SELECTION_MAX} intents");
            return Err(Problem::invalid(field, message));
        }
    };
    let read = |(at, item): (usize, &Value)| {
        read_item(item).ok_or_else(|| {
            let message = "expected `id` and `digest` (the intent's `approval_digest`) as text, \
                           and at most `repeat` and `despite_rejection` as true or false";
            Problem::field(format!("{}[{at}]", field.path()), message)
        })
    };
    items.iter().enumerate().map(read).collect()
}

/// Returns `None` if a member is missing, unknown or invalid.
fn read_item(item: &Value) -> Option<Listed> {
    let id = field!(SelectedIntent, id);
    let digest = field!(SelectedIntent, digest);
    let repeat = field!(SelectedIntent, repeat);
    let despite_rejection = field!(SelectedIntent, despite_rejection);
    let known = [id.name(), digest.name(), repeat.name(), despite_rejection.name()];
    if !item.as_object()?.keys().all(|name| known.contains(&name.as_str())) {
        return None;
    }
    let text = |field: Field<String>| field.value_in(item)?.as_str();
    let flag = |field: Field<Option<bool>>| match field.value_in(item) {
        None | Some(Value::Null) => Some(None),
        Some(value) => value.as_bool().map(Some),
    };
    Some(Listed {
        id: text(id)?.parse().ok()?,
        digest: parse_digest(text(digest)?),
        repeats: flag(repeat)?.unwrap_or_default(),
        despite_rejection: flag(despite_rejection)?,
    })
}

fn counted_view(one: &Counted) -> api::DecidedIntent {
    let counts = (one.phase != Phase::Rejected).then_some(one);
    api::DecidedIntent {
        id: one.id.to_string(),
        phase: one.phase.name().into(),
        votes: counts.map(|one| one.votes),
        required_approvals: counts.map(|one| one.required),
    }
}

fn changed(id: IntentId, code: &str, message: &str) -> api::ChangedIntent {
    api::ChangedIntent { id: id.to_string(), code: code.into(), message: message.into() }
}

fn selection_changed(changed: Vec<api::ChangedIntent>) -> Problem {
    let first = changed.first().map_or("", |one| &one.message);
    let message = format!(
        "nothing was decided, since {} of these intents cannot be decided as listed; the first: \
         {first}",
        changed.len()
    );
    Problem::new(ErrorCode::SelectionChanged, message).with(|body| &mut body.changed, changed)
}

async fn refuse_unseen_repeats(call: &Authed, listed: Vec<Listed>) -> Result<(), Problem> {
    let namespace = call.namespace();
    let fresh = gate::Freshness::default();
    let read = call.read_aside(fresh, move |state, _, progress| {
        let mut rejected = Vec::new();
        for Listed { id, .. } in listed.iter().filter(|one| one.despite_rejection == Some(false)) {
            let other = rejected_equal(state, namespace, progress.time, *id)?;
            rejected.extend(other.map(|other| equal_to_rejected(*id, other)));
        }
        Ok((repeats(state, namespace, &listed)?, rejected))
    });
    let ((found, rejected), _) = read.await?;
    let one = |(id, other): &(IntentId, IntentId)| {
        let message = format!(
            "{id} repeats {other}, which is approved too; list it with `repeat: true` to execute \
             both, or reject it"
        );
        changed(*id, "equal_intent_approved", &message)
    };
    let all: Vec<_> = found.iter().map(one).chain(rejected).collect();
    if all.is_empty() { Ok(()) } else { Err(selection_changed(all)) }
}

fn equal_to_rejected(id: IntentId, other: IntentId) -> api::ChangedIntent {
    let message = format!(
        "{id} is equal to {other}, which was rejected; review it on its own, or list it with \
         `despite_rejection: true`"
    );
    changed(id, "rejected_before", &message)
}

/// Held intents of a list that are equal to one before them in it, or to one that was approved
/// while they were held; each with that other one.
fn repeats(
    state: &dyn Read,
    namespace: NamespaceId,
    listed: &[Listed],
) -> Result<Vec<(IntentId, IntentId)>, Problem> {
    let mut bytes = 0;
    let mut read = |head: &Head| -> Result<_, GateError> {
        let (id, revision) = (head.id, head.revision);
        let (content, payload) = match bytes {
            ..COMPARED_BYTES_MAX => query::content_and_payload(state, namespace, id, revision)?,
            _ => (query::content(state, namespace, id, revision)?, None),
        };
        bytes += payload.as_ref().map_or(0, Vec::len);
        let same = review_sameness(head.agent, &content, payload.as_deref());
        Ok((content.proposal.destination, [same.as_sent, same.by_value]))
    };
    let (mut held, mut oldest) = (Vec::new(), HashMap::<_, Head>::new());
    for one in listed {
        let head = query::head(state, namespace, one.id)?;
        let Some(head) = head.filter(|head| head.phase == Phase::Held) else { continue };
        let (resource, marks) = read(&head)?;
        held.push((*one, head.submitted_at, marks));
        match oldest.entry((head.agent, resource)) {
            Entry::Occupied(known) if known.get().first_leaf < head.first_leaf => {}
            entry => _ = entry.insert_entry(head),
        }
    }
    // The last approval of each.
    let mut approved = HashMap::new();
    for ((_, resource), head) in &oldest {
        for id in approved_since(state, namespace, head, resource)? {
            let Some(other) = query::head(state, namespace, id)?.filter(has_effect) else {
                continue;
            };
            for mark in read(&other)?.1 {
                let last = approved.entry(mark).or_insert((other.allowed_at, id));
                *last = (*last).max((other.allowed_at, id));
            }
        }
    }
    let (mut found, mut before) = (Vec::new(), HashMap::new());
    for (one, submitted_at, marks) in held {
        let earlier = marks.map(|mark| {
            let meanwhile = approved.get(&mark).filter(|(at, _)| *at >= Some(submitted_at));
            let first = *before.entry(mark).or_insert(one.id);
            meanwhile.map(|(_, other)| *other).or((first != one.id).then_some(first))
        });
        found.extend(
            earlier[0].or(earlier[1]).filter(|_| !one.repeats).map(|other| (one.id, other)),
        );
    }
    Ok(found)
}
