//! The examples of destinations, against services that answer as their documentation says.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use executor::connectors::{self, Order, call};
use executor::{Context, Expected, Outcome, Payload, RetryPolicy, TemplateData};
use outbound::{
    AddressRule, Client, Grant, Roots, SecretDeclaration, SecretSource, Secrets, TokenSource,
};
use serde_json::{Value, json};
use test_support::crms::{HubSpot, Salesforce};
use test_support::http::{MockRequest, MockResponse, serve};
use types::{Connector, Destination, Effect, IntentId, LogIndex, limits};

const EXAMPLES: [(&str, &str, &str); 4] = [
    (
        "salesforce",
        "https://acme.my.salesforce.com",
        include_str!("../../../../../examples/destinations/salesforce.yaml"),
    ),
    (
        "hubspot",
        "https://api.hubapi.com",
        include_str!("../../../../../examples/destinations/hubspot.yaml"),
    ),
    (
        "twilio",
        "https://api.twilio.com",
        include_str!("../../../../../examples/destinations/twilio.yaml"),
    ),
    (
        "postmark",
        "https://api.postmarkapp.com",
        include_str!("../../../../../examples/destinations/postmark.yaml"),
    ),
];

/// An example as it stands, but for the address.
fn example(name: &str, base: &str) -> Destination {
    let (_, address, text) = EXAMPLES.iter().find(|(known, ..)| *known == name).unwrap();
    let text = text.replace(address, base);
    let destination = documents::destination(name, text.as_bytes());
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
    Context { retries, ..Context::new(client(), secrets) }
}

async fn carry_out(destination: &Destination, secrets: Secrets, payload: Value) -> Outcome {
    attempt(destination, secrets, payload, None).await
}

/// The first claim, or the one after that which gave this account.
async fn attempt(
    destination: &Destination,
    secrets: Secrets,
    payload: Value,
    account: Option<String>,
) -> Outcome {
    let payload = Payload::Json(payload.to_string());
    let material = TemplateData { payload, metadata: Value::Null, intent: Value::Null };
    let order = Order {
        namespace: "default",
        intent: IntentId(7),
        derived_key: None,
        fence: LogIndex(42),
        attempt: 1 + u32::from(account.is_some()),
        material: &material,
        expected: &Expected::Anything,
        account: account.as_deref(),
        effects: None,
        slots: &crate::SLOTS,
    };
    call(connectors::of(&destination.connector), &context(secrets), &order, &|| true).await
}

fn fixed(name: &str) -> Secrets {
    let source = SecretSource::Command(vec!["printf".into(), "t0k3n".into()]);
    Secrets::new(vec![declared(name, source)]).unwrap()
}

fn by_oauth(name: &str, token_url: String) -> Secrets {
    let source = TokenSource {
        token_url,
        client_id: "gate".into(),
        client_secret: None,
        basic_auth: false,
        scopes: Vec::new(),
        parameters: Default::default(),
        grant: Grant::ClientCredentials,
    };
    let secret = declared(name, SecretSource::OAuth2(Box::new(source)));
    Secrets::new(vec![secret]).unwrap().asked_with(Arc::new(client()))
}

#[test]
fn every_example_can_be_put() {
    for (name, address, _) in EXAMPLES {
        example(name, address);
    }
}

fn phones(ids: &[String], phone: &Value) -> Value {
    let record = |id: &String| json!({ "id": id, "set": { "phone": phone } });
    json!({ "records": ids.iter().map(record).collect::<Value>() })
}

fn ids(count: usize) -> Vec<String> {
    (1..=count).map(|number| format!("003{number:015}")).collect()
}

/// The answer to a full batch is longer than what is stored of answers.
#[tokio::test]
async fn hubspot_writes_what_it_lists() {
    let ids = ids(150);
    let crm = Arc::new(Mutex::new(HubSpot::holding(&ids)));
    crm.lock().unwrap().deleted.push(ids[2].clone());
    let served = crm.clone();
    let base = serve(move |asked| served.lock().unwrap().take(&asked)).await;
    let outcome =
        carry_out(&example("hubspot", &base), fixed("hubspot"), phones(&ids, &Value::Null)).await;
    let Outcome::Failed { effect: Effect::Partial, why, answer: Some(answer) } = outcome else {
        panic!("{outcome:?}")
    };
    assert_eq!(answer["written"], json!([[1, 2], [4, 150]]), "{why}");
    assert_eq!(answer["refused"], json!([[3, 3]]), "{why}");
    assert!(crm.lock().unwrap().phones.values().all(Value::is_null));
}

