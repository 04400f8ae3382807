//! Pushes in git's HTTP protocol, as `gitprotocol-pack` describes it.
//!
//! The payload has the refs and the options, but not the objects: a ref's new id names their
//! content, and git may pack them differently each time.

use calls::Effect;
use hyper::StatusCode;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use serde_json::{Value, json};

use crate::answer::{Refusal, Response, whole};

/// Ends a list of packets. Before a large push, git sends it alone to test its credentials.
pub(crate) const FLUSH: &[u8] = b"0000";
const MALFORMED: &str = "it is not a push that the proxy can read, such as one without a signature";
/// Characters of a refusal in the line of one ref.
const REASON_CHARS_MAX: usize = 900;

/// What is needed to answer a push.
#[derive(Debug, Clone)]
pub(crate) struct Push {
    refs: Vec<String>,
    has_report: bool,
    has_sideband: bool,
}

/// The payload of a push.
pub(crate) fn decode(mut body: &[u8]) -> Result<(Value, Push), String> {
    let (mut refs, mut capabilities) = (Vec::new(), Vec::new());
    for line in lines(&mut body).ok_or(MALFORMED)? {
        let (command, offered) = line.split_once('\0').unwrap_or((line, ""));
        capabilities.extend(offered.split_whitespace());
        if !command.starts_with("shallow ") {
            refs.push(update(command).ok_or(MALFORMED)?);
        }
    }
    let has = |name: &str| capabilities.contains(&name);
    let options = if has("push-options") { lines(&mut body).ok_or(MALFORMED)? } else { Vec::new() };
    if !body.is_empty() && !body.starts_with(b"PACK") {
        return Err(MALFORMED.into());
    }
    let push = Push {
        refs: refs.iter().filter_map(|one| one["ref"].as_str()).map(str::to_owned).collect(),
        has_report: has("report-status") || has("report-status-v2"),
        has_sideband: has("side-band-64k"),
    };
    let mut payload = json!({ "refs": refs });
    if !options.is_empty() {
        payload["options"] = options.into();
    }
    Ok((payload, push))
}

impl Push {
    /// What the push has changed, by the server's report.
    pub(crate) fn effect(&self, mut answer: &[u8]) -> Effect {
        let report = if self.has_sideband {
            let bands = packets(&mut answer).unwrap_or_default().into_iter();
            bands.filter_map(|packet| packet.strip_prefix(&[1])).flatten().copied().collect()
        } else {
            answer.to_vec()
        };
        let lines = lines(&mut &report[..]).unwrap_or_default();
        let count = |word: &str| lines.iter().filter(|line| line.starts_with(word)).count();
        match (count("ok "), count("ng ")) {
            (1.., _) => Effect::Done,
            (0, refused) if refused == self.refs.len() => Effect::Nothing,
            _ => Effect::Unknown,
        }
    }

    /// Git shows the reason for a rejected ref, but not the body of an error.
    pub(crate) fn refuse(&self, refusal: Refusal) -> Response {
        let reason = refusal.message.replace(char::is_control, " ");
        let mut response = refusal.into_response();
        if !self.has_report {
            return response;
        }
        let rejected = |name| format!("ng {name} Quorum Gate: {reason:.REASON_CHARS_MAX$}\n");
        let lines = ["unpack ok\n".to_owned()].into_iter().chain(self.refs.iter().map(rejected));
        let mut report: Vec<_> = lines.map(|line| packet(line.as_bytes())).collect();
        report.push(FLUSH.to_vec());
        if self.has_sideband {
            report = report.iter().map(|inner| packet(&[&[1], &inner[..]].concat())).collect();
            report.push(FLUSH.to_vec());
        }
        *response.status_mut() = StatusCode::OK;
        let media = HeaderValue::from_static("application/x-git-receive-pack-result");
        response.headers_mut().insert(CONTENT_TYPE, media);
        response.map(|_| whole(report.concat().into()).into_body())
    }
}

fn update(command: &str) -> Option<Value> {
    let [old, new, name] = command.split(' ').collect::<Vec<_>>()[..] else { return None };
    let is_id =
        |id: &str| matches!(id.len(), 40 | 64) && id.bytes().all(|it| it.is_ascii_hexdigit());
    let is_zero = |id: &str| id.bytes().all(|digit| digit == b'0');
    let is_name =
        name.starts_with("refs/") && name.len() <= 1_024 && !name.contains(char::is_control);
    let action = match (is_zero(old), is_zero(new)) {
        (_, true) => "delete",
        (true, false) => "create",
        (false, false) => "update",
    };
    (is_id(old) && is_id(new) && is_name)
        .then(|| json!({ "ref": name, "action": action, "old": old, "new": new }))
}

fn packet(data: &[u8]) -> Vec<u8> {
    [format!("{:04x}", data.len() + FLUSH.len()).as_bytes(), data].concat()
}

/// Takes the packets up to the next flush from the start of a stream.
fn packets<'b>(stream: &mut &'b [u8]) -> Option<Vec<&'b [u8]>> {
    let mut found = Vec::new();
    loop {
        let digits = stream.get(..FLUSH.len()).filter(|it| it.iter().all(u8::is_ascii_hexdigit))?;
        let length = usize::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()?;
        if length == 0 {
            *stream = &stream[FLUSH.len()..];
            return Some(found);
        }
        found.push(stream.get(FLUSH.len()..length)?);
        *stream = &stream[length..];
    }
}

/// The same for packets of text.
fn lines<'b>(stream: &mut &'b [u8]) -> Option<Vec<&'b str>> {
    let text = |packet: &'b [u8]| str::from_utf8(packet.strip_suffix(b"\n").unwrap_or(packet)).ok();
    packets(stream)?.into_iter().map(text).collect()
}
