//! `qgate intent totals`: counts the intents of a selection by group, and sums their amounts.
//!
//! Invariant: the totals cover the whole selection, and a warning names what the sums leave out.

use std::collections::BTreeSet;

use clap::Args;
use client::Request;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Output, harmless, json};
use qgate_terminal::sheet::{Cell, Sheet};
use service::Sums;

use crate::selection::{ArchivedArg, SelectionArgs, note_archived};

/// The columns after those of the keys.
const COLUMNS: [&str; 6] = ["intents", "sum", "currency", "unknown_amounts", "first", "last"];

/// Count intents, and sum the amounts that the policy declares for them. Each currency has a row
/// of its own.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate intent totals --agent crm-bot --since 3d --by run\n  \
    qgate intent totals --resource billing.refund --outcome succeeded --by month,agent -o csv")]
pub(crate) struct TotalsArgs {
    /// Group by up to three of `agent`, `resource`, `run`, `outcome`, `day`, `month` and
    /// `subject:NAME`, e.g. month,agent
    #[arg(long, value_name = "KEYS")]
    by: Vec<String>,
    #[command(flatten)]
    selection: SelectionArgs,
    #[command(flatten)]
    scope: ArchivedArg,
}

pub(super) async fn run(global: &Global, args: TotalsArgs) -> Outcome {
    let (client, output, zone) = (global.client()?, global.output(), args.selection.period.zone());
    let selection = args.selection.resolve(&client).await?;
    let request = Request::get(&["v1", "totals"])
        .selection(&selection)
        .query_if("archived", args.scope.archived.then_some("true"))
        .query("group_by", args.by.join(","))
        .query_if("tz", zone.iana_name());
    let (mut sums, mut totals) = (Sums::default(), api::Totals::default());
    loop {
        let request = request.clone().query_if("before", totals.next.take());
        let page: api::Totals = client.fetch(request).await?.data;
        page.groups.into_iter().for_each(|group| sums.add(group));
        totals.restricted += page.restricted;
        totals.live_since = page.live_since;
        (totals.group_by, totals.next) = (page.group_by, page.next);
        if totals.next.is_none() {
            break;
        }
    }
    totals.groups = sums.into_groups();
    match totals.group_by.len() {
        _ if output.is_json() => json(&serde_json::json!(totals)),
        0 => print::<6>(output, &zone, &totals)?,
        1 => print::<7>(output, &zone, &totals)?,
        2 => print::<8>(output, &zone, &totals)?,
        _ => print::<9>(output, &zone, &totals)?,
    }
    warn(output, &totals, selection.outcome.is_some());
    Ok(Exit::Done)
}

fn print<const N: usize>(
    output: Output,
    zone: &TimeZone,
    totals: &api::Totals,
) -> Result<(), Failure> {
    let invalid = || Failure::refused("the gate sent invalid totals");
    // A table leaves out columns that end in `_id`, as the name of a subject may.
    let keys = totals.group_by.iter().map(|key| harmless(key.trim_end_matches("_id")));
    let columns: Vec<&'static str> = keys.map(|key| &*key.leak()).chain(COLUMNS).collect();
    let mut sheet = Sheet::<N>::new(output, zone, columns.try_into().map_err(|_| invalid())?);
    for group in &totals.groups {
        for row in rows(&totals.group_by, group).ok_or_else(invalid)? {
            sheet.push(row.try_into().map_err(|_| invalid())?)?;
        }
    }
    sheet.finish()
}

/// One row for each currency, and one for the intents without an amount.
fn rows(group_by: &[String], group: &api::TotalsGroup) -> Option<Vec<Vec<Cell>>> {
    let keys = group_by.iter().zip(&group.keys).map(|(name, key)| {
        Cell::from(group.agent_name.as_deref().filter(|_| name == "agent").or(key.as_deref()))
    });
    let times: [Timestamp; 2] = [group.first_at.parse().ok()?, group.last_at.parse().ok()?];
    let row = |cells: [Cell; 4]| -> Vec<Cell> {
        keys.clone().chain(cells).chain(times.map(Cell::Time)).collect()
    };
    let (mut rows, mut rest) = (Vec::new(), group.intents);
    for amount in &group.amounts {
        let sum = Cell::Decimal(amount.sum.parse().ok()?);
        rows.push(row([amount.intents.into(), sum, amount.currency.as_str().into(), Cell::Empty]));
        rest = rest.checked_sub(amount.intents)?;
    }
    if rest > 0 {
        let unknown = (group.unknown_amounts > 0).then_some(group.unknown_amounts);
        rows.push(row([rest.into(), Cell::Empty, Cell::Empty, unknown.into()]));
    }
    Some(rows)
}

fn warn(output: Output, totals: &api::Totals, has_outcome: bool) {
    note_archived(output, totals.live_since.as_deref());
    let unknown: u64 = totals.groups.iter().map(|group| group.unknown_amounts).sum();
    if unknown > 0 {
        output.remark(&format!("warning: erased or unreadable amounts are left out: {unknown}"));
    }
    if let hidden @ 1.. = totals.restricted {
        output.remark(&format!("warning: intents that you may not see are left out: {hidden}"));
    }
    let summed = totals.groups.iter().filter(|group| !group.amounts.is_empty());
    let mut phases: BTreeSet<&str> =
        summed.flat_map(|group| group.outcomes.keys()).map(String::as_str).collect();
    phases.remove("succeeded");
    if !phases.is_empty() && !has_outcome && totals.group_by.iter().all(|key| key != "outcome") {
        let phases = harmless(&Vec::from_iter(phases).join(", "));
        output.remark(&format!(
            "warning: this includes intents that are {phases}; add --outcome succeeded for what \
             was carried out"
        ));
    }
}
