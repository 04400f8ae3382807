//! The valid query parameters of each route. Unknown ones are refused, since ignoring a misspelled
//! filter such as `?stauts=held` would return everything.

use std::collections::HashMap;

use axum::http::Method;

use crate::request::fields;
use crate::response::problem::Problem;

/// Parameters of every read, and of every change that returns state.
const EVERYWHERE: [&str; 2] = ["consistency", "min_index"];

/// Parameters by path and method. Other routes are not checked.
pub(crate) struct QueryNames(HashMap<(&'static str, Method), Vec<&'static str>>);

impl QueryNames {
    pub(crate) fn new(
        routes: impl Iterator<Item = (&'static str, Method, &'static [&'static str])>,
    ) -> Self {
        let names = |names: &[&'static str]| {
            let more = EVERYWHERE.into_iter().filter(|name| !names.contains(name));
            names.iter().copied().chain(more).collect()
        };
        Self(routes.map(|(path, method, query)| ((path, method), names(query))).collect())
    }

    /// Refuses parameters that the route does not accept.
    ///
    /// # Errors
    /// 400 that names the parameter, and the nearest valid one or all that the route accepts.
    pub(crate) fn check(
        &self,
        (method, template): (&Method, &'static str),
        query: &[(String, String)],
    ) -> Result<(), Problem> {
        if query.is_empty() {
            return Ok(());
        }
        let Some(valid) = self.0.get(&(template, method.clone())) else { return Ok(()) };
        match query.iter().find(|(name, _)| !valid.contains(&name.as_str())) {
            None => Ok(()),
            Some((name, _)) => {
                // Only short names can resemble a known one.
                let shown: String = name.chars().take(64).collect();
                let message = match fields::nearest(&shown, valid.iter().copied()) {
                    Some(nearest) => format!("no such query parameter; did you mean `{nearest}`?"),
                    None => format!("no such query parameter; there are {}", valid.join(", ")),
                };
                Err(Problem::field(shown, message))
            }
        }
    }
}
