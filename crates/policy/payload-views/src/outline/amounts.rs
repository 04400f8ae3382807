//! The amounts of a payload: for each field and currency, the total and the range of its numbers.
//!
//! Invariant: numbers are read exactly or not at all, and numbers in different currencies are never
//! added. A value that is left out of a total is reported by [`Figure::is_partial`].

use std::collections::BTreeSet;

use expression::Number;
use payloads::text::amount::{Amount, is_currency_field};
use serde_json::Value;

use super::{CHARS_SHOWN, Records, Step, cut, steps};
use crate::declared::Declared;

/// The path of the declared amount, which is the name of its variable in rules.
const DECLARED_PATH: &str = "amount";
/// Pairs of field and currency that are kept of one payload.
const FIGURES_MAX: usize = 32;
/// Different currencies that are named in the label of one amount.
const CURRENCIES_MAX: usize = 8;

/// A field whose name ends in one of these words identifies or dates something.
#[rustfmt::skip]
const NOT_AMOUNTS: [&str; 18] = [
    "at", "code", "currency", "date", "iban", "id", "ids", "key", "no", "number", "phone", "pk",
    "postcode", "sku", "timestamp", "version", "year", "zip",
];

/// The amounts of one payload.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Amounts {
    /// In the order of the payload.
    pub figures: Vec<Figure>,
    /// Whether the payload has more fields or currencies than are kept.
    pub has_more: bool,
}

/// The numbers of one field in one currency, over all records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Figure {
    /// The path of the field, as in [`super::Sample::path`].
    pub path: String,
    /// The currency or unit that is written with the numbers; empty if there is none.
    pub currency: String,
    /// The decimal places of the currency, if this is the declared amount, in major units. Other
    /// numbers are as they were sent, in a unit that the gate does not know.
    pub decimals: Option<u32>,
    /// Their sum; `None` if it has too many digits.
    pub total: Option<Number>,
    /// The smallest of them.
    pub smallest: Number,
    /// The middle one, or the lower of two.
    pub median: Number,
    /// The largest of them.
    pub largest: Number,
    /// Whether the field also has values that are in no total, such as `"58k"`.
    pub is_partial: bool,
}

/// A walk over one payload.
struct Walk<'w> {
    listed: &'w Records<'w>,
    /// Whether the intent names a currency anywhere.
    has_currencies: bool,
    /// Numbers by path and currency.
    found: Vec<(String, String, Vec<Number>)>,
    /// Paths with a value that is not in `found`.
    partial: BTreeSet<String>,
    has_more: bool,
}

impl Amounts {
    /// An amount has the currency of the nearest object around it that names one. If none does, it
    /// has those that the intent names anywhere else.
    pub(super) fn new(payload: &Value, metadata: Option<&Value>, listed: &Records<'_>) -> Self {
        let mut anywhere = BTreeSet::new();
        for value in [Some(payload), metadata].into_iter().flatten() {
            add_currencies(value, &mut anywhere);
        }
        let mut walk = Walk {
            listed,
            has_currencies: !anywhere.is_empty(),
            found: Vec::new(),
            partial: BTreeSet::new(),
            has_more: false,
        };
        walk.add(payload, (&mut String::new(), ""), &label(anywhere));
        let Walk { found, partial, has_more, .. } = walk;
        let figure = |(path, currency, mut numbers): (String, String, Vec<Number>)| {
            numbers.sort_unstable();
            Some(Figure {
                total: numbers.iter().try_fold(Number::from(0), |sum, one| sum.add(one)),
                smallest: numbers.first()?.clone(),
                median: numbers[(numbers.len() - 1) / 2].clone(),
                largest: numbers.last()?.clone(),
                is_partial: partial.contains(&path),
                path,
                currency,
                decimals: None,
            })
        };
        Self { figures: found.into_iter().filter_map(figure).collect(), has_more }
    }

    /// Puts the declared amount in place of the numbers that it is made of, and drops subjects.
    pub(super) fn declare(&mut self, declared: &Declared) {
        self.figures.retain(|figure| !declared.explains(&figure.path));
        let Some(amount) = &declared.amount else { return };
        for namesake in self.figures.iter_mut().filter(|figure| figure.path == DECLARED_PATH) {
            namesake.path.insert_str(0, "payload.");
        }
        let figure = Figure {
            path: DECLARED_PATH.into(),
            currency: amount.currency.clone(),
            decimals: Some(amount.decimals),
            total: Some(amount.value.clone()),
            smallest: amount.value.clone(),
            median: amount.value.clone(),
            largest: amount.value.clone(),
            is_partial: false,
        };
        self.figures.insert(0, figure);
    }
}

