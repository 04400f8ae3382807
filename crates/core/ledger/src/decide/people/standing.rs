//! Creating, approving and revoking standing approvals.
//!
//! Invariant: one needs the approvals that each intent it covers would need, of people who may
//! approve those, so it never lowers a quorum.

use alloc::boxed::Box;
use alloc::format;
use alloc::vec::Vec;

use policy::budgets::{Budget, Measure, Quantity};
use policy::{Facts, RuleKind, Shape};
use types::{AgentId, Feature, KeyId, LogTime, NamespaceId, Phase, Role, Stamp, StandingId};

use crate::decide::access::credential::principal_who;
use crate::decide::intents::approve::{check_digest, check_independent, is_same_person};
use crate::decide::people::grants::{Grant, check_end, make_room};
use crate::decide::people::kind::{HIDDEN_TARGET, KindOf, UNCOUNTED};
use crate::decide::previews::preview;
use crate::decide::transition::Transition;
use crate::forms::access::AgentRow;
use crate::forms::intents::{Identities, Vote, VoteOrigin};
use crate::forms::people::{
    Actor, ApprovedRun, ChangeStanding, GrantEvent, NewStanding, PeopleEvent, PeopleRefusal,
    SaltedReason, StandingRow,
};
use crate::forms::rules::Grounds;
use crate::forms::{Effect, Envelope, Event, Refusal, Reply, Stop};
use crate::query::people::grants::standing_approvals;
use crate::query::people::viewer::head_for;
use crate::query::rules::policies::policy_in_force;
use crate::query::{Ballot, Read, Roster, outward, previews, state};

/// A person who may decide, with the key that they use.
type Approver = (AgentRow, KeyId);

/// Changes one standing approval. Whoever may decide the intent that it was made from may revoke
/// it.
///
/// # Errors
/// The [`Refusal`] names the broken rule; the ledger stays as it was.
pub(crate) fn change(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ChangeStanding,
) -> Result<Transition, Stop> {
    let (person, key) =
        principal_who(ledger, envelope, stamp.time, Role::may_decide, "reviewer or admin")?;
    let (namespace, now, by) = (envelope.namespace, stamp.time, (person, key.id));
    let stored = standing_approvals(ledger, namespace, None)?;
    let find = |id: StandingId| {
        let found = stored.iter().find(|row| row.id == id).cloned();
        found.ok_or_else(|| PeopleRefusal::Unknown(format!("standing approval {id}")))
    };
    match command {
        ChangeStanding::Create(new) if find(new.id).is_ok() => {
            Ok(Transition::reply(Reply::IdTaken))
        }
        ChangeStanding::Create(new) => create(ledger, now, namespace, &by, new, &stored),
        ChangeStanding::Approve(id, who, channel) => {
            let origin = channel.map(|channel| VoteOrigin::new(channel, false));
            approve(ledger, now, namespace, &by, find(*id)?, who, origin)
        }
        ChangeStanding::Revoke(id, reason) => {
            let mut row = find(*id)?;
            head_for(ledger, namespace, &by.0, row.like, now)?;
            if row.revoked_at.is_some() {
                return Ok(Transition::reply(Reply::Standing(Box::new(row))));
            }
            row.revoked_at = Some(now);
            let event = PeopleEvent::Grant(GrantEvent::StandingRevoked(
                row.clone(),
                Actor::of(&by.0, reason.as_ref()),
            ));
            Ok(changed(row, event))
        }
    }
}

