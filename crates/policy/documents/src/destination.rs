//! The document of a destination: how an allowed intent is carried out at one target.
//!
//! Invariant: no status means both done and not done.

use payloads::text::path;
use types::limits::{
    DESTINATION_CONCURRENCY_DEFAULT, DESTINATION_CONCURRENCY_MAX, ENVIRONMENT_CHARS_MAX,
    LIST_ITEMS_MAX,
};
use types::{AnswerCheck, AnswerSign, Connector, ExecuteWhen, HttpTarget, StatusRange};
use yaml_reader::{Fields, Node, Report};

use super::read_only::{self, READ_ONLY};
use super::{is_word, json_body, key_node, postgres, request, rest, smtp, text_of};

const KEYS: [&str; 14] = [
    "kind",
    "execute",
    "environment",
    "request",
    "idempotency",
    KEY_LIFETIME,
    "success",
    "failed_without_effect",
    "retry",
    QUOTA,
    "concurrency",
    "order_by",
    "if_unreachable",
    READ_ONLY,
];
/// Keys that say how the gate itself calls.
const OF_CONNECTORS: [&str; 12] = [
    "execute",
    "request",
    "idempotency",
    KEY_LIFETIME,
    "success",
    "failed_without_effect",
    "retry",
    QUOTA,
    "concurrency",
    "order_by",
    "if_unreachable",
    READ_ONLY,
];
/// Keys of a read-only document, in addition to those of a request.
const READ_ONLY_KEYS: [&str; 4] = ["kind", READ_ONLY, "environment", "concurrency"];
pub(super) const QUOTA: &str = "quota_exceeded";
pub(super) const KEY_LIFETIME: &str = "idempotency_key_lifetime";
const KEY_LIFETIME_MS_MAX: u64 = 365 * 86_400_000;
const KINDS: [&str; 5] = ["http", "rest", "postgres", "smtp", "worker"];
const PAYLOAD: &str = "{{ payload }}";
pub(super) const SUCCESS_DEFAULT: StatusRange = StatusRange { first: 200, last: 299 };

/// What a document says.
pub(super) struct Parts {
    pub(super) environment: Option<String>,
    pub(super) connector: Connector,
    pub(super) execute: ExecuteWhen,
    pub(super) concurrency: u16,
    pub(super) order_by: Option<String>,
    pub(super) read_only: bool,
    pub(super) waits_if_unreachable: bool,
}

