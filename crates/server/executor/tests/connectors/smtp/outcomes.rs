//! The outcome of each way in which a call with one mail can end.

use std::time::Duration;

use executor::RetryPolicy;
use outbound::{AddressRule, Client, Roots};

use super::server::{Script, SmtpFault};
use super::support::{Bench, at, told};

#[tokio::test]
#[rustfmt::skip]
async fn only_an_answer_to_the_whole_mail_says_more_than_nothing() {
    use SmtpFault::{Leaves, Says};
    let cases: [(&str, &str, Script); 18] = [
        ("failed", "refused the session with 554", |_, line| at(line, "", Says("554 no"))),
        ("failed", "refused the session with 421", |_, line| at(line, "", Leaves("421 busy"))),
        ("failed", "connection closed", |_, line| at(line, "", Leaves(""))),
        ("failed", "the answer is not SMTP", |_, line| at(line, "", Says("HTTP/1.1 200"))),
        ("failed", "refused the session with 502", |_, line| at(line, "EHLO", Says("502 what?"))),
        ("failed", "refused the sender with 550", |_, line| at(line, "MAIL", Says("550 no"))),
        ("failed", "refused the recipient with 550", |_, line| at(line, "RCPT", Says("550 who?"))),
        ("failed", "refused the recipient with 450", |_, line| at(line, "RCPT", Says("450 later"))),
        ("failed", "connection closed", |_, line| at(line, "RCPT", Leaves(""))),
        ("failed", "refused the content with 554", |_, line| at(line, "DATA", Says("554 no"))),
        ("failed", "unexpected 250 for the content", |_, line| at(line, "DATA", Says("250 ok"))),
        ("failed", "refused the content with 550", |_, line| at(line, ".", Says("550 spam"))),
        ("failed", "refused the content with 451", |_, line| at(line, ".", Says("451 full"))),
        ("failed", "refused the content with 421", |_, line| at(line, ".", Leaves("421 bye"))),
        ("doubt",  "connection closed", |_, line| at(line, ".", Leaves(""))),
        ("doubt",  "connection closed", |_, line| at(line, ".", Leaves("250-half"))),
        ("doubt",  "unexpected code 354", |_, line| at(line, ".", Says("354 more"))),
        ("doubt",  "the answer is not SMTP", |_, line| at(line, ".", Says("what?"))),
    ];
    for (expected, reason, script) in cases {
        // A line that begins with nothing is every line: only the greeting is one.
        let mut bench = Bench::new().await.script(script);
        let (word, why, answer) = told(bench.run().await);
        assert!(word == expected && why.contains(reason), "{reason}: {word} {why} {answer}");
        assert_eq!(bench.seen.taken(), [], "{reason}");
        assert_eq!(answer["in_doubt"].is_null(), expected == "failed", "{reason}: {answer}");
        let refused = ["recipient", "content with"].iter().any(|step| reason.contains(step));
        assert_eq!(answer["refused"].as_array().map(Vec::len), Some(refused.into()), "{reason}");
    }
}

#[tokio::test]
async fn silence_is_a_doubt_only_behind_the_last_line() {
    let cases: [(&str, Script); 3] = [
        ("failed", |_, line| at(line, "EHLO", SmtpFault::Hangs)),
        ("failed", |_, line| at(line, "DATA", SmtpFault::Hangs)),
        ("doubt", |_, line| at(line, ".", SmtpFault::Hangs)),
    ];
    for (expected, script) in cases {
        let mut bench = Bench::new().await.script(script);
        bench.target.timeout_ms = 3_000;
        let (word, why, _) = told(bench.run().await);
        assert!(word == expected && why.contains("timed out"), "{expected}: {word} {why}");
    }
}

#[tokio::test]
async fn a_refusal_says_whether_it_is_for_good() {
    let cases: [(bool, Script); 2] = [
        (true, |_, line| at(line, "RCPT", SmtpFault::Says("550-5.1.1 nobody\r\n550 here"))),
        (false, |_, line| at(line, "RCPT", SmtpFault::Says("450 4.2.0 grey"))),
    ];
    for (for_good, script) in cases {
        let (_, _, answer) = told(Bench::new().await.script(script).run().await);
        let kept = &answer["answers"][0];
        assert_eq!((&kept["refused"], &kept["for_good"]), (&"recipient".into(), &for_good.into()));
        assert!(!for_good || kept["text"] == "5.1.1 nobody\nhere", "{kept}");
    }
}

#[tokio::test]
async fn an_endless_answer_is_hung_up_on() {
    let endless: Script = |_, line| at(line, "EHLO", SmtpFault::Says(ENDLESS));
    let (word, why, _) = told(Bench::new().await.script(endless).run().await);
    assert!(word == "failed" && why.contains("too long"), "{word} {why}");
}

const ENDLESS: &str = match str::from_utf8(&[b'2'; 70_000]) {
    Ok(text) => text,
    Err(_) => "",
};

#[tokio::test]
async fn addresses_need_permission() {
    let mut bench = Bench::new().await;
    bench.context.client = Client::new(AddressRule::public_only(), Roots::none());
    let (word, why, _) = told(bench.unsent().await);
    assert!(word == "failed" && why.contains("configuration"), "{word} {why}");
    assert!(!why.contains("127.0.0.1"), "agents read it: {why}");
}

#[tokio::test]
async fn a_busy_server_is_asked_again() {
    let busy: Script = |connection, line| {
        let is_busy = line.is_empty() && connection < 3;
        is_busy.then_some(SmtpFault::Leaves("421 too many connections"))
    };
    let mut bench = Bench::new().await.script(busy);
    bench.context.retries =
        RetryPolicy { first_pause: Duration::from_millis(1), ..RetryPolicy::default() };
    assert_eq!(told(bench.run().await).0, "succeeded");
    assert_eq!(bench.seen.taken().len(), 1);
}

#[tokio::test]
async fn a_mail_that_is_taken_back_is_not_written() {
    let mut bench = Bench::new().await;
    let (word, why, _) = told(bench.run_if(&|| false).await);
    assert!(word == "not ready" && why.contains("cancelled"), "{word} {why}");
    assert_eq!(bench.seen.taken(), []);
    assert_eq!(bench.seen.lines().last().map(String::as_str), Some("DATA"));
}
