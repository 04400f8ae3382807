//! Answers that are judged item by item.

use executor::{Outcome, Payload};
use serde_json::{Value, json};
use types::{AnswerCheck, Connector, Effect, limits};

use super::support::{Bench, CANARY, answer, why_not};

fn checks(when: &str) -> Result<Option<Vec<AnswerCheck>>, String> {
    let text = format!(
        "kind: http\nrequest: {{url: 'https://a.example'}}\n\
         success: {{status: [200], when: {when}}}"
    );
    let destination = documents::destination("mail", text.as_bytes());
    match destination.map_err(|problems| format!("{problems:?}"))?.connector {
        Connector::Http(target) => Ok(target.success_when),
        other => panic!("{other:?}"),
    }
}

async fn sending(payload: &Value, when: &str) -> Bench {
    let mut bench = Bench::new().await.header("X-Token", "${secret:token}");
    bench.material.payload = Payload::Json(payload.to_string());
    bench.target.success_when = checks(when).unwrap();
    bench
}

/// How it ended, and its accepted, refused and doubtful items.
fn summary(outcome: Outcome) -> String {
    let (end, account) = match outcome {
        Outcome::Succeeded { answer, .. } => ("succeeded", answer),
        Outcome::Failed { effect: Effect::None, answer: Some(answer), .. } => ("none", answer),
        Outcome::Failed { effect: Effect::Partial, answer: Some(answer), .. } => {
            ("partial", answer)
        }
        Outcome::Doubt { answer: Some(answer), .. } => ("doubt", answer),
        other => panic!("{other:?}"),
    };
    format!("{end} {} {} {}", account["accepted"], account["refused"], account["in_doubt"])
}

#[tokio::test]
#[rustfmt::skip]
async fn each_item_is_accepted_refused_or_in_doubt() {
    let cases = [
        (200, r#"[{"code": 0}, {"code": 0.0}]"#,     "succeeded [[1,2]] [] []"),
        (200, r#"[{"code": 406}, {"code": 0}]"#,     "partial [[2,2]] [[1,1]] []"),
        (200, r#"[{"code": 406}, {"code": 300}]"#,   "none [] [[1,2]] []"),
        (200, r#"[{"code": 0}, {}]"#,                "doubt [[1,1]] [] [[2,2]]"),
        (200, r#"[{"code": 406}, {"code": null}]"#,  "doubt [] [[1,1]] [[2,2]]"),
        (200, r#"[{"code": "0"}, null]"#,            "doubt [] [] [[1,2]]"),
        (200, r#"[{"code": 0}]"#,                    "doubt [] [] [[1,2]]"),
        (200, r#"[{"code": 1}, {"code": 1}, {}]"#,   "doubt [] [] [[1,2]]"),
        (200, r#"{"code": 406}"#,                    "doubt [] [] [[1,2]]"),
        (200, r#"[{"code": 406}, {"co"#,             "doubt [] [] [[1,2]]"),
        (200, "<html>",                              "doubt [] [] [[1,2]]"),
        // Other statuses are about the whole request.
        (500, r#"[{"code": 406}, {"code": 406}]"#,   "doubt null null null"),
        (422, r#"{"code": 300}"#,                    "none null null null"),
    ];
    let mut bench = sending(&json!(["ann", "bob"]), "{'*.code': 0}").await;
    for (status, body, expected) in cases {
        let (outcome, _) = bench.answered(&answer(status, body)).await;
        assert_eq!(summary(outcome), expected, "{status} {body}");
    }
}

#[tokio::test]
async fn lists_may_be_members_and_other_paths_apply_to_the_whole_answer() {
    let payload = json!({ "dry_run": false, "mails": ["ann", "bob"] });
    let mut bench = sending(&payload, "{done: true, data.results.*.state.name: sent}").await;
    let results = ["sent", "bounced"].map(|name| json!({ "state": { "name": name } }));
    for (done, expected) in [(true, "partial [[1,1]] [[2,2]] []"), (false, "doubt [] [] [[1,2]]")] {
        let body = json!({ "done": done, "data": { "results": results } }).to_string();
        assert_eq!(summary(bench.answered(&answer(200, &body)).await.0), expected);
    }
}

#[tokio::test]
async fn a_body_without_one_list_of_items_is_not_sent() {
    for payload in [json!([]), json!({ "to": "ann" }), json!({ "to": ["ann"], "cc": ["bob"] })] {
        let why = why_not(sending(&payload, "{'*.code': 0}").await.unsent().await);
        assert!(why.starts_with("request.body: `success.when` judges each item"), "{why}");
    }
}

#[tokio::test]
async fn kept_refusals_are_bounded_and_have_no_secret() {
    let mut bench = sending(&json!(vec![0; 30]), "{'*.code': 0}").await;
    let mut results = vec![json!({ "code": 10, "token": CANARY }); 30];
    results[1]["text"] = "x".repeat(100_000).into();
    let (outcome, _) = bench.answered(&answer(200, &json!(results).to_string())).await;
    assert!(!format!("{outcome:?}").contains("canary"));
    let Outcome::Failed { why, answer: Some(account), .. } = outcome else { panic!("{outcome:?}") };
    assert!(why.starts_with("of 30 items 0 were accepted, 30 refused, 0 are in doubt: "), "{why}");
    let answers = account["answers"].as_array().unwrap();
    assert_eq!(answers.len(), limits::REST_ANSWERS_MAX);
    assert_eq!(answers[0], json!({ "record": 1, "body": { "code": 10, "token": "[secret]" } }));
    assert_eq!(answers[1]["body"].as_str().unwrap().len(), limits::ERROR_CHARS_MAX);
}

#[test]
#[rustfmt::skip]
fn a_path_that_cannot_judge_items_is_refused() {
    let cases = [
        ("{'*': 0}",              "expected one `*` before a field"),
        ("{'results.*': 0}",      "expected one `*` before a field"),
        ("{'*.*.code': 0}",       "expected one `*` before a field"),
        ("{'results[*].ok': 0}",  "expected one `*` before a field"),
        ("{'*.a': 0, '*.b': 0}",  "only one path can have `*`"),
        ("{'*.error': null}",     "null"),
        ("{ok: true}}\nfailed_without_effect: {status: [200], when: {'*.a': 1}", "cannot have `*`"),
    ];
    for (when, expected) in cases {
        let why = checks(when).unwrap_err();
        assert!(why.contains(expected), "{when}: {why}");
    }
}
