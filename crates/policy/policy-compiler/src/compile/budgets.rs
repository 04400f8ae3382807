//! Reading `budgets`, their short form, `require_earlier` and `hold_after`.

use expression::Number;
use policy::budgets::{Budget, Measure, Order, Period, Quantity, Window, Zone};
use policy::rules::APPROVERS;
use types::limits::{BUDGET_AMOUNT_MAX, BUDGET_WINDOW_MS_MAX};
use yaml_reader::{Fields, Node, Report};

use super::declarations::read_resource;
use super::expressions::{MESSAGE, read_expression, read_expressions};

/// The keys of a budget.
pub(super) const BUDGET: [&str; 12] = [
    "name", "sum", "distinct", "max", "per", "within", "each", "timezone", "currency", "over",
    MESSAGE, APPROVERS,
];
/// The keys of an order rule.
pub(super) const ORDER: [&str; 7] =
    ["resource", "same", "same_as", "within", "outcome", MESSAGE, APPROVERS];
/// The keys that make `require_approval_over` a budget.
pub(super) const WINDOW: [&str; 2] = ["within", "each"];

const SHORT_FORM: [&str; 7] = ["over", "within", "each", "timezone", "per", MESSAGE, APPROVERS];

/// Reads one entry of `budgets`.
pub(super) fn read_budget(node: &Node, report: &mut Report<'_>) -> Option<Budget> {
    let fields = report.fields(node, &BUDGET)?;
    let name = report.required(node, &fields, "name")?;
    let name = report.name(name, "the budget's name")?;
    let measure = match (fields.get("sum"), fields.get("distinct")) {
        (Some(_), Some(distinct)) => {
            report.error(distinct, "write either `sum` or `distinct`");
            return None;
        }
        (Some(sum), None) if sum.number() != Some("1") => {
            Measure::Sum(read_expression(sum, false, report)?.source)
        }
        (None, Some(distinct)) => {
            Measure::Distinct(read_expression(distinct, false, report)?.source)
        }
        (_, None) => Measure::Count,
    };
    let limit = report.required(node, &fields, "max")?;
    let (max, fixed_max) = match limit.number() {
        Some(_) => read_limit(limit, report).map(|max| (max.to_string(), Some(max)))?,
        None => (read_expression(limit, false, report)?.source, None),
    };
    let currency = match fields.get("currency") {
        Some(code) => Some(read_currency(code, &measure, report)?),
        None => None,
    };
    let (per, hides_key) = read_key(fields.get("per"), report)?;
    let window = read_window(node, &fields, report)?;
    let blocks = read_outcome(&fields, "over", report)?;
    let is_short_form = false;
    Some(Budget {
        name,
        measure,
        max,
        fixed_max,
        per,
        window,
        currency,
        blocks,
        is_short_form,
        hides_key,
    })
}

/// Reads `require_approval_over: {over: 100, within: 1h}`, a budget of records.
pub(super) fn read_short_form(node: &Node, report: &mut Report<'_>) -> Option<Budget> {
    let is_path = |key: &&Node| matches!(key.text(), Some("count" | "records"));
    if let Some(key) = node.map()?.iter().map(|(key, _)| key).find(is_path) {
        let message = "with a window this rule counts records; to add up anything else, write a \
                       budget, such as `budgets: [{name: day, sum: record.amount, max: 500, \
                       within: 1d}]`";
        report.error(key, message);
        return None;
    }
    let fields = report.fields(node, &SHORT_FORM)?;
    let limit = report.required(node, &fields, "over")?;
    let max = Quantity::from_whole(report.whole_number(limit, BUDGET_AMOUNT_MAX)?);
    let (per, hides_key) = read_key(fields.get("per"), report)?;
    let window = read_window(node, &fields, report)?;
    // A gate may have several, so the name has what sets them apart, but not the limit.
    let mut name = match &window {
        Window::Sliding(_) => format!("records {window}"),
        Window::Calendar(period, _) => format!("records each {}", period.name()),
    };
    if !per.is_empty() {
        name = format!("{name} per {}", per.join(", "));
    }
    Some(Budget {
        name,
        measure: Measure::Sum("count".into()),
        max: max.to_string(),
        fixed_max: Some(max),
        per,
        window,
        currency: None,
        blocks: false,
        is_short_form: true,
        hides_key,
    })
}

