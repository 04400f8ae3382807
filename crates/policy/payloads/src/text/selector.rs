//! Paths that may select many values: `items[*].sku`, `to.*`, `to[0]`, `["Price [EUR]"]`.
//!
//! Invariant: syntax that is not understood is refused, so no path selects nothing by mistake.

use super::excerpt;

/// One part of a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Selector<'p> {
    /// Names with dots between them, or one name that was written in quotes.
    Field(&'p str),
    /// `[2]`, and digits after any other selector.
    Item(usize),
    /// `*` or `[*]`.
    Each,
}

/// The parts of a path. A plain dot path is one [`Selector::Field`].
///
/// # Errors
/// What is not understood, and what to write instead.
pub fn parse(path: &str) -> Result<Vec<Selector<'_>>, String> {
    let refusal = |rest: &str| {
        format!(
            "the path is not understood at `{}`; write names with dots, `*` or `[*]` for every \
             item and `[0]` for one, such as `items[*].sku`",
            excerpt(if rest.is_empty() { path } else { rest })
        )
    };
    if has_root_sign(path) {
        return Err("a path starts at the payload, without `$`, such as `customer.id`".into());
    }
    if is_json_pointer(path) {
        return Err(format!(
            "a path has dots between its names, such as `items.0.sku`; write `[\"{}\"]` for a \
             field with slashes in its name",
            excerpt(path)
        ));
    }
    if is_form_field(path) {
        return Ok(vec![Selector::Field(path)]);
    }
    let (mut selectors, mut rest) = (Vec::new(), path);
    while !rest.is_empty() || selectors.is_empty() {
        let next = match rest.strip_prefix('[') {
            Some(inside) => bracketed(inside),
            None if selectors.is_empty() => dotted(rest, true),
            None => rest.strip_prefix('.').and_then(|rest| dotted(rest, false)),
        };
        let (selector, after) = next.ok_or_else(|| refusal(rest))?;
        selectors.push(selector);
        rest = after;
    }
    Ok(selectors)
}

/// A character outside quotes that separates names in another path syntax, and is part of a name
/// here.
pub fn foreign_separator(path: &str) -> Option<char> {
    let mut unquoted = path.split('"').step_by(2).flat_map(str::chars);
    unquoted.find(|letter| matches!(letter, '/' | '\\' | '>' | '|' | ',' | '{'))
}

/// `/to` and `items/0/sku` are JSON Pointers, but `Price/Unit` may be a name.
fn is_json_pointer(path: &str) -> bool {
    let is_item = |part: &str| part == "-" || index(part).is_some();
    let has_item = !path.contains('"') && path.split('/').skip(1).any(is_item);
    path.starts_with('/') || path.starts_with("#/") || has_item
}

/// `$.a` is JSONPath, but `$set.a` is a name.
pub(crate) fn has_root_sign(path: &str) -> bool {
    path.split(['.', '[']).next() == Some("$")
}

/// Whether the brackets of a path are part of a name, as in `metadata[order_id]` or
/// `items[0][price]`. Forms name their fields so, and an index is never a word.
pub(crate) fn is_form_field(path: &str) -> bool {
    let is_word = |text: &str| {
        !text.is_empty() && text.chars().all(|letter| letter.is_alphanumeric() || letter == '_')
    };
    let mut insides = path.split('[').skip(1).map(|rest| rest.strip_suffix(']'));
    !path.starts_with('[')
        && !path.contains('*')
        && insides.clone().all(|inside| inside.is_some_and(is_word))
        && insides.any(|inside| inside.and_then(index).is_none())
}

/// The selector after a `[`, and the text after its `]`.
fn bracketed(text: &str) -> Option<(Selector<'_>, &str)> {
    if let Some(quoted) = text.strip_prefix('"') {
        let (name, rest) = quoted.split_once("\"]")?;
        return (!name.is_empty() && !name.contains('"')).then_some((Selector::Field(name), rest));
    }
    let (inside, rest) = text.split_once(']')?;
    Some((if inside == "*" { Selector::Each } else { Selector::Item(index(inside)?) }, rest))
}

/// A `*`, an index, or as many names as follow each other; and the text after that.
fn dotted(text: &str, is_first: bool) -> Option<(Selector<'_>, &str)> {
    let names = text[..text.find('[').unwrap_or(text.len())].split('.');
    let mut end = 0;
    for name in names {
        let other = match name {
            "*" => Some(Selector::Each),
            _ if name.is_empty() || name.contains(['*', ']']) => return None,
            _ => index(name).filter(|_| !is_first).map(Selector::Item),
        };
        match other {
            Some(selector) if end == 0 => return Some((selector, &text[name.len()..])),
            Some(_) => break,
            None => end += usize::from(end > 0) + name.len(),
        }
    }
    Some((Selector::Field(&text[..end]), &text[end..]))
}

fn index(digits: &str) -> Option<usize> {
    digits.parse().ok().filter(|_| digits.bytes().all(|byte| byte.is_ascii_digit()))
}
