//! What an intent was judged with besides its payload: the agent's context, look-ups and budgets.

use std::collections::BTreeSet;

use qgate_terminal::output::{Column, Output, cell, harmless, table_of};
use serde_json::json;

use crate::budget::BUDGETS;

/// The characters of a record that its row shows.
const RECORD_CHARS_MAX: usize = 200;

const LOOKUPS: &[Column<(api::Lookup, String)>] = &[
    ("look-up", |row| cell(&row.0.name)),
    ("destination", |row| cell(&row.0.destination)),
    ("keys", |row| cell(&row.0.keys)),
    ("answer", |row| cell(&row.1)),
];

/// Prints those of them that the intent has. `all` is the command that shows everything.
pub(super) fn print(output: Output, intent: &api::Intent, all: &str) {
    output.value("context (the agent's claim, not verified)", &intent.context, all);
    for (lookups, title) in
        [(&intent.lookups, "read at"), (&intent.lookups_before_run, "read again at")]
    {
        let Some(Some(api::Lookups { answers, previous, read_at, .. })) = lookups else { continue };
        let table = |answers: &[api::Lookup]| {
            let rows: Vec<_> = answers.iter().map(|one| (one.clone(), lookup(one, all))).collect();
            table_of(&rows, LOOKUPS)
        };
        output.say(&format!("\nlook-ups, {title} {}", harmless(read_at)));
        output.say(&table(answers));
        let bound: BTreeSet<String> = answers
            .iter()
            .flat_map(|one| one.bound.iter().map(|pointer| format!("{}{pointer}", one.name)))
            .collect();
        if !bound.is_empty() {
            let bound = Vec::from_iter(bound).join(", ");
            output.say(&format!("an approval is bound to {}", harmless(&bound)));
        }
        if !previous.is_empty() {
            output.say("\nlook-ups before it was held again");
            output.say(&table(previous));
        }
    }
    if let Some(budgets) = intent.budgets.as_ref().filter(|budgets| !budgets.is_empty()) {
        output.say("\nbudgets");
        output.say(&table_of(budgets, BUDGETS));
    }
    if let Some(api::ShadowDecision { outcome, reasons }) = &intent.shadow {
        output
            .say(&format!("\ngates in shadow mode, not enforced: {}", harmless(outcome.as_str())));
        crate::common::reasons(output, reasons);
    }
}

fn lookup(answer: &api::Lookup, all: &str) -> String {
    match answer.status {
        api::LookupStatus::Found => {
            let record = json!(answer.value).to_string();
            match record.char_indices().nth(RECORD_CHARS_MAX) {
                Some((end, _)) => format!("{} ... all of it: {all}", &record[..end]),
                None => record,
            }
        }
        api::LookupStatus::NotFound => "not found".to_owned(),
        _ => format!("failed: {}", answer.error.as_deref().unwrap_or("-")),
    }
}
