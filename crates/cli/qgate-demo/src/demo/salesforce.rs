//! A CRM that behaves like Salesforce's REST API as documented, as far as the story goes: sessions
//! that expire, and contacts that are read and written as collections.
//!
//! Each behaviour names the page that has it, below
//! <https://developer.salesforce.com/docs/atlas.en-us.api_rest.meta/api_rest/>.

use std::collections::{BTreeMap, BTreeSet};

use hyper::{Method, StatusCode};
use serde_json::{Map, Value, json};

use crate::demo::server::{Received, Target, TargetResponse};

/// Where clients ask for a session, and where they read and write.
pub(crate) const TOKEN_PATH: &str = "/services/oauth2/token";

pub(crate) const COLLECTIONS_PATH: &str = "/services/data/v65.0/composite/sobjects";

/// The OAuth client id.
pub(crate) const CLIENT_ID: &str = "CONSUMER_KEY";

/// Records of one update (resources_composite_sobjects_collections_update.htm).
pub(crate) const UPDATED_MAX: usize = 200;

/// The same of one read (resources_composite_sobjects_collections_retrieve_post.htm).
const READ_MAX: usize = 2_000;

/// The field with a lead's score.
pub(crate) const SCORE: &str = "Lead_Score__c";

/// Fields of a contact, and what agents call them.
const FIELDS: [(&str, &str); 7] = [
    ("Id", "id"),
    ("Account_Name__c", "account_name"),
    ("Contact_Name__c", "contact_name"),
    ("Phone", "phone"),
    ("Email", "email"),
    (SCORE, "lead_score"),
    ("Industry__c", "industry"),
];

/// Contacts by id, and what was done to them.
#[derive(Debug, Default)]
pub(crate) struct Salesforce {
    secret: String,
    /// Open sessions.
    open: BTreeSet<String>,
    /// How many were opened.
    pub(crate) sessions: u64,
    contacts: BTreeMap<String, Map<String, Value>>,
    /// Records that were written.
    pub(crate) written: u64,
    /// Values that were there before and are empty now.
    pub(crate) cleared: u64,
}

impl Salesforce {
    /// Creates one with these rows, and this client secret.
    pub(crate) fn holding(rows: Vec<Map<String, Value>>, secret: String) -> Self {
        let contact = |row: Map<String, Value>| {
            let id = row.get("id").and_then(Value::as_str).unwrap_or_default().to_owned();
            let field = |(theirs, ours): &(&str, &str)| {
                ((*theirs).to_owned(), row.get(*ours).cloned().unwrap_or_default())
            };
            (id, FIELDS.iter().map(field).collect())
        };
        Self { secret, contacts: rows.into_iter().map(contact).collect(), ..Self::default() }
    }

    pub(crate) fn secret(&self) -> &str {
        &self.secret
    }

    pub(crate) fn contacts(&self) -> usize {
        self.contacts.len()
    }

    /// The score of each contact, by id.
    pub(crate) fn scores(&self) -> BTreeMap<String, Value> {
        self.contacts.iter().map(|(id, contact)| (id.clone(), contact[SCORE].clone())).collect()
    }

    /// Every session expires, as each does after two idle hours.
    pub(crate) fn end_sessions(&mut self) {
        self.open.clear();
    }

    /// OAuth 2 with the client's own credentials. The response has no `expires_in`.
    fn log_in(&mut self, asked: &Value) -> TargetResponse {
        let is_known = asked["grant_type"] == "client_credentials"
            && asked["client_id"] == CLIENT_ID
            && asked["client_secret"] == self.secret.as_str();
        if !is_known {
            let words = "invalid client credentials";
            let refused = json!({ "error": "invalid_client", "error_description": words });
            return (StatusCode::BAD_REQUEST, refused);
        }
        let session = types::hex(&cluster_keys::random::<16>());
        self.sessions += 1;
        self.open.insert(session.clone());
        (StatusCode::OK, json!({ "access_token": session, "token_type": "Bearer", "scope": "api" }))
    }

