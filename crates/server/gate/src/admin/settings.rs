//! Administration of destinations, channels and sinks: put or delete one document, or replace all.
//!
//! Invariant: no document is activated that refers to a secret which this node's configuration does
//! not declare for the namespace, or whose template its connector cannot render.

use std::sync::Arc;

use ledger::forms::outward::{ApplyChannels, ApplyDestinations, SetHead};
use ledger::forms::{Command, Fault, Refusal, Reply};
use ledger::query::{self, Read};
use types::limits::POLICY_PROBLEMS_MAX;
use types::{Channel, Destination, NamespaceId, Role, destination};
use yaml_reader::Problem;

use crate::admin::checks::DocumentChecks;
use crate::admin::known_resources::KnownResources;
use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::caller::{Caller, CommandReply};
use crate::read::Freshness;

/// Attempts to change one document on top of a newer version.
const TRIES_MAX: usize = 8;

/// One document put or deleted.
#[derive(Debug, Clone)]
pub struct SettingChange {
    /// The name of the destination, channel or sink.
    pub name: String,
    /// Its YAML; `None` deletes it.
    pub yaml: Option<Vec<u8>>,
    /// Refused unless this version of the set is in force.
    pub if_version: Option<u64>,
}

/// One document that was put or deleted.
#[derive(Debug, Clone)]
pub struct NewSetting<T> {
    /// The ledger's answer, about the set.
    pub answer: CommandReply,
    /// As compiled; `None` if it was deleted.
    pub document: Option<T>,
    /// Whether the document is new.
    pub created: bool,
    /// The look-ups that fail after the change.
    pub warnings: Vec<Problem>,
}

/// A set that was activated.
#[derive(Debug, Clone)]
pub struct NewSettings {
    /// The ledger's answer.
    pub answer: CommandReply,
    /// The names of its documents, sorted.
    pub names: Vec<String>,
    /// The look-ups that fail after the change.
    pub warnings: Vec<Problem>,
}

impl Gate {
    /// Puts or deletes one destination.
    ///
    /// # Errors
    /// [`GateError::InvalidDestination`] with every problem found, [`GateError::NotFound`] when
    /// there is nothing to delete; refusals are answers.
    pub async fn change_destination(
        &self,
        caller: &Caller,
        change: SettingChange,
    ) -> Result<NewSetting<Destination>, GateError> {
        let name = change.name.clone();
        let applied = self.change_setting(caller, change).await?;
        let warnings = self.destination_warnings(caller.namespace, Some(&name))?;
        Ok(NewSetting { warnings, ..applied })
    }

    /// Puts or deletes one channel.
    ///
    /// # Errors
    /// As [`Gate::change_destination`], with [`GateError::InvalidChannel`].
    pub async fn change_channel(
        &self,
        caller: &Caller,
        change: SettingChange,
    ) -> Result<NewSetting<Channel>, GateError> {
        self.change_setting(caller, change).await
    }

    /// Replaces the complete set of destinations, documents by name.
    ///
    /// # Errors
    /// [`GateError::InvalidDestination`] with every problem found; refusals are answers.
    pub async fn apply_destinations(
        &self,
        caller: &Caller,
        documents: Vec<(String, Vec<u8>)>,
        if_version: Option<u64>,
    ) -> Result<NewSettings, GateError> {
        let applied = self.apply_set::<Destination>(caller, documents, if_version).await?;
        Ok(NewSettings { warnings: self.destination_warnings(caller.namespace, None)?, ..applied })
    }

    /// Replaces the complete set of channels, documents by name.
    ///
    /// # Errors
    /// As [`Gate::apply_destinations`], with [`GateError::InvalidChannel`].
    pub async fn apply_channels(
        &self,
        caller: &Caller,
        documents: Vec<(String, Vec<u8>)>,
        if_version: Option<u64>,
    ) -> Result<NewSettings, GateError> {
        self.apply_set::<Channel>(caller, documents, if_version).await
    }

    pub(crate) async fn apply_set<T: Setting>(
        &self,
        caller: &Caller,
        documents: Vec<(String, Vec<u8>)>,
        if_version: Option<u64>,
    ) -> Result<NewSettings, GateError> {
        caller.need(Role::may_administer, "admin")?;
        let mut set: Vec<T> = self.compiled(caller.namespace, documents).await?;
        set.sort_by(|one, other| one.name().cmp(other.name()));
        let names = set.iter().map(|document| document.name().to_owned()).collect();
        let answer = self.command(caller, None, T::command(if_version, set)).await?;
        Ok(NewSettings { answer, names, warnings: Vec::new() })
    }

