//! Documents: the two shapes, distinguished by a top-level `gates` or `gate`.

use payloads::text::title;
use policy::declared::{
    GateCondition, Lookup, NamedExpression, NamedList, Presentation, RecordDeclaration, WHEN,
};
use policy::resources::ResourceDeclaration;
use policy::rules::RuleKind;
use policy::set::{DocumentKind, GateRules, NamedPolicy, Quotas, ResourceEntry, RuleList};
use policy::visibility::VISIBLE_TO;
use types::Quota;
use types::limits::{APPROVALS_MAX, KEY_FIELDS_MAX, QUOTA_MAX, RETAIN_PAYLOAD_DAYS_MAX};
use yaml_reader::{Fields, LISTS, Node, Report};

use super::declarations::{EXPRESSIONS, LOOKUPS, read_lists, read_lookups, read_resource};
use super::expressions::read_condition;
use super::named_expressions::read_named;
use super::resources::{COMPLETE, RESOURCES, read_resources};
use super::rules::read_list;
use super::visibility::read_visible_to;
use crate::rules::Site;

/// The contents of one document, with the positions of its names.
#[derive(Default)]
pub(super) struct Contents {
    pub(super) gates: Vec<(GateRules, Node)>,
    pub(super) shadow_gates: Vec<(GateRules, Node)>,
    pub(super) resources: Vec<(ResourceEntry, Node)>,
    pub(super) default_policy: Option<(RuleList, Node)>,
    pub(super) named: Option<NamedPolicy>,
    /// With the index of the document.
    pub(super) unfreeze_persons: Option<(u32, u32, Node)>,
    /// The same.
    pub(super) retain_payload_days: Option<(u32, u32, Node)>,
    pub(super) quotas: Option<(Quotas, Node)>,
    pub(super) expressions: Vec<(NamedExpression, Node)>,
    pub(super) lists: Vec<(NamedList, Node)>,
    pub(super) lookups: Vec<(Lookup, Node)>,
    pub(super) declarations: Vec<(ResourceDeclaration, Node)>,
    /// The document and the line of `resources_complete: true`.
    pub(super) complete: Option<(u32, u32)>,
}

/// The keys below `gate`.
pub(super) const CONFIGURATION: &[&str] = &[
    "endpoint",
    "api_key",
    "default_policy",
    "freeze",
    "retain_payload_days",
    "quotas",
    "resources",
];
/// The keys below `quotas`.
pub(super) const QUOTAS: [&str; 3] = ["per_agent", "per_owner", "per_namespace"];

impl Contents {
    pub(super) fn kind(&self) -> DocumentKind {
        if self.named.is_some() { DocumentKind::Policy } else { DocumentKind::Gates }
    }
}

const IN_GATE: Site = Site { named: false };
const IN_POLICY: Site = Site { named: true };

/// Reads a document from its tree.
pub(super) fn read(root: &Node, id: &str, document: u32, report: &mut Report<'_>) -> Contents {
    let mut contents = Contents::default();
    let Some(members) = root.map() else {
        let is_gate = |item: &Node| item.map().is_some_and(|members| of_gate(members).is_some());
        let message = if root.is_null() {
            "the document is empty".to_owned()
        } else if root.list().is_some_and(|items| items.iter().any(is_gate)) {
            "this is a list of gates: put `gates:` on a line of its own above it".to_owned()
        } else {
            format!("expected a mapping at the top, found {}", root.kind())
        };
        report.error(root, &message);
        return contents;
    };
    if let Some(key) = of_gate(members) {
        let message = format!(
            "`{}` belongs to a gate: put `gates:` on a line of its own above the gate, `- ` before \
             the gate's first line, and two spaces before its other lines",
            key.text().unwrap_or_default()
        );
        report.error(key, &message);
        return contents;
    }
    let is_gates = |(key, _): &(Node, Node)| matches!(key.text(), Some("gates" | "gate"));
    let is_declaration = |(key, _): &(Node, Node)| {
        matches!(key.text(), Some(EXPRESSIONS | LISTS | LOOKUPS | RESOURCES | COMPLETE))
    };
    let only_declares = !members.is_empty() && members.iter().all(is_declaration);
    if !members.iter().any(is_gates) && !only_declares {
        let rules = read_list(root, document, root, IN_POLICY, report);
        contents.named = Some(NamedPolicy { id: id.to_owned(), rules });
        return contents;
    }
    if let Some(fields) =
        report.fields(root, &["gates", "gate", LISTS, LOOKUPS, RESOURCES, COMPLETE, EXPRESSIONS])
    {
        if let Some(lists) = fields.get(LISTS) {
            contents.lists = read_lists(lists, document, report);
        }
        if let Some(named) = fields.get(EXPRESSIONS) {
            contents.expressions = read_named(named, document, report);
        }
        if let Some(lookups) = fields.get(LOOKUPS) {
            contents.lookups = read_lookups(lookups, document, report);
        }
        if let Some(resources) = fields.get(RESOURCES) {
            contents.declarations = read_resources(resources, document, report);
        }
        let complete = fields.get(COMPLETE).filter(|node| report.flag(node) == Some(true));
        contents.complete = complete.map(|node| (document, node.line));
        if let Some(gates) = fields.get("gates") {
            read_gates(gates, document, &mut contents, report);
        }
        if let Some(gate) = fields.get("gate") {
            read_configuration(gate, document, &mut contents, report);
        }
    }
    contents
}

