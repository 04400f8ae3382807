//! Lists of rules: which key is a rule, which is not supported yet, and their compiled size.
//!
//! Every key of the vocabulary is known. One that is not supported yet loads with a warning if
//! ignoring it allows nothing more than was asked; otherwise the document is refused.

use policy::declared::WHEN;
use policy::rules::APPROVERS;
use policy::set::{Rule, RuleList};
use types::codec::encode;
use types::limits::STRING_BYTES_MAX;
use yaml_reader::{LISTS, Node, Report};

use super::declarations::{EXPRESSIONS, LOOKUPS};
use super::entries::{Beside, read_entry, refuse_equal_budgets};
use super::expressions::{MESSAGE, read_message};
use crate::rules::environments::{self, Overlay};
use crate::rules::{RULE_KEYS, Site, options_of};

/// Keys that are known and not rules: what becomes of each.
#[rustfmt::skip]
const OTHER_KEYS: [(&str, Other); 18] = [
    (environments::KEY, Other::Environments),
    // Ignoring these would allow more than was asked. Each names an alternative.
    ("assurance", Other::Refuse("no policy asks for authentication factors; ask for more \
                                 people with `require_approvals`")),
    (LISTS, Other::Refuse("lists stand at the top of a file with gates, or in a file of their \
                           own")),
    (LOOKUPS, Other::Refuse("look-ups stand at the top of a file with gates, or in a file of \
                             their own")),
    (EXPRESSIONS, Other::Refuse("named expressions stand at the top of a file with gates, or in \
                                 a file of their own")),
    (WHEN, Other::Refuse("it belongs to a gate, next to `resource`; a rule is written \
                          `require_approval_when` or `block_when`")),
    // Ignoring these allows nothing more.
    ("mode", Other::OneOf(&["enforce"], &["shadow"])),
    ("on_expiry", Other::OneOf(&["expire"], &["escalate"])),
    ("on_no_response", Other::OneOf(&["reject"], &["defer"])),
    ("approval_channel", Other::Warn("no policy chooses channels; each selects its own events")),
    ("delivery", Other::Warn("`delivery` has no effect")),
    ("expiry_minutes", Other::Warn("`expiry_minutes` has no effect; write `expires_after`")),
    ("id", Other::Warn("`id` has no effect; the file's stem is the id")),
    ("notes", Other::Warn("`notes` has no effect")),
    // Options written next to their rule; alone they have no effect.
    ("count", Other::Option),
    ("records", Other::Option),
    ("over", Other::Option),
    ("under", Other::Option),
];

/// Words that people write for a rule of another name, which is no misspelling.
const MEANT: [(&str, &str); 15] = [
    ("block_over", "require_approval_over"),
    ("hold_over", "require_approval_over"),
    ("max_records", "require_approval_over"),
    ("record_limit", "require_approval_over"),
    ("allow_under", "auto_approve_under"),
    ("block_terms", "block_if_terms"),
    ("blocked_words", "block_if_terms"),
    ("dedupe", "idempotency_key"),
    ("deduplicate", "idempotency_key"),
    ("approvers", "require_approvals"),
    ("hold_when", "require_approval_when"),
    ("require_approval_if", "require_approval_when"),
    ("block_if", "block_when"),
    ("deny_when", "block_when"),
    ("budget", "budgets"),
];

enum Other {
    Environments,
    Refuse(&'static str),
    Warn(&'static str),
    /// Values that mean what happens anyway, and values that are not supported yet.
    OneOf(&'static [&'static str], &'static [&'static str]),
    Option,
}

/// The rule whose entries are names of resources.
const NAMES_RESOURCES: &str = "destinations";

/// Rules with a limit, and its key where it is written below them.
pub(super) const THRESHOLDS: [(&str, &str); 2] =
    [("require_approval_over", "over"), ("auto_approve_under", "under")];

/// True for the keys that a list of rules may have.
pub(super) fn stands_among_rules(key: &str) -> bool {
    if [EXPRESSIONS, LISTS, LOOKUPS, WHEN].contains(&key) {
        return false;
    }
    let is_it = |(known, other): &(&str, Other)| *known == key && !matches!(other, Other::Option);
    RULE_KEYS.contains(&key) || OTHER_KEYS.iter().any(is_it)
}

