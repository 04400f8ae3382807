//! An SMTP client (RFC 5321) that knows for certain which mails were not accepted.
//!
//! A server accepts a mail once it has read the mail's last line; if the connection ends before
//! that, it drops the mail. So the last line is written separately, and every failure is classified
//! by its step.
//! Invariant: only [`MailError::Lost`] leaves open whether a mail was accepted; after every other
//! error it was not.

mod login;

use std::fmt;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::time::{Instant, timeout_at};
use types::{SmtpTls, limits};
use zeroize::Zeroizing;

use crate::client::{Client, NotSent, SendError};
use crate::connect::{Stream, connect_deadline};
use crate::secrets::{Revealed, SecretError};
use crate::target::Target;

pub use self::login::MailLogin;

/// Bytes of a line with its CR (RFC 5321, 4.5.3.1.6): servers cut or refuse what is longer.
const LINE_BYTES_MAX: usize = 999;
/// The server closes the connection, whatever it was asked.
const CLOSING: u16 = 421;

/// Where mails are handed over, and by whom.
pub struct MailServer<'a> {
    /// A name or an address.
    pub host: &'a str,
    /// The port.
    pub port: u16,
    /// How the connection is secured.
    pub tls: SmtpTls,
    /// The domain that the gate sends with EHLO.
    pub hello: &'a str,
    /// Name and password. They are sent under TLS alone.
    pub login: Option<MailLogin<'a>>,
    /// For opening a session, and for each mail.
    pub timeout: Duration,
}

/// One mail for one recipient, as it is written.
pub struct Mail {
    from: String,
    to: String,
    content: Vec<u8>,
}

/// What a server said.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MailAnswer {
    /// Three digits: 4xx is a temporary refusal, 5xx a permanent one.
    pub code: u16,
    /// Its text, one line for each of its lines.
    pub text: String,
}

/// What a server can refuse.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MailStep {
    /// The whole session.
    Session,
    /// User and password.
    Login,
    /// `MAIL FROM`.
    Sender,
    /// `RCPT TO`.
    Recipient,
    /// The mail itself, after `DATA`.
    Content,
}

/// Why a mail was not accepted, or may not have been.
#[derive(Debug, thiserror::Error)]
pub enum MailError {
    /// No connection was established.
    #[error(transparent)]
    NotConnected(#[from] SendError),
    /// A secret of the login is unavailable, so no session was opened.
    #[error(transparent)]
    Secret(#[from] SecretError),
    /// The server refused a step.
    #[error("the server refused the {}: {answer}", .step.name())]
    Refused {
        /// What it refused.
        step: MailStep,
        /// How.
        answer: MailAnswer,
    },
    /// The server cannot do what is needed.
    #[error("the server offers no {0}")]
    Lacks(&'static str),
    /// The session ended before the mail did.
    #[error("the SMTP session ended early: {0}")]
    Broken(String),
    /// The caller cancelled the mail right before it would have been written.
    #[error("cancelled before it was written")]
    Cancelled,
    /// The mail was written completely, and it is unknown whether it was accepted.
    #[error("the server's answer to the complete mail was lost: {0}")]
    Lost(String),
}

/// An open session. After an error it is unusable, unless the error concerns one mail alone.
pub struct MailSession {
    stream: BufReader<Box<dyn Stream>>,
    timeout: Duration,
    /// A mail was started and not completed.
    has_begun: bool,
}

impl MailStep {
    /// Its name in messages.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Session => "session",
            Self::Login => "login",
            Self::Sender => "sender",
            Self::Recipient => "recipient",
            Self::Content => "content",
        }
    }
}

impl MailError {
    /// The text for callers: no address, no host and no text of the server.
    #[must_use]
    pub fn public(&self) -> String {
        match self {
            Self::NotConnected(error) => error.public(),
            Self::Secret(error) => error.code().into(),
            Self::Refused { step, answer } => {
                format!("the server refused the {} with {}", step.name(), answer.code)
            }
            other => other.to_string(),
        }
    }

    fn detail(self) -> String {
        match self {
            Self::Broken(why) => why,
            other => other.to_string(),
        }
    }

