//! Undeclared fields that a set spells in two ways. Only a field whose absence is no error is
//! reported, because the other kind holds the first intent and is noticed at once.

use std::collections::BTreeSet;

use expression::analysis::spelling::is_slip;

use super::place::FieldUse;
use super::session::Session;

/// Names are compared in pairs.
const NAMES_MAX: usize = 2_000;

pub(super) fn check(session: &mut Session<'_>) {
    let scopes = std::mem::take(&mut session.fields);
    let uses = || scopes.iter().flat_map(|(_, fields)| fields).filter(|it| !it.read.is_checked);
    let names: BTreeSet<&str> = uses().map(name).collect();
    for field in uses().filter(|field| field.read.is_optional).take(NAMES_MAX) {
        let own = name(field);
        if let Some(other) = names.iter().take(NAMES_MAX).find(|other| is_slip(own, other)) {
            let message = format!(
                "the fields `{own}` and `{other}` are nearly the same; correct one, or declare \
                 the resource's schema"
            );
            session.warn(field.place, message);
        }
    }
}

fn name(field: &FieldUse) -> &str {
    field.read.path.last().and_then(|step| step.rsplit('.').next()).unwrap_or_default()
}
