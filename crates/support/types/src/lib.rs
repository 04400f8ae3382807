//! The common types of the gate: ids, time, intents, phases, decisions, roles, limits.
//!
//! Pure and `no_std`: no clock, no randomness, no IO. Every type that can reach the disk derives
//! its CBOR form here with explicit field numbers; a field is added, never renumbered.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod agent;
pub mod channel;
pub mod codec;
pub mod decision;
pub mod destination;
pub mod digest;
pub mod freeze;
pub mod glob;
pub mod group;
pub mod ids;
pub mod intent;
pub mod levels;
pub mod limits;
pub mod lookup;
pub mod name;
pub mod overwritten;
pub mod postgres;
pub mod quota;
pub mod rest;
pub mod sink;
pub mod smtp;
pub mod text;
pub mod time;
pub mod trace;
pub mod uuid;
pub mod whole;
pub mod words;

pub use agent::{AgentStatus, Role};
pub use channel::{
    Channel, ChannelKind, ChannelSettings, EmailChannel, JsonChannel, Notice, SlackApp,
};
pub use decision::{Cause, Hit, Outcome, Reason, ReasonIdentity, RuleSource, SourceLocation};
pub use destination::{
    AnswerCheck, AnswerSign, Connector, Destination, ExecuteWhen, HttpTarget, StatusRange,
};
pub use digest::{Digest, Salt, hex};
pub use freeze::{FREEZE_SCOPES, Freezable, FreezeScope};
pub use ids::{
    AgentId, DelegationId, DeliveryId, ExecutionId, FreezeId, IntentId, KeyId, LegalHoldId,
    NamespaceId, NodeId, ParseIdError, StandingId, WebhookId,
};
pub use intent::{Effect, PayloadKind, Phase, Proposal, Risk, RiskLevel};
pub use levels::Feature;
pub use lookup::{
    BEFORE_LOOKUP, Incomplete, LookupAnswer, LookupOptions, LookupRequest, LookupResult,
    LookupSource,
};
pub use name::{NameFault, name_fault};
pub use overwritten::{OverwrittenField, ValueChanges};
pub use postgres::{Operation, PostgresTarget, TableName};
pub use quota::{Quota, QuotaSubject};
pub use rest::{RestRead, RestResults, RestTarget};
pub use sink::{Sink, SinkTarget};
pub use smtp::{SmtpLogin, SmtpTarget, SmtpTls};
pub use time::{LogIndex, LogTime, Stamp};
pub use trace::{TRACEPARENT, TraceContext};
