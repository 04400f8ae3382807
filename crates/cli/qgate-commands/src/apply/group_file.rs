//! The file of a group, which has the options of `qgate group put` as its keys.

use std::collections::BTreeSet;
use std::path::Path;

use qgate_terminal::output::harmless;
use serde_json::json;
use types::AgentId;
use types::group::{GROUP_NAME, is_group_name};
use types::limits::{
    CLAIMS_AGE_SECONDS_MAX, GROUP_CLAIM_BYTES_MAX, GROUP_CLAIMS_MAX, GROUP_MEMBERS_MAX,
    SETTING_BYTES_MAX,
};
use yaml_reader::{Node, Problem, Report, nearest, read_tree};

use super::ApplyOptions;
use crate::policy::sources::problem_at_top;

/// A group in the form in which two of them are compared.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Group {
    /// The name and the id of each member.
    members: BTreeSet<(String, String)>,
    claims: BTreeSet<String>,
    claims_max_age_seconds: Option<u64>,
}

/// Reads the files of groups, and finds their members among the gate's principals.
pub(super) struct GroupReader<'a> {
    pub(super) principals: &'a [api::ListedAgent],
    pub(super) options: &'a ApplyOptions,
    pub(super) problems: Vec<Problem>,
    pub(super) warnings: Vec<Problem>,
}

impl Group {
    pub(super) fn request(&self) -> api::GroupRequest {
        api::GroupRequest {
            members: Some(self.members.iter().map(|(_, id)| id.clone()).collect()),
            claims: Some(self.claims.iter().cloned().collect()),
            claims_max_age_seconds: self.claims_max_age_seconds,
        }
    }

    /// Its text for a diff, which is the same only for equal groups.
    pub(super) fn to_yaml(&self) -> String {
        let mut lines = vec!["members:".to_owned()];
        lines.extend(self.members.iter().map(|(name, id)| format!("  - {}  # {id}", json!(name))));
        if !self.claims.is_empty() {
            lines.push(format!("claims: {}", json!(self.claims)));
        }
        lines.extend(self.claims_max_age_seconds.map(|age| format!("claims_max_age: {age}s")));
        lines.join("\n") + "\n"
    }
}

impl From<api::Group> for Group {
    fn from(group: api::Group) -> Self {
        let member = |one: api::PersonRef| (one.name.unwrap_or_default(), one.agent_id);
        Self {
            members: group.members.into_iter().map(member).collect(),
            claims: group.claims.into_iter().collect(),
            claims_max_age_seconds: group.claims_max_age_seconds,
        }
    }
}

impl<'a> GroupReader<'a> {
    /// Returns as much of the group as is valid, or `None` if no group can have this name.
    pub(super) fn read(&mut self, name: &str, path: &Path, text: &str) -> Option<Group> {
        if !is_group_name(name) {
            self.problems.push(problem_at_top(path, format!("{GROUP_NAME}; rename the file")));
            return None;
        }
        let file = path.display().to_string();
        let mut report = Report::new(&file);
        let group = match read_tree(&file, text.as_bytes(), SETTING_BYTES_MAX) {
            Ok(root) => self.read_keys(&root, &mut report),
            Err(problem) => {
                self.problems.push(problem);
                None
            }
        };
        self.problems.append(&mut report.problems);
        self.warnings.append(&mut report.warnings);
        Some(group.unwrap_or_default())
    }

    fn read_keys(&self, root: &Node, report: &mut Report<'_>) -> Option<Group> {
        let fields = report.fields(root, &["members", "claims", "claims_max_age"])?;
        let mut group = Group::default();
        let mut needs_stand_ins = false;
        for node in items(fields.get("members"), GROUP_MEMBERS_MAX, report) {
            match self.read_member(node, report) {
                Some(member) => _ = group.members.insert(name_and_id(member)),
                None => needs_stand_ins = true,
            }
        }
        for node in items(fields.get("claims"), GROUP_CLAIMS_MAX, report) {
            match report.any_text(node) {
                Some(claim) if claim.len() > GROUP_CLAIM_BYTES_MAX => {
                    report
                        .error(node, &format!("a claim has at most {GROUP_CLAIM_BYTES_MAX} bytes"));
                }
                claim => group.claims.extend(claim),
            }
        }
        if let Some(node) = fields.get("claims_max_age") {
            let age_ms = report.span(node, "`claims_max_age`", CLAIMS_AGE_SECONDS_MAX * 1_000);
            group.claims_max_age_seconds = age_ms.map(|ms| ms / 1_000);
        }
        if needs_stand_ins || !group.claims.is_empty() {
            let stand_ins = self.options.stand_ins.iter().flat_map(|name| self.find(name));
            group.members.extend(stand_ins.map(name_and_id));
        }
        Some(group)
    }

    fn read_member(&self, node: &Node, report: &mut Report<'_>) -> Option<&'a api::ListedAgent> {
        let name = report.any_text(node)?;
        match self.find(&name).as_slice() {
            [member] => {
                if member.profile.status == api::AgentStatus::Revoked {
                    let advice = "remove them here, and their address from any channel";
                    report.warn(node, &format!("`{name}` has no access any more; {advice}"));
                }
                return Some(*member);
            }
            [] => self.report_missing(node, &name, report),
            several => {
                let described =
                    |one: &&api::ListedAgent| format!("{} ({})", one.id, one.profile.role);
                let ids = several.iter().map(described).collect::<Vec<_>>().join(", ");
                let message = format!("several are named `{name}`; write one of these ids: {ids}");
                report.error(node, &harmless(&message));
            }
        }
        None
    }

    fn report_missing(&self, node: &Node, name: &str, report: &mut Report<'_>) {
        let missing = format!("found nobody named `{name}`");
        if !self.options.stand_ins.is_empty() {
            let stand_ins = self.options.stand_ins.join(", ");
            return report.warn(node, &format!("{missing}, so {stand_ins} join the group"));
        }
        let advice = "add them with `qgate person add`";
        if self.options.allow_missing_members {
            return report.warn(node, &format!("{missing}; {advice}, then apply the folder again"));
        }
        let names: Vec<&str> =
            self.principals.iter().map(|one| one.profile.name.as_str()).collect();
        let message = format!("{missing}; {advice} first");
        match nearest(name, &names) {
            Some(meant) => report.error_near(node, &message, meant),
            None => report.error(node, &message),
        }
    }

    /// Finds principals by id or by name. A revoked one gives way to a successor of the same name.
    fn find(&self, text: &str) -> Vec<&'a api::ListedAgent> {
        let is_id = text.parse::<AgentId>().is_ok();
        let is_meant = |one: &&api::ListedAgent| match is_id {
            true => one.id == text,
            false => one.profile.name == text,
        };
        let mut found: Vec<_> = self.principals.iter().filter(is_meant).collect();
        let is_current = |one: &&api::ListedAgent| one.profile.status != api::AgentStatus::Revoked;
        if found.iter().any(is_current) {
            found.retain(is_current);
        }
        found
    }
}

fn items<'n>(node: Option<&'n Node>, max: usize, report: &mut Report<'_>) -> &'n [Node] {
    let Some(node) = node else { return &[] };
    match node.list() {
        Some(items) if items.len() <= max => return items,
        Some(items) => {
            report.error(node, &format!("expected at most {max} entries, found {}", items.len()));
        }
        None => report.error(node, &format!("expected a list, found {}", node.kind())),
    }
    &[]
}

fn name_and_id(principal: &api::ListedAgent) -> (String, String) {
    (principal.profile.name.clone(), principal.id.clone())
}
