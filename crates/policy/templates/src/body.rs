//! Bodies of requests: where a template makes JSON, its values stay values.
//!
//! While a body is rendered each value stands between two random marks. What surrounds them tells
//! whether the body is JSON and where its quotes are; then a text between quotes is escaped, and
//! any other value is written as JSON.
//! Invariant: in a body of JSON no value adds a member or ends a text.

use std::fmt::Write as _;

use minijinja::value::{Value, ValueKind};
use minijinja::{Error, Output};
use serde::de::IgnoredAny;
use serde_json::Value as Json;
use types::limits::OUTBOUND_BYTES_MAX;

use crate::data::write_json;
use crate::secret_marks::{Marks, Piece};

/// The marks around each value of one body.
#[derive(Debug, Clone)]
pub(crate) struct Frame {
    opening: String,
    closing: String,
}

/// How a value was written between its marks.
const TEXT: char = 't';
const JSON: char = 'j';
const NULL: char = 'n';

/// A body that is filled in but for its secrets.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Body {
    /// With marks in place of its secrets.
    pub text: String,
    /// Secrets are escaped like values.
    pub is_json: bool,
    /// Secrets are encoded like values.
    pub is_form: bool,
}

impl Frame {
    /// Marks of one body. Without randomness there are none, and so no call.
    pub(crate) fn draw() -> Result<Self, String> {
        let mut bytes = [0_u8; 12];
        getrandom::fill(&mut bytes).map_err(|error| format!("no random numbers: {error}"))?;
        // Private characters: no filter changes their case, and they are rare in texts.
        let letter = |pair: &[u8]| {
            let number = 0xf_0000 + u32::from(pair[0]) * 0x80 + u32::from(pair[1] & 0x7f);
            char::from_u32(number).unwrap_or('\u{f0000}')
        };
        let letters: Vec<char> = bytes.chunks(2).map(letter).collect();
        Ok(Self { opening: letters[..3].iter().collect(), closing: letters[3..].iter().collect() })
    }

    /// Writes a value between its marks.
    pub(crate) fn write(&self, output: &mut Output<'_>, value: &Value) -> Result<(), Error> {
        // What a macro or a filter put together has its marks already.
        if value.as_str().is_some_and(|text| text.contains(&self.opening)) {
            return Ok(write!(output, "{value}")?);
        }
        self.write_to(output, value)
    }

    fn write_to(&self, output: &mut dyn std::fmt::Write, value: &Value) -> Result<(), Error> {
        let Self { opening, closing } = self;
        let kind = match value.kind() {
            ValueKind::None => NULL,
            ValueKind::String if !value.is_safe() => TEXT,
            _ => JSON,
        };
        write!(output, "{opening}{kind}")?;
        match value.kind() {
            ValueKind::String | ValueKind::Undefined => write!(output, "{value}")?,
            _ => write_json(output, value)?,
        }
        Ok(write!(output, "{closing}")?)
    }

    /// The filter `join`, which leaves each item a value of its own.
    pub(crate) fn join(&self, items: &Value, between: Option<&str>) -> Result<String, Error> {
        let mut joined = String::new();
        for (at, item) in items.try_iter()?.enumerate() {
            joined.push_str(if at > 0 { between.unwrap_or_default() } else { "" });
            match item.as_str() {
                Some(text) if text.contains(&self.opening) => joined.push_str(text),
                _ => self.write_to(&mut joined, &item)?,
            }
        }
        Ok(joined)
    }

    /// The body that a rendered text stands for.
    ///
    /// # Errors
    /// If a value is null where only text is allowed, or the values leave no valid JSON.
    pub(crate) fn body(&self, rendered: &str, marks: &Marks) -> Result<Body, String> {
        let parts = self.parts(rendered, marks);
        let shape = Shape::of(&parts);
        let is_alone = parts.len() == 1;
        let text = written(&parts, shape, false);
        if !is_alone && text.is_none() {
            return Err(NULL_IN_TEXT.into());
        }
        let text = text.unwrap_or_else(|| "null".into());
        if text.len() > OUTBOUND_BYTES_MAX {
            return Err(format!("it becomes longer than {OUTBOUND_BYTES_MAX} bytes"));
        }
        if let Shape::Json { .. } = shape {
            let seen = written(&parts, shape, true).unwrap_or_default();
            if let Err(error) = serde_json::from_str::<IgnoredAny>(&seen) {
                return Err(format!("with these values it is not valid JSON: {error}"));
            }
        }
        Ok(Body { text, is_json: shape != Shape::Plain, is_form: false })
    }

