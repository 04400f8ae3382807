//! Principals and their keys, sign-ins, refused actions and disclosures.

mod actions;
mod disclosures;
pub(crate) mod principals;
pub(crate) mod sign_ins;

pub use self::{actions::*, disclosures::*, principals::*, sign_ins::*};
