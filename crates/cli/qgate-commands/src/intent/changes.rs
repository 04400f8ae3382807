//! The old and new values of an intent in short, and who decided it.

use client::{Client, Request};
use qgate_terminal::failure::Failure;
use qgate_terminal::output::{Column, Output, cell, harmless, table_of};

/// The changes that one cell of a list names.
const IN_LINE_MAX: usize = 3;

const VALUES: &[Column<api::ValueChange>] = &[
    ("record", |row| cell(&row.record)),
    ("field", |row| cell(&row.field)),
    ("old value", |row| cell(&old(row))),
    ("new value", |row| cell(&new(row))),
    ("", |row| cell(&note(row))),
];

/// The changes of an intent that has a preview.
pub(super) async fn fetch(
    client: &Client,
    id: &str,
) -> Result<Option<api::ChangeSummary>, Failure> {
    let diff = Request::get(&["v1", "intents", id, "diff"]).query("summary", "true");
    Ok(client.fetch::<api::Diff>(diff.query("limit", "1")).await?.data.changes)
}

/// Prints the first changes as a table.
pub(super) fn print(output: Output, changes: &api::ChangeSummary) {
    if changes.count > 0 {
        output.say(&format!("\n{}", table_of(&changes.values, VALUES)));
        if let Some(rest) = rest(changes, changes.values.len()) {
            output.say(&harmless(&rest));
        }
    }
}

/// Prints what a person must not overlook among the changes, or beyond them.
pub(super) fn print_warnings(output: Output, changes: &api::ChangeSummary) {
    let unusual = changes.values.iter().find(|one| one.is_fivefold).map(unusual_words);
    for warning in unusual.into_iter().chain(beyond_sample(changes)) {
        output.say(&format!("\nwarning: {}", harmless(&warning)));
    }
}

pub(crate) fn unusual_words(change: &api::ValueChange) -> String {
    format!("unusually large change: {}", words(change))
}

/// The warning about the rows of a statement that its sample lacks.
pub(crate) fn beyond_sample(changes: &api::ChangeSummary) -> Option<String> {
    let fields = &changes.fivefold_beyond_sample;
    (!fields.is_empty()).then(|| {
        let fields = fields.join(", ");
        format!("rows that are not shown may have an unusually large change in {fields}")
    })
}

/// `+900 %, unusually large`. `amounts` are the old and the new value as JSON, if both are numbers.
pub(super) fn size_note(amounts: Option<[&str; 2]>, is_fivefold: bool) -> String {
    let percent = amounts.and_then(|texts| {
        let [old, new] = texts.map(|text| text.trim_matches('"').parse::<f64>().ok());
        let percent = (new? - old?) / old?.abs() * 100.0;
        (percent.is_finite() && percent.abs() >= 1.0).then(|| format!("{:+} %", percent.round()))
    });
    let mark = is_fivefold.then(|| "unusually large".to_owned());
    percent.into_iter().chain(mark).collect::<Vec<_>>().join(", ")
}

/// `BK-007 price: 34 -> 340`, and so on for the first changes.
pub(crate) fn in_line(changes: &api::ChangeSummary) -> String {
    if changes.count == 0 && !changes.is_sample {
        return "nothing changes".into();
    }
    let named = changes.values.iter().take(IN_LINE_MAX).map(words);
    let shown = changes.values.len().min(IN_LINE_MAX);
    named.chain(rest(changes, shown)).collect::<Vec<_>>().join("; ")
}

pub(crate) fn words(change: &api::ValueChange) -> String {
    let field = change.field.as_ref().map(|field| format!(" {field}")).unwrap_or_default();
    format!("{}{field}: {} -> {}", change.record, old(change), new(change))
}

/// Who decided, as the review page says it.
pub(super) fn decided_by(api::DecidedBy { kind, names }: &api::DecidedBy) -> String {
    let names = names.join(", ");
    match kind.as_str() {
        "approval" => format!("approved by {names}"),
        "confirmation" => format!("confirmed by {names}"),
        "rejection" => format!("rejected by {names}"),
        "cancellation" if names.is_empty() => "cancelled by the gate".into(),
        "cancellation" => format!("cancelled by {names}"),
        other => other.replace('_', " "),
    }
}

fn rest(changes: &api::ChangeSummary, shown: usize) -> Option<String> {
    match changes.count.saturating_sub(shown as u64) {
        _ if changes.is_sample => Some(match &changes.largest_change {
            Some(api::LargestChange { field, percent }) => {
                format!("and more, {field} by up to {percent} %")
            }
            None => "and more".into(),
        }),
        0 => None,
        more => Some(format!("and {more} more")),
    }
}

fn note(change: &api::ValueChange) -> String {
    size_note(change.is_amount.then(|| [old(change), new(change)]), change.is_fivefold)
}

fn old(change: &api::ValueChange) -> &str {
    change.before.as_deref().unwrap_or("(none)")
}

fn new(change: &api::ValueChange) -> &str {
    let absent = if change.operation == "delete" { "(deleted)" } else { "(known once it runs)" };
    change.after.as_deref().unwrap_or(absent)
}
