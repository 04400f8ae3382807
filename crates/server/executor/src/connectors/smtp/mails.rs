//! Mails of one intent: every one is built and checked before the first is sent.
//!
//! The document names the sender, values the recipient and the text. A value is one address, one
//! line or one body; anything more is refused, so that no value adds a header or a recipient.
//! Invariant: an intent gives the same mails, with the same ids, at every attempt.

use lettre::message::header::{HeaderName, HeaderValue};
use lettre::message::{Mailbox, Message, MessageBuilder, MultiPart, SinglePart};
use minijinja::value::{Value, ValueKind};
use outbound::{Mail, check_line, mailbox};
use templates::data::{VARIABLES, variables};
use templates::template::{self, TemplateKind};
use types::{SmtpTarget, limits};

use crate::connectors::Order;

/// The variable of one item of the list.
const ITEM: &str = "message";

/// Builds all mails of an order.
///
/// # Errors
/// Which part of which mail is wrong, and how. Nothing was sent.
pub(super) async fn made(target: &SmtpTarget, order: &Order<'_>) -> Result<Vec<Mail>, String> {
    let from = mailbox(&target.from).map_err(|why| format!("from: {why}"))?;
    let mut known = variables(order.material);
    let items = match &target.each {
        None => vec![None],
        Some(path) => items(known.get("payload"), path)
            .map_err(|why| format!("each: {why}"))?
            .into_iter()
            .map(Some)
            .collect(),
    };
    let (mut mails, mut bytes) = (Vec::with_capacity(items.len()), 0);
    for (at, item) in items.into_iter().enumerate() {
        let position = at + 1;
        let named = |why: String| match &target.each {
            Some(path) => format!("{path}, mail {position}: {why}"),
            None => why,
        };
        known.extend(item.map(|item| (ITEM, item)));
        let parts = Parts::of(target, &Value::from(known.clone())).map_err(named)?;
        let (to, content) = parts.written(order, &from, position).map_err(named)?;
        bytes += content.len();
        if bytes > limits::OUTBOUND_BYTES_MAX {
            return Err(named(format!(
                "together longer than {} bytes",
                limits::OUTBOUND_BYTES_MAX
            )));
        }
        let mail = Mail::new(from.email.to_string(), to, content);
        mails.push(mail.map_err(|why| named(why.into()))?);
        // Other tasks may run between two mails.
        tokio::task::yield_now().await;
    }
    Ok(mails)
}

/// The domain of a sender: for EHLO and for message ids.
pub(super) fn domain_of(from: &str) -> Result<String, String> {
    mailbox(from).map(|from| from.email.domain().to_owned())
}

/// Checks a target's sender and templates as far as possible without an intent.
pub(super) fn check(target: &SmtpTarget) -> Result<(), String> {
    mailbox(&target.from).map_err(|why| format!("from: {why}"))?;
    let mut known = VARIABLES.to_vec();
    known.extend(target.each.as_ref().map(|_| ITEM));
    let part = |name: &str, text: &str, place| {
        template::check(text, place, &known).map_err(|why| format!("{name}: {why}"))
    };
    part("to", &target.to, TemplateKind::Header)?;
    part("subject", &target.subject, TemplateKind::Header)?;
    target.text.as_ref().map_or(Ok(()), |text| part("text", text, TemplateKind::Text))?;
    target.html.as_ref().map_or(Ok(()), |html| part("html", html, TemplateKind::Html))
}

/// The list at a dot path of the payload.
fn items(payload: Option<&Value>, path: &str) -> Result<Vec<Value>, String> {
    let mut found = payload.cloned().unwrap_or_default();
    for step in path.split('.') {
        let named = found.get_item(&Value::from(step)).unwrap_or_default();
        found = match step.parse::<usize>() {
            Ok(at) if named.is_undefined() => found.get_item(&Value::from(at)).unwrap_or_default(),
            _ => named,
        };
    }
    if found.kind() != ValueKind::Seq {
        return Err(format!("the payload has no list `{path}`"));
    }
    match found.len().unwrap_or_default() {
        0 => Err(format!("the list `{path}` is empty: there is nothing to send")),
        1..=limits::MAILS_MAX => {
            found.try_iter().map(Iterator::collect).map_err(|error| error.to_string())
        }
        more => Err(format!("{more} mails are more than the {} of one intent", limits::MAILS_MAX)),
    }
}

/// What a mail's templates were rendered to.
struct Parts {
    to: Mailbox,
    subject: String,
    text: Option<String>,
    html: Option<String>,
}

impl Parts {
    fn of(target: &SmtpTarget, context: &Value) -> Result<Self, String> {
        let part = |name: &str, text: &str, place| {
            template::render(text, place, context).map_err(|why| format!("{name}: {why}"))
        };
        let body = |name: &str, text: &Option<String>, place| {
            let text = text.as_ref().map(|text| part(name, text, place)).transpose()?;
            text.map(|text| lines(&text).map_err(|why| format!("{name}: {why}"))).transpose()
        };
        let to = part("to", &target.to, TemplateKind::Header)?;
        let subject = part("subject", &target.subject, TemplateKind::Header)?;
        check_line(&subject).map_err(|why| format!("subject: {why}"))?;
        Ok(Self {
            to: mailbox(&to).map_err(|why| format!("to: {why}"))?,
            subject,
            text: body("text", &target.text, TemplateKind::Text)?,
            html: body("html", &target.html, TemplateKind::Html)?,
        })
    }

    /// The recipient's address, and the mail as it is written.
    fn written(
        self,
        order: &Order<'_>,
        from: &Mailbox,
        position: usize,
    ) -> Result<(String, Vec<u8>), String> {
        let to = self.to.email.to_string();
        let name = format!("<{}.{position}@{}>", order.intent, from.email.domain());
        let head = Message::builder()
            .from(from.clone())
            .to(self.to)
            .subject(self.subject)
            .message_id(Some(name));
        let head = own_header(head, "Gate-Intent", order.intent.to_string());
        let head = own_header(head, "Gate-Fence", order.fence.0.to_string());
        let message = match (self.text, self.html) {
            (Some(text), Some(html)) => {
                head.multipart(MultiPart::alternative_plain_html(text, html))
            }
            (None, Some(html)) => head.singlepart(SinglePart::html(html)),
            (text, None) => head.singlepart(SinglePart::plain(text.unwrap_or_default())),
        };
        let message = message.map_err(|error| format!("it cannot be built: {error}"))?;
        Ok((to, message.formatted()))
    }
}

fn own_header(head: MessageBuilder, name: &'static str, value: String) -> MessageBuilder {
    head.raw_header(HeaderValue::new(HeaderName::new_from_ascii_str(name), value))
}

/// A body with uniform line ends.
fn lines(text: &str) -> Result<String, String> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let odd = |letter: char| letter.is_control() && !matches!(letter, '\n' | '\t');
    if text.contains(odd) {
        return Err("it has a control character".into());
    }
    // The end of the last line is written with the mail.
    Ok(text.strip_suffix('\n').map(str::to_owned).unwrap_or(text))
}
