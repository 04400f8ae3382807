//! Previews of writes, and their measured effects.

mod effect;
pub(crate) mod readings;

pub use self::{effect::*, readings::*};
