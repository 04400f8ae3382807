//! What an intent asks of budgets and order rules, in the form that travels in the log.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::Digest;
use types::uuid::is_uuid_with_letters;

use super::quantity::Quantity;

/// What an intent asks of one account.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Charge {
    /// The account: see [`AccountGroup::account`].
    #[n(0)]
    pub account: Digest,
    /// The values of the key, for people. Empty for a budget without `per`.
    #[n(1)]
    pub key: String,
    /// The amount. Zero for distinct values and for an order rule.
    #[n(2)]
    pub amount: Quantity,
    /// The limit; `None` for an order rule, and where `max` could not be evaluated.
    #[n(3)]
    pub max: Option<Quantity>,
    /// For `distinct`: the [digest](AccountGroup::value) of each value, sorted.
    #[cbor(n(4), skip_if = "Vec::is_empty")]
    pub values: Vec<Digest>,
    /// From feature level 16 on: the accounts that the key had while the letter case of its UUIDs
    /// mattered. Their bookings count until they expire, and they get no new ones.
    #[cbor(n(5), skip_if = "Vec::is_empty")]
    pub former_accounts: Vec<Digest>,
}

impl Charge {
    /// All accounts whose bookings count for its key.
    pub fn accounts(&self) -> impl Iterator<Item = &Digest> {
        core::iter::once(&self.account).chain(&self.former_accounts)
    }

    /// Whether it has a UUID and is from below feature level 16, so that it knows only one of the
    /// accounts of its key.
    #[must_use]
    pub fn lacks_accounts(&self) -> bool {
        self.former_accounts.is_empty()
            && self.key.split(',').map(str::trim).any(is_uuid_with_letters)
    }
}

/// What an intent leaves behind for the order rules of later intents.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Mark {
    /// The account that it is booked in.
    #[n(0)]
    pub account: Digest,
    /// The longest window of a rule that looks for it.
    #[n(1)]
    pub keeps_ms: u64,
    /// Whether it is booked when the intent has succeeded, instead of when it is allowed.
    #[n(2)]
    pub needs_success: bool,
}

/// Identifies a budget or an order rule in every version of a policy. It is the start of each of
/// its accounts, so that they can be listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct AccountGroup(pub [u8; 8]);

impl AccountGroup {
    pub(super) fn from_parts(parts: &[&[u8]]) -> Self {
        Self::from_account(&Digest::of_parts(parts))
    }

    /// The group that an account belongs to.
    #[must_use]
    pub fn from_account(account: &Digest) -> Self {
        Self(core::array::from_fn(|index| account.0[index]))
    }

    /// The account of a key, given as the canonical forms of its values.
    #[must_use]
    pub fn account(self, key: &[String]) -> Digest {
        let parts: Vec<&[u8]> = key.iter().map(String::as_bytes).collect();
        self.starting(Digest::of_parts(&parts))
    }

    /// Identifies a distinct value in one of its accounts, given in its canonical form.
    #[must_use]
    pub fn value(self, account: &Digest, value: &str) -> Digest {
        self.starting(Digest::of_parts(&[&account.0, value.as_bytes()]))
    }

    /// The account of intents whose key could not be evaluated. `hold_after` takes its marks for
    /// marks of every key.
    #[must_use]
    pub fn unknown_key(self) -> Digest {
        self.starting(Digest([0; 32]))
    }

    fn starting(self, mut digest: Digest) -> Digest {
        digest.0[..self.0.len()].copy_from_slice(&self.0);
        digest
    }
}
