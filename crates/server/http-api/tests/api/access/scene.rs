//! Sends a valid request to any route, after creating the objects that it refers to.
//!
//! `requests.json` has the requests that need a `path`, a `body` or a media `type`, and
//! `objects.json` has those that create objects. In both, `<held.intent_id>` stands for a member of
//! the answer that created the object `held`, and `<new>` for an unused name. `after` refers to an
//! object that only has to exist.
//!
//! A successful write may use objects up, so they are then created anew, unless they are `kept`.

use std::sync::atomic::Ordering;

use axum::body::{Body, to_bytes};
use axum::http::Request;
use axum::response::Response;
use cluster_log::Log as _;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use tower::ServiceExt as _;

use crate::audit::signed::sign;
use crate::support::{TestApi, bearer};

const POLICY: &str = "gates: [\
    {name: open, resource: open.*, policies: [block_if_terms: [secret]]}, \
    {name: held, resource: held.*, policies: [require_approval: always, require_approvals: 2]}]";

/// A gate, and the objects that exist in it.
pub(crate) struct Scene {
    pub(crate) api: TestApi,
    /// The objects that last for the whole test, by name. They take precedence over `objects`.
    pub(crate) kept: Value,
    /// The request that creates each object.
    pub(crate) objects: Value,
    requests: Value,
    /// The objects that last until the next successful write.
    current: Value,
    names_used: u32,
}

impl Scene {
    pub(crate) async fn new() -> Self {
        let api = TestApi::policed(&[("gates", POLICY)]).await;
        api.cluster.peers_answer.store(true, Ordering::SeqCst);
        sign(&api).await;
        let now = Timestamp::from_millisecond(api.log.leader_ms().try_into().unwrap()).unwrap();
        let kept = json!({
            "root": { "apiKey": api.admin },
            "nobody": { "apiKey": "" },
            "given": {
                "policy": POLICY,
                "now": now.to_string(),
                "soon": (now + SignedDuration::from_hours(1)).to_string(),
                // This gate has no executor and no notifier, so it connects to nothing.
                "url": "https://target.example",
            },
        });
        Self {
            api,
            kept,
            objects: serde_json::from_str(include_str!("objects.json")).unwrap(),
            requests: serde_json::from_str(include_str!("requests.json")).unwrap(),
            current: json!({}),
            names_used: 0,
        }
    }

    /// Calls a route, such as `GET /v1/intents/{id}`, with the API key of the object `caller`.
    pub(crate) async fn call(&mut self, route: &str, caller: &str) -> Response {
        let (method, path) = route.split_once(' ').unwrap();
        let mut template = self.requests[route].clone();
        template["method"] = method.into();
        template["key"] = format!("<{caller}.apiKey>").into();
        if template["path"].is_null() {
            assert!(!path.contains('{'), "give {route} a path in requests.json");
            template["path"] = path.split(' ').next().into();
        }
        let response = self.send(&template).await;
        if method != "GET" && response.status().is_success() {
            self.current = json!({});
        }
        response
    }

    /// Replaces the placeholders in a text.
    pub(crate) async fn fill(&mut self, mut text: &str) -> String {
        let mut filled = String::new();
        while let Some((before, rest)) = text.split_once('<') {
            let (placeholder, after) = rest.split_once('>').unwrap();
            filled.push_str(before);
            filled.push_str(&Box::pin(self.resolve(placeholder)).await);
            text = after;
        }
        filled + text
    }

    async fn resolve(&mut self, placeholder: &str) -> String {
        if placeholder == "new" {
            self.names_used += 1;
            return format!("name-{}", self.names_used);
        }
        let (name, members) = placeholder.split_once('.').unwrap();
        if self.kept[name].is_null() && self.current[name].is_null() {
            self.create(name).await;
        }
        let object = self.kept.get(name).unwrap_or(&self.current[name]);
        let value = members.split('.').fold(object, |value, member| &value[member]);
        value.as_str().unwrap_or_else(|| panic!("no {placeholder} in {object}")).to_owned()
    }

    async fn create(&mut self, name: &str) {
        let template = self.objects[name].clone();
        assert!(template.is_object(), "add {name} to objects.json");
        let response = self.send(&template).await;
        let status = response.status();
        let answer = read_json(response).await;
        assert!(status.is_success(), "cannot create {name}: {answer}");
        let place = if template["kept"] == true { &mut self.kept } else { &mut self.current };
        place[name] = answer;
    }

    async fn send(&mut self, template: &Value) -> Response {
        let filled: Value = serde_json::from_str(&self.fill(&template.to_string()).await).unwrap();
        let text = |member: &str| filled[member].as_str().unwrap();
        let (media_type, body) = match &filled["body"] {
            Value::Null => ("application/json", String::new()),
            Value::String(yaml) => ("application/yaml", yaml.clone()),
            other => ("application/json", other.to_string()),
        };
        let request = bearer(Request::builder(), text("key"))
            .method(text("method"))
            .uri(text("path"))
            .header("Content-Type", filled["type"].as_str().unwrap_or(media_type))
            .body(Body::from(body))
            .unwrap();
        tokio::select! {
            biased;
            response = self.api.router.clone().oneshot(request) => response.unwrap(),
            () = keep_signing(&self.api) => panic!("the log has stopped"),
        }
    }
}

/// Reads a JSON body. Any other body may be an endless stream, and counts as null.
pub(crate) async fn read_json(response: Response) -> Value {
    if response.headers().get("content-type").is_none_or(|found| found != "application/json") {
        return Value::Null;
    }
    let bytes = to_bytes(response.into_body(), usize::MAX).await.unwrap();
    serde_json::from_slice(&bytes).unwrap_or_default()
}

/// Signs the audit log as a leader does, because receipts and exports wait for a signature.
async fn keep_signing(api: &TestApi) {
    let mut progress = api.log.progress();
    loop {
        sign(api).await;
        progress.mark_unchanged();
        if progress.changed().await.is_err() {
            return;
        }
    }
}
