//! What the cluster knows about the nodes' secrets, from feature level 10 on: the encrypted tokens
//! of OAuth grants, and the destinations that wait for a secret.
//!
//! Invariant: nothing here holds a secret in plain text, and nothing here enters the audit log.

pub(crate) mod forms;
pub(crate) mod tokens;
pub(crate) mod waits;

use types::codec::encode;
use types::{NamespaceId, Stamp};

use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::secrets::forms::SecretEvent;
use crate::table;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_secret(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &SecretEvent,
    ) -> Result<(), Fault> {
        match event {
            SecretEvent::TokensChanged(grant, row) => {
                self.ledger.put(table::oauth_tokens(grant), encode(row));
            }
            SecretEvent::TokensDropped(grant) => self.ledger.delete(table::oauth_tokens(grant)),
            SecretEvent::Unavailable(destination) => {
                self.ledger.put(table::secret_wait(namespace, destination), encode(&stamp.index));
            }
            SecretEvent::Available(destination) => {
                self.ledger.delete(table::secret_wait(namespace, destination));
            }
        }
        Ok(())
    }
}
