//! The e-mail recipients of a payload: what members such as `to`, `cc` and `bcc` hold, at any
//! depth, and the headers of raw mails.
//!
//! Invariant: a recipient is reported only if every mail program would read the same address.
//! Anything else in such a member is a fault, and so is a payload without recipients.

use std::collections::BTreeMap;

use mail_parser::MessageParser;
use serde_json::{Map, Value, json};

pub use crate::meanings::values::Recipient;
use crate::reading::encoded::is_blank;
use crate::reading::mail;
use crate::reading::sent::Originals;
use crate::text::mailbox;
use crate::text::path::Path;
use crate::text::{excerpt, walk};
use crate::{Content, View};

/// The name of a member for recipients is one word of each list, in this order.
const PREFIXES: [&str; 8] =
    ["", "additional", "deliver", "email", "envelope", "mail", "resent", "send"];
const ROLES: [&str; 8] =
    ["to", "cc", "bcc", "recipient", "receiver", "rcpt", "rcptto", "destinations"];
const SUFFIXES: [&str; 9] =
    ["", "addr", "address", "email", "emailaddress", "list", "mail", "mailaddress", "recipient"];

/// Members of a recipient that hold its address.
const ADDRESSES: [&str; 6] = ["addr", "address", "email", "emailaddress", "mail", "value"];
/// Members of a message that hold what it says. A mail that is quoted there is not being sent.
const CONTENTS: [&str; 7] = ["body", "content", "html", "htmlbody", "message", "text", "textbody"];

/// What a payload says of its recipients.
#[derive(Default)]
pub struct Recipients {
    /// In the payload's order.
    pub list: Vec<Recipient>,
    /// The first reason why the list may be incomplete.
    pub fault: Option<String>,
}

/// The variable `recipients` of conditions: a list of `{address, domain, field}`.
///
/// # Errors
/// Why the recipients are not known, and where in the payload.
pub fn of(view: &View<'_>) -> Result<Value, String> {
    let Recipients { list, fault } = find(view);
    let entry = |Recipient { address, field }| {
        let (address, domain) = (address.as_str(), address.domain());
        json!({ "address": address, "domain": domain, "field": field })
    };
    fault.map_or_else(|| Ok(list.into_iter().map(entry).collect()), Err)
}

/// The recipients that are certain, also if others are not. Declared ones replace the search.
pub fn find(view: &View<'_>) -> Recipients {
    match view.meanings.and_then(|meanings| meanings.recipients.as_ref()) {
        Some(Ok(list)) if list.is_empty() => return unknown("the declared `recipients` are empty"),
        Some(Ok(list)) => return Recipients { list: list.clone(), fault: None },
        Some(Err(why)) => return unknown(why),
        None => {}
    }
    let payload = match &view.content {
        Content::Json(payload) => payload,
        Content::Absent => return unknown("there is no payload"),
        Content::Text(_) | Content::Opaque(_) => {
            return unknown("the payload is neither JSON nor a mail");
        }
    };
    let mails = view.texts.opened.iter().filter(|opened| opened.is_lossy).filter_map(|opened| {
        let text = opened.text.trim_matches(is_blank);
        // The reader also opens multipart forms as mails, but those have no headers.
        mail::opened(text)?.ok().filter(|_| !text.starts_with("--"))?;
        Some((std::ptr::from_ref(opened.place.find(payload)?), text))
    });
    let mut search = Search {
        originals: view.originals(),
        mails: mails.collect(),
        found: Recipients::default(),
    };
    search.anywhere(payload, &Path::Root);
    let Recipients { list, fault } = search.found;
    // An attached file has no say in where a mail goes.
    let unread = view.unread.as_ref().filter(|gap| !gap.is_file()).map(ToString::to_string);
    let none = || "the payload has no recipient in a field such as `to`, `cc` or `bcc`".to_owned();
    let fault = fault.or(unread).or_else(|| view.texts.fault.clone());
    Recipients { fault: fault.or_else(|| list.is_empty().then(none)), list }
}

/// The recipients in the headers of a raw mail.
pub(crate) fn from_headers(mail: &str) -> Result<Vec<Recipient>, String> {
    let mut search = Search::default();
    search.raw_mail(mail, &Path::Root);
    let Recipients { list, fault } = search.found;
    fault.map_or(Ok(list), Err)
}

fn unknown(why: &str) -> Recipients {
    Recipients { list: Vec::new(), fault: Some(why.into()) }
}

#[derive(Default)]
struct Search<'v> {
    originals: Originals<'v>,
    /// The raw mails that values were opened from, by the address of the value.
    mails: BTreeMap<*const Value, &'v str>,
    found: Recipients,
}

