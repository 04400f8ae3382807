//! The stored tokens of OAuth grants, and the destinations that wait for a secret.

use types::codec::decode;
use types::{Digest, LogIndex, NamespaceId};

use crate::forms::intents::Head;
use crate::forms::secrets::TokenRow;
use crate::forms::{Fault, table};
use crate::query::read::Read;
use crate::query::state::row;

/// The log index at which a secret of a destination was last reported as unavailable, unless it has
/// become available since.
pub fn secret_unavailable_at(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    destination: &str,
) -> Result<Option<LogIndex>, Fault> {
    row(ledger, &table::secret_wait(namespace, destination), |bytes| decode(bytes, "secret wait"))
}

/// Whether a report of an unavailable secret covers an intent of this destination.
pub fn waits_for_secret(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    destination: &str,
    head: &Head,
) -> Result<bool, Fault> {
    let reported = secret_unavailable_at(ledger, namespace, destination)?;
    Ok(reported.is_some_and(|index| head.changed_index <= index))
}

/// The row of a grant.
pub fn oauth_tokens(
    ledger: &(impl Read + ?Sized),
    grant: &Digest,
) -> Result<Option<TokenRow>, Fault> {
    row(ledger, &table::oauth_tokens(grant), |bytes| decode(bytes, "OAuth tokens"))
}
