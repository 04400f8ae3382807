//! Simulations: the judgement that a submit would get, and the checks that it leaves out.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use policy::{ApprovalRule, Facts, PolicySet};
use types::{AgentId, LogTime, NamespaceId, Outcome, Phase, Reason};

use crate::decide::intents::judge::Judged;
use crate::decide::judgement::{Occasion, judge};
use crate::decide::release::context::Context;
use crate::forms::Fault;
use crate::forms::rules::Stake;
use crate::query::Read;
use crate::query::rules::policies::PolicyInForce;

/// An intent to simulate.
pub struct Simulation<'s> {
    /// Where it would be submitted.
    pub namespace: NamespaceId,
    /// Who would submit it.
    pub agent: AgentId,
    /// The policies that its facts were made for.
    pub set: &'s Arc<PolicySet>,
    /// Its facts.
    pub facts: &'s Facts,
    /// The budgets and order rules that the caller may not learn about.
    pub hidden: &'s [Stake],
}

/// The result of a simulation.
pub struct Simulated {
    /// The most severe outcome.
    pub outcome: Outcome,
    /// The phase in which it would begin.
    pub phase: Phase,
    /// The most severe comes first.
    pub reasons: Vec<Reason>,
    /// Whose approval would allow it. The count is 0 unless it is held.
    pub approvals: ApprovalRule,
    /// How many dedup windows it would open.
    pub windows: usize,
    /// The names of the checks that were left out.
    pub not_consulted: Vec<&'static str>,
    /// The same for people.
    pub note: String,
}

impl Simulation<'_> {
    /// Judges the intent at a time. Only budgets and order rules read the ledger.
    pub fn run(&self, ledger: &dyn Read, now: LogTime) -> Result<Simulated, Fault> {
        let Self { namespace, agent, set, facts, hidden } = *self;
        let policy =
            PolicyInForce { version: facts.policy_version, digest: None, set: set.clone() };
        let context = Context::at(&ledger, namespace, now);
        let mut judged = judge(&context, &policy, facts, Occasion::Simulation { agent, hidden })?;
        // These can refuse a submit before it is judged.
        judged.skip("idempotency_keys", "idempotency keys");
        judged.skip("quotas", "quotas");
        let Judged { outcome, reasons, mut approvals, windows, skipped, .. } = judged;
        let (mut not_consulted, words): (Vec<_>, Vec<_>) = skipped.into_iter().unzip();
        let mut note = format!("nothing was stored; not consulted: {}", words.join(", "));
        if facts.peer_uncovered {
            not_consulted.push("coverage");
            note.push_str("; a submit would be refused, because no gate covers its destination");
        }
        let phase = match outcome {
            Outcome::Allow => Phase::Allowed,
            Outcome::Block => Phase::Blocked,
            Outcome::Hold | Outcome::Duplicate => Phase::Held,
        };
        let windows = windows.len();
        approvals.count = if phase == Phase::Held { approvals.count.max(1) } else { 0 };
        approvals.owner_may_confirm &= reasons.iter().all(Reason::permits_confirmation);
        Ok(Simulated { outcome, phase, reasons, approvals, windows, not_consulted, note })
    }
}
