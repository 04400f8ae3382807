//! Responses: JSON bodies, problems and time formats.

pub(crate) mod answer;
pub(crate) mod damage;
pub(crate) mod events;
pub(crate) mod problem;
pub(crate) mod redaction;
pub(crate) mod refusals;
pub(crate) mod times;
