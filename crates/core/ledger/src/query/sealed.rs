//! Data that the nodes have sealed with their data key: it shows whether a key is the right one.

use alloc::vec::Vec;

use types::NamespaceId;
use types::codec::{CodecError, decode};

use crate::query::state::{go_on, namespaces};
use crate::read::{Direction, Fault, Read};
use crate::rows::link::LinkRow;
use crate::rows::order::OrderRow;
use crate::rows::outward::WebhookRow;
use crate::table;
use crate::table::Table;

/// One sealed value, if there is any. May read every order that there is.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn sealed(ledger: &(impl Read + ?Sized)) -> Result<Option<Vec<u8>>, Fault> {
    let token = |row: &[u8]| decode::<LinkRow>(row, "approval link").map(|row| row.token_sealed);
    if let Some(found) = first(ledger, NamespaceId::CLUSTER, Table::Links, token)? {
        return Ok(Some(found));
    }
    for namespace in namespaces(ledger)? {
        let secret = |row: &[u8]| decode::<WebhookRow>(row, "webhook").map(|row| row.secret_sealed);
        let token = |row: &[u8]| decode::<OrderRow>(row, "order").map(|row| row.token_sealed);
        let found = match first(ledger, namespace.id, Table::Webhooks, secret)? {
            None => first(ledger, namespace.id, Table::Orders, token)?,
            found => found,
        };
        if found.is_some() {
            return Ok(found);
        }
    }
    Ok(None)
}

/// The sealed value in the first row of a table that has one.
fn first(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    table: Table,
    read: impl Fn(&[u8]) -> Result<Vec<u8>, CodecError>,
) -> Result<Option<Vec<u8>>, Fault> {
    let prefix = table::prefix(namespace, table);
    let mut found = Ok(Vec::new());
    ledger.scan(&prefix, &table::end_of(&prefix), Direction::Ascending, &mut |_, row| {
        found = read(row);
        go_on(found.as_ref().is_ok_and(Vec::is_empty))
    })?;
    Ok(Some(found?).filter(|sealed| !sealed.is_empty()))
}
