//! Meanings that disagree with their schema, and resources that were left out of their gate.

use expression::analysis::{Shape, Type};
use payloads::recipients::is_for_recipients;
use policy::resources::ResourceDeclaration;
use policy::rules::RuleKind;
use policy::{PolicySet, ScopeRef};
use serde_json::Value;

use super::meanings::is_named_minor;
use super::place::Place;
use super::session::Session;
use super::variables::{descendants, overlap};

pub(super) fn check(session: &mut Session<'_>) {
    let set = session.set;
    for declaration in &set.declarations {
        let place = Place { document: declaration.document, line: declaration.line };
        let context = session.shapes.declared_context(&[declaration]);
        let Some(origins) = context.declared.all.first() else { continue };
        if let Some(fault) = unit_fault(declaration, &origins.amount) {
            session.warn(place, fault);
        }
        for name in omitted_recipients(declaration, &context.payload) {
            let advice = "no rule sees its addresses until you add it";
            session.warn(place, format!("`recipients` omits the field `{name}`; {advice}"));
        }
        let deletes = origins.operations.as_ref().is_some_and(|all| all.contains("delete"));
        let meaning = if deletes { "operation" } else { "amount" };
        let resource = &declaration.resource;
        if context.meanings.contains(meaning)
            && session.used.contains(meaning)
            && is_left_out(set, resource)
        {
            let fault = format!("no rule about `{meaning}` applies to `{resource}`");
            session.warn(place, format!("{fault}; name it in the `resource` of a gate"));
        }
    }
}

fn unit_fault(declaration: &ResourceDeclaration, path: &[String]) -> Option<String> {
    let field = path.join(".");
    if !declaration.amount.as_ref()?.is_minor {
        let fault = format!("`{field}` is named like minor units; write `unit: minor`");
        return is_named_minor(path).then_some(fault);
    }
    let root: Value = serde_json::from_str(declaration.schema.as_deref()?).ok()?;
    let schema = path.get(1..)?.iter().fold(&root, |schema, name| &schema["properties"][name]);
    let kind = &schema["type"];
    let is_number = kind.as_array().into_iter().flatten().chain([kind]).any(|it| it == "number");
    (is_number && schema["multipleOf"] != 1 && !is_named_minor(path)).then(|| {
        format!(
            "minor units are whole, but `{field}` can have decimals; write `unit: major`, or \
             `type: integer` in the schema"
        )
    })
}

/// The fields for recipients that no expression names, at the top or beside one that is named.
fn omitted_recipients(declaration: &ResourceDeclaration, payload: &Shape) -> Vec<String> {
    if !declaration.meanings().contains(&"recipients") {
        return Vec::new();
    }
    // An expression can also choose its fields by a list of names, or by a pattern.
    let sources = declaration.recipients.iter().chain(&declaration.mime);
    let named: Vec<&str> = sources.flat_map(|source| words(source)).collect();
    let is_named = |name: &str| words(name).all(|word| named.contains(&word));
    let all = descendants(payload);
    let read = all.forms().filter(|form| form.fields.keys().any(|name| is_named(name)));
    let fields = payload.forms().chain(read).flat_map(|form| &form.fields);
    let omitted = fields.filter(|(name, shape)| {
        is_for_recipients(name) && !is_named(name) && descendants(shape).may_be(Type::Text)
    });
    omitted.map(|(name, _)| name.clone()).collect()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
}

/// Whether only wider patterns or the default judge a resource, without looking at its values.
fn is_left_out(set: &PolicySet, resource: &str) -> bool {
    let covers = |scope: &ScopeRef| set.patterns(*scope).iter().any(|it| overlap(it, resource));
    let mut scopes: Vec<ScopeRef> = set.scopes().filter(covers).collect();
    if scopes.is_empty() {
        scopes.extend(set.scopes().filter(|scope| set.patterns(*scope).is_empty()));
    }
    let is_meant = |scope: &ScopeRef| {
        set.patterns(*scope).iter().any(|it| *it == resource || !it.contains('*'))
            || set.gate(*scope).is_some_and(|gate| gate.when.is_some())
            || set.rules_of(*scope).any(|rule| {
                matches!(
                    rule.kind,
                    RuleKind::Condition(_)
                        | RuleKind::Budget(_)
                        | RuleKind::FieldChecks(_)
                        | RuleKind::RequireApproval(_)
                )
            })
    };
    !scopes.is_empty() && !scopes.iter().any(is_meant)
}
