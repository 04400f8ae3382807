//! Checks changes of groups, destinations, channels, sinks and policies as if all had been made.
//!
//! Invariant: it changes nothing, and it checks each document with the code that would accept it.

use std::collections::{BTreeMap, BTreeSet};

use ledger::forms::people::{GroupRow, group_key};
use ledger::query::{self, Overlay, Read};
use policy::PolicySet;
use policy_compiler::{Compiled, SourceFile};
use types::destination::serving;
use types::{Channel, Destination, NamespaceId, Sink};
use yaml_reader::Problem;

use crate::admin::checks::Findings;
use crate::admin::known_resources::KnownResources;
use crate::admin::settings::Setting;
use crate::admin::warnings::lookup_warning;
use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::count::{MissingMembers, review_groups};

/// Where groups are created and changed, for the advice in messages.
const IN_THE_FOLDER: &str = "in the subfolder `groups`";

/// YAML documents by name. `None` deletes a document.
pub type DocumentChanges = BTreeMap<String, Option<Vec<u8>>>;

/// Changes that are checked together.
#[derive(Debug)]
pub struct ConfigurationChanges {
    /// The groups by name. `None` deletes a group.
    pub groups: BTreeMap<String, Option<GroupRow>>,
    /// The changes of destinations.
    pub destinations: DocumentChanges,
    /// The changes of channels.
    pub channels: DocumentChanges,
    /// The changes of sinks.
    pub sinks: DocumentChanges,
    /// The complete set of policies, if it is to be checked.
    pub policies: Option<Vec<SourceFile>>,
    /// How to treat rules whose groups have too few members.
    pub missing_members: MissingMembers,
}

impl Gate {
    /// Finds every problem of the changes, and what the gate would forget. Each file has the
    /// form `destinations/crm.yaml`.
    ///
    /// # Errors
    /// [`GateError`] if the ledger cannot be read.
    pub async fn check_configuration(
        &self,
        namespace: NamespaceId,
        changes: &ConfigurationChanges,
    ) -> Result<(Findings, Vec<String>), GateError> {
        let (mut problems, mut losses) = (Vec::new(), Vec::new());
        let destinations: Vec<Destination> =
            self.set_after(namespace, "destinations", &changes.destinations, &mut problems).await?;
        let channels: Vec<Channel> =
            self.set_after(namespace, "channels", &changes.channels, &mut problems).await?;
        self.set_after::<Sink>(namespace, "sinks", &changes.sinks, &mut problems).await?;
        problems.extend(self.check_channel_people(namespace, changes, &channels).await?);

        let (mut policies, mut warnings) = (Findings::default(), Vec::new());
        let mut new_set = None;
        if let Some(files) = changes.policies.clone() {
            match self.pool().large(move || policy_compiler::compile(&files)).await? {
                Ok(compiled) => {
                    warnings = lost_destinations(&compiled.set, changes, &destinations);
                    (policies, losses) = self.check_policies(namespace, changes, &compiled).await?;
                    policies.problems.extend(failing_lookups(
                        &compiled.set,
                        changes,
                        &destinations,
                    ));
                    new_set = Some(compiled.set);
                }
                Err(found) => policies.problems = found,
            }
        }
        // Policies that do not compile may be the ones that name a channel's resources.
        if new_set.is_some() || changes.policies.is_none() {
            let found = self.before_deciding(|state| {
                let active = query::policy_set(state, namespace)?;
                let set = new_set.as_ref().unwrap_or(&*active);
                let names = destinations.iter().map(|one| one.name.as_str());
                let (known, mut found) = (KnownResources::new(namespace, set, names), Vec::new());
                for channel in &channels {
                    found.extend(channel.unknown_resources(state, namespace, &known)?);
                }
                Ok(below("channels", found))
            });
            problems.extend(found.await?);
        }
        problems.extend(below("policies", policies.problems));
        warnings.extend(below("policies", policies.warnings));
        Ok((Findings { problems, warnings }, losses))
    }

    /// The documents of one kind after the changes, without those that cannot be parsed.
    async fn set_after<T: Setting>(
        &self,
        namespace: NamespaceId,
        subfolder: &str,
        changes: &DocumentChanges,
        problems: &mut Vec<Problem>,
    ) -> Result<Vec<T>, GateError> {
        let (_, mut set) = self.set_in_force::<T>(namespace).await?;
        set.retain(|document| !changes.contains_key(document.name()));
        for (name, yaml) in changes {
            let Some(yaml) = yaml else { continue };
            let (parsed, found) =
                self.parsed(namespace, vec![(name.clone(), yaml.clone())]).await?;
            set.extend(parsed);
            // The parser does not name the file if the name itself is the problem.
            let file = format!("{subfolder}/{name}.yaml");
            problems.extend(found.into_iter().map(|one| Problem { file: file.clone(), ..one }));
        }
        Ok(set)
    }

