//! Commands that set up the command line itself, and show what it is connected to.

pub(crate) mod completion;
pub(crate) mod context;
pub(crate) mod whoami;