    pub(crate) async fn change_setting<T: Setting>(
        &self,
        caller: &Caller,
        change: SettingChange,
    ) -> Result<NewSetting<T>, GateError> {
        caller.need(Role::may_administer, "admin")?;
        let document = match change.yaml {
            None => None,
            Some(yaml) => {
                let documents = vec![(change.name.clone(), yaml)];
                self.compiled::<T>(caller.namespace, documents).await?.pop()
            }
        };
        for _ in 0..TRIES_MAX {
            let (version, mut set) = self.set_in_force::<T>(caller.namespace).await?;
            let before = set.len();
            set.retain(|other| other.name() != change.name);
            let existed = set.len() < before;
            if document.is_none() && !existed {
                return Err(GateError::NotFound(T::NOT_FOUND));
            }
            set.extend(document.clone());
            set.sort_by(|one, other| one.name().cmp(other.name()));
            let if_version = Some(change.if_version.unwrap_or(version));
            let answer = self.command(caller, None, T::command(if_version, set)).await?;
            let moved = matches!(answer.reply, Reply::Refused(Refusal::VersionMismatch { .. }));
            if !moved || change.if_version.is_some() {
                return Ok(NewSetting {
                    answer,
                    document,
                    created: !existed,
                    warnings: Vec::new(),
                });
            }
        }
        Err(GateError::SettingsMoving)
    }

    /// The active set, by a linearizable read: another node may have changed it just now, and the
    /// answer says whether a document existed before.
    pub(super) async fn set_in_force<T: Setting>(
        &self,
        namespace: NamespaceId,
    ) -> Result<(u64, Vec<T>), GateError> {
        let read = self.read(Freshness::default(), |state, _| match T::head(state, namespace)? {
            Some(head) => Ok((head.version, T::set(state, namespace, head.version)?.to_vec())),
            None => Ok((0, Vec::new())),
        });
        Ok(read.await?.0)
    }

    /// Parses and validates documents, and returns every problem of all of them.
    async fn compiled<T: Setting>(
        &self,
        namespace: NamespaceId,
        documents: Vec<(String, Vec<u8>)>,
    ) -> Result<Vec<T>, GateError> {
        let (set, problems) = self.parsed::<T>(namespace, documents).await?;
        if !problems.is_empty() {
            return Err(T::invalid(problems));
        }
        if set.iter().any(T::has_references) {
            let read = self.read(Freshness::default(), |state, _| {
                let (known, mut problems) =
                    (KnownResources::in_force(state, namespace)?, Vec::new());
                for document in &set {
                    problems.append(&mut document.unknown_people(state, namespace)?);
                    problems.extend(document.unknown_resources(state, namespace, &known)?);
                    problems.truncate(POLICY_PROBLEMS_MAX);
                }
                if problems.is_empty() { Ok(()) } else { Err(T::invalid(problems)) }
            });
            read.await?;
        }
        Ok(set)
    }

    /// The documents that can be parsed, and the problems of all, except for unknown references.
    pub(super) async fn parsed<T: Setting>(
        &self,
        namespace: NamespaceId,
        documents: Vec<(String, Vec<u8>)>,
    ) -> Result<(Vec<T>, Vec<Problem>), GateError> {
        let name = self.namespace_name(namespace)?;
        let checks = self.settings().documents.clone();
        // A hostile document can take long to parse, so this never runs on a request thread.
        let reading = self.pool().large(move || {
            let (mut set, mut problems) = (Vec::new(), Vec::new());
            for (file, source) in documents {
                match T::read(&file, &source) {
                    Ok(document) => {
                        problems.extend(faults(&document, &checks, &name));
                        set.push(document);
                    }
                    Err(mut found) => problems.append(&mut found),
                }
                problems.truncate(POLICY_PROBLEMS_MAX);
            }
            (set, problems)
        });
        Ok(reading.await?)
    }
}

/// This node's objection to a document with valid syntax.
fn faults<T: Setting>(document: &T, checks: &DocumentChecks, namespace: &str) -> Vec<Problem> {
    let mut problems: Vec<Problem> = Vec::new();
    for text in document.texts() {
        for secret in destination::secret_names(text) {
            if (checks.secret_declared)(secret, namespace) {
                continue;
            }
            let message = format!(
                "the secret `{secret}` is not declared for the namespace `{namespace}`; declare it \
                 in the configuration of every node, or start `qgate dev` with `--secret \
                 {secret}=env:VARIABLE`"
            );
            let reference = format!("${{secret:{secret}}}");
            let place = (document.name(), document.source(), reference.as_str());
            let problem = documents::problem_at(place.0, place.1, place.2, message);
            if !problems.contains(&problem) {
                problems.push(problem);
            }
        }
    }
    if let Err(message) = document.check(checks, namespace) {
        // A connector's error begins with the field.
        let field = message.split_once(": ").map_or("", |(field, _)| field).to_owned();
        let (name, source) = (document.name(), document.source());
        problems.push(documents::problem_in(name, source, &field, message));
    }
    problems
}

