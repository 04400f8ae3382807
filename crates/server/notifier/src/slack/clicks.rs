//! Clicks on the buttons of a Slack app: their signature, what they ask for, and the answer to the
//! person (<https://docs.slack.dev/authentication/verifying-requests-from-slack>,
//! <https://docs.slack.dev/interactivity/handling-user-interaction>).
//!
//! Invariant: nothing of a request's body is read before its signature has been checked.

use std::collections::BTreeMap;

use hmac::{Hmac, KeyInit as _, Mac as _};
use serde_json::{Value, json};
use sha2::Sha256;
use types::{Channel, Digest, IntentId};

use super::plain;
use crate::context::{Context, json_request};
use crate::message::Style;
use crate::undelivered::{Undelivered, sent};

/// The `action_id`s of the buttons.
pub(super) const APPROVE: &str = "approve";
pub(super) const REJECT: &str = "reject";

/// Ends the value of an Approve button whose message shows the values that matter.
pub(super) const WITH_VALUES: &str = " values";

/// How far the time of a request may be from this node's, in seconds.
const REPLAY_WINDOW_S: u64 = 5 * 60;
/// Characters of an answer.
const ANSWER_CHARS_MAX: usize = 1_000;

/// The signature of a request that is no replay of an old one.
#[derive(Debug, Clone)]
pub struct SlackSignature {
    /// As it was sent, and signed.
    timestamp: String,
    mac: [u8; 32],
}

/// A click on Approve or Reject.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Click {
    /// The name of the channel that posted the message.
    pub channel: String,
    /// The id of the Slack user.
    pub user: String,
    /// Else it rejects.
    pub approves: bool,
    /// What the message was about.
    pub intent: IntentId,
    /// Its approval digest then.
    pub digest: Digest,
    /// Whether the message showed the values that matter.
    pub showed_values: bool,
}

/// A signed request that a person expects an answer to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Interaction {
    /// What the button asks for; `None` if it cannot be read.
    pub click: Option<Click>,
    response_url: String,
}

impl SlackSignature {
    /// From `X-Slack-Request-Timestamp` and `X-Slack-Signature`; `None` if they are malformed, or
    /// the time is more than five minutes from `now_ms`.
    #[must_use]
    pub fn of(timestamp: &str, signature: &str, now_ms: u64) -> Option<Self> {
        let sent_s: u64 = timestamp.parse().ok()?;
        let mac = from_hex(signature.strip_prefix("v0=")?)?;
        let is_fresh = sent_s.abs_diff(now_ms / 1_000) <= REPLAY_WINDOW_S;
        is_fresh.then(|| Self { timestamp: timestamp.to_owned(), mac })
    }

    /// The names of the Slack apps among a namespace's channels whose secret has signed the body.
    pub async fn signers(
        &self,
        context: &Context,
        (namespace, channels): (&str, &[Channel]),
        body: &[u8],
    ) -> Vec<String> {
        // Anybody can send a request, and reading a secret may start a program.
        let Ok(_turn) = context.verifying.acquire().await else { return Vec::new() };
        let (mut signers, mut tried) = (Vec::new(), BTreeMap::new());
        for channel in channels.iter().filter(|channel| channel.slack_app().is_some()) {
            let Some(secret) = channel.secret.as_deref() else { continue };
            let key = (secret, channel.url.as_str());
            let has_signed = match tried.get(&key) {
                Some(has_signed) => *has_signed,
                None => self.is_by(context, namespace, key, body).await,
            };
            tried.insert(key, has_signed);
            signers.extend(has_signed.then(|| channel.name.clone()));
        }
        signers
    }

    async fn is_by(
        &self,
        context: &Context,
        namespace: &str,
        (secret, url): (&str, &str),
        body: &[u8],
    ) -> bool {
        let Ok(host) = outbound::host_of(url) else { return false };
        match context.secrets.resolve(secret, namespace, &host).await {
            Ok(secret) => self.matches(secret.expose(), body),
            Err(error) => {
                tracing::warn!(%error, "a request of Slack cannot be verified");
                false
            }
        }
    }

    /// Compares in constant time.
    fn matches(&self, secret: &str, body: &[u8]) -> bool {
        let Ok(mut mac) = Hmac::<Sha256>::new_from_slice(secret.as_bytes()) else { return false };
        mac.update(format!("v0:{}:", self.timestamp).as_bytes());
        mac.update(body);
        mac.verify_slice(&self.mac).is_ok()
    }
}

impl Click {
    fn from_action(action: &Value, user: &Value) -> Option<Self> {
        let approves = action["action_id"].as_str()? == APPROVE;
        let value = action["value"].as_str()?;
        let marked = value.strip_suffix(WITH_VALUES);
        let (channel, rest) = marked.unwrap_or(value).split_once(' ')?;
        let (intent, digest) = rest.split_once(' ')?;
        Some(Self {
            channel: channel.to_owned(),
            user: user["id"].as_str()?.to_owned(),
            approves,
            intent: intent.parse().ok()?,
            digest: Digest(from_hex(digest)?),
            showed_values: marked.is_some(),
        })
    }
}

