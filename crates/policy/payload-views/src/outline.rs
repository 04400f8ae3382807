//! The outline of a payload: which fields it has, and their values in short, from the same reading
//! that rules judge.
//!
//! Invariant: the shape does not depend on the order of members, on the number of records, or on
//! values, except for unfilled placeholders and [operations](crate::operations). Equal samples
//! without an `other` mean equal values. The cost is linear in the payload.

mod amounts;

use std::borrow::Cow;
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use types::Digest;
use types::words::shortened;

pub use self::amounts::{Amounts, Figure};
use payloads::reading::sent::Originals;
use payloads::reading::{Reading, Tally, records};
use payloads::text::path::Path;
use payloads::{Payload, json, variable};
use policy::declared::RecordDeclaration;
use policy::facts::Shape;

use crate::declared::Declared;
use crate::listing::Placeholders;
use crate::operations::Operations;

/// The path of the metadata.
const METADATA: &str = "(metadata)";
/// Metadata that the MCP proxy of earlier releases did not send. It is no part of the shape, so
/// that their standing approvals still apply.
const NEWER_METADATA: [&str; 2] = ["mcp_client", "mcp_roots"];
const FIELDS_SHOWN: usize = 20;
const OPERATIONS_SHOWN: usize = 8;
/// The path of the sample that stands for all fields which are not shown.
const FURTHER: &str = "(further fields)";
/// The path of the sample that stands for a payload which was not read.
const LARGE: &str = "(large payload)";
/// Characters of a path or a value that are shown.
const CHARS_SHOWN: usize = 80;
/// An operation may end in a long path, whose last part matters most.
const OPERATION_CHARS_SHOWN: usize = 300;
/// A payload with more different paths has a shape of its own: each path may take a kilobyte.
const PATHS_MAX: usize = 5_000;

/// What a payload looks like.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outline {
    /// What payloads of its kind have in common.
    pub shape: Shape,
    /// The first paths of its fields, such as `records[].email`.
    pub fields: Vec<String>,
    /// How many there are.
    pub fields_total: usize,
    /// The values of those fields, in the order of the payload; then one sample for all others.
    pub values: Vec<Sample>,
    /// How many different placeholders are unfilled, by the default patterns.
    pub placeholders: usize,
    /// The totals and ranges of its numbers.
    pub amounts: Amounts,
    /// The first of its operations, such as `DELETE invoices` or `git push`.
    pub operations: Vec<String>,
}

/// The values of one field, over all records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sample {
    /// Where it is.
    pub path: String,
    /// The first one.
    pub first: Shown,
    /// The first one that differs from it.
    pub other: Option<Shown>,
    /// The number that is furthest from zero.
    pub largest: Option<Amount>,
}

/// One value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shown {
    /// Its beginning.
    pub text: String,
    /// Of all of it, with its type.
    pub digest: Digest,
}

/// A number, ordered by its distance from zero.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Amount {
    size: u64,
    /// As it is shown.
    pub text: String,
}

/// A step from a value to one within it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step<'v> {
    Member(&'v str),
    /// An item of a list, or a record under its id.
    Item,
    /// From the intent to its metadata.
    Metadata,
}

/// The fields of all values at one path, and the values that have none.
#[derive(Default)]
struct Fields<'v> {
    within: BTreeMap<Step<'v>, Fields<'v>>,
    values: Option<Values<'v>>,
}

/// What becomes a [`Sample`].
#[derive(Clone, Copy)]
struct Values<'v> {
    /// Of the first one, among all values of the payload.
    place: usize,
    first: &'v Value,
    other: Option<&'v Value>,
    largest: Option<(u64, &'v Value)>,
}

/// What was added to an outline so far.
#[derive(Default)]
struct Added {
    values: usize,
    paths: usize,
}

/// Says whether a member of an object in the payload is a record.
type Records<'r> = dyn Fn(&Value) -> bool + 'r;

