//! TLS and logins: which servers are trusted, and which receive a password.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use executor::connectors::{Connector as _, Outcome};
use outbound::{AddressRule, Client, Roots};
use rustls::pki_types::PrivateKeyDer;
use tokio_rustls::TlsAcceptor;
use types::{SmtpLogin, SmtpTls};

use super::server::{Script, SmtpFault};
use super::support::{Bench, CANARY, at, told};

/// A server whose certificate is trusted, and a login for it.
async fn secure(tls: SmtpTls) -> Bench {
    let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let certificate = made.cert.der().clone();
    let key = PrivateKeyDer::try_from(made.signing_key.serialize_der()).unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certificate.clone()], key)
        .unwrap();
    let mut bench = Bench::new().await;
    bench.manner.tls = Some(TlsAcceptor::from(Arc::new(config)));
    bench.manner.is_implicit = tls == SmtpTls::Implicit;
    bench.manner.auth = "PLAIN LOGIN";
    let body = STANDARD.encode(&certificate);
    let pem = format!("-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n");
    let mut roots = Roots::none();
    roots.add_pem(pem.as_bytes()).unwrap();
    bench.context.client =
        Client::new(AddressRule::new(&["127.0.0.0/8", "::1/128"]).unwrap(), roots);
    bench.target.host = "localhost".into();
    bench.target.tls = tls;
    bench.target.login =
        Some(SmtpLogin { user: "gate".into(), password: "${secret:password}".into() });
    bench
}

#[tokio::test]
async fn a_password_is_sent_under_tls_and_shown_to_nobody() {
    let plain = format!("AUTH PLAIN {}", STANDARD.encode(format!("\0gate\0{CANARY}")));
    let login = ["AUTH LOGIN".to_owned(), STANDARD.encode("gate"), STANDARD.encode(CANARY)];
    for tls in [SmtpTls::StartTls, SmtpTls::Implicit] {
        for (auth, expected) in [("LOGIN PLAIN", &[plain.clone()][..]), ("LOGIN", &login)] {
            let mut bench = secure(tls).await;
            bench.manner.auth = auth;
            let (word, why, _) = told(bench.run().await);
            assert_eq!(word, "succeeded", "{tls:?} {auth}: {why}");
            let lines = bench.seen.lines();
            let reported = lines.windows(expected.len()).any(|lines| lines == expected);
            assert!(reported, "{tls:?} {auth}: {lines:?}");
            assert!(!bench.seen.taken()[0].content.contains("canary"));
        }
    }
}

#[tokio::test]
async fn a_server_that_repeats_a_password_is_not_repeated() {
    let echoes: [Script; 3] = [
        |_, line| at(line, "AUTH", SmtpFault::Says("535 5.7.8 no canary-4711/é here")),
        |_, line| at(line, "AUTH", SmtpFault::Says("454 AGdhdGUAY2FuYXJ5LTQ3MTEvw6k=")),
        |_, line| at(line, ".", SmtpFault::Says("250 for canary-4711%2F%C3%A9")),
    ];
    assert_eq!(STANDARD.encode(format!("\0gate\0{CANARY}")), "AGdhdGUAY2FuYXJ5LTQ3MTEvw6k=");
    for (number, script) in echoes.into_iter().enumerate() {
        let (word, why, answer) = told(secure(SmtpTls::StartTls).await.script(script).run().await);
        let expected = if number == 2 { "succeeded" } else { "failed" };
        assert_eq!(word, expected, "{why}");
        let shown = format!("{why} {answer}");
        assert!(shown.contains("[secret]") && !shown.contains("canary"), "{shown}");
        assert!(!shown.contains("Y2FuYXJ5"), "{shown}");
    }
}

#[tokio::test]
async fn a_closing_server_and_a_rejected_login_count_as_unreachable() {
    use SmtpFault::{Leaves, Says};
    let cases: [(bool, Script); 5] = [
        (true, |_, line| at(line, "", Leaves("421 restarting"))),
        (true, |_, line| at(line, "RCPT", Leaves("421 restarting"))),
        (true, |_, line| at(line, "AUTH", Says("535 wrong password"))),
        (false, |_, line| at(line, "MAIL", Says("550 not yours"))),
        (false, |_, line| at(line, "RCPT", Says("450 mailbox busy"))),
    ];
    for (is_unreachable, script) in cases {
        let outcome = secure(SmtpTls::StartTls).await.script(script).run().await;
        assert_eq!(matches!(outcome, Outcome::Unreachable { .. }), is_unreachable, "{outcome:?}");
    }
}

#[tokio::test]
async fn without_tls_nothing_is_said() {
    type Change = fn(&mut Bench);
    #[rustfmt::skip]
    let cases: [(&str, Change); 5] = [
        ("offers no TLS",                  |bench| bench.manner.tls = None),
        ("TLS handshake failed",                |bench| bench.context.client = unbelieving()),
        ("refused the session with 454",   |bench| bench.manner.script = |_, line| {
            at(line, "STARTTLS", SmtpFault::Says("454 not now"))
        }),
        // Injected on the way, to be read as if it came under TLS.
        ("plain text arrived",            |bench| bench.manner.script = |_, line| {
            at(line, "STARTTLS", SmtpFault::Says("220 go\r\n250 all is well"))
        }),
        ("offers no login",                |bench| bench.manner.auth = "CRAM-MD5"),
    ];
    for (expected, change) in cases {
        let mut bench = secure(SmtpTls::StartTls).await;
        change(&mut bench);
        let (word, why, _) = told(bench.run().await);
        assert!(word == "failed" && why.contains(expected), "{expected}: {word} {why}");
        let lines = bench.seen.lines();
        let telling = |line: &String| line.starts_with("AUTH") || line.starts_with("MAIL");
        assert!(!lines.iter().any(telling), "{expected}: {lines:?}");
    }
    let mut bench = secure(SmtpTls::Off).await;
    let (word, why, _) = told(bench.run().await);
    assert!(word == "failed" && why.contains("which a password requires"), "{word} {why}");
    assert_eq!(bench.seen.lines(), ["EHLO shop.example"]);
}

fn unbelieving() -> Client {
    Client::new(AddressRule::new(&["127.0.0.0/8", "::1/128"]).unwrap(), Roots::none())
}

#[tokio::test]
async fn without_its_secrets_a_call_is_not_ready() {
    for (name, expected) in [
        ("missing", "secret_unavailable"),
        ("unknown", "secret_undeclared"),
        ("elsewhere", "secret_not_permitted"),
    ] {
        let mut bench = secure(SmtpTls::StartTls).await;
        let password = format!("${{secret:{name}}}");
        bench.target.login = Some(SmtpLogin { user: "gate".into(), password });
        let (word, why, _) = told(bench.unsent().await);
        assert_eq!((word, why.as_str()), ("not ready", expected));
        let error = bench.target.ready("default", &bench.context.secrets).await.unwrap_err();
        assert_eq!(error.code(), expected);
        let refused = bench.target.check_secrets(&bench.context.secrets).is_err();
        assert_eq!(refused, name == "elsewhere", "what is not declared is another fault");
    }
    let bench = secure(SmtpTls::StartTls).await;
    assert!(bench.target.ready("default", &bench.context.secrets).await.is_ok());
}
