//! Where the declared meanings come from, and rules that disagree with them.

use std::collections::BTreeSet;
use std::rc::Rc;

use expression::analysis::{Analysis, Bound, Cases, Scalar, Shape, TextRule, Type, analyse};
use expression::{Program, Value as Operand};
use policy::resources::{Comparison, ResourceDeclaration, SubjectDeclaration};

/// What the text of one declaration shows of its meanings.
pub(super) struct Origins {
    /// The path of the amount, or nothing if it is computed.
    pub(super) amount: Vec<String>,
    is_minor: bool,
    subjects: Vec<Subject>,
    /// These are `None` if they cannot be listed.
    pub(super) operations: Option<BTreeSet<String>>,
    currencies: Option<BTreeSet<String>>,
}

struct Subject {
    name: String,
    compare: Comparison,
    path: Vec<String>,
    ids: Shape,
}

/// The declarations of the resources of a rule.
pub(super) struct Declared {
    pub(super) all: Vec<Rc<Origins>>,
    /// Whether the rule is for no other resources.
    pub(super) is_complete: bool,
}

impl Origins {
    pub(super) fn new(declaration: &ResourceDeclaration, payload: &Shape) -> Self {
        let read = |source: &str| {
            let program = Program::compile(source, &["payload"]).ok()?;
            Some(analyse(&program, &|_| payload.clone(), &[]))
        };
        let (amount, operation) = (declaration.amount.as_ref(), declaration.operation.as_ref());
        let subjects = declaration.subjects.iter();
        Self {
            amount: amount.and_then(|it| Some(read(&it.value)?.path)).unwrap_or_default(),
            is_minor: amount.is_some_and(|it| it.is_minor),
            subjects: subjects.filter_map(|it| Some(Subject::new(it, read(&it.id)?))).collect(),
            operations: operation.and_then(|it| texts(&read(it)?.shape, str::to_lowercase)),
            currencies: amount.and_then(|it| texts(&read(&it.currency)?.shape, str::to_uppercase)),
        }
    }
}

impl Subject {
    fn new(subject: &SubjectDeclaration, id: Analysis) -> Self {
        let lower = TextRule::without("always in lower case (`ignore_case`)", char::is_uppercase);
        let (listed, any) = match subject.compare {
            Comparison::IgnoreCase => (texts(&id.shape, str::to_lowercase), Shape::from(lower)),
            Comparison::Exact => (texts(&id.shape, str::to_owned), Type::Text.into()),
            Comparison::Numeric => (None, Type::Text.into()),
        };
        let ids = match listed {
            Some(ids) => Shape::one_of(ids.iter().map(|id| Operand::from_text(id))),
            None => any.or(Shape::list(any.clone())),
        };
        Self { name: subject.name.clone(), compare: subject.compare, path: id.path, ids }
    }
}

impl Declared {
    /// The variable `subjects`.
    pub(super) fn subjects_shape(&self) -> Shape {
        self.subjects().map(|it| Shape::map([(it.name.as_str(), it.ids.clone())])).collect()
    }

    /// Why the declared operations or currencies rule out these cases.
    pub(super) fn contradiction(&self, cases: &Cases) -> Option<String> {
        let check = |name: &str, values: fn(&Origins) -> Option<&BTreeSet<String>>| {
            let all = self.all.iter().map(|one| values(one)).collect::<Option<Vec<_>>>()?;
            let all: BTreeSet<&str> = all.into_iter().flatten().map(String::as_str).collect();
            // Null keeps a precaution such as `currency != "USD"` possible.
            let possible = all.iter().map(|it| Scalar::Text((*it).into())).chain([Scalar::Null]);
            let possible = Cases::bounded(Some(name), Bound::OneOf(Rc::new(possible.collect())));
            (self.is_complete && possible.and(cases).is_impossible()).then(|| {
                let all = Vec::from_iter(all).join("` or `");
                format!("the declared `{name}` of its resources is `{all}`")
            })
        };
        check("operation", |one| one.operations.as_ref())
            .or_else(|| check("currency", |one| one.currencies.as_ref()))
    }

