//! The rules of one policy version, each with an id that it keeps in other versions.
//!
//! A reason names its rule by file and line, which hold only for one version. Invariant: the id
//! depends on the rule's gate, environment and settings, and not on its place or its message.

use std::collections::{BTreeMap, BTreeSet};

use ledger::forms::Fault;
use ledger::query::{self, Read};
use policy::budgets::Order;
use policy::declared::WHEN;
use policy::{GateRules, PolicySet, Rule, RuleKind, RuleList};
use types::codec::encode;
use types::limits::RULE_SOURCE_CHARS_MAX;
use types::{Digest, NamespaceId, RuleSource, SourceLocation, hex};

/// The name under which reasons refer to the default policy.
const DEFAULT_POLICY: &str = "default_policy";
/// The key of the reason with which a named policy holds what none of its steps decides.
const AWAITING_REVIEW: &str = "awaiting_review";
/// The key of the rules that refuse duplicates.
const IDEMPOTENCY_KEY: &str = "idempotency_key";
/// Bytes of a digest that make a rule's id.
const ID_BYTES: usize = 12;

/// The rules of one version.
#[derive(Default)]
pub(super) struct Catalog {
    pub(super) documents: Vec<api::PolicyDocument>,
    /// In the order of files and lines.
    pub(super) gates: Vec<api::PolicyGate>,
    /// The indexes of gate and rule, by file and line.
    places: BTreeMap<String, BTreeMap<u32, Vec<(usize, usize)>>>,
}

/// A gate, an entry of `resources`, the default policy or a named policy.
struct Scope<'s> {
    kind: &'static str,
    name: &'s str,
    resource: Option<&'s str>,
    gate: Option<&'s GateRules>,
    is_shadow: bool,
    list: &'s RuleList,
}

/// The rules of a scope that reasons cannot tell apart: those with one line and one key.
#[derive(Default)]
struct RuleGroup<'s> {
    environment: Option<&'s str>,
    /// The encoded settings of each rule.
    settings: BTreeSet<Vec<u8>>,
    can_stop: bool,
    /// The message of each rule. One names the group only if all have it.
    messages: BTreeSet<Option<String>>,
}

impl Catalog {
    /// Reads a version. One that does not exist has no rules.
    pub(super) fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        version: u64,
    ) -> Result<Self, Fault> {
        let Some(row) = query::policy_source(state, namespace, version)? else {
            return Ok(Self::default());
        };
        let set = state.compiled(namespace, version)?;
        let (scopes, mut catalog) = (scopes(&set), Self::default());
        let mut ids = BTreeSet::new();
        for (index, document) in (0..).zip(&set.documents) {
            let file = row.files.iter().find(|file| file.name == document.file);
            let text = String::from_utf8_lossy(file.map_or(&[][..], |file| &file.bytes));
            let lines: Vec<&str> = text.lines().collect();
            for scope in scopes.iter().filter(|scope| scope.list.document == index) {
                catalog.add(scope.view(&document.file, &lines, &mut ids));
            }
            let (id, file) = (document.id.clone(), document.file.clone());
            catalog.documents.push(api::PolicyDocument { id, file });
        }
        Ok(catalog)
    }

    pub(super) fn rules(&self) -> impl Iterator<Item = &api::PolicyRule> {
        self.gates.iter().flat_map(|gate| &gate.rules)
    }

    /// The rule that a reason of this version names.
    pub(super) fn find(
        &self,
        source: &RuleSource,
        key: &str,
        place: &SourceLocation,
    ) -> Option<&api::PolicyRule> {
        let on_line = self.places.get(&place.file)?.get(&place.line)?;
        let mut rules = on_line.iter().map(|(gate, rule)| &self.gates[*gate].rules[*rule]);
        rules.find(|rule| rule.key == key && rule.gate.as_deref() == gate_name(source))
    }

    /// The rule that refused a duplicate. Its leaf names only the gate, so if that has several such
    /// rules, the result stands for all of them.
    pub(super) fn duplicate_rule(&self, gate: Option<&str>) -> api::PolicyRule {
        let gates = self.gates.iter().filter(|one| Some(one.name.as_str()) == gate && !one.shadow);
        let mut rules = gates.flat_map(|one| &one.rules).filter(|one| one.key == IDEMPOTENCY_KEY);
        match (rules.next(), rules.next()) {
            (Some(only), None) => only.clone(),
            _ => unlisted_rule(gate, IDEMPOTENCY_KEY),
        }
    }

    fn add(&mut self, gate: api::PolicyGate) {
        let lines = self.places.entry(gate.file.clone()).or_default();
        for (index, rule) in gate.rules.iter().enumerate() {
            lines.entry(rule.line.unwrap_or(0)).or_default().push((self.gates.len(), index));
        }
        self.gates.push(gate);
    }
}