impl Parts {
    /// Reads what the documents of all connectors have in common, and then the connector's own.
    pub(super) fn of(
        fields: &Fields<'_>,
        report: &mut Report<'_>,
        connector: impl FnOnce(&mut Report<'_>) -> Option<Connector>,
    ) -> Option<Self> {
        let environment = fields.get("environment").and_then(|node| read_environment(node, report));
        let execute = fields.get("execute").and_then(|node| read_execute(node, report));
        let concurrency = fields.get("concurrency").and_then(|node| read_concurrency(node, report));
        let order_by = fields.get("order_by").and_then(|node| read_order_by(node, report));
        let if_unreachable = fields
            .get("if_unreachable")
            .and_then(|node| report.word(node, "if_unreachable", &["fail", "wait"]));
        read_only::check_flag(fields, report);
        Some(Self {
            connector: connector(report)?,
            environment,
            execute: execute.unwrap_or(ExecuteWhen::OnApproval),
            concurrency: concurrency.unwrap_or(DESTINATION_CONCURRENCY_DEFAULT),
            order_by,
            read_only: false,
            waits_if_unreachable: if_unreachable == Some("wait"),
        })
    }
}

/// Reads a document from its tree; all its problems are reported.
pub(super) fn read(root: &Node, report: &mut Report<'_>) -> Option<Parts> {
    let has_only_url = key_node(root, "url").is_some() && key_node(root, "request").is_none();
    match text_of(root, "kind") {
        Some("http") if read_only::is_read_only(root, has_only_url) => {
            return read_for_lookups(root, report);
        }
        Some("rest") => return rest::read(root, report),
        Some("postgres") => return postgres::read(root, report),
        Some("smtp") => return smtp::read(root, report),
        _ => {}
    }
    // The other valid keys depend on it.
    if let Some((_, kind)) = root.map()?.iter().find(|(key, _)| key.text() == Some("kind")) {
        report.word(kind, "kind", &KINDS)?;
    }
    let fields = report.fields(root, &KEYS)?;
    let kind =
        report.required(root, &fields, "kind").and_then(|node| report.word(node, "kind", &KINDS));
    if kind? == "worker" {
        refuse_call(root, report);
        let worker = Parts::of(&fields, report, |_| Some(Connector::Worker))?;
        return Some(Parts { execute: ExecuteWhen::OnRequest, ..worker });
    }
    Parts::of(&fields, report, |report| {
        Some(Connector::Http(Box::new(read_target(root, &fields, report)?)))
    })
}

/// A read-only document has the keys of its request at the top.
fn read_for_lookups(root: &Node, report: &mut Report<'_>) -> Option<Parts> {
    let of_writes = KEYS.into_iter().filter(|key| !READ_ONLY_KEYS.contains(key));
    let of_writes: Vec<&str> = of_writes.chain(["method", "body"]).collect();
    let advice = "look-ups need `url` at the top, and writes need it below `request`";
    read_only::refuse_writes(root, &of_writes, advice, report)?;
    let keys = [&READ_ONLY_KEYS[..], &["url", "headers", "timeout"]].concat();
    let fields = report.fields(root, &keys)?;
    let parts = Parts::of(&fields, report, |report| {
        Some(Connector::Http(Box::new(request::read(root, &READ_ONLY_KEYS, "GET", "", report)?)))
    })?;
    Some(Parts { read_only: true, ..parts })
}

fn refuse_call(root: &Node, report: &mut Report<'_>) {
    for name in OF_CONNECTORS {
        if let Some(key) = key_node(root, name) {
            report.error(key, &format!("a worker's destination has no `{name}`"));
        }
    }
}

fn read_environment(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let text = report.text(node)?;
    if !is_word(&text, ENVIRONMENT_CHARS_MAX) {
        let message = format!(
            "an environment is one word of letters, digits, `.`, `_` and `-`, at most \
             {ENVIRONMENT_CHARS_MAX}"
        );
        report.error(node, &message);
        return None;
    }
    Some(text)
}

/// A path into the payload, which has no name there.
fn read_order_by(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let path = report.path(node)?;
    if let Some(rest) = path.strip_prefix("payload.").or_else(|| path.strip_prefix("$.")) {
        report.error(node, &format!("the path begins within the payload: write `{rest}`"));
        return None;
    }
    Some(path)
}

/// Whether nothing in a row may have changed since people saw it: `drift: none`.
pub(super) fn read_drift(fields: &Fields<'_>, report: &mut Report<'_>) -> bool {
    let words = ["untouched", "none"];
    fields.get("drift").and_then(|node| report.word(node, "drift", &words)) == Some("none")
}

fn read_execute(node: &Node, report: &mut Report<'_>) -> Option<ExecuteWhen> {
    let choices = [ExecuteWhen::OnApproval, ExecuteWhen::OnRequest];
    let word = report.word(node, "execute", &choices.map(ExecuteWhen::name))?;
    choices.into_iter().find(|choice| choice.name() == word)
}

fn read_concurrency(node: &Node, report: &mut Report<'_>) -> Option<u16> {
    let max = u64::from(DESTINATION_CONCURRENCY_MAX);
    let number = report.whole_number(node, max)?;
    if number == 0 {
        let message = format!("expected a whole number from 1 up to {max}, found 0");
        report.error(node, &message);
        return None;
    }
    u16::try_from(number).ok()
}

/// All of the target's keys are checked, so that every problem is reported at once.
fn read_target(root: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<HttpTarget> {
    let idempotency = fields.get("idempotency");
    let words = ["header", "derived", "none"];
    let repeats = idempotency.and_then(|node| report.word(node, "idempotency", &words));
    let mut answers = |key: &str, paths| {
        fields.get(key).and_then(|node| read_answers(node, paths, report)).unwrap_or_default()
    };
    let (success, success_when) = answers("success", Paths::OnePerItem);
    let (failed, failed_when) = answers("failed_without_effect", Paths::Plain);
    let retry = fields.get("retry").and_then(|node| read_statuses(node, report));
    let retry = retry.unwrap_or_default();
    if let Some(node) = fields.get("success").filter(|node| is_empty(node)) {
        report.error(node, "no status would mean done; leave `success` out for 200-299");
    }
    if fields.get("success").is_none() || !success.is_empty() {
        // Values in the body may distinguish them.
        if failed_when.is_none() {
            refuse_success(&success, &failed, report);
        }
        refuse_success(&success, &retry, report);
    }
    refuse_overlap(&failed, "means that nothing was done", &retry, report);
    let request = report.required(root, fields, "request")?;
    let request = request::read(request, &[], "POST", PAYLOAD, report)?;
    let plain = |listed: Vec<(StatusRange, &Node)>| -> Vec<StatusRange> {
        listed.into_iter().map(|(range, _)| range).collect()
    };
    let success = plain(success);
    let honours_key = matches!(repeats, Some("header" | "derived"));
    Some(HttpTarget {
        honours_idempotency_key: honours_key,
        derives_key: repeats == Some("derived"),
        key_lives_ms: read_key_lifetime(fields, honours_key, report),
        success: if success.is_empty() { vec![SUCCESS_DEFAULT] } else { success },
        failed_without_effect: plain(failed),
        retry: plain(retry),
        success_when,
        failed_when: failed_when.unwrap_or_default(),
        over_quota: read_quota(fields, report),
        ..request
    })
}

/// How an answer shows that a quota, such as the calls of a day, is exhausted.
pub(super) fn read_quota(fields: &Fields<'_>, report: &mut Report<'_>) -> Option<AnswerSign> {
    let node = fields.get(QUOTA)?;
    let (statuses, when) = read_answers(node, Paths::Plain, report)?;
    let when = when.unwrap_or_default();
    if statuses.is_empty() {
        report.error(node, "say with which status the target answers then, as `{status: [429]}`");
    }
    for (range, node) in &statuses {
        if range.first < 400 && when.is_empty() {
            report.error(node, "below 400 only the body can tell: say `when`");
        }
    }
    Some(AnswerSign { status: statuses.into_iter().map(|(range, _)| range).collect(), when })
}

/// How long the target remembers a key: `24h`, or `7d`.
pub(super) fn read_key_lifetime(
    fields: &Fields<'_>,
    honours_key: bool,
    report: &mut Report<'_>,
) -> Option<u64> {
    let node = fields.get(KEY_LIFETIME)?;
    if !honours_key {
        report.error(node, "only `idempotency: header` has keys that expire");
        return None;
    }
    report.span(node, "a lifetime", KEY_LIFETIME_MS_MAX)
}

fn is_empty(node: &Node) -> bool {
    let list = node.map().map_or(Some(node), |members| {
        members.iter().find(|(key, _)| key.text() == Some("status")).map(|(_, list)| list)
    });
    list.and_then(Node::list).is_some_and(<[Node]>::is_empty)
}

/// Answers by their statuses, and by values in their body if those matter.
type Answers<'n> = (Vec<(StatusRange, &'n Node)>, Option<Vec<AnswerCheck>>);

