//! Reading what the review page would show of an intent.

use ledger::forms::Fault;
use ledger::forms::intents::{Content, Head};
use ledger::query::{self, Read};
use serde_json::Value;
use types::{Feature, IntentId, Outcome, RuleSource};

use super::{NS, System, json, yaml};
use crate::scenario::{Name, Phase, View};

impl System {
    pub(crate) fn phases(&self) -> impl Iterator<Item = (Name, Phase)> {
        self.intents.keys().filter_map(|name| Some((*name, phase(&self.head(*name)?))))
    }

    pub(crate) fn reasons(&self, name: Name) -> Vec<String> {
        let reasons = self.head(name).map(|head| self.content(&head).decision.reasons);
        reasons.into_iter().flatten().map(|reason| reason.message).collect()
    }

    /// The states of the review page that an intent is in, as `tests/browser/states.json` has them.
    pub(crate) fn page_states(&self, name: Name) -> Vec<String> {
        // Undos have a page and a browser test of their own.
        let Some(head) = self.head(name).filter(|head| head.undo.is_none()) else {
            return Vec::new();
        };
        let Content { decision, proposal, redacted, .. } = self.content(&head);
        let (phase, is_held) = (head.phase.name(), phase(&head) == Phase::Held);
        let mut states =
            vec![match self.query(|state| query::shadow_verdict(state, NS, head.id)) {
                Some(shadow) => format!("{phase}, shadow {}", shadow.outcome.name()),
                None => phase.into(),
            }];
        let built_in = decision.reasons.iter().filter(|one| one.source == RuleSource::System);
        states.extend(built_in.map(|reason| reason.rule.clone()));
        states
            .extend((is_held && decision.outcome == Outcome::Block).then(|| "blocked_now".into()));
        states
            .extend((is_held && !head.approval.votes.is_empty()).then(|| "partly_approved".into()));
        states.extend(proposal.undoes.map(|_| "rollback".into()));
        states.extend(head.undone_by.map(|_| "rolled_back".into()));
        states.extend(redacted.map(|_| "redacted".into()));
        states
    }

    pub(super) fn view(&mut self, name: Name) -> Option<View> {
        let head = self.head(name)?;
        self.read_audit_log();
        let Content { decision, proposal, .. } = self.content(&head);
        let round = (head.approval.digest, head.approval.digests);
        let last_round = std::mem::replace(&mut self.intents.get_mut(&name)?.round, round);
        let preview = self.query(|state| query::preview(state, NS, head.id));
        let lookups = decision.lookups().and_then(|digest| {
            self.query(|state| query::lookups(state, NS, head.id, Some(digest)))
        });
        let objections = decision.reasons.into_iter().filter(|one| one.outcome != Outcome::Allow);
        let reasons = objections.map(|reason| match reason.source {
            RuleSource::Gate(gate) => (yaml::gate_id(&gate), reason.rule),
            _ => (None, reason.rule),
        });
        let standing = self.standing.iter().find(|(_, (id, _))| Some(*id) == head.standing);
        Some(View {
            name,
            phase: phase(&head),
            awaits_preview: preview.is_some_and(|preview| preview.wanted.is_some()),
            asks_again: round != last_round,
            reasons: reasons.collect(),
            lookup: lookups.and_then(|row| json::parse_lookup(&row.answers[0])),
            has_read: *self.target.was_read.lock(),
            has_met_passing_fault: *self.target.has_met_passing_fault.lock()
                && self.query(|state| query::has_feature(state, Feature::LookupWaits)),
            retries_by_default: self
                .query(|state| query::has_feature(state, Feature::SafeDefaults)),
            waits_for_lookup: self.query(|state| query::waits_for_lookup(state, &head)),
            standing: standing.map(|(name, _)| *name),
            original: proposal.undoes.map(|id| self.name_of(id)),
            named: self.named_approvers(head.id),
            is_confirmed: self.is_confirmed(head.id),
        })
    }

    pub(super) fn head(&self, name: Name) -> Option<Head> {
        let id = self.intents.get(&name)?.id;
        self.query(|state| query::head(state, NS, id))
    }

    /// The record in the payload that whoever claims the intent would get.
    pub(super) fn stored_record(&self, head: &Head) -> Value {
        let payload = self.query(|state| query::payload(state, NS, head.id, head.revision));
        let payload = serde_json::from_slice::<Value>(&payload.unwrap_or_default());
        let payload = payload.expect("the payload is JSON");
        payload.get("arguments").unwrap_or(&payload)["records"][0].clone()
    }

    pub(super) fn name_of(&self, id: IntentId) -> Name {
        *self.intents.iter().find(|(_, one)| one.id == id).expect("the intent was submitted").0
    }

    pub(super) fn query<T>(&self, read: impl FnOnce(&dyn Read) -> Result<T, Fault>) -> T {
        read(&self.log.state.read().rows).expect("the state is readable")
    }

    fn content(&self, head: &Head) -> Content {
        self.query(|state| query::content(state, NS, head.id, head.revision))
    }
}

pub(super) fn phase(head: &Head) -> Phase {
    match head.phase {
        types::Phase::Held => Phase::Held,
        types::Phase::Allowed => Phase::Allowed,
        types::Phase::Claimed => Phase::Claimed,
        types::Phase::InDoubt => Phase::InDoubt,
        types::Phase::Succeeded => Phase::Succeeded,
        types::Phase::Failed => Phase::Failed,
        types::Phase::Blocked => Phase::Blocked,
        types::Phase::Rejected => Phase::Rejected,
        types::Phase::Cancelled => Phase::Cancelled,
        types::Phase::Expired => Phase::Expired,
        types::Phase::Delivered | types::Phase::Superseded => panic!("no step leads to {head:?}"),
    }
}