/// A key that gates alone have.
fn of_gate(members: &[(Node, Node)]) -> Option<&Node> {
    let is_own = |key: &&Node| matches!(key.text(), Some("policies" | "resource" | "trigger"));
    members.iter().map(|(key, _)| key).find(is_own)
}

fn read_gates(node: &Node, document: u32, contents: &mut Contents, report: &mut Report<'_>) {
    let Some(items) = node.list() else {
        report.error(node, &format!("expected a list of gates, found {}", node.kind()));
        return;
    };
    if items.is_empty() {
        report.warn(node, "no gates: nothing is covered here");
    }
    for item in items {
        let Some(fields) = report.fields(item, GATE) else { continue };
        let mode = fields.get("mode").and_then(|mode| report.word(mode, "mode", &MODES));
        match read_gate(item, &fields, document, report) {
            Some((gate, name)) if mode == Some("shadow") => {
                contents.shadow_gates.push((in_shadow(gate), name));
            }
            gate => contents.gates.extend(gate),
        }
    }
}

/// The keys of a gate.
#[rustfmt::skip]
const GATE: &[&str] = &[
    "name", "trigger", "resource", "policies", WHEN, "records", "one_record", "parts", "keys",
    "title", "key_fields", "mode", "formerly", VISIBLE_TO,
];

/// The values of a gate's `mode`.
const MODES: [&str; 2] = ["enforce", "shadow"];

/// Gives the order rules of a gate marks of their own. Its other counters are already named after
/// its scope.
fn in_shadow(mut gate: GateRules) -> GateRules {
    let RuleList { rules, environments, .. } = &mut gate.rules;
    for rule in rules.iter_mut().chain(environments.iter_mut().flat_map(|one| &mut one.rules)) {
        if let RuleKind::Order(order) = &mut rule.kind {
            order.is_shadow = true;
        }
    }
    gate
}

fn read_gate(
    node: &Node,
    fields: &Fields<'_>,
    document: u32,
    report: &mut Report<'_>,
) -> Option<(GateRules, Node)> {
    let name_node = report.required(node, fields, "name")?;
    let name = report.name(name_node, "the gate's name")?;
    let formerly = fields.get("formerly").and_then(|node| report.name(node, "the former name"));
    let visible_to = fields.get(VISIBLE_TO).and_then(|node| read_visible_to(node, report));
    let trigger = match fields.get("trigger") {
        Some(trigger) => Some(report.name(trigger, "the trigger")?),
        None => None,
    };
    let (resource, other_resources) = match fields.get("resource") {
        Some(resource) => read_resource(resource, report)?,
        None => {
            report.error(node, "`resource` is missing; `\"*\"` means any");
            return None;
        }
    };
    let policies = report.required(node, fields, "policies")?;
    let rules = read_rules(policies, document, node, report);
    let when = match fields.get(WHEN) {
        Some(when) => {
            let (source, message) = read_condition(when, report)?;
            Some(GateCondition { line: when.line, source, message })
        }
        None => None,
    };
    let records = read_declaration(fields, report)?;
    let records = Some(records).filter(|declared| declared != RecordDeclaration::NONE);
    let presentation = read_presentation(fields, report);
    let gate = GateRules {
        name,
        trigger,
        resource,
        rules,
        when,
        records,
        presentation,
        formerly,
        other_resources,
        visible_to,
    };
    Some((gate, name_node.clone()))
}

fn read_presentation(fields: &Fields<'_>, report: &mut Report<'_>) -> Option<Presentation> {
    let (title, key_fields) = (fields.get("title"), fields.get("key_fields"));
    let mut declared = Presentation { line: title.or(key_fields)?.line, ..Presentation::default() };
    if let Some(node) = title {
        declared.title = report.text(node);
        if let Some(fault) = declared.title.as_deref().and_then(title::fault) {
            report.error(node, &fault);
        }
    }
    if let Some(node) = key_fields {
        declared.key_fields = report.paths(node)?;
        if declared.key_fields.len() > KEY_FIELDS_MAX {
            let message = format!("a gate has at most {KEY_FIELDS_MAX} key fields; remove some");
            report.error(node, &message);
        }
    }
    Some(declared)
}

fn read_declaration(fields: &Fields<'_>, report: &mut Report<'_>) -> Option<RecordDeclaration> {
    let mut declared = RecordDeclaration::default();
    let nodes = RecordDeclaration::KEYS.map(|key| fields.get(key));
    let [path, is_one, parts, keys] = nodes;
    if let Some(node) = path {
        declared.path = Some(report.path(node)?);
    }
    if let Some(node) = is_one {
        declared.is_one = report.flag(node)?;
    }
    if let Some(node) = parts {
        declared.parts = report.paths(node)?;
    }
    if let Some(node) = keys {
        declared.keys = report.field_names(node)?;
    }
    let mut given = nodes.into_iter().flatten();
    let first = given.next().filter(|_| declared != *RecordDeclaration::NONE);
    declared.line = first.map_or(0, |node| node.line);
    if let Some(other) = given.next().filter(|_| declared.path.is_some() || declared.is_one) {
        let key = declared.key();
        report.error(
            other,
            &format!("`{key}` already says what the records are; remove one of the two"),
        );
        return None;
    }
    Some(declared)
}

