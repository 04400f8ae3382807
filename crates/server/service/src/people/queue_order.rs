//! The orders in which the queue lists held intents.
//!
//! Invariant: intents that an order does not tell apart stay in the order of their expiry.

use std::cmp::Reverse;
use std::collections::HashSet;

use payload_views::Figure;

use crate::people::queue_view::{Entry, Kind, Kinds};
use crate::response::problem::Problem;

/// The query parameter `sort`.
pub(super) enum Order {
    Expires,
    Oldest,
    Newest,
    Records,
    Outliers,
    Smallest(String),
    Largest(String),
}

impl Order {
    pub(super) fn parse(text: &str) -> Result<Self, Problem> {
        Ok(match (text, text.split_once(':')) {
            ("expires", _) => Self::Expires,
            ("oldest", _) => Self::Oldest,
            ("newest", _) => Self::Newest,
            ("records", _) => Self::Records,
            ("outliers", _) => Self::Outliers,
            (_, Some(("smallest", field))) => Self::Smallest(field.into()),
            (_, Some(("largest", field))) => Self::Largest(field.into()),
            _ => {
                let message = "expected expires, oldest, newest, records, outliers, \
                               smallest:FIELD or largest:FIELD";
                return Err(Problem::field("sort", message));
            }
        })
    }

    /// A kind stands where its first intent does.
    pub(super) fn sort_kinds<'k, 'e, 'q>(
        &self,
        entries: &[Entry<'q>],
        kinds: &'k Kinds<'e, 'q>,
    ) -> Vec<&'k Kind<'e, 'q>> {
        if matches!(self, Self::Expires) {
            return kinds.list.iter().collect();
        }
        let (mut sorted, mut seen) = (entries.iter().collect::<Vec<_>>(), HashSet::new());
        self.sort(&mut sorted, kinds);
        sorted.retain(|entry| seen.insert(entry.held.kind));
        sorted.into_iter().map(|entry| kinds.kind_of(entry)).collect()
    }

    /// Unknown counts and amounts that cannot be read come first, since they may be any size.
    pub(super) fn sort<'q>(&self, entries: &mut [&Entry<'q>], kinds: &Kinds<'_, 'q>) {
        match self {
            Self::Expires => {}
            Self::Oldest => entries.sort_by_key(|entry| entry.held.head.submitted_at),
            Self::Newest => entries.sort_by_key(|entry| Reverse(entry.held.head.submitted_at)),
            Self::Records => {
                entries.sort_by_key(|entry| entry.held.summary.impact.records.map(Reverse));
            }
            Self::Outliers => {
                entries.sort_by_cached_key(|entry| {
                    let (amounts, member) = (kinds.amounts(entry), &entry.held.summary);
                    (!amounts.changes.has_unusual(member), !amounts.has_outlier(member))
                });
            }
            Self::Smallest(field) => entries
                .sort_by_cached_key(|entry| figures(entry, field).map(|one| &one.smallest).min()),
            Self::Largest(field) => entries.sort_by_cached_key(|entry| {
                figures(entry, field).map(|one| &one.largest).max().map(Reverse)
            }),
        }
    }
}

fn figures<'a, 'q: 'a>(
    entry: &Entry<'q>,
    field: &'a str,
) -> impl Iterator<Item = &'q Figure> + use<'a, 'q> {
    entry.held.summary.figures().iter().filter(move |one| one.path == field)
}
