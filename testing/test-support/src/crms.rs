//! Mock CRMs that read and write records as their vendors document it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use serde_json::{Map, Value, json};

use crate::http::{MockRequest, MockResponse};

/// How often each record was written.
pub type Written = BTreeMap<String, u32>;

/// How long reads lag behind writes at [`LaggingCrm`].
pub const READS_LATE: Duration = Duration::from_millis(200);

fn row(id: &str) -> (String, Value) {
    (id.to_owned(), json!("555"))
}

/// Contacts and sessions, by the pages below
/// <https://developer.salesforce.com/docs/atlas.en-us.api_rest.meta/api_rest/>.
#[derive(Default)]
pub struct Salesforce {
    pub phones: BTreeMap<String, Value>,
    sessions: BTreeSet<String>,
    pub logins: u32,
    /// Requests that the organisation may still make today; `None` for enough.
    pub requests_left: Option<u32>,
    /// The next update is the last request of the day.
    pub is_last_update: bool,
    /// Contacts whose updates a validation rule refuses.
    pub invalid: BTreeSet<String>,
    pub written: Written,
}

impl Salesforce {
    pub fn holding(ids: &[String]) -> Self {
        Self { phones: ids.iter().map(|id| row(id)).collect(), ..Self::default() }
    }

    /// Sessions expire after the time-out of the organisation, by default two hours of inactivity.
    pub fn end_sessions(&mut self) {
        self.sessions.clear();
    }

    pub fn take(&mut self, asked: &MockRequest) -> MockResponse {
        let error = |status, code: &str, message: &str| {
            (status, json!([{ "message": message, "errorCode": code }])).into()
        };
        if asked.line == "POST /services/oauth2/token" {
            // intro_oauth_and_connected_apps.htm; its token responses have no `expires_in`.
            self.logins += 1;
            let session = format!("session-{}", self.logins);
            self.sessions.insert(session.clone());
            return (200, json!({ "access_token": session, "token_type": "Bearer" })).into();
        }
        let shown = asked.headers.get("authorization").and_then(|it| it.strip_prefix("Bearer "));
        if !shown.is_some_and(|session| self.sessions.contains(session)) {
            // errorcodes.htm
            return error(401, "INVALID_SESSION_ID", "Session expired or invalid");
        }
        match &mut self.requests_left {
            // errorcodes.htm
            Some(0) => {
                return error(403, "REQUEST_LIMIT_EXCEEDED", "TotalRequests Limit exceeded.");
            }
            Some(left) => *left -= 1,
            None => {}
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
        // resources_composite_sobjects_collections_update.htm: at most 200 records; status 200,
        // with a result for each; with `allOrNone` one error rolls all of them back.
        let records = body["records"].as_array().unwrap();
        if records.len() > 200 {
            return error(400, "INVALID_OPERATION", "record limit reached");
        }
        if std::mem::take(&mut self.is_last_update) {
            self.requests_left = Some(0);
        }
        let id = |record: &Value| record["id"].as_str().unwrap().to_owned();
        let has_error = records.iter().any(|record| self.invalid.contains(&id(record)));
        let set = |record: &Value| {
            let id = id(record);
            let code = if self.invalid.contains(&id) {
                "FIELD_CUSTOM_VALIDATION_EXCEPTION"
            } else if has_error && body["allOrNone"] == true {
                "ALL_OR_NONE_OPERATION_ROLLED_BACK"
            } else {
                self.phones.insert(id.clone(), record["phone"].clone());
                *self.written.entry(id.clone()).or_default() += 1;
                return json!({ "id": id, "success": true, "errors": [] });
            };
            let error = json!({ "statusCode": code, "message": "Record not saved", "fields": [] });
            json!({ "id": id, "success": false, "errors": [error] })
        };
        (200, records.iter().map(set).collect()).into()
    }
}

/// Contacts, by <https://developers.hubspot.com/docs/api-reference/crm-contacts-v3/guide>: batches
/// of at most 100, an empty text clears a property, and 207 names who was not found. A batch read
/// answers a merged contact under its new id, and a batch update does not know the old one.
#[derive(Default)]
pub struct HubSpot {
    pub phones: BTreeMap<String, Value>,
    asked: u32,
    /// Contacts that somebody deletes right before the next update.
    pub deleted: Vec<String>,
    /// The ids of merged contacts, each with the id of the contact that remains.
    pub merged: BTreeMap<String, String>,
    pub written: Written,
}

impl HubSpot {
    pub fn holding(ids: &[String]) -> Self {
        Self { phones: ids.iter().map(|id| row(id)).collect(), ..Self::default() }
    }

