//! What the expressions of an intent have seen, and which of that an approval is bound to.

use policy::bindings::{Binding, BoundBy, PinnedRecord};
use policy::facts::Evidence;
use types::Digest;
use types::codec::encode;

use super::before::Before;
use super::bindings::{BoundValues, Part};
use super::compiled::CompiledLookup;
use super::evaluator::{Evaluator, Read};

impl Evaluator<'_> {
    /// Whether a look-up that an expression needs has no answer yet.
    pub(crate) fn is_waiting(&self) -> bool {
        self.reads.borrow().values().any(|read| matches!(read, Read::Wanted(_)))
            || self.before.as_ref().is_some_and(Before::is_waiting)
    }

    /// Whether a rule on `before` must wait for a preview. Fields that are looked up need none.
    pub(crate) fn needs_preview(&self) -> bool {
        self.variables.view.get().is_rollback
            || self.before.as_ref().is_none_or(Before::needs_preview)
    }

    /// Ends a rule. If it `matters`, the looked-up values that it has read become a binding.
    pub(crate) fn end_rule(&self, matters: bool, by: impl FnOnce() -> BoundBy) {
        let trace = self.trace.take();
        if !matters {
            return;
        }
        let (mut values, names) = (trace.values(), trace.names());
        // The same values in another record are not what people saw.
        for (_, keys) in self.reads.borrow().keys().filter(|(name, _)| names.contains(name)) {
            keys.iter().for_each(|key| values.add_text(key));
        }
        self.bindings.borrow_mut().extend(values.finish(by));
    }

    /// Whether a rule could not be evaluated so far.
    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed.get()
    }

    /// Notes that a rule without expressions could not be evaluated.
    pub(crate) fn note_failure(&self) {
        self.has_failed.set(true);
    }

    /// What the expressions saw besides the payload. It has no marks yet.
    pub(crate) fn into_evidence(self) -> Evidence {
        let mut bindings = self.bindings.take();
        bindings.extend(self.declarations.lookups.values().filter_map(|one| self.pinned(one)));
        let mut evidence = Evidence {
            now: self.variables.inputs.now,
            has_failed: self.has_failed.get(),
            bindings,
            is_volatile: self.is_volatile.get(),
            pins: self.pinned_records(),
            ..Evidence::default()
        };
        evidence.answers.extend(self.before.iter().flat_map(Before::answers));
        evidence.wanted.extend(self.before.as_ref().and_then(Before::request));
        for read in self.reads.into_inner().into_values() {
            match read {
                Read::Wanted(request) => evidence.wanted.push(request),
                Read::Answered(answer, _) => evidence.answers.push(answer.clone()),
            }
        }
        evidence
    }

    /// The values that one look-up pins, in all of its answers.
    fn pinned(&self, lookup: &CompiledLookup) -> Option<Binding> {
        let (declared, mut values) = (&lookup.declared, BoundValues::default());
        let reads = self.reads.borrow();
        for path in &declared.pins {
            for ((name, keys), read) in reads.iter().filter(|((name, _), _)| *name == declared.name)
            {
                keys.iter().for_each(|key| values.add_text(key));
                add_pinned(&mut values, name, read, path);
            }
        }
        values.finish(|| BoundBy::Pin)
    }

    /// The same values, record by record.
    fn pinned_records(&self) -> Vec<PinnedRecord> {
        let (reads, mut records) = (self.reads.borrow(), Vec::new());
        let lookups = self.declarations.lookups.values().map(|lookup| &lookup.declared);
        for lookup in lookups.filter(|lookup| !lookup.pins.is_empty()) {
            for (id, read) in reads.iter().filter(|((name, _), _)| *name == lookup.name) {
                let mut values = BoundValues::default();
                lookup.pins.iter().for_each(|path| add_pinned(&mut values, id.0, read, path));
                records.push(PinnedRecord {
                    record: Digest::of(&encode(id)),
                    values: values.digest(),
                });
            }
        }
        records
    }
}

fn add_pinned(values: &mut BoundValues, lookup: &str, read: &Read<'_>, path: &str) {
    match read {
        Read::Answered(_, Ok(answer)) => values.add_answer(lookup, answer, Part::Pinned(path)),
        _ => values.add_text("unread"),
    }
}
