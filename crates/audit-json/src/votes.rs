//! How an approval or a rejection came, as JSON: the same in audit entries and in intents.

use ledger::{LeafBody, NO_KEY, Rejection, VoteOrigin};
use serde_json::Value;
use types::KeyId;

/// Adds the origin of the decision in a leaf to an object. Leaves from before feature level 11 add
/// nothing, so that their entries stay as sinks have received them.
#[must_use]
pub fn with_origin_of(body: &LeafBody, object: Value) -> Value {
    match body {
        LeafBody::Approved { credential, origin: origin @ Some(_), .. } => {
            with_origin(*credential, *origin, object)
        }
        LeafBody::Ended { rejection, .. } => with_rejection(*rejection, object),
        _ => object,
    }
}

/// Adds the origin of a rejection to an object, and whether it requests changes.
fn with_rejection(rejection: Option<Rejection>, mut object: Value) -> Value {
    let Some(Rejection { credential, origin, requests_changes }) = rejection else { return object };
    object["changes_requested"] = requests_changes.into();
    with_origin(credential, Some(origin), object)
}

/// Adds `channel`, `key_id` and `named_digest` to an object; what is not known is null.
pub(crate) fn with_origin(key: KeyId, origin: Option<VoteOrigin>, mut object: Value) -> Value {
    object["channel"] = origin.map(|origin| origin.channel.name()).into();
    object["key_id"] = (key != NO_KEY).then(|| key.to_string()).into();
    object["named_digest"] = origin.map(|origin| origin.named_digest).into();
    object
}
