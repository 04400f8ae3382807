//! A stand-in for Slack, after these pages of docs.slack.dev: `reference/methods/chat.postMessage`
//! and `chat.update`, `reference/block-kit`, `apis/web-api/rate-limits`,
//! `interactivity/handling-user-interaction` and `authentication/verifying-requests-from-slack`.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use hmac::{Hmac, KeyInit as _, Mac as _};
use serde_json::{Value, json};
use sha2::Sha256;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::Instant;

use crate::api::eventually;
use crate::http::{MockRequest, MockResponse, serve};

pub const TOKEN: &str = "xoxb-canary";
pub const SIGNING: &str = "signing-canary";
pub const CHANNEL: &str = "C0123ABCDEF";
/// Messages that may come faster than one a second.
const BURST: u32 = 3;

pub struct Slack {
    pub url: String,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
pub struct State {
    /// The messages of the channel as people see them now; a message's `ts` ends with its place.
    pub messages: Vec<Value>,
    /// What only the person who clicked was shown, by the path of the click's `response_url`.
    ephemeral: BTreeMap<String, Vec<String>>,
    /// Errors for the next calls of the Web API.
    pub errors: VecDeque<&'static str>,
    /// Every call is over the rate limit.
    pub is_limited: bool,
    /// Calls that were over it.
    pub limited: usize,
    /// When the messages so far would have been posted at one a second.
    paid_at: Option<Instant>,
}

/// A request for a click, as Slack sends it.
#[derive(Clone)]
pub struct Interaction {
    pub body: String,
    pub timestamp: u64,
    pub secret: &'static str,
    response_path: String,
}

impl Slack {
    pub async fn start() -> Self {
        let state = Arc::new(Mutex::new(State::default()));
        let shared = state.clone();
        Self { url: serve(move |asked| shared.lock().unwrap().answer(&asked)).await, state }
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// The message at a place, once it has a text.
    pub async fn message(&self, at: usize, text: &str) -> Value {
        eventually(&format!("message {at} says {text}"), || async {
            let message = self.state().messages.get(at).cloned();
            message.filter(|message| message["blocks"].to_string().contains(text))
        })
        .await
    }

    /// A click of a user on a button of a message.
    pub fn click(&self, user: &str, message: &Value, label: &str) -> Interaction {
        let mut state = self.state();
        let response_path = format!("/actions/{}", state.ephemeral.len());
        state.ephemeral.insert(response_path.clone(), Vec::new());
        let button = buttons(message).into_iter().find(|one| one["text"]["text"] == label);
        let payload = json!({
            "type": "block_actions",
            "user": { "id": user, "username": "somebody", "team_id": "T01" },
            "container": { "type": "message", "message_ts": message["ts"], "channel_id": CHANNEL },
            "message": message,
            "response_url": format!("{}{response_path}", self.url),
            "actions": [button.expect("the message has this button")],
        });
        let mut form = url::form_urlencoded::Serializer::new(String::new());
        let body = form.append_pair("payload", &payload.to_string()).finish();
        let timestamp = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        Interaction { body, timestamp, secret: SIGNING, response_path }
    }

    /// What the person has been shown for a click.
    pub fn shown(&self, click: &Interaction) -> Vec<String> {
        self.state().ephemeral[&click.response_path].clone()
    }

    /// The outcome that the person is shown for a click.
    pub async fn outcome(&self, click: &Interaction) -> String {
        let is_final = |text: &String| !text.contains("not confirmed yet");
        eventually("a click is answered", || async { self.shown(click).pop().filter(is_final) })
            .await
    }

    /// Clicks, and returns the outcome.
    pub async fn decide(&self, node: &str, user: &str, message: &Value, on: &str) -> String {
        let click = self.click(user, message, on);
        assert_eq!(click.send(node).await, 200);
        self.outcome(&click).await
    }
}

impl Interaction {
    /// Sends it to a node; returns the status.
    pub async fn send(&self, node: &str) -> u16 {
        let Self { body, timestamp, secret, .. } = self;
        let mut mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).unwrap();
        mac.update(format!("v0:{timestamp}:{body}").as_bytes());
        let (signature, length) = (types::hex(&mac.finalize().into_bytes()), body.len());
        let host = node.trim_start_matches("http://");
        let request = format!(
            "POST /v1/slack/default/interactions HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\
             Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {length}\r\n\
             X-Slack-Request-Timestamp: {timestamp}\r\nX-Slack-Signature: v0={signature}\r\n\r\n\
             {body}"
        );
        let mut stream = TcpStream::connect(host).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut line = [0; 12];
        stream.read_exact(&mut line).await.unwrap();
        String::from_utf8_lossy(&line[9..]).parse().unwrap()
    }
}

impl State {
    fn answer(&mut self, asked: &MockRequest) -> MockResponse {
        let (path, body) = (asked.line.trim_start_matches("POST "), asked.json());
        if let Some(shown) = self.ephemeral.get_mut(path) {
            // Without these two it would replace the message, or be shown to all.
            let is_private =
                body["replace_original"] == false && body["response_type"] == "ephemeral";
            if shown.len() >= 5 || !is_private || !has_valid_blocks(&body) {
                return (404, json!({ "ok": false })).into();
            }
            shown.push(body["text"].as_str().unwrap().to_owned());
            return (200, json!({ "ok": true })).into();
        }
        if self.is_limited || (path == "/api/chat.postMessage" && !self.has_room()) {
            self.limited += 1;
            let body = json!({ "ok": false, "error": "ratelimited" }).to_string();
            return MockResponse::Reply(429, "Retry-After: 1\r\n".into(), body);
        }
        let token = asked.headers.get("authorization");
        let answer = match self.call(path, token.map_or("", String::as_str), body) {
            Ok(message) => {
                json!({ "ok": true, "channel": CHANNEL, "ts": message["ts"], "message": message })
            }
            Err(error) => json!({ "ok": false, "error": error }),
        };
        (200, answer).into()
    }

