//! The outcome of each way in which a call can end.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use executor::{Outcome, RetryPolicy};
use outbound::{AddressRule, Client, Roots};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpSocket};
use types::{AnswerCheck, Effect, StatusRange, limits};

use super::support::{Bench, answer, request_of, serve, why_not, why_not_ready};

#[tokio::test]
#[rustfmt::skip]
async fn only_listed_statuses_prove_anything() {
    let cases = [
        (200, "succeeded"), (299, "succeeded"), (204, "succeeded"),
        (400, "failed"),    (409, "failed"),    (422, "failed"),
        (404, "doubt"),     (300, "doubt"),     (302, "doubt"), (401, "doubt"),
        (500, "doubt"),     (503, "doubt"),     (599, "doubt"),
    ];
    for (status, expected) in cases {
        let mut bench = Bench::new().await;
        let body = if status == 204 { "" } else { "no" };
        let (outcome, _) = bench.answered(&answer(status, body)).await;
        let found = match &outcome {
            Outcome::Succeeded { .. } => "succeeded",
            Outcome::Failed { effect: Effect::None, answer: Some(_), .. } => "failed",
            Outcome::Doubt { answer: Some(_), .. } => "doubt",
            _ => "another",
        };
        assert_eq!(found, expected, "{status}: {outcome:?}");
    }
}

