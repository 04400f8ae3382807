//! The signatures of webhooks and sinks.

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

use crate::target::Called;

/// The time of a request's signature, which must be that of its body.
pub fn signed_at(called: &Called, secret: &str) -> u64 {
    let signature = called.header("x-gate-signature");
    let parts = signature.strip_prefix("t=").and_then(|rest| rest.split_once(",v1="));
    let (time, hex) = parts.unwrap_or_else(|| panic!("no signature: {signature:?}"));
    let mut mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).unwrap();
    mac.update(format!("{time}.{}", called.body).as_bytes());
    let made: String =
        mac.finalize().into_bytes().iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(hex, made, "the signature is of another body or secret");
    time.parse().unwrap()
}
