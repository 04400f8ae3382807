//! Parts of refusal messages that depend on a status, a phase or a profile.

use alloc::string::String;

use policy::ProfileFault;
use types::Phase;

/// What can be done about a suspended or revoked principal.
#[must_use]
pub fn what_next(status: &str) -> &'static str {
    match status {
        "suspended" => "; an admin can resume it",
        "revoked" => " permanently; an admin can register another",
        _ => "",
    }
}

/// What an intent needs that cannot be decided any more.
pub(crate) fn waits(phase: Phase) -> String {
    let for_what = match phase {
        Phase::InDoubt => "waits for a person to resolve it (`qgate intent resolve`)",
        Phase::Allowed => "needs no approval any more, only to be run",
        Phase::Claimed => "needs no approval any more: it is being run",
        _ => "cannot be decided any more",
    };
    alloc::format!("{} and {for_what}", phase.name())
}

pub(crate) fn profile_says(fault: &ProfileFault) -> String {
    match fault {
        ProfileFault::Required { required } => {
            alloc::format!("policy asks for a typed profile; send `profile`: \"{required}\"")
        }
        ProfileFault::Mismatch { required, sent } => {
            alloc::format!("policy asks for profile {required}, not {sent}; send that one")
        }
        ProfileFault::Invalid { profile, messages } => {
            alloc::format!("metadata does not fit profile {profile}: {}", messages.join("; "))
        }
    }
}