impl Interaction {
    /// Reads the form that Slack has signed. It returns `None` for the app's other interactions,
    /// which are not the gate's to answer.
    #[must_use]
    pub fn from_form(body: &[u8]) -> Option<Self> {
        let (_, payload) = url::form_urlencoded::parse(body).find(|(name, _)| name == "payload")?;
        let payload: Value = serde_json::from_str(&payload).ok()?;
        let action = &payload["actions"][0];
        let is_foreign =
            action["action_id"].as_str().is_some_and(|id| id != APPROVE && id != REJECT);
        if payload["type"] != "block_actions" || is_foreign {
            return None;
        }
        Some(Self {
            click: Click::from_action(action, &payload["user"]),
            response_url: payload["response_url"].as_str()?.to_owned(),
        })
    }

    /// Shows a text to the person alone. Slack shows nothing of the response to its own request, so
    /// this is a request to `response_url`, which takes five in half an hour.
    pub async fn answer(&self, context: &Context, text: &str) {
        let text = Style::Slack.words(text, ANSWER_CHARS_MAX);
        let body = json!({
            "response_type": "ephemeral", "replace_original": false,
            "text": text, "mrkdwn": false, "blocks": [{ "type": "section", "text": plain(&text) }],
        });
        let request =
            json_request(self.response_url.clone(), Vec::new(), body.to_string().into_bytes());
        if let Err(Undelivered { why, detail, .. }) = sent(&context.client, request).await {
            let intent = self.click.as_ref().map(|click| click.intent.to_string());
            tracing::warn!(intent, why, detail, "a click in Slack got no answer");
        }
    }
}

fn from_hex(text: &str) -> Option<[u8; 32]> {
    let digits: Vec<u32> = text.chars().map(|sign| sign.to_digit(16)).collect::<Option<_>>()?;
    let bytes = digits.chunks(2).map(|pair| u8::try_from(pair.first()? * 16 + pair.get(1)?).ok());
    bytes.collect::<Option<Vec<u8>>>()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of Slack's page on verifying requests.
    const SECRET: &str = "8f742231b10e8888abcd99yyyzzz85a5";
    const SIGNED: &str = "v0=a2114d57b48eac39b9ad189dd8316235a7b4a8d21a10bd27519666489c69b503";
    const BODY: &str = "token=xyzz0WbapA4vBCDEFasx0q6G&team_id=T1DC2JH3J&team_domain=testteamnow\
        &channel_id=G8PSS9T3V&channel_name=foobar&user_id=U2CERLKJA&user_name=roadrunner\
        &command=%2Fwebhook-collect&text=&response_url=https%3A%2F%2Fhooks.slack.com%2Fcommands\
        %2FT1DC2JH3J%2F397700885554%2F96rGlfmibIGlgcZRskXaIFfN\
        &trigger_id=398738663015.47445629121.803a0bc887a14d10d2c447fce8b6703c";
    const AT_S: u64 = 1_531_420_618;

    #[test]
    #[rustfmt::skip]
    fn only_a_fresh_request_with_its_own_signature_passes() {
        let cases = [
            ("1531420618", SIGNED,        AT_S,       SECRET,  BODY,       true),
            ("1531420618", SIGNED,        AT_S + 300, SECRET,  BODY,       true),
            ("1531420618", SIGNED,        AT_S + 301, SECRET,  BODY,       false),
            ("1531420618", SIGNED,        AT_S - 301, SECRET,  BODY,       false),
            ("1531420619", SIGNED,        AT_S,       SECRET,  BODY,       false),
            ("1531420618", SIGNED,        AT_S,       "other", BODY,       false),
            ("1531420618", SIGNED,        AT_S,       SECRET,  &BODY[1..], false),
            ("1531420618", &SIGNED[..66], AT_S,       SECRET,  BODY,       false),
            ("1531420618", &SIGNED[..5],  AT_S,       SECRET,  BODY,       false),
            ("1531420618", &SIGNED[3..],  AT_S,       SECRET,  BODY,       false),
            ("",           "",            AT_S,       SECRET,  BODY,       false),
        ];
        for (timestamp, signature, now_s, secret, body, expected) in cases {
            let found = SlackSignature::of(timestamp, signature, now_s * 1_000);
            let passes = found.is_some_and(|found| found.matches(secret, body.as_bytes()));
            assert_eq!(passes, expected, "{timestamp} {signature} {now_s} {secret}");
        }
        assert_eq!(Interaction::from_form(BODY.as_bytes()), None, "a slash command is no click");
    }

    #[test]
    fn a_button_that_cannot_be_read_is_answered_unless_it_belongs_to_somebody_else() {
        let value = format!("ops {} {}", IntentId(7), Digest::of(b""));
        // The action, and whether it is readable if it is answered at all.
        let cases = [
            (json!({ "action_id": "approve", "value": value }), Some(true)),
            (json!({ "action_id": "reject", "value": value }), Some(true)),
            (json!({ "action_id": "approve", "value": "ops 7" }), Some(false)),
            (json!({ "value": value }), Some(false)),
            (Value::Null, Some(false)),
            (json!({ "action_id": "open_page", "value": value }), None),
        ];
        for (action, expected) in cases {
            let payload = json!({
                "type": "block_actions", "user": { "id": "U1" }, "actions": [action],
                "response_url": "https://hooks.slack.com/actions/1",
            });
            let mut form = url::form_urlencoded::Serializer::new(String::new());
            let body = form.append_pair("payload", &payload.to_string()).finish();
            let found = Interaction::from_form(body.as_bytes());
            assert_eq!(found.map(|found| found.click.is_some()), expected, "{action}");
        }
    }
}