fn create(
    ledger: &impl Read,
    now: LogTime,
    namespace: NamespaceId,
    by: &Approver,
    new: &NewStanding,
    stored: &[StandingRow],
) -> Result<Transition, Stop> {
    let (id, limits) = (new.like.intent, new.limits);
    check_limits(now, new)?;
    let level = state::feature_level(ledger)?;
    let head = head_for(ledger, namespace, &by.0, id, now)?;
    if head.phase != Phase::Held {
        return Err(Refusal::NotHeld { id, phase: head.phase }.into());
    }
    preview::is_read(ledger, namespace, &head)?;
    check_digest(&head, Some(new.like.digest))?;
    let policy = policy_in_force(ledger, namespace)?;
    let Some(facts) = policy.current(ledger, namespace, new.like.facts.as_deref())? else {
        return Ok(Transition::reply(Reply::FactsNeeded { version: policy.version }));
    };
    let content = state::content(ledger, namespace, id, head.revision)?;
    let counts = previews::preview_row(ledger, namespace, id)?
        .and_then(|row| row.rows)
        .map(|rows| rows.counts);
    let kind = KindOf::stored(head.agent, &content, counts);
    let serving = outward::serving(ledger, namespace, &content.proposal.destination)?;
    let shape = coverable(&kind, new, facts, serving.map(|found| found.digest))
        .map_err(|why| PeopleRefusal::NotCoverable(id, why.into()))?;
    let run = kind.run.filter(|_| new.is_for_run);
    if let Some(grounds) = content.decision.grounds.as_deref().filter(|_| run.is_some()) {
        check_excess_is_limited(ledger, namespace, grounds, new)?;
    }
    let mut rules: Vec<_> = kind.holding().map(|reason| reason.rule.clone()).collect();
    rules.sort();
    rules.dedup();
    let row = StandingRow {
        id: new.id,
        like: id,
        revision: head.revision,
        agent: head.agent,
        resource: content.proposal.destination.clone(),
        rules,
        scope: if new.is_for_run { kind.scope_in_run(shape) } else { kind.scope(shape, level) },
        limits,
        used_intents: 0,
        used_records: 0,
        rule: head.approval.rule.clone(),
        votes: Vec::new(),
        created_at: now,
        revoked_at: None,
        reason: new.reason.as_ref().map(|reason| reason.text.clone()),
        knows_operations: Feature::Review.is_on_at(level),
        bounds: new.bounds.clone(),
        used_total: None,
        pins: facts.pins().to_vec(),
        run: run.map(|name| ApprovedRun { name: name.into(), objections: kind.objections() }),
    };
    let room = room_for(head.agent, stored, namespace, now)?;
    let created = PeopleEvent::Grant(GrantEvent::StandingCreated(
        row.clone(),
        Actor::of(&by.0, new.reason.as_ref()),
    ));
    let bounded = new.bounds.as_ref().map(|bounds| {
        let text = SaltedReason { text: bounds.text(), salt: content.salt };
        PeopleEvent::StandingBounded(row.clone(), Actor::of(&by.0, Some(&text)))
    });
    let who = Identities { asked: new.like.asked, ..Identities::default() };
    let origin = new.channel.map(|channel| VoteOrigin::new(channel, true));
    let mut done = approve(ledger, now, namespace, by, row, &who, origin)?;
    let first = [room, created].into_iter().chain(bounded);
    done.events.splice(0..0, first.map(|event| Event::People(Box::new(event))));
    Ok(done)
}

fn check_limits(now: LogTime, new: &NewStanding) -> Result<(), PeopleRefusal> {
    check_end(now, new.limits.until)?;
    let has_records = !new.is_for_run || new.limits.records.is_some();
    PeopleRefusal::unless(has_records, "max_records", "required for the rest of a run")?;
    PeopleRefusal::unless(new.limits.intents > 0, "max_intents", "expected at least 1")?;
    PeopleRefusal::unless(new.limits.records != Some(0), "max_records", "expected at least 1")?;
    let total = new.bounds.as_ref().and_then(|bounds| bounds.total.as_ref());
    let has_room = total.is_none_or(|total| total.max > Quantity::ZERO);
    PeopleRefusal::unless(has_room, "total", "expected a `max` above 0")
}

