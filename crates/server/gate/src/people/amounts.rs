//! The amounts of similar intents: their totals, their range, and the outliers among them.
//!
//! A value is an outlier if it is at least five times the median of its field and currency, or at
//! most a fifth of it. So is a value that cannot be read where most intents have a number.
//! Invariant: totals are exact, and each is of one currency.

use payload_views::{Figure, Number};

use crate::people::kind_changes::KindChanges;
use crate::people::summary::Summary;

/// How many times larger or smaller than the median an outlier is, and the inverse of that.
const OUTLIER_FACTORS: [&str; 2] = ["5", "0.2"];
/// Pairs of field and currency that are summed for one kind.
const COLUMNS_MAX: usize = 64;

/// The amounts of the intents of one kind.
#[derive(Debug, Default)]
pub struct KindAmounts {
    /// One for each field and currency.
    pub columns: Vec<AmountColumn>,
    /// Whether there are more fields or currencies than columns.
    pub has_more: bool,
    /// How many of the intents have a value that stands out.
    pub with_outliers: usize,
    /// How their numbers change, according to their previews.
    pub changes: KindChanges,
    /// The fields of the columns, each with the number of intents that a total lacks values of.
    fields: Vec<(String, usize)>,
}

/// One field in one currency.
#[derive(Debug)]
pub struct AmountColumn {
    /// The field.
    pub path: String,
    /// Empty if the intents name none.
    pub currency: String,
    /// See [`Figure::decimals`].
    pub decimals: Option<u32>,
    /// How many intents have it.
    pub intents: usize,
    /// `None` if it has too many digits.
    pub total: Option<Number>,
    /// The smallest value.
    pub smallest: Number,
    /// The median of the intents' medians.
    pub median: Number,
    /// The largest value.
    pub largest: Number,
    /// The usual values lie strictly between these.
    usual: [Number; 2],
}

/// A value that stands out.
#[derive(Debug, Clone, Copy)]
pub struct Outlier<'a> {
    /// Its field.
    pub path: &'a str,
    /// Empty if there is none.
    pub currency: &'a str,
    /// See [`Figure::decimals`].
    pub decimals: Option<u32>,
    /// The value and the median; `None` for a value that is not a number.
    pub numbers: Option<(&'a Number, &'a Number)>,
}

impl KindAmounts {
    /// Sums the amounts of these intents, which are of one kind.
    #[must_use]
    pub fn new(members: &[&Summary]) -> Self {
        let (mut lists, mut has_more) = (Vec::<Vec<&Figure>>::new(), false);
        for member in members {
            has_more |= member.outline.amounts.has_more;
            for one in member.figures() {
                let has_room = lists.len() < COLUMNS_MAX;
                let is_same =
                    |known: &Figure| known.path == one.path && known.currency == one.currency;
                match lists.iter_mut().find(|list| is_same(list[0])) {
                    Some(list) => list.push(one),
                    None if has_room => lists.push(vec![one]),
                    None => has_more = true,
                }
            }
        }
        let mut columns: Vec<_> = lists.into_iter().filter_map(AmountColumn::new).collect();
        let mut fields: Vec<(String, usize)> = Vec::new();
        for AmountColumn { path, .. } in &columns {
            if fields.iter().all(|(known, _)| known != path) {
                let unread = members.iter().filter(|member| is_unread(member, path)).count();
                fields.push((path.clone(), unread));
            }
        }
        // A field of text is not an amount just because a few of its values are digits.
        fields.retain(|(path, _)| {
            let of_field = columns.iter().filter(|column| column.path == *path);
            2 * of_field.map(|column| column.intents).sum::<usize>() >= members.len()
        });
        columns.retain(|column| fields.iter().any(|(path, _)| *path == column.path));
        let changes = KindChanges::new(members);
        let amounts = Self { columns, has_more, with_outliers: 0, changes, fields };
        let with_outliers = members.iter().filter(|member| amounts.has_outlier(member)).count();
        Self { with_outliers, ..amounts }
    }

    /// The values of one member that stand out.
    pub fn outliers<'a>(&'a self, member: &'a Summary) -> impl Iterator<Item = Outlier<'a>> {
        let numbers = member.figures().iter().flat_map(|one| {
            let is_own =
                |column: &&AmountColumn| column.path == one.path && column.currency == one.currency;
            let column = self.columns.iter().find(is_own);
            let low = (one.smallest != one.largest).then_some(&one.smallest);
            [Some(&one.largest), low].into_iter().filter_map(move |value| column?.outlier(value?))
        });
        let unread =
            self.fields.iter().filter(|(path, unread)| *unread > 0 && is_unread(member, path));
        numbers.chain(unread.map(|(path, _)| Outlier {
            path,
            currency: "",
            decimals: None,
            numbers: None,
        }))
    }

    /// Whether a member has a value that stands out.
    #[must_use]
    pub fn has_outlier(&self, member: &Summary) -> bool {
        self.outliers(member).next().is_some()
    }

    /// The smallest number of a field, as it was sent, in any currency.
    #[must_use]
    pub fn smallest(&self, path: &str) -> Option<&Number> {
        let of_field = self.columns.iter().filter(|column| column.path == path);
        of_field.filter(|column| column.decimals.is_none()).map(|column| &column.smallest).min()
    }

    /// How many intents have a value in a field that is in no total; `None` if the field is not
    /// an amount.
    #[must_use]
    pub fn unread(&self, path: &str) -> Option<usize> {
        self.fields.iter().find(|(known, _)| known == path).map(|(_, unread)| *unread)
    }
}

impl AmountColumn {
    /// An intent with many records counts towards the median once, with its own median.
    fn new(mut list: Vec<&Figure>) -> Option<Self> {
        let (first, middle) = (*list.first()?, (list.len() - 1) / 2);
        let (_, middle, _) =
            list.select_nth_unstable_by(middle, |one, other| one.median.cmp(&other.median));
        let median = middle.median.clone();
        // A bound with too many digits becomes the median, so that every other value stands out.
        let mut usual = OUTLIER_FACTORS.map(|factor| {
            let bound = Number::parse(factor).and_then(|factor| median.multiply(&factor));
            bound.unwrap_or_else(|| median.clone())
        });
        usual.sort();
        Some(Self {
            path: first.path.clone(),
            currency: first.currency.clone(),
            decimals: first.decimals,
            intents: list.len(),
            total: list.iter().try_fold(Number::from(0), |sum, one| sum.add(one.total.as_ref()?)),
            smallest: list.iter().map(|one| &one.smallest).min()?.clone(),
            largest: list.iter().map(|one| &one.largest).max()?.clone(),
            median,
            usual,
        })
    }

    fn outlier<'a>(&'a self, value: &'a Number) -> Option<Outlier<'a>> {
        let Self { path, currency, median, usual: [low, high], .. } = self;
        let is_usual = value == median || (low < value && value < high);
        (!is_usual).then_some(Outlier {
            path,
            currency,
            decimals: self.decimals,
            numbers: Some((value, median)),
        })
    }
}

/// Whether an intent has a value in this field that is in no total. All intents of a kind have the
/// same fields.
fn is_unread(member: &Summary, path: &str) -> bool {
    member.figures().iter().find(|one| one.path == path).is_none_or(|one| one.is_partial)
}
