//! The values that a variable or a part of an expression can have.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::cases::{Bound, Scalar};
use super::spelling::is_near;
use crate::functions::TYPE_NAMES;
use crate::steps::Steps;
use crate::value::{Data, Value};

/// A value with more forms than this counts as unknown.
const FORMS_MAX: usize = 1_024;
/// The values or names that a message lists.
const SHOWN_MAX: usize = 8;

/// The forms that a value can take. Cloning it is cheap.
#[derive(Clone)]
pub struct Shape(Rc<[Rc<Form>]>);

/// Some values of one type. The default is any value.
#[derive(Clone, Default)]
pub struct Form {
    /// Their type.
    pub kind: Type,
    /// The bounds that all of them are within.
    pub bounds: Vec<Bound>,
    /// What else is known of a string.
    pub text: Option<TextRule>,
    /// The largest size of a string or a list.
    pub size_max: Option<i64>,
    /// The known fields of a map.
    pub fields: BTreeMap<String, Shape>,
    /// The items of a list, or the other fields of a map, if it can have any.
    pub rest: Option<Shape>,
    /// Whether the values are written in the policy, so that each of them is meant to match.
    pub is_written: bool,
}

/// The type of a value. An optional has the type of its content.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "the variants are the types of the language")]
pub enum Type {
    #[default]
    Any,
    Null,
    Bool,
    Number,
    Text,
    Timestamp,
    Duration,
    List,
    Map,
}

/// Which strings are possible.
#[derive(Clone)]
pub struct TextRule {
    /// The words that follow "it is", such as "in lower case".
    pub description: String,
    /// Whether a character never occurs.
    pub lacks: fn(char) -> bool,
    /// Whether a whole string is possible, apart from its characters.
    pub accepts: Rc<dyn Fn(&str) -> bool>,
    /// The strings to suggest for a misspelled one.
    pub suggestions: Vec<&'static str>,
}

impl Type {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Any => "any value",
            Self::Null => "null",
            Self::Bool => "a bool",
            Self::Number => "a number",
            Self::Text => "a string",
            Self::Timestamp => "a timestamp",
            Self::Duration => "a duration",
            Self::List => "a list",
            Self::Map => "a map",
        }
    }

    fn from_value(value: &Value<'_>) -> Self {
        match value.0 {
            Data::Null => Self::Null,
            Data::Bool(_) => Self::Bool,
            Data::Number(_) => Self::Number,
            Data::Text(_) | Data::SharedText(_) | Data::Type(_) => Self::Text,
            Data::Timestamp(_) => Self::Timestamp,
            Data::Duration(_) => Self::Duration,
            _ => Self::Any,
        }
    }
}

impl TextRule {
    /// The strings without certain characters.
    pub fn without(description: &str, lacks: fn(char) -> bool) -> Self {
        Self {
            description: description.to_owned(),
            lacks,
            accepts: Rc::new(|_| true),
            suggestions: Vec::new(),
        }
    }

    /// Those of its strings that pass a test.
    #[must_use]
    pub fn accepting(self, accepts: impl Fn(&str) -> bool + 'static) -> Self {
        Self { accepts: Rc::new(accepts), ..self }
    }
}

impl From<Form> for Shape {
    fn from(form: Form) -> Self {
        Self(Rc::new([Rc::new(form)]))
    }
}

impl From<Type> for Shape {
    fn from(kind: Type) -> Self {
        let rest = matches!(kind, Type::List | Type::Map).then(Self::any);
        Form { kind, rest, ..Form::default() }.into()
    }
}

impl From<TextRule> for Shape {
    fn from(rule: TextRule) -> Self {
        Form { kind: Type::Text, text: Some(rule), ..Form::default() }.into()
    }
}

/// The union of shapes.
impl FromIterator<Shape> for Shape {
    fn from_iter<I: IntoIterator<Item = Shape>>(shapes: I) -> Self {
        let (mut forms, mut seen) = (Vec::new(), BTreeSet::new());
        let mut types = BTreeSet::new();
        let mut is_new = |form: &&Rc<Form>| match form.is_whole_type() {
            true => types.insert(form.kind),
            false => seen.insert(Rc::as_ptr(form)),
        };
        for shape in shapes {
            forms.extend(shape.0.iter().filter(&mut is_new).cloned());
            if forms.len() > FORMS_MAX {
                return Self::any();
            }
        }
        Self(forms.into())
    }
}

impl Shape {
    /// A value of which nothing is known.
    pub fn any() -> Self {
        Form::default().into()
    }

    /// A list of such items.
    pub fn list(items: Self) -> Self {
        Form { kind: Type::List, rest: Some(items), ..Form::default() }.into()
    }