/// Which paths a `when` may have.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Paths {
    Plain,
    /// One of them may have a `*`, which stands for each item of a batch.
    OnePerItem,
}

/// A list of statuses, or `{status: […], when: {path: value}}`.
fn read_answers<'n>(node: &'n Node, paths: Paths, report: &mut Report<'_>) -> Option<Answers<'n>> {
    if !node.is_map() {
        return Some((read_statuses(node, report)?, None));
    }
    let fields = report.fields(node, &["status", "when"])?;
    let statuses = fields.get("status").and_then(|node| read_statuses(node, report));
    let statuses = statuses.unwrap_or_default();
    let Some(when) = fields.get("when") else { return Some((statuses, None)) };
    Some((statuses, Some(read_checks(when, paths, report)?)))
}

/// Paths into an answer, with the values that are expected there.
pub(super) fn read_checks(
    when: &Node,
    paths: Paths,
    report: &mut Report<'_>,
) -> Option<Vec<AnswerCheck>> {
    let Some(members) = when.map() else {
        let message = format!("expected paths with their values, found {}", when.kind());
        report.error(when, &message);
        return None;
    };
    let mut checks = Vec::with_capacity(members.len());
    for (path, value) in members {
        let Some(wanted) = json_body::scalar(value) else {
            let message = format!("expected text, a number, true or false, found {}", value.kind());
            report.error(value, &message);
            return None;
        };
        let check = AnswerCheck { path: report.text(path)?, value: wanted };
        if paths == Paths::Plain || !check.path.contains('*') {
            report.path(path)?;
        } else if let Some(fault) = per_item_fault(&check, &checks) {
            report.error(path, fault);
            return None;
        }
        checks.push(check);
    }
    Some(checks)
}