/// A rule that has no place in a document, such as a built-in one.
pub(super) fn unlisted_rule(gate: Option<&str>, key: &str) -> api::PolicyRule {
    api::PolicyRule {
        id: rule_id(&[b"unlisted", gate.unwrap_or_default().as_bytes(), key.as_bytes()]),
        key: key.into(),
        gate: gate.map(Into::into),
        environment: None,
        can_stop: true,
        file: None,
        line: None,
        message: None,
        source: None,
    }
}

pub(super) fn gate_name(source: &RuleSource) -> Option<&str> {
    match source {
        RuleSource::Gate(name) | RuleSource::Policy(name) => Some(name),
        RuleSource::Default => Some(DEFAULT_POLICY),
        RuleSource::System => None,
    }
}

fn rule_id(parts: &[&[u8]]) -> String {
    hex(&Digest::of_parts(parts).0[..ID_BYTES])
}

/// All scopes of a set, in the order of their lines.
fn scopes(set: &PolicySet) -> Vec<Scope<'_>> {
    let plain = |kind, name, resource, list| Scope {
        kind,
        name,
        resource,
        gate: None,
        is_shadow: false,
        list,
    };
    let mut all = Vec::new();
    for (gates, is_shadow) in [(&set.gates, false), (&set.shadow_gates, true)] {
        all.extend(gates.iter().map(|gate| Scope {
            gate: Some(gate),
            is_shadow,
            ..plain("gate", gate.name.as_str(), None, &gate.rules)
        }));
    }
    for entry in &set.resources {
        all.push(plain("resource", &entry.resource, Some(&entry.resource), &entry.rules));
    }
    all.extend(set.default_policy.iter().map(|list| plain("default", DEFAULT_POLICY, None, list)));
    all.extend(set.named.iter().map(|policy| plain("policy", &policy.id, None, &policy.rules)));
    all.sort_by_key(|scope| scope.list.line);
    all
}

impl<'s> Scope<'s> {
    /// `ids` has the ids that the version has used so far.
    fn view(&self, file: &str, lines: &[&str], ids: &mut BTreeSet<String>) -> api::PolicyGate {
        let groups = self.groups();
        let starts: BTreeSet<u32> = groups.keys().map(|(line, _)| *line).collect();
        let rules = groups.into_iter().map(|((line, key), group)| {
            let environment = group.environment.unwrap_or_default();
            let names = [self.kind, self.name, environment, key].map(str::as_bytes);
            let settings = group.settings.iter().map(Vec::as_slice);
            let mut id = rule_id(&names.into_iter().chain(settings).collect::<Vec<_>>());
            // A rule that is repeated word for word is told from the first by its order.
            while !ids.insert(id.clone()) {
                id = rule_id(&[id.as_bytes()]);
            }
            let next = starts.range(line.saturating_add(1)..).next().copied();
            api::PolicyRule {
                id,
                key: key.into(),
                gate: Some(self.name.into()),
                environment: group.environment.map(Into::into),
                can_stop: group.can_stop,
                file: Some(file.into()),
                line: Some(line),
                message: group
                    .messages
                    .first()
                    .filter(|_| group.messages.len() == 1)
                    .cloned()
                    .flatten(),
                source: (key != AWAITING_REVIEW).then(|| excerpt(lines, line, next)),
            }
        });
        api::PolicyGate {
            kind: self.kind.into(),
            name: self.name.into(),
            shadow: self.is_shadow,
            resource: match self.gate {
                Some(gate) => Some(gate.resources().collect::<Vec<_>>().join(", ")),
                None => self.resource.map(Into::into),
            },
            trigger: self.gate.and_then(|gate| gate.trigger.clone()),
            file: file.into(),
            line: self.list.line,
            rules: rules.collect(),
        }
    }

