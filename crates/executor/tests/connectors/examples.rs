//! The examples of destinations, against services that answer as their documentation says.

#[path = "../../../../tests/support/http.rs"]
mod http;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use self::http::{MockRequest, serve};
use executor::connectors::{self, Order, call};
use executor::{Context, Expected, Outcome, Payload, RetryPolicy, TemplateData};
use outbound::{
    AddressRule, Client, Grant, Roots, SecretDeclaration, SecretSource, Secrets, TokenSource,
};
use serde_json::{Value, json};
use types::{Destination, Effect, IntentId, LogIndex};

const EXAMPLES: [(&str, &str, &str); 4] = [
    (
        "salesforce",
        "https://acme.my.salesforce.com",
        include_str!("../../../../examples/destinations/salesforce.yaml"),
    ),
    (
        "hubspot",
        "https://api.hubapi.com",
        include_str!("../../../../examples/destinations/hubspot.yaml"),
    ),
    (
        "twilio",
        "https://api.twilio.com",
        include_str!("../../../../examples/destinations/twilio.yaml"),
    ),
    (
        "postmark",
        "https://api.postmarkapp.com",
        include_str!("../../../../examples/destinations/postmark.yaml"),
    ),
];

/// An example as it stands, but for the address.
fn example(name: &str, base: &str) -> Destination {
    let (_, address, text) = EXAMPLES.iter().find(|(known, ..)| *known == name).unwrap();
    let text = text.replace(address, base);
    let destination = policy::documents::destination(name, text.as_bytes());
    let destination = destination.unwrap_or_else(|why| panic!("{name}: {why:?}"));
    connectors::of(&destination.connector).check().unwrap();
    destination
}

fn client() -> Client {
    Client::new(AddressRule::new(&["127.0.0.0/8"]).unwrap(), Roots::none())
}

fn declared(name: &str, source: SecretSource) -> SecretDeclaration {
    let hosts = vec!["127.0.0.1".into()];
    SecretDeclaration { name: name.into(), source, namespaces: Vec::new(), hosts }
}

fn context(secrets: Secrets) -> Context {
    let retries =
        RetryPolicy { tries_max: 2, within: Duration::from_secs(60), first_pause: Duration::ZERO };
    Context { client: client(), secrets, retries, drain: Duration::ZERO }
}

async fn carry_out(destination: &Destination, secrets: Secrets, payload: Value) -> Outcome {
    let payload = Payload::Json(payload.to_string());
    let material = TemplateData { payload, metadata: Value::Null, intent: Value::Null };
    let order = Order {
        namespace: "default",
        intent: IntentId(7),
        fence: LogIndex(42),
        attempt: 1,
        material: &material,
        expected: &Expected::Anything,
        account: None,
    };
    call(connectors::of(&destination.connector), &context(secrets), &order, &|| true).await
}

fn fixed(name: &str) -> Secrets {
    let source = SecretSource::Command(vec!["printf".into(), "t0k3n".into()]);
    Secrets::new(vec![declared(name, source)]).unwrap()
}

#[test]
fn every_example_can_be_put() {
    for (name, address, _) in EXAMPLES {
        example(name, address);
    }
}

/// Properties are text, an empty one clears, and 207 names who was not found:
/// <https://developers.hubspot.com/docs/api-reference/crm-contacts-v3/guide>.
#[tokio::test]
async fn hubspot_writes_what_it_lists() {
    let row = |phone: &str| BTreeMap::from([("phone".to_owned(), phone.to_owned())]);
    let rows = ["1", "2", "3"].map(|id| (id.to_owned(), row("555")));
    let rows = Arc::new(Mutex::new(BTreeMap::from(rows)));
    let kept = rows.clone();
    let base = serve(move |asked: MockRequest| {
        assert_eq!(asked.headers["authorization"], "Bearer t0k3n");
        let mut rows = kept.lock().unwrap();
        let body = asked.json();
        let mut results = Vec::new();
        for input in body["inputs"].as_array().unwrap() {
            let id = input["id"].as_str().unwrap();
            if asked.line.ends_with("/batch/update") {
                // Somebody deleted it since it was read.
                if id == "3" {
                    continue;
                }
                for (name, value) in input["properties"].as_object().unwrap() {
                    let value = value.as_str().unwrap().to_owned();
                    rows.get_mut(id).unwrap().insert(name.clone(), value);
                }
            }
            let value = |text: &String| if text.is_empty() { Value::Null } else { json!(text) };
            let shown: Value =
                rows[id].iter().map(|(name, text)| (name.clone(), value(text))).collect();
            results.push(json!({ "id": id, "properties": shown }));
        }
        (
            if results.len() < 3 { 207 } else { 200 },
            json!({ "status": "COMPLETE", "results": results }),
        )
    });
    let destination = example("hubspot", &base.await);
    let set = |id: &str, phone: Value| json!({ "id": id, "set": { "phone": phone } });
    let all = [set("1", json!("777")), set("2", Value::Null), set("3", json!("888"))];
    let outcome = carry_out(&destination, fixed("hubspot"), json!({ "records": all })).await;
    let Outcome::Failed { effect: Effect::Partial, why, answer: Some(answer) } = outcome else {
        panic!("{outcome:?}")
    };
    assert_eq!(
        (&answer["written"], &answer["refused"]),
        (&json!([[1, 2]]), &json!([[3, 3]])),
        "{why}"
    );
    let phones: Vec<String> =
        rows.lock().unwrap().values().map(|row| row["phone"].clone()).collect();
    assert_eq!(phones, ["777", "", "555"]);
}

