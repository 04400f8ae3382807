//! The part of the leader's sweep that keeps the approvers from data up to date.
//!
//! After a change of people or of the policy, it works out again whom the data of each held intent
//! names. Invariant: a look-up is repeated only if a named person is no longer a reviewer, and the
//! load on a destination that is down does not grow with the intents that wait.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::try_join_all;
use ledger::decide::{names_former_reviewer, names_other_approvers};
use ledger::forms::Command;
use ledger::forms::intents::{Head, Impasse, NameApprovers, OwnRead, WaitingFor};
use ledger::forms::rules::answers_digest;
use ledger::query;
use policy::Facts;
use tokio::time::Instant;
use types::{Digest, IntentId, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::approver_checks::{Check, Inputs, Key};
use crate::intents::open_intent::Answers;
use crate::intents::retry_schedule::next_pause;

/// The intents whose look-ups are read together, and whose commands share a wait for the log.
const CHECKED_TOGETHER: usize = 8;

/// A check that is due.
struct Due<'h> {
    head: &'h Head,
    inputs: Inputs,
    /// The look-ups that the intent was judged with.
    lookups: Option<Digest>,
    repeats_lookups: bool,
    /// The pause after its last passing fault.
    pause: Duration,
}

/// The checks of one sweep.
pub(super) struct ApproverSweep<'g> {
    gate: &'g Gate,
    seen: BTreeSet<Key>,
    /// The namespaces in which a look-up has failed. Their other look-ups wait for the next sweep.
    failing: BTreeSet<NamespaceId>,
    /// The time that checks took, without waits for destinations or for the log.
    pub(super) busy: Duration,
    /// Whether a check is left for a later sweep.
    pub(super) has_postponed: bool,
}

/// Whether an intent waits for people, or for the lack of them, and data names some of those.
pub(super) fn follows_data(head: &Head, waiting: &WaitingFor) -> bool {
    head.approval.rule.asked.is_some()
        && head.undo.is_none()
        && matches!(
            waiting,
            WaitingFor::People(_)
                | WaitingFor::Nobody(Impasse::TooFewApprovers)
                | WaitingFor::Read(OwnRead::Successor)
        )
}

impl<'g> ApproverSweep<'g> {
    pub(super) fn new(gate: &'g Gate) -> Self {
        let (seen, failing) = Default::default();
        Self { gate, seen, failing, busy: Duration::ZERO, has_postponed: false }
    }

    /// Has the ledger ask the right people for those of these intents whose approvers have changed.
    pub(super) async fn follow(
        &mut self,
        namespace: NamespaceId,
        heads: &[Head],
    ) -> Result<(), GateError> {
        for group in heads.chunks(CHECKED_TOGETHER) {
            let mut checks = Vec::new();
            for head in group {
                let due = self.due(namespace, head)?;
                checks.extend(due.map(|due| due.check(self.gate, namespace)));
            }
            for (intent, check, busy) in try_join_all(checks).await? {
                if let Check::Postponed { .. } = check {
                    self.failing.insert(namespace);
                    self.has_postponed = true;
                }
                self.busy += busy;
                self.gate.approver_checks.0.lock().insert((namespace, intent), check);
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Forgets the intents that the sweep has not met.
    pub(super) fn finish(&self) {
        self.gate.approver_checks.0.lock().retain(|key, _| self.seen.contains(key));
    }

    fn due<'h>(
        &mut self,
        namespace: NamespaceId,
        head: &'h Head,
    ) -> Result<Option<Due<'h>>, GateError> {
        let (gate, key) = (self.gate, (namespace, head.id));
        self.seen.insert(key);
        let last = gate.approver_checks.0.lock().get(&key).copied();
        let (approval_digest, changed) = (head.approval.digest, gate.log.cache_version().changed);
        if let Some(Check::Current(old)) = last
            && (old.approval_digest, old.changed) == (approval_digest, changed)
        {
            return Ok(None);
        }
        let (stored, _) = gate.look(|state, _| {
            if query::head(state, namespace, head.id)?.as_ref() != Some(head) {
                return Ok(None);
            }
            let decision = query::content(state, namespace, head.id, head.revision)?.decision;
            let version = query::policy_head(state, namespace)?.map_or(0, |head| head.version);
            Ok(Some((decision, version, names_former_reviewer(state, namespace, head)?)))
        })?;
        // The change of an intent is followed by another sweep.
        let Some((decision, policy_version, has_left)) = stored else { return Ok(None) };
        let (inputs, lookups) =
            (Inputs { approval_digest, policy_version, changed }, decision.lookups());
        let repeats_lookups = has_left && lookups.is_some();
        let (pause, is_early) = match last {
            Some(Check::CurrentWithReads(old))
                if !has_left && inputs == (Inputs { changed, ..old }) =>
            {
                return Ok(None);
            }
            // Its facts cannot be made without new answers, which its next vote reads anyway.
            _ if !has_left && decision.retries_lookups() => return Ok(None),
            Some(Check::Postponed { pause, until }) => (pause, gate.now() < until),
            _ => (Duration::ZERO, false),
        };
        let may_read = repeats_lookups || policy_version != decision.policy_version;
        if is_early || (may_read && self.failing.contains(&namespace)) {
            self.has_postponed = true;
            return Ok(None);
        }
        Ok(Some(Due { head, inputs, lookups, repeats_lookups, pause }))
    }
}

impl Due<'_> {
    /// Returns the intent's id, the result, and the time that counts as work.
    async fn check(
        self,
        gate: &Gate,
        namespace: NamespaceId,
    ) -> Result<(IntentId, Check, Duration), GateError> {
        let (intent, began) = (self.head.id, Instant::now());
        let Some(mut facts) = gate.facts_again(namespace, intent, Answers::Stored).await? else {
            return Ok((intent, Check::Current(self.inputs), Duration::ZERO));
        };
        let has_read = answers_digest(facts.answers()) != self.lookups;
        let busy = if has_read { Duration::ZERO } else { began.elapsed() };
        if self.repeats_lookups
            && let Some(fresh) = gate.facts_again(namespace, intent, Answers::Fresh).await?
            // With the same names, the intent keeps the answers that its voters have seen.
            && (has_passing_fault(&fresh) || !have_same_names(&fresh, &facts))
        {
            facts = fresh;
        }
        if has_passing_fault(&facts) {
            tracing::info!(%intent, "look-up of approvers unavailable, retrying");
            let pause = next_pause(self.pause);
            let until = gate.now().plus_ms(u64::try_from(pause.as_millis()).unwrap_or(u64::MAX));
            return Ok((intent, Check::Postponed { pause, until }, busy));
        }
        let (differs, _) = gate.look(|state, progress| {
            let Some(head) = query::head(state, namespace, intent)? else { return Ok(false) };
            Ok(names_other_approvers(&state, namespace, progress.time, &head, &facts)?)
        })?;
        if differs {
            let command = NameApprovers { intent, digest: self.inputs.approval_digest, facts };
            gate.without_key(namespace, Command::NameApprovers(Box::new(command))).await?;
        }
        let check = if has_read { Check::CurrentWithReads } else { Check::Current };
        Ok((intent, check(self.inputs), busy))
    }
}

fn has_passing_fault(facts: &Facts) -> bool {
    facts.passing_faults().next().is_some()
}

fn have_same_names(one: &Facts, other: &Facts) -> bool {
    let theirs = other.nominations().map(|it| (it.entry, &it.names));
    one.nominations().map(|it| (it.entry, &it.names)).eq(theirs)
}
