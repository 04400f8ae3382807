//! Recording bookings, what is given back, and the expiry of both.
//!
//! An intent is booked when it is allowed. It is given back only where it is known to have had no
//! effect: it failed without one, it is held again before it ran, or it ended while it waited for a
//! connector. An agent that was told "allowed" may have acted, so its intent stays booked.
//! Invariant: an account has exactly one place on the schedule, and only that deletes it.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use policy::RuleKind;
use policy::budgets::{AccountGroup, Charge, Mark, Quantity, Span, Window};
use types::{Digest, Effect, Feature, IntentId, LogTime, NamespaceId, Phase, Stamp};

use crate::forms::intents::{Content, Head};
use crate::forms::rules::{
    AccountRow, Booking, CHUNK_BOOKINGS, FORMER_MARKED_BY_MAX, Grounds, MARKED_BY_MAX, RulesEvent,
    account_key, chunk_key, sum, value_key,
};
use crate::forms::table::due::DueKind;
use crate::forms::{Fault, table};
use crate::query::rules::accounts::{Account, Accounts};
use crate::query::rules::policies::policy_in_force;
use crate::query::{Overlay, Read, state};
use crate::record::Recorder;

/// Accounts are due at whole seconds, so that they share rows of the schedule.
const DUE_GRID_MS: u64 = 1_000;

/// Expired chunks that a tick deletes from one account at a time.
const CHUNKS_SWEPT_MAX: usize = 64;

/// Expired chunks that a booking deletes when it adds one, so that no account outgrows its window.
const CHUNKS_TRIMMED_MAX: usize = 2;

/// Uses of a distinct value that are kept apart. Older ones merge into the next.
const USES_MAX: usize = 8;

/// One account of one namespace.
type AccountId<'a> = (NamespaceId, &'a Digest);