    /// It concerns one mail alone: the session continues.
    #[must_use]
    pub fn is_of_one_mail(&self) -> bool {
        let Self::Refused { step, answer } = self else { return false };
        matches!(step, MailStep::Recipient | MailStep::Content) && answer.code != CLOSING
    }

    /// The server rejects the credentials, as it may while they are rotated.
    #[must_use]
    pub fn is_login_rejected(&self) -> bool {
        matches!(self, Self::Refused { step: MailStep::Login, .. })
    }

    /// A retry in another session may succeed. Nothing was accepted in this one.
    #[must_use]
    pub fn may_pass(&self) -> bool {
        match self {
            Self::NotConnected(error) => matches!(error, SendError::NotConnected { .. }),
            Self::Refused { answer, .. } => answer.is_for_now(),
            Self::Broken(_) => true,
            Self::Secret(_) | Self::Lacks(_) | Self::Cancelled | Self::Lost(_) => false,
        }
    }
}

impl MailAnswer {
    /// A temporary refusal.
    #[must_use]
    pub fn is_for_now(&self) -> bool {
        (400..500).contains(&self.code)
    }

    fn expecting(self, step: MailStep, expected: u16) -> Result<Self, MailError> {
        match self.code {
            // 251 and 252 accept a recipient too.
            code if code == expected || (expected == 250 && (200..300).contains(&code)) => Ok(self),
            400.. => Err(MailError::Refused { step, answer: self }),
            code => Err(MailError::Broken(format!("unexpected {code} for the {}", step.name()))),
        }
    }
}

impl fmt::Display for MailAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.code, self.text.replace('\n', " "))
    }
}

impl Mail {
    /// A mail that reads the same for every server.
    ///
    /// # Errors
    /// What would let one mail become two, or name another sender or recipient.
    pub fn new(from: String, to: String, content: Vec<u8>) -> Result<Self, &'static str> {
        let fits = |address: &str| {
            let plain = |byte: u8| byte.is_ascii_graphic() && !matches!(byte, b'<' | b'>');
            address.len() <= limits::MAIL_ADDRESS_BYTES_MAX && address.bytes().all(plain)
        };
        if !fits(&from) || !fits(&to) {
            return Err("an address has a character that a mail server may misread");
        }
        if !has_whole_lines(&content) {
            return Err("a line of the mail does not end with CR LF");
        }
        if !content.is_ascii() {
            return Err("the mail has characters beyond ASCII");
        }
        if content.split(|byte| *byte == b'\n').any(|line| line.len() > LINE_BYTES_MAX) {
            return Err("a line of the mail is longer than mail servers accept");
        }
        Ok(Self { from, to, content })
    }

    /// The content as it is written, without the final line: a dot that begins a line is doubled
    /// (dot-stuffing), since a single one ends the mail.
    fn lines(&self) -> Vec<u8> {
        let mut lines = Vec::with_capacity(self.content.len() + 64);
        let mut begins = true;
        for byte in &self.content {
            if begins && *byte == b'.' {
                lines.push(b'.');
            }
            lines.push(*byte);
            begins = *byte == b'\n';
        }
        if !begins {
            lines.extend_from_slice(b"\r\n");
        }
        lines
    }
}

impl Client {
    async fn open_session(
        &self,
        server: &MailServer<'_>,
        login: Option<(&Revealed, &Revealed)>,
    ) -> Result<MailSession, MailError> {
        let deadline = Instant::now() + server.timeout;
        let target = Target::of_host(server.host, server.port)
            .map_err(|why| SendError::from(NotSent::Url(why)))?;
        let tcp = self.connector.reach(&target, connect_deadline(deadline)).await?;
        let mut stream: Box<dyn Stream> = Box::new(tcp);
        if server.tls == SmtpTls::Implicit {
            stream = self.connector.secure(&target, stream, connect_deadline(deadline)).await?;
        }
        let opened = async {
            let mut session = MailSession::new(stream, server.timeout);
            session.hear(MailStep::Session, 220).await?;
            let mut offers = session.greet(server.hello).await?;
            if server.tls == SmtpTls::StartTls {
                let plain = session.end_plain(&offers).await?;
                let stream = self.connector.secure(&target, plain, deadline).await?;
                session = MailSession::new(stream, server.timeout);
                offers = session.greet(server.hello).await?;
            }
            if let Some((user, password)) = login {
                if server.tls == SmtpTls::Off {
                    return Err(MailError::Lacks("TLS, which a password requires"));
                }
                session.log_in(&offers, user, password).await?;
            }
            Ok(session)
        };
        timeout_at(deadline, opened).await.unwrap_or_else(|_| Err(late()))
    }
}

