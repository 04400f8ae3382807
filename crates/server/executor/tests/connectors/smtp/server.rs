//! A mail server that speaks as real ones do, and fails where a test wants it to.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncWrite, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio_rustls::TlsAcceptor;

/// What is done instead of the usual answer.
#[derive(Debug, Clone, Copy)]
pub(crate) enum SmtpFault {
    Says(&'static str),
    /// Says it, and closes the connection.
    Leaves(&'static str),
    /// Says nothing more until the client gives up.
    Hangs,
}

/// A mail that was accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AcceptedMail {
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) content: String,
}

/// Asked at every line, with the number of the connection, from 1. The greeting is `""`, the end of
/// a mail `"."`.
pub(crate) type Script = fn(usize, &str) -> Option<SmtpFault>;

/// How it behaves.
#[derive(Clone)]
pub(crate) struct ServerBehaviour {
    pub(crate) script: Script,
    /// For TLS, if it offers that.
    pub(crate) tls: Option<TlsAcceptor>,
    /// TLS from the first byte.
    pub(crate) is_implicit: bool,
    /// The `AUTH` mechanisms that it offers.
    pub(crate) auth: &'static str,
}

/// Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Transcript {
    taken: Arc<Mutex<Vec<AcceptedMail>>>,
    lines: Arc<Mutex<Vec<String>>>,
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}
type Boxed = BufReader<Box<dyn Stream>>;

impl Transcript {
    pub(crate) fn taken(&self) -> Vec<AcceptedMail> {
        self.taken.lock().clone()
    }

    /// Every line but those of mails.
    pub(crate) fn lines(&self) -> Vec<String> {
        self.lines.lock().clone()
    }
}

/// Serves one connection after the other.
pub(crate) fn serve(
    listener: TcpListener,
    manner: ServerBehaviour,
    seen: Transcript,
) -> JoinHandle<()> {
    tokio::spawn(async move {
        for connection in 1.. {
            let (stream, _) = listener.accept().await.unwrap();
            // A client that disconnects, or rejects the certificate, ends only its own session.
            let _ = converse(stream, connection, &manner, &seen).await;
        }
    })
}

async fn converse(
    stream: TcpStream,
    connection: usize,
    manner: &ServerBehaviour,
    seen: &Transcript,
) -> Option<()> {
    let mut stream: Boxed = BufReader::new(Box::new(stream));
    let mut is_plain = true;
    if manner.is_implicit {
        stream = secured(stream, manner).await?;
        is_plain = false;
    }
    let (mut from, mut to) = (String::new(), String::new());
    let mut line = String::new();
    loop {
        let does = (manner.script)(connection, &line);
        let verb = line.split([' ', ':']).next().unwrap_or_default().to_owned();
        let usual = match &*verb {
            "" => "220 mail.example ESMTP".to_owned(),
            "EHLO" => offers(manner, is_plain),
            "MAIL" => "250 2.1.0 Ok".into(),
            "RCPT" => "250 2.1.5 Ok".into(),
            "DATA" => "354 End data with <CR><LF>.<CR><LF>".into(),
            "." => "250 2.0.0 Ok: queued as 4711".into(),
            "STARTTLS" => "220 Ready to start TLS".into(),
            "AUTH" if line == "AUTH LOGIN" => "334 VXNlcm5hbWU6".into(),
            "AUTH" => "235 2.7.0 Authentication successful".into(),
            "RSET" => "250 Ok".into(),
            "QUIT" => "221 Bye".into(),
            // The two lines of a login.
            _ if seen.lines().iter().rev().nth(1).is_some_and(|line| line == "AUTH LOGIN") => {
                "334 UGFzc3dvcmQ6".into()
            }
            _ => "235 2.7.0 Authentication successful".into(),
        };
        let (answer, leaves) = match does {
            None => (usual.as_str(), verb == "QUIT"),
            Some(SmtpFault::Says(answer)) => (answer, false),
            Some(SmtpFault::Leaves(answer)) => (answer, true),
            Some(SmtpFault::Hangs) => {
                while stream.read_line(&mut line).await.ok()? > 0 {}
                return None;
            }
        };
        if verb == "." && answer.starts_with("250 ") {
            let content = std::mem::take(&mut line).split_off(2);
            seen.taken.lock().push(AcceptedMail { from: from.clone(), to: to.clone(), content });
        }
        let end = if answer.is_empty() { "" } else { "\r\n" };
        stream.get_mut().write_all(format!("{answer}{end}").as_bytes()).await.ok()?;
        stream.get_mut().flush().await.ok()?;
        if leaves {
            return None;
        }
        match &*verb {
            "MAIL" => from = line.clone(),
            "RCPT" => to = line.clone(),
            "STARTTLS" if answer.starts_with('2') => {
                stream = secured(stream, manner).await?;
                is_plain = false;
            }
            _ => {}
        }
        let is_mail = answer.starts_with("354");
        line = if is_mail { mail(&mut stream).await? } else { next(&mut stream).await? };
        if !is_mail {
            seen.lines.lock().push(line.clone());
        }
    }
}

fn offers(manner: &ServerBehaviour, is_plain: bool) -> String {
    let tls = if manner.tls.is_some() && is_plain { "250-STARTTLS\r\n" } else { "" };
    let auth = if is_plain || manner.auth.is_empty() { "" } else { manner.auth };
    let auth = if auth.is_empty() { String::new() } else { format!("250-AUTH {auth}\r\n") };
    format!("250-mail.example\r\n250-PIPELINING\r\n{tls}{auth}250 8BITMIME")
}

async fn secured(stream: Boxed, manner: &ServerBehaviour) -> Option<Boxed> {
    let acceptor = manner.tls.as_ref().expect("it has a certificate");
    let stream = acceptor.accept(stream.into_inner()).await.ok()?;
    Some(BufReader::new(Box::new(stream)))
}

/// One line; it must end as lines do.
async fn next(stream: &mut Boxed) -> Option<String> {
    let mut line = String::new();
    if stream.read_line(&mut line).await.ok()? == 0 {
        return None;
    }
    Some(line.strip_suffix("\r\n").expect("a line ends with CR and LF").to_owned())
}

/// A mail up to its last line, which comes first: `. ` and what was written.
async fn mail(stream: &mut Boxed) -> Option<String> {
    let mut content = ". ".to_owned();
    loop {
        let line = next(stream).await?;
        if line == "." {
            return Some(content);
        }
        content += line.strip_prefix('.').unwrap_or(&line);
        content += "\r\n";
    }
}
