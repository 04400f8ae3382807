//! The document of a destination that is reached by mail.
//!
//! Invariant: server and sender are fixed in the document, so that no payload chooses them,
//! and a password is a reference that travels under TLS alone.

use types::limits::MAIL_TIMEOUT_MS_DEFAULT;
use types::{Connector, SmtpLogin, SmtpTarget, SmtpTls};
use yaml_reader::{Fields, Node, Report};

use super::destination::Parts;
use super::request::{read_template, read_timeout};
use super::{key_node, secret, url};

const KEYS: [&str; 14] = [
    "kind",
    "execute",
    "environment",
    "server",
    "from",
    "each",
    "to",
    "subject",
    "text",
    "html",
    "timeout",
    "concurrency",
    "order_by",
    "if_unreachable",
];

/// Reads a document from its tree; all its problems are reported.
pub(super) fn read(root: &Node, report: &mut Report<'_>) -> Option<Parts> {
    let fields = report.fields(root, &KEYS)?;
    Parts::of(&fields, report, |report| {
        Some(Connector::Smtp(Box::new(read_target(root, &fields, report)?)))
    })
}

/// All of the target's keys are checked, so that every problem is reported at once.
fn read_target(root: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<SmtpTarget> {
    let server = report.required(root, fields, "server");
    let server = server.and_then(|node| read_server(node, report));
    let from = report.required(root, fields, "from").and_then(|node| read_from(node, report));
    let each = fields.get("each").map(|node| report.path(node));
    let to = report.required(root, fields, "to").and_then(|node| read_line(node, report));
    let subject = report.required(root, fields, "subject");
    let subject = subject.and_then(|node| read_line(node, report));
    let [text, html] = ["text", "html"].map(|key| {
        let node = fields.get(key)?;
        read_template(node, "leave the key out", report)
            .inspect(|text| no_secret(node, text, report))
    });
    if fields.get("text").or(fields.get("html")).is_none() {
        report.error(root, "a mail has a `text`, an `html`, or both");
    }
    let timeout_ms = fields.get("timeout").and_then(|node| read_timeout(node, report));
    let Server { host, port, tls, login } = server?;
    Some(SmtpTarget {
        host,
        port,
        tls,
        login,
        from: from?,
        each: each.flatten(),
        to: to?,
        subject: subject?,
        text,
        html,
        timeout_ms: timeout_ms.unwrap_or(MAIL_TIMEOUT_MS_DEFAULT),
    })
}

/// A mail server, and the login there.
pub(super) struct Server {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) tls: SmtpTls,
    pub(super) login: Option<SmtpLogin>,
}

pub(super) fn read_server(node: &Node, report: &mut Report<'_>) -> Option<Server> {
    let fields = report.fields(node, &["host", "port", "tls", "user", "password"])?;
    let host = report.required(node, &fields, "host").and_then(|node| url::read_host(node, report));
    let port = fields.get("port").map(|node| url::read_port(node, report));
    let tls = match fields.get("tls") {
        Some(node) => {
            let word = report.word(node, "tls", &SmtpTls::ALL.map(SmtpTls::name));
            SmtpTls::ALL.into_iter().find(|tls| Some(tls.name()) == word)
        }
        None => Some(SmtpTls::StartTls),
    };
    let user = fields.get("user").and_then(|node| read_user(node, report));
    let password = fields.get("password").and_then(|node| read_password(node, report));
    for (here, missing) in [("user", "password"), ("password", "user")] {
        if let (Some(key), None) = (key_node(node, here), fields.get(missing)) {
            report.error(
                key,
                &format!("a login has both `user` and `password`; `{missing}` is missing"),
            );
        }
    }
    if let (Some(key), Some(SmtpTls::Off)) = (key_node(node, "password"), tls) {
        report.error(key, "a password is sent under TLS only: `tls` is starttls or implicit");
    }
    let (host, tls) = (host?, tls?);
    let login = user.zip(password).map(|(user, password)| SmtpLogin { user, password });
    Some(Server { host, port: port.unwrap_or(Some(tls.port()))?, tls, login })
}

fn read_user(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let text = report.text(node)?;
    if let Some(fault) = secret::fault(&text) {
        report.error(node, &fault);
    }
    Some(text)
}

fn read_password(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let text = report.text(node)?;
    if !secret::is_reference(&text) {
        let message =
            "a password is one reference, `${secret:NAME}`: everybody may read the document";
        report.error(node, message);
        return None;
    }
    Some(text)
}

pub(super) fn read_from(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let text = read_line(node, report)?;
    if url::has_template(&text) {
        report.error(node, "the sender must be literal, without a template");
    }
    Some(text)
}

/// A template of one line.
fn read_line(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let text = report.text(node)?;
    no_secret(node, &text, report);
    Some(text)
}

fn no_secret(node: &Node, text: &str, report: &mut Report<'_>) {
    if secret::is_meant(text) {
        report.error(node, "a mail goes to people, so it cannot contain a secret");
    }
}
