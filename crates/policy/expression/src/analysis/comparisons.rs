//! Comparisons: whether their types agree, and whether the values that a policy names can occur.

use std::collections::BTreeSet;
use std::rc::Rc;

use super::cases::{Bound, Cases, Scalar};
use super::shape::{Form, Shape, Type};
use super::spelling::{is_near, nearest};
use super::texts::literal_fault;
use super::walk::{EACH, Finding, Term, Walk};

/// The impossible values that are reported for one comparison.
const REPORTED_MAX: usize = 10;

/// A variable or a field that an expression compares with something.
pub struct Comparison {
    /// The variable, and then names of fields or [`EACH`].
    pub path: Vec<String>,
    /// Its values.
    pub shape: Shape,
    /// The path of the other side, or nothing if that is computed.
    pub other_path: Vec<String>,
    /// The values of the other side.
    pub other_shape: Shape,
    /// Whether `!` or `!=` inverts the result.
    pub is_negated: bool,
}

impl<'p> Walk<'p> {
    pub(super) fn equality(&mut self, left: &Term<'p>, right: &Term<'p>) -> Term<'p> {
        if !self.are_comparable(left, right) {
            return Term::new(Type::Bool);
        }
        match (left.shape.written(), right.shape.written()) {
            (_, Some(values)) => self.one_of(left, &values, right, values.len() == 1),
            (Some(values), None) => self.one_of(right, &values, left, values.len() == 1),
            (None, None) => {
                let meets = |one: &Term<'_>, other: &Term<'_>| {
                    let mut forms = one.shape.forms().filter(|form| form.kind != Type::Null);
                    let is_shared = |value: &Scalar| other.shape.admits(value);
                    forms.any(|form| form.values().is_none_or(|all| all.iter().any(is_shared)))
                };
                let can_be_equal = meets(left, right) && meets(right, left);
                Term::condition(Cases::possible_if(can_be_equal), Cases::possible_if(true))
            }
        }
    }

    /// `is_whole` says that the list has every value that its items can have.
    pub(super) fn membership(
        &mut self,
        item: &Term<'p>,
        list: &Term<'p>,
        is_whole: bool,
    ) -> Term<'p> {
        let quote = format!("{}[…]", list.quote);
        let mut member: Term<'_> = list.child(EACH, list.shape.members());
        member.quote = &quote;
        if !self.require(list, &[Type::List, Type::Map]) || !self.are_comparable(item, &member) {
            return Term::new(Type::Bool);
        }
        match (item.shape.written(), member.shape.written()) {
            (_, Some(values)) => self.one_of(item, &values, list, is_whole),
            (Some(values), None) => self.one_of(&member, &values, item, false),
            (None, None) => Term::new(Type::Bool),
        }
    }

    /// `low < high`, or `low <= high`.
    pub(super) fn order(
        &mut self,
        quote: &str,
        low: &Term<'p>,
        high: &Term<'p>,
        or_equal: bool,
    ) -> Term<'p> {
        if !self.are_comparable(low, high) {
            return Term::new(Type::Bool);
        }
        let (term, inside, outside) = match (low.shape.single(), high.shape.single()) {
            (_, Some(Scalar::Number(limit))) => match or_equal {
                true => (low, Bound::AtMost(limit.clone()), Bound::Above(limit)),
                false => (low, Bound::Below(limit.clone()), Bound::AtLeast(limit)),
            },
            (Some(Scalar::Number(limit)), _) => match or_equal {
                true => (high, Bound::AtLeast(limit.clone()), Bound::Below(limit)),
                false => (high, Bound::Above(limit.clone()), Bound::AtMost(limit)),
            },
            _ => return Term::new(Type::Bool),
        };
        let cases = |bound: Bound| {
            Cases::possible_if(term.shape.may_be_within(&bound)).and(&term.within(bound))
        };
        let when_true = cases(inside);
        if when_true.is_impossible() && term.shape.written().is_none() {
            let (name, range) = (term.quote, term.shape.description());
            self.report(format!("`{quote}` is never true, because `{name}` is {range}"), None);
        }
        Term::condition(when_true, cases(outside))
    }

    /// Reports the values of `source` that a term never has.
    pub(super) fn check_values(
        &mut self,
        term: &Term<'_>,
        values: &BTreeSet<Scalar>,
        source: &Term<'_>,
    ) {
        let list = source.path.as_ref().and_then(|path| path.first());
        let known = term.shape.forms().filter_map(Form::values).flat_map(|all| all.iter());
        let known: Vec<&str> = known.filter_map(Scalar::as_text).collect();
        let (possible, mut impossible): (Vec<&Scalar>, Vec<&Scalar>) =
            values.iter().partition(|value| term.shape.admits(value));
        // A test for an empty value is a precaution.
        impossible.retain(|value| **value != Scalar::Null && value.as_text() != Some(""));
        if list.is_some() && !possible.is_empty() && !known.is_empty() {
            // A list that serves several resources can have more values than one of them.
            let is_misspelled = |text: &str| {
                text.split([' ', ',']).all(|word| word.is_empty() || known.contains(&word))
                    || known.iter().any(|known| is_near(text, known))
            };
            impossible.retain(|value| value.as_text().is_some_and(is_misspelled));
        }
        for value in impossible.into_iter().take(REPORTED_MAX) {
            let origin = list.map(|list| format!(" (in `{list}`)")).unwrap_or_default();
            let (name, rule) = (term.quote, term.shape.description());
            let message = format!("`{name}` is never {value}{origin}, because it is {rule}");
            let respelled = value.as_text().and_then(|text| term.shape.respelled(text));
            let meant = respelled.as_deref().or_else(|| nearest(value.as_text()?, &known));
            if list.is_some() {
                let finding = Finding { message, nearest: meant.map(str::to_owned) };
                self.unmatched_entries.push((value.clone(), finding));
            } else {
                self.report(message, meant);
            }
        }
        if list.is_some() {
            self.matched_entries.extend(possible.iter().copied().cloned());
        }
        for text in possible.into_iter().filter_map(Scalar::as_text) {
            self.check_literal(term, text);
            let is_only_entry = values.len() == 1 && source.shape.may_be(Type::List);
            let has_padding = text.trim() != text && !text.trim().is_empty();
            if list.is_none() && (has_padding || is_only_entry && text.contains(',')) {
                self.report(format!("{text:?} is one value, with its spaces and commas"), None);
            }
        }
    }

    /// Reports a string that was hardly meant as it is, unless the term's values are described.
    pub(super) fn check_literal(&mut self, term: &Term<'_>, text: &str) {
        let is_described = |form: &Form| form.values().is_some() && !form.is_written;
        if let Some(fault) = literal_fault(text).filter(|_| !term.shape.forms().any(is_described)) {
            self.report(format!("{text:?} {fault}"), None);
        }
    }

    /// The test whether a term is among some of the values, or among all if `is_whole`.
    fn one_of(
        &mut self,
        term: &Term<'_>,
        values: &Rc<BTreeSet<Scalar>>,
        source: &Term<'_>,
        is_whole: bool,
    ) -> Term<'p> {
        let own = term.shape.written();
        if own.is_none() {
            self.check_values(term, values, source);
        }
        let can_match = values.iter().any(|value| term.shape.admits(value));
        let when_true = term.within(Bound::OneOf(Rc::clone(values)));
        let when_false = match own {
            _ if !is_whole => Cases::possible_if(true),
            Some(own) => Cases::possible_if(!own.is_subset(values)),
            None => term.within(Bound::NoneOf(Rc::clone(values))),
        };
        Term::condition(Cases::possible_if(can_match).and(&when_true), when_false)
    }

    fn are_comparable(&mut self, left: &Term<'_>, right: &Term<'_>) -> bool {
        for (own, other) in [(left, right), (right, left)] {
            self.comparisons.extend(own.path.clone().map(|path| Comparison {
                path,
                shape: own.shape.clone(),
                other_path: other.path.clone().unwrap_or_default(),
                other_shape: other.shape.clone(),
                is_negated: false,
            }));
        }
        if left.name.is_some() && left.name == right.name && left.shape.written().is_none() {
            self.report(format!("`{}` is compared with itself", left.quote), None);
        }
        let (ours, theirs) = (left.shape.types(), right.shape.types());
        let unlike = ours.first().zip(theirs.first()).filter(|_| ours.is_disjoint(&theirs));
        let Some((ours, theirs)) = unlike else { return true };
        let message = format!(
            "`{}` is {} and `{}` is {}, so they cannot be compared",
            left.quote,
            ours.name(),
            right.quote,
            theirs.name()
        );
        self.type_findings.push(Finding { message, nearest: None });
        false
    }
}
