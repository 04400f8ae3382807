//! Approvers that come from data: the manager of an account, or a row of a table.

use super::{Group, Reviewer};

/// The group that approves if data names nobody who can.
pub(crate) const FALLBACK: Group = Group::Finance;

/// The rows of [`Source::Table`], by amount. It has none for 900.
pub(crate) const TABLE: [(u32, Names); 3] = [
    (20, Names::One(Reviewer::Owner)),
    (60, Names::One(Reviewer::Cat)),
    (150, Names::Either(Reviewer::Ann, Reviewer::Bob)),
];

/// The values that the manager of an account can have.
pub(crate) const MANAGERS: [Names; 10] = [
    Names::One(Reviewer::Ann),
    Names::One(Reviewer::Bob),
    Names::One(Reviewer::Cat),
    Names::One(Reviewer::Owner),
    Names::Either(Reviewer::Bob, Reviewer::Cat),
    Names::Either(Reviewer::Cat, Reviewer::Owner),
    Names::Group(Group::Finance),
    Names::Group(Group::Security),
    Names::Empty,
    Names::Unknown,
];

/// What the `from` of `require_approvals` reads.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Source {
    /// The manager of the looked-up account.
    Lookup,
    Table,
}

/// What a `require_approvals` with `from` demands.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Demand {
    One,
    Two,
    OneOrLaterSecurity,
    /// One of those named, and one member of the group that is also the fallback.
    OneAndFinance,
    /// One of those named, and one of those that a second entry takes from the table.
    OneAndTable,
}

/// A value that should name approvers.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Names {
    One(Reviewer),
    Either(Reviewer, Reviewer),
    Group(Group),
    Empty,
    /// No person or group has this name.
    Unknown,
}

/// Who can give one of the approvals that data requires.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Nominees {
    /// These accounts, in the order of [`Reviewer::ALL`].
    People(Vec<Reviewer>),
    Group(Group),
    Fallback,
}
