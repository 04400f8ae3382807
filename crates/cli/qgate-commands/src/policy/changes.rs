//! Prints the result of a backtest for people.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use qgate_terminal::layout::terminal_width;
use qgate_terminal::output::{harmless, line, table_of_texts};

/// Prints the totals, and then each group of changes with its examples.
pub(super) fn print(result: &api::Backtest, zone: &TimeZone) {
    let api::Backtest { since, until, judged, changed, not_judged, .. } = result;
    let (since, until) = (local(since, zone), local(until, zone));
    let zone_name = zone.iana_name().unwrap_or("UTC");
    line(&format!("Judged {} from {since} to {until} ({zone_name}).", intents(*judged)));
    let missing = counted(&[
        (not_judged.redacted, "redacted"),
        (not_judged.missing_lookup, "without a recorded look-up"),
        (not_judged.missing_preview, "without a recorded preview"),
        (not_judged.incomplete_counters, "with incomplete counters"),
    ]);
    if !missing.is_empty() {
        line(&format!("Not judged: {missing}."));
    }
    if result.refused_duplicates > 0 {
        let count = result.refused_duplicates;
        line(&format!("Refused as duplicates, and so not stored or judged: {count}."));
    }
    match changed {
        0 if *judged == 0 => {}
        0 => line("No decision would change."),
        _ => line(&format!("The decision would change for {}.", intents(*changed))),
    }
    result.waiting.iter().for_each(print_waiting);
    result.changes.iter().for_each(|change| print_change(change, zone));
    if !result.unmatched.is_empty() {
        line("");
        line(unmatched_heading(&result.since, result.live_since.as_deref()));
    }
    for note in &result.unmatched {
        line(&harmless(&format!("  {}:{}: {}", note.file, note.line, note.message)));
    }
}

fn print_waiting(api::BacktestWaiting { judged, stopped, not_judged }: &api::BacktestWaiting) {
    if *judged > 0 {
        line(&format!("Open intents that would be blocked or held again: {stopped} of {judged}."));
    }
    if *not_judged > 0 {
        line(&format!("Open intents that could not be judged: {not_judged}."));
    }
}

/// `live_since` is also present if only the counters reach back into the archive. Times of the API
/// sort as text.
fn unmatched_heading(since: &str, live_since: Option<&str>) -> &'static str {
    if live_since.is_some_and(|start| since <= start) {
        "These parts of the policies matched no recent intent, but may match archived ones:"
    } else {
        "These parts of the policies matched nothing, so check them for mistakes:"
    }
}

fn print_change(change: &api::BacktestChange, zone: &TimeZone) {
    let api::BacktestChange { before, after, rule, .. } = change;
    let how = match change.approvals_before.zip(change.approvals_after) {
        Some((before, after)) => format!("hold, approvals {before} -> {after}"),
        None => format!("{before} -> {after}"),
    };
    let owner = match (&change.gate, &change.policy) {
        (Some(gate), _) => format!("of the gate {gate}"),
        (None, Some(policy)) => format!("of the policy {policy}"),
        (None, None) => "(built in)".into(),
    };
    let place =
        change.file.as_ref().zip(change.line).map(|(file, line)| format!(", {file}:{line}"));
    let verb = match change {
        api::BacktestChange { is_earlier_rule: true, .. } => "no longer by",
        api::BacktestChange { approvals_after: Some(_), .. } => "still held by",
        _ => "by",
    };
    line("");
    line(&harmless(&format!("{how}: {}", intents(change.intents))));
    line(&harmless(&format!("  {verb} {rule} {owner}{}", place.unwrap_or_default())));
    if let Some(people) = &change.people {
        let decided = counted(&[
            (people.approved, "approved"),
            (people.confirmed.unwrap_or(0), "confirmed by the agent's owner"),
            (people.standing_approval, "under a standing approval"),
            (people.rejected, "rejected"),
            (people.undecided, "expired or cancelled"),
            (people.waiting, "still held"),
        ]);
        line(&format!("  what people decided: {decided}"));
    }
    let titles = ["example", "submitted", "agent", "resource", "phase", "message"];
    let rows = change.examples.iter().cloned().map(|one| {
        let (id, at) = (Some(one.intent_id), Some(local(&one.submitted_at, zone)));
        let phase = Some(one.phase.to_string());
        vec![id, at, one.agent_name, Some(one.resource), phase, one.message]
    });
    let table = table_of_texts(titles.into_iter().map(String::from), rows, terminal_width(2));
    table.lines().for_each(|text| line(&format!("  {text}")));
}

/// A list such as "3 approved, 1 rejected", without the counts that are zero.
fn counted(counts: &[(u64, &str)]) -> String {
    let present = counts.iter().filter(|(count, _)| *count > 0);
    present.map(|(count, what)| format!("{count} {what}")).collect::<Vec<_>>().join(", ")
}

fn intents(count: u64) -> String {
    format!("{count} {}", if count == 1 { "intent" } else { "intents" })
}

fn local(time: &str, zone: &TimeZone) -> String {
    match time.parse::<Timestamp>() {
        Ok(time) => time.to_zoned(zone.clone()).strftime("%Y-%m-%d %H:%M").to_string(),
        Err(_) => harmless(time),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn period_cut_by_the_archive_suggests_no_mistake() {
        let (earlier, since) = ("2027-01-01T00:00:00.000Z", "2027-01-02T00:00:00.000Z");
        for (live_since, suggests) in [(None, true), (Some(earlier), true), (Some(since), false)] {
            assert_eq!(unmatched_heading(since, live_since).contains("mistakes"), suggests);
        }
    }
}