/// Sets the phone numbers of contacts, after something has happened to them.
async fn at_hubspot(ids: &[String], change: impl FnOnce(&mut HubSpot)) -> (Outcome, Vec<String>) {
    let crm = Arc::new(Mutex::new(HubSpot::holding(ids)));
    change(&mut crm.lock().unwrap());
    let served = crm.clone();
    let base = serve(move |asked| served.lock().unwrap().take(&asked)).await;
    let payload = phones(ids, &json!("7"));
    let outcome = carry_out(&example("hubspot", &base), fixed("hubspot"), payload).await;
    let written = crm.lock().unwrap().written.keys().cloned().collect();
    (outcome, written)
}

#[tokio::test]
async fn a_merged_contact_is_refused_and_the_others_are_written() {
    let ids = ids(150);
    // The contact that remains is a new one, is in the same request, or is in another request.
    for into in ["84805801", &ids[5], &ids[120]] {
        let (outcome, written) = at_hubspot(&ids, |crm| crm.merge(&ids[2], into)).await;
        let Outcome::Failed { effect: Effect::Partial, why, answer: Some(answer) } = outcome else {
            panic!("{outcome:?}")
        };
        assert!(why.contains(&format!("{}: the target answered with another id ({into})", ids[2])));
        assert_eq!(answer["written"], json!([[1, 2], [4, 150]]), "{why}");
        let refusal = json!({ "record": 3, "id": ids[2], "answered_as": [into] });
        assert_eq!(answer["answers"], json!([refusal]));
        assert_eq!(written, [&ids[..2], &ids[3..]].concat());
    }
}

#[tokio::test]
async fn nothing_is_written_for_a_lone_merged_contact_or_with_a_deleted_one() {
    let ids = ids(3);
    let merged = at_hubspot(&ids[..1], |crm| crm.merge(&ids[0], "84805801")).await;
    let deleted = at_hubspot(&ids, |crm| drop(crm.phones.remove(&ids[1]))).await;
    for ((outcome, written), cause) in [(merged, "(84805801)"), (deleted, "no such record")] {
        let Outcome::Failed { effect: Effect::None, why, .. } = outcome else {
            panic!("{outcome:?}")
        };
        assert!(why.contains(cause) && written.is_empty(), "{why}: {written:?}");
    }
}

#[test]
fn a_slow_write_to_salesforce_is_awaited_and_ends_within_its_order() {
    let destination = example("salesforce", "https://acme.my.salesforce.com");
    let Connector::Rest(target) = destination.connector else { panic!("another kind") };
    assert_eq!(target.write.timeout_ms, limits::CONNECTOR_TIMEOUT_MS_MAX);
    // The last write may start just before the time of a claim is over, and is then read back.
    let read_back = limits::REST_TRIES_MAX * target.read.request.timeout_ms;
    let longest = limits::REST_MS_MAX + u64::from(target.write.timeout_ms + read_back);
    assert!(longest < limits::ORDER_MS, "{longest}");
}

async fn salesforce(ids: &[String]) -> (Arc<Mutex<Salesforce>>, String) {
    let crm = Arc::new(Mutex::new(Salesforce::holding(ids)));
    let served = crm.clone();
    (crm, serve(move |asked| served.lock().unwrap().take(&asked)).await)
}

#[tokio::test]
async fn salesforce_refuses_one_record_or_with_all_or_none_its_whole_request() {
    let ids = ids(250);
    for (all_or_none, refused) in [("false", json!([[7, 7]])), ("true", json!([[1, 200]]))] {
        let (crm, base) = salesforce(&ids).await;
        crm.lock().unwrap().invalid.insert(ids[6].clone());
        let mut destination = example("salesforce", &base);
        let Connector::Rest(target) = &mut destination.connector else { panic!("another kind") };
        target.write.body = target.write.body.take().map(|body| body.replace("false", all_or_none));
        let secrets = by_oauth("salesforce", format!("{base}/services/oauth2/token"));
        let outcome = carry_out(&destination, secrets, phones(&ids, &json!("7"))).await;
        let Outcome::Failed { effect: Effect::Partial, why, answer: Some(answer) } = outcome else {
            panic!("{outcome:?}")
        };
        assert_eq!((&answer["refused"], &answer["in_doubt"]), (&refused, &json!([])), "{why}");
        assert!(answer["answers"].to_string().contains("VALIDATION_EXCEPTION"), "{answer}");
    }
}

