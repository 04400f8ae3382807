//! The shapes of the variables of expressions: built in, or from a set's declarations.
//!
//! A rule for several resources sees the union of their payloads, so a field needs to exist in only
//! one of them.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use expression::analysis::{Form, Shape, TextRule, Type};
use expression::{Program, Value as Operand};
use payloads::meanings::currency_decimals;
use payloads::reading::fields::is_wrapper;
use payloads::reading::statements::sql;
use payloads::shell::actions::{GUESSED, TARGET_TYPES};
use payloads::shell::{Command, FILE_ACTIONS, UNKNOWN_VERB};
use payloads::text::amount::CODES;
use payloads::text::mailbox::{Address, is_domain};
use policy::PolicySet;
pub(super) use policy::coverage::overlap;
use policy::declared::Lookup;
use policy::resources::{MEANING_VARIABLES, OPERATIONS, ResourceDeclaration};
use serde_json::Value;
use types::{LookupSource, glob};

use super::meanings::{Declared, Origins};
use super::place::FieldUse;
use super::schema;
use crate::conditions::{ITEM, VARIABLES};

/// The levels of a payload in which records and fields are looked for.
const LEVELS_MAX: usize = 8;
const MEANINGS: [&str; 5] = ["amount", "subjects", "operation", "recipients", "attachments"];

/// The shapes that are the same for every rule of a set.
pub(super) struct Shapes<'s> {
    set: &'s PolicySet,
    built_in: Shape,
    /// Lists and look-ups, by the names of their variables.
    named: BTreeMap<String, Shape>,
    /// The payload of each declared resource.
    payloads: BTreeMap<&'s str, Shape>,
    origins: BTreeMap<&'s str, Rc<Origins>>,
    /// The resources that a gate or an entry names exactly, and that have no declaration.
    undeclared: Vec<&'s str>,
}

/// What the rules for some resources can see, and what they have read so far.
pub(super) struct Context {
    pub(super) payload: Shape,
    /// All that may be a record.
    pub(super) anywhere: Shape,
    /// The records, if the gate declares them.
    pub(super) record: Option<Shape>,
    pub(super) item: Option<Shape>,
    subjects: Shape,
    pub(super) declared: Declared,
    /// The meanings that any of the resources declares.
    pub(super) meanings: BTreeSet<&'static str>,
    /// Whether their declared amounts may be in different currencies.
    pub(super) mixes_currencies: bool,
    pub(super) fields: BTreeSet<FieldUse>,
    pub(super) lookups: BTreeSet<String>,
}

impl<'s> Shapes<'s> {
    pub(super) fn new(set: &'s PolicySet) -> Self {
        let lists = set.named_lists.iter().map(|list| {
            let items: Value = serde_json::from_str(&list.items).unwrap_or_default();
            (format!("lists.{}", list.name), Shape::constant(&Operand::from_json(&items)))
        });
        let lookups = set.lookups.iter().map(|one| (format!("lookup.{}", one.name), answer(one)));
        let (mut payloads, mut origins) = (BTreeMap::new(), BTreeMap::new());
        for one in &set.declarations {
            let payload = schema::shape(one.schema.as_deref());
            origins.insert(&*one.resource, Rc::new(Origins::new(one, &payload)));
            payloads.insert(&*one.resource, payload);
        }
        let named = set.scopes().flat_map(|scope| set.patterns(scope));
        let undeclared =
            named.filter(|name| !name.contains('*') && set.declaration(name).is_none());
        Self {
            set,
            built_in: built_in(set),
            named: lists.chain(lookups).collect(),
            payloads,
            origins,
            undeclared: undeclared.collect(),
        }
    }

    /// Compiles an expression with every variable of the set.
    pub(super) fn compile(&self, source: &str) -> Option<Program> {
        let names = VARIABLES.into_iter().chain(MEANING_VARIABLES).chain([ITEM]);
        let names: Vec<&str> = names.chain(self.named.keys().map(String::as_str)).collect();
        Program::compile(source, &names).ok()
    }

    pub(super) fn variable(&self, context: &Context, name: &str) -> Shape {
        let record = context.record.as_ref().unwrap_or(&context.anywhere);
        let shape = match name {
            "payload" => Some(context.payload.clone()),
            "record" if record.field_names().is_empty() => Some(record.clone()),
            "record" => Some(record.or(Shape::map([("before", Shape::any())]))),
            // The target may have more fields than a write, and other values in them.
            "before" => {
                let fields = record.field_names().into_iter();
                Some(Shape::map(fields.map(|name| (name, Shape::any()))).or(Type::Any))
            }
            "item" => context.item.clone(),
            "subjects" => Some(context.subjects.clone()),
            _ => self.named.get(name).cloned().or_else(|| self.built_in.field(name)),
        };
        shape.unwrap_or_else(Shape::any)
    }

