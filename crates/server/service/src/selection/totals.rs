//! `GET /v1/totals`: counts the intents of a selection by group, and sums their declared amounts.
//!
//! Invariant: each intent is in exactly one group.

use std::collections::BTreeSet;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use ledger::forms::Fault;
use ledger::query::{self, Read};
use payload_views::with_decimals;
use types::{IntentId, NamespaceId, Phase};

use crate::access::permission::Permission;
use crate::operation::{Operation, get};
use crate::request::call::Authed;
use crate::response::answer::Answered;
use crate::response::problem::Problem;
use crate::response::times::iso;
use crate::selection::meanings::StoredIntent;
use crate::selection::sums::Sums;
use crate::selection::values::{text, unknown};
use crate::selection::{self, Matcher, Selection};

const KEYS_MAX: usize = 3;
const KEY_NAMES: [&str; 7] =
    ["agent", "resource", "run", "outcome", "day", "month", "subject:NAME"];

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getTotals", "/v1/totals", Permission::ANY_KEY, totals)
            .summary("Count intents and sum their amounts")
            .query(selection::query![
                "group_by",
                "tz",
                "before",
                "archived",
                "consistency",
                "min_index"
            ]),
    ]
}

/// What intents are grouped by.
#[derive(PartialEq, Eq)]
enum Key {
    Agent,
    Resource,
    Run,
    Outcome,
    /// The time of the submit, in this format.
    Period(&'static str),
    Subject(String),
}

async fn totals(call: Authed) -> Answered<api::Totals> {
    let selection = Selection::from_call(&call)?;
    let before: Option<IntentId> = call.query_id("before")?;
    let group_by: Vec<String> = text(&call, "group_by")?
        .map_or_else(Vec::new, |names| names.split(',').map(|name| name.trim().into()).collect());
    if group_by.len() > KEYS_MAX {
        return Err(Problem::field("group_by", format!("expected at most {KEYS_MAX} names")));
    }
    let keys = group_by.iter().map(|name| Key::new(name)).collect::<Result<Vec<_>, _>>()?;
    let zone = text(&call, "tz")?
        .map_or(Ok(TimeZone::UTC), TimeZone::get)
        .map_err(|_| Problem::field("tz", "expected an IANA name, such as Europe/Berlin"))?;
    let archived = call.query_flag("archived")?;
    call.answer_aside(move |state, reader, _| {
        let mut matcher = Matcher::new(state, reader, &selection)?;
        let live_since = matcher.cover_archive(reader, archived)?;
        for key in &keys {
            if let Key::Subject(name) = key {
                matcher.source.require_subject("group_by", Some(name))?;
            }
        }
        let (mut sums, mut restricted) = (Sums::default(), 0);
        let next = matcher.scan(before, usize::MAX, &mut |head| {
            if !matcher.viewer.sight(&head)?.has_content() {
                restricted += 1;
                return Ok(());
            }
            let intent = StoredIntent::read(&matcher.source, &head)?;
            let mut part = totals_of(&intent, &keys, &zone)?;
            add_effect(&mut part, state, reader.namespace, &intent)?;
            if keys.contains(&Key::Agent) {
                let agent = query::agent(state, reader.namespace, head.agent)?;
                part.agent_name = agent.map(|agent| agent.name);
            }
            sums.add(part);
            Ok(())
        })?;
        let next = next.map(|id| id.to_string());
        let (group_by, groups) = (group_by.clone(), sums.into_groups());
        Ok(api::Totals { group_by, groups, restricted, next, live_since })
    })
    .await
}

fn totals_of(
    intent: &StoredIntent<'_>,
    keys: &[Key],
    zone: &TimeZone,
) -> Result<api::TotalsGroup, Fault> {
    let (head, content) = (intent.head, &intent.content);
    let amount = intent.amount()?.unwrap_or(Ok(None));
    let unknown_amounts = u64::from(amount.is_err());
    let amount = amount.ok().flatten().map(|money| api::AmountSum {
        sum: with_decimals(&money.value, Some(money.decimals)),
        currency: money.currency,
        intents: 1,
    });
    Ok(api::TotalsGroup {
        keys: keys.iter().map(|key| key.value(intent, zone)).collect::<Result<_, _>>()?,
        agent_name: None,
        intents: 1,
        records: content.proposal.record_count_claim.max(content.record_count).unwrap_or(0),
        outcomes: [(head.phase.name().to_owned(), 1)].into(),
        undone: 0,
        first_at: iso(head.submitted_at),
        last_at: iso(head.submitted_at),
        amounts: amount.into_iter().collect(),
        unknown_amounts,
    })
}

/// Adds what the request does not say: the rows of a statement, and whether it was undone.
fn add_effect(
    part: &mut api::TotalsGroup,
    state: &dyn Read,
    namespace: NamespaceId,
    intent: &StoredIntent<'_>,
) -> Result<(), Fault> {
    let (head, proposal) = (intent.head, &intent.content.proposal);
    if intent.content.decision.rows.is_some()
        && proposal.undoes.is_none()
        && query::serving(state, namespace, &proposal.destination)?
            .is_some_and(|found| found.takes_statements())
    {
        part.records = gate::rollbacks::statement_rows(state, namespace, head)?;
    }
    if head.phase == Phase::Succeeded && head.undone_by.is_some() {
        part.undone = query::undone_by(state, namespace, head)?.is_some().into();
    }
    Ok(())
}

impl Key {
    fn new(name: &str) -> Result<Self, Problem> {
        Ok(match name {
            "agent" => Self::Agent,
            "resource" => Self::Resource,
            "run" => Self::Run,
            "outcome" => Self::Outcome,
            "day" => Self::Period("%Y-%m-%d"),
            "month" => Self::Period("%Y-%m"),
            _ => match name.strip_prefix("subject:") {
                Some(subject) => Self::Subject(subject.into()),
                None => return Err(unknown("group_by", name, &KEY_NAMES)),
            },
        })
    }

    fn value(&self, intent: &StoredIntent<'_>, zone: &TimeZone) -> Result<Option<String>, Fault> {
        Ok(match self {
            Self::Agent => Some(intent.head.agent.to_string()),
            Self::Resource => Some(intent.content.proposal.destination.clone()),
            Self::Run => intent.content.run().map(Into::into),
            Self::Outcome => Some(intent.head.phase.name().into()),
            Self::Period(format) => i64::try_from(intent.head.submitted_at.0)
                .ok()
                .and_then(|ms| Timestamp::from_millisecond(ms).ok())
                .map(|time| zone.to_datetime(time).strftime(format).to_string()),
            Self::Subject(name) => {
                let named = intent.subjects()?.into_iter().filter(|one| one.name == *name);
                let mut ids: BTreeSet<_> = named.flat_map(|one| one.ids).collect();
                // The amount of a batch cannot be divided among its subjects.
                if ids.len() > 1 { Some("(several)".into()) } else { ids.pop_first() }
            }
        })
    }
}
