//! The forms that are encoded or decoded directly.
//!
//! A structure is listed with all its fields in the order of their numbers, so a new field does not
//! compile until it is added here. The tests compare every form with its derived implementation.

use alloc::vec::Vec;

use policy::Finding;
use types::codec::encode_into;

use super::{ARRAY, NULL, Put, Take, put_array, put_fields, take_derived, take_head};
use crate::audit::LeafBody;
use crate::command::Command;

/// The numbers of the variants that are not left to the derived implementations.
const COMMAND_SUBMIT: u8 = 2;
const FINDING_KEYS: u8 = 4;
const LEAF_SUBMITTED: u8 = 1;

/// Passes the lists of forms to the three macros `wrappers`, `structures` and `derived`.
///
/// `name as Flag` is a field that is left out while it is false, and `[Unused]` after a field
/// stands for a number that no field has.
macro_rules! forms {
    () => {
        wrappers! {
            types::AgentId, types::Digest, types::ExecutionId, types::IntentId, types::KeyId,
            types::LogIndex, types::LogTime, types::NamespaceId, types::Salt, types::StandingId
        }
        structures! {
            crate::command::Envelope { request, credential, namespace, request_key, command }
            crate::command::RequestKey { digest, body }
            crate::command::Submit {
                intent, request_digest, salt, proposal, payload, facts, joins, context, claim,
                refuses_twins, shadow, trace
            }
            types::Proposal {
                destination, action, trigger, policy, payload_kind, payload_digest, payload_type,
                record_count_claim, value_usd_micros, sensitivity_tags, idempotency_key,
                on_behalf_of, expires_in_ms, metadata, profile, peer_spelling, undoes,
                on_behalf_of_verified
            }
            policy::Facts {
                policy_version, set_digest, rules_digest, record_count, claimed_count, covered,
                peer_uncovered, trigger_unmatched, policy_missing, payload_fault, findings, risk,
                destinations_version, profile_fault, environment, wants_rows as Flag, order_key,
                shape, evidence, counted, bounds, by_value
            }
            policy::ScopeFacts { scope, environment, findings, applies }
            policy::KeyFact { fingerprint, path, shown }
            policy::ApprovalRule {
                count, all_of, excludes_revisers as Flag, requires_digest as Flag
            }
            types::Risk { score_hundredths, level, factors }
            crate::rows::Head {
                id, revision, agent, credential, phase, submitted_at, expires_at, request_digest,
                approval, decided, effect, was_allowed, has_windows, first_leaf, changed_index,
                changed_at, attempts, execution, runs_by [Unused] [Unused], link, allowed_at,
                number, undone_by, order_key, join_key, revised, standing, escalated_at,
                rejected_through, booked_at, counts_in_shadow
            }
            crate::rows::ApprovalState { rule, votes, digest, digests, involved }
            crate::rows::Decided { at, by, name, reason, rejection }
            crate::rows::Decision {
                outcome, reasons, policy_version, policy_digest, rules_digest, at, destination,
                rows, rate_limit_ends_at, grounds
            }
            crate::rows::WindowRow { first, window_ms, since, ends_at }
            crate::rows::AgentSubmit { intent, at }
            crate::audit::leaf::Leaf {
                version, sequence, index, position, time, namespace, actor, intent, body, previous
            }
        }
        derived! {
            policy::Applies, policy::BoundsCheck, policy::Evidence, policy::GroupNeed,
            policy::ProfileFault, policy::ScopeRef, policy::Shape, types::Effect, types::Outcome,
            types::PayloadKind, types::Phase, types::Reason, types::RiskLevel, types::TraceContext,
            crate::Factor, crate::Grounds, crate::Involved, crate::LeafReason, crate::LinkMark,
            crate::Redaction, crate::Rejection, crate::SubmitClaim, crate::Vote
        }
    };
}
#[cfg(test)]
pub(super) use forms;

/// Types that are encoded as their only field.
macro_rules! wrappers {
    ($($name:ty),+) => {$(
        impl Put for $name {
            #[inline]
            fn put(&self, out: &mut Vec<u8>) {
                self.0.put(out);
            }
        }

        impl Take for $name {
            #[inline]
            fn take(input: &mut &[u8]) -> Option<Self> {
                Take::take(input).map(Self)
            }
        }
    )+};
}