/// Why a path with `*` cannot judge the items of a batch.
fn per_item_fault(check: &AnswerCheck, earlier: &[AnswerCheck]) -> Option<&'static str> {
    let is_plain = |part: &str| part.trim() == part && path::fault(part).is_none();
    if !check.per_item().is_some_and(|(list, field)| list.is_none_or(is_plain) && is_plain(field)) {
        return Some("expected one `*` before a field, as in `*.code` or `results.*.code`");
    }
    if earlier.iter().any(|other| other.per_item().is_some()) {
        return Some("only one path can have `*`; keep the one that says if an item was accepted");
    }
    (check.value == "null")
        .then_some("an item with null or no value is in doubt; name a value that means accepted")
}

/// A list of statuses and ranges of them, with their places.
fn read_statuses<'n>(
    node: &'n Node,
    report: &mut Report<'_>,
) -> Option<Vec<(StatusRange, &'n Node)>> {
    let Some(items) = node.list() else {
        let message = format!("expected a list of statuses, found {}", node.kind());
        report.error(node, &message);
        return None;
    };
    if items.len() > LIST_ITEMS_MAX {
        report.error(node, &format!("more than {LIST_ITEMS_MAX} entries"));
        return None;
    }
    let mut ranges = Vec::with_capacity(items.len());
    for item in items {
        if let Some(range) = read_range(item, report) {
            ranges.push((range, item));
        }
    }
    Some(ranges)
}

fn read_range(node: &Node, report: &mut Report<'_>) -> Option<StatusRange> {
    let text = report.text(node)?;
    let status = |text: &str| {
        let plain = text.len() == 3 && text.bytes().all(|byte| byte.is_ascii_digit());
        text.parse::<u16>().ok().filter(|status| plain && (100..=599).contains(status))
    };
    let (first, last) = text.split_once('-').unwrap_or((&text, &text));
    let range = status(first.trim_end()).zip(status(last.trim_start()));
    match range.filter(|(first, last)| first <= last) {
        Some((first, last)) => Some(StatusRange { first, last }),
        None => {
            let message = "expected a status from 100 to 599 or a range such as 200-299, found ";
            report.error(node, &format!("{message}{text}"));
            None
        }
    }
}

/// A status that means done cannot mean something else.
fn refuse_success(
    success: &[(StatusRange, &Node)],
    others: &[(StatusRange, &Node)],
    report: &mut Report<'_>,
) {
    for (range, place) in others.iter().filter(|(range, _)| range.meets(SUCCESS_DEFAULT)) {
        if success.is_empty() {
            let (one, default) = (shown(*range), shown(SUCCESS_DEFAULT));
            let message = format!("{one} cannot mean both: without `success` {default} mean done");
            report.error(place, &message);
        }
    }
    refuse_overlap(success, "means done", others, report);
}

/// No status is in two lists.
fn refuse_overlap(
    first: &[(StatusRange, &Node)],
    means: &str,
    others: &[(StatusRange, &Node)],
    report: &mut Report<'_>,
) {
    for (range, place) in others {
        let other = first.iter().find(|(found, _)| range.meets(*found));
        if let Some((found, Node { line, column, .. })) = other {
            let (one, other) = (shown(*range), shown(*found));
            let message = format!("{one} cannot mean both: {other} {means} at {line}:{column}");
            report.error(place, &message);
        }
    }
}

fn shown(range: StatusRange) -> String {
    if range.first == range.last {
        return range.first.to_string();
    }
    format!("{}-{}", range.first, range.last)
}
