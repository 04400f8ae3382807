//! Makes the views that the tests of rules need.

use payloads::{Inputs, Payload};
use types::{NamespaceId, PayloadKind};

use super::*;

/// Hands a proposal and the view of a text payload to a test.
pub(crate) fn view_of<T>(
    destination: &str,
    text: &str,
    test: impl FnOnce(&mut Proposal, &View<'_>) -> T,
) -> T {
    let payload = Payload::of_text(text.into());
    let proposal = proposal(destination);
    let subject = Subject {
        namespace: NamespaceId::DEFAULT,
        proposal: &proposal,
        payload: &payload,
        metadata: None,
        has_rows: false,
        inputs: Inputs::default(),
    };
    let view = View::of(&subject);
    test(&mut proposal.clone(), &view)
}

fn proposal(destination: &str) -> Proposal {
    Proposal {
        destination: destination.into(),
        action: destination.into(),
        trigger: None,
        policy: None,
        payload_kind: PayloadKind::Text,
        payload_digest: None,
        payload_type: None,
        record_count_claim: None,
        value_usd_micros: None,
        sensitivity_tags: Vec::new(),
        idempotency_key: None,
        on_behalf_of: None,
        expires_in_ms: 0,
        metadata: None,
        profile: None,
        peer_spelling: false,
        undoes: None,
        on_behalf_of_verified: None,
    }
}