/// Reads `require_earlier` or `hold_after`.
pub(super) fn read_order(node: &Node, is_required: bool, report: &mut Report<'_>) -> Option<Order> {
    let fields = report.fields(node, &ORDER)?;
    let resource = report.required(node, &fields, "resource")?;
    let (resource, other_resources) = read_resource(resource, report)?;
    let (same, hides_key) = read_key(fields.get("same"), report)?;
    let same_as = match fields.get("same_as") {
        None => same.clone(),
        Some(key) => {
            let (same_as, _) = read_key(Some(key), report)?;
            if same_as.len() != same.len() {
                report.error(key, "`same_as` needs as many expressions as `same`");
                return None;
            }
            same_as
        }
    };
    let within = report.required(node, &fields, "within")?;
    let within_ms = report.span(within, "`within`", BUDGET_WINDOW_MS_MAX)?;
    let blocks = read_outcome(&fields, "outcome", report)?;
    Some(Order {
        is_required,
        resource,
        same,
        same_as,
        within_ms,
        blocks,
        hides_key,
        is_shadow: false,
        other_resources,
    })
}

/// The expressions of a key, and whether one of them may use values of a target.
fn read_key(node: Option<&Node>, report: &mut Report<'_>) -> Option<(Vec<String>, bool)> {
    let Some(node) = node else { return Some((Vec::new(), false)) };
    let all = read_expressions(node, false, report)?;
    if let Some(whole) = all.iter().find(|one| ["agent", "payload"].contains(&&*one.source)) {
        let source = &whole.source;
        report.error(node, &format!("`{source}` is not a single value; write `{source}.id`"));
        return None;
    }
    let reads_target = all.iter().any(|one| one.reads_target);
    Some((all.into_iter().map(|one| one.source).collect(), reads_target))
}

fn read_limit(node: &Node, report: &mut Report<'_>) -> Option<Quantity> {
    let number = Number::parse(&report.number(node)?);
    let units = number.and_then(|number| u128::try_from(number.to_fixed(Quantity::PLACES)?).ok());
    let limit = units.map(Quantity::from_units);
    let limit = limit.filter(|limit| *limit <= Quantity::from_whole(BUDGET_AMOUNT_MAX));
    if limit.is_none() {
        report.error(node, &format!("expected a number from 0 up to {BUDGET_AMOUNT_MAX}"));
    }
    limit
}

fn read_currency(node: &Node, measure: &Measure, report: &mut Report<'_>) -> Option<String> {
    let code = report.text(node)?.to_ascii_uppercase();
    let fault = if !matches!(measure, Measure::Sum(_)) {
        "`currency` belongs to a `sum` of amounts"
    } else if code.len() != 3 || !code.bytes().all(|byte| byte.is_ascii_uppercase()) {
        "expected the three letters of a currency, such as `USD`"
    } else {
        return Some(code);
    };
    report.error(node, fault);
    None
}

fn read_window(node: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<Window> {
    match (fields.get("within"), fields.get("each"), fields.get("timezone")) {
        (Some(within), None, None) => {
            report.span(within, "`within`", BUDGET_WINDOW_MS_MAX).map(Window::Sliding)
        }
        (Some(_), None, Some(zone)) => {
            report.error(zone, "`timezone` belongs to `each`; `within` is the same in every zone");
            None
        }
        (None, Some(each), zone) => {
            let word = report.word(each, "each", &Period::ALL.map(Period::name))?;
            let period = Period::ALL.into_iter().find(|period| period.name() == word)?;
            let name = zone.map_or(Some("UTC".into()), |zone| report.time_zone(zone))?;
            let zone = expression::time_zone(&name)?;
            Some(Window::Calendar(period, Zone::compile(name, &zone)))
        }
        _ => {
            let message = "a budget needs either `within`, such as `24h`, or `each`, such as `day`";
            report.error(node, message);
            None
        }
    }
}

/// Whether the rule blocks. It holds unless it says so.
fn read_outcome(fields: &Fields<'_>, key: &str, report: &mut Report<'_>) -> Option<bool> {
    let Some(node) = fields.get(key) else { return Some(false) };
    Some(report.word(node, key, &["hold", "block"])? == "block")
}