/// Reads rules from a list, a mapping or a bare name.
pub(super) fn read_list(
    node: &Node,
    document: u32,
    place: &Node,
    site: Site,
    report: &mut Report<'_>,
) -> RuleList {
    let mut draft = Draft::default();
    draft.read_all(node, site, report);
    let mut list =
        RuleList { document, line: place.line, rules: draft.read.rules, environments: vec![] };
    let sizes: Vec<usize> = list.rules.iter().map(size).collect();
    if report.compiles(place, sizes.iter().sum()).is_none() {
        return list;
    }
    for overlay in draft.overlays {
        // Counted before they are copied.
        let laid_over: usize = overlay.rules().iter().map(size).sum();
        let both = list.rules.iter().zip(&sizes);
        let kept: usize = both.filter(|(rule, _)| overlay.keeps(rule)).map(|(_, size)| size).sum();
        if report.compiles(&overlay.place, laid_over + kept).is_none() {
            break;
        }
        let mut environment = overlay.over(&list.rules);
        sort_steps(&mut environment.rules, site);
        list.environments.push(environment);
    }
    sort_steps(&mut list.rules, site);
    list
}

/// Bytes of a rule in the compiled form, without its line.
fn size(rule: &Rule) -> usize {
    let approvers = rule.approvers.as_ref().map_or(0, |approvers| encode(approvers).len());
    encode(&rule.kind).len() + rule.message.as_ref().map_or(0, String::len) + approvers
}

/// A named policy is evaluated step by step, whatever the order of its keys.
fn sort_steps(rules: &mut [Rule], site: Site) {
    if site.named {
        rules.sort_by_key(|rule| rule.kind.step().unwrap_or(u8::MAX));
    }
}

#[derive(Default)]
struct Draft {
    read: environments::Draft,
    overlays: Vec<Overlay>,
    inside_overlay: bool,
}

impl Draft {
    fn read_all(&mut self, node: &Node, site: Site, report: &mut Report<'_>) {
        if let Some(items) = node.list() {
            for item in items {
                self.read_item(item, site, report);
            }
        } else {
            self.read_item(node, site, report);
        }
        refuse_equal_budgets(&self.read.rules, report);
    }

    fn read_item(&mut self, item: &Node, site: Site, report: &mut Report<'_>) {
        if let Some(members) = item.map() {
            let mut used = vec![false; members.len()];
            let message = shared_message(members, &mut used, report);
            let beside =
                Beside { message, approvers: shared_approvers(members, &mut used, report) };
            for (index, (key, value)) in members.iter().enumerate() {
                let Some(name) = report.key(key) else {
                    continue;
                };
                if RULE_KEYS.contains(&name) {
                    let value = gather(members, index, name, value, &mut used);
                    self.read_rule((key, name), &value, &beside, site, report);
                }
            }
            for (index, (key, value)) in members.iter().enumerate() {
                let name = key.written();
                // A longer one was reported above.
                let name = name.filter(|name| name.len() <= STRING_BYTES_MAX);
                let name = name.filter(|name| !RULE_KEYS.contains(name));
                if let Some(name) = name.filter(|_| !used[index]) {
                    self.read_other(key, name, value, site, report);
                }
            }
        } else if let Some(name) = item.text() {
            self.read_bare(item, name, site, report);
        } else {
            report.error(item, &format!("expected a rule, found {}", item.kind()));
        }
    }

    fn read_bare(&mut self, item: &Node, name: &str, site: Site, report: &mut Report<'_>) {
        if !RULE_KEYS.contains(&name) {
            unknown(item, name, report);
            return;
        }
        let nothing = Node::null_at(item);
        self.read_rule((item, name), &nothing, &Beside::default(), site, report);
    }

    fn read_rule(
        &mut self,
        (key, name): (&Node, &str),
        value: &Node,
        beside: &Beside<'_>,
        site: Site,
        report: &mut Report<'_>,
    ) {
        if self.inside_overlay && environments::refuses(key, name, report) {
            return;
        }
        self.read.keys.push(name.to_owned());
        if name == NAMES_RESOURCES {
            for item in value.list().unwrap_or_default() {
                report.judge_name(item, item.written().unwrap_or_default(), "the resource");
            }
        }
        self.read.rules.extend(read_entry((key, name), value, beside, site, report));
    }

    fn read_other(
        &mut self,
        key: &Node,
        name: &str,
        value: &Node,
        site: Site,
        report: &mut Report<'_>,
    ) {
        let known = OTHER_KEYS.iter().find(|(known, _)| *known == name);
        match known.map(|(_, other)| other) {
            None | Some(Other::Option) => unknown(key, name, report),
            Some(Other::Environments) => self.read_environments(key, value, site, report),
            Some(Other::Refuse(why)) => report.error(key, &format!("`{name}`: {why}")),
            Some(Other::Warn(why)) => report.warn(key, why),
            Some(Other::OneOf(meant, later)) => read_word(name, value, meant, later, report),
        }
    }

