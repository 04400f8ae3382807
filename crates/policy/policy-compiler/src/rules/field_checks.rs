//! Parses [`FieldChecks`] and extracts its facts.

mod pattern;

use std::borrow::Cow;
use std::cell::OnceCell;

use payloads::reading::fields::{self, FieldValue};
use payloads::reading::frames::column_cells;
use payloads::reading::sent::{self, Originals};
use payloads::text::amount::{Amount, Currencies, has_digits};
use payloads::text::decimal::Decimal;
use payloads::text::selector::{self, Selector};
use payloads::text::{excerpt, path};
use payloads::{Content, View};
use policy::facts::{Finding, Objection};
use policy::rules::{FieldCheck, FieldChecks};
use serde_json::Value;
use types::name_fault;
use yaml_reader::{Node, Report};

use self::pattern::Pattern;

/// The compiled patterns, one slot per check.
pub(super) type Patterns = Vec<Option<Pattern>>;

pub(super) fn parse(node: &Node, report: &mut Report<'_>) -> Option<FieldChecks> {
    let Some(list) = node.list() else {
        report.error(node, "`field_checks` needs a list of checks");
        return None;
    };
    let mut checks = Vec::with_capacity(list.len());
    for check in list {
        checks.push(parse_check(check, report)?);
    }
    if checks.is_empty() {
        report.error(node, "`field_checks` has no checks");
        return None;
    }
    Some(FieldChecks { checks })
}

/// `None` if a pattern does not compile here.
pub(super) fn prepare(rule: &FieldChecks) -> Option<Patterns> {
    let compile = |check: &FieldCheck| match &check.pattern {
        None => Some(None),
        Some(pattern) => Pattern::new(pattern).ok().map(Some),
    };
    rule.checks.iter().map(compile).collect()
}

pub(super) fn facts(
    rule: &FieldChecks,
    patterns: &Patterns,
    view: &View<'_>,
    named: bool,
) -> Finding {
    let open = view.fields().err();
    let Content::Json(payload) = &view.content else {
        return unchecked(open.as_deref().unwrap_or("the payload is not JSON"));
    };
    let open = open.or_else(|| view.unnamed.any.as_ref().map(ToString::to_string));
    let source = Source {
        payload,
        originals: view.originals(),
        literal: sent::literal(view.sent).filter(|_| matches!(payload, Cow::Owned(_))),
        is_whole: open.is_none(),
        doubt: OnceCell::new(),
    };
    let mut unchecked_why = open;
    for (check, pattern) in rule.checks.iter().zip(patterns) {
        // Earlier releases stored any path.
        let Ok(selectors) = selector::parse(&check.path) else {
            let path = excerpt(&check.path);
            unchecked_why = Some(format!("the policy's path `{path}` is not understood"));
            continue;
        };
        if let Some(why) = objection(check, &selectors, pattern.as_ref(), &source, named) {
            return Finding::Found(Objection::saying(check.message.clone().unwrap_or(why)));
        }
    }
    let doubt = source.doubt.into_inner().map(Finding::Failed);
    unchecked_why.map(|why| unchecked(&why)).or(doubt).unwrap_or(Finding::Silent)
}

/// Where fields are looked up.
struct Source<'v> {
    payload: &'v Value,
    originals: Originals<'v>,
    /// The payload as it was sent, if reading changed it: a path may index a row of that.
    literal: Option<Cow<'v, Value>>,
    /// All fields can be read, so one that is not found is missing.
    is_whole: bool,
    /// Why the intent is held, unless a check blocks it.
    doubt: OnceCell<String>,
}

impl Source<'_> {
    /// Notes why a value can neither pass nor fail. The first reason is reported.
    fn hold(&self, why: impl FnOnce() -> String) {
        self.doubt.get_or_init(why);
    }

    /// A text is checked as it was sent, whatever it holds.
    fn as_sent<'v>(&self, value: &'v Value) -> Cow<'v, Value> {
        let inner = fields::plain(value);
        match self.originals.text(value).or_else(|| self.originals.text(inner)) {
            Some(text) => Cow::Owned(text.into()),
            None => Cow::Borrowed(inner),
        }
    }

    /// The value at a path without wildcards in the payload as it was sent.
    fn literal_at(&self, selectors: &[Selector<'_>]) -> Option<&Value> {
        let step = |value, selector: &Selector<'_>| match selector {
            Selector::Field(dot_path) => path::lookup(value, dot_path),
            Selector::Item(index) => Value::get(value, index),
            Selector::Each => None,
        };
        selectors.iter().try_fold(self.literal.as_deref()?, step)
    }

    /// Whether a list was a column until one of its cells was opened.
    fn was_column(&self, found: FieldValue<'_>) -> bool {
        let (Some(cells), Some(siblings)) = (found.value.as_array(), found.siblings) else {
            return false;
        };
        let is_as_long = |list: &&Vec<Value>| list.len() == cells.len();
        let mut columns = siblings.values().filter_map(Value::as_array).filter(is_as_long);
        cells.len() > 1
            && cells.iter().any(|cell| self.originals.text(cell).is_some())
            && columns.nth(1).is_some()
    }

    /// The first objection to a value, or to an item of it if it is a list.
    fn any_item(
        &self,
        value: &Value,
        objection: &dyn Fn(&Value) -> Option<String>,
    ) -> Option<String> {
        match value {
            Value::Null => None,
            Value::Array(items) => {
                items.iter().find_map(|item| self.any_item(&self.as_sent(item), objection))
            }
            _ => objection(value),
        }
    }
}

