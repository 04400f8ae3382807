//! The amounts of similar intents: their totals, their range, and the outliers among them.
//!
//! A value is an outlier if it is at least five times the median of its field and currency, or at
//! most a fifth of it. So is a value that cannot be read where most intents have a number.
//! Invariant: totals are exact, and each is of one currency.

use gate::Held;
use policy::{Figure, Number};
use serde_json::{Value, json};

/// How many times larger or smaller than the median an outlier is, and the inverse of that.
const OUTLIER_FACTORS: [&str; 2] = ["5", "0.2"];
/// Pairs of field and currency that are summed for one kind.
const COLUMNS_MAX: usize = 64;

/// The amounts of the intents of one kind.
#[derive(Default)]
pub(super) struct KindAmounts<'q> {
    columns: Vec<Column<'q>>,
    /// The fields of the columns, each with the number of intents that a total lacks values of.
    fields: Vec<(&'q str, usize)>,
    /// Whether there are more fields or currencies than columns.
    pub(super) has_more: bool,
}

/// One field in one currency.
struct Column<'q> {
    path: &'q str,
    currency: &'q str,
    intents: usize,
    total: Option<Number>,
    smallest: &'q Number,
    median: &'q Number,
    largest: &'q Number,
    /// The usual values lie strictly between these.
    usual: [Number; 2],
}

/// A value that stands out.
pub(super) struct Outlier<'q> {
    path: &'q str,
    currency: &'q str,
    /// The value and the median; `None` for a value that is not a number.
    numbers: Option<(&'q Number, &'q Number)>,
}

impl<'q> KindAmounts<'q> {
    pub(super) fn new(members: &[&'q Held]) -> Self {
        let (mut lists, mut has_more) = (Vec::<Vec<&Figure>>::new(), false);
        for held in members {
            has_more |= held.summary.outline.amounts.has_more;
            for one in figures(held) {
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
        let mut columns: Vec<_> = lists.into_iter().filter_map(Column::new).collect();
        let mut fields: Vec<(&str, usize)> = Vec::new();
        for Column { path, .. } in &columns {
            if fields.iter().all(|(known, _)| known != path) {
                fields.push((path, members.iter().filter(|held| is_unread(held, path)).count()));
            }
        }
        // A field of text is not an amount just because a few of its values are digits.
        fields.retain(|(path, _)| {
            let of_field = columns.iter().filter(|column| column.path == *path);
            2 * of_field.map(|column| column.intents).sum::<usize>() >= members.len()
        });
        columns.retain(|column| fields.iter().any(|(path, _)| *path == column.path));
        Self { columns, fields, has_more }
    }

    /// The values of one member that stand out.
    pub(super) fn outliers(&self, held: &'q Held) -> impl Iterator<Item = Outlier<'q>> {
        let numbers = figures(held).iter().flat_map(|one| {
            let is_own =
                |column: &&Column<'q>| column.path == one.path && column.currency == one.currency;
            let column = self.columns.iter().find(is_own);
            let low = (one.smallest != one.largest).then_some(&one.smallest);
            [Some(&one.largest), low].into_iter().filter_map(move |value| column?.outlier(value?))
        });
        let unread =
            self.fields.iter().filter(|(path, unread)| *unread > 0 && is_unread(held, path));
        numbers.chain(unread.map(|(path, _)| Outlier { path, currency: "", numbers: None }))
    }

    pub(super) fn has_outlier(&self, held: &'q Held) -> bool {
        self.outliers(held).next().is_some()
    }

    /// The smallest number of a field, in any currency.
    pub(super) fn smallest(&self, path: &str) -> Option<String> {
        let of_field = self.columns.iter().filter(|column| column.path == path);
        of_field.map(|column| column.smallest).min().map(Number::to_string)
    }

    pub(super) fn view(&self) -> Value {
        let view = |column: &Column<'_>| {
            let field = self.fields.iter().find(|(path, _)| *path == column.path);
            json!({
                "field": column.path, "currency": currency_view(column.currency),
                "intents": column.intents, "unread": field.map_or(0, |(_, unread)| *unread),
                "total": column.total.as_ref().map(Number::to_string),
                "smallest": column.smallest.to_string(), "median": column.median.to_string(),
                "largest": column.largest.to_string(),
            })
        };
        self.columns.iter().map(view).collect()
    }

    /// The amounts of one member, from which a client can sum any selection.
    pub(super) fn member_view(&self, held: &Held) -> Value {
        let is_amount = |one: &&Figure| self.fields.iter().any(|(path, _)| *path == one.path);
        let view = |one: &Figure| {
            json!({
                "field": one.path, "currency": currency_view(&one.currency),
                "total": one.total.as_ref().map(Number::to_string),
                "smallest": one.smallest.to_string(), "largest": one.largest.to_string(),
            })
        };
        figures(held).iter().filter(is_amount).map(view).collect()
    }
}

impl<'q> Column<'q> {
    /// An intent with many records counts towards the median once, with its own median.
    fn new(mut list: Vec<&'q Figure>) -> Option<Self> {
        let (first, middle) = (*list.first()?, (list.len() - 1) / 2);
        let (_, middle, _) =
            list.select_nth_unstable_by(middle, |one, other| one.median.cmp(&other.median));
        let median = &middle.median;
        // A bound with too many digits becomes the median, so that every other value stands out.
        let mut usual = OUTLIER_FACTORS.map(|factor| {
            let bound = Number::parse(factor).and_then(|factor| median.multiply(&factor));
            bound.unwrap_or_else(|| median.clone())
        });
        usual.sort();
        Some(Self {
            path: &first.path,
            currency: &first.currency,
            intents: list.len(),
            total: list.iter().try_fold(Number::from(0), |sum, one| sum.add(one.total.as_ref()?)),
            smallest: list.iter().map(|one| &one.smallest).min()?,
            largest: list.iter().map(|one| &one.largest).max()?,
            median,
            usual,
        })
    }

    fn outlier(&self, value: &'q Number) -> Option<Outlier<'q>> {
        let Self { path, currency, median, usual: [low, high], .. } = self;
        let is_usual = value == *median || (low < value && value < high);
        (!is_usual).then_some(Outlier { path, currency, numbers: Some((value, *median)) })
    }
}

impl Outlier<'_> {
    pub(super) fn view(&self) -> Value {
        let direction = match self.numbers {
            Some((value, median)) if value > median => "high",
            Some(_) => "low",
            None => "unread",
        };
        json!({
            "field": self.path, "currency": currency_view(self.currency), "direction": direction,
            "value": self.numbers.map(|(value, _)| value.to_string()),
            "median": self.numbers.map(|(_, median)| median.to_string()),
        })
    }
}

pub(super) fn figures(held: &Held) -> &[Figure] {
    &held.summary.outline.amounts.figures
}

/// Whether an intent has a value in this field that is in no total. All intents of a kind have the
/// same fields.
fn is_unread(held: &Held, path: &str) -> bool {
    figures(held).iter().find(|one| one.path == path).is_none_or(|one| one.is_partial)
}

fn currency_view(currency: &str) -> Option<&str> {
    (!currency.is_empty()).then_some(currency)
}
