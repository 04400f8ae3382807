//! The state of budgets for people: of one intent, and of every key that has bookings.

use alloc::string::String;
use alloc::vec::Vec;

use policy::budgets::{AccountGroup, Budget, Charge, Quantity};
use policy::{PolicySet, ScopeRef};
use types::codec::decode;
use types::{Digest, IntentId, LogTime, NamespaceId, SourceLocation};

use crate::forms::Fault;
use crate::forms::rules::AccountRow;
use crate::forms::table::{self, Table};
use crate::query::read::{Direction, Read};
use crate::query::rules::accounts::{Account, Accounts};
use crate::query::state;

/// One key of one budget, now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BudgetState {
    /// The gate, resource or named policy that has the budget.
    pub gate: String,
    /// The budget.
    pub budget: Budget,
    /// Its file and line.
    pub place: SourceLocation,
    /// The account of the key; a list continues after it.
    pub account: Digest,
    /// The values of the key: empty for a budget without `per`, and `None` once the intent that
    /// booked last has been redacted.
    pub key: Option<String>,
    /// What counts in the window now. It includes the intent's own amount once that is booked.
    pub used: Quantity,
    /// What the intent asks for; `None` in a list.
    pub asked: Option<Quantity>,
    /// The limit. For an expression in a list it is the value for the intent that booked last.
    pub max: Option<Quantity>,
    /// Whether the held intent does not fit; in a list, whether nothing more fits.
    pub is_exceeded: bool,
    /// When there is room again, if there is none now and ever will be.
    pub room_at: Option<LogTime>,
    /// In a list, the intent that booked last, from which the key and the limit come.
    pub last: Option<IntentId>,
}

/// A page of the keys of budgets.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BudgetPage {
    /// In the order of their accounts. A budget that has no bookings appears once, with nothing
    /// used.
    pub states: Vec<BudgetState>,
    /// The account after which the next page begins, if there may be one.
    pub next: Option<Digest>,
}

/// The keys of the budgets of a set that `is_wanted` selects by gate and name, after an account.
pub fn budget_page(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    now: LogTime,
    set: &PolicySet,
    is_wanted: &BudgetFilter<'_>,
    after: Option<Digest>,
    limit: usize,
) -> Result<BudgetPage, Fault> {
    let group = |(scope, _, budget): &PlacedBudget<'_>| budget.group(&set.scope_digest(*scope));
    let mut budgets = set.budgets();
    budgets.retain(|(scope, _, budget)| is_wanted(set.name(*scope).unwrap_or(""), &budget.name));
    budgets.sort_by_cached_key(group);
    let (accounts, mut page) = (Accounts { ledger, namespace }, BudgetPage::default());
    let (first_group, mut room) = (after.as_ref().map(AccountGroup::from_account), limit.max(1));
    for rule in budgets.into_iter().filter(|rule| Some(group(rule)) >= first_group) {
        let after = after.filter(|_| Some(group(&rule)) == first_group);
        let rows = rows_of(&accounts, group(&rule), after, room)?;
        let (before, is_whole) = (page.states.len(), after.is_none() && rows.len() < room);
        for (account, row) in &rows {
            page.states.extend(state_of(&accounts, now, set, rule, Account { id: account, row })?);
        }
        if is_whole && page.states.len() == before {
            page.states.push(unused(set, rule, group(&rule).unknown_key()));
        }
        room -= rows.len();
        if room == 0 {
            page.next = rows.last().map(|(account, _)| *account);
            break;
        }
    }
    Ok(page)
}

/// Selects budgets by the names of their gate and their own.
type BudgetFilter<'f> = dyn Fn(&str, &str) -> bool + 'f;

/// A budget with its scope and its line.
type PlacedBudget<'s> = (ScopeRef, u32, &'s Budget);

fn rows_of<R: Read + ?Sized>(
    accounts: &Accounts<'_, R>,
    group: AccountGroup,
    after: Option<Digest>,
    limit: usize,
) -> Result<Vec<(Digest, AccountRow)>, Fault> {
    let table = table::prefix(accounts.namespace, Table::Accounts);
    let start = [table.as_slice(), &group.0].concat();
    let from = after.map(|after| [table.as_slice(), &after.0, &[0]].concat());
    let (mut found, to) = (Vec::new(), table::end_of(&start));
    accounts.ledger.scan(&from.unwrap_or(start), &to, Direction::Ascending, &mut |key, row| {
        let account = key.last_chunk().map(|account| Digest(*account));
        found.extend(account.map(|account| Ok((account, decode(row, "account")?))));
        state::go_on(found.len() < limit)
    })?;
    found.into_iter().collect()
}

/// `None` if nothing counts in the account any more.
fn state_of<R: Read + ?Sized>(
    accounts: &Accounts<'_, R>,
    now: LogTime,
    set: &PolicySet,
    rule: PlacedBudget<'_>,
    Account { id: account, row }: Account<'_>,
) -> Result<Option<BudgetState>, Fault> {
    let (.., budget) = rule;
    let span = budget.window.at(now);
    let used = accounts.used(Account { id: account, row }, span.since)?;
    if used == Quantity::ZERO {
        return Ok(None);
    }
    let charge = last_charge(accounts, account, row)?;
    let max = budget.fixed_max.or(charge.as_ref().and_then(|charge| charge.max));
    let is_exceeded = max.is_some_and(|max| used >= max);
    let room_at = match max.filter(|max| is_exceeded && *max > Quantity::ZERO) {
        Some(max) => {
            let excess = used.minus(max).plus(Quantity::from_units(1));
            Some(accounts.freed_at(Account { id: account, row }, span, excess)?)
        }
        None => None,
    };
    let key = charge.map(|charge| charge.key).or(budget.per.is_empty().then(String::new));
    let (last, empty) = (Some(row.last), unused(set, rule, *account));
    Ok(Some(BudgetState { key, used, max, is_exceeded, room_at, last, ..empty }))
}

/// The charge of the intent that booked last, unless it has been redacted.
fn last_charge<R: Read + ?Sized>(
    accounts: &Accounts<'_, R>,
    account: &Digest,
    row: &AccountRow,
) -> Result<Option<Charge>, Fault> {
    let Accounts { ledger, namespace } = *accounts;
    let Some(head) = state::head(ledger, namespace, row.last)? else { return Ok(None) };
    let grounds = state::content(ledger, namespace, head.id, head.revision)?.decision.grounds;
    let stakes = grounds.into_iter().flat_map(|grounds| grounds.stakes);
    Ok(stakes.flat_map(|stake| stake.charges).find(|charge| charge.account == *account))
}

pub(crate) fn unused(
    set: &PolicySet,
    (scope, line, budget): PlacedBudget<'_>,
    account: Digest,
) -> BudgetState {
    BudgetState {
        gate: set.name(scope).unwrap_or_default().into(),
        budget: budget.clone(),
        place: set.place(set.list(scope).map_or(0, |list| list.document), line),
        account,
        key: Some(String::new()),
        used: Quantity::ZERO,
        asked: None,
        max: budget.fixed_max,
        is_exceeded: false,
        room_at: None,
        last: None,
    }
}
