//! Events of the signed head of the audit tree, and of sinks.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use types::{NodeId, Sink};

use crate::rows::audit::{CheckpointRow, CosignedRow, SinkRow};
use crate::rows::outward::SetHead;

/// Events of the audit tree other than its growth.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TreeEvent {
    /// A node signs with this key from now on.
    KeyEndorsed(NodeId, [u8; 32]),
    /// A signed head was stored. No leaf.
    Signed(Box<CheckpointRow>),
    /// Witnesses have cosigned a head. No leaf.
    Cosigned(Box<CosignedRow>),
    /// A node signed a head that this tree never had.
    Refused(NodeId, u64),
}

/// Events of sinks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SinkEvent {
    /// A set of them is in force.
    Applied(SetHead, Vec<Sink>),
    /// One has received more of the log, or fails in another way. No leaf.
    Reported(String, SinkRow),
}
