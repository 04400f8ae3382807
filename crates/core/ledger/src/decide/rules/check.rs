//! Checking an intent against budgets and order rules.
//!
//! Invariant: the entry that allows an intent checks it and books it, so totals are exact on any
//! number of nodes. Only people can allow what does not fit, and only if the rule does not block.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use failpoints::Bug;
use policy::budgets::{AccountGroup, Charge, Order, Quantity, Span, Window, shown_time};
use policy::judge::{unchecked_reason, with_message};
use policy::{PolicySet, Rule, RuleKind, ScopeRef};
use types::limits::HITS_MAX;
use types::{
    Cause, Digest, Feature, Hit, IntentId, LogTime, NamespaceId, Outcome, Reason, RuleSource,
};

use crate::decide::rules::room::{Demand, values_without_place};
use crate::forms::Fault;
use crate::forms::intents::{Content, Head};
use crate::forms::rules::{Grounds, Stake, approvers_id};
use crate::query::rules::accounts::{Account, Accounts};
use crate::query::rules::budgets::unused;
use crate::query::{BudgetState, Read, state};

/// What the earlier intents of the same command will book. A decision on many intents is recorded
/// only after all of them were checked.
#[derive(Debug, Default)]
pub(crate) struct Pending {
    amounts: BTreeMap<Digest, Quantity>,
    values: BTreeSet<Digest>,
    marks: BTreeMap<Digest, IntentId>,
    /// What an intent that is held again gives back, and when that was booked.
    released: Option<(LogTime, BTreeMap<Digest, Quantity>)>,
    released_by: Option<IntentId>,
    /// What waiting intents have booked in each account, and does not count at this claim.
    pub(crate) ignored_amounts: BTreeMap<Digest, Quantity>,
    /// The distinct values that count as new at this claim, although they are booked.
    pub(crate) ignored_values: BTreeSet<Digest>,
}

/// Checks intents at one moment.
pub(crate) struct Checker<'c, R: ?Sized> {
    pub(crate) accounts: Accounts<'c, R>,
    pub(crate) now: LogTime,
    pub(crate) pending: &'c Pending,
}

/// What one rule has against an intent.
pub(crate) struct Objection {
    pub(crate) reason: Reason,
    /// Identifies each thing that the reason shows: see [`Grounds::objections`].
    pub(crate) ids: Vec<Digest>,
}

/// What a rule has against one key: the [ids](Objection::ids), and the message.
type Finding = (Vec<Digest>, String);

/// How an intent fits one account of a budget.
pub(crate) struct Fit {
    pub(crate) used: Quantity,
    pub(crate) asked: Quantity,
    /// When it will fit, if it does not now and ever will.
    pub(crate) room_at: Option<LogTime>,
    pub(crate) is_exceeded: bool,
}

/// Adds objections to a judgement, in the order that its reasons have.
pub(crate) fn show(
    objections: Vec<Objection>,
    grounds: &mut Grounds,
    outcome: &mut Outcome,
    reasons: &mut Vec<Reason>,
) {
    if objections.is_empty() {
        return;
    }
    for Objection { reason, ids } in objections {
        *outcome = reason.outcome.max(*outcome);
        reasons.push(reason);
        grounds.objections.extend(ids);
    }
    grounds.objections.sort_unstable();
    reasons.sort_by(|one, other| {
        let is_own = |reason: &Reason| reason.source == RuleSource::System;
        let (here, there) = (&one.place, &other.place);
        let by_place = (&here.file, here.line).cmp(&(&there.file, there.line));
        other.outcome.cmp(&one.outcome).then(is_own(one).cmp(&is_own(other))).then(by_place)
    });
}

