//! `qgate budget list`: how much of each budget is used, and when there is room again.

use api::field;
use clap::{Args, Subcommand};
use client::Request;
use qgate_terminal::failure::{Exit, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell, filled};
use serde_json::json;
use types::limits::PAGE_ROWS_MAX;

/// Amounts have their unit, and an erased key says so.
pub(crate) const BUDGETS: &[Column<api::Budget>] = &[
    ("gate", |row| cell(&row.gate)),
    ("budget", |row| cell(&row.budget)),
    ("key", |row| filled(row.key.as_deref().unwrap_or("(redacted)"))),
    ("used", |row| Some(amount(row, &row.used))),
    ("asked", |row| Some(amount(row, row.asked.as_ref()?))),
    ("max", |row| Some(amount(row, row.max.as_ref()?))),
    ("window", |row| cell(&row.window)),
    ("room again", |row| cell(&row.room_at.as_deref().or(row.exceeded.then_some("never")))),
];

/// Budgets.
#[derive(Debug, Subcommand)]
pub(crate) enum BudgetCommand {
    List(ListArgs),
}

/// List the active budgets, with the usage for each budget key, such as a customer.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate budget list --gate refunds --budget customer")]
pub(crate) struct ListArgs {
    /// Show only the budgets of this entry under `gates` in the policies, e.g. refunds
    #[arg(long, value_name = "NAME")]
    gate: Option<String>,
    /// Show only budgets with this name, e.g. customer
    #[arg(long, value_name = "NAME")]
    budget: Option<String>,
}

/// Runs `qgate budget …`.
pub(crate) async fn run(global: &Global, BudgetCommand::List(args): BudgetCommand) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    let (mut budgets, mut after) = (Vec::new(), None);
    loop {
        let request = Request::get(&["v1", "budgets"])
            .query_if("gate", args.gate.as_deref())
            .query_if("budget", args.budget.as_deref())
            .query_if("after", after)
            .query("limit", PAGE_ROWS_MAX.to_string());
        let mut page = client.fetch::<api::BudgetList>(request).await?;
        budgets.extend(page.take_rows());
        after = page.data.next;
        if after.is_none() {
            break;
        }
    }
    let body = json!({
        field!(api::BudgetList, budgets).name(): budgets,
        field!(api::BudgetList, next).name(): null,
    });
    let rows: Vec<_> = budgets.into_iter().map(|row| row.data).collect();
    // Only an intent asks for an amount.
    let columns: Vec<_> = BUDGETS.iter().copied().filter(|(title, _)| *title != "asked").collect();
    output.rows(&body, &rows, &columns);
    Ok(Exit::Done)
}

fn amount(budget: &api::Budget, amount: &str) -> String {
    budget.unit.as_ref().map_or(amount.to_owned(), |unit| format!("{amount} {unit}"))
}
