//! Failures of commands: what, why, what next, and the exit code that scripts branch on.
//!
//! Invariant: a decision of the gate is no failure. It is printed as an answer, whatever its code.

use std::fmt;
use std::process::ExitCode;

use client::{Error, Refusal, Verdict};
use serde_json::{Value, json};

/// Exit codes. Part of the interface: never renumbered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    /// Done.
    Done = 0,
    /// Refused, or a lint found something.
    Refused = 1,
    /// The command line or a file of the caller is invalid.
    Usage = 2,
    /// No answer.
    Unreachable = 3,
    /// A node answered, but the cluster has no quorum.
    NoQuorum = 4,
    /// A node's disk is full: a restart does not help before there is free space.
    DiskFull = 5,
    /// With `--exit-decision`: people decide.
    Held = 10,
    /// It must not run.
    Blocked = 11,
    /// It was asked for before.
    Duplicate = 12,
    /// With `--exit-decision`: it is allowed, but must not run now.
    HeldBack = 13,
    /// The wait of `intent wait`, or that of `--exit-decision` for a preview, has ended.
    TimedOut = 14,
    /// The execution failed.
    Failed = 15,
    /// With `intent wait`: the outcome of the execution is unknown.
    InDoubt = 16,
    /// An undo or a rollback has not restored everything.
    Incomplete = 17,
}