/// A limit on records or on another sum does not say by how much a budget may be exceeded.
fn check_excess_is_limited(
    ledger: &impl Read,
    namespace: NamespaceId,
    grounds: &Grounds,
    new: &NewStanding,
) -> Result<(), Stop> {
    let limited = new.bounds.as_ref().and_then(|bounds| bounds.total.as_ref());
    let set = ledger.compiled(namespace, grounds.policy_version)?;
    for stake in &grounds.stakes {
        if let Some(RuleKind::Budget(budget)) = stake.rule(&set).map(|rule| &rule.kind)
            && let Budget { name, measure: Measure::Sum(sum), .. } = &**budget
            && sum != "count"
            && limited.is_none_or(|total| total.sum.trim() != sum.trim())
            && stake.charges.iter().any(|charge| grounds.objections.contains(&charge.account))
        {
            let why = format!("the run exceeds the budget `{name}`, so limit the total of `{sum}`");
            return Err(PeopleRefusal::Invalid("total".into(), why).into());
        }
    }
    Ok(())
}

fn room_for(
    agent: AgentId,
    stored: &[StandingRow],
    namespace: NamespaceId,
    now: LogTime,
) -> Result<PeopleEvent, PeopleRefusal> {
    let grant = |row: &StandingRow| {
        let ends_at = row.revoked_at.map_or(row.limits.until, |at| at.min(row.limits.until));
        let ends_at = if row.is_used_up() { ends_at.min(now) } else { ends_at };
        Grant { key: row.key(namespace), of: row.agent, ends_at }
    };
    make_room(stored.iter().map(grant).collect(), agent, now)
}

/// The shape of the intents that can be covered, or why there are none.
fn coverable(
    kind: &KindOf<'_>,
    new: &NewStanding,
    facts: &Facts,
    destination: Option<types::Digest>,
) -> Result<Shape, &'static str> {
    let why = if new.is_for_run { kind.needs_people_in_run() } else { kind.needs_people() };
    if let Some(why) = why {
        return Err(why);
    }
    let decision = kind.decision;
    if facts.rules_digest != decision.rules_digest || destination != decision.destination {
        return Err(
            "its rules or its destination have changed since it was held; name a newer one",
        );
    }
    if facts.shape.is_some_and(|shape| shape.hides_target) {
        return Err(HIDDEN_TARGET);
    }
    let counted = facts.shape.filter(|shape| shape.is_counted);
    counted.ok_or(UNCOUNTED)
}

fn approve(
    ledger: &impl Read,
    now: LogTime,
    namespace: NamespaceId,
    (person, key): &Approver,
    mut row: StandingRow,
    who: &Identities,
    origin: Option<VoteOrigin>,
) -> Result<Transition, Stop> {
    if !row.is_open(now) {
        return Err(PeopleRefusal::Ended.into());
    }
    let like = head_for(ledger, namespace, person, row.like, now)?;
    // Its later approvers must be able to see what the first one saw.
    let is_gone = like.revision != row.revision
        || like.phase == Phase::Rejected
        || state::is_redacted(ledger, namespace, &like)?;
    if is_gone {
        let why = "it was revised, rejected or redacted since; create another from a newer intent";
        return Err(PeopleRefusal::NotCoverable(like.id, why.into()).into());
    }
    check_independent(ledger, namespace, &like, person, *key, who.asked)?;
    let mut roster = Roster::new(ledger, namespace);
    let ballot = Ballot { rule: &row.rule, since: None, votes: &row.votes };
    let mut tally = roster.tally(ballot, now)?;
    if tally.counted.iter().any(|vote| is_same_person(vote, person, Some(who))) {
        return Ok(Transition::reply(Reply::Standing(Box::new(row))));
    }
    if !tally.seats.take(roster.counts_for(ballot, person.id, now)?) {
        return Err(tally.not_needed(&row.rule).into());
    }
    row.votes = tally.counted;
    row.votes.push(Vote { origin, ..person.vote(*key, now) });
    let event = PeopleEvent::Grant(GrantEvent::StandingApproved(
        row.clone(),
        Actor::of(person, None),
        *key,
    ));
    Ok(changed(row, event))
}

fn changed(row: StandingRow, event: PeopleEvent) -> Transition {
    Transition {
        reply: Reply::Standing(Box::new(row)),
        events: alloc::vec![Event::People(Box::new(event))],
        effects: alloc::vec![Effect::SettingsChanged],
    }
}
