//! The one place that decides whether a write may run.
//!
//! Every way to the phase `allowed`, and every claim, calls [`decide`]. Callers check who may ask
//! and whether now is the time (roles, turns, `execution::start`), and record the verdict.
//!
//! Invariant: nothing is released that a rule blocks or may block, and what policy holds is
//! released only by votes that meet the intent's own rule, or that of its undo.

pub(crate) mod approvers;
mod changes;
pub(crate) mod context;
mod frozen;
mod rebooking;
mod rejudge;
mod resume;
pub(crate) mod review;
pub(crate) mod undo;

use alloc::vec::Vec;

use policy::ApprovalRule;
use types::{Destination, Feature, Outcome, Reason};

use crate::decide::cluster::derived_keys;
use crate::decide::release::context::{Context, Stored};
use crate::decide::release::review::{Claimant, Review};
use crate::decide::rules::check::Pending;
use crate::decide::rules::verdict::{self, LastVote};
use crate::decide::transition::Transition;
use crate::forms::intents::{Decision, Head, Vote};
use crate::forms::people::StandingRow;
use crate::forms::{Event, Fault, Stop};
use crate::query::{Ballot, Read, Roster, state};

/// What asks for the release of an intent.
pub(crate) enum Request<'r> {
    /// Policy has just made this decision.
    Policy(&'r Decision),
    /// Only rules that a standing approval can overrule hold it, and one of its kind has room for
    /// it. `rule` is that of the intent.
    Standing { rule: &'r ApprovalRule, grant: &'r StandingRow },
    /// People have cast these votes. The last one has just passed [`before_vote`].
    Votes { intent: Stored<'r>, votes: &'r [Vote], pending: &'r mut Pending },
    /// An undo submits it, and policy has given these reasons. The verdict's own is put first.
    Step { undo: &'r Head, resource: &'r str, reasons: &'r mut Vec<Reason> },
    /// It was allowed, and is claimed for its first attempt.
    Claim { intent: Stored<'r>, by: Claimant },
    /// It is in doubt, and is claimed for another attempt at this destination.
    Resume { intent: Stored<'r>, destination: &'r Destination },
}

/// The answer to a [`Request`].
pub(crate) enum Verdict {
    /// It may run, once these events are recorded.
    Released(Vec<Event>),
    /// It stays as it is.
    Withheld,
    /// This takes the place of the request: facts are asked for, or the intent is held again.
    Instead(Transition),
}

/// Decides whether an intent may run.
///
/// # Errors
/// Refused if a budget or an order rule that blocks objects to the last vote.
pub(crate) fn decide(
    context: &Context<'_, impl Read>,
    request: Request<'_>,
) -> Result<Verdict, Stop> {
    Ok(match request {
        Request::Policy(decision) => Verdict::released_if(decision.outcome == Outcome::Allow),
        Request::Standing { rule, grant } => {
            let meets = |rule| is_met(context, Ballot { rule, since: None, votes: &grant.votes });
            let is_exempt = frozen::standing_ignores_own_rule(context.ledger)?;
            Verdict::released_if(meets(&grant.rule)? && (is_exempt || meets(rule)?))
        }
        Request::Votes { intent, votes, pending } => {
            if !is_met(context, Ballot { votes, ..Ballot::of(intent.head) })? {
                return Ok(Verdict::Withheld);
            }
            if intent.head.is_undo() {
                return Ok(Verdict::Released(Vec::new()));
            }
            let Stored { head, facts, .. } = intent;
            match verdict::at_last_vote(context, head, facts, pending)? {
                LastVote::Allows(replaced) => Verdict::Released(Vec::from_iter(replaced)),
                LastVote::AsksAgain(again) => Verdict::Instead(again),
            }
        }
        Request::Step { undo, resource, reasons } => {
            Verdict::released_if(undo::covers(context, undo, resource, reasons)?)
        }
        Request::Claim { intent, by } => before_claim(context, intent, by)?,
        Request::Resume { intent, destination } => resume::decide(context, intent, destination)?,
    })
}

/// Whether [`decide`] releases an intent, for a request whose release has no events.
pub(crate) fn is_released(
    context: &Context<'_, impl Read>,
    request: Request<'_>,
) -> Result<bool, Fault> {
    match decide(context, request) {
        Ok(Verdict::Released(_)) => Ok(true),
        Ok(Verdict::Withheld | Verdict::Instead(_)) | Err(Stop::Refused(_)) => Ok(false),
        Err(Stop::Fault(fault)) => Err(fault),
    }
}

/// The transition that takes the place of a vote; `None` if the vote may be counted.
pub(crate) fn before_vote(
    context: &Context<'_, impl Read>,
    intent: Stored<'_>,
) -> Result<Option<Transition>, Fault> {
    if intent.head.is_undo() {
        return undo::before_vote(context, intent.head);
    }
    let Verdict::Instead(instead) = judge_stored(context, intent, None)? else { return Ok(None) };
    Ok(Some(instead))
}

fn before_claim(
    context: &Context<'_, impl Read>,
    intent: Stored<'_>,
    by: Claimant,
) -> Result<Verdict, Fault> {
    if let Some(refusal) = undo::refuse_claim(context, intent.head, by)? {
        return Ok(Verdict::Instead(refusal));
    }
    let mut verdict = judge_stored(context, intent, Some(by))?;
    if let Verdict::Released(events) = &mut verdict {
        let is_by_executor = by == Claimant::Executor;
        if let Some(held) = derived_keys::before_claim(context, intent.head, is_by_executor)? {
            return Ok(Verdict::Instead(held));
        }
        events.extend(verdict::evidence(intent.head.id, intent.facts));
    }
    Ok(verdict)
}

/// Judges an intent again, as the cluster's feature level does.
fn judge_stored(
    context: &Context<'_, impl Read>,
    Stored { head, facts }: Stored<'_>,
    claimant: Option<Claimant>,
) -> Result<Verdict, Fault> {
    let mut review = Review::new(context, head)?;
    review.reads_again = claimant.is_none() && review.content.decision.retries_lookups();
    let instead = match state::feature_level(context.ledger)? {
        level if Feature::PresentRules.is_on_at(level) => {
            return rejudge::run(review, facts, claimant);
        }
        level if Feature::ReleaseChecks.is_on_at(level) => {
            frozen::level_16(review, facts, claimant)?
        }
        _ => frozen::level_15(review, facts, claimant)?,
    };
    Ok(Verdict::released_unless(instead))
}

/// Whether the votes that still count fill every seat of a rule.
fn is_met(context: &Context<'_, impl Read>, ballot: Ballot<'_>) -> Result<bool, Fault> {
    let mut roster = Roster::new(context.ledger, context.namespace);
    Ok(roster.tally(ballot, context.stamp.time)?.seats.are_full())
}

impl Verdict {
    fn released_if(may_run: bool) -> Self {
        if may_run { Self::Released(Vec::new()) } else { Self::Withheld }
    }

    fn released_unless(instead: Option<Transition>) -> Self {
        instead.map_or(Self::Released(Vec::new()), Self::Instead)
    }
}
