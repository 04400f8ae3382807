//! The form in which every release has sent the bodies of its requests.
//!
//! The gate binds an idempotency key to the body as it was sent, with its nulls and its spellings.
//! A request that is repeated after an upgrade of the client must therefore keep both.

use api::legacy::aliases::{EXPIRES_IN, RECORD_COUNT, REVISED_RECORD_COUNT, RISK_TIER};
use api::{IntentFields, field};
use serde::Serialize;
use serde_json::{Value, json};

/// A request that released clients write differently than its type does.
pub trait ReleasedForm: Serialize {
    /// The members that are sent as null if they have no value.
    const NULLS: &[&str] = &[];
    /// The members that are sent under another name, each followed by that name.
    const ALIASES: &[(&str, &str)] = &[];

    /// Returns the body as released clients send it.
    fn released_form(&self) -> Value {
        let mut body = json!(self);
        if let Some(members) = body.as_object_mut() {
            for name in Self::NULLS {
                members.entry(*name).or_insert(Value::Null);
            }
            for (name, alias) in Self::ALIASES {
                if let Some(value) = members.shift_remove(*name) {
                    members.insert((*alias).to_owned(), value);
                }
            }
        }
        body
    }
}

impl ReleasedForm for api::SubmitRequest {
    const ALIASES: &[(&str, &str)] = &[
        (field!(IntentFields, record_count).name(), RECORD_COUNT.name()),
        (field!(IntentFields, expires_in).name(), EXPIRES_IN.name()),
    ];
}

impl ReleasedForm for api::RegisterRequest {
    const ALIASES: &[(&str, &str)] = &[(field!(Self, risk_tier).name(), RISK_TIER.name())];
}

impl ReleasedForm for api::ReviseRequest {
    const NULLS: &[&str] = &[field!(Self, reason).name(), field!(Self, record_count).name()];
    const ALIASES: &[(&str, &str)] =
        &[(field!(Self, record_count).name(), REVISED_RECORD_COUNT.name())];
}

impl ReleasedForm for api::OptionalReason {
    const NULLS: &[&str] = &[field!(Self, reason).name()];
}

impl ReleasedForm for api::ClaimRequest {
    const NULLS: &[&str] = &[field!(Self, lease).name()];
}

impl ReleasedForm for api::ReportRequest {
    const NULLS: &[&str] = &[field!(Self, effect).name(), field!(Self, result).name()];
}

impl ReleasedForm for api::DecideManyRequest {
    const NULLS: &[&str] =
        &[field!(Self, reason).name(), field!(Self, on_behalf_of_principal).name()];
}

impl ReleasedForm for api::StandingApprovalRequest {
    const NULLS: &[&str] = &[field!(Self, max_records).name(), field!(Self, reason).name()];
}

impl ReleasedForm for api::DelegationRequest {
    const NULLS: &[&str] = &[field!(Self, reason).name()];
}

impl ReleasedForm for api::FreezeRequest {
    const NULLS: &[&str] = &[field!(Self, r#match).name(), field!(Self, until).name()];
}

impl ReleasedForm for api::LegalHoldRequest {
    const NULLS: &[&str] = &[
        field!(Self, intent).name(),
        field!(Self, agent).name(),
        field!(Self, resource).name(),
        field!(Self, since).name(),
        field!(Self, until).name(),
    ];
}

impl ReleasedForm for api::QuotaRequest {
    const NULLS: &[&str] = &[
        field!(Self, agent).name(),
        field!(Self, owner).name(),
        field!(Self, namespace).name(),
        field!(Self, requests_per_second).name(),
        field!(Self, bytes_per_second).name(),
        field!(Self, intents_per_day).name(),
        field!(Self, stored_bytes_per_day).name(),
    ];
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_keeps_its_released_nulls_spellings_and_numbers() {
        let payload = serde_json::from_str("[1.10,18446744073709551616]").unwrap();
        let request = api::ReviseRequest { payload, ..Default::default() };
        assert_eq!(
            request.released_form().to_string(),
            r#"{"payload":[1.10,18446744073709551616],"reason":null,"recordCount":null}"#
        );
    }
}
