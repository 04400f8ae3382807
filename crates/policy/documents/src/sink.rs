//! The document of a sink: where the audit log goes as it grows.
//!
//! Invariant: signing keys and credentials are references, so that no document shows a secret, and
//! no document says where on a node a file is written.

use types::SinkTarget;
use yaml_reader::{Fields, Node, Report};

use super::{channel, url};

const KINDS: [&str; 4] = ["webhook", "syslog", "otlp", "file"];
/// The port of syslog over TLS (RFC 5425).
const PORT_OF_TLS: u16 = 6514;
/// The usual port of syslog over plain TCP.
const PORT_OF_TCP: u16 = 514;

/// What a document says.
pub(super) struct Parts {
    pub(super) target: SinkTarget,
    pub(super) from_now: bool,
}

/// Reads a document from its tree; all its problems are reported.
pub(super) fn read(root: &Node, report: &mut Report<'_>) -> Option<Parts> {
    // The other valid keys depend on it.
    let kind = root.map()?.iter().find(|(key, _)| key.text() == Some("kind"));
    let Some((_, kind)) = kind else {
        report.error(root, "`kind` is missing");
        return None;
    };
    let kind = report.word(kind, "kind", &KINDS)?;
    let known: &[&str] = match kind {
        "webhook" => &["kind", "from", "url", "secret"],
        "syslog" => &["kind", "from", "host", "port", "transport"],
        "otlp" => &["kind", "from", "url", "headers"],
        _ => &["kind", "from"],
    };
    let fields = report.fields(root, known)?;
    let from = fields.get("from").map(|node| report.word(node, "from", &["beginning", "now"]));
    let target = match kind {
        "webhook" => read_webhook(root, &fields, report),
        "syslog" => read_syslog(root, &fields, report),
        "otlp" => read_otlp(root, &fields, report),
        _ => Some(SinkTarget::File),
    };
    Some(Parts { target: target?, from_now: from.flatten() == Some("now") })
}

fn read_webhook(root: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<SinkTarget> {
    let url = read_url(root, fields, report);
    let secret = fields.get("secret").and_then(|node| channel::read_secret(node, report));
    Some(SinkTarget::Webhook { url: url?, secret })
}

fn read_syslog(root: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<SinkTarget> {
    let host = report.required(root, fields, "host").and_then(|node| url::read_host(node, report));
    let transport = match fields.get("transport") {
        Some(node) => report.word(node, "transport", &["tls", "tcp"]),
        None => Some("tls"),
    };
    let port = fields.get("port").map(|node| url::read_port(node, report));
    let tls = transport? == "tls";
    let usual = if tls { PORT_OF_TLS } else { PORT_OF_TCP };
    Some(SinkTarget::Syslog { host: host?, port: port.unwrap_or(Some(usual))?, tls })
}

fn read_otlp(root: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<SinkTarget> {
    let url = read_url(root, fields, report);
    let headers = fields.get("headers").map(|node| channel::read_headers(node, report));
    Some(SinkTarget::Otlp { url: url?, headers: headers.unwrap_or_default() })
}

fn read_url(root: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<String> {
    let node = report.required(root, fields, "url")?;
    channel::read_url(node, "sink", report)
}
