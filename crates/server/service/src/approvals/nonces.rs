//! Nonces: issued to any key, and read from decisions together with the sender's time.
//!
//! Invariant: nothing is checked here. The ledger refuses replays.

use api::{DecideRequest, field};
use gate::Gate;
use ledger::forms::intents::{ClaimedTime, NonceClaim, ReplayGuard};
use serde_json::Value;

use crate::access::permission::Permission;
use crate::operation::{Operation, get};
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::times::{iso, read_ms};

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getNonce", "/v1/nonce", Permission::ANY_KEY, nonce)
            .summary("Get a nonce that protects a decision against replay"),
    ]
}

async fn nonce(call: Authed) -> Answered<api::Nonce> {
    let nonce = call.app.gate.issue_nonce()?;
    let expires_at = iso(nonce.expires_at);
    let body = api::Nonce {
        nonce: nonce.text,
        expires_at: expires_at.clone(),
        legacy: api::legacy::LegacyExpiry { expires_at },
    };
    Ok(Answer::ok(&body))
}

/// `nonce` and `decided_at` of a decision; `None` if it has neither. A null nonce counts as an
/// empty one, since its sender wants the check.
pub(crate) fn replay_guard(
    gate: &Gate,
    fields: &mut Fields,
) -> Result<Option<ReplayGuard>, Problem> {
    let field = field!(DecideRequest, nonce);
    let nonce = match fields.sent(field) {
        None => None,
        Some(Value::Null) => Some(NonceClaim::Missing),
        Some(Value::String(text)) => Some(gate.nonce_claim(&text)),
        Some(other) => return Err(fields.wrong_type(field, "a string", &other)),
    };
    let decided_at =
        fields.value(field!(DecideRequest, decided_at)).map(|value| claimed_time(&value));
    let guard = ReplayGuard { nonce, decided_at };
    Ok((guard != ReplayGuard::default()).then_some(guard))
}

fn claimed_time(value: &Value) -> ClaimedTime {
    // A time before 1970 is valid, and refused as out of range.
    let at = |ms| ClaimedTime::At(u64::try_from(ms).unwrap_or(0));
    read_ms(value).map_or(ClaimedTime::Invalid, at)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn times_are_read_as_existing_clients_write_them() {
        let at = ClaimedTime::At;
        let cases = [
            (json!(1_795_349_928_557_u64), at(1_795_349_928_557)),
            (json!(1_795_349_928_557.25), at(1_795_349_928_557)),
            (json!(-5), at(0)),
            (json!("2026-11-22T12:18:48.557Z"), at(1_795_349_928_557)),
            (json!("2026-11-22T13:18:48.557+01:00"), at(1_795_349_928_557)),
            (json!("2026-11-22"), at(1_795_305_600_000)),
            (json!("2026-11-22T12:18:48"), ClaimedTime::Invalid),
            (json!("1795349928557"), ClaimedTime::Invalid),
            (json!("soon"), ClaimedTime::Invalid),
            (json!(""), ClaimedTime::Invalid),
            (json!(true), ClaimedTime::Invalid),
            (json!({}), ClaimedTime::Invalid),
        ];
        for (value, expected) in cases {
            assert_eq!(claimed_time(&value), expected, "{value}");
        }
    }
}