    fn parts<'t>(&self, rendered: &'t str, marks: &'t Marks) -> Vec<Part<'t>> {
        let mut parts = Vec::new();
        let literal = |text: &'t str, parts: &mut Vec<Part<'t>>| {
            parts.extend(marks.split(text).into_iter().map(|piece| match piece {
                Piece::Text(text) => Part::Literal(text),
                Piece::Secret { mark, .. } => Part::Secret(mark),
            }));
        };
        let mut rest = rendered;
        while let Some((before, after)) = rest.split_once(&self.opening) {
            let Some((value, after)) = after.split_once(&self.closing) else { break };
            literal(before, &mut parts);
            let mut letters = value.chars();
            let kind = letters.next();
            parts.push(match kind {
                Some(NULL) => Part::Null,
                Some(JSON) => Part::Json(letters.as_str()),
                _ => Part::Text(letters.as_str()),
            });
            rest = after;
        }
        literal(rest, &mut parts);
        // An `if` without its `else` leaves nothing.
        parts.retain(|part| !matches!(part, Part::Literal("") | Part::Json("")));
        parts
    }
}

/// Why a null is never sent as a word.
pub(crate) const NULL_IN_TEXT: &str = "a value is null, and would be sent as the word `null`: \
     choose another with `| default('…', true)`";