impl Walk<'_> {
    /// The items of a list have the name of the list.
    fn add(&mut self, value: &Value, (path, name): (&mut String, &str), currency: &str) {
        if value.is_object() || value.is_array() {
            let own = self.has_currencies.then(|| label(currencies_in(value).collect()));
            let currency = own.as_deref().filter(|own| !own.is_empty()).unwrap_or(currency);
            let length = path.len();
            for (step, within) in steps(value, self.listed) {
                let name = if let Step::Member(member) = step { member } else { name };
                if within.is_object() || within.is_array() || may_be_amount(name) {
                    step.append_to(path);
                    self.add(within, (&mut *path, name), currency);
                    path.truncate(length);
                }
            }
            return;
        }
        if path.is_empty() {
            return;
        }
        let shortened = (path.len() > CHARS_SHOWN).then(|| cut(path));
        let path = shortened.as_deref().unwrap_or(path);
        let is_kept = read(value, currency).is_some_and(|amount| self.keep(path, amount));
        if !is_kept && !self.partial.contains(path) {
            self.partial.insert(path.into());
        }
    }

    fn keep(&mut self, path: &str, (number, currency): (Number, String)) -> bool {
        let has_room = self.found.len() < FIGURES_MAX;
        match self.found.iter_mut().find(|known| known.0 == path && known.1 == currency) {
            Some((.., numbers)) => numbers.push(number),
            None if has_room => self.found.push((path.into(), currency, vec![number])),
            None => {
                self.has_more = true;
                return false;
            }
        }
        true
    }
}

/// A number with its currency. A string of digits is an id, and so is one that begins like a phone
/// number.
fn read(value: &Value, currency: &str) -> Option<(Number, String)> {
    let text = match value {
        Value::Number(number) => return Some((Number::parse(number.as_str())?, currency.into())),
        Value::String(text) => text.as_bytes(),
        _ => return None,
    };
    if text.trim_ascii().iter().all(u8::is_ascii_digit)
        || matches!(text, [b'+', ..] | [b'0', b'0'..=b'9', ..])
    {
        return None;
    }
    let amount = Amount::from_value(value)?;
    let marks = amount.marks().chain([currency]).filter(|mark| !mark.is_empty());
    Some((Number::parse(&amount.number.text())?, label(marks.map(str::to_uppercase).collect())))
}

/// `order_id` and `orderId` are not amounts, but `paid` and `bid` are.
fn may_be_amount(name: &str) -> bool {
    let word = name.rsplit(|sign: char| !sign.is_alphanumeric()).next().unwrap_or(name);
    let is_break = |pair: &[u8]| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase();
    let start = word.as_bytes().windows(2).rposition(is_break).map_or(0, |at| at + 1);
    !NOT_AMOUNTS.iter().any(|other| other.eq_ignore_ascii_case(&word[start..]))
}

/// The currencies that the members of an object name.
fn currencies_in(value: &Value) -> impl Iterator<Item = String> {
    let names_one = |name: &str| {
        let end = name.get(name.len().saturating_sub("currency".len())..).unwrap_or_default();
        let is_short = ["ccy", "unit", "asset"].iter().any(|one| one.eq_ignore_ascii_case(name));
        end.eq_ignore_ascii_case("currency") || is_short || is_currency_field(name)
    };
    let members = value.as_object().into_iter().flatten();
    members.filter(move |(name, code)| names_one(name) && !code.is_null()).map(|(_, code)| {
        cut(code.as_str().map_or_else(|| code.to_string(), str::to_uppercase).trim())
    })
}

fn add_currencies(value: &Value, found: &mut BTreeSet<String>) {
    found.extend(currencies_in(value));
    let members = value.as_object().into_iter().flatten().map(|(_, member)| member);
    for within in members.chain(value.as_array().into_iter().flatten()) {
        add_currencies(within, found);
    }
}

/// `EUR`, or `EUR/USD` where an amount may be in either.
fn label(currencies: BTreeSet<String>) -> String {
    currencies.into_iter().take(CURRENCIES_MAX).collect::<Vec<_>>().join("/")
}

#[cfg(test)]
mod tests {
    use payloads::Payload;

    use crate::Outline;

    #[test]
    #[rustfmt::skip]
    fn amounts_are_exact_and_kept_apart_by_currency() {
        let cases = [
            (r#"{"amount": 0.1, "order_id": 7, "customerID": 8, "bid": 2}"#,
             "amount  0.1 0.1 0.1; bid  2 2 2"),
            (r#"{"items": [{"n": 0.1}, {"n": 0.2}, {"n": -4}]}"#, "items[].n  -3.7 -4 0.2"),
            (r#"{"n": 90071992547409931234.01}"#,
             "n  90071992547409931234.01 90071992547409931234.01 90071992547409931234.01"),
            (r#"{"currency": "eur", "items": [{"n": 1}, {"n": 2, "currency": "JPY"}, {"n": 3}]}"#,
             "items[].n EUR 4 1 3; items[].n JPY 2 2 2"),
            (r#"{"n": 5, "account": {"currencyCode": "CHF"}}"#, "n CHF 5 5 5"),
            (r#"{"n": 5, "from_currency": "USD", "toCurrency": "EUR"}"#, "n EUR/USD 5 5 5"),
            (r#"{"n": ["$70", "1.000,50 EUR"]}"#, "n[] $ 70 70 70; n[] EUR 1000.5 1000.5 1000.5"),
            (r#"{"n": [600, "7", "58k", 1e999]}"#, "n[]  600 600 600 partial"),
            (r#"{"to": "+4930123", "area": "10115", "ids": [1, 2], "created_at": 17}"#, ""),
        ];
        for (payload, expected) in cases {
            let outline = Outline::of(&Payload::Json(serde_json::from_str(payload).unwrap()), None);
            let figures: Vec<_> = outline.amounts.figures.iter().map(|one| format!(
                "{} {} {} {} {}{}", one.path, one.currency, one.total.as_ref().unwrap(),
                one.smallest, one.largest, if one.is_partial { " partial" } else { "" },
            )).collect();
            assert_eq!(figures.join("; "), expected, "{payload}");
        }
    }
}
