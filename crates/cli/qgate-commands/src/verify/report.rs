//! The results of checks: shown to people as they come, to programs at the end.

use client::Error;
use qgate_terminal::failure::Exit;
use qgate_terminal::output::{Output, harmless, json as print_json};
use serde_json::{Value, json};

/// What a check saw if it passed.
pub(super) type Finding = Result<String, NotPassed>;

/// Why a check did not pass.
#[derive(Debug)]
pub(super) enum NotPassed {
    Failed(String),
    /// Nothing wrong was seen, and not enough to pass.
    NotTestable(String),
}

/// A request that ends in an error fails its check, unless the cluster has a right to refuse it.
impl From<Error> for NotPassed {
    fn from(error: Error) -> Self {
        match &error {
            Error::Refused(refusal) if refusal.status == 429 || refusal.is("frozen") => {
                Self::NotTestable(error.to_string())
            }
            _ => Self::Failed(error.to_string()),
        }
    }
}

/// Fails the check, with this text, unless something holds.
macro_rules! ensure {
    ($holds:expr, $($text:tt)+) => {
        if !$holds {
            return Err($crate::verify::report::NotPassed::Failed(format!($($text)+)));
        }
    };
}
pub(super) use ensure;

/// The results so far.
pub(super) struct Report {
    output: Output,
    /// Name, result and reason.
    checks: Vec<(&'static str, &'static str, String)>,
}

impl Report {
    pub(super) fn new(output: Output) -> Self {
        Self { output, checks: Vec::new() }
    }

    pub(super) fn add(&mut self, name: &'static str, finding: Finding) {
        let (result, reason) = match finding {
            Ok(reason) => ("pass", reason),
            Err(NotPassed::Failed(reason)) => ("fail", reason),
            Err(NotPassed::NotTestable(reason)) => ("not_testable", reason),
        };
        let shown = result.replace('_', " ");
        self.output.say(&format!("{name:<14}{shown:<14}{}", harmless(&reason)));
        self.checks.push((name, result, reason));
    }

    pub(super) fn add_if_missing(&mut self, name: &'static str, finding: Finding) {
        if self.checks.iter().all(|(known, ..)| *known != name) {
            self.add(name, finding);
        }
    }

    /// Prints the summary.
    pub(super) fn finish(self, is_strict: bool) -> Exit {
        let count = |result| self.checks.iter().filter(|check| check.1 == result).count();
        let [passed, failed, untested] = ["pass", "fail", "not_testable"].map(count);
        self.output.say(&format!("\n{passed} passed, {failed} failed, {untested} not testable"));
        if self.output.is_json() {
            let checks = self.checks.iter().map(|(name, result, reason)| {
                json!({ "check": name, "result": result, "reason": reason })
            });
            print_json(&json!({
                "checks": checks.collect::<Value>(),
                "passed": passed, "failed": failed, "not_testable": untested,
            }));
        }
        if failed > 0 || (is_strict && untested > 0) { Exit::Refused } else { Exit::Done }
    }
}
