//! The facts of budgets and order rules: which accounts an intent touches, and with how much.
//!
//! What can be evaluated is charged even if other records cannot. An intent that people approve in
//! spite of an error therefore still counts as far as it is known.

use std::collections::BTreeSet;

use expression::{Steps, Value as Operand};
use payloads::text::{excerpt, key, path};
use policy::budgets::{AccountGroup, Budget, Charge, Mark, Measure, Order, Quantity};
use policy::facts::Finding;
use serde_json::Value;
use types::Digest;
use types::limits::{BUDGET_KEYS_MAX, BUDGET_VALUES_MAX};

use super::amount::Rounding;
use super::compiled::{Declarations, Expression};
use super::currency::CurrencyCheck;
use super::evaluator::{Evaluator, Position};
use super::{amount, records};

/// Other spellings of one key in one intent. The ledger reads an account for each.
const FORMER_ACCOUNTS_MAX: usize = 4;
/// Part of the message for a budget with `over: block` that could not be checked.
pub(crate) const CANNOT_RUN: &str = ", and the intent cannot run until it is";

/// A budget with its compiled expressions.
pub(crate) struct CompiledBudget {
    group: AccountGroup,
    /// The expression of `sum` or `distinct`.
    measure: Option<Expression>,
    /// `None` for a plain number.
    max: Option<Expression>,
    per: Vec<Expression>,
    /// See [`record_fields`].
    fields: Option<BTreeSet<String>>,
}

/// The keys of an order rule, on the side of the later intent or of the earlier one.
pub(crate) struct CompiledOrder {
    group: AccountGroup,
    key: Vec<Expression>,
    /// See [`record_fields`].
    fields: Option<BTreeSet<String>>,
}

/// The charges of one rule so far.
#[derive(Default)]
struct Charges {
    /// Sorted by account.
    all: Vec<Charge>,
    values: usize,
}

/// What one record asks of a budget.
enum Demand<'e> {
    Amount(Quantity),
    /// The value of `distinct`, which may be a list.
    Values(&'e Expression, Value),
}

impl CompiledBudget {
    pub(crate) fn new(budget: &Budget, scope: &Digest, declarations: &Declarations) -> Self {
        let measure = match &budget.measure {
            Measure::Count => None,
            Measure::Sum(source) | Measure::Distinct(source) => Some(declarations.compile(source)),
        };
        let max = budget.fixed_max.is_none().then(|| declarations.compile(&budget.max));
        let per: Vec<_> = budget.per.iter().map(|source| declarations.compile(source)).collect();
        // A key around a list of amounts is no record of its own, but an amount is.
        let fields = record_fields(&measure).or_else(|| record_fields(per.iter().chain(&max)));
        Self { group: budget.group(scope), measure, max, per, fields }
    }

    pub(crate) fn expressions(&self) -> impl Iterator<Item = &Expression> {
        self.measure.iter().chain(&self.max).chain(&self.per)
    }

    pub(crate) fn facts(&self, budget: &Budget, evaluator: &Evaluator<'_>) -> Finding {
        let (mut charges, currency) = (Charges::default(), budget.currency.as_deref());
        let currency_check = currency
            .zip(self.measure.as_ref())
            .map(|(code, sum)| CurrencyCheck::new(code, sum, &evaluator.variables));
        let error = evaluator.for_each(self.fields.as_ref(), &mut |position, _, steps| {
            // All three are evaluated first, so that their look-ups are wanted together.
            let key = key_of(&self.per, self.group, evaluator, position, steps);
            let asked = self.asked(budget, evaluator, position, steps);
            let max = self
                .max
                .as_ref()
                .map(|max| amount_of(max, currency, Rounding::Down, evaluator, position, steps));
            let (key, asked) = (key?, asked?);
            if let Some(currency) = &currency_check {
                currency.check(position.record)?;
            }
            let known_max = budget.fixed_max.or_else(|| max.clone()?.ok());
            self.add(&mut charges, key, known_max, &asked)?;
            if let Some((record, measure)) = position.record.zip(self.measure.as_ref()) {
                records::check_nothing_hidden(record, &measure.record_fields)?;
            }
            max.transpose().map(drop)
        });
        let name = &budget.name;
        let until = if budget.blocks { CANNOT_RUN } else { "" };
        let error =
            error.map(|why| format!("The budget `{name}` could not be checked{until}: {why}"));
        Finding::Charges(charges.all, error)
    }

