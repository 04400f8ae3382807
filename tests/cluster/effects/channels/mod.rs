//! Channels for people, together with the command line or a change of leader.

mod approvers;
mod slack;
