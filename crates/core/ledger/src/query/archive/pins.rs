//! Pins: the reasons for which an intent stays live.
//!
//! Applying the log cannot read the bucket. A command that names an archived intent is refused, and
//! the node recalls it. Code that reaches a finished intent in any other way must either tolerate
//! its absence or have a pin here. `testing/checker/tests/guarantees/archive.rs` tests that.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use policy::{PolicySet, RuleKind, RuleList};
use types::codec::decode;
use types::{IntentId, LogTime, NamespaceId};

use crate::forms::Fault;
use crate::forms::archive::Bundle;
use crate::forms::intents::Head;
use crate::forms::outward::DeliveryRow;
use crate::forms::retention::DAY_MS;
use crate::forms::table::due::DueKind;
use crate::forms::table::{self, Table};
use crate::query::archive::bundle::Intent;
use crate::query::archive::catalog::{self, is_live};
use crate::query::archive::scans::{dense_ranges, scan_numbers};
use crate::query::outward::{deliveries_of_leaf, keys};
use crate::query::people::grants::standing_approvals;
use crate::query::read::{Direction, Read};
use crate::query::retention;
use crate::query::rules::accounts::Accounts;
use crate::query::rules::policies::policy_in_force;
use crate::query::sameness::rejections;
use crate::query::state;
use crate::query::undo::undos::unfinished_undos;

/// The pins of a namespace at one time.
pub(crate) struct Pins<'l> {
    ledger: &'l dyn Read,
    namespace: NamespaceId,
    now: LogTime,
    sealed_to: u64,
    /// Whether a rate limit reads the list of an agent's submits.
    counts_submits: bool,
    /// Intents that standing approvals, legal holds and unfinished work refer to.
    named: BTreeSet<IntentId>,
}

/// Only such a namespace is archived, since removing a temporary one must leave nothing behind.
pub(crate) fn is_permanent(ledger: &dyn Read, namespace: NamespaceId) -> Result<bool, Fault> {
    Ok(state::namespace(ledger, namespace)?.is_some_and(|row| row.expires_at.is_none()))
}

impl<'l> Pins<'l> {
    pub(crate) fn read(
        ledger: &'l dyn Read,
        namespace: NamespaceId,
        now: LogTime,
    ) -> Result<Self, Fault> {
        let mut named = being_erased(ledger, now)?;
        named.extend(standing_approvals(ledger, namespace, None)?.iter().map(|row| row.like));
        let holds = retention::legal_holds(ledger, namespace)?;
        named.extend(holds.iter().filter_map(|hold| hold.scope.intent));
        named.extend(unfinished_undos(ledger)?.into_iter().map(|(_, undo)| undo));
        let counts_submits = counts_submits(&policy_in_force(ledger, namespace)?.set);
        let sealed_to = catalog::state(ledger)?.sealed_to;
        Ok(Self { ledger, namespace, now, sealed_to, counts_submits, named })
    }

    /// Whether the head alone shows that its intent stays.
    pub(crate) fn keep_head(&self, head: &Head) -> bool {
        !head.phase.is_terminal()
            || head.first_leaf >= self.sealed_to
            || self.now < head.bound_until()
            || (self.counts_submits && self.now <= head.submitted_at.plus_ms(DAY_MS))
            || self.named.contains(&head.id)
    }

    /// Those of some intents that can move.
    pub(crate) fn unpinned(
        &self,
        found: Vec<(Bundle, Intent)>,
    ) -> Result<Vec<(Bundle, Intent)>, Fault> {
        let notified = self.with_notifications(&found)?;
        let last_charged = self.last_charged(&found)?;
        let undos = self.undos_of_live_writes(&found)?;
        let mut unpinned = Vec::with_capacity(found.len());
        for (bundle, intent) in found {
            let head = &intent.head;
            let stays = self.keep_head(head)
                || intent.trail.iter().any(|leaf| leaf.sequence >= self.sealed_to)
                || notified.contains(&head.id)
                || last_charged.contains(&head.id)
                || undos.contains(&head.step_of().unwrap_or(head.id))
                || self.is_needed_for_rollbacks(&intent)?
                || self.has_links(head)?
                || self.is_remembered_as_rejected(head)?;
            if !stays {
                unpinned.push((bundle, intent));
            }
        }
        Ok(unpinned)
    }

