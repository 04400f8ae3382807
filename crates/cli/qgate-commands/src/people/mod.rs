//! Deciding together: `qgate queue`, `person`, `group`, `standing` and `delegation`.

pub(crate) mod accounts;
pub(crate) mod grants;
pub(crate) mod groups;
pub(crate) mod queue;
mod queue_amounts;
mod sent;

use std::io::IsTerminal as _;
use std::str::FromStr;

use qgate_terminal::failure::Failure;
use qgate_terminal::output::Output;
use types::ParseIdError;

use crate::intent::agreed;

/// An id of this type, as it is sent.
pub(crate) fn id<T: FromStr<Err = ParseIdError> + ToString>(text: &str) -> Result<String, String> {
    text.parse::<T>().map(|id| id.to_string()).map_err(|error| error.to_string())
}

/// Continues if the person at the terminal says yes; `instead` says what a script does.
pub(crate) fn confirm(output: Output, question: &str, instead: &str) -> Result<(), Failure> {
    if output.is_json() || !std::io::stdin().is_terminal() {
        let what = "no terminal to ask for confirmation: nothing was decided";
        return Err(Failure::usage(what).next(instead));
    }
    let is_agreed = agreed(question, &mut std::io::stdin().lock());
    if is_agreed { Ok(()) } else { Err(Failure::refused("nothing was decided")) }
}