    fn read_environments(&mut self, key: &Node, value: &Node, site: Site, report: &mut Report<'_>) {
        if self.inside_overlay {
            environments::refuse_nested(key, report);
            return;
        }
        for (name, _) in value.map().unwrap_or_default() {
            report.judge_name(name, name.written().unwrap_or_default(), "the environment");
        }
        environments::parse(value, &mut self.overlays, report, |overlay, report| {
            let mut draft = Self { inside_overlay: true, ..Self::default() };
            draft.read_all(overlay, site, report);
            draft.read
        });
    }
}

/// The `message` that stands next to a rule. It needs exactly one rule to belong to.
fn shared_message(
    members: &[(Node, Node)],
    used: &mut [bool],
    report: &mut Report<'_>,
) -> Option<String> {
    let at = members.iter().position(|(key, _)| key.text() == Some(MESSAGE))?;
    used[at] = true;
    let (key, value) = &members[at];
    if count_rules(members) != 1 {
        let why = "a `message` belongs to one rule: write it inside the rule, or next to it in a \
                   list entry of their own";
        report.error(key, why);
        return None;
    }
    read_message(value, report)
}

/// The same for `approvers`. Without any rule, it is an unknown key.
fn shared_approvers<'n>(
    members: &'n [(Node, Node)],
    used: &mut [bool],
    report: &mut Report<'_>,
) -> Option<&'n Node> {
    let at = members.iter().position(|(key, _)| key.text() == Some(APPROVERS))?;
    let ((key, value), rules) = (&members[at], count_rules(members));
    used[at] = rules > 0;
    if rules > 1 {
        let why = "`approvers` belong to one rule: write them inside the rule, or next to it in a \
                   list entry of their own; for all rules, write `require_approvals`";
        report.error(key, why);
    }
    (rules == 1).then_some(value)
}

fn count_rules(members: &[(Node, Node)]) -> usize {
    members.iter().filter(|(key, _)| key.text().is_some_and(|key| RULE_KEYS.contains(&key))).count()
}

/// The value of a rule together with options that were written next to it: `idempotency_key:` with
/// its options at the same depth, or `count:` next to a threshold.
fn gather(
    members: &[(Node, Node)],
    index: usize,
    name: &str,
    value: &Node,
    used: &mut [bool],
) -> Node {
    let threshold = THRESHOLDS.iter().find(|(rule, _)| *rule == name).map(|(_, limit)| *limit);
    let options: &[&str] = match threshold {
        Some(_) if value.number().is_some() => &["count", "records", "within"],
        None if value.is_null() => options_of(name),
        _ => &[],
    };
    let mut found = Vec::new();
    for (at, (key, option)) in members.iter().enumerate() {
        let wanted = key.text().is_some_and(|key| options.contains(&key));
        // One `count` serves both thresholds of a policy; other options belong to one rule.
        if wanted && at != index && (threshold.is_some() || !used[at]) {
            used[at] = true;
            found.push((key.clone(), option.clone()));
        }
    }
    if found.is_empty() {
        return value.clone();
    }
    if let Some(limit) = threshold {
        found.push((Node::text_at(value, limit), value.clone()));
    }
    Node::mapping_at(value, found)
}

fn read_word(name: &str, value: &Node, meant: &[&str], later: &[&str], report: &mut Report<'_>) {
    let word = value.text().unwrap_or_default();
    if meant.contains(&word) {
        return;
    }
    if later.contains(&word) {
        let mut message =
            format!("`{name}: {word}` has no effect; it acts as `{}`", meant.join(""));
        if name == "mode" {
            message.push_str(". Only a gate can be in shadow mode: write it next to `resource`");
        }
        report.warn(value, &message);
    } else if word == "auto_approve_if_low_risk" {
        report.error(value, "a time-out never approves; write `reject`");
    } else {
        let message = format!("`{name}` is {}", meant.join(" or "));
        match yaml_reader::nearest(word, meant) {
            Some(near) => report.error_near(value, &message, near),
            None => report.error(value, &message),
        }
    }
}

/// Reports an unknown key, with the one that was probably meant.
fn unknown(key: &Node, name: &str, report: &mut Report<'_>) {
    match MEANT.iter().find(|(word, _)| *word == name) {
        Some((_, rule)) => report.error_near(key, &format!("unknown key `{name}`"), rule),
        None => report.unknown_key(key, name, &known_keys()),
    }
}

/// Keys that have an effect: no suggestion names one that is refused or ignored.
fn known_keys() -> Vec<&'static str> {
    let works = |other: &Other| matches!(other, Other::Environments | Other::OneOf(..));
    let others = OTHER_KEYS.iter().filter(|(_, other)| works(other));
    RULE_KEYS.into_iter().chain(others.map(|(key, _)| *key)).chain(["gates", "gate"]).collect()
}
