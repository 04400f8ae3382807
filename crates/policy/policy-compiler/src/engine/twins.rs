//! The rules of a twin, such as the REST route of a GraphQL mutation, which expect another request.

use policy::facts::Finding;

use crate::conditions::{CANNOT_RUN, Expression};

/// The variables whose values depend on the form of a request.
const FORM_VARIABLES: [&str; 5] = ["payload", "record", "metadata", "recipients", "before"];

/// What a rule's finding says about an intent that only has the rule's resource as a twin.
pub(super) fn finding<'e>(
    found: Finding,
    expressions: impl IntoIterator<Item = &'e Expression>,
) -> Finding {
    let reads_request = |one: &Expression| FORM_VARIABLES.iter().any(|name| one.uses(name));
    match found {
        // `has(payload.force)` is false for every mutation, whether it forces or not.
        Finding::Silent if expressions.into_iter().any(reads_request) => {
            Finding::Failed("The rule reads the REST request, and this is its GraphQL twin".into())
        }
        Finding::Charges(charges, Some(why)) => {
            Finding::Charges(charges, Some(why.replacen(CANNOT_RUN, "", 1)))
        }
        found => found,
    }
}
