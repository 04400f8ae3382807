//! Requirements of a proposal for its approval: provider, address and authentication factor.
//!
//! Existing clients can require another provider, an address or a stronger factor. None of these is
//! supported, so such a request is refused rather than silently approved by weaker means.
//! Invariant: this depends on the request alone, and is checked whatever policy decides.

use api::field;
use api::legacy::LegacyIntentFields;
use api::legacy::aliases::{CHANNEL_ADDRESS, CHANNEL_TYPE};
use gate::ErrorCode;
use serde_json::Value;

use crate::intents::view::factor;
use crate::request::fields::Fields;
use crate::response::problem::Problem;

/// The only provider: people with a key or an approval link.
pub(crate) const PROVIDER: &str = "dashboard";
/// Minimum number of digits of a phone number.
const PHONE_DIGITS_MIN: usize = 7;

/// Reads the requirements for the approval and refuses unsupported ones.
///
/// # Errors
/// 400 in the codes of existing clients: `invalid_provider`, `invalid_principal`,
/// `invalid_channel`, `unsupported_factor`.
pub(crate) fn refuse_unmet(fields: &mut Fields) -> Result<(), Problem> {
    let provider = fields.words(field!(LegacyIntentFields, approval_provider))?;
    let principal = fields.string(field!(LegacyIntentFields, principal_id))?;
    let channel = fields.object(field!(LegacyIntentFields, approval_channel))?;
    let assurance = fields.object(field!(LegacyIntentFields, assurance))?;
    if let Some(provider) = provider.filter(|provider| provider != PROVIDER) {
        let message = format!("unsupported provider {provider:?}; leave it out or use {PROVIDER}");
        let path = fields.path(field!(LegacyIntentFields, approval_provider));
        return Err(unmet(ErrorCode::InvalidProvider, &path, message));
    }
    if principal.is_some_and(|principal| is_address(&principal)) {
        let message = "an e-mail address or phone number is not a principal; send an opaque id";
        let path = fields.path(field!(LegacyIntentFields, principal_id));
        return Err(invalid_principal(&path, message));
    }
    if let Some(channel) = channel {
        let path = fields.path(field!(LegacyIntentFields, approval_channel));
        let says = |name| channel.get(name).is_some_and(|value| !says_nothing(value));
        if says(CHANNEL_ADDRESS) && !says(CHANNEL_TYPE) {
            return Err(invalid_principal(&path, "an address needs its type"));
        }
        let message = "notifying an address per intent is not supported; leave it out, and have an \
                       admin put a channel for the resource";
        return Err(unmet(ErrorCode::InvalidChannel, &path, message));
    }
    let asked = assurance.iter().flatten().find(|(_, value)| !says_nothing(value));
    if let Some((name, _)) = asked {
        let message = "required levels and factors are not supported: an approval counts the same \
                       with a key and by a link; leave it out";
        let path = fields.path(field!(LegacyIntentFields, assurance));
        return Err(unmet(ErrorCode::UnsupportedFactor, &format!("{path}.{name}"), message)
            .with(|body| &mut body.legacy.provider, PROVIDER)
            .with(|body| &mut body.legacy.capabilities, [factor(None).to_owned()])
            // Refused before policy is evaluated.
            .with(|body| &mut body.legacy.risk_level, None));
    }
    Ok(())
}

fn unmet(code: ErrorCode, field: &str, message: impl std::fmt::Display) -> Problem {
    Problem::new(code, format!("{field}: {message}")).with(|body| &mut body.field, field)
}

fn invalid_principal(field: &str, message: &str) -> Problem {
    unmet(ErrorCode::InvalidPrincipal, field, message)
        .with(|body| &mut body.messages, [message.to_owned()])
}

fn says_nothing(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        _ => false,
    }
}

/// An e-mail address, or a phone number however it is grouped.
fn is_address(principal: &str) -> bool {
    let principal = principal.trim();
    let is_mail = principal.split_once('@').is_some_and(|(name, host)| {
        !name.is_empty() && host.contains('.') && !principal.contains(char::is_whitespace)
    });
    let grouped = |character: char| matches!(character, '+' | '-' | '.' | ' ' | '(' | ')' | '/');
    let digits = principal.chars().filter(char::is_ascii_digit).count();
    let is_phone = digits >= PHONE_DIGITS_MIN
        && principal.chars().all(|character| character.is_ascii_digit() || grouped(character));
    is_mail || is_phone
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_told_from_ids() {
        for address in ["a@b.example", " A.B+c@d.e ", "+15550001234", "(555) 000-1234", "5550001"] {
            assert!(is_address(address), "{address}");
        }
        for id in
            ["", "cfo", "customer-17", "user@tenant", "4711", "2026-11", "u1a2b3c4d5e6f7", "@b.c"]
        {
            assert!(!is_address(id), "{id}");
        }
    }
}
