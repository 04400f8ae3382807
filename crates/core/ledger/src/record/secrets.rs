//! Recording the tokens of OAuth grants, and the destinations that wait for a secret.

use types::codec::encode;
use types::{NamespaceId, Stamp};

use crate::forms::secrets::SecretEvent;
use crate::forms::{Fault, table};
use crate::query::Read;
use crate::record::Recorder;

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