    /// A map that has no other fields than these.
    pub fn map<'n>(fields: impl IntoIterator<Item = (&'n str, Self)>) -> Self {
        let fields = fields.into_iter().map(|(name, shape)| (name.to_owned(), shape)).collect();
        Form { kind: Type::Map, fields, ..Form::default() }.into()
    }

    /// A number in a range, which includes its ends.
    pub fn range(low: i64, high: Option<i64>) -> Self {
        let mut bounds = vec![Bound::AtLeast(low.into())];
        bounds.extend(high.map(|high| Bound::AtMost(high.into())));
        Form { kind: Type::Number, bounds, ..Form::default() }.into()
    }

    /// An input that is one of these values.
    pub fn one_of<'v>(values: impl IntoIterator<Item = Value<'v>>) -> Self {
        Self::from_values(values, false)
    }

    /// A value that is written in the policy.
    pub fn constant(value: &Value<'_>) -> Self {
        let Data::List(list) = &value.0 else { return Self::from_values([value.clone()], true) };
        let mut steps = Steps::new(u64::MAX);
        let items = (0..list.len()).filter_map(|at| list.item(at, &mut steps).ok());
        Self::list(Self::from_values(items, true))
    }

    /// The values of either shape.
    #[must_use]
    pub fn or(&self, other: impl Into<Self>) -> Self {
        [self.clone(), other.into()].into_iter().collect()
    }

    /// Its alternatives.
    pub fn forms(&self) -> impl Iterator<Item = &Form> {
        self.0.iter().map(Rc::as_ref)
    }

    /// Whether it can have this type.
    pub fn may_be(&self, kind: Type) -> bool {
        self.forms().any(|form| form.kind == kind || form.kind == Type::Any)
    }

    /// Whether it can have fields that are not known.
    pub fn is_open(&self) -> bool {
        self.0.is_empty() || self.rest(Type::Map).forms().next().is_some()
    }

    /// The sorted names of its known fields.
    pub fn field_names(&self) -> Vec<&str> {
        let names = self.forms().flat_map(|form| form.fields.keys().map(String::as_str));
        names.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// A known field, as the forms that have it describe it.
    pub fn field(&self, name: &str) -> Option<Self> {
        let mut found = self.forms().filter_map(|form| form.fields.get(name)).peekable();
        found.peek().is_some().then(|| found.cloned().collect())
    }

    /// The items of its lists, or the unknown fields of its maps.
    #[must_use]
    pub fn rest(&self, kind: Type) -> Self {
        let rest = |form: &Form| match form.kind {
            Type::Any => Some(Self::any()),
            own => form.rest.clone().filter(|_| own == kind),
        };
        self.forms().filter_map(rest).collect()
    }

    /// The items of its lists and the values of its maps.
    #[must_use]
    pub fn children(&self) -> Self {
        let fields = self.forms().flat_map(|form| form.fields.values().cloned());
        fields.chain([self.rest(Type::List), self.rest(Type::Map)]).collect()
    }

    /// What `in` and a macro with one variable see: the items of a list, or the keys of a map.
    pub(super) fn members(&self) -> Self {
        let items = self.rest(Type::List);
        if self.may_be(Type::Map) { items.or(Type::Any) } else { items }
    }

    /// Its values, if all of them are written in the policy.
    pub fn written(&self) -> Option<Rc<BTreeSet<Scalar>>> {
        let sets = self.forms().map(|form| form.values().filter(|_| form.is_written));
        Some(match sets.collect::<Option<Vec<_>>>()?.as_slice() {
            [only] => Rc::clone(only),
            sets => Rc::new(sets.iter().flat_map(|set| set.iter().cloned()).collect()),
        })
    }

    /// Its only value, if that is written in the policy.
    pub fn single(&self) -> Option<Scalar> {
        self.written().filter(|values| values.len() == 1)?.first().cloned()
    }

    /// The results of `type()`.
    pub(super) fn type_names(&self) -> Self {
        if self.types().is_empty() {
            return Self::any();
        }
        let is_possible = |name: &str| self.forms().any(|form| form.kind.name() == name);
        let names = TYPE_NAMES.into_iter().filter(|(described, _)| is_possible(described));
        Self::from_values(names.map(|(_, name)| Value::from_text(name)), true)
    }

    /// Whether it can be within a bound. Null is left aside.
    pub fn may_be_within(&self, bound: &Bound) -> bool {
        let mut forms = self.forms().filter(|form| form.kind != Type::Null);
        forms.any(|form| !form.bounds.iter().any(|own| own.contradicts(bound)))
    }

    /// Its types apart from null, or none if they are unknown.
    pub(super) fn types(&self) -> BTreeSet<Type> {
        let types = self.forms().map(|form| form.kind).filter(|kind| *kind != Type::Null);
        if self.may_be(Type::Any) { BTreeSet::new() } else { types.collect() }
    }

    pub(super) fn admits(&self, value: &Scalar) -> bool {
        self.0.is_empty() || self.forms().any(|form| form.admits(value))
    }

    /// A possible string that is nearly this impossible one.
    pub(super) fn respelled(&self, text: &str) -> Option<String> {
        let rules = self.forms().filter_map(|form| form.text.as_ref());
        let near = rules.flat_map(|rule| &rule.suggestions).filter(|known| is_near(text, known));
        let cases = [text.to_lowercase(), text.to_uppercase()];
        let mut candidates = cases.into_iter().chain(near.map(|known| (*known).to_owned()));
        candidates.find(|meant| self.admits(&Scalar::Text(meant.clone())))
    }

    /// The words that follow "it is".
    pub(super) fn description(&self) -> String {
        let forms = self.forms().filter(|form| form.kind != Type::Null);
        // Of a string or a list of strings, messages are about the string.
        let has_text = self.may_be(Type::Text);
        let forms = forms.filter(|form| !has_text || form.kind != Type::List);
        let texts: BTreeSet<String> = forms.map(Form::description).collect();
        texts.into_iter().take(SHOWN_MAX).collect::<Vec<_>>().join(" or ")
    }

    fn from_values<'v>(values: impl IntoIterator<Item = Value<'v>>, is_written: bool) -> Self {
        let mut by_type: BTreeMap<Type, BTreeSet<Scalar>> = BTreeMap::new();
        for value in values {
            let Some(scalar) = Scalar::from_value(&value) else { return Self::any() };
            by_type.entry(Type::from_value(&value)).or_default().insert(scalar);
        }
        let forms = by_type.into_iter().map(|(kind, values)| {
            let bounds = vec![Bound::OneOf(Rc::new(values))];
            Self::from(Form { kind, bounds, is_written, ..Form::default() })
        });
        forms.collect()
    }
}

