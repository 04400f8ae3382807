//! Why a node is out of service.

use store::log::MetaKind;

/// What is wrong with a state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StateFault {
    /// It differs from the majority's.
    Differs,
    /// A part of it is not what was written.
    Damaged,
}

impl StateFault {
    pub(crate) fn means(self) -> &'static str {
        match self {
            Self::Differs => "its state differs from the majority's",
            Self::Damaged => "its state is damaged",
        }
    }

    pub(crate) fn kept_as(self) -> MetaKind {
        match self {
            Self::Differs => MetaKind::OutOfService,
            Self::Damaged => MetaKind::Damaged,
        }
    }
}