    fn asked(
        &self,
        budget: &Budget,
        evaluator: &Evaluator<'_>,
        position: Position<'_>,
        steps: &mut Steps,
    ) -> Result<Demand<'_>, String> {
        let Some(measure) = &self.measure else { return Ok(Demand::Amount(Quantity::ONE)) };
        if let Measure::Distinct(_) = budget.measure {
            return Ok(Demand::Values(measure, evaluator.value(measure, position, steps)?));
        }
        amount_of(measure, budget.currency.as_deref(), Rounding::Up, evaluator, position, steps)
            .map(Demand::Amount)
    }

    fn add(
        &self,
        charges: &mut Charges,
        key: Key,
        max: Option<Quantity>,
        asked: &Demand<'_>,
    ) -> Result<(), String> {
        let (expression, value) = match asked {
            Demand::Values(expression, value) => (expression, value),
            Demand::Amount(amount) => {
                let charge = charges.entry(key, max)?;
                // An amount of the whole intent is the same for each record, and counts once.
                let adds_up = self.measure.as_ref().is_none_or(Expression::is_per_record);
                charge.amount = if adds_up { charge.amount.plus(*amount) } else { *amount };
                return Ok(());
            }
        };
        let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        let digest = |item| {
            let form = canonical(expression, item)?;
            let lower = key::with_uuid_case(&form, str::to_ascii_lowercase);
            Ok(self.group.value(&key.account, &lower.unwrap_or(form)))
        };
        let digests = items.iter().map(digest).collect::<Result<Vec<_>, String>>()?;
        charges.add_values(key, max, digests)
    }
}

impl CompiledOrder {
    pub(crate) fn new(order: &Order, sources: &[String], declarations: &Declarations) -> Self {
        let key: Vec<_> = sources.iter().map(|source| declarations.compile(source)).collect();
        Self { group: order.group(), fields: record_fields(&key), key }
    }

    pub(crate) fn expressions(&self) -> impl Iterator<Item = &Expression> {
        self.key.iter()
    }

    /// The accounts in which the later intent looks for marks.
    pub(crate) fn facts(&self, order: &Order, evaluator: &Evaluator<'_>) -> Finding {
        let (charges, error) = self.accounts(evaluator);
        let rule = order.key();
        Finding::Charges(charges, error.map(|why| format!("`{rule}` could not be checked: {why}")))
    }

    /// The marks that the earlier intent leaves.
    pub(crate) fn marks(&self, order: &Order, evaluator: &Evaluator<'_>) -> Vec<Mark> {
        let (charges, error) = self.accounts(evaluator);
        // An unknown key proves nothing for `require_earlier`, and may be any for `hold_after`.
        let unknown = error.filter(|_| !order.is_required).map(|_| self.group.unknown_key());
        let accounts = charges.iter().map(|charge| charge.account).chain(unknown);
        let (keeps_ms, needs_success) = (order.within_ms, order.is_required);
        accounts.map(|account| Mark { account, keeps_ms, needs_success }).collect()
    }

    fn accounts(&self, evaluator: &Evaluator<'_>) -> (Vec<Charge>, Option<String>) {
        let mut charges = Charges::default();
        let error = evaluator.for_each(self.fields.as_ref(), &mut |position, _, steps| {
            let key = key_of(&self.key, self.group, evaluator, position, steps)?;
            charges.entry(key, None).map(drop)
        });
        (charges.all, error)
    }
}

/// The fields of a record that decide some expressions; `None` if they do not run for each record.
fn record_fields<'e>(all: impl IntoIterator<Item = &'e Expression>) -> Option<BTreeSet<String>> {
    let per_record = all.into_iter().filter(|one| one.is_per_record());
    per_record.map(|one| one.record_fields.clone()).reduce(|all, one| &all | &one)
}

/// The key of one record.
struct Key {
    account: Digest,
    /// See [`Charge::former_accounts`].
    former_accounts: Vec<Digest>,
    shown: String,
}

