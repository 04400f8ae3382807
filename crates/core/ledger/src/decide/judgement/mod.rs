//! The judgement of an intent: all steps before `release::decide`, on every occasion.
//!
//! Each step matches the [`Occasion`] without a wildcard, so a new step or occasion must say what
//! it does with each of the others.
//! Invariant: reasons are stored in their order, so each occasion keeps the order that it has.
#![deny(clippy::wildcard_enum_match_arm)]

pub(crate) mod history;
pub(crate) mod simulation;

use alloc::vec::Vec;
use core::cmp::Reverse;

use policy::Facts;
use policy::visibility::Restriction;
use types::{AgentId, Destination, Outcome, Reason};

use self::Occasion::{
    Claim, Forecast, Preview, Retry, Revision, Simulation, Submit, Trial, UndoStep, Vote,
};
use self::history::{History, HistoryView};
use crate::decide::cluster::unknown_time::{keep_reasons, take_precaution};
use crate::decide::intents::agent_scope::ScopeCheck;
use crate::decide::intents::exclusions::replace_rule;
use crate::decide::intents::judge::Judged;
use crate::decide::people::kind::KindOf;
use crate::decide::people::standing_use::cover;
use crate::decide::previews::needed;
use crate::decide::release::context::Context;
use crate::decide::rules::check::Pending;
use crate::decide::sameness::submission::Submission;
use crate::decide::undo::guarded_rollback::explain_blocked_rollback;
use crate::decide::undo::rollback;
use crate::forms::Fault;
use crate::forms::intents::{Content, Decision, Head};
use crate::forms::previews::RowsRead;
use crate::forms::rules::Stake;
use crate::forms::sameness::Write;
use crate::query::rules::policies::PolicyInForce;
use crate::query::sameness::rejections;
use crate::query::{Read, previews, state};

const WAS_HELD_ANYWAY: &str =
    "No rule objects now, but the failed look-up was not the only reason to hold this";

