//! Adds up totals: those of single intents in the gate, and those of pages in a client.
//!
//! Invariant: a sum is exact and has one currency. What cannot be added is counted as unknown.

use std::collections::BTreeMap;

use api::{AmountSum, TotalsGroup};
use payload_views::{Number, with_decimals};

/// Totals by the keys of their groups.
#[derive(Debug, Default)]
pub struct Sums(BTreeMap<Vec<Option<String>>, TotalsGroup>);

impl Sums {
    /// Adds totals to the group with the same keys.
    pub fn add(&mut self, part: TotalsGroup) {
        let Some(group) = self.0.get_mut(&part.keys) else {
            self.0.insert(part.keys.clone(), part);
            return;
        };
        group.intents += part.intents;
        group.records = group.records.saturating_add(part.records);
        group.undone += part.undone;
        group.unknown_amounts += part.unknown_amounts;
        // The gate writes all times in one form, which sorts as text.
        if part.first_at < group.first_at {
            group.first_at = part.first_at;
        }
        if part.last_at > group.last_at {
            group.last_at = part.last_at;
        }
        for (phase, count) in part.outcomes {
            *group.outcomes.entry(phase).or_default() += count;
        }
        part.amounts.into_iter().for_each(|amount| add_amount(group, amount));
    }

    /// The groups, beginning with the one that has the newest intent.
    #[must_use]
    pub fn into_groups(self) -> Vec<TotalsGroup> {
        let mut groups: Vec<_> = self.0.into_values().collect();
        groups.sort_by(|one, other| other.last_at.cmp(&one.last_at));
        groups
    }
}

fn add_amount(group: &mut TotalsGroup, amount: AmountSum) {
    let known = match group.amounts.binary_search_by(|one| one.currency.cmp(&amount.currency)) {
        Ok(at) => &mut group.amounts[at],
        Err(at) => return group.amounts.insert(at, amount),
    };
    match exact_sum(&known.sum, &amount.sum) {
        Some(sum) => (known.sum, known.intents) = (sum, known.intents + amount.intents),
        None => group.unknown_amounts += amount.intents,
    }
}

fn exact_sum(one: &str, other: &str) -> Option<String> {
    let places = |text: &str| text.split_once('.').map_or(0, |(_, fraction)| fraction.len());
    let sum = Number::parse(one)?.add(&Number::parse(other)?)?;
    Some(with_decimals(&sum, u32::try_from(places(one).max(places(other))).ok()))
}
