//! How the numbers of similar intents change: their totals before and after, and the changes that
//! stand out.
//!
//! A change is unusual if it is at least five times the median change of its field, and if the
//! larger number is at least half as large again as the smaller. A
//! [fivefold](ValueChange::is_fivefold) change is always unusual, so that a typo keeps its mark
//! when it is left alone in its kind.

use payload_views::Number;
use payload_views::changes::{NumberChanges, ValueChange, median_size};

use crate::people::summary::Summary;

const UNUSUAL_FACTOR: f64 = 5.0;
const UNUSUAL_SIZE_MIN: f64 = 0.5;
/// Fields that are compared for one kind.
const COLUMNS_MAX: usize = 64;

/// The changed numbers of the intents of one kind.
#[derive(Debug, Default)]
pub struct KindChanges {
    /// One for each field.
    pub columns: Vec<ChangeColumn>,
    /// How many of the intents have an unusual change.
    pub with_unusual: usize,
    /// How many of them have changes that the totals lack.
    pub incomplete: usize,
}

/// The changed numbers of one field.
#[derive(Debug)]
pub struct ChangeColumn {
    /// The field.
    pub field: String,
    /// The sums of the old and of the new numbers; `None` if one has too many digits.
    pub totals: Option<[Number; 2]>,
    /// An intent with many records counts once, with its own median.
    median_size: f64,
}

impl KindChanges {
    pub(super) fn new(members: &[&Summary]) -> Self {
        let (mut lists, mut incomplete) = (Vec::<Vec<&NumberChanges>>::new(), 0);
        let (mut with_unusual, mut others) = (0, Vec::with_capacity(members.len()));
        for member in members {
            let Some(changes) = &member.changes else {
                incomplete += 1;
                continue;
            };
            let replaces_amount = changes.values.iter().any(ValueChange::replaces_amount);
            incomplete += usize::from(changes.is_sample || replaces_amount);
            if replaces_amount {
                with_unusual += 1;
            } else {
                others.push(&changes.numbers);
            }
            for one in &changes.numbers {
                let has_room = lists.len() < COLUMNS_MAX;
                match lists.iter_mut().find(|list| list[0].field == one.field) {
                    Some(list) => list.push(one),
                    None if has_room => lists.push(vec![one]),
                    None => {}
                }
            }
        }
        let columns = lists.iter().map(|list| ChangeColumn::new(list)).collect();
        let mut kind = Self { columns, with_unusual, incomplete };
        for numbers in others {
            kind.with_unusual += usize::from(numbers.iter().any(|one| kind.stands_out(one)));
        }
        kind
    }

    /// The amounts that a member replaces by something else than a number, and its largest change
    /// in each field, where that is unusual.
    pub fn unusual<'a>(&'a self, member: &'a Summary) -> impl Iterator<Item = &'a ValueChange> {
        member.changes.iter().flat_map(move |changes| {
            let replaced = changes.values.iter().filter(|one| one.replaces_amount());
            let numbers = changes.numbers.iter().filter(move |one| self.stands_out(one));
            replaced.chain(numbers.map(|one| &one.largest))
        })
    }

    /// Whether a member has an unusual change.
    #[must_use]
    pub fn has_unusual(&self, member: &Summary) -> bool {
        self.unusual(member).next().is_some()
    }

    fn stands_out(&self, one: &NumberChanges) -> bool {
        let size = one.largest.size;
        let is_above = |column: &ChangeColumn| {
            let median = column.median_size;
            size > median && size >= UNUSUAL_FACTOR * median && column.field == one.field
        };
        size >= UNUSUAL_SIZE_MIN && (one.largest.is_fivefold() || self.columns.iter().any(is_above))
    }
}

impl ChangeColumn {
    fn new(list: &[&NumberChanges]) -> Self {
        let add = |[was, is]: [Number; 2], one: &&NumberChanges| {
            let [old, new] = one.totals.as_ref()?;
            Some([was.add(old)?, is.add(new)?])
        };
        Self {
            field: list[0].field.clone(),
            totals: list.iter().try_fold([0, 0].map(Number::from), add),
            median_size: median_size(&mut Vec::from_iter(list.iter().map(|one| one.median_size))),
        }
    }
}