impl Outline {
    /// The outline of a payload, and of the metadata, which destinations may write too.
    #[must_use]
    pub fn of(payload: &Payload, metadata: Option<&Value>) -> Self {
        Self::for_resource(None, payload, metadata)
    }

    /// The same, with the targets of the call if its resource is given.
    #[must_use]
    pub fn for_resource(
        resource: Option<&str>,
        payload: &Payload,
        metadata: Option<&Value>,
    ) -> Self {
        Self::read(
            resource,
            payload,
            metadata,
            |shape, placeholders, (fields, operations), (value, listed)| {
                let operations = operations.iter().take(OPERATIONS_SHOWN);
                let operations =
                    operations.map(|one| shortened(one, OPERATION_CHARS_SHOWN)).collect();
                let (values, amounts) = (samples(fields), Amounts::new(value, metadata, listed));
                let mut outline = Self {
                    shape,
                    fields: Vec::new(),
                    fields_total: 0,
                    values,
                    placeholders,
                    amounts,
                    operations,
                };
                outline.list(fields, "");
                outline
            },
        )
        .unwrap_or_else(|| Self::oversized(payload, metadata))
    }

    /// Adds what the declaration of the resource says about the payload.
    pub fn declare(&mut self, declared: &Declared) {
        self.shape = declared.narrow(self.shape);
        self.operations.splice(..0, declared.operation.map(str::to_owned));
        self.amounts.declare(declared);
    }

    fn oversized(payload: &Payload, metadata: Option<&Value>) -> Self {
        let bytes = payload.canonical_bytes().unwrap_or_default();
        let metadata = metadata.map(json::canonical).unwrap_or_default();
        Self::unread(Digest::of_parts(&[&bytes, metadata.as_bytes()]), bytes.len())
    }

    /// The outline of a payload that is too large to be read for a list. Its shape is its own:
    /// `content` is a digest of the payload and the metadata.
    #[must_use]
    pub fn unread(content: Digest, bytes: usize) -> Self {
        let first = Shown { text: format!("{bytes} bytes"), digest: content };
        Self {
            shape: Shape {
                fields: Digest::of_parts(&[b"unread", &content.0]),
                is_counted: false,
                operations: None,
                targets: None,
                hides_target: false,
            },
            fields: Vec::new(),
            fields_total: 0,
            values: vec![Sample { path: LARGE.into(), first, other: None, largest: None }],
            placeholders: 0,
            amounts: Amounts::default(),
            operations: Vec::new(),
        }
    }

    /// Only the shape of the outline that [`Self::of`] gives.
    #[must_use]
    pub fn shape_of(payload: &Payload, metadata: Option<&Value>) -> Shape {
        Self::shape_for_resource(None, payload, metadata)
    }

    /// Only the shape of the outline that [`Self::for_resource`] gives.
    #[must_use]
    pub fn shape_for_resource(
        resource: Option<&str>,
        payload: &Payload,
        metadata: Option<&Value>,
    ) -> Shape {
        Self::read(resource, payload, metadata, |shape, _, _, _| shape)
            .unwrap_or_else(|| Self::oversized(payload, metadata).shape)
    }

