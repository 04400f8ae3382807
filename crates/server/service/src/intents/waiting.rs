//! What an open intent waits for, as JSON.

use ledger::forms::intents::WaitingFor;
use types::Role;

/// Whom data has named says something about that data, so agents do not learn who is asked.
pub(crate) fn view(waiting: &WaitingFor, reader: Role) -> api::WaitingFor {
    api::WaitingFor {
        kind: waiting.kind().into(),
        cause: waiting.cause().map(Into::into),
        message: waiting.message().into(),
        approvers: match waiting {
            WaitingFor::People(names) if reader.may_read_all() => names.clone(),
            _ => Vec::new(),
        },
    }
}
