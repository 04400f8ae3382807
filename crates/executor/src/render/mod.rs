//! Rendering: templates and an intent become the text of a request.

pub(crate) mod body;
pub(crate) mod data;
pub(crate) mod form;
pub(crate) mod secret_marks;
pub(crate) mod template;
