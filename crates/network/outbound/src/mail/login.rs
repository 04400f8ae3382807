//! The login at a mail server (RFC 4954): with a password, or with an OAuth 2 access token.
//!
//! Invariant: a token that the server refuses is replaced at most once for each session.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use tokio::time::Instant;
use types::SmtpLogin;
use zeroize::Zeroizing;

use super::{MailError, MailServer, MailSession, MailStep};
use crate::client::Client;
use crate::redact::Redactor;
use crate::secrets::{Revealed, Secrets};

/// Bytes of a command without its line end (RFC 5321, 4.5.3.1.4).
const COMMAND_BYTES_MAX: usize = 510;
/// The server waits for the client's next line.
const CHALLENGE: u16 = 334;
const ACCEPTED: u16 = 235;
const INVALID_CREDENTIALS: u16 = 535;

/// A login whose secrets are filled in for each session, because tokens expire.
#[derive(Clone, Copy)]
pub struct MailLogin<'a> {
    /// User and password, with references to secrets.
    pub login: &'a SmtpLogin,
    /// The secrets of this node.
    pub secrets: &'a Secrets,
    /// The namespace that refers to them.
    pub namespace: &'a str,
}

impl Client {
    /// Opens a session with a mail server: under the address rule, under TLS if it is asked for,
    /// and logged in. The redactor learns every secret that is sent.
    ///
    /// # Errors
    /// Why it could not be opened; nothing was handed over.
    pub async fn mail_session(
        &self,
        server: &MailServer<'_>,
        redactor: &mut Redactor,
    ) -> Result<MailSession, MailError> {
        let Some(MailLogin { login, secrets, namespace }) = server.login else {
            return self.open_session(server, None).await;
        };
        let mut is_last = false;
        loop {
            let user = secrets.resolve(&login.user, namespace, server.host).await?;
            let password = secrets.resolve(&login.password, namespace, server.host).await?;
            redactor.learn(&user);
            redactor.learn(&password);
            let sent = Instant::now();
            let opened = self.open_session(server, Some((&user, &password))).await;
            let is_refused = matches!(
                &opened,
                Err(MailError::Refused { step: MailStep::Login, answer })
                    if answer.code == INVALID_CREDENTIALS
            );
            let texts = [login.password.as_str()].into_iter();
            if is_last || !is_refused || !secrets.renew(texts, sent).await {
                return opened;
            }
            is_last = true;
        }
    }
}

impl MailSession {
    pub(super) async fn log_in(
        &mut self,
        offers: &[String],
        user: &Revealed,
        password: &Revealed,
    ) -> Result<(), MailError> {
        let ways = offers.iter().filter_map(|offer| offer.strip_prefix("AUTH "));
        let ways: Vec<&str> = ways.flat_map(str::split_whitespace).collect();
        let is_token = password.has_access_token();
        let (user, password) = (user.expose(), password.expose());
        if is_token && ways.contains(&"XOAUTH2") {
            self.log_in_with_token(user, password).await?;
        } else if ways.contains(&"PLAIN") {
            let both = Zeroizing::new(format!("\0{user}\0{password}"));
            let command = Zeroizing::new(format!("AUTH PLAIN {}", *encoded(&both)));
            self.ask(&command, MailStep::Login, ACCEPTED).await?;
        } else if ways.contains(&"LOGIN") {
            self.ask("AUTH LOGIN", MailStep::Login, CHALLENGE).await?;
            self.ask(&encoded(user), MailStep::Login, CHALLENGE).await?;
            self.ask(&encoded(password), MailStep::Login, ACCEPTED).await?;
        } else if is_token {
            return Err(MailError::Lacks("login with an access token (XOAUTH2)"));
        } else {
            return Err(MailError::Lacks("login with a password (PLAIN or LOGIN)"));
        }
        Ok(())
    }

    async fn log_in_with_token(&mut self, user: &str, token: &str) -> Result<(), MailError> {
        let plain = Zeroizing::new(format!("user={user}\x01auth=Bearer {token}\x01\x01"));
        let response = encoded(&plain);
        let command = Zeroizing::new(format!("AUTH XOAUTH2 {}", *response));
        if command.len() <= COMMAND_BYTES_MAX {
            self.say(&command).await?;
        } else {
            // Microsoft's tokens do not fit into a command, so they follow on a line of their own.
            self.ask("AUTH XOAUTH2", MailStep::Login, CHALLENGE).await?;
            self.say(&response).await?;
        }
        let mut answer = self.answer().await?;
        if answer.code == CHALLENGE {
            // Gmail sends its error as a challenge, and the final refusal after an empty line.
            self.say("").await?;
            answer = self.answer().await?;
        }
        answer.expecting(MailStep::Login, ACCEPTED).map(drop)
    }
}

/// Base64, without leaving a copy in memory.
fn encoded(text: &str) -> Zeroizing<String> {
    let mut encoded = Zeroizing::new(String::with_capacity(text.len().div_ceil(3) * 4));
    STANDARD.encode_string(text, &mut encoded);
    encoded
}