    fn has_room(&mut self) -> bool {
        let (now, second) = (Instant::now(), Duration::from_secs(1));
        let paid_at = self.paid_at.map_or(now, |at| at.max(now)) + second;
        let has_room = paid_at <= now + second * BURST;
        if has_room {
            self.paid_at = Some(paid_at);
        }
        has_room
    }

    fn call(&mut self, path: &str, token: &str, mut body: Value) -> Result<Value, &'static str> {
        self.errors.pop_front().map_or(Ok(()), Err)?;
        if token.strip_prefix("Bearer ") != Some(TOKEN) {
            return Err("invalid_auth");
        }
        if body["channel"] != CHANNEL {
            return Err("channel_not_found");
        }
        if !has_valid_blocks(&body) {
            return Err("invalid_blocks");
        }
        match path {
            "/api/chat.postMessage" => {
                body["ts"] = format!("1790000000.{:06}", self.messages.len()).into();
                self.messages.push(body.clone());
                Ok(body)
            }
            "/api/chat.update" => {
                let message = self.messages.iter_mut().find(|one| one["ts"] == body["ts"]);
                let message = message.ok_or("message_not_found")?;
                // What is left out stays as it was.
                message.as_object_mut().unwrap().append(body.as_object_mut().unwrap());
                Ok(message.clone())
            }
            _ => Err("unknown_method"),
        }
    }
}

pub fn buttons(message: &Value) -> Vec<Value> {
    let blocks = message["blocks"].as_array().unwrap().iter();
    let actions = blocks.filter(|block| block["type"] == "actions");
    actions.flat_map(|block| block["elements"].as_array().unwrap().clone()).collect()
}

fn has_valid_blocks(message: &Value) -> bool {
    let fits = |text: &Value, most: usize| {
        text.as_str().is_some_and(|text| (1..=most).contains(&text.chars().count()))
    };
    let is_button = |button: &Value| {
        let limits = [("title", 100), ("text", 300), ("confirm", 30), ("deny", 30)];
        fits(&button["text"]["text"], 75)
            && fits(&button["action_id"], 255)
            && fits(&button["value"], 2_000)
            && limits.iter().all(|(part, most)| fits(&button["confirm"][part]["text"], *most))
    };
    let is_block = |block: &Value| {
        let mut elements = block["elements"].as_array().into_iter().flatten();
        match block["type"].as_str() {
            Some("section") => fits(&block["text"]["text"], 3_000),
            Some("actions") => elements.all(is_button),
            Some("context") => elements.all(|text| fits(&text["text"], 3_000)),
            _ => false,
        }
    };
    message["blocks"].as_array().is_some_and(|all| all.len() <= 50 && all.iter().all(is_block))
}
