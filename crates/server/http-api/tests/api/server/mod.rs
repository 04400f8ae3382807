//! What all routes share.

mod damage;
pub(crate) mod documents;
pub(crate) mod envelope;
mod error_reference;
pub(crate) mod exposition;
pub(crate) mod loads;
pub(crate) mod long_reads;
pub(crate) mod metrics;
mod names;
pub(crate) mod routing;
pub(crate) mod serving;
