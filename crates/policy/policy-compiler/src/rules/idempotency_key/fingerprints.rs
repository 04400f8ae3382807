//! The fingerprints of an intent's dedup keys.
//!
//! A key has the fingerprint of its canonical form. The first release took the value at the literal
//! path, in the payload or in each item of its longest list, as it was written; where that gives
//! another fingerprint, the intent has both. So it has if a declared subject changes the form.
//! Invariant: every window that the first release opened for a payload is found by that payload,
//! unless its key is blank.

use std::borrow::Cow;
use std::collections::BTreeSet;

use payloads::reading::{fields, records, sent};
use payloads::text::path::{self, Path};
use payloads::text::{excerpt, key, walk};
use payloads::{Content, View};
use policy::facts::{Finding, KeyFact};
use policy::rules::IdempotencyKey;
use serde_json::Value;
use types::Digest;
use types::limits::WINDOWS_PER_INTENT_MAX;

use super::subjects::Subjects;
use crate::rules::RuleScope;

/// The value of each path of the rule.
type Lookup<'l, 'v> = &'l dyn Fn(&str) -> Option<Cow<'v, Value>>;

/// One key before it is hashed.
#[derive(Clone)]
struct Key {
    /// Paths and the forms of their values, in turn.
    parts: Vec<String>,
    /// The same without regard to declared subjects, if that differs.
    undeclared: Option<Vec<String>>,
    path: String,
    shown: String,
}

/// In which form the values of a key are compared.
#[derive(Clone, Copy)]
enum Form<'s> {
    Current(&'s Subjects<'s>),
    /// That of the first release.
    Former,
}

/// The keys of one reading of a payload.
#[derive(Default)]
struct Keys {
    found: Vec<Key>,
    /// Says where the first one is missing.
    missing: Option<String>,
}

impl Key {
    /// The key as earlier releases had it, which ignored declared subjects.
    fn take_undeclared(&mut self) -> Option<Self> {
        let parts = self.undeclared.take()?;
        Some(Self { parts, undeclared: None, path: self.path.clone(), shown: self.shown.clone() })
    }

    /// Writes its UUIDs in lower case. If that changes the key, returns it as it was.
    fn lower_uuids(&mut self) -> Option<Self> {
        let mut before = None;
        for at in (1..self.parts.len()).step_by(2) {
            let lower = key::with_uuid_case(&self.parts[at], str::to_ascii_lowercase);
            if let Some(lower) = lower.filter(|lower| *lower != self.parts[at]) {
                before.get_or_insert_with(|| self.clone());
                self.parts[at] = lower;
            }
        }
        before
    }
}

impl Keys {
    fn add(&mut self, key: Result<Key, &str>, path: &Path<'_>) {
        match key {
            Ok(key) => self.found.push(key),
            Err(name) => {
                let message = || format!("Key '{name}' is missing at {}", path.shown());
                self.missing.get_or_insert_with(message);
            }
        }
    }
}

pub(in crate::rules) fn facts(
    rule: &IdempotencyKey,
    view: &View<'_>,
    scope: RuleScope<'_>,
) -> Finding {
    if rule.per_record { per_record(rule, view, scope) } else { whole(rule, view, scope) }
}

fn whole(rule: &IdempotencyKey, view: &View<'_>, scope: RuleScope<'_>) -> Finding {
    let (originals, subjects) = (view.originals(), Subjects::new(view));
    let literal = sent::literal(view.sent);
    let as_written = |name: &str| {
        let is_there = |value: &&Value| !value.is_null() && *value != "";
        let own = literal.as_ref().and_then(|literal| path::lookup(literal, name));
        own.filter(is_there).or_else(|| path::lookup(view.metadata?, name)).map(Cow::Borrowed)
    };
    let current = |name: &str| {
        let found = view.lookup(name).map(|value| originals.restored(value));
        found.or_else(|| as_written(name)).or_else(|| subjects.named(name).map(Cow::Owned))
    };
    match key(rule, &Path::Root, &current, Form::Current(&subjects)) {
        Ok(current) => {
            // Most keys have one form, and this runs for every intent.
            let differs = current.parts.chunks_exact(2).any(|part| {
                as_written(&part[0]).is_some_and(|value| path::canonical_key(&value) != part[1])
            });
            let former =
                differs.then(|| key(rule, &Path::Root, &as_written, Form::Former).ok()).flatten();
            Finding::Keys(hashed(view, scope, vec![current], former), None)
        }
        Err(name) => Finding::Failed(format!("Key '{name}' is missing, so no window can open")),
    }
}

fn per_record(rule: &IdempotencyKey, view: &View<'_>, scope: RuleScope<'_>) -> Finding {
    let Content::Json(value) = &view.content else {
        return Finding::Failed("the payload is not JSON, so its records have no keys".into());
    };
    // Counted before anything is built: one key costs more than the record it is of.
    if view.count.unwrap_or(1) > WINDOWS_PER_INTENT_MAX as u64 {
        return Finding::Failed(format!("more than {WINDOWS_PER_INTENT_MAX} records need keys"));
    }
    let (originals, subjects) = (view.originals(), Subjects::new(view));
    let form = Form::Current(&subjects);
    let mut current = Keys::default();
    view.visit_records((value, &originals), &mut |record, path| {
        let lookup = |name: &str| Some(originals.restored(fields::first(record, name)?));
        current.add(key(rule, path, &lookup, form), path);
    });
    let literal = sent::literal(view.sent);
    let of_list = |form| literal.as_ref().map(|literal| of_longest_list(rule, literal, form));
    if current.found.is_empty() {
        // The keys may be in the parts of one thing, such as the lines of an order.
        let is_complete = |keys: &Keys| keys.missing.is_none() && !keys.found.is_empty();
        current = of_list(form).filter(is_complete).unwrap_or(current);
    }
    if current.found.is_empty() && current.missing.is_none() {
        return Finding::Failed("no record has a key".into());
    }
    let former = of_list(Form::Former).unwrap_or_default().found;
    Finding::Keys(hashed(view, scope, current.found, former), current.missing)
}