fn unchecked(why: &str) -> Finding {
    Finding::Failed(format!("{why}, so its fields cannot be checked"))
}

fn parse_check(node: &Node, report: &mut Report<'_>) -> Option<FieldCheck> {
    let known = ["path", "required", "min", "max", "max_length", "pattern", "message"];
    let fields = report.fields(node, &known)?;
    let path = report.required(node, &fields, "path")?;
    let mut check = FieldCheck {
        path: parse_path(path, report)?,
        required: false,
        min: None,
        max: None,
        max_length: None,
        pattern: None,
        message: None,
    };
    if let Some(message) = fields.get("message") {
        check.message = Some(report.text(message)?);
    }
    if let Some(flag) = fields.get("required") {
        check.required = report.flag(flag)?;
    }
    for (slot, key) in [(&mut check.min, "min"), (&mut check.max, "max")] {
        if let Some(bound) = fields.get(key) {
            *slot = Some(report.number(bound)?);
        }
    }
    if let (Some(min), Some(max)) = (&check.min, &check.max)
        && Decimal::parse(min) > Decimal::parse(max)
    {
        let message = format!("`min` {min} is more than `max` {max}: nothing passes");
        report.error(node, &message);
        return None;
    }
    if let Some(length) = fields.get("max_length") {
        check.max_length = Some(report.whole_number(length, u64::MAX)?);
    }
    if let Some(pattern) = fields.get("pattern") {
        let text = report.text(pattern)?;
        report.has_pattern(pattern)?;
        if let Err(error) = Pattern::new(&text) {
            report.error(pattern, &pattern_message(&error));
            return None;
        }
        check.pattern = Some(text);
    }
    Some(check)
}

/// The last line of a regex error has the message; the lines before it show the position.
fn pattern_message(error: &regex::Error) -> String {
    let text = error.to_string();
    let what = text.lines().last().unwrap_or_default();
    format!("not a regular expression: {}", what.trim_start_matches("error: "))
}

/// `report.path` knows only plain dot paths.
fn parse_path(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let path = report.text(node)?;
    let selectors = selector::parse(&path);
    if let Some(sign) = selector::foreign_separator(&path).filter(|_| selectors.is_ok()) {
        let message = format!(
            "`{sign}` is read as part of a field's name; separate nested names with dots, or \
             write the name as `[\"name\"]` if it has this character"
        );
        report.warn(node, &message);
    }
    match selectors.as_deref() {
        Ok([Selector::Field(plain)]) if *plain == path => return report.path(node),
        Ok(_) => {}
        Err(why) => {
            report.error(node, why);
            return None;
        }
    }
    let length = path.chars().count();
    if let Some(fault) = name_fault(&path).filter(|fault| {
        [1, length].contains(&fault.number) && !matches!(fault.character, '*' | '[' | ']')
    }) {
        report.error(node, &format!("the field has {fault}"));
        return None;
    }
    Some(path)
}

