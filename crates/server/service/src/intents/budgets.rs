//! Budgets in responses: how much of each key is used, and when there is room again.
//!
//! Invariant: amounts are exact decimal strings, since a JSON number may be rounded by its reader.

use ledger::forms::Fault;
use ledger::query::{self, BudgetPage, BudgetState};
use policy::budgets::Measure;
use types::{Digest, Role};

use crate::access::permission::Permission;
use crate::access::reader::Visibility;
use crate::approvals::decide::parse_digest;
use crate::operation::{Operation, get};
use crate::request::call::Authed;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::times::iso;

/// Query parameters of the list.
pub(crate) const QUERY: &[&str] = &["gate", "budget", "after", "limit", "consistency", "min_index"];

/// Keys on a page without `limit`.
const PAGE_ROWS: u64 = 100;

const LIST: Permission =
    Permission::role(Role::may_read_all, "budgets need a key of role reviewer, auditor or admin");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listBudgets", "/v1/budgets", LIST, list)
            .summary("List budgets and their current usage")
            .query(QUERY),
    ]
}

/// One key of one budget.
pub(crate) fn budget_view(state: &BudgetState) -> api::Budget {
    api::Budget {
        gate: state.gate.clone(),
        budget: state.budget.name.clone(),
        key: state.key.clone(),
        used: state.used.to_string(),
        asked: state.asked.map(|asked| asked.to_string()),
        max: state.max.map(|max| max.to_string()),
        unit: state.budget.unit().map(Into::into),
        sum: match &state.budget.measure {
            Measure::Sum(sum) => Some(sum.clone()),
            Measure::Count | Measure::Distinct(_) => None,
        },
        window: state.budget.window.to_string(),
        exceeded: state.is_exceeded,
        room_at: state.room_at.map(iso),
        outcome: if state.budget.blocks { api::Outcome::Block } else { api::Outcome::Hold },
        file: state.place.file.clone(),
        line: state.place.line,
    }
}

async fn list(call: Authed) -> Answered<api::BudgetList> {
    let filter =
        |name| call.query(name).map(|text| text.filter(|text| !text.is_empty()).map(str::to_owned));
    let (gate, budget) = (filter("gate")?, filter("budget")?);
    let after = filter("after")?.as_deref().map(cursor).transpose()?;
    let limit = call.limit(PAGE_ROWS)?;
    let (namespace, now) = (call.namespace(), call.app.gate.now());
    let read = call.read_aside(call.freshness()?, move |state, reader, progress| {
        let (set, viewer) = (query::policy_set(state, namespace)?, reader.viewer(state)?);
        let mut hidden_gates = Vec::new();
        for gate in &set.gates {
            if let Some(visible_to) = &gate.visible_to
                && !viewer.is_admitted(&visible_to.groups)?
            {
                hidden_gates.push(gate.name.as_str());
            }
        }
        let is_wanted = |of_gate: &str, name: &str| {
            gate.as_deref().is_none_or(|gate| gate == of_gate)
                && budget.as_deref().is_none_or(|budget| budget == name)
                && !hidden_gates.contains(&of_gate)
        };
        let now = now.max(progress.time);
        let read =
            |after| query::budget_page(state, namespace, now, &set, &is_wanted, after, limit);
        let page =
            if viewer.is_limited() { visible_page(&viewer, after, read)? } else { read(after)? };
        let budgets = page.states.iter().map(budget_view).collect();
        Ok(Answer::ok(&api::BudgetList { budgets, next: page.next.map(|next| next.to_string()) }))
    });
    read.await.map(|(answer, point)| answer.at(point))
}

/// The next page without the keys of hidden intents. Its cursor is that of a key that it shows,
/// because a key can be guessed from its digest.
fn visible_page(
    viewer: &Visibility<'_>,
    mut after: Option<Digest>,
    read: impl Fn(Option<Digest>) -> Result<BudgetPage, Fault>,
) -> Result<BudgetPage, Fault> {
    let mut states = Vec::new();
    loop {
        let page = read(after)?;
        for state in page.states {
            if state.last.map_or(Ok(true), |id| viewer.sees(id))? {
                states.push(state);
            }
        }
        after = page.next;
        if after.is_none() || !states.is_empty() {
            let next = after.and(states.last()).map(|state| state.account);
            return Ok(BudgetPage { states, next });
        }
    }
}

fn cursor(text: &str) -> Result<Digest, Problem> {
    let account = Some(parse_digest(text)).filter(|account| account.to_string() == text);
    account.ok_or_else(|| Problem::field("after", "expected the `next` of an earlier page"))
}