impl Exit {
    /// The code of a decision: 0 unless the caller asked.
    pub fn of_verdict(verdict: Verdict, exit_decision: bool) -> Self {
        match verdict {
            _ if !exit_decision => Self::Done,
            Verdict::Allowed => Self::Done,
            Verdict::Held => Self::Held,
            Verdict::Blocked => Self::Blocked,
            Verdict::Duplicate => Self::Duplicate,
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

/// Why a command did not do what it was asked for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// For scripts.
    pub exit: Exit,
    /// What went wrong and why; one line.
    pub what: String,
    /// What to do now.
    pub next: Option<String>,
    /// What the gate answered, where it refused.
    pub refusal: Option<Box<Refusal>>,
}

/// What every command ends with.
pub type Outcome = Result<Exit, Failure>;

impl Failure {
    /// A request that was refused, or a check that failed.
    pub fn refused(what: impl Into<String>) -> Self {
        Self { exit: Exit::Refused, what: what.into(), next: None, refusal: None }
    }

    /// An invalid command line.
    pub fn usage(what: impl Into<String>) -> Self {
        Self { exit: Exit::Usage, what: what.into(), next: None, refusal: None }
    }

    /// A node that stopped because its disk is full.
    pub fn disk_full(what: impl Into<String>) -> Self {
        Self { exit: Exit::DiskFull, ..Self::refused(what) }
    }

    /// For programs: as `--output json` prints it on stderr.
    pub fn to_json(&self) -> Value {
        let refusal = self.refusal.as_deref();
        json!({
            "error": self.what,
            "next": self.next,
            "exit": self.exit as u8,
            "status": refusal.map(|refusal| refusal.status),
            "code": refusal.and_then(|refusal| refusal.code.as_deref()),
            "request_id": refusal.and_then(|refusal| refusal.request_id.as_deref()),
            "body": refusal.map(|refusal| &refusal.body),
        })
    }

    /// Adds what the user can do about it.
    pub fn next(mut self, next: impl Into<String>) -> Self {
        self.next = Some(next.into());
        self
    }
}

impl Failure {
    /// Says what to do if the gate does not know the name or id.
    pub fn next_if_unknown(self, next: impl Into<String>) -> Self {
        match &self.refusal {
            Some(refusal) if refusal.status == 404 => self.next(next),
            _ => self,
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "error: {}", self.what)?;
        match &self.next {
            Some(next) => write!(f, "\n next: {next}"),
            None => Ok(()),
        }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let mut what = error.to_string();
        let (exit, next) = match &error {
            Error::Unreachable(tried)
                if !tried.is_empty() && tried.iter().all(|one| one.what.starts_with("TLS ")) =>
            {
                (Exit::Unreachable, None)
            }
            Error::Unreachable(tried) if tried.iter().any(|one| one.may_have_changed) => {
                (Exit::Unreachable, Some(RUN_AGAIN.into()))
            }
            Error::Unreachable(_) => (
                Exit::Unreachable,
                Some("start a node (`qgate dev`), or name one that runs with --endpoint".into()),
            ),
            // If an earlier attempt has an unknown outcome, this is not a refusal.
            Error::NoQuorum(refusal)
                if refusal.is("archive_unavailable") && refusal.open_key.is_none() =>
            {
                what = refusal.to_string();
                (Exit::Refused, Some(next_without_archive(refusal)))
            }
            Error::NoQuorum(refusal) => (Exit::NoQuorum, Some(next_without_quorum(refusal))),
            Error::Refused(refusal) => (Exit::Refused, next_after(refusal)),
            Error::NotAGate { .. } => (
                Exit::Refused,
                Some("check --endpoint: something else listens at this address".into()),
            ),
            Error::Endpoint(_) | Error::BadKey => (Exit::Usage, None),
            Error::Setup(_) => (Exit::Refused, None),
        };
        let next = error.open_key().map(next_if_open).or(next);
        let refusal = match error {
            Error::Refused(refusal) | Error::NoQuorum(refusal) => Some(refusal),
            _ => None,
        };
        Self { exit, what, next, refusal }
    }
}

/// For changes without a key: they set a value, so a second run changes nothing more.
const RUN_AGAIN: &str = "the outcome is unknown: run the same command again to learn it";

/// Another run would draw another key, and make the change a second time.
fn next_if_open(key: &str) -> String {
    let flag = crate::shell::option("idempotency-key", key);
    format!("the outcome is unknown: run the same command with {flag} to learn it")
}

fn next_without_quorum(refusal: &Refusal) -> String {
    if refusal.details().outcome == Some(api::Effect::Unknown) {
        return RUN_AGAIN.into();
    }
    if refusal.message.contains(api::STALE_READ_ADVICE) {
        return "add `--consistency stale`, or see what is wrong with `qgate cluster status`"
            .into();
    }
    "see what is wrong with `qgate cluster status`, then run the command again".into()
}

fn next_without_archive(refusal: &Refusal) -> String {
    let id = refusal.request_id.as_ref().map(|id| format!("; the request id is {id}"));
    format!(
        "ask an operator to check the archive on {}{}",
        refusal.endpoint,
        id.unwrap_or_default()
    )
}

fn next_after(refusal: &Refusal) -> Option<String> {
    let next = match (refusal.code.as_deref(), refusal.status) {
        (Some("approval_digest_mismatch" | "digest_required" | "policy_changed"), _) => {
            "review the intent again with `qgate intent show`, then pass its digest with --digest"
        }
        (Some("cluster_change_refused"), _) => {
            "see the nodes and voters with `qgate cluster status`"
        }
        (Some("quota_exceeded"), _) => {
            "run it again after that time, or ask an admin to raise it with `qgate quota set`"
        }
        (Some("approval_not_needed"), _) => "see who is still needed with `qgate intent show`",
        (Some("delegation_not_found"), _) => "see who has delegated with `qgate delegation list`",
        (Some("self_approval"), _) => "ask another reviewer",
        (Some("policy_version_mismatch"), _) => {
            "see what is in force with `qgate policy list`, then apply with its version"
        }
        (Some("settings_version_mismatch"), _) => {
            "see what is in force with `qgate destination list --output json` or `qgate channel \
             list --output json`, then name its version"
        }
        (Some("agent_inactive"), _) if says_revoked(refusal) => {
            "ask an admin to run `qgate agent register` or `qgate person add`: a revocation is \
             permanent"
        }
        (Some("agent_inactive"), _) => "ask a reviewer or an admin to run `qgate agent resume`",
        (_, 401) => "name a valid API key with --key or QGATE_API_KEY, or use a context with one",
        (Some("intent_restricted"), _) => "see who is in which group with `qgate group list`",
        (_, 403) => "use a key with the role that this needs",
        (_, 429) => "wait a moment, then run the command again",
        _ => return None,
    };
    Some(next.to_owned())
}

fn says_revoked(refusal: &Refusal) -> bool {
    refusal.details().status.as_deref() == Some(api::AgentStatus::Revoked.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn decisions_map_to_codes_only_when_asked() {
        let cases = [
            (Verdict::Allowed,   0, 0),
            (Verdict::Held,      0, 10),
            (Verdict::Blocked,   0, 11),
            (Verdict::Duplicate, 0, 12),
        ];
        for (verdict, usual, asked) in cases {
            assert_eq!(Exit::of_verdict(verdict, false) as u8, usual, "{verdict:?}");
            assert_eq!(Exit::of_verdict(verdict, true) as u8, asked, "{verdict:?}");
        }
    }

    fn refusal(status: u16, code: &str, body: Value) -> Box<Refusal> {
        Box::new(Refusal {
            endpoint: "http://a:1".into(),
            status,
            code: Some(code.into()),
            message: "why".into(),
            request_id: None,
            body,
            open_key: None,
        })
    }

    #[test]
    fn unavailable_archive_is_a_refusal_with_a_request_id() {
        let mut refusal = refusal(503, "archive_unavailable", json!({}));
        refusal.request_id = Some("req-7".into());
        let failure = Failure::from(Error::NoQuorum(refusal));
        assert_eq!(failure.exit, Exit::Refused);
        assert_eq!(failure.what, "why (503 archive_unavailable)");
        assert!(failure.next.unwrap().ends_with("http://a:1; the request id is req-7"));
    }

    #[test]
    fn only_a_read_without_a_majority_is_offered_stale_data() {
        for (message, is_offered) in [(api::STALE_READ_ADVICE, true), ("no leader", false)] {
            let mut refusal = refusal(503, "no_quorum", json!({}));
            refusal.message = message.into();
            let next = Failure::from(Error::NoQuorum(refusal)).next.unwrap();
            assert_eq!(next.contains("--consistency stale"), is_offered, "{next}");
        }
    }

    #[test]
    fn every_error_of_the_client_has_its_code_and_most_say_what_next() {
        let unknown = json!({"outcome": "unknown"});
        let cases = [
            (Error::Unreachable(Vec::new()), 3, "qgate dev"),
            (Error::NoQuorum(refusal(503, "no_quorum", json!({}))), 4, "cluster status"),
            (Error::NoQuorum(refusal(503, "outcome_unknown", unknown)), 4, "same command again"),
            (Error::Refused(refusal(401, "unauthorized", json!({}))), 1, "QGATE_API_KEY"),
            (Error::Refused(refusal(403, "self_approval", json!({}))), 1, "another reviewer"),
            (
                Error::Refused(refusal(409, "cluster_change_refused", json!({}))),
                1,
                "cluster status",
            ),
            (Error::Refused(refusal(404, "not_found", json!({}))), 1, ""),
            (
                Error::Refused(refusal(403, "agent_inactive", json!({"status": "suspended"}))),
                1,
                "resume",
            ),
            (
                Error::Refused(refusal(403, "agent_inactive", json!({"status": "revoked"}))),
                1,
                "register",
            ),
            (Error::BadKey, 2, ""),
        ];
        for (error, code, next) in cases {
            let failure = Failure::from(error);
            assert_eq!(failure.exit as u8, code, "{failure}");
            assert!(failure.next.unwrap_or_default().contains(next), "{next}");
        }
    }

    #[test]
    fn what_is_not_there_is_looked_for_in_its_list() {
        let list = "see which there are with `qgate policy list`";
        for (status, code, expected) in [(404, "not_found", list), (401, "unauthorized", "--key")] {
            let refused = Error::Refused(refusal(status, code, json!({})));
            let next = Failure::from(refused).next_if_unknown(list).next;
            assert!(next.as_deref().unwrap_or_default().contains(expected), "{next:?}");
        }
    }

    #[test]
    fn programs_get_what_the_gate_said() {
        let refused = Error::Refused(refusal(409, "not_allowed", json!({"phase": "held"})));
        let shown = Failure::from(refused).to_json();
        assert_eq!((&shown["exit"], &shown["status"]), (&json!(1), &json!(409)));
        assert_eq!(
            (&shown["code"], &shown["body"]["phase"]),
            (&json!("not_allowed"), &json!("held"))
        );
        let usage = Failure::usage("no such file").next("name another").to_json();
        assert_eq!((&usage["exit"], &usage["next"]), (&json!(2), &json!("name another")));
    }
}
