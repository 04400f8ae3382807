//! Compares a folder with the gate, has the gate check it, and orders the changes.
//!
//! Invariant: it changes nothing. Whatever a policy or a channel names is created before it, and
//! deleted after it.

use std::collections::BTreeMap;

use client::{Client, Method, Request};
use qgate_terminal::failure::Failure;
use qgate_terminal::names::list_agents;
use serde_json::{Map, Value, json};
use types::limits::{GROUPS_MAX, SETTINGS_MAX, SINKS_MAX};

use super::ApplyOptions;
use super::folder::Folder;
use super::group_file::{Group, GroupReader};
use super::report::{Action, Change, Item, Kind, Report};
use crate::policy::history::{Files, files, unified};
use crate::policy::losses::Confirmed;
use crate::policy::sources::problem_at_top;

/// The requests that bring the gate to the folder's state.
pub(super) struct Plan {
    pub(super) steps: Vec<Step>,
    /// The versions that the folder was compared with. Groups have none.
    pub(super) versions: BTreeMap<Kind, u64>,
}

/// One request. That of the policies makes all their changes at once.
pub(super) struct Step {
    pub(super) kind: Kind,
    pub(super) request: Request,
    pub(super) changes: Vec<Change>,
}

/// The text of each group, document or policy, by its name.
type Texts = BTreeMap<String, String>;

struct Planner<'a> {
    client: &'a Client,
    folder: &'a Folder,
    options: &'a ApplyOptions,
    report: &'a mut Report,
    plan: Plan,
    deletions: Vec<Step>,
}

/// Plans the changes, and adds the problems, the warnings and the diff to the report. The plan is
/// complete only if there are no problems.
pub(super) async fn plan(
    client: &Client,
    folder: &Folder,
    options: &ApplyOptions,
    report: &mut Report,
) -> Result<Plan, Failure> {
    report.problems.clone_from(&folder.problems);
    report.warnings.clone_from(&folder.warnings);
    let policies = match folder.policies.as_ref().map(|sources| (sources, sources.compile())) {
        Some((sources, Ok(_))) => Some(sources.documents()?),
        Some((_, Err(problems))) => {
            report.problems.extend(problems);
            None
        }
        None => None,
    };
    let plan = Plan { steps: Vec::new(), versions: BTreeMap::new() };
    let mut planner = Planner { client, folder, options, report, plan, deletions: Vec::new() };
    let problems_before = planner.report.problems.len();
    let groups = planner.plan_groups().await?;
    // A group with a problem lacks members, and its rules would only repeat that problem.
    let has_broken_groups = planner.report.problems.len() > problems_before;
    let request = api::ConfigurationCheckRequest {
        groups: Some(groups),
        destinations: Some(planner.plan_documents(Kind::Destination).await?),
        channels: Some(planner.plan_documents(Kind::Channel).await?),
        sinks: Some(planner.plan_documents(Kind::Sink).await?),
        policies: policies.clone(),
        allow_missing_members: Some(options.allow_missing_members || has_broken_groups),
    };
    let active = match policies {
        Some(policies) => planner.plan_policies(policies).await?,
        None => Vec::new(),
    };
    planner.check(&request, &active).await?;
    let Planner { mut plan, deletions, .. } = planner;
    plan.steps.sort_by_key(|step| names_resources(folder, step));
    plan.steps.extend(deletions.into_iter().rev());
    Ok(plan)
}

/// Whether the step puts a channel with `resources`, which only the new policies may make known.
fn names_resources(folder: &Folder, step: &Step) -> bool {
    let channels = folder.subfolders.get(&step.kind).filter(|_| step.kind == Kind::Channel);
    step.changes.iter().any(|Change { item, .. }| {
        let text = channels.and_then(|files| files.get(&item.name)?.text.as_ref());
        let channel = text.and_then(|text| documents::channel(&item.name, text.as_bytes()).ok());
        channel.is_some_and(|channel| !channel.resources.is_empty())
    })
}

