//! The login at a mail server with an access token (XOAUTH2), for destinations and channels.

use std::fs;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::eventually;
use test_support::http::serve;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;
use tokio_rustls::rustls::{ServerConfig, crypto};

const USER: &str = "gate@shop.example";
/// The base64 of `{"status":"401","schemes":"bearer"}`.
const GMAIL_CHALLENGE: &str = "334 eyJzdGF0dXMiOiI0MDEiLCJzY2hlbWVzIjoiYmVhcmVyIn0=";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Provider {
    /// It sends an error as a challenge, and refuses only after an empty line.
    Gmail,
    /// It refuses at once, and its tokens are too long for a command.
    Microsoft,
}

/// A mail server that offers passwords too, but accepts only one token.
struct MailServer {
    provider: Provider,
    tls: TlsAcceptor,
    /// The number of the valid token.
    valid: AtomicU32,
    /// The recipients of the accepted mails.
    recipients: Mutex<Vec<String>>,
}

#[tokio::test]
async fn gmail_accepts_mails_with_an_access_token() {
    sends_with_tokens(Provider::Gmail, "5.7.8").await;
}

#[tokio::test]
async fn microsoft_365_accepts_mails_with_an_access_token() {
    sends_with_tokens(Provider::Microsoft, "5.7.3").await;
}

async fn sends_with_tokens(provider: Provider, refusal: &str) {
    let home = TempDir::new().unwrap();
    let (server, port) = MailServer::start(provider, &home).await;
    let issued = Arc::new(AtomicU32::new(0));
    let count = issued.clone();
    let token_url = serve(move |_| {
        let token = provider.token(count.fetch_add(1, Ordering::SeqCst) + 1);
        (200, json!({ "access_token": token, "token_type": "Bearer", "expires_in": 3_599 }))
    })
    .await;
    let config = format!(
        "outbound: {{allow: [127.0.0.0/8], ca_file: mail.pem}}\nsecrets:\n  mail:\n    \
         hosts: [127.0.0.1]\n    oauth2: {{token_url: '{token_url}', client_id: gate, \
         client_secret: {{command: [echo, s3cret]}}}}\n"
    );
    let mut node = Node::start(home.path(), &config).await;
    let common = format!(
        "from: {USER}\nserver: {{host: 127.0.0.1, port: {port}, tls: implicit, user: {USER}, \
         password: '${{secret:mail}}'}}\n"
    );
    let destination = format!(
        "kind: smtp\n{common}to: ann@crm.example\nsubject: Hi\ntext: Hi\nif_unreachable: fail\n"
    );
    node.put("destinations", "phone.mail", &destination).await;
    let channel = format!("kind: email\n{common}to: [rita@shop.example]\nevents: [held]\n");
    node.put("channels", "reviewers", &channel).await;

    let id = node.submit("phone.mail", json!({ "lead_id": "1" })).await;
    node.in_phase(&id, "succeeded").await;

    // The server refuses the first token before its time, and the channel gets another.
    server.valid.store(2, Ordering::SeqCst);
    node.submit("crm.contacts", json!({ "id": 1 })).await;
    let recipients = eventually("the channel's mail arrives", || async {
        Some(server.recipients.lock().unwrap().clone()).filter(|all| all.len() == 2)
    })
    .await;
    assert_eq!(recipients, ["<ann@crm.example>", "<rita@shop.example>"]);
    assert_eq!(issued.load(Ordering::SeqCst), 2);

    // No token helps where the mailbox lacks the permission.
    server.valid.store(0, Ordering::SeqCst);
    let id = node.submit("phone.mail", json!({ "lead_id": "2" })).await;
    node.in_phase(&id, "failed").await;
    let order = node.order(&id, 1).await.to_string();
    assert!(order.contains("refused the login with 535") && order.contains(refusal), "{order}");
    node.stop().await;
}

impl Provider {
    fn token(self, number: u32) -> String {
        let length = if self == Self::Gmail { 200 } else { 2_000 };
        format!("{}{number}", "t".repeat(length))
    }
}

impl MailServer {
    /// Starts it, and writes its certificate to `mail.pem`.
    async fn start(provider: Provider, home: &TempDir) -> (Arc<Self>, u16) {
        let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        let body = BASE64_STANDARD.encode(made.cert.der());
        let pem = format!("-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n");
        fs::write(home.path().join("mail.pem"), pem).unwrap();
        let key = PrivateKeyDer::try_from(made.signing_key.serialize_der()).unwrap();
        let config = ServerConfig::builder_with_provider(crypto::ring::default_provider().into())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![made.cert.der().clone()], key)
            .unwrap();
        let tls = TlsAcceptor::from(Arc::new(config));
        let server =
            Arc::new(Self { provider, tls, valid: 1.into(), recipients: Mutex::default() });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (port, serving) = (listener.local_addr().unwrap().port(), server.clone());
        tokio::spawn(async move {
            loop {
                serving.session(listener.accept().await.unwrap().0).await;
            }
        });
        (server, port)
    }

    async fn session(&self, stream: TcpStream) -> Option<()> {
        let mut stream = BufReader::new(self.tls.accept(stream).await.ok()?);
        let (mut answer, mut recipient) = ("220 mail.example ESMTP", String::new());
        let mut is_logged_in = false;
        loop {
            if !answer.is_empty() {
                stream.write_all(format!("{answer}\r\n").as_bytes()).await.ok()?;
                stream.flush().await.ok()?;
            }
            let mut line = String::new();
            stream.read_line(&mut line).await.ok()?;
            let line = line.strip_suffix("\r\n")?;
            answer = match (answer, line.split_once(' ').unwrap_or((line, ""))) {
                ("" | "354 go ahead", (".", "")) => {
                    self.recipients.lock().unwrap().push(recipient.clone());
                    "250 2.0.0 OK"
                }
                ("" | "354 go ahead", _) => "",
                ("334 ", _) => self.log_in(line),
                (GMAIL_CHALLENGE, ("", "")) => {
                    "535-5.7.8 Not accepted.\r\n535 5.7.8 BadCredentials"
                }
                (GMAIL_CHALLENGE, _) => "501 5.5.2 Cannot decode response",
                _ if line.len() > 510 => "500 5.5.2 Line too long",
                (_, ("EHLO", _)) => "250-mail.example\r\n250 AUTH LOGIN PLAIN XOAUTH2",
                (_, ("AUTH", "XOAUTH2")) => "334 ",
                (_, ("AUTH", rest)) => match rest.strip_prefix("XOAUTH2 ") {
                    Some(response) => self.log_in(response),
                    None => "535 5.7.139 Basic authentication is disabled",
                },
                _ if !is_logged_in => "530 5.7.0 Authentication required",
                (_, ("RCPT", to)) => {
                    recipient = to.trim_start_matches("TO:").to_owned();
                    "250 2.1.5 OK"
                }
                (_, ("DATA", _)) => "354 go ahead",
                _ => "250 OK",
            };
            is_logged_in |= answer.starts_with("235");
        }
    }

    fn log_in(&self, response: &str) -> &'static str {
        let token = self.provider.token(self.valid.load(Ordering::SeqCst));
        let expected = format!("user={USER}\x01auth=Bearer {token}\x01\x01");
        match self.provider {
            _ if response == BASE64_STANDARD.encode(expected) => "235 2.7.0 Accepted",
            Provider::Gmail => GMAIL_CHALLENGE,
            Provider::Microsoft => "535 5.7.3 Authentication unsuccessful",
        }
    }
}