fn read_rules(policies: &Node, document: u32, place: &Node, report: &mut Report<'_>) -> RuleList {
    let empty_list = policies.list().is_some_and(<[Node]>::is_empty);
    if empty_list || policies.map().is_some_and(<[(Node, Node)]>::is_empty) {
        let message = "no rules: everything that matches would be allowed; where that is meant, \
                       say up to what size, such as `require_approval_over: 100000`";
        report.error(policies, message);
    }
    let before = report.problems.len();
    let rules = read_list(policies, document, place, IN_GATE, report);
    if rules.rules.is_empty() && report.problems.len() == before {
        report.warn(place, "no rule is in force: everything that matches is allowed");
    }
    rules
}

/// The `gate:` form. Endpoint and key are the client's: validated, never stored.
fn read_configuration(
    node: &Node,
    document: u32,
    contents: &mut Contents,
    report: &mut Report<'_>,
) {
    let Some(fields) = report.fields(node, CONFIGURATION) else {
        return;
    };
    for client_side in ["endpoint", "api_key"] {
        if let Some(value) = fields.get(client_side) {
            let _ = report.text(value);
        }
    }
    if let Some(value) = fields.get("default_policy") {
        let rules = read_entry(value, document, value, report);
        contents.default_policy = Some((rules, value.clone()));
    }
    if let Some(value) = fields.get("freeze") {
        contents.unfreeze_persons =
            read_freeze(value, report).map(|persons| (persons, document, value.clone()));
    }
    if let Some(value) = fields.get("retain_payload_days") {
        contents.retain_payload_days = from_one(value, RETAIN_PAYLOAD_DAYS_MAX, report)
            .map(|days| (days, document, value.clone()));
    }
    if let Some(value) = fields.get("quotas") {
        contents.quotas = read_quotas(value, document, report).map(|all| (all, value.clone()));
    }
    let Some(resources) = fields.get("resources") else {
        return;
    };
    let Some(members) = resources.map() else {
        let kind = resources.kind();
        report.error(resources, &format!("expected a mapping of resources, found {kind}"));
        return;
    };
    for (key, value) in members {
        let Some(name) = report.key(key) else {
            continue;
        };
        report.judge_name(key, name, "the resource");
        let rules = read_entry(value, document, key, report);
        let entry = ResourceEntry { resource: name.to_owned(), rules };
        contents.resources.push((entry, key.clone()));
    }
}

/// The settings for freezes of the namespace.
fn read_freeze(node: &Node, report: &mut Report<'_>) -> Option<u32> {
    let fields = report.fields(node, &["persons_to_unfreeze"])?;
    let value = report.required(node, &fields, "persons_to_unfreeze")?;
    from_one(value, APPROVALS_MAX, report)
}

fn read_quotas(node: &Node, document: u32, report: &mut Report<'_>) -> Option<Quotas> {
    let fields = report.fields(node, &QUOTAS)?;
    let [per_agent, per_owner, per_namespace] = QUOTAS
        .map(|key| fields.get(key).and_then(|value| read_quota(value, report)).unwrap_or_default());
    Some(Quotas { document, line: node.line, per_agent, per_owner, per_namespace })
}

fn read_quota(node: &Node, report: &mut Report<'_>) -> Option<Quota> {
    let fields = report.fields(node, &Quota::NAMES)?;
    Some(Quota::of(Quota::NAMES.map(|key| {
        let value = fields.get(key)?;
        let limit = report.whole_number(value, QUOTA_MAX)?;
        if limit == 0 {
            report.error(value, "a quota is at least 1; leave it out for no limit");
        }
        Some(limit)
    })))
}

/// A whole number from 1 on.
fn from_one(value: &Node, max: u32, report: &mut Report<'_>) -> Option<u32> {
    let number = report.whole_number(value, u64::from(max))?;
    if number == 0 {
        report.error(value, &format!("expected a whole number from 1 up to {max}, found 0"));
        return None;
    }
    u32::try_from(number).ok()
}

/// Rules below `policies:`, or written without it.
fn read_entry(value: &Node, document: u32, place: &Node, report: &mut Report<'_>) -> RuleList {
    let is_policies = |(key, _): &(Node, Node)| key.text() == Some("policies");
    let nested = value.map().is_some_and(|members| members.iter().any(is_policies));
    if !nested {
        return read_rules(value, document, place, report);
    }
    match report.fields(value, &["policies"]).and_then(|fields| fields.get("policies")) {
        Some(policies) => read_rules(policies, document, place, report),
        None => RuleList { document, line: place.line, rules: vec![], environments: vec![] },
    }
}
