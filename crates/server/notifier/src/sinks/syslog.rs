//! Syslog (RFC 5424) over a stream, each message after its length (RFC 6587, RFC 5425).
//!
//! The protocol has no answers, so each part has a connection of its own: the gate closes its side
//! and waits until the server has closed the other. If the server has not read everything the
//! connection is reset, and the part is sent again. What a server has read and then loses is not
//! detected.

use audit_json::times::iso;
use outbound::{Client, NotSent, Opened, SendError};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;
use types::limits::ANSWER_BYTES_MAX;

use crate::sinks::lines::Line;
use crate::sinks::send::{SendGuard, TIMEOUT};
use crate::undelivered::Undelivered;

/// Facility 13, log audit, and severity 6, informational.
const PRIORITY: u8 = 13 * 8 + 6;

/// Lines as messages, one after the other.
pub(super) fn frames(lines: &[Line]) -> Vec<u8> {
    let mut frames = Vec::new();
    for Line { at, kind, text, .. } in lines {
        let at = at.map_or_else(|| "-".to_owned(), iso);
        let message = format!("<{PRIORITY}>1 {at} - quorum-gate - {kind} - {text}");
        frames.extend(format!("{} {message}", message.len()).into_bytes());
    }
    frames
}

/// Sends messages, and waits until the server has read them.
pub(super) async fn send(
    client: &Client,
    (host, port, tls): (&str, u16, bool),
    frames: &[u8],
    wanted: SendGuard<'_>,
) -> Result<(), Undelivered> {
    let mut opened = client.open(host, port, TIMEOUT).await?;
    if tls {
        opened = client.secure(opened).await?;
    }
    if !wanted() {
        return Err(SendError::from(NotSent::Cancelled).into());
    }
    match timeout(TIMEOUT, hand_over(&mut opened, frames)).await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(error)) => Err(Undelivered {
            detail: Some(error.to_string()),
            ..Undelivered::because("connection lost before the server had read everything")
        }),
        Err(_) => Err(Undelivered::because("timed out before the server had read everything")),
    }
}

async fn hand_over(opened: &mut Opened, frames: &[u8]) -> std::io::Result<()> {
    opened.write_all(frames).await?;
    opened.shutdown().await?;
    let (mut said, mut bytes) = ([0; 1_024], 0_usize);
    loop {
        let read = match opened.read(&mut said).await {
            // Some servers close a TLS connection without `close_notify`; no data was expected from
            // there.
            Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => 0,
            read => read?,
        };
        bytes += read;
        if read == 0 {
            return Ok(());
        }
        if bytes > ANSWER_BYTES_MAX {
            return Err(std::io::Error::other("it sends data, and syslog servers do not"));
        }
    }
}

#[cfg(test)]
mod tests {
    use types::LogTime;

    use super::*;

    #[test]
    fn messages_are_those_of_the_protocol() {
        let line = |at, kind, text: &str| Line { at, kind, text: text.into(), trace: None };
        let lines = [line(None, "head", "{}"), line(Some(LogTime(0)), "frozen", "{\"a\":\"ä\"}")];
        let expected = "34 <110>1 - - quorum-gate - head - {}\
                        67 <110>1 1970-01-01T00:00:00.000Z - quorum-gate - frozen - {\"a\":\"ä\"}";
        assert_eq!(String::from_utf8(frames(&lines)).unwrap(), expected);
    }
}