fn objection(
    check: &FieldCheck,
    selectors: &[Selector<'_>],
    pattern: Option<&Pattern>,
    source: &Source<'_>,
    named: bool,
) -> Option<String> {
    let name = &check.path;
    let mut found = Vec::new();
    let is_complete = fields::select(source.payload, selectors, &source.originals, &mut found);
    let literal = source.literal_at(selectors);
    let literal = literal.filter(|value| !value.is_array() && !value.is_object());
    let is_blank_cell =
        |found: &FieldValue<'_>| found.is_column && column_cells(found.value).any(path::is_missing);
    let is_there = is_complete || literal.is_some_and(|value| !path::is_missing(value));
    if check.required && (!is_there && source.is_whole || found.iter().any(is_blank_cell)) {
        return Some(format!("Field '{name}' is required but missing/empty"));
    }
    let of_value = |value: &Value| {
        let value = Some(source.as_sent(value)).filter(|value| !value.is_null())?;
        let bounds = |item: &Value| bounds_objection(check, item, source, named);
        let format = |item: &Value| pattern_objection(check, pattern, item, source, named);
        source
            .any_item(&value, &bounds)
            .or_else(|| length_objection(check, &value, named))
            .or_else(|| source.any_item(&value, &format))
    };
    let of_found = |found: FieldValue<'_>| {
        let (value, is_column) = (found.value, found.is_column || source.was_column(found));
        if !is_column || source.originals.text(value).is_some() {
            return of_value(value);
        }
        // Two lists of one length need not be columns.
        let of_list = value.is_array().then(|| length_objection(check, value, named));
        of_list.flatten().or_else(|| column_cells(value).find_map(of_value))
    };
    let mut objection =
        literal.and_then(of_value).or_else(|| found.iter().copied().find_map(of_found));
    if objection.is_none()
        && let Some(spelled) = fields::Wanted::from_spelled(name)
    {
        fields::visit(source.payload, Some(&spelled), &mut |_, _, value, _| {
            // What a limit means for a whole list depends on the path's wildcards.
            if objection.is_none() && !value.is_array() && !value.is_object() {
                objection = of_value(value);
            }
        });
    }
    if objection.is_none() && check.max.is_some() {
        if let [Selector::Field(dot_path)] = selectors {
            found.clear();
            fields::everywhere(source.payload, dot_path, &mut found);
        }
        check_other_amounts(check, &found, source, named);
    }
    objection
}

/// Holds amounts that one `max` cannot be right for: those in different currencies, and larger
/// ones in nested objects, which may be about something else.
fn check_other_amounts(
    check: &FieldCheck,
    found: &[FieldValue<'_>],
    source: &Source<'_>,
    named: bool,
) {
    let only_max = FieldCheck { min: None, ..check.clone() };
    let above = |item: &Value| {
        has_digits(item).then(|| bounds_objection(&only_max, item, source, named)).flatten()
    };
    let mut currencies = Currencies::default();
    for found in found {
        if let Some(why) = source.any_item(&source.as_sent(found.value), &above) {
            source.hold(|| format!("{why} in a nested object"));
        }
        found.add_currencies(&mut currencies);
        let items = found.value.as_array().into_iter().flatten();
        for amount in items.filter_map(Amount::from_value) {
            currencies.add_amount(&amount);
        }
    }
    if currencies.are_mixed() {
        source.hold(|| format!("Field '{}' has amounts in different currencies", check.path));
    }
}

fn bounds_objection(
    check: &FieldCheck,
    value: &Value,
    source: &Source<'_>,
    named: bool,
) -> Option<String> {
    if check.min.is_none() && check.max.is_none() || named && !value.is_number() {
        return None;
    }
    let name = &check.path;
    if !has_digits(value) {
        return Some(format!("Field '{name}' is not a number"));
    }
    let shown = || excerpt(path::shown(value).trim());
    let Some(Amount { number, .. }) = Amount::from_value(value) else {
        source.hold(|| format!("Field '{name}' value {} is not clearly a number", shown()));
        return None;
    };
    if let Some(max) = &check.max
        && Decimal::parse(max).is_none_or(|max| number > max)
    {
        return Some(format!("Field '{name}' value {} exceeds max {max}", shown()));
    }
    if let Some(min) = &check.min
        && Decimal::parse(min).is_none_or(|min| number < min)
    {
        return Some(format!("Field '{name}' value {} is below min {min}", shown()));
    }
    None
}

fn length_objection(check: &FieldCheck, value: &Value, named: bool) -> Option<String> {
    let (name, max) = (&check.path, check.max_length?);
    let length = match value {
        Value::String(text) => text.chars().count(),
        Value::Array(items) => items.len(),
        Value::Number(number) if !named => number.to_string().len(),
        Value::Object(_) if !named => {
            return Some(format!("Field '{name}' has no length"));
        }
        _ => return None,
    };
    let too_long = u64::try_from(length).is_ok_and(|length| length > max);
    too_long.then(|| format!("Field '{name}' length {length} exceeds max {max}"))
}

fn pattern_objection(
    check: &FieldCheck,
    pattern: Option<&Pattern>,
    value: &Value,
    source: &Source<'_>,
    named: bool,
) -> Option<String> {
    let (name, pattern) = (&check.path, pattern?);
    let matches = match value {
        Value::String(text) => pattern.is_match(text),
        _ if named => return None,
        Value::Number(number) => pattern.is_match(&number.to_string()),
        Value::Bool(flag) => pattern.is_match(if *flag { "true" } else { "false" }),
        _ => Some(false),
    };
    if matches.is_none() {
        source.hold(|| format!("Field '{name}' is not ASCII, which its long pattern requires"));
    }
    (matches == Some(false)).then(|| format!("Field '{name}' format invalid"))
}

#[cfg(test)]
mod tests;