    /// Checks the groups and people of the channels that change, or that would lose a group.
    async fn check_channel_people(
        &self,
        namespace: NamespaceId,
        changes: &ConfigurationChanges,
        channels: &[Channel],
    ) -> Result<Vec<Problem>, GateError> {
        let is_affected = |channel: &&Channel| {
            changes.channels.contains_key(&channel.name)
                || channel.groups.iter().flatten().any(|name| changes.groups.contains_key(name))
        };
        self.before_deciding(|state| {
            let (state, mut problems) = (with_groups(state, namespace, changes), Vec::new());
            for channel in channels.iter().filter(is_affected) {
                problems.extend(channel.unknown_people(&state, namespace)?);
            }
            Ok(below("channels", problems))
        })
        .await
    }

    async fn check_policies(
        &self,
        namespace: NamespaceId,
        changes: &ConfigurationChanges,
        Compiled { set, warnings }: &Compiled,
    ) -> Result<(Findings, Vec<String>), GateError> {
        let groups = self.before_deciding(|state| {
            let state = with_groups(state, namespace, changes);
            review_groups(&state, namespace, set, changes.missing_members, IN_THE_FOLDER)
        });
        let mut found = groups.await?;
        found.warnings.extend(warnings.iter().cloned());
        found.warnings.extend(self.beyond_people(namespace, set)?);
        let (history, losses) = self.history_warnings(namespace, set)?;
        found.warnings.extend(history);
        Ok((found, losses))
    }
}

/// A view of the ledger in which the groups have been changed.
fn with_groups<'s>(
    state: &'s dyn Read,
    namespace: NamespaceId,
    changes: &ConfigurationChanges,
) -> Overlay<&'s dyn Read> {
    let mut view = Overlay::new(state);
    for (name, group) in &changes.groups {
        let key = group_key(namespace, name);
        match group {
            Some(row) => view.put(key, types::codec::encode(row)),
            None => view.delete(key),
        }
    }
    view
}

/// A warning for each deleted destination whose resource a policy still names.
fn lost_destinations(
    set: &PolicySet,
    changes: &ConfigurationChanges,
    destinations: &[Destination],
) -> Vec<Problem> {
    let is_named = |name: &str| set.scopes().any(|scope| set.resources_of(scope).contains(&name));
    let deleted = changes.destinations.iter().filter(|(_, yaml)| yaml.is_none());
    let lost = deleted.filter(|(name, _)| is_named(name) && serving(destinations, name).is_none());
    let warning = |(name, _): (&String, _)| {
        let message = format!(
            "the policies name `{name}`, which would have no destination; if the gate should still \
             make its writes, keep the file under this name"
        );
        let file = format!("destinations/{name}.yaml");
        Problem { file, line: 1, column: 1, message, nearest: None }
    };
    lost.map(warning).collect()
}

fn failing_lookups(
    set: &PolicySet,
    changes: &ConfigurationChanges,
    destinations: &[Destination],
) -> Vec<Problem> {
    let sent: BTreeSet<&String> = changes
        .destinations
        .iter()
        .filter_map(|(name, yaml)| yaml.as_ref().and(Some(name)))
        .collect();
    let mut problems = Vec::new();
    for lookup in &set.lookups {
        let name = &lookup.destination;
        match destinations.iter().find(|destination| destination.name == *name) {
            found @ Some(_) => problems.extend(lookup_warning(set, lookup, found)),
            // It cannot be parsed, which is reported for its own file.
            None if sent.contains(name) => {}
            None => {
                let message = format!(
                    "look-up `{}` reads the destination `{name}`, which would not exist; add \
                     destinations/{name}.yaml",
                    lookup.name
                );
                let (file, line) = (set.place(lookup.document, lookup.line).file, lookup.line);
                problems.push(Problem { file, line, column: 1, message, nearest: None });
            }
        }
    }
    problems
}

fn below(subfolder: &str, mut problems: Vec<Problem>) -> Vec<Problem> {
    for problem in &mut problems {
        problem.file = format!("{subfolder}/{}", problem.file);
    }
    problems
}
