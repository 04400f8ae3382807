//! The valid query parameters of each route. Unknown ones are refused, since ignoring a misspelled
//! filter such as `?stauts=held` would return everything.

use crate::request::fields;
use crate::response::problem::Problem;

/// Parameters of every read, and of every change that returns state.
const EVERYWHERE: [&str; 2] = ["consistency", "min_index"];

/// Fails with 400 for an unknown parameter, and names the nearest valid one or all of them.
pub(crate) fn check(names: &[&'static str], query: &[(String, String)]) -> Result<(), Problem> {
    let more = EVERYWHERE.into_iter().filter(|name| !names.contains(name));
    let valid = names.iter().copied().chain(more);
    let unknown = query.iter().find(|(name, _)| valid.clone().all(|known| known != name));
    let Some((name, _)) = unknown else { return Ok(()) };
    // Only short names can resemble a known one.
    let shown: String = name.chars().take(64).collect();
    let message = match fields::nearest(&shown, valid.clone()) {
        Some(nearest) => format!("no such query parameter; did you mean `{nearest}`?"),
        None => format!("no such query parameter; there are {}", Vec::from_iter(valid).join(", ")),
    };
    Err(Problem::field(shown, message))
}