/// Why an intent is judged. `serving` is the destination that serves its resource now.
#[derive(Clone, Copy)]
pub(crate) enum Occasion<'o> {
    /// An agent submits it, or asks for a rollback.
    Submit(Proposed<'o>),
    /// An undo submits it.
    UndoStep(Proposed<'o>),
    /// A reviewer has replaced its payload.
    Revision { head: &'o Head, earlier: &'o Decision, serving: Option<&'o Destination> },
    /// A reading of its target has ended. A standing approval `may_cover` only the first rows.
    Preview { held: HeldIntent<'o>, may_cover: bool },
    /// Its failed look-ups have answered. `may_allow` is true if nothing else held it.
    Retry { held: HeldIntent<'o>, may_allow: bool },
    /// Somebody votes on it, and its decision may be out of date.
    Vote(&'o Head),
    /// It is claimed, and its decision may be out of date.
    Claim(&'o Head),
    /// The plan of this person's undo asks what would happen to a step.
    Forecast(AgentId),
    /// A gate in shadow mode or a backtest tries rules on it.
    Trial { agent: AgentId, history: History },
    /// Somebody asks what a submit would get. They may not learn about the `hidden` stakes.
    Simulation { agent: AgentId, hidden: &'o [Stake] },
}

/// An intent that is not stored yet.
#[derive(Clone, Copy)]
pub(crate) struct Proposed<'p> {
    pub(crate) sent: &'p Submission<'p>,
    pub(crate) serving: Option<&'p Destination>,
    /// How long its keys would have recognised a repeat at most, if it has any.
    pub(crate) key_lifetime_ms: Option<u64>,
}

/// A held intent for which rows or look-ups were read.
#[derive(Clone, Copy)]
pub(crate) struct HeldIntent<'h> {
    pub(crate) head: &'h Head,
    pub(crate) content: &'h Content,
    pub(crate) serving: Option<&'h Destination>,
    /// The target's rows, if they are in view.
    pub(crate) rows: Option<&'h RowsRead>,
}

/// A judgement in progress.
struct Steps<'s, R> {
    context: &'s Context<'s, R>,
    policy: &'s PolicyInForce,
    facts: &'s Facts,
    occasion: Occasion<'s>,
    judged: Judged,
}

/// Judges the facts of an intent, which were made for this policy.
pub(crate) fn judge(
    context: &Context<'_, impl Read>,
    policy: &PolicyInForce,
    facts: &Facts,
    occasion: Occasion<'_>,
) -> Result<Judged, Fault> {
    let judged = Judged::new(policy, facts, context.stamp.time);
    let mut steps = Steps { context, policy, facts, occasion, judged };
    let out_of_scope = steps.check_scope()?;
    if !steps.judged.skips_rules {
        steps.apply_policy()?;
        // An objection of a budget sorts the reasons that came before it.
        if let Submit(_) | UndoStep(_) = occasion {
            steps.take_precaution()?;
            steps.check_budgets()?;
        } else {
            steps.check_budgets()?;
            steps.take_precaution()?;
        }
    }
    if !out_of_scope.is_empty() {
        steps.judged.outcome = Outcome::Block;
        steps.judged.reasons.splice(0..0, out_of_scope);
    }
    steps.carry_over()?;
    steps.wait_for_preview();
    steps.apply_standing_approval()?;
    Ok(steps.judged)
}

impl<R: Read> Steps<'_, R> {
    /// The reasons for which the agent's registration blocks the intent.
    fn check_scope(&mut self) -> Result<Vec<Reason>, Fault> {
        match self.occasion {
            Submit(new) | UndoStep(new) => {
                let scope = ScopeCheck::new(self.context.ledger, new.sent.agent, new.sent.command)?;
                self.judged.skips_rules = scope.skips_rules;
                return Ok(scope.reasons);
            }
            Simulation { .. } => self.judged.skip("agent_scope", "the agent's own scope"),
            Revision { .. } | Preview { .. } | Retry { .. } | Vote(_) | Claim(_) => {}
            Forecast(_) | Trial { .. } => {}
        }
        Ok(Vec::new())
    }

    /// Evaluates the rules, with the earlier intents that count against this one.
    fn apply_policy(&mut self) -> Result<(), Fault> {
        let Self { context, policy, facts, occasion, ref mut judged } = *self;
        let (agent, history) = match occasion {
            Submit(new) | UndoStep(new) => {
                (new.sent.agent.id, History::for_submit(&new.sent.command.proposal))
            }
            Revision { head, .. } => (head.agent, History::WindowsExcept(head.id)),
            Preview { held, .. } | Retry { held, .. } => (held.head.agent, History::None),
            Vote(head) | Claim(head) => (head.agent, History::None),
            Forecast(agent) => (agent, History::None),
            Trial { agent, history } => (agent, history),
            Simulation { agent, .. } => {
                judged.skip("windows", "dedup windows");
                judged.skip("rates", "rate limits");
                (agent, History::None)
            }
        };
        judged.evaluate(&policy.set, facts, &HistoryView { context, agent, history })?;
        // Nobody approves these, so no approval has to wait for a rule that was not evaluated.
        if !matches!(occasion, Trial { .. } | Simulation { .. }) {
            judged.enforce(context.ledger, facts)?;
        }
        if let Submit(new) | UndoStep(new) = occasion
            && let proposal = &new.sent.command.proposal
            && proposal.undoes.is_some()
        {
            // A rollback opens no window, and no rate limit counts it.
            judged.windows.clear();
            judged.counted_in.clear();
            let Context { ledger, namespace, .. } = *context;
            explain_blocked_rollback(ledger, namespace, proposal, &mut judged.reasons)?;
        }
        Ok(())
    }

    /// Holds an intent that may repeat a write which a restore has lost.
    fn take_precaution(&mut self) -> Result<(), Fault> {
        let Self { context, policy, occasion, ref mut judged, .. } = *self;
        let set = &policy.set;
        match occasion {
            Submit(new) | UndoStep(new) => {
                take_precaution(context, set, None, new.key_lifetime_ms, judged)?;
            }
            Revision { earlier, .. } => {
                take_precaution(context, set, None, None, judged)?;
                keep_reasons(context.ledger, earlier, judged)?;
            }
            Preview { held, .. } | Retry { held, .. } => {
                take_precaution(context, set, Some(held), None, judged)?;
            }
            Simulation { .. } => judged.skip("precaution", "the precaution after a restore"),
            // The restore has itself dealt with the intents that were open.
            Vote(_) | Claim(_) => {}
            Forecast(_) | Trial { .. } => {}
        }
        Ok(())
    }

    /// Adds the objections of budgets and order rules.
    fn check_budgets(&mut self) -> Result<(), Fault> {
        let Self { context, policy, occasion, ref mut judged, .. } = *self;
        match occasion {
            Submit(_) | UndoStep(_) | Revision { .. } | Preview { .. } | Retry { .. } => {}
            Forecast(_) | Trial { .. } | Simulation { hidden: [], .. } => {}
            Simulation { hidden, .. } => {
                judged.skip("budgets", "budgets and order rules that may count restricted intents");
                if let Some(grounds) = &mut judged.grounds {
                    grounds.stakes.retain(|stake| !hidden.contains(stake));
                }
            }
            // It may be booked or approved, so `release` compares it with its earlier decision
            // first, and adds the objections only to a decision that replaces that one.
            Vote(_) | Claim(_) => return Ok(()),
        }
        judged.add_objections(context, &policy.set, &Pending::default())
    }

    /// Adds what the facts cannot say about who approves and sees the intent, and when it runs.
    fn carry_over(&mut self) -> Result<(), Fault> {
        let Self { context, policy, facts, occasion, ref mut judged } = *self;
        let Context { ledger, namespace, .. } = *context;
        match occasion {
            Submit(new) | UndoStep(new) => {
                let proposal = &new.sent.command.proposal;
                // A rollback's payload has only records, so it takes these from the original.
                if let Some(first) = proposal.undoes {
                    let rule = state::expect_head(ledger, namespace, first)?.approval.rule;
                    judged.approvals.restrict(rule.restrictions.iter().map(Restriction::settled));
                    judged.order_key = rollback::order_key(ledger, namespace, first)?;
                }
                // No `when` was evaluated, so any gate of the resource may be meant.
                let skips_gates = facts.trigger_unmatched && !facts.has_present_rules;
                if judged.skips_rules || skips_gates || facts.breaks_schema() {
                    let names = [&proposal.destination].into_iter().chain(&facts.resembles);
                    let gates = names.flat_map(|name| policy.set.restricting_gates(name, None));
                    judged.approvals.restrict(gates.filter_map(|gate| gate.restriction()));
                }
            }
            Preview { held, .. } | Retry { held, .. } => {
                let HeldIntent { head, content, serving, .. } = held;
                let new = judged.decision(serving);
                let rule = core::mem::take(&mut judged.approvals);
                (judged.approvals, judged.involved) =
                    replace_rule(ledger, namespace, head, &content.decision, &new, rule, None)?;
            }
            // Their callers check what the policy alone demands before they replace the rule.
            Revision { .. } | Vote(_) | Claim(_) => {}
            Forecast(_) | Trial { .. } | Simulation { .. } => {}
        }
        Ok(())
    }

    /// Holds an intent until its target's rows are read, or because people have had a hand in it.
    fn wait_for_preview(&mut self) {
        let Self { facts, occasion, ref mut judged, .. } = *self;
        match occasion {
            Submit(new) => judged.wait_for_preview(new.serving, facts),
            // A revised intent is held, whatever policy says of it.
            Revision { serving, .. } => {
                judged.outcome = Outcome::Hold;
                judged.reasons.push(needed::revised());
                judged.wait_for_preview(serving, facts);
                judged.reasons.sort_by_key(|reason| Reverse(reason.outcome));
            }
            Retry { held, may_allow } => {
                // The preview has usually failed together with the look-up.
                if held.rows.is_none() {
                    judged.wait_for_preview(held.serving, facts);
                }
                if judged.outcome == Outcome::Allow && !may_allow {
                    judged.outcome = Outcome::Hold;
                    let reason = previews::reason("lookups_changed", WAS_HELD_ANYWAY.into());
                    judged.reasons.insert(0, reason);
                }
            }
            Simulation { .. } => judged.skip("preview", "previews"),
            // A rollback names the values that it replaces.
            UndoStep(_) | Forecast(_) => {}
            Preview { .. } | Vote(_) | Claim(_) | Trial { .. } => {}
        }
    }

    /// Allows a held intent that a standing approval covers.
    fn apply_standing_approval(&mut self) -> Result<(), Fault> {
        let Self { context, facts, occasion, ref mut judged, .. } = *self;
        let (decision, kind, write);
        match occasion {
            Simulation { .. } => {
                judged.skip("standing_approvals", "standing approvals");
                return Ok(());
            }
            Submit(_) | Preview { .. } | Retry { .. } if judged.outcome != Outcome::Hold => {
                return Ok(());
            }
            Submit(new) => {
                decision = judged.decision(new.serving);
                kind = KindOf::submitted(new.sent, &decision);
                let by_value = rejections::by_value(context.ledger, facts)?;
                write = Write { by_value, ..new.sent.write() };
            }
            Preview { held, may_cover: true } | Retry { held, .. } => {
                let HeldIntent { head, content, rows, serving } = held;
                let stored = KindOf::stored(head.agent, content, rows.map(|rows| rows.counts));
                decision = judged.decision(serving);
                kind = KindOf { decision: &decision, ..stored };
                write = Write::from_content(head.agent, content);
            }
            // People have seen it or changed it, or an undo covers it.
            Preview { may_cover: false, .. } | Revision { .. } | Vote(_) | Claim(_) => {
                return Ok(());
            }
            UndoStep(_) | Forecast(_) | Trial { .. } => return Ok(()),
        }
        judged.cover = cover(context, kind, &write, facts, &judged.approvals)?;
        if let Some(used) = judged.cover.used() {
            // The reasons that would hold it remain, after this one.
            judged.outcome = Outcome::Allow;
            judged.reasons.insert(0, used.reason());
        }
        Ok(())
    }
}

impl HeldIntent<'_> {
    /// Its new decision.
    pub(crate) fn decision(self, judged: &Judged) -> Decision {
        Decision { rows: self.rows.map(|rows| rows.digest), ..judged.decision(self.serving) }
    }
}
