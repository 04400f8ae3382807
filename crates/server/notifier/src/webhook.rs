//! Webhooks in the format of existing receivers: the body's members in their order, and the
//! signature.
//!
//! Source of the scheme: `X-Gate-Signature: t=<Unix milliseconds>,v1=<hex>`, the hex being
//! HMAC-SHA-256 with the secret over the text `<t>.<body>`. Each attempt has a new signature, so a
//! receiver can refuse old ones. The secret itself is never sent.

use audit_json::times::iso;
use gate::Dispatch;
use hmac::{Hmac, KeyInit, Mac};
use serde_json::{Map, Value, json};
use sha2::Sha256;
use types::{Notice, Phase};

use crate::message::asked_people;
use crate::test_message::TEST_EVENT;

/// The body of one attempt.
pub(crate) fn body(dispatch: &Dispatch, attempt: u32) -> Vec<u8> {
    let row = &dispatch.row;
    if dispatch.is_test {
        let body = json!({
            "event": TEST_EVENT, "actor": row.actor, "firedAt": iso(row.fired_at),
            "deliveryId": row.id.to_string(), "attempt": attempt,
            "namespace": dispatch.namespace_name,
        });
        return body.to_string().into_bytes();
    }
    let mut body = Map::new();
    let mut put = |name: &str, value: Value| body.insert(name.to_owned(), value);
    put("intentId", row.intent.to_string().into());
    put("event", event(row.notice).into());
    put("actor", row.actor.clone().into());
    put("firedAt", iso(row.fired_at).into());
    put("deliveryId", row.id.to_string().into());
    put("attempt", attempt.into());
    let reason = Value::from(row.reason.clone());
    match row.notice {
        Notice::Approved => {
            put("approver", row.actor.clone().into());
        }
        Notice::Rejected => {
            put("reason", reason);
            put("rejector", row.actor.clone().into());
        }
        _ => {
            put("reason", reason);
        }
    }
    put("status", phase_then(row.notice).status().into());
    put("phase", phase_then(row.notice).name().into());
    put("destination", dispatch.destination.clone().into());
    put("agent", dispatch.agent.clone().into());
    put("namespace", dispatch.namespace_name.clone().into());
    let intent = &dispatch.intent;
    if !intent.asked.is_empty() {
        put("asked", asked_people(intent));
    }
    if intent.owner_may_confirm {
        put("ownerMayConfirm", true.into());
    }
    if intent.is_confirmed {
        put("confirmation", true.into());
    }
    if let Some(waiting) = &intent.waiting_for {
        let (kind, cause, message) = (waiting.kind(), waiting.cause(), waiting.message());
        put("waitingFor", json!({ "kind": kind, "cause": cause, "message": message }));
    }
    Value::Object(body).to_string().into_bytes()
}

/// The event name that existing receivers know, if there is one.
fn event(notice: Notice) -> &'static str {
    match notice {
        Notice::Cancelled => "approval_cancelled",
        notice => notice.name(),
    }
}

/// The phase at the time of the event; the intent itself may have moved on since.
fn phase_then(notice: Notice) -> Phase {
    match notice {
        // No webhook is told of a delegation.
        Notice::Held | Notice::Escalated | Notice::Expiring | Notice::Delegated => Phase::Held,
        Notice::Approved => Phase::Allowed,
        Notice::Rejected => Phase::Rejected,
        Notice::Cancelled => Phase::Cancelled,
        Notice::Expired => Phase::Expired,
        Notice::Executed => Phase::Succeeded,
        Notice::Failed => Phase::Failed,
        Notice::InDoubt => Phase::InDoubt,
    }
}

/// The value of `X-Gate-Signature` for a body sent at a time.
#[must_use]
pub fn signature(secret: &str, unix_ms: u64, body: &[u8]) -> String {
    let mut mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes())
        .unwrap_or_else(|_| unreachable!("this MAC takes keys of every length"));
    mac.update(format!("{unix_ms}.").as_bytes());
    mac.update(body);
    let hex = types::hex(&mac.finalize().into_bytes());
    format!("t={unix_ms},v1={hex}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::dispatch;

    #[test]
    fn the_signature_is_that_of_the_scheme() {
        // Made with: printf '1790000000000.{}' | openssl dgst -sha256 -hmac secret
        let hex = "0eb8029793754c3e6d74e42ff75e71e216e0e72e890902e22df170340127c4e3";
        let expected = format!("t=1790000000000,v1={hex}");
        assert_eq!(signature("secret", 1_790_000_000_000, b"{}"), expected);
    }

    #[test]
    fn the_page_shows_the_signature_that_is_made() {
        let page = include_str!("../../../../docs/reference/channels.md");
        let body = page.split_once("```json\n").and_then(|(_, rest)| rest.split_once("\n```"));
        let header = page.lines().find_map(|line| line.strip_prefix("X-Gate-Signature: "));
        let (body, header) = (body.expect("a body").0, header.expect("a header"));
        assert_eq!(signature("whsec-4711", 1_790_000_000_000, body.as_bytes()), header);
        for notice in Notice::ALL {
            let told = String::from_utf8(super::body(&dispatch(notice), 1)).unwrap();
            let told: Map<String, Value> = serde_json::from_str(&told).unwrap();
            for (name, value) in &told {
                assert!(page.contains(&format!("`{name}`")), "{name} is not on the page");
                if name == "event" {
                    assert!(page.contains(&format!("`{}`", value.as_str().unwrap())), "{value}");
                }
            }
        }
    }

    #[test]
    fn who_is_asked_and_a_confirmation_are_sent_only_where_they_apply() {
        let end = |dispatch: &Dispatch| {
            let text = String::from_utf8(body(dispatch, 1)).unwrap();
            text.split_once(r#""namespace":"default""#).unwrap().1.to_owned()
        };
        let (mut held, mut approved) = (dispatch(Notice::Held), dispatch(Notice::Approved));
        assert_eq!(end(&held) + &end(&approved), "}}");
        held.intent.asked = vec![(types::AgentId(7), "ann".into())];
        (held.intent.owner_may_confirm, approved.intent.is_confirmed) = (true, true);
        let asked = r#","asked":[{"id":"agt_0000000000000007","name":"ann"}]"#;
        assert_eq!(end(&held), format!(r#"{asked},"ownerMayConfirm":true}}"#));
        assert_eq!(end(&approved), r#","confirmation":true}"#);
    }

    #[test]
    #[rustfmt::skip]
    fn a_body_has_its_members_in_the_order_that_receivers_know() {
        let head = r#"{"intentId":"int_0000000000000007","event":"#;
        let by_rita = r#","actor":"rita","firedAt":"2026-09-21T14:13:20.000Z","#;
        let cases = [
            (Notice::Approved,  "approved",          r#""approver":"rita","status":"approved""#),
            (Notice::Rejected,  "rejected",          r#""reason":"no","rejector":"rita","#),
            (Notice::Cancelled, "approval_cancelled", r#""reason":"no","status":"blocked""#),
            (Notice::InDoubt,   "in_doubt",          r#""reason":"no","status":"in_doubt""#),
        ];
        for (notice, event, rest) in cases {
            let text = String::from_utf8(body(&dispatch(notice), 2)).unwrap();
            assert!(text.starts_with(&format!("{head}\"{event}\"{by_rita}")), "{text}");
            let rest = format!("\"deliveryId\":\"del_0000000000000009\",\"attempt\":2,{rest}");
            assert!(text.contains(&rest), "{text}");
        }
    }
}
