//! Webhooks of existing clients: notify an agent or a reviewer of what becomes of one intent.
//!
//! Invariant: URL and secret are used literally; they cannot refer to a secret of the gate. An IP
//! address in the URL is checked here, a host name after it is resolved for sending.

use api::field;
use api::legacy::aliases::{OF_WEBHOOKS, WEBHOOK_INTENT_ID};
use gate::{ErrorCode, WebhookRequest};
use http::Uri;
use ledger::forms::outward::WebhookRow;
use ledger::forms::{Refusal, Reply};
use types::{IntentId, Notice};

use crate::compat::spellings::respell_by;
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;

const UNKNOWN: &str = "Intent not found";

pub(crate) async fn register(
    call: Authed,
    Json(body, _): Json<api::legacy::WebhookRequest>,
) -> Answered<api::legacy::WebhookRegistered> {
    let request_key = request_key(&call, &body)?;
    let mut fields = Fields::of(body.value);
    respell_by(&mut fields, &OF_WEBHOOKS)?;
    let named = fields.words(WEBHOOK_INTENT_ID)?;
    let url = fields.words(field!(api::legacy::WebhookRequest, url))?;
    let secret = fields.words(field!(api::legacy::WebhookRequest, secret))?;
    let events = events(&mut fields)?;
    // If a misspelled secret were ignored, notifications would be unsigned.
    fields.nothing_else(&[])?;
    let (Some(named), Some(url)) = (named, url) else {
        let message = "name the intent in `intentId` and the receiver in `url`";
        return Err(
            Problem::new(ErrorCode::InvalidRequest, message).says("intentId and url are required")
        );
    };
    if !can_be_sent_to(&url) {
        let message = "expected an http or https URL with a host and without a user";
        return Err(Problem::invalid(field!(api::legacy::WebhookRequest, url), message));
    }
    if let Some(check) = &call.app.gate.settings().documents.check_webhook {
        check(&url)
            .map_err(|why| Problem::invalid(field!(api::legacy::WebhookRequest, url), why))?;
    }
    let intent: IntentId = named.parse().map_err(|_| unknown())?;
    call.require_intents(&[intent]).await?;
    let request = WebhookRequest { intent, url: url.clone(), secret, events, request_key };
    let answer = call.app.gate.register_webhook(&call.caller, request).await?;
    let webhook = match answer.unwrapped().0 {
        Reply::Webhook(webhook) => webhook,
        Reply::Refused(Refusal::UnknownIntent { .. }) => return Err(unknown()),
        _ => return Err(not_accepted(&answer)),
    };
    let body = api::legacy::WebhookRegistered {
        registered: true,
        webhook_id: webhook.to_string(),
        intent_id: intent.to_string(),
        url,
    };
    Ok(Answer::ok(&body).committed(&answer))
}

/// The events that are asked for besides decisions, which may be named too.
fn events(fields: &mut Fields) -> Result<Vec<Notice>, Problem> {
    let field = field!(api::legacy::WebhookRequest, events);
    let names = fields.strings(field)?;
    let known = || WebhookRow::DECISIONS.into_iter().chain(WebhookRow::OUTCOMES).map(Notice::name);
    if let Some(at) = names.iter().position(|name| !known().any(|known| known == name)) {
        let message = format!("expected one of {}", known().collect::<Vec<_>>().join(", "));
        return Err(Problem::field(format!("{}[{at}]", field.path()), message));
    }
    let is_named = |notice: &Notice| names.iter().any(|name| name == notice.name());
    Ok(WebhookRow::OUTCOMES.into_iter().filter(is_named).collect())
}

fn unknown() -> Problem {
    Problem::not_found(UNKNOWN, "no such intent")
}

fn can_be_sent_to(url: &str) -> bool {
    let Ok(uri) = url.parse::<Uri>() else { return false };
    let scheme = matches!(uri.scheme_str(), Some("http" | "https"));
    let authority = uri.authority().is_some_and(|authority| !authority.as_str().contains('@'));
    scheme && authority && uri.host().is_some_and(|host| !host.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_urls_that_can_be_sent_to_are_taken() {
        for good in ["http://127.0.0.1:9/hook", "https://a.example", "http://[::1]:9/x?y=1"] {
            assert!(can_be_sent_to(good), "{good}");
        }
        for bad in ["", "a.example/x", "ftp://a/", "http://", "http://u:p@a/", "http://a b/"] {
            assert!(!can_be_sent_to(bad), "{bad}");
        }
    }
}
