//! The restore that created a cluster.

use types::codec::decode;

use crate::query::state::row;
use crate::read::{Fault, Read};
use crate::rows::restore::RestoreRow;
use crate::table::{Meta, inline};

/// `None` if the cluster was never restored, or only by a release up to `ed34ae8`.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn last_restore(ledger: &(impl Read + ?Sized)) -> Result<Option<RestoreRow>, Fault> {
    row(ledger, &inline::meta(Meta::Restore), |bytes| decode(bytes, "restore"))
}