    pub fn merge(&mut self, id: &str, into: &str) {
        self.phones.remove(id);
        self.phones.entry(into.to_owned()).or_insert(json!("555"));
        self.merged.insert(id.to_owned(), into.to_owned());
    }

    pub fn take(&mut self, asked: &MockRequest) -> MockResponse {
        self.asked += 1;
        if self.asked.is_multiple_of(20) {
            // <https://developers.hubspot.com/docs/developer-tooling/platform/usage-guidelines>:
            // a limit for ten seconds.
            let policy = "TEN_SECONDLY_ROLLING";
            let why = json!({ "status": "error", "errorType": "RATE_LIMIT", "policyName": policy });
            return (429, why).into();
        }
        let (body, is_update) = (asked.json(), asked.line.ends_with("/batch/update"));
        let inputs = body["inputs"].as_array().unwrap();
        if inputs.len() > 100 {
            return (400, json!({ "status": "error", "category": "VALIDATION_ERROR" })).into();
        }
        self.phones.retain(|id, _| !is_update || !self.deleted.contains(id));
        let (mut results, mut missing) = (Vec::new(), Vec::new());
        for input in inputs {
            let mut id = input["id"].as_str().unwrap().to_owned();
            if let Some(remaining) = self.merged.get(&id).filter(|_| !is_update) {
                id.clone_from(remaining);
            }
            let Some(phone) = self.phones.get_mut(&id) else {
                missing.push(id);
                continue;
            };
            if is_update {
                let text = input["properties"]["phone"].as_str().expect("properties are text");
                *phone = if text.is_empty() { Value::Null } else { text.into() };
                *self.written.entry(id.clone()).or_default() += 1;
            }
            let at = "2026-01-01T00:00:00.000Z";
            let properties = json!({ "phone": phone, "hs_object_id": id, "lastmodifieddate": at });
            results.push(
                json!({ "id": id, "properties": properties, "createdAt": at, "updatedAt": at }),
            );
        }
        let mut answer = json!({ "status": "COMPLETE", "results": results });
        if missing.is_empty() {
            return (200, answer).into();
        }
        answer["errors"] =
            json!([{ "category": "OBJECT_NOT_FOUND", "context": { "ids": missing } }]);
        (207, answer).into()
    }
}

/// A CRM whose `ETag`s are weak, so that `If-Match` never matches them (RFC 9110, 8.8.1 and
/// 13.1.1), and whose reads come from a replica that lags behind its writes.
pub struct LaggingCrm {
    /// What a read shows, what was written since, and when.
    phones: BTreeMap<String, (Value, Option<(Value, Instant)>)>,
    pub written: Written,
}

impl LaggingCrm {
    pub fn holding(ids: &[String]) -> Self {
        let phones = ids.iter().map(|id| (id.clone(), (json!("555"), None))).collect();
        Self { phones, written: Written::new() }
    }

    pub fn take(&mut self, asked: &MockRequest) -> MockResponse {
        let (method, path) = asked.line.split_once(' ').unwrap();
        let id = path.rsplit('/').next().unwrap();
        let (shown, newer) = self.phones.get_mut(id).unwrap();
        if let Some((value, _)) = newer.take_if(|(_, at)| at.elapsed() >= READS_LATE) {
            *shown = value;
        }
        if method == "GET" {
            let headers = "Content-Type: application/json\r\nETag: W/\"7\"\r\n";
            let body = json!({ "id": id, "phone": shown }).to_string();
            return MockResponse::Reply(200, headers.into(), body);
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