/// Many services answer 200 and say in the body that nothing was done.
#[tokio::test]
async fn a_status_that_means_done_counts_only_with_its_body() {
    let cases = [
        (200, r#"{"id": 7}"#, None),
        (202, "", None),
        (200, r#"{"data": null, "errors": [{"message": "denied"}]}"#, Some("`errors`")),
        (200, r#"[{"id": "1", "success": false}]"#, Some("`success`")),
        (200, "<html><title>Sign in</title></html>", Some("a web page (\"Sign in\")")),
        (202, r#"{"status": "pending"}"#, Some("`status`")),
        (207, r#"{"results": [{"id": 1}]}"#, Some("207 says that some of it")),
    ];
    for (status, body, expected) in cases {
        let (outcome, _) = Bench::new().await.answered(&answer(status, body)).await;
        match (&outcome, expected) {
            (Outcome::Succeeded { .. }, None) => {}
            (Outcome::Doubt { why, answer: Some(_) }, Some(expected)) => {
                assert!(why.contains(expected), "{status} {body}: {why}");
            }
            _ => panic!("{status} {body}: {outcome:?}"),
        }
    }
}

#[tokio::test]
async fn a_document_says_what_in_an_answer_counts() {
    let check = |value: &str| vec![AnswerCheck { path: "ok".into(), value: value.into() }];
    for (body, expected) in [
        (r#"{"ok": true, "error": "none"}"#, "succeeded"),
        (r#"{"ok": false}"#, "failed"),
        (r#"{"ok": null}"#, "doubt"),
    ] {
        let mut bench = Bench::new().await;
        bench.target.success_when = Some(check("true"));
        bench.target.failed_without_effect = vec![StatusRange { first: 200, last: 200 }];
        bench.target.failed_when = check("false");
        let (outcome, _) = bench.answered(&answer(200, body)).await;
        let found = match &outcome {
            Outcome::Succeeded { .. } => "succeeded",
            Outcome::Failed { effect: Effect::None, .. } => "failed",
            Outcome::Doubt { .. } => "doubt",
            _ => "another",
        };
        assert_eq!(found, expected, "{body}: {outcome:?}");
    }
}

#[tokio::test]
async fn a_redirect_is_not_followed() {
    let elsewhere = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let to = elsewhere.local_addr().unwrap();
    let mut bench = Bench::new().await;
    let redirect = format!("HTTP/1.1 307 X\r\nLocation: http://{to}/\r\nContent-Length: 0\r\n\r\n");
    let (outcome, _) = bench.answered(redirect.as_bytes()).await;
    assert!(matches!(outcome, Outcome::Doubt { .. }), "{outcome:?}");
    let mut context = std::task::Context::from_waker(std::task::Waker::noop());
    assert!(elsewhere.poll_accept(&mut context).is_pending());
}

#[tokio::test]
async fn what_was_written_and_not_answered_is_in_doubt() {
    for (what, bytes) in [
        ("reset", &b""[..]),
        ("half an answer", b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf"),
        ("no HTTP", b"what?\r\n\r\n"),
    ] {
        let (outcome, request) = Bench::new().await.answered(bytes).await;
        assert!(request.ends_with("0.10}"), "{what}: {request}");
        assert!(matches!(&outcome, Outcome::Doubt { answer: None, .. }), "{what}: {outcome:?}");
    }
}

#[tokio::test]
async fn an_answer_that_never_ends_is_in_doubt() {
    let mut bench = Bench::new().await;
    bench.target.timeout_ms = 3_000;
    let listener = bench.listener.take().unwrap();
    let server = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        request_of(&mut stream).await;
        stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf").await.unwrap();
        // Until the client gives up.
        while stream.read_u8().await.is_ok() {}
    });
    match bench.run().await {
        Outcome::Doubt { why, answer: None } => assert!(why.contains("timed out"), "{why}"),
        other => panic!("{other:?}"),
    }
    server.await.unwrap();
}

/// Answers one request after the other; the last answer counts for all that follow.
fn serve_all(listener: TcpListener, answers: Vec<Vec<u8>>) -> Arc<AtomicU32> {
    let served = Arc::new(AtomicU32::new(0));
    let counted = served.clone();
    tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            if request_of(&mut stream).await.is_empty() {
                // Cancelled before it was written.
                continue;
            }
            let at = counted.fetch_add(1, Ordering::Relaxed) as usize;
            stream.write_all(&answers[at.min(answers.len() - 1)]).await.unwrap();
        }
    });
    served
}

#[tokio::test]
async fn a_target_that_has_no_time_is_asked_again() {
    let busy = || answer(429, "busy");
    let retries = RetryPolicy { first_pause: Duration::from_millis(1), ..RetryPolicy::default() };
    let mut bench = Bench::new().await;
    bench.context.retries = retries;
    let served = serve_all(bench.listener.take().unwrap(), vec![busy(), busy(), answer(201, "")]);
    let outcome = bench.run().await;
    assert!(matches!(outcome, Outcome::Succeeded { status: 201, .. }), "{outcome:?}");
    assert_eq!(served.load(Ordering::Relaxed), 3);

    // It never has: nothing was done, after a bounded number of tries.
    let mut bench = Bench::new().await;
    bench.context.retries = retries;
    let served = serve_all(bench.listener.take().unwrap(), vec![busy()]);
    let outcome = bench.run().await;
    let Outcome::Unreachable { why, answer: Some(_) } = outcome else { panic!("{outcome:?}") };
    assert!(why.contains("429"), "{why}");
    assert_eq!(served.load(Ordering::Relaxed), 1 + limits::CONNECT_TRIES_MAX);

    // It asks for more time than there is.
    let mut bench = Bench::new().await;
    let later = b"HTTP/1.1 429 X\r\nRetry-After: 50\r\nContent-Length: 0\r\n\r\n".to_vec();
    let served = serve_all(bench.listener.take().unwrap(), vec![later]);
    bench.context.retries = RetryPolicy { within: Duration::from_secs(40), ..retries };
    let outcome = bench.run().await;
    let Outcome::Unavailable { retry_after, .. } = outcome else { panic!("{outcome:?}") };
    assert_eq!((retry_after.as_secs(), served.load(Ordering::Relaxed)), (50, 1));

    // A freeze, or another leader, comes between two tries.
    let mut bench = Bench::new().await;
    bench.context.retries = retries;
    let served = serve_all(bench.listener.take().unwrap(), vec![busy()]);
    let seen = served.clone();
    let until_busy = move || seen.load(Ordering::Relaxed) == 0;
    let outcome = bench.run_if(&until_busy).await;
    assert!(why_not_ready(outcome).contains("cancelled"));
    assert_eq!(served.load(Ordering::Relaxed), 1);
}

/// The target is bound and does not listen: connections are refused, and no other test can get the
/// port meanwhile.
fn nobody_listens(bench: &mut Bench) -> TcpSocket {
    let before = bench.listener.take().unwrap().local_addr().unwrap();
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let now = socket.local_addr().unwrap();
    bench.target.url = bench.target.url.replace(&before.to_string(), &now.to_string());
    socket
}

#[tokio::test]
async fn a_refused_connection_is_tried_again_and_then_failed() {
    let mut bench = Bench::new().await;
    let _socket = nobody_listens(&mut bench);
    bench.context.retries.first_pause = Duration::from_millis(1);
    let outcome = bench.run().await;
    assert!(why_not(outcome).contains("connection refused"));
    // Cancelled between two tries it has not failed: it may be called later.
    let outcome = bench.run_if(&|| false).await;
    assert!(why_not_ready(outcome).contains("cancelled"));
    // No time for a second try.
    bench.context.retries = RetryPolicy { within: Duration::ZERO, ..RetryPolicy::default() };
    let outcome = bench.run().await;
    assert!(why_not(outcome).contains("connection refused"));
}

#[tokio::test]
async fn connections_are_tried_a_bounded_number_of_times() {
    let mut bench = Bench::new().await;
    bench.target.url = bench.target.url.replace("http://", "https://");
    let listener = bench.listener.take().unwrap();
    let connections = Arc::new(AtomicU32::new(0));
    let counted = connections.clone();
    let server = tokio::spawn(async move {
        // Connections are closed before the TLS handshake.
        while listener.accept().await.is_ok() {
            counted.fetch_add(1, Ordering::Relaxed);
        }
    });
    bench.context.retries.first_pause = Duration::from_millis(1);
    let outcome = bench.run().await;
    assert!(why_not(outcome).contains("TLS"));
    assert_eq!(connections.load(Ordering::Relaxed), 1 + limits::CONNECT_TRIES_MAX);
    server.abort();
}

#[tokio::test]
async fn a_target_that_comes_back_in_between_is_called_once() {
    let mut bench = Bench::new().await;
    let socket = nobody_listens(&mut bench);
    bench.context.retries = RetryPolicy {
        tries_max: 1_000,
        first_pause: Duration::from_millis(1),
        ..RetryPolicy::default()
    };
    let server = async {
        // At least the first try is refused: this task starts after it.
        let listener = socket.listen(8).unwrap();
        serve(listener, answer(200, "")).await.unwrap()
    };
    let (outcome, (_, request)) = tokio::join!(bench.run(), server);
    assert!(matches!(outcome, Outcome::Succeeded { status: 200, .. }), "{outcome:?}");
    assert!(request.ends_with("0.10}"), "{request}");
}

#[tokio::test]
async fn a_call_that_is_taken_back_is_not_written() {
    let mut bench = Bench::new().await;
    let server = serve(bench.listener.take().unwrap(), Vec::new());
    let outcome = bench.run_if(&|| false).await;
    assert!(why_not_ready(outcome).contains("cancelled"));
    assert_eq!(server.await.unwrap().1, "");
}

#[tokio::test]
async fn long_answers_are_kept_in_part() {
    for (length, kept, truncated) in [
        (limits::CAPTURE_BYTES_MAX, limits::CAPTURE_BYTES_MAX, false),
        (limits::ANSWER_BYTES_MAX * 4, limits::CAPTURE_BYTES_MAX, true),
    ] {
        let (outcome, _) = Bench::new().await.answered(&answer(200, &"x".repeat(length))).await;
        let Outcome::Succeeded { answer, .. } = outcome else { panic!("{length}: {outcome:?}") };
        assert_eq!(answer["truncated"], truncated);
        assert_eq!(answer["body"].as_str().unwrap().len(), kept);
    }
}

#[tokio::test]
async fn a_long_answer_is_judged_by_all_of_it() {
    let cases = [
        (limits::CAPTURE_BYTES_MAX, "true", None),
        (limits::CAPTURE_BYTES_MAX, "false", Some("its body says `success`: false")),
        (limits::ANSWER_BYTES_MAX, "true", Some("JSON of more than")),
    ];
    for (length, success, cause) in cases {
        let body = format!(r#"{{"echo": "{}", "success": {success}}}"#, "é".repeat(length));
        match (Bench::new().await.answered(&answer(200, &body)).await.0, cause) {
            (Outcome::Succeeded { answer, .. }, None) => assert_eq!(answer["truncated"], true),
            (Outcome::Doubt { why, .. }, Some(cause)) => assert!(why.contains(cause), "{why}"),
            (_, cause) => panic!("{length} characters, {success}: not {cause:?}"),
        }
    }
}

#[tokio::test]
async fn a_login_form_is_named_also_where_a_document_says_what_counts() {
    let mut bench = Bench::new().await;
    let check = AnswerCheck { path: "ok".into(), value: "true".into() };
    bench.target.success_when = Some(vec![check]);
    let (outcome, _) = bench.answered(&answer(200, "<html>")).await;
    assert!(
        matches!(&outcome, Outcome::Doubt { why, .. } if why.contains("web page")),
        "{outcome:?}"
    );
}

#[tokio::test]
async fn a_null_in_a_url_fails_unsent() {
    let mut bench = Bench::new().await;
    bench.material.metadata = serde_json::json!({ "region": null });
    bench.target.url.push_str("/{{ metadata.region }}");
    let why = why_not(bench.unsent().await);
    assert!(why.contains("request.url") && why.contains("null"), "{why}");
}

#[tokio::test]
async fn addresses_need_permission() {
    let mut bench = Bench::new().await;
    bench.context.client = Client::new(AddressRule::public_only(), Roots::none());
    let why = why_not(bench.unsent().await);
    assert!(why.contains("nothing was sent") && why.contains("configuration"), "{why}");
    assert!(!why.contains("127.0.0.1"), "agents read it: {why}");
}
