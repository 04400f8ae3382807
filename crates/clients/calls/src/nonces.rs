//! The nonces of claims whose submits got no answer.
//!
//! Such a submit may have claimed its intent. A repeat with the same nonce gets that order, where
//! any other would find a call in doubt that never ran.
//! Invariant: no two submits in flight have the same nonce.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};

use crate::limits::CALLS_MAX;

/// The unanswered nonces, oldest first.
#[derive(Clone, Default)]
pub struct Nonces(Arc<Mutex<VecDeque<Nonce>>>);

pub(crate) struct Nonce {
    /// The digest of the call that it is for.
    call: [u8; 32],
    pub(crate) value: String,
}

impl Nonces {
    /// The nonce of an equal call that got no answer, or else a new one.
    pub(crate) fn take(&self, call: &str) -> Nonce {
        let call: [u8; 32] = Sha256::digest(call).into();
        let mut unanswered = self.0.lock();
        let earlier = unanswered.iter().position(|nonce| nonce.call == call);
        let earlier = earlier.and_then(|at| unanswered.remove(at));
        earlier.unwrap_or_else(|| Nonce { call, value: client::fresh_key() })
    }

    /// Keeps the nonce of a submit whose order, if there is one, was not used.
    pub(crate) fn keep(&self, nonce: Nonce) {
        let mut unanswered = self.0.lock();
        if unanswered.len() >= CALLS_MAX {
            unanswered.pop_front();
        }
        unanswered.push_back(nonce);
    }
}
