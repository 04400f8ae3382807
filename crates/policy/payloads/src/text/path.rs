//! Paths: dot paths of documents into JSON, and JSON paths of hits out of it.

use super::decimal::Decimal;
use serde_json::Value;
use types::limits::PATH_BYTES_MAX;
use types::name::is_unseen;

use crate::json;
use crate::json::place;
use crate::json::place::Step;
use crate::reading::names;

/// The position of a walk; lives on the stack and costs nothing until it is printed.
pub enum Path<'a> {
    /// The payload itself.
    Root,
    /// A member of an object.
    Key(&'a Path<'a>, &'a str),
    /// An item of a list.
    Item(&'a Path<'a>, usize),
}

impl<'a> Path<'a> {
    /// The path of a member of this object.
    pub fn key(&'a self, name: &'a str) -> Path<'a> {
        Path::Key(self, name)
    }

    pub(crate) fn item(&'a self, index: usize) -> Path<'a> {
        Path::Item(self, index)
    }

    /// For people, at most [`PATH_BYTES_MAX`] bytes: keys are the agent's, and a rule may name one
    /// path for every record.
    pub fn shown(&self) -> String {
        let mut whole = place::root();
        self.append_to(&mut whole);
        if whole.len() <= PATH_BYTES_MAX {
            return whole;
        }
        let mut steps: Vec<Step<'_>> = self.upwards().collect();
        steps.reverse();
        place::text(&steps, PATH_BYTES_MAX)
    }

    fn append_to(&self, text: &mut String) {
        if let Some((parent, step)) = self.last() {
            parent.append_to(text);
            step.append_to(text);
        }
    }

    /// The last step and what is above it.
    fn last(&self) -> Option<(&'a Path<'a>, Step<'a>)> {
        match self {
            Path::Root => None,
            Path::Key(parent, name) => Some((*parent, Step::Key(name))),
            Path::Item(parent, index) => Some((*parent, Step::Item(*index))),
        }
    }

    /// The last step is a member that is named after a list of records.
    pub(crate) fn names_records(&self) -> bool {
        matches!(self, Path::Key(_, name) if names::is_of_records(name))
    }

    /// A copy that can be kept.
    pub(crate) fn to_kept(&self) -> KeptPath {
        let kept = |step| match step {
            Step::Key(name) => KeptStep::Key(name.to_owned()),
            Step::Item(index) => KeptStep::Item(index),
        };
        let mut steps: Vec<KeptStep> = self.upwards().map(kept).collect();
        steps.reverse();
        KeptPath(steps)
    }

    /// The names along this path, without list positions.
    pub fn names(&self) -> Vec<&'a str> {
        let name = |step| match step {
            Step::Key(name) => Some(name),
            Step::Item(_) => None,
        };
        let mut names: Vec<&str> = self.upwards().filter_map(name).collect();
        names.reverse();
        names
    }

    /// Whether the names along this path, without list positions, are those of a dot path.
    pub(crate) fn is_at(&self, dot_path: &str) -> bool {
        self.names().into_iter().eq(dot_path.split('.'))
    }

    /// The same, or this path leads further down from there.
    pub(crate) fn is_within(&self, dot_path: &str) -> bool {
        self.names().starts_with(&dot_path.split('.').collect::<Vec<_>>())
    }

    /// The number of its steps, and the bytes of their names.
    pub(crate) fn size(&self) -> (usize, usize) {
        self.upwards().fold((0, 0), |(steps, bytes), step| match step {
            Step::Key(name) => (steps + 1, bytes + name.len()),
            Step::Item(_) => (steps + 1, bytes),
        })
    }

    /// The steps, the last one first.
    fn upwards(&self) -> impl Iterator<Item = Step<'a>> {
        let mut next = self.last();
        std::iter::from_fn(move || {
            let (parent, step) = next?;
            next = parent.last();
            Some(step)
        })
    }

    /// True if the names along this path, list positions left out, contain those of a dot path one
    /// after the other, in any letter case.
    pub fn is_at_or_below(&self, dot_path: &str) -> bool {
        let wanted: Vec<&str> = dot_path.split('.').collect();
        self.names()
            .windows(wanted.len())
            .any(|some| some.iter().zip(&wanted).all(|(name, wanted)| names::is_same(name, wanted)))
    }
}

/// A path that outlives the walk that found it.
pub struct KeptPath(Vec<KeptStep>);

enum KeptStep {
    Key(String),
    Item(usize),
}

impl KeptPath {
    /// The value in this place.
    pub fn find<'v>(&self, root: &'v Value) -> Option<&'v Value> {
        self.0.iter().try_fold(root, |value, step| match step {
            KeptStep::Key(name) => expression::member(value.as_object()?, name),
            KeptStep::Item(index) => value.get(index),
        })
    }

    pub(crate) fn is_root(&self) -> bool {
        self.0.is_empty()
    }

    /// See [`Path::shown`].
    pub fn shown(&self) -> String {
        let mut shown = String::new();
        self.with(&mut |path| shown = path.shown());
        shown
    }

    /// Hands the path to `see`.
    pub fn with(&self, see: &mut dyn FnMut(&Path<'_>)) {
        fn go(steps: &[KeptStep], path: &Path<'_>, see: &mut dyn FnMut(&Path<'_>)) {
            match steps.split_first() {
                None => see(path),
                Some((KeptStep::Key(name), rest)) => go(rest, &path.key(name), see),
                Some((KeptStep::Item(index), rest)) => go(rest, &path.item(*index), see),
            }
        }
        go(&self.0, &Path::Root, see);
    }
}

/// The value at a dot path; digits index lists.
pub fn lookup<'v>(value: &'v Value, dot_path: &str) -> Option<&'v Value> {
    dot_path.split('.').try_fold(value, |value, name| match value {
        Value::Object(members) => members.get(name),
        Value::Array(items) => items.get(name.parse::<usize>().ok()?),
        _ => None,
    })
}

/// Why a plain dot path, which names one value, is not understood.
pub fn fault(path: &str) -> Option<String> {
    let why = if super::selector::has_root_sign(path) {
        "a path starts at the payload, without `$`, such as `customer.id`"
    } else if path.split('.').any(str::is_empty) {
        "expected a dot path such as `customer.id`"
    } else if path.contains(['*', '[', ']']) && !super::selector::is_form_field(path) {
        "this path cannot have `*` or brackets; write a dot path such as `customer.id` or \
         `items.0.sku`"
    } else {
        return None;
    };
    Some(why.to_owned())
}

/// Null, "" and whitespace count as absent.
pub fn is_missing(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.chars().all(is_blank),
        _ => false,
    }
}

/// True for whitespace and invisible characters of any script.
pub(crate) fn is_blank(character: char) -> bool {
    // Tag characters distinguish emoji of flags.
    is_unseen(character) && !matches!(character, '\u{e0020}'..='\u{e007f}')
}

/// The form of a value that groups intents to be carried out in order, and that windows compared
/// before [`super::key`] had forms of its own: a number equals the string of its digits.
pub fn canonical_key(value: &Value) -> String {
    match value {
        Value::String(text) => format!("s{text}"),
        Value::Number(number) => {
            let written = number.to_string();
            let whole = Decimal::parse(&written).and_then(|number| number.whole_text());
            format!("s{}", whole.unwrap_or(written))
        }
        other => format!("j{}", json::canonical(other)),
    }
}

/// A value as reasons show it.
pub fn shown(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        other => json::canonical(other),
    }
}