    /// The context of the rules for some resources, or for any resource if none are given.
    pub(super) fn context(&self, patterns: &[&str]) -> Context {
        let (mut declared, mut has_others) = (Vec::new(), false);
        for pattern in if patterns.is_empty() { &["*"][..] } else { patterns } {
            let before = declared.len();
            if pattern.contains('*') {
                let all = self.set.declarations.iter();
                declared.extend(all.filter(|one| overlap(pattern, &one.resource)));
            } else {
                declared.extend(self.set.declaration(pattern));
            }
            has_others |= declared.len() == before
                || *pattern == "*" && self.set.complete.is_none()
                || self.undeclared.iter().any(|name| glob::matches(pattern, name));
        }
        let mut context = self.declared_context(&declared);
        // A rule for all resources also provides for those that are declared later.
        context.declared.is_complete = !has_others && patterns.iter().any(|it| *it != "*");
        if has_others {
            context.payload = context.payload.or(Type::Any);
            context.anywhere = context.anywhere.or(Type::Any);
        }
        context
    }

    pub(super) fn declared_context(&self, declared: &[&ResourceDeclaration]) -> Context {
        let payloads = declared.iter().filter_map(|one| self.payloads.get(&*one.resource));
        let payload: Shape = payloads.cloned().collect();
        let mut anywhere = records(&payload);
        // The gate also finds records in SQL, and in a text such as CSV.
        if payload.may_be(Type::Text) || declared.iter().any(|one| one.dialect.is_some()) {
            anywhere = anywhere.or(Type::Any);
        }
        let amounts = declared.iter().filter_map(|one| one.amount.as_ref());
        let currencies: BTreeSet<&str> = amounts.map(|one| one.currency.as_str()).collect();
        let is_sent = currencies.iter().any(|source| source.contains("payload"));
        let origins = declared.iter().filter_map(|one| self.origins.get(&*one.resource));
        let origins = Declared { all: origins.cloned().collect(), is_complete: true };
        Context {
            mixes_currencies: is_sent || currencies.len() > 1,
            payload,
            anywhere,
            record: None,
            item: None,
            subjects: origins.subjects_shape(),
            declared: origins,
            meanings: declared.iter().flat_map(|one| one.meanings()).collect(),
            fields: BTreeSet::new(),
            lookups: BTreeSet::new(),
        }
    }
}

impl Context {
    /// The meaning that a variable needs, if none of the resources declares it.
    pub(super) fn missing_meaning<'n>(&self, variable: &'n str) -> Option<&'n str> {
        let meaning = match variable {
            "currency" => "amount",
            "amount" | "subjects" | "operation" | "attachments" => variable,
            _ => return None,
        };
        (!self.meanings.contains(meaning)).then_some(meaning)
    }
}

/// A value and all values in it.
pub(super) fn descendants(shape: &Shape) -> Shape {
    let levels = std::iter::successors(Some(shape.clone()), |level| Some(level.children()));
    levels.take(LEVELS_MAX).collect()
}

/// What the gate may take for a record: the payload, items of lists, and objects with fields.
pub(super) fn records(payload: &Shape) -> Shape {
    let (all, mut records) = (descendants(payload), vec![payload.clone()]);
    if all.forms().all(|form| form.kind == Type::Any) {
        return payload.or(Type::Any);
    }
    for form in all.forms() {
        // One undescribed corner of a payload does not make every name a possible field.
        if form.kind == Type::List {
            records.extend(form.rest.clone().filter(|items| !items.may_be(Type::Any)));
        } else if !form.fields.is_empty() {
            records.push(Form { rest: None, ..form.clone() }.into());
        }
        let wrappers = form.fields.iter().filter(|(name, _)| is_wrapper(name));
        records.extend(wrappers.map(|(_, fields)| fields.clone()));
    }
    let top = payload.or(payload.children());
    let lists = top.forms().filter(|form| form.kind == Type::List);
    records.extend(lists.filter_map(|form| form.rest.clone()));
    records.into_iter().collect()
}

/// A list of rows or answers is empty if nothing is found. Only a key that is null makes it null.
fn answer(lookup: &Lookup) -> Shape {
    let nullable = |shape: Shape, sources: &[String]| {
        if sources.iter().any(|one| one.contains("null")) { shape.or(Type::Null) } else { shape }
    };
    let declared = schema::shape(lookup.schema.as_deref());
    let one = match lookup.source {
        LookupSource::Rows(_) => nullable(Shape::list(declared.rest(Type::List)), &lookup.keys),
        _ => declared.or(Type::Null),
    };
    match &lookup.for_each {
        Some(_) => nullable(Shape::list(one), lookup.for_each.as_slice()),
        None => one,
    }
}