    /// Gives `make` the shape, the number of unfilled placeholders, the fields with the operations,
    /// and the opened payload with its records. Returns `None` if there are too many fields.
    fn read<T>(
        resource: Option<&str>,
        payload: &Payload,
        metadata: Option<&Value>,
        make: impl FnOnce(Shape, usize, (&Fields<'_>, &Operations), (&Value, &Records<'_>)) -> T,
    ) -> Option<T> {
        let reading = Reading::of(match payload {
            Payload::Absent => Cow::Owned(Value::Null),
            Payload::Text(text) | Payload::Reference(text) => Cow::Owned(text.as_str().into()),
            Payload::Json(value) => Cow::Borrowed(value),
            Payload::Dense(_) => return None,
        });
        let value = &*reading.value;
        let tally = Tally::new(value, &reading.texts, RecordDeclaration::NONE);
        // Finding them takes a second count, and only members that are named like ids need it.
        let members = LazyCell::new(|| member_records(&reading));
        let listed = |member: &Value| members.contains(&core::ptr::from_ref(member));
        let (mut fields, mut added) = (Fields::default(), Added::default());
        fields.add(value, &listed, &mut added)?;
        if let Some(metadata) = metadata {
            fields.within.entry(Step::Metadata).or_default().add(metadata, &listed, &mut added)?;
        }
        let is_counted = tally.gap.is_none()
            && tally.unnamed.any.is_none()
            && !matches!(payload, Payload::Reference(_) | Payload::Absent);
        // A broken mail is not decided with the good ones, nor covered by their standing approval.
        let placeholders = Placeholders::default().find(value).len();
        let digest = fields.digest(&[]);
        let digest = if placeholders == 0 { digest } else { Digest::of_parts(&[b"?", &digest.0]) };
        let operations = Operations::find(&reading, metadata);
        let with_targets = resource.and_then(|resource| {
            operations.with_targets(resource, &*variable::value(payload)?, &reading, metadata)
        });
        let shape = Shape {
            fields: digest,
            is_counted,
            operations: operations.digest(),
            targets: with_targets.as_ref().map(|all| all.digest().unwrap_or(Digest::of(&[]))),
            hides_target: with_targets.as_ref().is_some_and(|all| all.hides_target),
        };
        let shown = with_targets.as_ref().unwrap_or(&operations);
        Some(make(shape, placeholders, (&fields, shown), (value, &listed)))
    }

    fn list(&mut self, fields: &Fields<'_>, path: &str) {
        for (step, field) in &fields.within {
            let has_room = self.fields.len() < FIELDS_SHOWN;
            let path = if has_room { step.after(path) } else { String::new() };
            if field.within.is_empty() {
                self.fields_total += 1;
                self.fields.extend(has_room.then_some(path));
            } else {
                self.list(field, &path);
            }
        }
    }
}

/// The addresses of the records that are members of an object.
fn member_records(reading: &Reading<'_>) -> BTreeSet<*const Value> {
    let (value, mut found) = (&*reading.value, BTreeSet::new());
    let originals = Originals::of(value, reading.texts.opened.iter().filter(|text| text.is_lossy));
    records::visit(value, (&originals, RecordDeclaration::NONE), &mut |record, path| {
        if matches!(path, Path::Key(..)) {
            found.insert(core::ptr::from_ref(record));
        }
    });
    found
}

