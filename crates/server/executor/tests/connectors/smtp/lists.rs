//! Lists of mails: each is sent once, and each is reported.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use executor::{CallGuard, RetryPolicy};
use serde_json::{Value, json};

use super::server::{Script, SmtpFault};
use super::support::{Bench, at, told};

const NAMES: [&str; 5] = ["ann", "bob", "cat", "dan", "eve"];

/// Who got a mail, in order.
fn recipients(bench: &Bench) -> String {
    let names =
        bench.seen.taken().into_iter().map(|mail| {
            mail.to.trim_start_matches("RCPT TO:<").split('@').next().unwrap().to_owned()
        });
    names.collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn each_item_is_a_mail_of_its_own() {
    let mut bench = Bench::list(&NAMES).await;
    let (word, _, answer) = told(bench.run().await);
    assert_eq!((word, &answer["accepted"]), ("succeeded", &json!([[1, 5]])));
    assert_eq!(recipients(&bench), "ann bob cat dan eve");
    for (at, mail) in bench.seen.taken().iter().enumerate() {
        let name = format!("Message-ID: <int_2c2846cac3071a90.{}@shop.example>\r\n", at + 1);
        assert!(mail.content.contains(&name), "{}", mail.content);
        assert!(mail.content.contains(&format!("Subject: {}\r\n", NAMES[at])));
        assert!(mail.content.ends_with("\r\n\r\nHi Bye\r\n"), "{}", mail.content);
    }
    let greetings = bench.seen.lines().iter().filter(|line| line.starts_with("EHLO")).count();
    assert_eq!(greetings, 1, "one session for all");
}

#[tokio::test]
#[rustfmt::skip]
async fn every_mail_is_accounted_for() {
    use SmtpFault::{Leaves, Says};
    // outcome, who got a mail, accepted, refused, in doubt, not sent
    type Ends = (&'static str, &'static str, Value, Value, Value, Value);
    let none = || json!([]);
    let cases: [(Ends, Script); 8] = [
        // A refused recipient blocks no other.
        (("partial", "ann bob dan eve", json!([[1, 2], [4, 5]]), json!([[3, 3]]), json!(null),
          none()),
            |_, line| at(line, "RCPT TO:<cat", Says("550 who?"))),
        (("partial", "bob cat dan eve", json!([[2, 5]]), json!([[1, 1]]), json!(null), none()),
            |_, line| at(line, ". From: Sales <sales@shop.example>\r\nTo: ann", Says("554 spam"))),
        (("failed", "", none(), json!([[1, 5]]), json!(null), none()),
            |_, line| at(line, "RCPT", Says("550 who?"))),
        // An error of the sender ends the rest.
        (("failed", "", none(), none(), json!(null), json!([[1, 5]])),
            |_, line| at(line, "MAIL", Says("550 who?"))),
        // After a server has ended the session, the rest is sent in a new one.
        (("succeeded", "ann bob cat dan eve", json!([[1, 5]]), none(), json!(null), none()),
            |connection, line| {
                at(line, "RCPT TO:<cat", Leaves("421 bye")).filter(|_| connection == 1)
            }),
        (("succeeded", "ann bob cat dan eve", json!([[1, 5]]), none(), json!(null), none()),
            |connection, line| at(line, "RCPT TO:<cat", Leaves("")).filter(|_| connection == 1)),
        // But only once for one mail.
        (("partial", "ann bob", json!([[1, 2]]), none(), json!(null), json!([[3, 5]])),
            |_, line| at(line, "RCPT TO:<cat", Leaves(""))),
        // After a doubt nothing more is sent.
        (("doubt", "ann bob", json!([[1, 2]]), none(), json!(3), json!([[4, 5]])),
            |_, line| at(line, ". From: Sales <sales@shop.example>\r\nTo: cat", Leaves(""))),
    ];
    for ((word, got, accepted, refused, in_doubt, not_sent), script) in cases {
        let mut bench = Bench::list(&NAMES).await.script(script);
        let (found, why, answer) = told(bench.run().await);
        assert_eq!((found, &*recipients(&bench)), (word, got), "{why} {answer}");
        let kept = ["accepted", "refused", "in_doubt", "not_sent"].map(|name| answer[name].clone());
        assert_eq!(kept, [accepted, refused, in_doubt, not_sent], "{word} {got}: {why}");
    }
}

#[tokio::test]
async fn the_words_of_many_refusals_are_kept_in_part() {
    let names: Vec<String> = (0..100).map(|number| format!("n{number}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let odd: Script = |_, line| {
        let is_odd = line.starts_with("RCPT") && line.contains(['1', '3', '5', '7', '9']);
        is_odd.then_some(SmtpFault::Says("550 who?"))
    };
    let mut bench = Bench::list(&names).await.script(odd);
    let (word, why, answer) = told(bench.run().await);
    assert_eq!(word, "partial", "{why}");
    assert!(why.starts_with("of 100 mails 25 were accepted, 75 refused, 0 not sent: "), "{why}");
    assert_eq!(answer["answers"].as_array().unwrap().len(), 40);
}

/// Wanted until it was asked so often: twice for each mail after the first.
struct Until(AtomicUsize);

impl CallGuard for Until {
    fn still(&self) -> bool {
        true
    }

    fn continues(&self) -> bool {
        let less = |left: usize| left.checked_sub(1);
        self.0.fetch_update(Ordering::Relaxed, Ordering::Relaxed, less).is_ok()
    }
}

#[tokio::test]
async fn what_is_frozen_half_way_sends_no_more() {
    let mut bench = Bench::list(&NAMES).await;
    let (word, why, answer) = told(bench.run_if(&Until(4.into())).await);
    assert_eq!((word, &*recipients(&bench)), ("partial", "ann bob cat"), "{why}");
    assert_eq!(answer["not_sent"], json!([[4, 5]]));
    assert!(why.contains("3 were accepted") && why.contains("cancelled"), "{why}");
}

#[tokio::test]
async fn a_server_that_comes_back_half_way_gets_the_rest_once() {
    let away: Script = |connection, line| match connection {
        1 => at(line, "RCPT TO:<cat", SmtpFault::Leaves("")),
        2 | 3 => Some(SmtpFault::Leaves("421 restarting")),
        _ => None,
    };
    let mut bench = Bench::list(&NAMES).await.script(away);
    bench.context.retries =
        RetryPolicy { first_pause: Duration::from_millis(1), ..RetryPolicy::default() };
    assert_eq!(told(bench.run().await).0, "succeeded");
    assert_eq!(recipients(&bench), "ann bob cat dan eve");
}