fn built_in(set: &PolicySet) -> Shape {
    let amounts = set.declarations.iter().filter_map(|one| one.amount.as_ref());
    let codes: BTreeSet<String> = amounts.flat_map(|one| one.decimals.keys().cloned()).collect();
    let is_currency = move |code: &str| codes.contains(code) || currency_decimals(code).is_some();
    let (text, flag) = (|| Shape::from(Type::Text), || Shape::from(Type::Bool));
    let address = TextRule::without("one address in lower case", char::is_uppercase);
    let domain = TextRule::without("one domain in lower case", |letter| {
        letter.is_uppercase() || letter == '@'
    });
    let table = TextRule::without("in lower case and has no schema", |letter| {
        letter.is_uppercase() || letter == '.'
    });
    let currency = TextRule::without("an ISO 4217 code in upper case", char::is_lowercase);
    let currency = TextRule { suggestions: CODES.split(' ').collect(), ..currency };
    let recipient = Shape::map([
        ("address", address.accepting(|text| Address::parse(text).is_ok()).into()),
        ("domain", domain.accepting(is_domain).into()),
        (
            "field",
            TextRule::without("a path such as `$.to`", |_| false)
                .accepting(|text| text.starts_with('$'))
                .into(),
        ),
    ]);
    let statement = |other_verb: Option<&'static str>| {
        Shape::map([
            ("verb", Shape::one_of(sql::verbs().chain(other_verb).map(Operand::from_text))),
            ("tables", Shape::list(table.clone().into())),
            ("has_where", flag()),
            ("is_read", flag()),
            ("unknown_functions", Shape::list(text())),
        ])
    };
    let agent = ["id", "name", "owner", "framework", "risk_tier"];
    let agent = agent.map(|name| (name, text().or(Type::Null)));
    let user = [("id", text()), ("verified", flag()), ("on_behalf_of", text().or(Type::Null))];
    Shape::map([
        ("count", Shape::range(0, None)),
        ("metadata", Type::Map.into()),
        ("context", Type::Map.into()),
        ("now", Type::Timestamp.into()),
        ("write_time", Type::Timestamp.into()),
        ("rollback", flag()),
        ("reversible", flag()),
        ("agent", Shape::map(agent.into_iter().chain([("metadata", Type::Map.into())]))),
        ("user", Shape::map(user)),
        ("recipients", Shape::list(recipient)),
        ("sql", Shape::list(statement(None))),
        ("shell", Shape::list(command(statement(Some(UNKNOWN_VERB))).into())),
        ("actions", Shape::list(action(statement(Some(UNKNOWN_VERB))).into())),
        ("amount", Shape::from(Type::Number).or(Type::Null)),
        ("currency", Shape::from(currency.accepting(is_currency)).or(Type::Null)),
        ("operation", Shape::one_of(OPERATIONS.map(Operand::from_text))),
        ("attachments", Shape::list(text())),
        ("declared", Shape::list(Shape::one_of(MEANINGS.map(Operand::from_text)))),
    ])
}

fn action(statement: Shape) -> Form {
    let target = Shape::map([
        ("type", Shape::one_of(TARGET_TYPES.map(Operand::from_text))),
        ("name", Type::Text.into()),
    ]);
    let mut form = command(statement);
    form.fields.insert("targets".to_owned(), Shape::list(target));
    form.fields.insert(GUESSED.to_owned(), Type::Bool.into());
    form.fields.insert("directories".to_owned(), Shape::list(Type::Text.into()));
    form
}

fn command(statement: Shape) -> Form {
    let program = TextRule::without("one word without a directory", |letter| " /".contains(letter));
    let flag = TextRule::without("one option such as `--force`", |letter| " =".contains(letter));
    let flag = flag.accepting(|text| text.starts_with('-'));
    let mut form = Form { kind: Type::Map, ..Form::default() };
    let file = Shape::map([
        ("action", Shape::one_of(FILE_ACTIONS.map(Operand::from_text))),
        ("path", Type::Text.into()),
        ("relative", Type::Text.into()),
        ("recursive", Type::Bool.into()),
    ]);
    form.fields.insert("files".to_owned(), Shape::list(file));
    form.fields.insert("sql".to_owned(), Shape::list(statement));
    for (name, value) in Command::default().to_json().as_object().into_iter().flatten() {
        let shape = match (name.as_str(), value) {
            ("program", _) => program.clone().into(),
            ("via" | "piped_from", _) => Shape::list(program.clone().into()),
            ("flags", _) => Shape::list(flag.clone().into()),
            (_, Value::Array(_)) => Shape::list(Type::Text.into()),
            (_, Value::Bool(_)) => Type::Bool.into(),
            _ => Type::Text.into(),
        };
        form.fields.insert(name.clone(), shape);
    }
    form
}