impl<R: Read + ?Sized> Checker<'_, R> {
    /// The objections that the decision does not show yet, and all that block.
    pub(crate) fn objections(
        &self,
        set: &PolicySet,
        grounds: &Grounds,
    ) -> Result<Vec<Objection>, Fault> {
        let mut all = Vec::new();
        for stake in &grounds.stakes {
            let Some(rule) = stake.rule(set) else { continue };
            let blocks = stake.may_block && stake.blocks(set);
            let mut found = Vec::new();
            for charge in &stake.charges {
                let objection = self.against(rule, stake, charge)?;
                let is_new = |id: &Digest| blocks || grounds.objections.binary_search(id).is_err();
                found.extend(objection.filter(|(ids, _)| ids.iter().any(is_new)));
            }
            let Some(objection) = objection(set, grounds, stake, blocks, found) else { continue };
            let is_unchecked = !stake.may_block
                && stake.blocks(set)
                && !matches!(stake.scope, ScopeRef::Shadow(_))
                && state::has_feature(self.accounts.ledger, Feature::ReleaseChecks)?;
            all.extend(is_unchecked.then(|| unchecked(&objection.reason)));
            all.push(objection);
        }
        Ok(all)
    }

    /// What the rule of a stake has against one of its charges.
    pub(crate) fn against(
        &self,
        rule: &Rule,
        stake: &Stake,
        charge: &Charge,
    ) -> Result<Option<Finding>, Fault> {
        let (environment, approvers) = (stake.environment, rule.approvers.as_ref());
        let mut found = match &rule.kind {
            RuleKind::Budget(budget) => {
                self.against_budget(Demand { budget, approvers, environment, charge })?
            }
            RuleKind::Order(order) => self.against_order(order, charge)?,
            _ => None,
        };
        if let Some((ids, _)) = &mut found {
            ids.extend(approvers.map(approvers_id));
        }
        Ok(found)
    }

    /// How a charge fits its account.
    pub(crate) fn fit(&self, span: Span, charge: &Charge) -> Result<Fit, Fault> {
        self.fit_with(span, charge, self.asked(span, charge)?)
    }

    fn fit_with(&self, span: Span, charge: &Charge, asked: Quantity) -> Result<Fit, Fault> {
        let (mut used, mut rows) = (Quantity::ZERO, Vec::new());
        for account in charge.accounts() {
            let mut booked = self.pending.amount(account);
            if let Some(row) = self.accounts.row(account)? {
                booked = booked
                    .plus(self.accounts.used(Account { id: account, row: &row }, span.since)?);
                rows.push((account, row));
            }
            used = used.plus(booked.minus(self.pending.released(account, span)));
        }
        let is_exceeded = !fits(charge, used, asked);
        let mut room_at = None;
        if let Some(max) = charge.max.filter(|max| is_exceeded && asked <= *max) {
            let excess = used.plus(asked).minus(max);
            let mut times = Vec::new();
            for (account, row) in &rows {
                times.push(self.accounts.freed_at(Account { id: account, row }, span, excess)?);
            }
            room_at = times.into_iter().min().or(Some(span.booked_at.plus_ms(span.keeps_ms)));
        }
        Ok(Fit { used, asked, room_at, is_exceeded })
    }

    /// The amount of a charge. Of distinct values only those count that the window lacks.
    fn asked(&self, span: Span, charge: &Charge) -> Result<Quantity, Fault> {
        let mut asked = charge.amount;
        for value in charge.values.iter().filter(|value| !self.pending.values.contains(value)) {
            let last_use = self.accounts.value(value)?.and_then(|row| row.last_use());
            if last_use.is_none_or(|at| at < span.since)
                || self.pending.ignored_values.contains(value)
            {
                asked = asked.plus(Quantity::ONE);
            }
        }
        Ok(asked)
    }

    /// What a charge asks whose distinct values are all in use. While the total is above the limit,
    /// a value that only waiting intents have booked under earlier terms counts as new.
    fn asked_beyond_limit(&self, demand: Demand<'_>) -> Result<Quantity, Fault> {
        let (Accounts { ledger, namespace }, charge) = (&self.accounts, demand.charge);
        if charge.values.is_empty() || !state::has_feature(*ledger, Feature::PresentRules)? {
            return Ok(Quantity::ZERO);
        }
        let used = self.fit_with(demand.budget.window.at(self.now), charge, Quantity::ZERO)?.used;
        if charge.max.is_none_or(|max| used <= max) {
            return Ok(Quantity::ZERO);
        }
        let accounts = Accounts { ledger: *ledger, namespace: *namespace };
        let values = values_without_place(accounts, self.now, demand)?;
        let new = values.difference(&self.pending.values);
        Ok(new.fold(Quantity::ZERO, |sum, _| sum.plus(Quantity::ONE)))
    }

    fn against_budget(&self, demand: Demand<'_>) -> Result<Option<Finding>, Fault> {
        let Demand { budget, charge, .. } = demand;
        let span = budget.window.at(self.now);
        // Most charges fit even with the expired bookings that are still in the total.
        let mut stored = Quantity::ZERO;
        for account in charge.accounts() {
            stored = stored.plus(self.accounts.total(account)?).plus(self.pending.amount(account));
        }
        let mut asked = self.asked(span, charge)?;
        if asked == Quantity::ZERO && charge.max.is_some_and(|max| stored > max) {
            asked = self.asked_beyond_limit(demand)?;
        }
        if fits(charge, stored, asked) {
            return Ok(None);
        }
        let fit = Some(self.fit_with(span, charge, asked)?).filter(|fit| fit.is_exceeded);
        let Some((Fit { used, asked, room_at, .. }, max)) = fit.zip(charge.max) else {
            return Ok(None);
        };
        if Bug::BudgetIgnoresAsked.is_planted() && used <= max {
            return Ok(None);
        }
        let (name, window, key) = (&budget.name, &budget.window, for_key(charge, budget.hides_key));
        let unit = budget.unit().map(|unit| format!(" {unit}")).unwrap_or_default();
        let room = match room_at {
            Some(at) => format!("there is room again at {}", shown_time(at)),
            None => "this is more than the whole budget".into(),
        };
        let message = format!(
            "Budget `{name}` is exceeded{key}: {used}{unit} used {window}, {asked} asked, {max} \
             allowed; {room}"
        );
        Ok(Some((alloc::vec![charge.account], message)))
    }

    fn against_order(&self, order: &Order, charge: &Charge) -> Result<Option<Finding>, Fault> {
        let window = Window::Sliding(order.within_ms);
        let (resource, key) = (order.shown_resources(), for_key(charge, order.hides_key));
        let mut marked = Vec::new();
        for account in charge.accounts() {
            marked.extend(self.marked(account, &window)?);
        }
        if order.is_required {
            let message = || format!("No intent to {resource}{key} has succeeded {window}");
            return Ok(marked.is_empty().then(|| (alloc::vec![charge.account], message())));
        }
        let key = if marked.is_empty() { " with a key that could not be read" } else { &key };
        if marked.is_empty() || state::has_feature(self.accounts.ledger, Feature::ReleaseChecks)? {
            let unknown = AccountGroup::from_account(&charge.account).unknown_key();
            marked.extend(self.marked(&unknown, &window)?);
        }
        // Another earlier intent is another objection, which people have not seen.
        let id =
            |earlier: &IntentId| Digest::of_parts(&[&charge.account.0, &earlier.0.to_be_bytes()]);
        let message = || format!("An intent to {resource}{key} was allowed {window}");
        Ok((!marked.is_empty()).then(|| (marked.iter().map(id).collect(), message())))
    }

    /// The other intents whose marks in an account still count.
    fn marked(&self, account: &Digest, window: &Window) -> Result<Vec<IntentId>, Fault> {
        if let Some(intent) = self.pending.marks.get(account) {
            return Ok(alloc::vec![*intent]);
        }
        let Some(row) = self.accounts.row(account)? else { return Ok(Vec::new()) };
        let span = window.at(self.now);
        let recent = row.marked_by.iter().filter(|(at, _)| *at >= span.since).map(|(_, id)| *id);
        let mut marked: Vec<_> =
            recent.filter(|id| Some(*id) != self.pending.released_by).collect();
        let known =
            Quantity::from_whole(marked.len() as u64).plus(self.pending.released(account, span));
        if self.accounts.used(Account { id: account, row: &row }, span.since)? > known {
            // The intent that stands for the unlisted ones may have been allowed again since.
            let is_ambiguous = marked.contains(&row.last)
                && state::has_feature(self.accounts.ledger, Feature::RepeatedMarks)?;
            marked.push(if is_ambiguous { IntentId(!row.last.0) } else { row.last });
        }
        Ok(marked)
    }

    /// What will be pending once this intent is allowed too.
    pub(crate) fn bookings(
        &self,
        set: &PolicySet,
        intent: IntentId,
        grounds: &Grounds,
    ) -> Result<Pending, Fault> {
        let mut own = Pending::default();
        for stake in &grounds.stakes {
            let Some(RuleKind::Budget(budget)) = stake.rule(set).map(|rule| &rule.kind) else {
                continue;
            };
            for charge in &stake.charges {
                own.amounts.insert(charge.account, self.asked(budget.window.at(self.now), charge)?);
                own.values.extend(&charge.values);
            }
        }
        let marks = grounds.marks.iter().filter(|mark| !mark.needs_success);
        own.marks.extend(marks.map(|mark| (mark.account, intent)));
        Ok(own)
    }
}

