//! The guarantees of `docs/concepts/guarantees.md` as a program.
//!
//! The model watches what the gate does. At each submit, vote and claim it works out whether the
//! intent *may* go ahead and whether it *must*. Where the guarantees leave the gate a choice, the
//! model follows the gate. It keeps a list of all intents, and computes everything else from it.
//!
//! Invariant: it imports only the standard library and [`crate::scenario`], so that it shares no
//! mistake with the ledger.

mod claim;
mod intent;
mod judge;
mod lookup_wait;
mod named;
mod paused;
mod people;
mod preview;
mod quorum;
mod recovery;
mod repeats;
mod restore;
mod retry;
mod review;
mod standing;
mod submit;
mod sweep;
mod undo;
mod undo_quorum;
mod verdict;
mod violation;

use std::collections::BTreeMap;

use crate::scenario::*;
pub(crate) use intent::Intent;
use people::{CastVote, People};
use standing::Standing;
pub(crate) use violation::Violation;
use violation::{Check, Guarantee};

#[derive(Clone)]
pub(crate) struct Model {
    pub(crate) policy: Policy,
    /// Names grow in the order of submission.
    pub(crate) intents: BTreeMap<Name, Intent>,
    pub(crate) standing: BTreeMap<Name, Standing>,
    pub(crate) bindings: Vec<repeats::Binding>,
    pub(crate) people: People,
    pub(crate) freeze: Option<FreezeScope>,
    pub(crate) bank: Bank,
    policy_changed_at: Moment,
    /// When a look-up of a sweep last met a passing fault.
    sweep_failed_at: Option<Seconds>,
    now: Moment,
    /// The model as it was at the last backup.
    backup: Option<Box<Self>>,
    recovery: recovery::Recovery,
}

/// A point in a history. Many events can happen in the same second.
#[derive(Debug, Clone, Copy, Default, PartialEq, PartialOrd)]
struct Moment {
    event: usize,
    time: Seconds,
}

impl Model {
    pub(crate) fn new(policy: Policy) -> Self {
        Self {
            policy,
            intents: BTreeMap::new(),
            standing: BTreeMap::new(),
            bindings: Vec::new(),
            people: People::new(),
            freeze: None,
            bank: Bank::default(),
            policy_changed_at: Moment::default(),
            sweep_failed_at: None,
            now: Moment::default(),
            backup: None,
            recovery: recovery::Recovery::default(),
        }
    }

    /// Checks an event against the guarantees, and remembers it.
    pub(crate) fn observe(&mut self, event: &Event) -> Check {
        self.now.event += 1;
        self.people.may_be_restricted |= self.policy.gates.iter().any(|gate| gate.is_restricted);
        self.intents.values_mut().for_each(|one| one.is_restricted |= one.shown.is_restricted);
        let mut phases = Vec::from_iter(self.intents.values().map(|one| (one.name, one.phase)));
        if let Event::ClusterLost = event {
            phases.clear();
        }
        self.apply(event)?;
        self.intents.values_mut().for_each(|intent| intent.apply_deadlines(self.now));
        for (name, before) in phases {
            let phase = self.intents[&name].phase;
            if phase != before && phase.is_open() {
                self.reopen_windows(name);
            }
        }
        Ok(())
    }

