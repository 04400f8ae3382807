//! Dedup keys that are the ids of declared subjects, and so are compared as declared.

use std::collections::BTreeSet;

use payloads::View;
use payloads::meanings::{SubjectIds, compared_id};
use policy::resources::Comparison;
use serde_json::Value;

/// The declared subjects of one intent.
pub(super) struct Subjects<'v> {
    all: &'v [SubjectIds],
    /// The ids of those that are not compared exactly.
    inexact: Vec<(Comparison, BTreeSet<&'v str>)>,
}

impl<'v> Subjects<'v> {
    pub(super) fn new(view: &View<'v>) -> Self {
        let computed = view.meanings.and_then(|meanings| meanings.subjects.as_ref()?.as_ref().ok());
        let all = computed.map_or(&[][..], Vec::as_slice);
        let inexact = all.iter().filter(|subject| subject.compare != Comparison::Exact);
        let ids = |it: &'v SubjectIds| (it.compare, it.ids.iter().map(String::as_str).collect());
        Self { all, inexact: inexact.map(ids).collect() }
    }

    /// The value of a key such as `subjects.invoice`.
    pub(super) fn named(&self, key: &str) -> Option<Value> {
        let name = key.strip_prefix("subjects.")?;
        let subject = self.all.iter().find(|subject| subject.name == name)?;
        match subject.ids.as_slice() {
            [id] if !subject.is_list => Some(id.as_str().into()),
            ids => Some(ids.into()),
        }
    }

    /// A value in the form that its declaration gives it, if it is an id of such a subject or a
    /// list of them. A subject is an expression, so its ids are recognised by their values.
    pub(super) fn declared_form(&self, value: &Value) -> Option<Value> {
        if let Value::Array(items) = value {
            return items.iter().map(|item| self.declared_form(item)).collect();
        }
        self.inexact.iter().find_map(|(compare, ids)| {
            compared_id(value, *compare).filter(|id| ids.contains(id.as_str())).map(Value::from)
        })
    }
}