/// <https://developers.hubspot.com/docs/developer-tooling/platform/usage-guidelines>
#[tokio::test]
async fn a_day_without_calls_is_waited_for() {
    let reported = json!({ "status": "error", "errorType": "RATE_LIMIT", "policyName": "DAILY" });
    let base = serve(move |_| (429, reported.clone())).await;
    let records = json!({ "records": [{ "id": "1", "set": { "phone": "7" } }] });
    let outcome = carry_out(&example("hubspot", &base), fixed("hubspot"), records).await;
    assert!(
        matches!(&outcome, Outcome::Unavailable { why } if why.contains("quota")),
        "{outcome:?}"
    );
}

/// A form; 201 for a call that is queued, 429 for one that was not looked at:
/// <https://www.twilio.com/docs/voice/api/call-resource>,
/// <https://www.twilio.com/docs/errors/20429>.
#[tokio::test]
async fn twilio_calls_once() {
    let forms = Arc::new(Mutex::new(Vec::new()));
    let kept = forms.clone();
    let base = serve(move |asked: MockRequest| {
        assert_eq!(asked.headers["authorization"], "Basic t0k3n");
        let mut forms = kept.lock().unwrap();
        forms.push(asked.body);
        match forms.len() {
            1 => (429, json!({ "code": 20429 })),
            _ => (201, json!({ "sid": "CA1", "status": "queued" })),
        }
    });
    let destination = example("twilio", &base.await);
    let payload = json!({ "phone": "+15551234567&From=+1" });
    let outcome = carry_out(&destination, fixed("twilio"), payload).await;
    assert!(matches!(outcome, Outcome::Succeeded { status: 201, .. }), "{outcome:?}");
    let form = "To=%2B15551234567%26From%3D%2B1&From=%2B15005550006\
                &Url=https%3A%2F%2Facme.example%2Fcalls%2Fgreeting.xml";
    assert_eq!(*forms.lock().unwrap(), [form, form]);
}

/// 200, with a code for each mail:
/// <https://postmarkapp.com/developer/user-guide/send-email-with-api/batch-emails>.
#[tokio::test]
async fn postmark_says_of_each_mail_whether_it_goes_out() {
    let base = serve(|asked: MockRequest| {
        let result = |mail: &Value| {
            let is_known = mail["To"] != "gone@crm.example";
            json!({ "ErrorCode": if is_known { 0 } else { 406 }, "To": mail["To"] })
        };
        (200, asked.json().as_array().unwrap().iter().map(result).collect())
    });
    let destination = example("postmark", &base.await);
    for (to, is_sent) in [("bob@crm.example", true), ("gone@crm.example", false)] {
        let mail = |to: &str| json!({ "to": to, "subject": "7", "body": "say \"hi\"" });
        let payload = json!({ "messages": [mail("ann@crm.example"), mail(to)] });
        let outcome = carry_out(&destination, fixed("postmark"), payload).await;
        assert_eq!(matches!(outcome, Outcome::Succeeded { .. }), is_sent, "{outcome:?}");
        assert!(is_sent || matches!(outcome, Outcome::Doubt { .. }), "{outcome:?}");
    }
}

/// A session ends while the gate has it: the call is made with the next one, and once.
#[tokio::test]
async fn a_call_goes_on_with_another_token() {
    let given = Arc::new(Mutex::new(0));
    let counted = given.clone();
    let tokens = serve(move |_| {
        let mut given = counted.lock().unwrap();
        *given += 1;
        (200, json!({ "access_token": format!("t{given}"), "token_type": "Bearer" }))
    });
    let lines = Arc::new(Mutex::new(Vec::new()));
    let kept = lines.clone();
    let base = serve(move |asked: MockRequest| {
        let shown = asked.headers["x-postmark-server-token"].clone();
        kept.lock().unwrap().push(shown.clone());
        if shown == "t1" { (401, json!({})) } else { (200, json!([{ "ErrorCode": 0 }])) }
    });
    let destination = example("postmark", &base.await);
    let source = TokenSource {
        token_url: tokens.await,
        client_id: "gate".into(),
        client_secret: None,
        basic_auth: false,
        scopes: Vec::new(),
        grant: Grant::ClientCredentials,
    };
    let secret = declared("postmark", SecretSource::OAuth2(Box::new(source)));
    let secrets = Secrets::new(vec![secret]).unwrap().asked_with(Arc::new(client()));
    let payload = json!({ "messages": [{ "to": "a@b.example", "subject": "7", "body": "8" }] });
    // It is as old as a session that ends.
    secrets.resolve("${secret:postmark}", "default", "127.0.0.1").await.unwrap();
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(7_200)).await;
    tokio::time::resume();
    let outcome = carry_out(&destination, secrets, payload).await;
    assert!(matches!(outcome, Outcome::Succeeded { .. }), "{outcome:?}");
    assert_eq!((*lines.lock().unwrap()).clone(), ["t1", "t2"]);
}
