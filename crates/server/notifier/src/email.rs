//! Mails of a channel: one in plain text for each recipient, with a link that only shows.
//!
//! Invariant: the recipients are the document's, a delegator, or people whom all intents of the
//! mail ask by name. Text of agents is only in the subject, on one line, and in the body.

use std::time::Duration;

use audit_json::times::iso;
use gate::Dispatch;
use lettre::message::SinglePart;
use lettre::message::header::{HeaderName, HeaderValue};
use outbound::{Mail, MailError, MailLogin, MailServer, Redactor, check_line, mailbox};
use types::EmailChannel;
use types::limits::{DELIVERY_ATTEMPTS_MAX, MAIL_TIMEOUT_MS_DEFAULT};

use crate::context::Context;
use crate::message::{Message, Style};
use crate::undelivered::Undelivered;

/// Checks the addresses of a channel.
pub(crate) fn check(email: &EmailChannel) -> Result<(), String> {
    mailbox(&email.from).map_err(|why| format!("from: {why}"))?;
    for (at, to) in email.to.iter().enumerate() {
        mailbox(to).map_err(|why| format!("to: recipient {}: {why}", at + 1))?;
    }
    Ok(())
}

/// Sends to all recipients in one session. One who is refused keeps the mail from no other.
pub(crate) async fn send(
    context: &Context,
    email: &EmailChannel,
    dispatch: &Dispatch,
    others: &[Dispatch],
) -> Result<(), Undelivered> {
    let (to, mut failures) = recipients(email, dispatch);
    let count = to.len() + failures.len();
    if to.is_empty() {
        let why = "not sent: nobody who is asked by name can still decide";
        return Err(failures.pop().unwrap_or_else(|| Undelivered::for_good(why)));
    }
    let made = mails(&email.from, &to, dispatch, others, context.page.as_deref());
    let (hello, mails) = made.map_err(|detail| Undelivered {
        detail: Some(detail),
        ..Undelivered::for_good("the mail cannot be written")
    })?;
    let (secrets, namespace) = (&context.secrets, dispatch.namespace_name.as_str());
    let server = MailServer {
        host: &email.host,
        port: email.port,
        tls: email.tls,
        hello: &hello,
        login: email.login.as_ref().map(|login| MailLogin { login, secrets, namespace }),
        timeout: Duration::from_millis(MAIL_TIMEOUT_MS_DEFAULT.into()),
    };
    // No text of the server is kept here, so there is nothing to redact.
    let session = context.client.mail_session(&server, &mut Redactor::new()).await;
    let mut session = session.map_err(|why| refused(&why))?;
    for mail in &mails {
        match session.send(mail, &|| true).await {
            Ok(_) => {}
            Err(error) if error.is_of_one_mail() => failures.push(refused(&error)),
            Err(error) => return Err(refused(&error)),
        }
    }
    session.quit().await;
    let failed = failures.len();
    // It is tried again as long as one of them may still get it.
    let Some(failure) = failures.into_iter().min_by_key(|one| one.is_final) else { return Ok(()) };
    let why = format!("{} ({failed} of {count} mails)", failure.why);
    // One full mailbox must not send the others a copy for as long as the intent waits.
    let is_spent = failed < count && dispatch.row.attempts + 1 >= DELIVERY_ATTEMPTS_MAX;
    Err(Undelivered { why, is_final: failure.is_final || is_spent, ..failure })
}

/// The addresses to send to, and a failure for each approver who has none.
fn recipients<'a>(
    email: &'a EmailChannel,
    dispatch: &'a Dispatch,
) -> (Vec<&'a str>, Vec<Undelivered>) {
    let (mut to, mut failures) = (Vec::from_iter(email.to.iter().map(String::as_str)), Vec::new());
    for address in dispatch.addresses.iter().flatten() {
        match address.as_deref().filter(|address| mailbox(address).is_ok()) {
            Some(address) => to.push(address),
            None => failures.push(Undelivered::for_good("an approver has no e-mail address")),
        }
    }
    (to, failures)
}

/// 4xx is for now and 5xx for good (RFC 5321, 4.2.1), but a password may be in rotation.
fn refused(error: &MailError) -> Undelivered {
    if let MailError::Secret(error) = error {
        return error.clone().into();
    }
    let is_final = matches!(error, MailError::Refused { answer, .. } if !answer.is_for_now())
        && !error.is_login_rejected();
    // A server may repeat the login in its text, so that is not even logged.
    let detail = matches!(error, MailError::NotConnected(_)).then(|| error.to_string());
    Undelivered { detail, is_final, ..Undelivered::because(error.public()) }
}