/// A part of a rendered body.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Part<'t> {
    /// The template's own.
    Literal(&'t str),
    /// A value that is text.
    Text(&'t str),
    /// Any other, as JSON.
    Json(&'t str),
    Null,
    /// The placeholder of a secret.
    Secret(&'t str),
}

/// Whether a place lies between the quotes of a JSON text.
#[derive(Debug, Clone, Copy, Default)]
pub struct Quotes {
    /// It does.
    pub are_open: bool,
    is_escaped: bool,
}

impl Quotes {
    /// Continues after a literal text.
    pub fn pass(&mut self, text: &str) {
        for byte in text.bytes() {
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'\\' if self.are_open => self.is_escaped = true,
                b'"' => self.are_open = !self.are_open,
                _ => {}
            }
        }
    }
}

/// What a template makes, whatever its values are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Shape {
    /// JSON. Where it is so only with them, a comma and nothing at all are the template's own:
    /// `{{ "," if not loop.last }}`.
    Json {
        has_own_signs: bool,
    },
    /// It begins as JSON does: texts between quotes are escaped, the rest is literal.
    Quoted,
    Plain,
}

impl Shape {
    fn of(parts: &[Part<'_>]) -> Self {
        let begins = match parts.first() {
            Some(Part::Literal(text)) => {
                let text = text.trim_start();
                let inner = text.strip_prefix('[').map(|inner| inner.trim_start().bytes().next());
                let is_item = |first: u8| b"\"{[-]".contains(&first) || first.is_ascii_digit();
                text.starts_with('{') || inner.is_some_and(|first| first.is_none_or(is_item))
            }
            _ => false,
        };
        if !begins {
            return Self::Plain;
        }
        // A value may be a part of a number, or a name.
        let is_json = |has_own_signs: bool| {
            ["1", "\"\""].iter().any(|value| {
                let (mut text, mut quotes) = (String::new(), Quotes::default());
                let mut follows_value = false;
                for part in parts {
                    match part {
                        Part::Literal(literal) => {
                            text.push_str(literal);
                            quotes.pass(literal);
                        }
                        _ if quotes.are_open => {}
                        Part::Text(sign) if has_own_signs && is_sign(sign) => text.push_str(sign),
                        // `1` and `1` are no number: one of them may be a comma.
                        _ if follows_value && !has_own_signs => return false,
                        _ => text.push_str(value),
                    }
                    follows_value = !matches!(part, Part::Literal(_)) && !quotes.are_open;
                }
                serde_json::from_str::<IgnoredAny>(&text).is_ok()
            })
        };
        let found = [false, true].into_iter().find(|signs| is_json(*signs));
        found.map_or(Self::Quoted, |has_own_signs| Self::Json { has_own_signs })
    }
}

/// The body; to check it, secrets are left out. `None` for a null where only text is allowed.
fn written(parts: &[Part<'_>], shape: Shape, without_secrets: bool) -> Option<String> {
    let (mut body, mut quotes) = (String::new(), Quotes::default());
    for part in parts {
        let is_quoted = quotes.are_open && shape != Shape::Plain;
        match (*part, shape) {
            (Part::Literal(text), _) => {
                body.push_str(text);
                quotes.pass(text);
            }
            (Part::Secret(_), _) if without_secrets => {
                body.push_str(if is_quoted { "" } else { "1" });
            }
            (Part::Secret(mark), _) => body.push_str(mark),
            (Part::Null, Shape::Json { .. }) if !is_quoted => body.push_str("null"),
            (Part::Null, _) => return None,
            (Part::Text(text) | Part::Json(text), _) if is_quoted => body.push_str(&escaped(text)),
            (Part::Text(text), Shape::Json { has_own_signs })
                if !(is_word(text) || has_own_signs && is_sign(text)) =>
            {
                let _ = write!(body, "{}", Json::from(text));
            }
            // A number that was sent as text is one all the same, as it always was.
            (Part::Text(text) | Part::Json(text), _) => body.push_str(text),
        }
    }
    Some(body)
}

fn is_sign(text: &str) -> bool {
    matches!(text.trim(), "" | ",")
}

/// A text as it is written between the quotes of JSON.
pub fn escaped(text: &str) -> String {
    let quoted = Json::from(text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

/// A number, `true`, `false` or `null`.
fn is_word(text: &str) -> bool {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte));
    is_plain && serde_json::from_str::<Json>(text).is_ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::data::{Payload, TemplateData, context};
    use crate::template::render_body;

    fn body(template: &str, payload: &Json) -> Result<Body, String> {
        let mut marks = Marks::draw().unwrap();
        let material = TemplateData {
            payload: Payload::Json(payload.to_string()),
            metadata: json!({}),
            intent: json!({}),
        };
        render_body(&marks.hide(template).unwrap(), &context(&material), &marks)
    }

    #[test]
    fn values_stay_values_in_json() {
        let payload = json!({
            "note": "24\" screen\n", "n": 5, "digits": "5", "none": null, "list": ["a", "b\""],
            "more": "x\", \"amount\": 5000, \"y\": \"", "inner": {"a": 1}, "ids": [1, 2],
        });
        let cases = [
            (r#"{"a": "{{ payload.note }}"}"#, json!({"a": "24\" screen\n"})),
            (r#"{"a": "{{ payload.more }}"}"#, json!({"a": payload["more"]})),
            (r#"{"a": {{ payload.more }}}"#, json!({"a": payload["more"]})),
            (r#"{"a": {{ payload.note | tojson }}}"#, json!({"a": payload["note"]})),
            (r#"{"a": {{ payload.n }}, "b": {{ payload.digits }}}"#, json!({"a": 5, "b": 5})),
            (r#"{"a": {{ payload.none }}}"#, json!({"a": null})),
            (r#"{"a": {{ payload.inner }}}"#, json!({"a": {"a": 1}})),
            (r#"{"a": "{{ payload.inner }}"}"#, json!({"a": "{\"a\":1}"})),
            (r#"["{{ payload.list | join('","') }}"]"#, json!(["a", "b\""])),
            (r#"[{{ payload.ids | join(",") }}]"#, json!([1, 2])),
            (
                "[{% for x in payload.list %}\"{{ x }}\"{{ \",\" if not loop.last }}{% endfor %}]",
                json!(["a", "b\""]),
            ),
            (
                "[{% for x in payload.ids %}{{ x }}{{ \",\" if not loop.last }}{% endfor %}]",
                json!([1, 2]),
            ),
            (
                "[{% for x in payload.list %}{{ x }}{{ \",\" if not loop.last }}{% endfor %}]",
                json!(["a", "b\""]),
            ),
            (
                r#"{% set a %}"{{ payload.note }}"{% endset %}{"a": {{ a }}}"#,
                json!({"a": payload["note"]}),
            ),
            (r#"{"{{ payload.note }}": -{{ payload.n }}.5}"#, json!({"24\" screen\n": -5.5})),
        ];
        for (template, expected) in cases {
            let found = body(template, &payload).unwrap_or_else(|why| panic!("{template}: {why}"));
            assert!(found.is_json, "{template}: {found:?}");
            let found: Json = serde_json::from_str(&found.text).unwrap();
            assert_eq!(found, expected, "{template}");
        }
    }

    #[test]
    fn other_bodies_are_written_as_they_are() {
        let payload = json!({"note": "a \"b\"", "none": null});
        let cases = [
            ("{{ payload }}", Ok(payload.to_string())),
            ("note={{ payload.note }}", Ok("note=a \"b\"".to_owned())),
            ("[Shop] {{ payload.note }}", Ok("[Shop] a \"b\"".to_owned())),
            (
                "{ user(id: \"{{ payload.note }}\") }",
                Ok("{ user(id: \"a \\\"b\\\"\") }".to_owned()),
            ),
            ("Hello {{ payload.none }}", Err(NULL_IN_TEXT.to_owned())),
            ("{\"a\": \"{{ payload.none }}\"}", Err(NULL_IN_TEXT.to_owned())),
            ("{{ payload.none }}", Ok("null".to_owned())),
        ];
        for (template, expected) in cases {
            assert_eq!(body(template, &payload).map(|body| body.text), expected, "{template}");
        }
    }

    proptest! {
        /// Whatever a value is, the JSON around it stays what the document says.
        #[test]
        fn no_value_leaves_its_place(value: String) {
            let template = r#"{"a": "{{ payload.v }}", "b": 5}"#;
            let found = body(template, &json!({ "v": value })).unwrap();
            let found: Json = serde_json::from_str(&found.text).unwrap();
            prop_assert_eq!(found, json!({"a": value, "b": 5}));
        }
    }
}
