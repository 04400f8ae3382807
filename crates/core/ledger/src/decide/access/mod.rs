//! How access ends: suspensions, refused sign-ins, and logouts by the identity provider. All of it
//! needs feature level 11. Refused actions and disclosures are recorded here too.

pub(crate) mod actions;
pub(crate) mod credential;
pub(crate) mod disclosures;
pub(crate) mod logout;
pub(crate) mod principals;
pub(crate) mod refused;
mod suspension;

use types::Stamp;

use crate::decide::transition::Transition;
use crate::forms::access::ChangeAccess;
use crate::forms::{Envelope, Stop};
use crate::query::Read;

/// Runs one [`ChangeAccess`].
///
/// # Errors
/// Only a redaction can be refused.
pub(crate) fn change(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ChangeAccess,
) -> Result<Transition, Stop> {
    let (namespace, now) = (envelope.namespace, stamp.time);
    match command {
        ChangeAccess::Refused(refusal) => Ok(refused::record(ledger, namespace, refusal, now)?),
        ChangeAccess::LoggedOut(token) => Ok(logout::end(ledger, namespace, token, now)?),
        ChangeAccess::ActionRefused(action) => Ok(actions::record(ledger, namespace, action, now)?),
        ChangeAccess::Disclosed(read) => Ok(disclosures::record(ledger, namespace, *read, now)?),
        ChangeAccess::Redact(entries, why) => {
            refused::redact(ledger, stamp, envelope, entries, why)
        }
    }
}
