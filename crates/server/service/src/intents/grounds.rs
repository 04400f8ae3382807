//! What an intent was judged with besides its payload: look-ups, budgets and the time.
//!
//! Invariant: only roles that may read all get any of this. An agent gets a rule's message, never
//! the records that the gate has read.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ledger::decide;
use ledger::forms::Fault;
use ledger::forms::audit::LeafBody;
use ledger::forms::intents::{Content, Head};
use ledger::forms::rules::LookupsRow;
use ledger::forms::trial::ShadowVerdict;
use ledger::query::{self, BudgetState, Read, TrailPage};
use policy::bindings::BoundField;
use types::limits::BUDGET_KEYS_MAX;
use types::{LogTime, LookupAnswer, LookupResult, NamespaceId, Outcome};

use crate::intents::budgets::budget_view;
use crate::intents::view::reason_views;
use crate::response::times::iso;

/// The ledger's rows of what an intent was judged with.
#[derive(Default)]
pub(crate) struct GroundsRows {
    judged_at: Option<LogTime>,
    /// The reading that the decision was made with.
    lookups: Option<LookupsRow>,
    /// A newer reading with other answers.
    lookups_before_run: Option<LookupsRow>,
    /// The reading of the decision before, if it had other answers.
    previous: Option<LookupsRow>,
    /// The values that an approval is bound to.
    bound: BTreeSet<BoundField>,
    budgets: Vec<BudgetState>,
    shadow: Option<ShadowVerdict>,
}

impl GroundsRows {
    /// Reads them. An intent that no such rule has judged costs one read.
    pub(crate) fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        now: LogTime,
        head: &Head,
        content: &Content,
        trail: &TrailPage,
    ) -> Result<Self, Fault> {
        let decision = &content.decision;
        // A policy that came after the decision may have read look-ups before the run.
        let has_leaf =
            || trail.entries.iter().any(|(leaf, _)| matches!(leaf.body, LeafBody::Evidence(_)));
        let shadow = query::shadow_verdict(state, namespace, head.id)?;
        if decision.grounds.is_none() && !has_leaf() {
            return Ok(Self { shadow, ..Self::default() });
        }
        let newest = query::lookups(state, namespace, head.id, None)?;
        let (lookups, lookups_before_run) = match decision.lookups() {
            used if used == newest.as_ref().map(|row| row.digest) => (newest, None),
            Some(used) => (query::lookups(state, namespace, head.id, Some(used))?, newest),
            None => (None, newest.filter(|row| row.at > decision.at)),
        };
        let previous = match decision.grounds.as_ref().and_then(|one| one.previous_lookups) {
            Some(digest) => query::lookups(state, namespace, head.id, Some(digest))?,
            None => None,
        };
        let bindings = decision.grounds.iter().flat_map(|grounds| &grounds.bindings);
        let bound = bindings
            .filter(|one| decision.outcome == Outcome::Hold && one.binds(&decision.reasons));
        Ok(Self {
            previous,
            bound: bound.flat_map(|binding| binding.fields.clone()).collect(),
            judged_at: decision.grounds.as_ref().map(|grounds| grounds.now),
            lookups,
            lookups_before_run,
            shadow,
            budgets: decide::budgets_of(state, namespace, now, head, content, BUDGET_KEYS_MAX)?,
        })
    }

    /// The value of `now` in the rules.
    pub(crate) fn judged_at(&self) -> Option<String> {
        self.judged_at.map(iso)
    }

    pub(crate) fn lookups(&self) -> Option<api::Lookups> {
        let previous = self.previous.iter().flat_map(|row| &row.answers);
        let mut view = self.reading_view(self.lookups.as_ref()?);
        view.previous = previous.map(lookup_view).collect();
        for answer in &mut view.answers {
            let own = self.bound.iter().filter(|field| field.lookup == answer.name);
            answer.bound = own.map(|field| field.pointer.clone()).collect();
        }
        Some(view)
    }

    pub(crate) fn lookups_before_run(&self) -> Option<api::Lookups> {
        self.lookups_before_run.as_ref().map(|row| self.reading_view(row))
    }

    pub(crate) fn budgets(&self) -> Vec<api::Budget> {
        self.budgets.iter().map(budget_view).collect()
    }

    pub(crate) fn shadow(&self) -> Option<api::ShadowDecision> {
        self.shadow.as_ref().map(|verdict| api::ShadowDecision {
            outcome: verdict.outcome.name().into(),
            reasons: reason_views(&verdict.reasons),
        })
    }

    /// The salt and the exact bytes that the intent's audit leaves commit to.
    pub(crate) fn commitments(&self, head: &Head, content: &Content) -> api::Commitments {
        let reading = |row: &LookupsRow| {
            let encoded = STANDARD.encode(types::codec::encode(&row.answers));
            api::EncodedLookups { leaf: row.leaf, digest: row.digest.to_string(), encoded }
        };
        api::Commitments {
            intent_id: head.id.to_string(),
            salt: content.redacted.is_none().then(|| types::hex(&content.salt.0)),
            payload_hash: content.proposal.payload_digest.map(|digest| digest.to_string()),
            context: content.context.clone(),
            lookups: self.readings().map(reading).collect::<Vec<_>>(),
        }
    }

    /// The bytes of the records that printing works on.
    pub(crate) fn bytes(&self) -> usize {
        let size = |answer: &LookupAnswer| match &answer.result {
            LookupResult::Found(text) => text.len(),
            LookupResult::NotFound | LookupResult::Failed(_) => 0,
        };
        self.readings().chain(&self.previous).flat_map(|row| &row.answers).map(size).sum()
    }

    fn reading_view(&self, row: &LookupsRow) -> api::Lookups {
        api::Lookups {
            read_at: iso(row.at),
            now: self.judged_at(),
            digest: row.digest.to_string(),
            leaf: row.leaf,
            answers: row.answers.iter().map(lookup_view).collect(),
            previous: Vec::new(),
        }
    }

    fn readings(&self) -> impl Iterator<Item = &LookupsRow> {
        self.lookups.iter().chain(&self.lookups_before_run)
    }
}

fn lookup_view(LookupAnswer { request, result }: &LookupAnswer) -> api::Lookup {
    let (status, value, error) = match result {
        LookupResult::Found(text) => {
            (api::LookupStatus::Found, serde_json::from_str(text).ok(), None)
        }
        LookupResult::NotFound => (api::LookupStatus::NotFound, None, None),
        LookupResult::Failed(why) => (api::LookupStatus::Failed, None, Some(why.clone())),
    };
    api::Lookup {
        name: request.name.clone(),
        destination: request.destination.clone(),
        keys: request.keys.clone(),
        status,
        value: value.unwrap_or_default(),
        error,
        bound: Vec::new(),
    }
}
