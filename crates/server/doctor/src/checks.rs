//! The results for one destination, channel, sink or backup on one node.
//!
//! Invariant: a planned check that got no result is reported as not tried.

use api::{CheckResult, DoctorCheck};

pub(crate) const SECRETS: &str = "secrets";
pub(crate) const ADDRESS: &str = "address";
pub(crate) const CONNECTION: &str = "connection";
pub(crate) const TLS: &str = "tls";
pub(crate) const LOGIN: &str = "login";

/// The checks of one thing.
pub(crate) struct Checks {
    kind: &'static str,
    name: Option<String>,
    /// In the order in which they run.
    planned: Vec<&'static str>,
    results: Vec<DoctorCheck>,
    /// The results of earlier parts.
    earlier: Vec<DoctorCheck>,
    /// Why the remaining checks were not tried, if no problem explains it.
    stopped_because: Option<&'static str>,
}

impl Checks {
    pub(crate) fn new(kind: &'static str, name: Option<&str>) -> Self {
        let name = name.map(str::to_owned);
        let (planned, results, earlier) = (Vec::new(), Vec::new(), Vec::new());
        Self { kind, name, planned, results, earlier, stopped_because: None }
    }

    /// Ends the checks so far, so that the same ones can be planned for another host.
    pub(crate) fn begin_part(&mut self) {
        let why = self.stopped_because.take().unwrap_or("an earlier check has failed");
        for check in self.pending() {
            self.skip(check, why);
        }
        self.planned.clear();
        self.earlier.append(&mut self.results);
    }

    /// Plans the checks whose conditions are true.
    pub(crate) fn plan(&mut self, checks: &[(&'static str, bool)]) {
        self.planned.extend(checks.iter().filter(|(_, applies)| *applies).map(|(name, _)| name));
    }

    pub(crate) fn is_planned(&self, check: &str) -> bool {
        self.planned.contains(&check)
    }

    /// Records the success of those checks that are planned.
    pub(crate) fn pass(&mut self, checks: &[&str]) {
        for check in checks {
            if self.is_planned(check) {
                self.pass_with(check, "");
            }
        }
    }

    pub(crate) fn pass_with(&mut self, check: &str, message: impl Into<String>) {
        self.add(check, CheckResult::Ok, message.into());
    }

    pub(crate) fn skip(&mut self, check: &str, why: impl Into<String>) {
        self.add(check, CheckResult::NotTried, why.into());
    }

    /// Records a problem, and returns it so that SQL can be added.
    pub(crate) fn fail(
        &mut self,
        check: &str,
        message: impl Into<String>,
        cure: impl Into<String>,
    ) -> &mut DoctorCheck {
        let added = self.add(check, CheckResult::Problem, message.into());
        added.cure = Some(cure.into());
        added
    }

    /// The same for a warning.
    pub(crate) fn warn(
        &mut self,
        check: &str,
        message: impl Into<String>,
        cure: impl Into<String>,
    ) -> &mut DoctorCheck {
        let added = self.fail(check, message, cure);
        added.result = CheckResult::Warning;
        added
    }

    /// Gives the reason why no further check will be tried.
    pub(crate) fn stop(&mut self, why: &'static str) {
        self.stopped_because.get_or_insert(why);
    }

    pub(crate) fn has_problem(&self) -> bool {
        self.results.iter().any(|one| one.result == CheckResult::Problem)
    }

    /// The planned checks that have no result yet.
    pub(crate) fn pending(&self) -> Vec<&'static str> {
        let is_open = |check: &&str| self.results.iter().all(|one| one.check != *check);
        self.planned.iter().copied().filter(is_open).collect()
    }

    pub(crate) fn finish(mut self) -> Vec<DoctorCheck> {
        self.begin_part();
        // A check has passed only if it has for every host.
        let failed = self.earlier.iter().filter(|one| one.result != CheckResult::Ok);
        let failed = Vec::from_iter(failed.map(|one| one.check.clone()));
        self.earlier.retain(|one| {
            one.result != CheckResult::Ok || !one.message.is_empty() || !failed.contains(&one.check)
        });
        self.earlier
    }

    fn add(&mut self, check: &str, result: CheckResult, message: String) -> &mut DoctorCheck {
        let position = self.results.len();
        self.results.push(DoctorCheck::new(
            self.kind,
            self.name.as_deref(),
            check,
            result,
            message,
        ));
        &mut self.results[position]
    }
}