    fn apply(&mut self, event: &Event) -> Check {
        match event {
            Event::Submitted { name, request, mode, answer } => {
                if !self.refused_as_repeat(*request, *mode, answer)? {
                    self.submitted(*name, *request, *mode, answer)?;
                    self.bind(*mode, answer);
                }
            }
            Event::SupersededStartTried { is_refused } => {
                Guarantee::Duplicates.forbids(!is_refused, "a superseded start went on")?;
            }
            Event::StartedWithKey(name) => self.intent(*name).key_sent_at = Some(self.now.time),
            Event::RepeatTried { name, has_same_key, is_granted } => {
                self.repeat_tried(*name, *has_same_key, *is_granted)?;
            }
            Event::UndoStarted { name, request, selected, has_whole_rule } => {
                self.undo_started(*name, *request, selected, *has_whole_rule)?;
            }
            Event::StepSubmitted { undo, request, view } => {
                self.step_submitted(*undo, *request, view)?;
            }
            Event::StepPostponed(view) => self.step_postponed(view)?,
            Event::UndoFinished { undo, is_partial } => self.undo_finished(*undo, *is_partial)?,
            Event::Voted { vote, channel, is_accepted, views } => {
                let cast = CastVote { vote: *vote, at: self.now, channel: Some(*channel) };
                self.voted(cast, *is_accepted, views)?;
            }
            Event::Revised { by, fields, view } => self.revised(*by, *fields, view)?,
            Event::Previewed { is_retried: true, view, .. } => self.preview_postponed(view)?,
            Event::Previewed { row, may_block, view, .. } => {
                self.previewed(*row, *may_block, view)?;
            }
            Event::Retried { was_interrupted, view } if self.waits_for_lookup(view.name) => {
                self.retried_after_approval(*was_interrupted, view)?;
            }
            Event::Retried { was_interrupted, view } => self.retried(*was_interrupted, view)?,
            Event::Swept(intents) => self.swept(intents)?,
            Event::StartedOnce(name, key) => self.bind_to(*name, *key),
            Event::Claimed { order, view } => self.claimed(*order, view)?,
            Event::Stalled(name) => self.stalled(*name)?,
            Event::Ended(name, ending) => self.ended(*name, *ending),
            Event::Reported(name, attempt) => self.reported(*name, *attempt),
            Event::StatesKept(name) => self.intent(*name).has_states = true,
            Event::Restores(name, writes) => self.intent(*name).restores.clone_from(writes),
            // Neither may change anything about an intent.
            Event::KeyRotated | Event::Upgraded => {}
            Event::RollbackRefused(name) => self.rollback_refused(*name)?,
            Event::Redacted(name) => {
                let is_open = self.intents[name].phase.is_open();
                Guarantee::Erasure.forbids(is_open, "an open intent lost its payload")?;
                self.intent(*name).is_redacted = true;
            }
            Event::StandingCreated { standing, sample, limits } => {
                self.standing_created(*standing, *sample, *limits);
            }
            Event::StandingApproved(name, by) => self.standing_approved(*name, *by),
            Event::StandingRevoked(name) => _ = self.standing.remove(name),
            Event::PeopleChanged(change) => self.people.change(change, self.now),
            Event::BankChanged(bank) => self.bank = *bank,
            Event::PolicyChanged(policy) if *policy == self.policy => {}
            Event::PolicyChanged(policy) => {
                (self.policy, self.policy_changed_at) = (policy.clone(), self.now);
            }
            Event::FreezeChanged(scope) => self.freeze = *scope,
            Event::ExecutorReplaced => self.intents.values_mut().for_each(Intent::lose_executor),
            Event::Waited(seconds) => self.now.time += seconds,
            Event::BackedUp => self.backed_up(),
            Event::ClusterLost => self.cluster_lost(),
            Event::Restored { age, views, same_digests } => {
                self.restored(*age, views, same_digests)?;
            }
            Event::TookOver => self.recovery.is_frozen = false,
            Event::PrecautionEnded => self.recovery.precaution_since = None,
        }
        Ok(())
    }

    /// Checks that nothing has happened to an intent that the events do not explain.
    pub(crate) fn check_phase(&self, name: Name, phase: Phase) -> Check {
        let differs = self.intents[&name].phase != phase;
        Guarantee::Stops.forbids(differs, "an intent is in the wrong phase")
    }

    fn intent(&mut self, name: Name) -> &mut Intent {
        self.intents.get_mut(&name).expect("events are about submitted intents")
    }

    fn others(&self, intent: &Intent) -> impl Iterator<Item = &Intent> {
        self.intents.values().filter(move |other| other.name != intent.name && !other.is_undo())
    }

    fn is_in_window(&self, moment: Moment) -> bool {
        self.now.time < moment.time + WINDOW
    }
}
