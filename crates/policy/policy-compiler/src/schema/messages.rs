//! Turns the validator's errors into sentences from which a model can correct its call.

use jsonschema::ValidationError;
use jsonschema::error::ValidationErrorKind as Kind;
use jsonschema::paths::LocationSegment;
use payloads::text::excerpt;
use serde_json::Value;
use yaml_reader::nearest;

use super::outline::SchemaError;

/// The most errors that one message lists.
const ERRORS_MAX: usize = 5;
/// The most valid values or field names that one error lists.
const CHOICES_MAX: usize = 20;
/// The length at which the description of one error is cut.
const ERROR_BYTES_MAX: usize = 500;

/// Says what is wrong with a payload.
pub(super) fn corrections(schema: &Value, errors: &[ValidationError<'_>]) -> String {
    if errors.is_empty() {
        return "it is too large to say where; send a smaller part of it to find out".into();
    }
    list(errors.iter().map(|error| describe(schema, error)), ERRORS_MAX, "; ")
}

/// Says what is wrong with a schema.
pub(super) fn invalid_schema(error: &ValidationError<'_>) -> SchemaError {
    let message = match error.kind() {
        Kind::Format { format } if format == "regex" => {
            format!("{error}; patterns have a size limit, and no look-around or back-references")
        }
        Kind::AnyOf { context } => context.iter().flatten().next().map_or_else(
            || error.to_string(),
            |first| sentence(&Value::Null, first, &excerpt(&first.instance().to_string())),
        ),
        _ => error.to_string(),
    };
    SchemaError { pointer: error.instance_path().as_str().into(), message: cut(message) }
}

fn describe(schema: &Value, error: &ValidationError<'_>) -> String {
    let steps = error.instance_path().into_iter().map(|segment| match segment {
        LocationSegment::Property(name) => format!(".{name}"),
        LocationSegment::Index(index) => format!("[{index}]"),
    });
    cut(sentence(schema, error, &format!("`payload{}`", excerpt(&steps.collect::<String>()))))
}

fn sentence(schema: &Value, error: &ValidationError<'_>, place: &str) -> String {
    match error.kind() {
        Kind::Required { property } => format!("{place} lacks the required field {property}"),
        Kind::Constant { expected_value } => format!("{place} must be {expected_value}"),
        Kind::Enum { options: Value::Array(options) } => {
            let options = list(options.iter().map(Value::to_string), CHOICES_MAX, ", ");
            format!("{place} must be one of {options}")
        }
        Kind::AdditionalProperties { unexpected } | Kind::UnevaluatedProperties { unexpected } => {
            format!("{place} must not have {}", unknown_fields(schema, error, unexpected))
        }
        Kind::AnyOf { context } | Kind::OneOfNotValid { context } => {
            let firsts: Vec<_> = context.iter().filter_map(|errors| errors.first()).collect();
            let reasons = firsts.iter().map(|first| describe(schema, first));
            format!("{place} fits no alternative ({})", list(reasons, ERRORS_MAX, ", or "))
        }
        Kind::FalseSchema => format!("{place} is not allowed"),
        Kind::Custom { message, .. } => format!("{place} {message}"),
        Kind::AdditionalItems { .. }
        | Kind::UnevaluatedItems { .. }
        | Kind::PropertyNames { .. } => {
            format!("{place}: {}", error.masked())
        }
        _ => error.masked_with(place).to_string(),
    }
}

/// The fields that are too many, and what the caller may have meant.
fn unknown_fields(schema: &Value, error: &ValidationError<'_>, unexpected: &[String]) -> String {
    let parent = error.schema_path().as_str().rsplit_once('/').map_or("", |(parent, _)| parent);
    let properties = schema.pointer(&format!("{parent}/properties")).and_then(Value::as_object);
    let known: Vec<&str> = properties.into_iter().flatten().map(|(name, _)| &**name).collect();
    let quoted = |name: &str| Value::from(excerpt(name)).to_string();
    let names = list(unexpected.iter().map(|name| quoted(name)), ERRORS_MAX, ", ");
    match unexpected {
        _ if known.is_empty() => names,
        [only] if let Some(meant) = nearest(only, &known) => {
            format!("{names} (did you mean {}?)", quoted(meant))
        }
        _ => {
            let known = list(known.iter().map(|name| quoted(name)), CHOICES_MAX, ", ");
            format!("{names} (its fields are {known})")
        }
    }
}

fn list(items: impl ExactSizeIterator<Item = String>, max: usize, separator: &str) -> String {
    let more = (items.len() > max).then(|| format!("{} more", items.len() - max));
    items.take(max).chain(more).collect::<Vec<_>>().join(separator)
}

fn cut(mut text: String) -> String {
    if text.len() > ERROR_BYTES_MAX {
        text.truncate(text.floor_char_boundary(ERROR_BYTES_MAX));
        text.push('…');
    }
    text
}
