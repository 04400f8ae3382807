//! Fields in the bounds of a standing approval that no payload can have.
//!
//! These are refused, so a field counts as possible unless its schema expressly forbids it.

use expression::analysis::spelling::{is_near, nearest};
use expression::analysis::{EACH, Shape, analyse};
use policy::PolicySet;

use super::schema;
use super::variables::{Shapes, descendants};

/// Names the first field of an expression that the schema of a resource forbids.
pub(crate) fn forbidden_field(set: &PolicySet, resource: &str, source: &str) -> Option<String> {
    let payload = schema::permitted(set.declaration(resource)?.schema.as_deref());
    let program = Shapes::new(set).compile(source)?;
    analyse(&program, &|_| Shape::any(), &[]).fields.iter().find_map(|read| {
        let [variable, steps @ .., name] = read.path.as_slice() else { return None };
        let start = match variable.as_str() {
            "payload" => payload.clone(),
            "record" => descendants(&payload),
            _ => return None,
        };
        let parent = steps.iter().try_fold(start, |shape, step| {
            if step == EACH { Some(shape.children()) } else { shape.field(step) }
        })?;
        let known = parent.field_names();
        // The gate also finds records in strings, whose fields no schema describes.
        let is_wrong = variable == "payload" || known.iter().any(|known| is_near(name, known));
        (is_wrong && !parent.is_open() && parent.field(name).is_none()).then(|| {
            let hint = nearest(name, &known).map(|meant| format!(" (did you mean `{meant}`?)"));
            format!("the schema of `{resource}` has no field `{name}`{}", hint.unwrap_or_default())
        })
    })
}