impl Form {
    /// All of its values, if they can be listed.
    pub fn values(&self) -> Option<&Rc<BTreeSet<Scalar>>> {
        if let Some(Bound::OneOf(values)) = self.bounds.first() { Some(values) } else { None }
    }

    fn is_whole_type(&self) -> bool {
        let has_limits = !self.bounds.is_empty() || self.text.is_some() || self.size_max.is_some();
        !has_limits && !matches!(self.kind, Type::List | Type::Map)
    }

    fn admits(&self, value: &Scalar) -> bool {
        let fits = match (self.kind, value) {
            (Type::Text, Scalar::Text(text)) => {
                let size = i64::try_from(text.chars().count()).unwrap_or(i64::MAX);
                let follows = |rule: &TextRule| !text.contains(rule.lacks) && (rule.accepts)(text);
                self.size_max.is_none_or(|max| size <= max) && self.text.iter().all(follows)
            }
            (Type::Any, _)
            | (Type::Null, Scalar::Null)
            | (Type::Bool, Scalar::Bool(_))
            | (Type::Number | Type::Timestamp | Type::Duration, Scalar::Number(_)) => true,
            _ => false,
        };
        fits && self.bounds.iter().all(|bound| bound.admits(value))
    }

    fn description(&self) -> String {
        let bounds = self.bounds.iter().filter_map(|bound| match bound {
            Bound::OneOf(values) if values.len() == 1 => Some(listed(values.iter())),
            Bound::OneOf(values) => Some(format!("one of {}", listed(values.iter()))),
            Bound::Above(limit) => Some(format!("above {limit}")),
            Bound::AtLeast(limit) => Some(format!("at least {limit}")),
            Bound::Below(limit) => Some(format!("below {limit}")),
            Bound::AtMost(limit) => Some(format!("at most {limit}")),
            _ => None,
        });
        let text = self.text.iter().map(|rule| rule.description.clone());
        let size = self.size_max.map(|max| format!("no longer than {max}"));
        let parts: Vec<String> = bounds.chain(text).chain(size).collect();
        if parts.is_empty() { self.kind.name().to_owned() } else { parts.join(" and ") }
    }
}

/// The first few items, for a message.
pub(super) fn listed(items: impl ExactSizeIterator<Item = impl ToString>) -> String {
    let more = if items.len() > SHOWN_MAX { " and others" } else { "" };
    items.take(SHOWN_MAX).map(|item| item.to_string()).collect::<Vec<_>>().join(", ") + more
}
