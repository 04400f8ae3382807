//! What the tests of effects in memory share with those of processes.

pub mod approvers;
pub mod calls;
pub mod channels;
pub mod databases;
pub mod early_claims;
pub mod email;
pub mod freezes;
pub mod halfway;
pub mod images;
pub mod interfaces;
pub mod mails;
pub mod outages;
pub mod previews;
pub mod restoring;
pub mod signatures;
pub mod slack;
pub mod slack_api;
pub mod statement_values;
pub mod waiting;
pub mod withheld;