impl Search<'_> {
    /// Looks for members that hold recipients.
    fn anywhere(&mut self, value: &Value, path: &Path<'_>) {
        if let Some(text) = self.mails.get(&std::ptr::from_ref(value)) {
            return self.raw_mail(text, path);
        }
        let Value::Object(members) = value else {
            return walk::children(value, path, &mut |item, path| self.anywhere(item, path));
        };
        let before = self.found.list.len();
        let is_header = is_recipient_header(members);
        let is_field =
            |name: &str| is_for_recipients(name) || is_header && letters(name) == "value";
        let (own, others): (Vec<_>, Vec<_>) = members.iter().partition(|(name, _)| is_field(name));
        for (name, member) in own {
            self.recipients(member, &path.key(name));
        }
        let is_message = self.found.list.len() > before;
        for (name, member) in others {
            if !(is_message && self.is_content(name, member)) {
                self.anywhere(member, &path.key(name));
            }
        }
    }

    fn is_content(&self, name: &str, member: &Value) -> bool {
        let name = letters(name);
        name == "attachments"
            || CONTENTS.contains(&name.as_str()) && self.originals.text(member).is_some()
    }

    /// Reads a value that holds nothing but recipients.
    fn recipients(&mut self, value: &Value, path: &Path<'_>) {
        // Opening a text may drop some of its words, unless it is JSON.
        let sent = self.originals.text(value).filter(|text| crate::json::parse_str(text).is_err());
        if let Some(text) = sent.or(value.as_str()) {
            return self.text(text, path);
        }
        match value {
            Value::Null => {}
            Value::Array(_) => {
                walk::children(value, path, &mut |item, path| self.recipients(item, path));
            }
            Value::Object(members) => self.object(members, path),
            other => self.fail(path, &other.to_string(), "is not an e-mail address"),
        }
    }

    /// `{"email": …}`, `{"emailAddress": {"address": …}}` or `{"to": […], "cc": […]}`.
    fn object(&mut self, members: &Map<String, Value>, path: &Path<'_>) {
        let before = self.found.list.len();
        for (name, member) in members {
            if name.contains('@') {
                self.fail(path, name, "is the name of a member, not its value");
            } else if is_for_recipients(name) || is_one_of(&letters(name), &ADDRESSES) {
                self.recipients(member, &path.key(name));
            } else {
                self.anywhere(member, &path.key(name));
            }
        }
        if self.found.list.len() == before {
            let fault = || format!("`{}` has no `email` or `address`", path.shown());
            self.found.fault.get_or_insert_with(fault);
        }
    }

    /// Reads the headers again: the opened mail has only the last of a repeated header, and
    /// forgives what is not an address.
    fn raw_mail(&mut self, text: &str, path: &Path<'_>) {
        // The parser drops a last header that has no line end.
        let ended = format!("{text}\n\n");
        let Some(mail) = MessageParser::default().parse_headers(&ended) else {
            return self.fail(path, text, "is not a mail");
        };
        for (name, value) in mail.headers_raw() {
            let name = name.to_ascii_lowercase();
            let unfolded = value.replace("\r\n", "").replace('\n', "");
            if is_for_recipients(&name) {
                self.text(&unfolded, &path.key(&name));
            } else if unfolded.contains('\r') {
                self.fail(&path.key(&name), &unfolded, "has a line break");
            }
        }
    }

    fn text(&mut self, text: &str, path: &Path<'_>) {
        let field = path.shown();
        for (written, address) in mailbox::list(text) {
            match address {
                Ok(address) => self.found.list.push(Recipient { address, field: field.clone() }),
                Err(why) => self.fail(path, written, why),
            }
        }
    }

    fn fail(&mut self, path: &Path<'_>, written: &str, why: &str) {
        let fault = || format!("{} in `{}` {why}", Value::from(excerpt(written)), path.shown());
        self.found.fault.get_or_insert_with(fault);
    }
}

/// `{"name": "Bcc", "value": …}`, as lists of headers have it.
fn is_recipient_header(members: &Map<String, Value>) -> bool {
    members.iter().any(|(name, value)| {
        ["name", "key"].iter().any(|known| name.eq_ignore_ascii_case(known))
            && value.as_str().is_some_and(is_for_recipients)
    })
}

/// `to`, `toRecipients`, `bcc_addresses`, `send_to`; neither `reply_to` nor `recipient_name`.
pub fn is_for_recipients(name: &str) -> bool {
    let name = letters(name);
    let after_prefix = PREFIXES.iter().filter_map(|prefix| name.strip_prefix(prefix));
    after_prefix
        .flat_map(|rest| ROLES.iter().filter_map(move |role| rest.strip_prefix(role)))
        .any(|suffix| suffix != "es" && is_one_of(suffix, &SUFFIXES))
        // The terms of service.
        && name != "tos"
}

/// Whether a word is in a list, in the singular or the plural.
fn is_one_of(word: &str, list: &[&str]) -> bool {
    let forms = [Some(word), word.strip_suffix('s'), word.strip_suffix("es")];
    forms.into_iter().flatten().any(|form| list.contains(&form))
}

/// A name without case, digits and separators.
fn letters(name: &str) -> String {
    name.chars().filter(|sign| sign.is_alphabetic()).map(|sign| sign.to_ascii_lowercase()).collect()
}