fn samples(fields: &Fields<'_>) -> Vec<Sample> {
    let (mut shown, mut further) = (Vec::<(String, Values<'_>)>::new(), Vec::new());
    fields.visit("", &mut |path, values| match path {
        "" if values.first.is_null() => {}
        _ if shown.len() == FIELDS_SHOWN || shown.iter().any(|(known, _)| known == path) => {
            further.push(values);
        }
        _ => shown.push((path.into(), values)),
    });
    shown.sort_by_key(|(_, values)| values.place);
    let sample = |(path, values): (String, Values<'_>)| Sample {
        path: if path.is_empty() { "text".into() } else { path },
        first: Shown::of(values.first),
        other: values.other.map(Shown::of),
        largest: values.largest.map(|(size, value)| Amount { size, text: Shown::text(value) }),
    };
    let summed = |all: Vec<&Value>| {
        let digest = Digest::of(serde_json::json!(all).to_string().as_bytes());
        Shown { text: format!("digest {}", types::hex(&digest.0[..4])), digest }
    };
    let further = (!further.is_empty()).then(|| Sample {
        path: FURTHER.into(),
        first: summed(further.iter().map(|values| values.first).collect()),
        other: further.iter().any(|values| values.other.is_some()).then(|| {
            summed(further.iter().map(|values| values.other.unwrap_or(values.first)).collect())
        }),
        largest: None,
    });
    shown.into_iter().map(sample).chain(further).collect()
}

impl Shown {
    fn of(value: &Value) -> Self {
        Self { text: Self::text(value), digest: Digest::of(value.to_string().as_bytes()) }
    }

    fn text(value: &Value) -> String {
        match value {
            Value::String(text) if !text.is_empty() => cut(text),
            Value::Number(number) => cut(number.as_str()),
            other => cut(&other.to_string()),
        }
    }
}

/// Orders numbers, also those in text, by their distance from zero. Phone numbers are none.
fn size(value: &Value) -> Option<u64> {
    let number: f64 = match value {
        Value::String(text) if text.starts_with(['+', '0']) && !text.starts_with("0.") => None,
        Value::String(text) => text.parse().ok(),
        other => other.as_f64(),
    }?;
    number.is_finite().then(|| number.abs().to_bits())
}

impl<'v> Fields<'v> {
    fn add(&mut self, value: &'v Value, listed: &Records<'_>, added: &mut Added) -> Option<()> {
        added.paths += usize::from(self.within.is_empty() && self.values.is_none());
        if added.paths > PATHS_MAX {
            return None;
        }
        let mut has_fields = false;
        for (step, within) in steps(value, listed) {
            has_fields = true;
            self.within.entry(step).or_default().add(within, listed, added)?;
        }
        if has_fields {
            return Some(());
        }
        added.values += 1;
        let new = Values { place: added.values, first: value, other: None, largest: None };
        let values = self.values.get_or_insert(new);
        if values.other.is_none() && values.first != value {
            values.other = Some(value);
        }
        let size = size(value);
        if size > values.largest.map(|(size, _)| size) {
            values.largest = size.map(|size| (size, value));
        }
        Some(())
    }

    fn visit(&self, path: &str, each: &mut impl FnMut(&str, Values<'v>)) {
        self.values.into_iter().for_each(|values| each(path, values));
        for (step, field) in &self.within {
            field.visit(&step.after(path), each);
        }
    }

    fn digest(&self, ignored: &[&str]) -> Digest {
        let mut bytes = Vec::new();
        for (step, within) in &self.within {
            let (kind, name, within) = match step {
                Step::Member(name) if ignored.contains(name) => continue,
                Step::Member(name) => (0, *name, within.digest(&[])),
                Step::Item => (1, "", within.digest(&[])),
                Step::Metadata => (2, "", within.digest(&NEWER_METADATA)),
            };
            bytes.extend(Digest::of_parts(&[&[kind], name.as_bytes(), &within.0]).0);
        }
        Digest::of(&bytes)
    }
}

/// The values within one. Members are records under their ids if all of them are records, and
/// none is named by a mere word, as a field may be.
fn steps<'v>(
    value: &'v Value,
    is_listed: &Records<'_>,
) -> impl Iterator<Item = (Step<'v>, &'v Value)> + use<'v> {
    let members = value.as_object();
    let is_id =
        |name: &str| name.contains('@') || name.bytes().filter(u8::is_ascii_digit).count() > 2;
    let is_by_id =
        members.is_some_and(|all| all.iter().all(|(name, one)| is_id(name) && is_listed(one)));
    let step = move |name: &'v String| if is_by_id { Step::Item } else { Step::Member(name) };
    let members = members.into_iter().flatten().map(move |(name, member)| (step(name), member));
    members.chain(value.as_array().into_iter().flatten().map(|item| (Step::Item, item)))
}

impl Step<'_> {
    fn after(self, path: &str) -> String {
        let mut whole = String::with_capacity(CHARS_SHOWN);
        whole.push_str(path);
        self.append_to(&mut whole);
        if whole.len() > CHARS_SHOWN { cut(&whole) } else { whole }
    }

    fn append_to(self, path: &mut String) {
        match self {
            Self::Item => path.push_str("[]"),
            Self::Metadata => path.push_str(METADATA),
            Self::Member(name) if path.is_empty() => path.push_str(name),
            Self::Member(name) => path.extend([".", name]),
        }
    }
}

fn cut(text: &str) -> String {
    shortened(text, CHARS_SHOWN)
}

#[cfg(test)]
mod tests;