impl Pending {
    /// Leaves out what an intent has booked with these grounds, if it is booked.
    pub(crate) fn releasing(head: &Head, grounds: Option<&Grounds>) -> Self {
        let Some((booked_at, grounds)) = head.booked_at.zip(grounds) else {
            return Self::default();
        };
        let charges = grounds.stakes.iter().flat_map(|stake| &stake.charges);
        let amounts = charges.map(|charge| (charge.account, charge.amount));
        let marks = grounds.marks.iter().filter(|mark| !mark.needs_success);
        let marks = marks.map(|mark| (mark.account, Quantity::ONE));
        let released = Some((booked_at, amounts.chain(marks).collect()));
        Self { released, released_by: Some(head.id), ..Self::default() }
    }

    fn released(&self, account: &Digest, span: Span) -> Quantity {
        let counting = self.released.as_ref().filter(|(booked_at, _)| *booked_at >= span.since);
        let own = counting.and_then(|(_, amounts)| amounts.get(account).copied());
        own.unwrap_or_default().plus(self.ignored_amounts.get(account).copied().unwrap_or_default())
    }

    fn amount(&self, account: &Digest) -> Quantity {
        self.amounts.get(account).copied().unwrap_or_default()
    }

    pub(crate) fn add(&mut self, other: Self) {
        for (account, amount) in other.amounts {
            let sum = self.amounts.entry(account).or_default();
            *sum = sum.plus(amount);
        }
        self.values.extend(other.values);
        self.marks.extend(other.marks);
    }
}