/// The requests of the day run out at each of them in turn.
#[tokio::test]
async fn a_list_that_a_quota_interrupts_is_written_once() {
    let ids = ids(450);
    for requests in 0..10 {
        let (crm, base) = salesforce(&ids).await;
        crm.lock().unwrap().requests_left = Some(requests);
        let destination = example("salesforce", &base);
        let claim = async |earlier| {
            let secrets = by_oauth("salesforce", format!("{base}/services/oauth2/token"));
            attempt(&destination, secrets, phones(&ids, &json!("7")), earlier).await
        };
        let account = match claim(None).await {
            Outcome::Unavailable { .. } if requests < 3 => None,
            Outcome::Interrupted { answer, .. } => Some(json!({ "answer": answer }).to_string()),
            other => panic!("after {requests} requests: {other:?}"),
        };
        crm.lock().unwrap().requests_left = None;
        let outcome = claim(account.clone()).await;
        assert!(matches!(outcome, Outcome::Succeeded { .. }), "{requests}: {outcome:?}");
        assert_eq!(crm.lock().unwrap().written, ids.iter().map(|id| (id.clone(), 1)).collect());
        if requests == 3 {
            // Somebody has undone a write that was acknowledged and not read back.
            crm.lock().unwrap().phones.insert(ids[0].clone(), json!("555"));
            let outcome = claim(account).await;
            let Outcome::Doubt { answer: Some(answer), .. } = outcome else {
                panic!("{outcome:?}")
            };
            assert_eq!(answer["in_doubt"], json!([[1, 1]]));
            assert_eq!(crm.lock().unwrap().written[&ids[0]], 1);
        }
    }
}

/// What a target sends instead of a record with a strong `ETag` is named.
#[tokio::test]
async fn a_read_that_cannot_be_used_names_the_cause() {
    let record = r#"{"phone": "7"}"#;
    let cases = [
        ("ETag: W/\"1\"\r\n", record.to_owned(), Some("`ETag` is weak")),
        ("Content-Encoding: gzip\r\n", "\u{1f}".into(), Some("compressed (gzip)")),
        ("", "<html><title>Sign in</title>".into(), Some("web page (\"Sign in\")")),
        ("ETag: \"1\"\r\n", format!("\u{feff}{record}"), None),
    ];
    for (headers, body, cause) in cases {
        let base = serve(move |_| MockResponse::Reply(200, headers.into(), body.clone())).await;
        let url = format!("{{url: '{base}/{{{{ record.id }}}}'}}");
        let text = format!("kind: rest\nprecondition: etag\nread: {url}\nwrite: {url}\n");
        let destination = documents::destination("crm", text.as_bytes()).unwrap();
        match (carry_out(&destination, fixed("crm"), phones(&ids(1), &json!("7"))).await, cause) {
            (Outcome::Succeeded { .. }, None) => {}
            (Outcome::Failed { why, .. }, Some(cause)) if why.contains(cause) => {}
            other => panic!("{other:?}"),
        }
    }
}

/// <https://developers.hubspot.com/docs/developer-tooling/platform/usage-guidelines>
#[tokio::test]
async fn a_day_without_calls_is_waited_for() {
    let reported = json!({ "status": "error", "errorType": "RATE_LIMIT", "policyName": "DAILY" });
    let base = serve(move |_| (429, reported.clone())).await;
    let records = json!({ "records": [{ "id": "1", "set": { "phone": "7" } }] });
    let outcome = carry_out(&example("hubspot", &base), fixed("hubspot"), records).await;
    assert!(
        matches!(&outcome, Outcome::Unavailable { why, .. } if why.contains("quota")),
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
            if mail["To"] == "gone@crm.example" {
                return json!({ "ErrorCode": 406, "Message": "The recipient is inactive." });
            }
            json!({ "ErrorCode": 0, "Message": "OK", "MessageID": "b7bc2f4a", "To": mail["To"] })
        };
        (200, asked.json().as_array().unwrap().iter().map(result).collect())
    });
    let destination = example("postmark", &base.await);
    for (to, is_sent) in [("bob@crm.example", true), ("gone@crm.example", false)] {
        let mail = |to: &str| json!({ "to": to, "subject": "7", "body": "say \"hi\"" });
        let mut mails = vec![mail("ann.with.a.long.name@crm.example"); 499];
        mails.push(mail(to));
        let payload = json!({ "messages": mails });
        let outcome = carry_out(&destination, fixed("postmark"), payload).await;
        match (outcome, is_sent) {
            (Outcome::Succeeded { answer, .. }, true) => {
                assert_eq!(answer["accepted"], json!([[1, 500]]));
            }
            (Outcome::Failed { effect: Effect::Partial, answer: Some(answer), .. }, false) => {
                assert_eq!(answer["accepted"], json!([[1, 499]]));
                assert_eq!(answer["refused"], json!([[500, 500]]));
                assert_eq!(answer["answers"][0]["body"]["ErrorCode"], 406);
            }
            other => panic!("{other:?}"),
        }
    }
}

/// A session ends while the gate has it: the call is made with the next one, and once.
#[tokio::test]
async fn a_call_continues_with_another_token() {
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
    let secrets = by_oauth("postmark", tokens.await);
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
