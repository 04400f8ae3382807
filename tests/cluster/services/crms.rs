//! Mock CRMs that read and write records as their vendors document it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use serde_json::{Map, Value, json};

use crate::support::http::{MockRequest, MockResponse};

/// How often each record was written.
pub(crate) type Written = BTreeMap<String, u32>;

/// How long reads lag behind writes at [`LaggingCrm`].
pub(crate) const READS_LATE: Duration = Duration::from_millis(200);

fn row(id: &str) -> (String, Value) {
    (id.to_owned(), json!("555"))
}

/// Contacts and sessions, by the pages below
/// <https://developer.salesforce.com/docs/atlas.en-us.api_rest.meta/api_rest/>.
pub(crate) struct Salesforce {
    phones: BTreeMap<String, Value>,
    sessions: BTreeSet<String>,
    pub(crate) logins: u32,
    pub(crate) written: Written,
}

impl Salesforce {
    pub(crate) fn holding(ids: &[String]) -> Self {
        let phones = ids.iter().map(|id| row(id)).collect();
        Self { phones, sessions: BTreeSet::new(), logins: 0, written: Written::new() }
    }

    /// Sessions expire after the time-out of the organisation, by default two hours of inactivity.
    pub(crate) fn end_sessions(&mut self) {
        self.sessions.clear();
    }

    pub(crate) fn take(&mut self, asked: &MockRequest) -> MockResponse {
        if asked.line == "POST /services/oauth2/token" {
            self.logins += 1;
            let session = format!("session-{}", self.logins);
            self.sessions.insert(session.clone());
            return (200, json!({ "access_token": session, "token_type": "Bearer" })).into();
        }
        let shown = asked.headers.get("authorization").and_then(|it| it.strip_prefix("Bearer "));
        if !shown.is_some_and(|session| self.sessions.contains(session)) {
            // errorcodes.htm
            let words = "Session expired or invalid";
            let why = json!([{ "message": words, "errorCode": "INVALID_SESSION_ID" }]);
            return (401, why).into();
        }
        let body = asked.json();
        if asked.line.starts_with("POST ") {
            // resources_composite_sobjects_collections_retrieve_post.htm: `null` if missing.
            let found = |id: &Value| {
                let phone = self.phones.get(id.as_str()?)?;
                Some(json!({ "attributes": { "type": "Contact" }, "Id": id, "Phone": phone }))
            };
            return (200, body["ids"].as_array().unwrap().iter().map(found).collect()).into();
        }
        // resources_composite_sobjects_collections_update.htm: 200, with a result for each.
        let set = |record: &Value| {
            let id = record["id"].as_str().unwrap().to_owned();
            self.phones.insert(id.clone(), record["phone"].clone());
            *self.written.entry(id.clone()).or_default() += 1;
            json!({ "id": id, "success": true, "errors": [] })
        };
        (200, body["records"].as_array().unwrap().iter().map(set).collect()).into()
    }
}

/// Contacts, by <https://developers.hubspot.com/docs/api-reference/crm-contacts-v3/guide>.
pub(crate) struct HubSpot {
    phones: BTreeMap<String, Value>,
    asked: u32,
    pub(crate) written: Written,
}

impl HubSpot {
    pub(crate) fn holding(ids: &[String]) -> Self {
        let phones = ids.iter().map(|id| row(id)).collect();
        Self { phones, asked: 0, written: Written::new() }
    }

    pub(crate) fn take(&mut self, asked: &MockRequest) -> MockResponse {
        self.asked += 1;
        if self.asked.is_multiple_of(20) {
            // <https://developers.hubspot.com/docs/developer-tooling/platform/usage-guidelines>:
            // a limit for ten seconds.
            let policy = "TEN_SECONDLY_ROLLING";
            let why = json!({ "status": "error", "errorType": "RATE_LIMIT", "policyName": policy });
            return (429, why).into();
        }
        let mut results = Vec::new();
        for input in asked.json()["inputs"].as_array().unwrap() {
            let id = input["id"].as_str().unwrap().to_owned();
            if asked.line.ends_with("/batch/update") {
                self.phones.insert(id.clone(), input["properties"]["phone"].clone());
                *self.written.entry(id.clone()).or_default() += 1;
            }
            results.push(json!({ "id": id, "properties": { "phone": self.phones[&id] } }));
        }
        (200, json!({ "status": "COMPLETE", "results": results })).into()
    }
}

/// A CRM whose `ETag`s are weak, so that `If-Match` never matches them (RFC 9110, 8.8.1 and
/// 13.1.1), and whose reads come from a replica that lags behind its writes.
pub(crate) struct LaggingCrm {
    /// What a read shows, what was written since, and when.
    phones: BTreeMap<String, (Value, Option<(Value, Instant)>)>,
    pub(crate) written: Written,
}

impl LaggingCrm {
    pub(crate) fn holding(ids: &[String]) -> Self {
        let phones = ids.iter().map(|id| (id.clone(), (json!("555"), None))).collect();
        Self { phones, written: Written::new() }
    }

    pub(crate) fn take(&mut self, asked: &MockRequest) -> MockResponse {
        let (method, path) = asked.line.split_once(' ').unwrap();
        let id = path.rsplit('/').next().unwrap();
        let (shown, newer) = self.phones.get_mut(id).unwrap();
        if let Some((value, _)) = newer.take_if(|(_, at)| at.elapsed() >= READS_LATE) {
            *shown = value;
        }
        if method == "GET" {
            let headers = "Content-Type: application/json\r\nETag: W/\"7\"\r\n";
            let body = json!({ "id": id, "phone": shown }).to_string();
            return MockResponse::Said(200, headers.into(), body);
        }
        if asked.headers.contains_key("if-match") {
            return (412, json!({})).into();
        }
        let set: Map<String, Value> = serde_json::from_str(&asked.body).unwrap();
        *newer = Some((set["phone"].clone(), Instant::now()));
        *self.written.entry(id.to_owned()).or_default() += 1;
        (200, json!({ "ok": true })).into()
    }
}