/// Types that are encoded as an array of their fields.
macro_rules! structures {
    ($($name:ty { $($field:ident $(as $form:ident)? $([$gap:ident])*),+ })+) => {$(
        impl Put for $name {
            fn put(&self, out: &mut Vec<u8>) {
                let Self { $($field),+ } = self;
                $($(let $field = $form(*$field);)?)+
                put_fields!(out, [$($field, $($gap,)*)+]);
            }
        }

        impl Take for $name {
            fn take(input: &mut &[u8]) -> Option<Self> {
                let mut left = take_head(input, ARRAY)?;
                $(
                    let $field = take_field(input, &mut left)?;
                    $(let $form($field) = $field;)?
                    $(let $gap = take_field(input, &mut left)?;)*
                )+
                if left > 0 {
                    return None;
                }
                Some(Self { $($field),+ })
            }
        }
    )+};
}

/// Types that are rare or small, and are left to their derived implementations.
macro_rules! derived {
    ($($name:ty),+) => {$(
        impl Put for $name {
            fn put(&self, out: &mut Vec<u8>) {
                encode_into(out, self);
            }
        }

        impl Take for $name {
            fn take(input: &mut &[u8]) -> Option<Self> {
                take_derived(input)
            }
        }
    )+};
}

forms!();

/// The next field of a structure that has `left` more fields in the input.
#[inline]
fn take_field<T: Take>(input: &mut &[u8], left: &mut u64) -> Option<T> {
    if *left == 0 {
        return T::absent();
    }
    *left -= 1;
    T::take(input)
}

/// The start of a variant that has this many fields.
const fn variant(number: u8, fields: u8) -> [u8; 3] {
    [ARRAY | 2, number, ARRAY | fields]
}

/// A field with `skip_if = "is_false"`.
struct Flag(bool);

impl Put for Flag {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
    }

    fn is_absent(&self) -> bool {
        !self.0
    }
}

impl Take for Flag {
    fn take(input: &mut &[u8]) -> Option<Self> {
        bool::take(input).map(Self)
    }

    fn absent() -> Option<Self> {
        Some(Self(false))
    }
}

/// A number that no field has.
struct Unused;

impl Put for Unused {
    fn put(&self, out: &mut Vec<u8>) {
        out.push(NULL);
    }

    fn is_absent(&self) -> bool {
        true
    }
}

impl Take for Unused {
    fn take(input: &mut &[u8]) -> Option<Self> {
        (*input.split_off_first()? == NULL).then_some(Self)
    }

    fn absent() -> Option<Self> {
        Some(Self)
    }
}

impl Put for Command {
    fn put(&self, out: &mut Vec<u8>) {
        let Self::Submit(submit) = self else { return encode_into(out, self) };
        out.extend_from_slice(&variant(COMMAND_SUBMIT, 1));
        submit.put(out);
    }
}

impl Take for Command {
    fn take(input: &mut &[u8]) -> Option<Self> {
        *input = input.strip_prefix(&variant(COMMAND_SUBMIT, 1))?;
        Take::take(input).map(Self::Submit)
    }
}

impl Put for Finding {
    fn put(&self, out: &mut Vec<u8>) {
        let Self::Keys(keys, None) = self else { return encode_into(out, self) };
        out.extend_from_slice(&variant(FINDING_KEYS, 1));
        keys.put(out);
    }
}

impl Take for Finding {
    fn take(input: &mut &[u8]) -> Option<Self> {
        let Some(rest) = input.strip_prefix(&variant(FINDING_KEYS, 1)) else {
            return take_derived(input);
        };
        *input = rest;
        Some(Self::Keys(Take::take(input)?, None))
    }
}

impl Put for LeafBody {
    fn put(&self, out: &mut Vec<u8>) {
        let Self::Submitted {
            phase,
            destination,
            policy,
            payload,
            proposal,
            policy_version,
            policy_digest,
            rules_digest,
            reasons,
            approval_digest,
            approvals_needed,
            windows,
            expires_at,
            credential,
        } = self
        else {
            return encode_into(out, self);
        };
        put_array(out, 2);
        LEAF_SUBMITTED.put(out);
        put_fields!(
            out,
            [
                phase,
                destination,
                policy,
                payload,
                proposal,
                policy_version,
                policy_digest,
                rules_digest,
                reasons,
                approval_digest,
                approvals_needed,
                windows,
                expires_at,
                credential
            ]
        );
    }
}

impl Take for LeafBody {
    fn take(input: &mut &[u8]) -> Option<Self> {
        take_derived(input)
    }
}