/// The keys of the records that the first release saw.
fn of_longest_list(rule: &IdempotencyKey, literal: &Value, form: Form<'_>) -> Keys {
    let mut keys = Keys::default();
    let mut see = |record: &Value, path: &Path<'_>| {
        let lookup = |name: &str| path::lookup(record, name).map(Cow::Borrowed);
        keys.add(key(rule, path, &lookup, form), path);
    };
    match longest_list(literal) {
        None => see(literal, &Path::Root),
        Some(list) if list.len() > WINDOWS_PER_INTENT_MAX => {}
        Some(list) => _ = visit_list(literal, list, &Path::Root, &mut see),
    }
    keys
}

/// # Errors
/// The first path without a value.
fn key<'r>(
    rule: &'r IdempotencyKey,
    place: &Path<'_>,
    lookup: Lookup<'_, '_>,
    form: Form<'_>,
) -> Result<Key, &'r str> {
    let (mut shown, mut declared_forms) = (String::new(), Vec::new());
    let mut parts = Vec::with_capacity(2 * rule.keys.len());
    for name in &rule.keys {
        let value = lookup(name).filter(|value| !key::is_empty(value)).ok_or(name.as_str())?;
        if !shown.is_empty() {
            shown.push_str(", ");
        }
        shown.push_str(&path::shown(&value));
        let (plain, declared) = match form {
            Form::Former => (path::canonical_key(&value), None),
            Form::Current(subjects) => {
                (key::canonical(&value, &rule.normalize), subjects.declared_form(&value))
            }
        };
        parts.extend([name.clone(), plain]);
        let declared = declared.map(|id| key::canonical(&id, &rule.normalize));
        declared_forms.extend(declared.map(|form| (parts.len() - 1, form)));
    }
    declared_forms.retain(|(at, form)| parts[*at] != *form);
    let undeclared = (!declared_forms.is_empty()).then(|| parts.clone());
    for (at, form) in declared_forms {
        parts[at] = form;
    }
    Ok(Key { parts, undeclared, path: place.shown(), shown })
}

/// All current keys, and each other former one once: a key that comes again is a record that comes
/// again.
fn hashed(
    view: &View<'_>,
    scope: RuleScope<'_>,
    mut current: Vec<Key>,
    former: impl IntoIterator<Item = Key>,
) -> Vec<KeyFact> {
    let differs = |(at, key): &(usize, Key)| current.get(*at).is_none_or(|c| c.parts != key.parts);
    let former = former.into_iter().enumerate().filter(differs);
    let mut former: Vec<_> = former.map(|(_, key)| key).collect();
    let mut undeclared: Vec<_> = current.iter_mut().filter_map(Key::take_undeclared).collect();
    // Earlier releases kept the letter case of a UUID.
    former.extend(current.iter_mut().chain(&mut undeclared).filter_map(Key::lower_uuids));
    former.append(&mut undeclared);
    let fact = |Key { parts, path, shown, .. }| KeyFact {
        fingerprint: fingerprint(view, scope, &parts),
        path,
        shown: excerpt(&shown),
    };
    let mut facts: Vec<KeyFact> = current.into_iter().map(fact).collect();
    if !former.is_empty() {
        let mut taken: BTreeSet<Digest> = facts.iter().map(|key| key.fingerprint).collect();
        let former = former.into_iter().map(fact);
        facts.extend(former.filter(|key| taken.insert(key.fingerprint)));
    }
    facts
}

fn fingerprint(view: &View<'_>, scope: RuleScope<'_>, key_parts: &[String]) -> Digest {
    let namespace = view.namespace.0.to_be_bytes();
    let kind = scope.scope.kind().as_bytes();
    let resource = scope.resembled.unwrap_or(view.destination);
    let fixed: [&[u8]; 4] = [&namespace, kind, scope.history_name.as_bytes(), resource.as_bytes()];
    let parts: Vec<&[u8]> =
        fixed.into_iter().chain(key_parts.iter().map(|part| part.as_bytes())).collect();
    Digest::of_parts(&parts)
}

/// The first of the longest lists that hold an object. Windows of the first release depend on it.
fn longest_list(value: &Value) -> Option<&[Value]> {
    let items = value.as_array().map(Vec::as_slice);
    let mut longest = items.filter(|items| items.iter().any(Value::is_object));
    walk::children(value, &Path::Root, &mut |child, _| {
        let found = longest_list(child);
        if found.map_or(0, <[Value]>::len) > longest.map_or(0, <[Value]>::len) {
            longest = found;
        }
    });
    longest
}

/// Visits the items of a list that is at or below a value; false if it is not there.
fn visit_list(
    value: &Value,
    list: &[Value],
    path: &Path<'_>,
    see: &mut records::SeesRecord<'_>,
) -> bool {
    let mut is_found = value.as_array().is_some_and(|items| core::ptr::eq(&items[..], list));
    if is_found {
        walk::children(value, path, &mut |item, path| see(item, path));
        return true;
    }
    walk::children(value, path, &mut |child, path| {
        is_found = is_found || visit_list(child, list, path, see);
    });
    is_found
}
