//! What the types of `api` do not express about earlier releases.
//!
//! The gate binds an idempotency key to the body as it was sent, with its nulls and its spellings.
//! A request that is repeated after an upgrade of the client must therefore keep both.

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
    const ALIASES: &[(&str, &str)] =
        &[("record_count", "recordCount"), ("expires_in", "expiresIn")];
}

impl ReleasedForm for api::RegisterRequest {
    const ALIASES: &[(&str, &str)] = &[("risk_tier", "riskTier")];
}

impl ReleasedForm for api::ReviseRequest {
    const NULLS: &[&str] = &["reason", "record_count"];
    const ALIASES: &[(&str, &str)] = &[("record_count", "recordCount")];
}

impl ReleasedForm for api::OptionalReason {
    const NULLS: &[&str] = &["reason"];
}

impl ReleasedForm for api::ClaimRequest {
    const NULLS: &[&str] = &["lease"];
}

impl ReleasedForm for api::ReportRequest {
    const NULLS: &[&str] = &["effect", "result"];
}

impl ReleasedForm for api::DecideManyRequest {
    const NULLS: &[&str] = &["reason", "on_behalf_of_principal"];
}

impl ReleasedForm for api::StandingApprovalRequest {
    const NULLS: &[&str] = &["max_records", "reason"];
}

impl ReleasedForm for api::DelegationRequest {
    const NULLS: &[&str] = &["reason"];
}

impl ReleasedForm for api::FreezeRequest {
    const NULLS: &[&str] = &["match", "until"];
}

impl ReleasedForm for api::LegalHoldRequest {
    const NULLS: &[&str] = &["intent", "agent", "resource", "since", "until"];
}

impl ReleasedForm for api::QuotaRequest {
    const NULLS: &[&str] = &[
        "agent",
        "owner",
        "namespace",
        "requests_per_second",
        "bytes_per_second",
        "intents_per_day",
        "stored_bytes_per_day",
    ];
}

/// A member that older gates leave out, where that means something else than null or empty.
#[derive(Debug, Clone, Copy)]
pub enum NewerMember {
    /// [`api::Submitted::held_back`].
    HeldBack,
    /// [`api::QueueIntent::rejected_before`].
    RejectedBefore,
    /// [`api::QueueGroup::operations`].
    Operations,
    /// [`api::QueueGroup::outliers`].
    Outliers,
    /// [`api::Group::members_by_claim`].
    MembersByClaim,
    /// [`api::CompiledChannel::groups`].
    Groups,
    /// [`api::Cluster::certificates`].
    Certificates,
    /// [`api::Simulation::carried_out`].
    CarriedOut,
}

impl NewerMember {
    /// Whether the gate sent the member in this object.
    #[must_use]
    pub fn is_in(self, object: &Value) -> bool {
        let name = match self {
            Self::HeldBack => "held_back",
            Self::RejectedBefore => "rejected_before",
            Self::Operations => "operations",
            Self::Outliers => "outliers",
            Self::MembersByClaim => "members_by_claim",
            Self::Groups => "groups",
            Self::Certificates => "certificates",
            Self::CarriedOut => "carried_out",
        };
        object.get(name).is_some()
    }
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
