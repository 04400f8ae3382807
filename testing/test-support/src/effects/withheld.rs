//! A table with secret values, and a caller that looks for them in every answer of the API.

use serde_json::{Value, json};

use crate::api::Api;

/// Every token begins with the first, and the second is everybody's salary.
const SECRETS: [&str; 2] = ["zebulon", "76543219"];

pub const SCHEMA: &str = "
CREATE TABLE staff (
    id int PRIMARY KEY, grade int, salary int DEFAULT 76543219,
    token text DEFAULT 'zebulon', CONSTRAINT paid CHECK (salary > 0)
);
INSERT INTO staff (id) SELECT generate_series(1, 9);
CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF new.grade = 13 THEN RAISE 'not for %', old.token; END IF;
    IF new.grade = 14 THEN new.token = old.token || new.token; END IF;
    RETURN new; END $$;
CREATE TRIGGER guard BEFORE UPDATE ON staff FOR EACH ROW EXECUTE FUNCTION guard()";

/// The options of reads that show more than the plain request.
const QUERIES: [&str; 4] = ["", "?summary=true&preview=1", "?disclose=true", "?after=0"];

/// The answers of all operations for these intents and their orders. Reads come first.
pub async fn call_everything(node: &Api, agent: &Caller, mut ids: Vec<String>) -> Vec<String> {
    for id in ids.clone() {
        let intent = node.agent.intent(&id).await.unwrap().body;
        ids.extend(intent["execution_id"].as_str().map(str::to_owned));
    }
    let document = node.agent.get(&["openapi.json"]).await.unwrap().body;
    let mut answers = Vec::new();
    for method in ["GET", "POST", "PUT", "DELETE"] {
        let queries = if method == "GET" { &QUERIES[..] } else { &QUERIES[..1] };
        for (path, methods) in document["paths"].as_object().unwrap() {
            let is_served = methods.get(method.to_lowercase()).is_some();
            let ids = if path.contains("{id}") { &ids[..] } else { &ids[..1] };
            for id in ids.iter().filter(|_| is_served) {
                let path = path.replace("{id}", id).replace("{revision}", "1");
                for query in queries {
                    let path = format!("{path}{query}");
                    answers.push(agent.call(method, &path, &json!({})).await);
                }
            }
        }
    }
    answers
}

/// Sends any request with one key.
pub struct Caller {
    pub http: reqwest::Client,
    pub url: String,
    pub key: String,
}

impl Caller {
    pub fn new(node: &Api, key: String) -> Self {
        let http = client::TlsFiles::default().transport(false).unwrap().build().unwrap();
        Self { http, url: node.http.clone(), key }
    }

    /// Returns the request's route with its answer.
    pub async fn call(&self, method: &str, path: &str, body: &Value) -> String {
        let request = self.http.request(method.parse().unwrap(), format!("{}{path}", self.url));
        let request = if method == "GET" { request } else { request.json(body) };
        let mut answer = request.bearer_auth(&self.key).send().await.unwrap();
        assert_ne!(answer.status(), 429, "{method} {path}");
        let route = path.split('?').next().unwrap();
        // A stream does not end, and begins with what has happened so far.
        let bytes = match route.ends_with("/stream") {
            true => answer.chunk().await.unwrap().unwrap_or_default(),
            false => answer.bytes().await.unwrap(),
        };
        format!("{method} {route}: {}", String::from_utf8_lossy(&bytes))
    }
}

pub fn has_secret(text: &str) -> bool {
    SECRETS.iter().any(|secret| text.contains(secret))
}