    /// Everything that a reason of this scope can name, by line and key.
    fn groups(&self) -> BTreeMap<(u32, &'static str), RuleGroup<'s>> {
        let mut groups: BTreeMap<_, RuleGroup<'s>> = BTreeMap::new();
        let mut add = |environment: Option<&'s str>, rules: &[Rule]| {
            for Rule { line, kind, message, approvers } in rules {
                // An environment repeats the rules that it keeps, which stay those of the base.
                let new = || RuleGroup { environment, ..RuleGroup::default() };
                let group = groups.entry((*line, kind.key())).or_insert_with(new);
                group
                    .settings
                    .insert([settings(kind), approvers.iter().flat_map(encode).collect()].concat());
                group.messages.insert(message.clone());
                group.can_stop |= can_stop(kind);
            }
        };
        add(None, &self.list.rules);
        for environment in &self.list.environments {
            add(Some(&environment.name), &environment.rules);
        }
        if let Some(when) = self.gate.and_then(|gate| gate.when.as_ref()) {
            let settings = BTreeSet::from([when.source.clone().into_bytes()]);
            groups.insert((when.line, WHEN), RuleGroup { settings, ..RuleGroup::default() });
        }
        if self.kind == "policy" {
            let group = RuleGroup { can_stop: true, ..RuleGroup::default() };
            groups.insert((self.list.line, AWAITING_REVIEW), group);
        }
        groups
    }
}

/// What a rule asks for, which is the same whether or not its gate is in shadow mode.
fn settings(kind: &RuleKind) -> Vec<u8> {
    match kind {
        RuleKind::Order(order) => encode(&Order { is_shadow: false, ..order.clone() }),
        other => encode(other),
    }
}

/// Whether the purpose of a rule is to stop requests. The others hold only if they fail.
fn can_stop(kind: &RuleKind) -> bool {
    !matches!(
        kind,
        RuleKind::AutoApproveUnder(_)
            | RuleKind::RequireApprovals(_)
            | RuleKind::ExpiresAfter(_)
            | RuleKind::ReviserMayApprove(_)
            | RuleKind::RequireDigest(_)
    )
}

/// The line on which a rule starts and the lines that are nested in it, up to the `next` rule.
fn excerpt(lines: &[&str], line: u32, next: Option<u32>) -> String {
    let index = |line: u32| (line as usize).saturating_sub(1).min(lines.len());
    let Some((first, rest)) = lines[index(line)..next.map_or(lines.len(), index)].split_first()
    else {
        return String::new();
    };
    let indent = |text: &str| text.bytes().take_while(|byte| *byte == b' ').count();
    let is_item = |text: &str| text.trim_start_matches(' ').starts_with("- ");
    // The items of a list may have the indentation of the key above them.
    let is_nested = |text: &&&str| {
        indent(text) > indent(first)
            || (indent(text) == indent(first) && is_item(text) && !is_item(first))
            || text.trim().is_empty()
    };
    let margin = indent(first) + if is_item(first) { "- ".len() } else { 0 };
    let nested = rest.iter().take_while(is_nested).map(|text| &text[indent(text).min(margin)..]);
    let all = nested.flat_map(|text| ['\n'].into_iter().chain(text.chars()));
    let mut all = first[margin..].chars().chain(all);
    let shown: String = all.by_ref().take(RULE_SOURCE_CHARS_MAX).collect();
    if all.next().is_some() { shown + "…" } else { shown.trim_end().into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn an_excerpt_has_the_lines_of_one_rule() {
        let cases = [
            // text, line, next rule, excerpt
            ("  - a: 1\n  - b: 2",                 1, None,    "a: 1"),
            ("  - a:\n      x: 1\n\n- name: g",    1, None,    "a:\n  x: 1"),
            ("  - a: 1\n    message: Hi\n  - b",   1, Some(3), "a: 1\nmessage: Hi"),
            ("  - a: 1\n    b: 2",                 1, Some(2), "a: 1"),
            ("z: 0\na:\n- x\n- y\nb: 2",           2, None,    "a:\n- x\n- y"),
            ("a: 1",                               9, None,    ""),
        ];
        for (text, line, next, expected) in cases {
            assert_eq!(excerpt(&text.lines().collect::<Vec<_>>(), line, next), expected, "{text}");
        }
        let long = "é".repeat(RULE_SOURCE_CHARS_MAX);
        assert_eq!(excerpt(&[&long], 1, None), long);
        assert_eq!(excerpt(&[&long, " more"], 1, None), long.clone() + "…");
    }
}