/// The sender's domain, and the mails.
fn mails(
    from: &str,
    to: &[&str],
    dispatch: &Dispatch,
    others: &[Dispatch],
    page: Option<&str>,
) -> Result<(String, Vec<Mail>), String> {
    let from = mailbox(from)?;
    let (subject, text) = words(dispatch, others, page);
    check_line(&subject)?;
    let (row, domain) = (&dispatch.row, from.email.domain());
    let events: Vec<u8> = others.iter().flat_map(|other| other.row.id.0.to_be_bytes()).collect();
    let events = types::hex(&types::Digest::of(&events).0[..8]);
    let mail = |(at, to): (usize, &str)| {
        let to = mailbox(to)?;
        let address = to.email.to_string();
        // The same at every attempt with the same events, so that mail programs show it once.
        let id = format!("<{}.{}.{events}.{at}@{domain}>", row.intent, row.id);
        // Keeps out-of-office replies away (RFC 3834).
        let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
        let message = lettre::Message::builder()
            .from(from.clone())
            .to(to)
            .subject(subject.as_str())
            .message_id(Some(id))
            .raw_header(HeaderValue::new(automatic, "auto-generated".into()))
            .singlepart(SinglePart::plain(text.clone()))
            .map_err(|error| error.to_string())?;
        Ok(Mail::new(from.email.to_string(), address, message.formatted())?)
    };
    let mails: Result<Vec<Mail>, String> = to.iter().copied().enumerate().map(mail).collect();
    Ok((domain.to_owned(), mails?))
}

/// The subject and the text.
fn words(dispatch: &Dispatch, others: &[Dispatch], page: Option<&str>) -> (String, String) {
    let Message { title, values, mut lines, next, link, command } =
        Message::of(dispatch, others, page, Style::Plain);
    if others.is_empty() && dispatch.row.notice.asks_for_approval() {
        lines.push(format!("Expires {}", iso(dispatch.intent.expires_at)));
    }
    let values = values.map(|values| values.lines.join("\n") + "\n\n").unwrap_or_default();
    let (lines, link) = (lines.join("\n"), link.unwrap_or(command));
    let text = format!("{title}\n\n{values}{lines}\n\n{next}:\n{link}");
    // Mail programs would decode what follows `=?` (RFC 2047).
    (title.replace("=?", "= ?"), text)
}

#[cfg(test)]
mod tests {
    use outbound::{MailAnswer, MailStep};
    use types::{Notice, SmtpTls};

    use super::*;
    use crate::fixtures::{dispatch, longest};

    fn channel(to: &str) -> EmailChannel {
        let (host, from) = ("smtp.example".into(), "Gate <gate@example.com>".into());
        let (tls, to) = (SmtpTls::Off, vec![to.into()]);
        EmailChannel { host, port: 25, tls, login: None, from, to, mails_approvers: false }
    }

    #[test]
    fn a_rejected_login_is_retried() {
        for (step, is_final) in [(MailStep::Login, false), (MailStep::Sender, true)] {
            let answer = MailAnswer { code: 535, text: String::new() };
            assert_eq!(refused(&MailError::Refused { step, answer }).is_final, is_final);
        }
    }

    #[test]
    fn a_recipient_is_one_address() {
        assert_eq!(check(&channel("Ann <ann@example.com>")), Ok(()));
        for to in ["ann", "a@example.com, b@example.com", "a@example.com\r\nBcc: b@example.com"] {
            assert!(check(&channel(to)).unwrap_err().starts_with("to: recipient 1: "), "{to}");
        }
    }

    #[test]
    fn no_text_of_an_agent_adds_a_header_or_keeps_the_mail_from_being_written() {
        let mut held = dispatch(Notice::Held);
        held.destination = "a\r\nBcc: b@example.com =?utf-8?q?x?=".into();
        let subject = "Held for approval: a  Bcc: b@example.com = ?utf-8?q?x?=";
        assert_eq!(words(&held, &[], None).0, subject);
        let long = ["x", "😀", "=?", "\n.\n"].map(|sign| longest(Notice::Held, sign));
        for held in long.iter().chain([&held]) {
            assert_eq!(mails("g@example.com", &["a@example.com"], held, &[], None).err(), None);
        }
    }
}