    /// One result for each id, `null` if it does not exist.
    fn read(&self, asked: &Value) -> TargetResponse {
        let list = |name: &str| asked[name].as_array().map_or(&[][..], Vec::as_slice);
        let (ids, names) = (list("ids"), list("fields"));
        let fields: Option<Vec<&str>> = names.iter().map(|name| field(name.as_str()?)).collect();
        let Some(fields) = fields else { return no_field() };
        if ids.len() > READ_MAX {
            return refused(StatusCode::BAD_REQUEST, "EXCEEDED_ID_LIMIT", "too many ids");
        }
        let found = |id: &Value| {
            let contact = self.contacts.get(id.as_str()?)?;
            let value = |name: &&str| ((*name).to_owned(), contact[*name].clone());
            let mut shown: Map<String, Value> = fields.iter().map(value).collect();
            shown.insert("attributes".into(), json!({ "type": "Contact" }));
            Some(Value::Object(shown))
        };
        (StatusCode::OK, ids.iter().map(found).collect())
    }

    /// 200 even if records fail: each has a result of its own, in their order.
    fn update(&mut self, asked: &Value) -> TargetResponse {
        let records = asked["records"].as_array().map_or(&[][..], Vec::as_slice);
        if records.len() > UPDATED_MAX {
            let words = "record limit reached. cannot submit more than 200 records";
            return refused(StatusCode::BAD_REQUEST, "INVALID_OPERATION", words);
        }
        let mut changes = Vec::with_capacity(records.len());
        for record in records {
            let mut set = Map::new();
            for (name, value) in record.as_object().into_iter().flatten() {
                match field(name) {
                    Some("Id") => {}
                    Some(known) => _ = set.insert(known.to_owned(), value.clone()),
                    None if name == "attributes" => {}
                    None => return no_field(),
                }
            }
            changes.push((record["id"].as_str().unwrap_or_default(), set));
        }
        let results = changes.into_iter().map(|(id, set)| self.set(id, set)).collect();
        (StatusCode::OK, results)
    }

    /// Changes one contact, and returns the result that the API gives for it.
    pub(crate) fn set(&mut self, id: &str, set: Map<String, Value>) -> Value {
        let Some(contact) = self.contacts.get_mut(id) else {
            let error = json!({ "statusCode": "NOT_FOUND", "message": "entity is deleted" });
            return json!({ "success": false, "errors": [error] });
        };
        for (name, value) in set {
            let before = contact.insert(name, value.clone()).unwrap_or_default();
            self.cleared += u64::from(is_empty(&value) && !is_empty(&before));
        }
        self.written += 1;
        json!({ "id": id, "success": true, "errors": [] })
    }
}

impl Target for Salesforce {
    const METHODS: &'static [Method] = &[Method::POST, Method::PATCH];

    fn take(&mut self, request: &Received) -> TargetResponse {
        let line = request.line();
        let (method, path) = line.split_once(' ').unwrap_or_default();
        if path == TOKEN_PATH {
            return self.log_in(&request.body);
        }
        let shown = request.header("Authorization");
        let session = shown.as_deref().and_then(|shown| shown.strip_prefix("Bearer "));
        if !session.is_some_and(|session| self.open.contains(session)) {
            let words = "Session expired or invalid";
            return refused(StatusCode::UNAUTHORIZED, "INVALID_SESSION_ID", words);
        }
        match (method, path.strip_prefix(COLLECTIONS_PATH)) {
            ("PATCH", Some("" | "/")) => self.update(&request.body),
            ("POST", Some("/Contact")) => self.read(&request.body),
            _ => {
                refused(StatusCode::NOT_FOUND, "NOT_FOUND", "The requested resource does not exist")
            }
        }
    }
}

/// Field names are case-insensitive.
fn field(name: &str) -> Option<&'static str> {
    FIELDS.iter().map(|(field, _)| *field).find(|field| field.eq_ignore_ascii_case(name))
}

fn no_field() -> TargetResponse {
    refused(StatusCode::BAD_REQUEST, "INVALID_FIELD", "No such column on sobject of type Contact")
}