impl MailSession {
    fn new(stream: Box<dyn Stream>, timeout: Duration) -> Self {
        Self { stream: BufReader::new(stream), timeout, has_begun: false }
    }

    /// Sends one mail if the caller still wants it sent: it is asked after the server accepted
    /// `DATA`, right before the mail itself is written.
    ///
    /// # Errors
    /// See [`MailError`]: it says whether the mail may have been accepted.
    pub async fn send(
        &mut self,
        mail: &Mail,
        still_wanted: &(dyn Fn() -> bool + Send + Sync),
    ) -> Result<MailAnswer, MailError> {
        let deadline = Instant::now() + self.timeout;
        timeout_at(deadline, self.announce(mail)).await.unwrap_or_else(|_| Err(late()))?;
        if !still_wanted() {
            return Err(MailError::Cancelled);
        }
        let written = timeout_at(deadline, self.write(&mail.lines())).await;
        written.unwrap_or_else(|_| Err(late()))?;
        // From here on it may be accepted, whatever happens: this answer has the full time-out,
        // also if the server was slow before.
        let deadline = Instant::now() + self.timeout;
        let ended = async {
            self.write(b".\r\n").await?;
            self.answer().await
        };
        let answer = match timeout_at(deadline, ended).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(error)) => return Err(MailError::Lost(error.detail())),
            Err(_) => return Err(MailError::Lost("timed out".into())),
        };
        self.has_begun = false;
        match answer.code {
            200..300 => Ok(answer),
            400.. => Err(MailError::Refused { step: MailStep::Content, answer }),
            code => Err(MailError::Lost(format!("unexpected code {code}"))),
        }
    }

    /// Ends the session after asking whether the server accepts mail from an address. A server
    /// that requires TLS or a login says so only then.
    ///
    /// # Errors
    /// The refusal. No mail was sent in any case.
    pub async fn quit_after_trying(mut self, sender: &lettre::Address) -> Result<(), MailError> {
        let (line, deadline) = (format!("MAIL FROM:<{sender}>"), Instant::now() + self.timeout);
        let asked = timeout_at(deadline, self.ask(&line, MailStep::Sender, 250)).await;
        self.quit().await;
        asked.unwrap_or_else(|_| Err(late())).map(drop)
    }

    /// Ends the session without waiting for the answer: accepted mails stay accepted.
    pub async fn quit(mut self) {
        let deadline = connect_deadline(Instant::now() + self.timeout);
        let farewell = async {
            self.write(b"QUIT\r\n").await?;
            self.stream.get_mut().shutdown().await.map_err(|error| broken(&error))
        };
        let _ = timeout_at(deadline, farewell).await;
    }

    /// Sends the envelope and `DATA`, until the server waits for the mail itself.
    async fn announce(&mut self, mail: &Mail) -> Result<(), MailError> {
        if self.has_begun {
            self.ask("RSET", MailStep::Session, 250).await?;
        }
        self.has_begun = true;
        let Mail { from, to, .. } = mail;
        self.ask(&format!("MAIL FROM:<{from}>"), MailStep::Sender, 250).await?;
        self.ask(&format!("RCPT TO:<{to}>"), MailStep::Recipient, 250).await?;
        self.ask("DATA", MailStep::Content, 354).await?;
        Ok(())
    }

    /// Sends EHLO; returns the server's extensions.
    async fn greet(&mut self, hello: &str) -> Result<Vec<String>, MailError> {
        let answer = self.ask(&format!("EHLO {hello}"), MailStep::Session, 250).await?;
        Ok(answer.text.lines().skip(1).map(str::to_ascii_uppercase).collect())
    }

    /// Ends the plain-text part of a session with STARTTLS.
    async fn end_plain(mut self, offers: &[String]) -> Result<Box<dyn Stream>, MailError> {
        if !offers.iter().any(|offer| offer == "STARTTLS") {
            return Err(MailError::Lacks("TLS (STARTTLS)"));
        }
        self.ask("STARTTLS", MailStep::Session, 220).await?;
        // It could have been injected on the way, to be read as if it came under TLS.
        if !self.stream.buffer().is_empty() {
            return Err(MailError::Broken("plain text arrived after STARTTLS".into()));
        }
        Ok(self.stream.into_inner())
    }

    /// Sends one line and reads the answer.
    async fn ask(
        &mut self,
        line: &str,
        step: MailStep,
        expected: u16,
    ) -> Result<MailAnswer, MailError> {
        self.say(line).await?;
        self.hear(step, expected).await
    }

    async fn say(&mut self, line: &str) -> Result<(), MailError> {
        // In one piece, and without leaving a copy in memory.
        let mut bytes = Zeroizing::new(Vec::with_capacity(line.len() + 2));
        bytes.extend_from_slice(line.as_bytes());
        bytes.extend_from_slice(b"\r\n");
        self.write(&bytes).await
    }

    /// Reads an answer, and fails unless it is the expected one.
    async fn hear(&mut self, step: MailStep, expected: u16) -> Result<MailAnswer, MailError> {
        self.answer().await?.expecting(step, expected)
    }

    async fn write(&mut self, bytes: &[u8]) -> Result<(), MailError> {
        let stream = self.stream.get_mut();
        stream.write_all(bytes).await.map_err(|error| broken(&error))?;
        stream.flush().await.map_err(|error| broken(&error))
    }

    /// Reads one answer, of however many lines, within a limit.
    async fn answer(&mut self) -> Result<MailAnswer, MailError> {
        let mut left = limits::ANSWER_HEAD_BYTES_MAX;
        let mut lines: Vec<String> = Vec::new();
        loop {
            let mut line = Vec::new();
            let mut within = (&mut self.stream).take(left as u64);
            let read = within.read_until(b'\n', &mut line).await.map_err(|error| broken(&error))?;
            left -= read;
            if line.pop() != Some(b'\n') {
                let why = if left == 0 { "its answer is too long" } else { "connection closed" };
                return Err(MailError::Broken(why.into()));
            }
            let Some((code, is_last, text)) = parts(&line) else {
                return Err(MailError::Broken("the answer is not SMTP".into()));
            };
            lines.push(text);
            if is_last {
                return Ok(MailAnswer { code, text: lines.join("\n") });
            }
        }
    }
}

/// Whether CR and LF occur only together. Some servers end a line at one alone, and there a text
/// could end the mail and begin another (SMTP smuggling).
fn has_whole_lines(content: &[u8]) -> bool {
    let mut before = b' ';
    content.iter().chain(b" ").all(|byte| {
        let whole = (before == b'\r') == (*byte == b'\n');
        before = *byte;
        whole
    })
}

/// A line of an answer: its code, whether it is the last, and its text.
fn parts(line: &[u8]) -> Option<(u16, bool, String)> {
    let (code, rest) = line.split_at_checked(3)?;
    let digits = code.iter().all(u8::is_ascii_digit);
    let code = str::from_utf8(code).ok()?.parse().ok().filter(|code| digits && *code >= 200)?;
    let is_last = match rest.first() {
        None | Some(b' ' | b'\r') => true,
        Some(b'-') => false,
        Some(_) => return None,
    };
    let text = String::from_utf8_lossy(rest.get(1..).unwrap_or_default());
    Some((code, is_last, text.chars().filter(|letter| !letter.is_control()).collect()))
}

fn late() -> MailError {
    MailError::Broken("timed out".into())
}

fn broken(error: &std::io::Error) -> MailError {
    MailError::Broken(error.to_string())
}