    fn with_notifications(&self, found: &[(Bundle, Intent)]) -> Result<BTreeSet<IntentId>, Fault> {
        let mut leaves: Vec<u64> = found.iter().flat_map(|(bundle, _)| bundle.leaves()).collect();
        leaves.sort_unstable();
        let mut intents = BTreeSet::new();
        for range in dense_ranges(&leaves) {
            let ((first, _), (_, end)) =
                (deliveries_of_leaf(*range.start()), deliveries_of_leaf(*range.end()));
            let ids = first.0..=end.0;
            scan_numbers(self.ledger, self.namespace, Table::Deliveries, &ids, |_, _, row| {
                intents.insert(decode::<DeliveryRow>(row, "delivery")?.intent);
                Ok(true)
            })?;
        }
        Ok(intents)
    }

    /// The list of budgets takes the key of an account from the intent that was charged last.
    fn last_charged(&self, found: &[(Bundle, Intent)]) -> Result<BTreeSet<IntentId>, Fault> {
        let grounds = found.iter().filter_map(|(_, one)| one.content.decision.grounds.as_deref());
        let charges = grounds.flat_map(|grounds| &grounds.stakes).flat_map(|stake| &stake.charges);
        let digests: BTreeSet<_> = charges.map(|charge| charge.account).collect();
        let accounts = Accounts { ledger: self.ledger, namespace: self.namespace };
        let mut intents = BTreeSet::new();
        for digest in &digests {
            intents.extend(accounts.row(digest)?.map(|row| row.last));
        }
        Ok(intents)
    }

    /// These undos stay with all their steps, since a step names only one of its writes.
    fn undos_of_live_writes(
        &self,
        found: &[(Bundle, Intent)],
    ) -> Result<BTreeSet<IntentId>, Fault> {
        let mut undos = BTreeSet::new();
        if found.iter().any(|(_, intent)| intent.head.undo.is_some()) {
            let all = 0..=u64::MAX;
            scan_numbers(self.ledger, self.namespace, Table::UndosOfWrites, &all, |_, key, _| {
                undos.extend(table::last_u64(key).map(IntentId));
                Ok(true)
            })?;
        }
        Ok(undos)
    }

    /// A write stays until its rollbacks and undos have ended, and they stay until it has moved.
    fn is_needed_for_rollbacks(&self, intent: &Intent) -> Result<bool, Fault> {
        for id in &intent.undone_by {
            if !state::expect_head(self.ledger, self.namespace, *id)?.phase.is_terminal() {
                return Ok(true);
            }
        }
        let write = intent.content.proposal.undoes;
        write.map_or(Ok(false), |write| is_live(self.ledger, self.namespace, write))
    }

    fn has_links(&self, head: &Head) -> Result<bool, Fault> {
        if head.link.is_none() {
            return Ok(false);
        }
        let list = table::with_u64(self.namespace, Table::IntentLinks, head.id.0);
        Ok(!keys(self.ledger, &list, &table::end_of(&list), 1)?.is_empty())
    }

    fn is_remembered_as_rejected(&self, head: &Head) -> Result<bool, Fault> {
        for key in rejections::keys(&self.ledger, self.namespace, head)? {
            if self.ledger.get(&key)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn counts_submits(set: &PolicySet) -> bool {
    let lists = set.lists().chain(set.shadow_gates.iter().map(|gate| &gate.rules));
    let mut kinds = lists.flat_map(RuleList::all).map(|rule| &rule.kind);
    kinds.any(|kind| matches!(kind, RuleKind::RateLimits(limits) if limits.is_of_gate.is_none()))
}

/// Redacted intents whose remaining texts the next ticks erase.
fn being_erased(ledger: &dyn Read, now: LogTime) -> Result<BTreeSet<IntentId>, Fault> {
    let (from, to) = table::due_range(state::swept_to(ledger)?, now);
    let mut intents = BTreeSet::new();
    ledger.scan(&from, &to, Direction::Ascending, &mut |key, row| {
        if let Some((.., DueKind::Words)) = table::parse_due(key) {
            let subjects = row.chunks_exact(DueKind::Words.subject_bytes());
            intents.extend(subjects.filter_map(|one| table::last_u64(&one[..8])).map(IntentId));
        }
        state::go_on(true)
    })?;
    Ok(intents)
}