fn refused(status: StatusCode, code: &str, words: &str) -> TargetResponse {
    (status, json!([{ "message": words, "errorCode": code }]))
}

fn is_empty(value: &Value) -> bool {
    value.is_null() || value.as_str() == Some("")
}

/// The updates for a payload: 200 records at a time.
pub(crate) fn updates(payload: &Value) -> Vec<Value> {
    let records = payload["records"].as_array().map_or(&[][..], Vec::as_slice);
    let record = |record: &Value| {
        let mut shown = Map::from_iter([("attributes".to_owned(), json!({ "type": "Contact" }))]);
        shown.insert("id".into(), record["id"].clone());
        for (ours, value) in record["set"].as_object().into_iter().flatten() {
            let theirs =
                FIELDS.iter().find(|(_, name)| name == ours).map_or(&**ours, |(name, _)| name);
            shown.insert(theirs.to_owned(), value.clone());
        }
        Value::Object(shown)
    };
    let chunk = |some: &[Value]| {
        let records: Value = some.iter().map(record).collect();
        json!({ "allOrNone": false, "records": records })
    };
    records.chunks(UPDATED_MAX).map(chunk).collect()
}

#[cfg(test)]
mod tests {
    use hyper::Request;

    use super::*;
    use crate::demo::fixtures;

    fn ask(
        crm: &mut Salesforce,
        method: &str,
        path: &str,
        session: &str,
        body: Value,
    ) -> TargetResponse {
        let request = Request::builder().method(method).uri(path);
        let request = request.header("Authorization", format!("Bearer {session}"));
        crm.take(&Received::of(request.body(body).unwrap()))
    }

    fn log_in(crm: &mut Salesforce, secret: &str) -> TargetResponse {
        let grant = "client_credentials";
        let body = json!({ "grant_type": grant, "client_id": CLIENT_ID, "client_secret": secret });
        ask(crm, "POST", TOKEN_PATH, "", body)
    }

    #[test]
    fn the_incident_does_to_it_what_it_is_known_for() {
        let mut crm = Salesforce::holding(fixtures::crm_rows(), "s3cret".into());
        assert_eq!(log_in(&mut crm, "other").0, StatusCode::BAD_REQUEST);
        let session = log_in(&mut crm, "s3cret").1["access_token"].as_str().unwrap().to_owned();
        let updates = updates(&fixtures::bulk_overwrite()["payload"]);
        assert_eq!(updates.len(), 5);
        for update in updates {
            let (status, results) = ask(&mut crm, "PATCH", COLLECTIONS_PATH, &session, update);
            assert_eq!((status, &results[0]["success"]), (StatusCode::OK, &json!(true)));
        }
        assert_eq!((crm.contacts(), crm.written, crm.cleared), (847, 847, 705));
        crm.end_sessions();
        let (status, why) = ask(&mut crm, "PATCH", COLLECTIONS_PATH, &session, json!({}));
        assert_eq!(
            (status, &why[0]["errorCode"]),
            (StatusCode::UNAUTHORIZED, &json!("INVALID_SESSION_ID"))
        );
    }

    #[test]
    fn it_reads_in_any_case_and_says_what_is_not_there() {
        let mut crm = Salesforce::holding(fixtures::crm_rows(), "s3cret".into());
        let session = log_in(&mut crm, "s3cret").1["access_token"].as_str().unwrap().to_owned();
        let path = format!("{COLLECTIONS_PATH}/Contact");
        let asked = json!({ "ids": ["003A00001", "none"], "fields": ["Id", "phone"] });
        let (_, found) = ask(&mut crm, "POST", &path, &session, asked);
        assert_eq!((&found[0]["Phone"], &found[1]), (&json!("+1-555-296-2333"), &Value::Null));
        let asked = json!({ "ids": [], "fields": ["phone_number"] });
        assert_eq!(
            ask(&mut crm, "POST", &path, &session, asked).1[0]["errorCode"],
            "INVALID_FIELD"
        );
    }
}