/// A change of an earlier booking: what is added to it, and what is taken from it.
pub(crate) type Changes = BTreeMap<LogTime, (Quantity, Quantity)>;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_rules(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &RulesEvent,
    ) -> Result<(), Fault> {
        match event {
            RulesEvent::EvidenceRecorded { intent, answers } => {
                self.keep_evidence(stamp, namespace, *intent, answers)
            }
            RulesEvent::GroundsReplaced { intent, grounds } => {
                let head = state::expect_head(&self.ledger, namespace, *intent)?;
                let mut row = state::content_row(&self.ledger, namespace, *intent, head.revision)?;
                row.content.decision.grounds.clone_from(grounds);
                self.ledger.put_encoded(table::content(namespace, *intent, head.revision), &row);
                Ok(())
            }
            RulesEvent::Rebooked { intent, grounds } => {
                self.rebook(stamp.time, namespace, *intent, grounds)
            }
            RulesEvent::TurnTaken(intent) => {
                self.take_turn(namespace, &state::expect_head(&self.ledger, namespace, *intent)?);
                Ok(())
            }
            RulesEvent::Retry(event) => self.record_retry(stamp, namespace, event),
            RulesEvent::ShadowJudged(judged) => self.record_shadow(stamp, namespace, judged),
            RulesEvent::AccountDue(account) => self.sweep_account(stamp.time, (namespace, account)),
            RulesEvent::ValueDue(value) => self.sweep_value(stamp.time, (namespace, value)),
        }
    }

    /// Books an intent that is being allowed.
    pub(crate) fn book(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        head: &mut Head,
        grounds: Option<&Grounds>,
    ) -> Result<(), Fault> {
        let Some(grounds) = grounds.filter(|grounds| grounds.touches_accounts()) else {
            return Ok(());
        };
        head.booked_at = Some(now);
        let version = grounds.policy_version;
        for (span, charge) in self.charges(now, namespace, grounds)? {
            let id = (namespace, &charge.account);
            let amount = charge.amount.plus(self.book_values(id, span, version, &charge.values)?);
            if amount > Quantity::ZERO {
                let row = self.with_booking(id, span, version, amount, head.id)?;
                self.put_account(id, &AccountRow { last: head.id, ..row });
            }
        }
        let marks = grounds.marks.iter().filter(|mark| !mark.needs_success);
        self.book_marks(now, namespace, head.id, version, marks)
    }

    fn rebook(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        intent: IntentId,
        grounds: &Grounds,
    ) -> Result<(), Fault> {
        let mut head = state::expect_head(&self.ledger, namespace, intent)?;
        let mut row = state::content_row(&self.ledger, namespace, intent, head.revision)?;
        let earlier = row.content.decision.grounds.replace(Box::new(grounds.clone()));
        if let Some((booked_at, earlier)) = head.booked_at.zip(earlier) {
            self.give_back(booked_at, namespace, intent, &earlier)?;
        }
        self.book(now, namespace, &mut head, Some(grounds))?;
        self.ledger.put_encoded(table::content(namespace, intent, head.revision), &row);
        self.ledger.put_encoded(table::intent(namespace, intent), &head);
        Ok(())
    }

    /// Updates the accounts of a booked intent that enters another phase.
    pub(crate) fn settle(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        head: &mut Head,
        phase: Phase,
    ) -> Result<(), Fault> {
        if head.booked_at.is_none() || !(had_no_effect(head, phase) || phase == Phase::Succeeded) {
            return Ok(());
        }
        let content = state::shared_content(&self.ledger, namespace, head)?;
        let Content { decision, proposal, .. } = &*content;
        let (grounds, is_rollback) = (decision.grounds.as_deref(), proposal.undoes.is_some());
        self.settle_grounds(namespace, now, head, phase, grounds, is_rollback)
    }

    /// The same for a caller that knows what was booked, and whether the intent is a rollback.
    pub(crate) fn settle_grounds(
        &mut self,
        namespace: NamespaceId,
        now: LogTime,
        head: &mut Head,
        phase: Phase,
        grounds: Option<&Grounds>,
        is_rollback: bool,
    ) -> Result<(), Fault> {
        let Some((booked_at, grounds)) = head.booked_at.zip(grounds) else { return Ok(()) };
        if had_no_effect(head, phase) {
            head.booked_at = None;
            return self.give_back(booked_at, namespace, head.id, grounds);
        }
        // A rollback undoes a step, and does not count as one.
        if phase != Phase::Succeeded || is_rollback {
            return Ok(());
        }
        let marks = grounds.marks.iter().filter(|mark| mark.needs_success);
        self.book_marks(now, namespace, head.id, grounds.policy_version, marks)
    }

    fn accounts(&self, namespace: NamespaceId) -> Accounts<'_, Overlay<R>> {
        Accounts { ledger: &self.ledger, namespace }
    }

    /// The charges to budgets, each with its window at the time of booking.
    fn charges<'g>(
        &self,
        at: LogTime,
        namespace: NamespaceId,
        grounds: &'g Grounds,
    ) -> Result<Vec<(Span, &'g Charge)>, Fault> {
        let set = self.ledger.compiled(namespace, grounds.policy_version)?;
        let mut all = Vec::new();
        for stake in &grounds.stakes {
            if let Some(RuleKind::Budget(budget)) = stake.rule(&set).map(|rule| &rule.kind) {
                let span = budget.window.at(at);
                all.extend(stake.charges.iter().map(|charge| (span, charge)));
            }
        }
        Ok(all)
    }

    fn book_marks<'m>(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        intent: IntentId,
        version: u64,
        marks: impl Iterator<Item = &'m Mark>,
    ) -> Result<(), Fault> {
        for mark in marks {
            let span = Window::Sliding(mark.keeps_ms).at(now);
            let id = (namespace, &mark.account);
            let mut row = self.with_booking(id, span, version, Quantity::ONE, intent)?;
            if !mark.needs_success && state::has_feature(&self.ledger, Feature::ReleaseChecks)? {
                let is_long = state::has_feature(&self.ledger, Feature::RepeatedMarks)?;
                let listed_max = if is_long { MARKED_BY_MAX } else { FORMER_MARKED_BY_MAX };
                row.add_marker(now, intent, listed_max);
            } else {
                row.last = intent;
            }
            self.put_account(id, &row);
        }
        Ok(())
    }

    fn give_back(
        &mut self,
        booked_at: LogTime,
        namespace: NamespaceId,
        intent: IntentId,
        grounds: &Grounds,
    ) -> Result<(), Fault> {
        for (span, charge) in self.charges(booked_at, namespace, grounds)? {
            let mut changes = Changes::from([(span.booked_at, (Quantity::ZERO, charge.amount))]);
            for value in &charge.values {
                self.give_value_back((namespace, value), span.booked_at, &mut changes)?;
            }
            self.change_bookings((namespace, &charge.account), changes)?;
        }
        for mark in grounds.marks.iter().filter(|mark| !mark.needs_success) {
            let changes = Changes::from([(booked_at, (Quantity::ZERO, Quantity::ONE))]);
            self.change_bookings((namespace, &mark.account), changes)?;
            let row = self.accounts(namespace).row(&mark.account)?;
            if let Some(mut row) = row.filter(|row| !row.marked_by.is_empty()) {
                row.marked_by.retain(|(_, other)| *other != intent);
                self.put_account((namespace, &mark.account), &row);
            }
        }
        Ok(())
    }

    /// Records a use of each distinct value, and removes each from the time of its previous use.
    /// Returns what the account must count for them now.
    fn book_values(
        &mut self,
        (namespace, account): AccountId<'_>,
        span: Span,
        policy_version: u64,
        values: &[Digest],
    ) -> Result<Quantity, Fault> {
        let (mut changes, kept_until) = (Changes::new(), span.booked_at.plus_ms(span.keeps_ms));
        for value in values {
            let stored = self.accounts(namespace).value(value)?;
            if stored.is_none() {
                self.make_due(kept_until, DueKind::AccountValue, (namespace, value));
            }
            let mut row = stored.unwrap_or_default();
            if let Some(before) = row.last_use() {
                let (_, taken) = changes.entry(before).or_default();
                *taken = taken.plus(Quantity::ONE);
            }
            row.uses.retain(|(at, _)| *at >= span.since);
            match row.uses.last_mut() {
                Some((at, intents)) if *at == span.booked_at => *intents += 1,
                _ => row.uses.push((span.booked_at, 1)),
            }
            if row.uses.len() > USES_MAX {
                let (_, intents) = row.uses.remove(0);
                row.uses[0].1 += intents;
            }
            (row.keeps_ms, row.policy_version) = (span.keeps_ms, policy_version);
            self.ledger.put_encoded(value_key(namespace, value), &row);
        }
        self.change_bookings((namespace, account), changes)?;
        Ok(Quantity::from_whole(values.len() as u64))
    }

    /// Removes one use of a distinct value. If that was its last, the use before it counts again.
    fn give_value_back(
        &mut self,
        (namespace, value): AccountId<'_>,
        booked_at: LogTime,
        changes: &mut Changes,
    ) -> Result<(), Fault> {
        let Some(mut row) = self.accounts(namespace).value(value)? else { return Ok(()) };
        let before = row.last_use();
        if let Some((_, intents)) = row.uses.iter_mut().find(|(at, _)| *at == booked_at) {
            *intents = intents.saturating_sub(1);
        }
        row.uses.retain(|(_, intents)| *intents > 0);
        if row.last_use() != before {
            let (_, taken) = changes.entry(booked_at).or_default();
            *taken = taken.plus(Quantity::ONE);
            if let Some(earlier) = row.last_use() {
                let (added, _) = changes.entry(earlier).or_default();
                *added = added.plus(Quantity::ONE);
            }
        }
        self.ledger.put_encoded(value_key(namespace, value), &row);
        Ok(())
    }

    /// The row of an account with one more booking, for the caller to store.
    fn with_booking(
        &mut self,
        id: AccountId<'_>,
        span: Span,
        policy_version: u64,
        amount: Quantity,
        intent: IntentId,
    ) -> Result<AccountRow, Fault> {
        let ((namespace, account), Span { booked_at, keeps_ms, .. }) = (id, span);
        let mut row = match self.accounts(namespace).row(account)? {
            // Environments may give one budget several windows, and an intent that waited may be
            // booked by an older policy. Only a newer policy shortens what is kept.
            Some(row) if row.policy_version >= policy_version => {
                AccountRow { keeps_ms: keeps_ms.max(row.keeps_ms), ..row }
            }
            Some(row) => AccountRow { keeps_ms, policy_version, ..row },
            None => {
                self.make_due(booked_at.plus_ms(keeps_ms), DueKind::Account, id);
                let (total, recent) = (Quantity::ZERO, Vec::new());
                AccountRow {
                    total,
                    recent,
                    first_chunk: 0,
                    next_chunk: 0,
                    keeps_ms,
                    last: intent,
                    policy_version,
                    marked_by: Vec::new(),
                }
            }
        };
        match row.recent.last_mut() {
            Some(newest) if newest.at >= booked_at => newest.amount = newest.amount.plus(amount),
            _ => {
                if row.recent.len() >= CHUNK_BOOKINGS {
                    let full = core::mem::take(&mut row.recent);
                    self.ledger.put_encoded(chunk_key(namespace, account, row.next_chunk), &full);
                    row.next_chunk += 1;
                    let since = Window::Sliding(row.keeps_ms).at(booked_at).since;
                    self.trim(id, &mut row, since, CHUNKS_TRIMMED_MAX)?;
                }
                row.recent.push(Booking { at: booked_at, amount });
            }
        }
        row.total = row.total.plus(amount);
        Ok(row)
    }

    fn put_account(&mut self, id: AccountId<'_>, row: &AccountRow) {
        self.ledger.put_encoded(account_key(id.0, id.1), row);
    }

    /// Changes earlier bookings. One that has expired and was deleted needs no change.
    pub(crate) fn change_bookings(
        &mut self,
        id: AccountId<'_>,
        changes: Changes,
    ) -> Result<(), Fault> {
        let (namespace, account) = id;
        if changes.is_empty() {
            return Ok(());
        }
        let Some(mut row) = self.accounts(namespace).row(account)? else { return Ok(()) };
        for (at, (added, removed)) in changes {
            let mut total = row.total;
            let mut change = |bookings: &mut [Booking]| {
                if let Some(booking) = bookings.iter_mut().find(|booking| booking.at == at) {
                    let amount = booking.amount.plus(added).minus(removed);
                    total = total.minus(booking.amount).plus(amount);
                    booking.amount = amount;
                }
            };
            if row.recent.first().is_some_and(|first| first.at <= at) {
                change(&mut row.recent);
            } else if let Some((number, mut chunk)) =
                self.accounts(namespace).find_chunk(Account { id: account, row: &row }, at)?
            {
                change(&mut chunk);
                self.ledger.put_encoded(chunk_key(namespace, account, number), &chunk);
            }
            row.total = total;
        }
        self.ledger.put_encoded(account_key(namespace, account), &row);
        Ok(())
    }

    /// Deletes what has expired, and schedules the account for when more of it will have.
    fn sweep_account(&mut self, now: LogTime, id: AccountId<'_>) -> Result<(), Fault> {
        let (namespace, account) = id;
        let Some(mut row) = self.accounts(namespace).row(account)? else { return Ok(()) };
        let keeps_ms = self.keeps_ms(id, row.keeps_ms, row.policy_version)?;
        let (since, first_chunk) = (Window::Sliding(keeps_ms).at(now).since, row.first_chunk);
        let oldest_chunk_ends = self.trim(id, &mut row, since, CHUNKS_SWEPT_MAX)?;
        let newest = row.recent.last().map(|newest| newest.at).filter(|at| *at >= since);
        let Some(next) = oldest_chunk_ends.or(newest) else {
            self.ledger.delete(account_key(namespace, account));
            return Ok(());
        };
        self.make_due(next.plus_ms(keeps_ms).max(now), DueKind::Account, id);
        if row.first_chunk != first_chunk {
            self.ledger.put_encoded(account_key(namespace, account), &row);
        }
        Ok(())
    }

    /// Deletes a distinct value whose last use has expired.
    fn sweep_value(&mut self, now: LogTime, id: AccountId<'_>) -> Result<(), Fault> {
        let (namespace, value) = id;
        let Some(row) = self.accounts(namespace).value(value)? else { return Ok(()) };
        let keeps_ms = self.keeps_ms(id, row.keeps_ms, row.policy_version)?;
        match row.last_use().map(|at| at.plus_ms(keeps_ms)).filter(|until| now < *until) {
            Some(until) => self.make_due(until, DueKind::AccountValue, id),
            None => self.ledger.delete(value_key(namespace, value)),
        }
        Ok(())
    }

    /// How long bookings are kept now. A newer policy may have lengthened the window.
    fn keeps_ms(
        &self,
        (namespace, account): AccountId<'_>,
        keeps_ms: u64,
        version: u64,
    ) -> Result<u64, Fault> {
        let policy = policy_in_force(&self.ledger, namespace)?;
        if policy.version == version {
            return Ok(keeps_ms);
        }
        Ok(policy.set.longest_within_ms(AccountGroup::from_account(account)).max(keeps_ms))
    }

    /// Deletes the oldest chunks that have expired entirely. Returns the time of the last booking
    /// in the oldest chunk that remains.
    fn trim(
        &mut self,
        (namespace, account): AccountId<'_>,
        row: &mut AccountRow,
        since: LogTime,
        chunks_max: usize,
    ) -> Result<Option<LogTime>, Fault> {
        for (deleted, number) in (row.first_chunk..row.next_chunk).enumerate() {
            let chunk = self.accounts(namespace).chunk(account, number)?;
            let ends = chunk.last().map(|booking| booking.at);
            if deleted == chunks_max || ends >= Some(since) {
                return Ok(ends);
            }
            row.total = row.total.minus(sum(&chunk));
            row.first_chunk = number + 1;
            self.ledger.delete(chunk_key(namespace, account, number));
        }
        Ok(None)
    }

    fn make_due(&mut self, at: LogTime, kind: DueKind, (namespace, subject): AccountId<'_>) {
        let at = LogTime(at.0.checked_next_multiple_of(DUE_GRID_MS).unwrap_or(at.0));
        self.schedule.add(at, namespace, kind, &subject.0);
    }
}

/// Whether an intent that enters this phase is known to have changed nothing.
fn had_no_effect(head: &Head, phase: Phase) -> bool {
    match phase {
        Phase::Held | Phase::Rejected | Phase::Blocked => true,
        Phase::Failed => head.effect == Some(Effect::None),
        Phase::Expired | Phase::Cancelled => head.runs_by.is_some(),
        _ => false,
    }
}