    /// The warnings about the comparisons of a condition.
    pub(super) fn comparison_faults(&self, condition: &Analysis) -> Vec<String> {
        let mut faults = Vec::new();
        for one in &condition.comparisons {
            faults.extend(self.unit_fault(&one.path, &one.other_path));
            let written = one.other_shape.written().unwrap_or_default();
            // Another spelling of an allowed id is only stopped, so that is no way around a rule.
            if !one.is_negated
                && written.iter().filter_map(Scalar::as_text).any(|it| !it.is_empty())
            {
                faults.extend(self.raw_id_fault(&one.path, &one.shape));
            }
        }
        faults
    }

    /// The warning for a field that can have several spellings of one subject.
    pub(super) fn raw_id_fault(&self, path: &[String], shape: &Shape) -> Option<String> {
        let mut loose = self.subjects().filter(|it| it.compare != Comparison::Exact);
        let name = &loose.find(|it| is_same_field(path, &it.path))?.name;
        let mut texts = shape.forms().filter(|form| matches!(form.kind, Type::Text | Type::Any));
        texts.any(|form| form.text.is_none() && form.values().is_none()).then(|| {
            let field = path.join(".");
            format!("another spelling of `{field}` gets around this rule; use `subjects.{name}`")
        })
    }

    /// The ways in which a key is compared, as far as they are known.
    pub(super) fn comparisons(&self, key: &Analysis) -> Vec<Comparison> {
        match key.path.as_slice() {
            [variable, name] if variable == "subjects" => {
                self.subjects().filter(|it| it.name == *name).map(|it| it.compare).collect()
            }
            path if is_sent(path) && key.shape.may_be(Type::Text) => vec![Comparison::Exact],
            _ => Vec::new(),
        }
    }

    /// The warning for an amount in major units that meets one in minor units.
    pub(super) fn unit_fault(&self, one: &[String], other: &[String]) -> Option<String> {
        let (major, minor) = match (self.is_minor(one)?, self.is_minor(other)?) {
            (false, true) => (one.join("."), other.join(".")),
            (true, false) => (other.join("."), one.join(".")),
            _ => return None,
        };
        Some(format!("`{major}` is in major units, but `{minor}` is in minor units; convert one"))
    }

    /// Whether a field is the declared amount, and counts minor units.
    pub(super) fn is_minor_amount(&self, path: &[String]) -> bool {
        self.all.iter().any(|one| one.is_minor && is_same_field(path, &one.amount))
    }

    fn is_minor(&self, path: &[String]) -> Option<bool> {
        if self.is_minor_amount(path) || is_named_minor(path) {
            return Some(true);
        }
        let is_declared = self.all.iter().any(|one| is_same_field(path, &one.amount));
        (path == ["amount"] || is_declared).then_some(false)
    }

    fn subjects(&self) -> impl Iterator<Item = &Subject> {
        self.all.iter().flat_map(|one| &one.subjects)
    }
}

/// Whether a field's name states a minor unit, as `total_cents` and `amountMinor` do.
pub(super) fn is_named_minor(path: &[String]) -> bool {
    let name = path.last().map_or("", String::as_str);
    let is_word = |unit: &str| name.split('_').any(|word| word.eq_ignore_ascii_case(unit));
    ["Cents", "Pence", "Minor"].into_iter().any(|unit| name.contains(unit) || is_word(unit))
}

fn is_sent(path: &[String]) -> bool {
    path.first().is_some_and(|variable| variable == "payload" || variable == "record")
}

fn is_same_field(path: &[String], declared: &[String]) -> bool {
    is_sent(path) && path.get(1..) == declared.get(1..)
}

/// The values apart from null after an edit, if they are strings that can be listed.
fn texts(shape: &Shape, edit: fn(&str) -> String) -> Option<BTreeSet<String>> {
    let mut all = BTreeSet::new();
    for form in shape.forms().filter(|form| form.kind != Type::Null) {
        for value in form.values()?.iter() {
            all.insert(edit(value.as_text()?));
        }
    }
    Some(all).filter(|all| !all.is_empty())
}
