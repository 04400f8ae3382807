//! Policies, the answers of look-ups, and the accounts of budgets.

mod accounts;
pub(crate) mod events;
pub(crate) mod grounds;
pub(crate) mod policies;
pub(crate) mod refusal;

pub(crate) use self::accounts::*;
pub use self::{events::*, grounds::*, policies::*, refusal::*};
pub use policy::PolicySet;
pub use policy::approvers::NamedApprovers;
