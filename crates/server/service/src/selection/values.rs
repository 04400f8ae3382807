//! Reads the values of filters.
//!
//! Invariant: a name that no principal has, or that several have, is an error. It never selects
//! nothing, or the intents of the wrong agent.

use ledger::query::{self, Read};
use types::limits::PAGE_ROWS_MAX;
use types::{AgentId, LogTime, Phase};

use crate::access::reader::Reader;
use crate::request::call::Call;
use crate::request::fields::nearest;
use crate::response::problem::Problem;
use crate::response::times::read_time;

/// The number of ids that the error for an ambiguous name lists.
const NAMESAKES_SHOWN: usize = 10;

/// The id of the principal that a parameter names.
pub(crate) fn principal(
    state: &dyn Read,
    reader: &Reader,
    field: &'static str,
    name: &str,
) -> Result<AgentId, Problem> {
    let not_an_id = match name.parse() {
        Ok(id) => return Ok(id),
        Err(error) => error,
    };
    if !reader.role.may_read_all() {
        let other = || Problem::field(field, format!("this is not your name, and {not_an_id}"));
        return (reader.name == name).then_some(reader.id).ok_or_else(other);
    }
    let limit = usize::try_from(PAGE_ROWS_MAX).unwrap_or(usize::MAX);
    let (mut ids, mut after) = (Vec::new(), None);
    loop {
        let page = query::agents(state, reader.namespace, after, limit)?;
        ids.extend(page.iter().filter(|row| row.name == name).map(|row| row.id));
        after = page.last().map(|row| row.id);
        if page.len() < limit {
            break;
        }
    }
    let message = match ids[..] {
        [id] => return Ok(id),
        [] => format!("no agent or person has this name, and it is {not_an_id}"),
        _ => {
            let ids: Vec<_> = ids.iter().take(NAMESAKES_SHOWN).map(ToString::to_string).collect();
            format!("several agents or people have this name; use an id: {}", ids.join(", "))
        }
    };
    Err(Problem::field(field, message))
}

pub(crate) fn phase(field: &str, name: &str) -> Result<Phase, Problem> {
    let phase = Phase::ALL.into_iter().find(|phase| phase.name() == name);
    phase.ok_or_else(|| unknown(field, name, &Phase::ALL.map(Phase::name)))
}

/// A time or a date.
pub(crate) fn instant(field: &str, text: Option<&str>) -> Result<Option<LogTime>, Problem> {
    text.map(read_time).transpose().map_err(|error| Problem::field(field, error.to_string()))
}

/// A parameter that is text; an empty one is absent.
pub(crate) fn text<'c>(call: &'c Call, name: &'static str) -> Result<Option<&'c str>, Problem> {
    Ok(call.query(name)?.filter(|text| !text.is_empty()))
}

/// 400 with the nearest valid value, or the list of all if they are few.
pub(crate) fn unknown(field: &str, found: &str, valid: &[&str]) -> Problem {
    let shown: String = found.chars().take(64).collect();
    let message = match nearest(&shown, valid.iter().copied()) {
        Some(nearest) => format!("there is no `{shown}`; did you mean `{nearest}`?"),
        None => format!("there is no `{shown}`; there are {}", valid.join(", ")),
    };
    Problem::field(field, message)
}