/// The objection of a rule that would block, but whose gate may not apply.
fn unchecked(broken: &Reason) -> Objection {
    let until = format!("it is known whether `{}` applies", broken.rule);
    Objection {
        reason: unchecked_reason(broken.place.clone(), broken.identity, &until),
        ids: Vec::new(),
    }
}

/// What adds nothing always fits.
fn fits(charge: &Charge, used: Quantity, asked: Quantity) -> bool {
    asked == Quantity::ZERO || charge.max.is_none_or(|max| used.plus(asked) <= max)
}

fn for_key(charge: &Charge, is_hidden: bool) -> String {
    if is_hidden || charge.key.is_empty() { String::new() } else { format!(" for {}", charge.key) }
}

/// One reason for all keys of a rule: the first key in its message, and the others as hits.
fn objection(
    set: &PolicySet,
    grounds: &Grounds,
    stake: &Stake,
    blocks: bool,
    found: Vec<Finding>,
) -> Option<Objection> {
    let (rule, list) = (stake.rule(set)?, set.list(stake.scope)?);
    let (ids, messages): (Vec<Vec<Digest>>, Vec<String>) = found.into_iter().unzip();
    let (first, others) = messages.split_first()?;
    let details = match others.len() {
        0 => first.clone(),
        more => format!("{first}; the same for {more} more"),
    };
    let hit = |message: &String| Hit { path: "$".into(), excerpt: message.clone() };
    let identify =
        || set.reason_identity(stake.scope, rule.kind.key(), Some(&rule.kind), Cause::Applies);
    let reason = Reason {
        source: set.source(stake.scope)?,
        rule: rule.kind.key().into(),
        outcome: if blocks { Outcome::Block } else { Outcome::Hold },
        message: match set.message(stake.scope, rule) {
            Some(own) => with_message(own, &details),
            None => details,
        },
        place: set.place(list.document, rule.line),
        hits: others.iter().take(HITS_MAX).map(hit).collect(),
        hits_total: others.len() as u64,
        identity: grounds.identifies_reasons.then(identify),
    };
    Some(Objection { reason, ids: ids.concat() })
}

/// The budgets that an intent touches, at most `limit` of their keys, exceeded ones first.
pub fn budgets_of(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    now: LogTime,
    head: &Head,
    content: &Content,
    limit: usize,
) -> Result<Vec<BudgetState>, Fault> {
    let Some(grounds) = content.decision.grounds.as_deref() else { return Ok(Vec::new()) };
    let set = ledger.compiled(namespace, grounds.policy_version)?;
    let (accounts, pending) = (Accounts { ledger, namespace }, &Pending::default());
    let (checker, mut all) = (Checker { accounts, now, pending }, Vec::new());
    for stake in &grounds.stakes {
        let Some(rule) = stake.rule(&set) else { continue };
        let RuleKind::Budget(budget) = &rule.kind else { continue };
        for charge in &stake.charges {
            let mut fit = checker.fit(budget.window.at(now), charge)?;
            fit.is_exceeded &= head.booked_at.is_none();
            all.push(((stake.scope, rule.line, budget.as_ref()), charge, fit));
        }
    }
    all.sort_by_key(|(.., fit)| !fit.is_exceeded);
    let states = all.into_iter().take(limit).map(|(rule, charge, fit)| BudgetState {
        key: Some(charge.key.clone()),
        used: fit.used,
        asked: Some(fit.asked),
        max: charge.max,
        is_exceeded: fit.is_exceeded,
        room_at: fit.room_at.filter(|_| fit.is_exceeded),
        ..unused(&set, rule, charge.account)
    });
    Ok(states.collect())
}