/// Kinds of documents that are changed in the same way.
pub(crate) trait Setting: Clone + Send + Sync + Sized + 'static {
    const NOT_FOUND: &'static str;

    fn read(name: &str, source: &[u8]) -> Result<Self, Vec<Problem>>;
    fn invalid(problems: Vec<Problem>) -> GateError;
    /// This node's objection to it; takes the namespace's name.
    fn check(&self, checks: &DocumentChecks, namespace: &str) -> Result<(), String>;
    /// Whether it names groups, principals or resources.
    fn has_references(&self) -> bool {
        false
    }
    /// The groups and principals that the namespace does not have.
    fn unknown_people(&self, _: &dyn Read, _: NamespaceId) -> Result<Vec<Problem>, Fault> {
        Ok(Vec::new())
    }
    /// The problem that it covers no known resource.
    fn unknown_resources(
        &self,
        _: &dyn Read,
        _: NamespaceId,
        _: &KnownResources,
    ) -> Result<Option<Problem>, Fault> {
        Ok(None)
    }
    fn name(&self) -> &str;
    fn source(&self) -> &[u8];
    /// Every text that may refer to a secret.
    fn texts(&self) -> Vec<&str>;
    fn head(state: &dyn Read, namespace: NamespaceId) -> Result<Option<SetHead>, Fault>;
    fn set(state: &dyn Read, namespace: NamespaceId, version: u64)
    -> Result<Arc<Vec<Self>>, Fault>;
    fn command(if_version: Option<u64>, set: Vec<Self>) -> Command;
}

impl Setting for Destination {
    const NOT_FOUND: &'static str = "no such destination";

    fn read(name: &str, source: &[u8]) -> Result<Self, Vec<Problem>> {
        documents::destination(name, source)
    }

    fn invalid(problems: Vec<Problem>) -> GateError {
        GateError::InvalidDestination(problems)
    }

    fn check(&self, checks: &DocumentChecks, _: &str) -> Result<(), String> {
        checks.check_destination.as_ref().map_or(Ok(()), |check| check(self))
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn source(&self) -> &[u8] {
        &self.source
    }

    fn texts(&self) -> Vec<&str> {
        Destination::texts(self).collect()
    }

    fn head(state: &dyn Read, namespace: NamespaceId) -> Result<Option<SetHead>, Fault> {
        Ok(query::settings_head(state, namespace)?.destinations)
    }

    fn set(
        state: &dyn Read,
        namespace: NamespaceId,
        version: u64,
    ) -> Result<Arc<Vec<Self>>, Fault> {
        state.destinations(namespace, version)
    }

    fn command(if_version: Option<u64>, destinations: Vec<Self>) -> Command {
        Command::ApplyDestinations(Box::new(ApplyDestinations { if_version, destinations }))
    }
}

impl Setting for Channel {
    const NOT_FOUND: &'static str = "no such channel";

    fn read(name: &str, source: &[u8]) -> Result<Self, Vec<Problem>> {
        documents::channel(name, source)
    }

    fn invalid(problems: Vec<Problem>) -> GateError {
        GateError::InvalidChannel(problems)
    }

    fn check(&self, checks: &DocumentChecks, _: &str) -> Result<(), String> {
        checks.check_channel.as_ref().map_or(Ok(()), |check| check(self))
    }

    fn has_references(&self) -> bool {
        self.groups.is_some() || self.slack_app().is_some() || !self.resources.is_empty()
    }

    /// A channel keeps the resources that it has, because their intents may have been deleted.
    fn unknown_resources(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
        known: &KnownResources,
    ) -> Result<Option<Problem>, Fault> {
        if let Some(head) = Self::head(state, namespace)? {
            let active = Self::set(state, namespace, head.version)?;
            if active.iter().any(|one| one.name == self.name && one.resources == self.resources) {
                return Ok(None);
            }
        }
        Ok(known.find_unknown(state, &self.resources)?.map(|unknown| {
            documents::problem_in(&self.name, &self.source, "resources", unknown.to_string())
        }))
    }

    /// A misspelled group would silence the channel without a word.
    fn unknown_people(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
    ) -> Result<Vec<Problem>, Fault> {
        let mut problems = Vec::new();
        for group in self.groups.iter().flatten() {
            if query::group(state, namespace, group)?.is_none() {
                let message = format!("there is no group `{group}`; create it first");
                problems.push(documents::problem_in(&self.name, &self.source, "groups", message));
            }
        }
        for (_, id) in self.slack_app().into_iter().flat_map(|app| &app.users) {
            if query::agent(state, namespace, *id)?.is_none() {
                let message = format!("there is no principal {id}; see `qgate agent list`");
                let id = id.to_string();
                problems.push(documents::problem_at(&self.name, &self.source, &id, message));
            }
        }
        Ok(problems)
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn source(&self) -> &[u8] {
        &self.source
    }

    fn texts(&self) -> Vec<&str> {
        Channel::texts(self)
    }

    fn head(state: &dyn Read, namespace: NamespaceId) -> Result<Option<SetHead>, Fault> {
        Ok(query::settings_head(state, namespace)?.channels)
    }

    fn set(
        state: &dyn Read,
        namespace: NamespaceId,
        version: u64,
    ) -> Result<Arc<Vec<Self>>, Fault> {
        state.channels(namespace, version)
    }

    fn command(if_version: Option<u64>, channels: Vec<Self>) -> Command {
        Command::ApplyChannels(Box::new(ApplyChannels { if_version, channels }))
    }
}
