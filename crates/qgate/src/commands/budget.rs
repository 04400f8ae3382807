//! `qgate budget list`: how much of each budget is used, and when there is room again.

use clap::{Args, Subcommand};
use client::{Request, Shape};
use serde_json::{Value, json};
use types::limits::PAGE_ROWS_MAX;

use crate::terminal::failure::{Exit, Outcome};
use crate::terminal::global::Global;
use crate::terminal::output::Column;

const LISTED: &[Column] = &[
    ("gate", &["gate"]),
    ("budget", &["budget"]),
    ("key", &["key"]),
    ("used", &["used"]),
    ("max", &["max"]),
    ("window", &["window"]),
    ("room again", &["room_at"]),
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
    /// Show only the budgets of this gate in the policies, e.g. refunds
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
            .query("limit", PAGE_ROWS_MAX.to_string())
            .expecting(&[("budgets", Shape::List)]);
        let page = client.send(request).await?.body;
        let rows = page["budgets"].as_array().into_iter().flatten();
        budgets.extend(rows.map(|row| if output.is_json() { row.clone() } else { shown(row) }));
        after = page["next"].as_str().map(str::to_owned);
        if after.is_none() {
            break;
        }
    }
    output.rows(&json!({ "budgets": budgets, "next": null }), "budgets", LISTED);
    Ok(Exit::Done)
}

/// One key of a budget for people: amounts have their unit, and an erased key says so.
pub(crate) fn shown(budget: &Value) -> Value {
    let amount = |name: &str| {
        let amount = budget[name].as_str()?;
        Some(budget["unit"].as_str().map_or(amount.to_owned(), |unit| format!("{amount} {unit}")))
    };
    let key = budget["key"].as_str().unwrap_or("(redacted)");
    let never = (budget["exceeded"] == true).then_some("never");
    json!({
        "gate": budget["gate"],
        "budget": budget["budget"],
        "key": Some(key).filter(|key| !key.is_empty()),
        "used": amount("used"),
        "asked": amount("asked"),
        "max": amount("max"),
        "window": budget["window"],
        "room_at": budget["room_at"].as_str().or(never),
    })
}
