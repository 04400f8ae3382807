//! The checks that enough people can approve what each rule holds, and an undo.

use api::{CheckResult, DoctorCheck, DoctorRequest};
use gate::{ApproverCount, Freshness, Shortage, UndoApprovers};
use ledger::query::{self, Read};
use types::NamespaceId;
use types::words::counted;

use crate::request::call::Authed;
use crate::response::problem::Problem;

const REGISTER: &str = "qgate person add NAME --email EMAIL";

/// What to count, in which namespace.
struct Census {
    namespace: NamespaceId,
    /// Whether to count for the rules, and for the undos of all destinations.
    is_complete: bool,
    /// Otherwise, the destinations whose undos to count for.
    destinations: Vec<String>,
    /// Whether people sign in at an identity provider. They are unknown until they first do.
    has_sign_on: bool,
}

/// Runs the checks that the request selects.
pub(super) async fn check(
    call: &Authed,
    request: &DoctorRequest,
) -> Result<Vec<DoctorCheck>, Problem> {
    let census = Census {
        namespace: call.namespace(),
        is_complete: request.is_for_everything() || request.reviewers == Some(true),
        destinations: request.destinations.clone(),
        has_sign_on: call.app.outside.issuers.provider.is_some(),
    };
    let gate = &call.app.gate;
    let unmet = if census.is_complete { gate.unmet_rules(census.namespace).await? } else { vec![] };
    let now = gate.now();
    let read = call.read_live(Freshness::LOCAL, move |state, _, _| {
        let count = ApproverCount::new(state, census.namespace, now)?;
        let mut checks = census.undos(state, &count)?;
        if census.is_complete {
            checks.extend(census.rules(state, &count, unmet)?);
        }
        Ok(checks)
    });
    Ok(read.await?.0)
}

impl Census {
    /// `unmet` has the unknown groups, and the rules that can be met alone but not together.
    fn rules(
        &self,
        state: &dyn Read,
        count: &ApproverCount<'_>,
        unmet: Vec<yaml_reader::Problem>,
    ) -> Result<Vec<DoctorCheck>, Problem> {
        let new =
            |result, message| DoctorCheck::new("policies", None, "reviewers", result, message);
        let set = query::policy_set(state, self.namespace)?;
        let (short, mut checks) = (count.rules(&set)?, Vec::new());
        for ((file, line), shortage) in &short {
            let message = format!("the rule at {file}:{line} {}", describe(shortage));
            checks.push(self.with_cure(new(CheckResult::Problem, message), shortage));
        }
        for yaml_reader::Problem { file, line, message, .. } in unmet {
            if !short.contains_key(&(file.clone(), line)) {
                let check = new(CheckResult::Problem, format!("{file}:{line}: {message}"));
                checks.push(check.with_cure("change the groups or the rule"));
            }
        }
        if checks.is_empty() {
            let people = counted(count.people()?, "known approver");
            checks.push(new(CheckResult::Ok, format!("every rule can be met, with {people}")));
        }
        for group in query::groups(state, self.namespace)? {
            if !group.claims.is_empty() {
                let why = format!(
                    "the group `{}` is assumed to be large enough, because only the identity \
                     provider knows its members",
                    group.name
                );
                checks.push(new(CheckResult::NotTried, why));
            }
        }
        Ok(checks)
    }

    fn undos(
        &self,
        state: &dyn Read,
        count: &ApproverCount<'_>,
    ) -> Result<Vec<DoctorCheck>, Problem> {
        let Some(head) = query::settings_head(state, self.namespace)?.destinations else {
            return Ok(Vec::new());
        };
        let all = state.destinations(self.namespace, head.version)?;
        let (set, mut checks) = (query::policy_set(state, self.namespace)?, Vec::new());
        for one in all.iter().filter(|one| one.reads_rows()) {
            if !self.is_complete && !self.destinations.contains(&one.name) {
                continue;
            }
            let new = |result, message: String| {
                DoctorCheck::new("destination", Some(&one.name), "undo_reviewers", result, message)
            };
            checks.push(match count.undo(&set, &all, one)? {
                UndoApprovers::Enough(unfit) if unfit.is_empty() => {
                    new(CheckResult::Ok, String::new())
                }
                UndoApprovers::Enough(unfit) => new(
                    CheckResult::Ok,
                    format!(
                        "somebody other than {} must start an undo, because neither its starter \
                         nor an API key that the starter has created can approve it",
                        unfit.join(" or ")
                    ),
                ),
                UndoApprovers::TooFew(shortage) => {
                    let message = format!("an undo {}", describe(&shortage));
                    self.with_cure(new(CheckResult::Problem, message), &shortage)
                }
            });
        }
        Ok(checks)
    }

    fn with_cure(&self, check: DoctorCheck, shortage: &Shortage) -> DoctorCheck {
        let missing = shortage.needed.saturating_sub(shortage.possible).max(1);
        let more = counted(missing, "more reviewer");
        let groups = Vec::from_iter(shortage.groups.iter().chain(&shortage.visible_to).cloned());
        if !groups.is_empty() {
            let groups = groups.join("`, `");
            let how = "in the group's file, or with `qgate group put`";
            return check.with_cure(format!("add {more} to `{groups}` {how}"));
        }
        if self.has_sign_on {
            let cure = format!("have {more} sign in, because the gate counts only those who have");
            return DoctorCheck { result: CheckResult::Warning, ..check }.with_cure(cure);
        }
        check.with_cure(format!("add {more} with `{REGISTER}`"))
    }
}

fn describe(shortage: &Shortage) -> String {
    let Shortage { needed, possible, excludes_starter, .. } = *shortage;
    let from = match shortage.groups.as_slice() {
        [] => String::new(),
        groups => format!(" that include members of `{}`", groups.join("`, `")),
    };
    let others = if excludes_starter {
        " from others than its starter (`reviser_may_approve: false`)"
    } else {
        ""
    };
    format!("needs {}{from}{others}, but only {possible} can be given", counted(needed, "approval"))
}
