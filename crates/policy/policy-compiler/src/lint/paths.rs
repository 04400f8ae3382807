//! Paths that name fields outside expressions, as in `field_checks`, `title` and `pin`.

use expression::analysis::spelling::{is_near, is_same_name, nearest};
use expression::analysis::{FieldRead, Shape, Type};
use payloads::text::selector::{self, Selector};

use super::place::{FieldUse, Place};
use super::session::Session;
use super::variables::{Context, records};

/// The first step of a path that a rule looks for in every record, and in the metadata.
pub(super) const ANYWHERE: &str = "";

/// How a key follows its path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    /// From the top, name by name.
    Exact,
    /// The same, and into every item of a list.
    ThroughLists,
    /// From any record, in any letter case.
    Records,
    /// The same, and into every item of a list.
    RecordsThroughLists,
    /// From any record, or else from the metadata, which has no declaration.
    RecordsOrMetadata,
}

/// A step of a path that leads nowhere.
struct DeadEnd {
    why: String,
    nearest: Option<String>,
}

/// Checks a path into the payload, and returns the values at its end.
pub(super) fn check(
    session: &mut Session<'_>,
    context: &mut Context,
    place: Place,
    path: &str,
    reach: Reach,
) -> Shape {
    let start =
        if reach.is_from_top() { context.payload.clone() } else { context.anywhere.clone() };
    let variables = ["payload", "record"].into_iter().filter(|name| start.field(name).is_none());
    if let Some(rest) =
        variables.filter_map(|name| path.strip_prefix(name)).find_map(|rest| rest.strip_prefix('.'))
    {
        let message =
            format!("`{path}` begins with a variable, but a path starts inside the payload");
        session.suggest(place, message, Some(rest));
        return Shape::any();
    }
    if reach != Reach::ThroughLists || !path.contains('.') {
        let (is_optional, is_checked) = (true, !start.field_names().is_empty());
        let read = FieldRead { path: vec![ANYWHERE.into(), path.into()], is_optional, is_checked };
        context.fields.insert(FieldUse { place, read });
    }
    check_in(session, &start, place, path, reach)
}

/// Checks a path into any value, and returns the values at its end.
pub(super) fn check_in(
    session: &mut Session<'_>,
    start: &Shape,
    place: Place,
    path: &str,
    reach: Reach,
) -> Shape {
    let selectors = selector::parse(path).unwrap_or_else(|_| vec![Selector::Field(path)]);
    let end = selectors.iter().try_fold(start.clone(), |shape, selector| match *selector {
        Selector::Field(names) => {
            let shape =
                if reach.is_from_top() || selectors.len() == 1 { shape } else { records(&shape) };
            // A field can have dots in its own name.
            let nested = || names.split('.').try_fold(shape.clone(), |at, it| step(&at, it, reach));
            shape.field(names).map_or_else(nested, Ok)
        }
        // A single value counts as a list of one.
        Selector::Item(_) | Selector::Each if !shape.may_be(Type::List) => {
            Ok(shape.or(shape.children()))
        }
        Selector::Item(_) | Selector::Each => Ok(shape.children()),
    });
    end.unwrap_or_else(|DeadEnd { why, nearest }| {
        if reach != Reach::RecordsOrMetadata || nearest.is_some() {
            session.suggest(place, format!("`{path}` selects nothing: {why}"), nearest.as_deref());
        }
        Shape::any()
    })
}

impl Reach {
    fn is_from_top(self) -> bool {
        matches!(self, Self::Exact | Self::ThroughLists)
    }
}

fn step(shape: &Shape, name: &str, reach: Reach) -> Result<Shape, DeadEnd> {
    let items = shape.rest(Type::List);
    if shape.may_be(Type::List) && name.parse::<usize>().is_ok() {
        return Ok(items);
    }
    let shape = match reach {
        Reach::ThroughLists | Reach::RecordsThroughLists => shape.or(items.clone()),
        _ => shape.clone(),
    };
    let known = shape.field_names();
    let is_meant = |known: &str| {
        // Rules also find `phone` in a form's `contact[phone]`.
        let last = known.trim_end_matches(']').rsplit(['.', '/', '[']).next().unwrap_or(known);
        known == name
            || !reach.is_from_top() && [known, last].iter().any(|it| is_same_name(it, name))
    };
    let found: Shape =
        known.iter().filter(|it| is_meant(it)).filter_map(|it| shape.field(it)).collect();
    if found.forms().next().is_some() {
        return Ok(found);
    }
    if shape.is_open() && !known.iter().any(|known| is_near(name, known)) {
        return Ok(Shape::any());
    }
    let why = match items.field(name) {
        Some(_) => format!("`{name}` is a field of the items of a list, not of the list"),
        None => format!("no field `{name}` is declared there"),
    };
    Err(DeadEnd { why, nearest: nearest(name, &known).map(str::to_owned) })
}
