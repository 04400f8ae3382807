//! Phases, roles, outcomes and other sets of names that a later release may extend.
//!
//! Each enum is a string in JSON, and keeps a name that it does not know in its variant `Other`.
//! Fields declare `#[schema(value_type = String)]`, so that generated clients accept new names too.

use std::fmt;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

macro_rules! open_enums {
    ($($(#[$doc:meta])* $name:ident { $($variant:ident = $text:literal,)+ })+) => {$(
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum $name {
            $(#[doc = concat!("`", $text, "`")] $variant,)+
            /// A name that this release does not know.
            Other(String),
        }

        impl $name {
            /// Returns the name in JSON.
            #[must_use]
            pub fn as_str(&self) -> &str {
                match self {
                    $(Self::$variant => $text,)+
                    Self::Other(text) => text,
                }
            }
        }

        impl From<&str> for $name {
            fn from(text: &str) -> Self {
                match text {
                    $($text => Self::$variant,)+
                    _ => Self::Other(text.to_owned()),
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.pad(self.as_str())
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.as_str())
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                deserializer.deserialize_string(NameVisitor(|text| Self::from(text)))
            }
        }
    )+};
}

open_enums! {
    /// What an undo does, or did, about a record or an intent.
    UndoState {
        Pending = "pending",
        Restored = "restored",
        Changed = "changed",
        InDoubt = "in_doubt",
        Running = "running",
        Irreversible = "irreversible",
        Blocked = "blocked",
        Failed = "failed",
        Kept = "kept",
        Deferred = "deferred",
        Unchecked = "unchecked",
        LeftOut = "left_out",
    }

    /// How a check of `qgate doctor` has ended.
    CheckResult {
        Ok = "ok",
        Problem = "problem",
        Warning = "warning",
        NotTried = "not_tried",
    }

    /// Where an intent is in its life cycle.
    Phase {
        Held = "held",
        Allowed = "allowed",
        Claimed = "claimed",
        InDoubt = "in_doubt",
        Succeeded = "succeeded",
        Delivered = "delivered",
        Failed = "failed",
        Blocked = "blocked",
        Rejected = "rejected",
        Cancelled = "cancelled",
        Superseded = "superseded",
        Expired = "expired",
    }

    /// The status of an intent, which is less specific than its phase.
    Status {
        PendingApproval = "pending_approval",
        Approved = "approved",
        Scheduled = "scheduled",
        InDoubt = "in_doubt",
        Succeeded = "succeeded",
        Delivered = "delivered",
        Failed = "failed",
        Blocked = "blocked",
        DuplicateBlocked = "duplicate_blocked",
        Expired = "expired",
    }

    /// What an open intent waits for.
    WaitKind {
        Read = "read",
        People = "people",
        Nobody = "nobody",
        Caller = "caller",
        Turn = "turn",
        Freeze = "freeze",
        SuspendedAgent = "suspended_agent",
        Target = "target",
        Resolution = "resolution",
    }

    /// What a policy or one of its rules decided.
    Outcome {
        Allow = "allow",
        Hold = "hold",
        Block = "block",
        Duplicate = "duplicate",
    }

    /// How much a failed execution or request has changed.
    Effect {
        None = "none",
        Partial = "partial",
        Unknown = "unknown",
    }

    /// The status of an execution order.
    OrderStatus {
        Scheduled = "scheduled",
        Succeeded = "succeeded",
        Failed = "failed",
        Expired = "expired",
        InDoubt = "in_doubt",
        GivenBack = "given_back",
    }

    /// The role of an agent or a person.
    Role {
        Agent = "agent",
        Worker = "worker",
        Reviewer = "reviewer",
        Auditor = "auditor",
        Operator = "operator",
        Admin = "admin",
    }

    /// Whether an agent or a person may use the gate.
    AgentStatus {
        Active = "active",
        Suspended = "suspended",
        Revoked = "revoked",
    }

    /// Whether a node votes in its cluster.
    NodeRole {
        Voter = "voter",
        Learner = "learner",
    }

    /// The result of a look-up.
    LookupStatus {
        Found = "found",
        NotFound = "not_found",
        Failed = "failed",
    }

    /// Whether the gate has read an intent's records at the target.
    PreviewState {
        Claimed = "claimed",
        Pending = "pending",
        Observed = "observed",
        Failed = "failed",
        Redacted = "redacted",
    }

    /// The state of a standing approval or a delegation.
    GrantState {
        Pending = "pending",
        Active = "active",
        UsedUp = "used_up",
        Expired = "expired",
        Revoked = "revoked",
    }

    /// The status of a notification.
    DeliveryStatus {
        Pending = "pending",
        Delivered = "delivered",
        Failed = "failed",
    }
}

/// Reads a name from borrowed text, so that a known name needs no allocation.
struct NameVisitor<T>(fn(&str) -> T);

impl<T> Visitor<'_> for NameVisitor<T> {
    type Value = T;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a string")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<T, E> {
        Ok((self.0)(text))
    }
}

#[cfg(test)]
mod tests {
    use super::Phase;

    #[test]
    fn known_and_unknown_names_survive_a_round_trip() {
        let text = r#"["in_doubt","paused","Held","a\"b"]"#;
        let phases: Vec<Phase> = serde_json::from_str(text).unwrap();
        let other = |name: &str| Phase::Other(name.into());
        assert_eq!(phases, [Phase::InDoubt, other("paused"), other("Held"), other("a\"b")]);
        assert_eq!(serde_json::to_string(&phases).unwrap(), text);
        assert!(serde_json::from_str::<Phase>("1").is_err());
    }
}
