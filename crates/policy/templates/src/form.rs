//! Bodies of forms (`application/x-www-form-urlencoded`): a value stays within its field.

use minijinja::Value;
use percent_encoding::utf8_percent_encode;
use serde_json::{Map, Value as Json};

use crate::body::{Body, NULL_IN_TEXT};
use crate::secret_marks::{Marks, Piece, pieces};
use crate::template::{self, TemplateKind, UNRESERVED};

/// Renders a form. A mapping becomes its fields; in a text the values are encoded, unless one is
/// all of it and so a form already.
///
/// # Errors
/// As [`template::render_body`], and where a mapping has what no field can hold.
pub fn render(template: &str, context: &Value, marks: &Marks) -> Result<Body, String> {
    let is_mapping = template.trim_start().strip_prefix('{');
    if is_mapping.is_some_and(|inside| !inside.starts_with(['{', '%', '#'])) {
        let body = template::render_body(template, context, marks)?;
        let members: Map<String, Json> = serde_json::from_str(&body.text)
            .map_err(|error| format!("it is not a mapping of fields: {error}"))?;
        return Ok(Body { text: fields(&members, marks)?, is_json: false, is_form: true });
    }
    if let [(false, _)] = pieces(template)[..] {
        return template::render_body(template, context, marks);
    }
    let text = template::render(template, TemplateKind::Form, context)?;
    Ok(Body { text, is_json: false, is_form: true })
}

fn fields(members: &Map<String, Json>, marks: &Marks) -> Result<String, String> {
    let mut form = String::new();
    for (name, value) in members {
        let all = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        for value in all {
            let text = match value {
                Json::String(text) => text.clone(),
                Json::Number(_) | Json::Bool(_) => value.to_string(),
                Json::Null => return Err(format!("`{name}`: {NULL_IN_TEXT}")),
                Json::Array(_) | Json::Object(_) => {
                    return Err(format!("`{name}`: a form field must be text"));
                }
            };
            form.push_str(if form.is_empty() { "" } else { "&" });
            encode(name, marks, &mut form);
            form.push('=');
            encode(&text, marks, &mut form);
        }
    }
    Ok(form)
}

/// Encodes a text, and leaves what stands for secrets.
fn encode(text: &str, marks: &Marks, form: &mut String) {
    for piece in marks.split(text) {
        match piece {
            Piece::Text(text) => form.extend(utf8_percent_encode(text, UNRESERVED)),
            Piece::Secret { mark, .. } => form.push_str(mark),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::data::{Payload, TemplateData, context};

    const PAYLOAD: &str = r#"{"to":"+1 555&From=x","n":7,"all":["a","b"],"none":null}"#;

    #[test]
    #[rustfmt::skip]
    fn a_value_stays_within_its_field() {
        let material = TemplateData {
            payload: Payload::Json(PAYLOAD.into()),
            metadata: json!({}),
            intent: json!({}),
        };
        let cases = [
            ("To={{ payload.to }}&N={{ payload.n }}",       Ok("To=%2B1%20555%26From%3Dx&N=7")),
            (r#"{"To":"{{ payload.to }}","N":{{ payload.n }},"A":{{ payload.all }}}"#,
             Ok("To=%2B1%20555%26From%3Dx&N=7&A=a&A=b")),
            ("{{ payload.to }}",                            Ok("+1 555&From=x")),
            ("A={{ payload.to | safe }}",                   Ok("A=+1 555&From=x")),
            (r#"{"To":{{ payload.none }}}"#,                Err("`To`: a value is null")),
            ("To={{ payload.none }}",                       Err("a value is null")),
            (r#"{"To":{{ payload }}}"#,                     Err("`To`: a form field must be text")),
        ];
        for (template, expected) in cases {
            let marks = Marks::draw().unwrap();
            match (render(template, &context(&material), &marks), expected) {
                (Ok(body), Ok(expected)) => assert_eq!(body.text, expected, "{template}"),
                (Err(why), Err(expected)) => assert!(why.contains(expected), "{template}: {why}"),
                (other, _) => panic!("{template}: {other:?}"),
            }
        }
    }

    #[test]
    fn a_secret_has_its_place_in_a_form() {
        let mut marks = Marks::draw().unwrap();
        let template = marks.hide(r#"{"key":"a ${secret:one}"}"#).unwrap();
        let body = render(&template, &Value::from(()), &marks).unwrap();
        let pieces = marks.split(&body.text);
        assert!(matches!(
            pieces[..],
            [Piece::Text("key=a%20"), Piece::Secret { name: "one", .. }, Piece::Text("")]
        ));
    }
}
