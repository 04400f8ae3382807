//! What the gate does outside, with real targets on loopback.
//!
//! The clock is paused, unless a test needs PostgreSQL, another program, the resolver's threads or
//! the wall clock.

mod breakers;
mod calls;
mod channels;
mod dependencies;
mod early_claims;
mod faults;
mod freezes;
mod halfway;
mod kept;
mod mail_tokens;
mod notices;
mod outages;
mod previews;
mod proxied;
mod restoring;
mod rollbacks;
mod scheduling;
mod secrets;
mod statement_values;
mod statements;