fn key_of(
    expressions: &[Expression],
    group: AccountGroup,
    evaluator: &Evaluator<'_>,
    position: Position<'_>,
    steps: &mut Steps,
) -> Result<Key, String> {
    let (mut forms, mut shown) = (Vec::with_capacity(expressions.len()), String::new());
    for expression in expressions {
        let value = evaluator.value(expression, position, steps)?;
        // The order of a list, or one more item in it, would make another key with a new budget.
        if value.is_array() || value.is_object() {
            return Err(format!("`{}` is a list or a map, not a single value", expression.source));
        }
        forms.push(canonical(expression, &value)?);
        let text = value.as_str().map_or_else(|| path::shown(&value), excerpt);
        shown = if shown.is_empty() { text } else { format!("{shown}, {text}") };
    }
    let as_written = group.account(&forms);
    let has_uuid = |form: &String| key::with_uuid_case(form, str::to_owned).is_some();
    if !forms.iter().any(has_uuid) {
        return Ok(Key { account: as_written, former_accounts: Vec::new(), shown });
    }
    let in_case = |to_case: fn(&str) -> String| {
        let convert = |form: &String| key::with_uuid_case(form, to_case).unwrap_or(form.clone());
        group.account(&forms.iter().map(convert).collect::<Vec<_>>())
    };
    let former_accounts = vec![in_case(str::to_ascii_uppercase), as_written];
    Ok(Key { account: in_case(str::to_ascii_lowercase), former_accounts, shown })
}

/// The form in which equal values are equal however they are written, as in dedup windows.
fn canonical(expression: &Expression, value: &Value) -> Result<String, String> {
    if key::is_empty(value) {
        return Err(format!("`{}` is null or blank", expression.source));
    }
    Ok(key::canonical(value, &[]))
}

pub(super) fn amount_of(
    expression: &Expression,
    currency: Option<&str>,
    rounding: Rounding,
    evaluator: &Evaluator<'_>,
    position: Position<'_>,
    steps: &mut Steps,
) -> Result<Quantity, String> {
    let amount = evaluator.converted(expression, position, steps, |value, steps| {
        // Anything but a number is copied, which takes steps in proportion to its size.
        let copy = value.as_number().is_none().then(|| value.to_json(steps)).transpose()?;
        Ok(match &copy {
            Some(json) => amount::read(&Operand::from_json(json), currency, rounding),
            None => amount::read(value, currency, rounding),
        })
    })?;
    amount.map_err(|why| format!("`{}` {why}", expression.source))
}

impl Charges {
    /// The charge of a key. Of several limits for one key the lowest applies.
    fn entry(&mut self, key: Key, max: Option<Quantity>) -> Result<&mut Charge, String> {
        let Key { account, former_accounts, shown } = key;
        let index = self.all.partition_point(|charge| charge.account < account);
        if self.all.get(index).is_none_or(|charge| charge.account != account) {
            if self.all.len() >= BUDGET_KEYS_MAX {
                return Err(format!("the intent has more than {BUDGET_KEYS_MAX} different keys"));
            }
            let (amount, values, former_accounts) = (Quantity::ZERO, Vec::new(), Vec::new());
            let charge = Charge { account, key: shown, amount, max, values, former_accounts };
            self.all.insert(index, charge);
        }
        let charge = &mut self.all[index];
        for former in former_accounts {
            if charge.accounts().all(|known| *known != former) {
                if charge.former_accounts.len() == FORMER_ACCOUNTS_MAX {
                    return Err("a UUID has too many spellings; write it in lower case".into());
                }
                charge.former_accounts.push(former);
            }
        }
        charge.max = charge.max.into_iter().chain(max).min();
        Ok(charge)
    }

    fn add_values(
        &mut self,
        key: Key,
        max: Option<Quantity>,
        digests: Vec<Digest>,
    ) -> Result<(), String> {
        let mut room = BUDGET_VALUES_MAX - self.values;
        let values = &mut self.entry(key, max)?.values;
        let mut has_room = true;
        for digest in digests {
            match values.binary_search(&digest) {
                Ok(_) => {}
                Err(_) if room == 0 => has_room = false,
                Err(index) => {
                    values.insert(index, digest);
                    room -= 1;
                }
            }
        }
        self.values = BUDGET_VALUES_MAX - room;
        let why = || format!("the intent has more than {BUDGET_VALUES_MAX} distinct values");
        has_room.then_some(()).ok_or_else(why)
    }
}