impl Planner<'_> {
    /// Returns the groups as the gate's check takes them.
    async fn plan_groups(&mut self) -> Result<Map<String, Value>, Failure> {
        let active: api::GroupList = self.client.get(&["v1", "groups"]).await?.read()?;
        let text = |group: api::Group| (group.name.clone(), Group::from(group).to_yaml());
        let active: Texts = active.groups.into_iter().map(text).collect();
        let files = self.folder.subfolders.get(&Kind::Group).filter(|files| !files.is_empty());
        let principals = if files.is_some() { list_agents(self.client).await? } else { Vec::new() };
        let (problems, warnings) = (Vec::new(), Vec::new());
        let mut reader =
            GroupReader { principals: &principals, options: self.options, problems, warnings };
        let (mut wanted, mut bodies) = (Texts::new(), Map::new());
        for (name, file) in files.into_iter().flatten() {
            let group = match &file.text {
                Some(text) => reader.read(name, &file.path, text),
                None => types::group::is_group_name(name).then(Group::default),
            };
            let Some(group) = group else { continue };
            wanted.insert(name.clone(), group.to_yaml());
            bodies.insert(name.clone(), json!(group.request()));
        }
        self.report.problems.append(&mut reader.problems);
        self.report.warnings.append(&mut reader.warnings);
        let put = |name: &str| Request::put(&["v1", "groups", name], &bodies[name]);
        let deleted = self.plan_each(Kind::Group, active, &wanted, put);
        bodies.extend(deleted.into_iter().map(|name| (name, Value::Null)));
        Ok(bodies)
    }

    /// Returns the destinations, channels or sinks as the gate's check takes them.
    async fn plan_documents(&mut self, kind: Kind) -> Result<Map<String, Value>, Failure> {
        let route = kind.plural();
        let list = self.client.get(&["v1", route]).await?;
        self.plan.versions.insert(kind, list.read::<api::SetVersion>()?.version);
        let mut active = Texts::new();
        let rows = list.body[route].as_array().into_iter().flatten();
        for name in rows.filter_map(|row| row["name"].as_str()) {
            let document: api::Document = self.client.get(&["v1", route, name]).await?.read()?;
            active.insert(document.name, document.yaml);
        }
        let files = self.folder.subfolders.get(&kind).into_iter().flatten();
        let wanted: Texts =
            files.filter_map(|(name, file)| Some((name.clone(), file.text.clone()?))).collect();
        let put = |name: &str| {
            Request::new(Method::Put, &["v1", route, name]).yaml(wanted[name].clone().into_bytes())
        };
        let deleted = self.plan_each(kind, active, &wanted, put);
        let deleted = deleted.into_iter().map(|name| (name, Value::Null));
        Ok(wanted.into_iter().map(|(name, text)| (name, text.into())).chain(deleted).collect())
    }

    /// Plans one request for each change, and returns the names that are deleted.
    fn plan_each(
        &mut self,
        kind: Kind,
        mut active: Texts,
        wanted: &Texts,
        put: impl Fn(&str) -> Request,
    ) -> Vec<String> {
        self.check_count(kind, &active, wanted);
        let files = self.folder.subfolders.get(&kind);
        let why_kept = match files {
            None => Some(format!("without the subfolder {}, none is deleted", kind.plural())),
            Some(_) if self.options.prune => None,
            Some(_) => Some("--prune deletes it".to_owned()),
        };
        active.retain(|name, _| match (files.and_then(|files| files.get(name)), &why_kept) {
            (Some(_), _) => wanted.contains_key(name),
            (None, None) => true,
            (None, Some(why)) => {
                self.report.kept.push((Item { kind, name: name.clone() }, why.clone()));
                false
            }
        });
        let mut deleted = Vec::new();
        for change in self.compare(kind, &active, wanted) {
            let name = change.item.name.as_str();
            if change.action == Action::Delete {
                deleted.push(name.to_owned());
                let request = Request::delete(&["v1", kind.plural(), name]);
                self.deletions.push(Step { kind, request, changes: vec![change] });
            } else {
                let request = put(name);
                self.plan.steps.push(Step { kind, request, changes: vec![change] });
            }
        }
        deleted
    }

    /// Deletions come last, so the old and the new ones must fit the limit together.
    fn check_count(&mut self, kind: Kind, active: &Texts, wanted: &Texts) {
        let max = match kind {
            Kind::Group => GROUPS_MAX,
            Kind::Sink => SINKS_MAX,
            _ => SETTINGS_MAX,
        };
        let count = active.len() + wanted.keys().filter(|name| !active.contains_key(*name)).count();
        if count > max {
            let plural = kind.plural();
            let message = format!(
                "the gate and the folder have {count} {plural} together, and the limit is {max}; \
                 remove files, or first delete some with `qgate {kind} delete`"
            );
            self.report.problems.push(problem_at_top(&self.folder.directory.join(plural), message));
        }
    }

    /// Returns the ids of the active policies.
    async fn plan_policies(
        &mut self,
        policies: Map<String, Value>,
    ) -> Result<Vec<String>, Failure> {
        let kind = Kind::Policy;
        let list: api::PolicyList = self.client.get(&["v1", "policies"]).await?.read()?;
        self.plan.versions.insert(kind, list.version);
        let by_id = |(file, text): (String, String)| {
            (policy_compiler::policy_id(&file).unwrap_or(&file).to_owned(), text)
        };
        let active: Texts =
            files(self.client, list.version).await?.into_iter().map(by_id).collect();
        let text = |yaml: &Value| yaml.as_str().unwrap_or_default().to_owned();
        let wanted: Texts = policies.iter().map(|(id, yaml)| (id.clone(), text(yaml))).collect();
        let changes = self.compare(kind, &active, &wanted);
        if !changes.is_empty() {
            let allow_missing_members = self.options.allow_missing_members.then_some(true);
            let body = api::PoliciesRequest { policies, origin: None, allow_missing_members };
            let request = Request::put(&["v1", "policies"], &body);
            self.plan.steps.push(Step { kind, request, changes });
        }
        Ok(list.policies)
    }

    /// Returns the changes from one state to the other, and adds them to the diff.
    fn compare(&mut self, kind: Kind, active: &Texts, wanted: &Texts) -> Vec<Change> {
        let as_files = |texts: &Texts| -> Files {
            let path = |name| format!("{}/{name}.yaml", kind.plural());
            texts.iter().map(|(name, text)| (path(name), text.clone())).collect()
        };
        self.report.diff += &unified(("gate", &as_files(active)), ("folder", &as_files(wanted)));
        let put = wanted.iter().filter_map(|(name, text)| match active.get(name) {
            None => Some((name, Action::Create)),
            Some(old) => (old != text).then_some((name, Action::Update)),
        });
        let deleted = active.keys().filter(|name| !wanted.contains_key(*name));
        put.chain(deleted.map(|name| (name, Action::Delete)))
            .map(|(name, action)| Change { item: Item { kind, name: name.clone() }, action })
            .collect()
    }

    async fn check(
        &mut self,
        request: &api::ConfigurationCheckRequest,
        active: &[String],
    ) -> Result<(), Failure> {
        let answer = self.client.post(&["v1", "configuration", "check"], request).await?;
        let api::ConfigurationCheck { problems, mut warnings, losses } = answer.read()?;
        let (folder, &ApplyOptions { prune, allow_forgetting, .. }) = (self.folder, self.options);
        if let Some(sources) = &folder.policies {
            let confirmed = Confirmed { prune, allow_forgetting };
            self.report.problems.extend(confirmed.problems(sources, active, &losses));
        }
        warnings.retain(|warning| allow_forgetting || !losses.contains(&warning.message));
        self.report.problems.extend(problems.into_iter().map(|found| folder.placed(found)));
        self.report.warnings.extend(warnings.into_iter().map(|found| folder.placed(found)));
        Ok(())
    }
}
