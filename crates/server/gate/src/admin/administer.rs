//! Administration: principals, keys, namespaces, policies.

use std::time::Duration;

use ledger::forms::access::{RegisterAgent, RotateKey, SetAgentStatus, SetRole};
use ledger::forms::cluster::{Bootstrap, CreateNamespace, CreateTemporaryNamespace, FirstKey};
use ledger::forms::rules::{ApplyPolicies, PolicySourceRow, SourceFile};
use ledger::forms::{Command, Reply, RequestKey};
use ledger::query;
use policy_compiler::Compiled;
use types::{AgentId, AgentStatus, KeyId, NamespaceId, Role};
use yaml_reader::Problem;

use crate::admin::warnings::lookup_warning;
use crate::errors::GateError;
use crate::handle::Gate;
use crate::keys::ApiKey;
use crate::people::caller::{Caller, CommandReply};
use crate::people::count::MissingMembers;

/// Attempts to change one policy on top of a newer version, or to generate an unused id.
const TRIES_MAX: usize = 8;

/// A principal to register.
#[derive(Debug, Clone)]
pub struct NewPrincipal {
    /// Its name.
    pub name: String,
    /// Who answers for it.
    pub owner: Option<String>,
    /// The agent framework it runs on.
    pub framework: Option<String>,
    /// Any word.
    pub risk_tier: String,
    /// Its role.
    pub role: Role,
    /// Empty means all.
    pub allowed_policies: Vec<String>,
    /// Empty means all.
    pub allowed_destinations: Vec<String>,
    /// It may mark `on_behalf_of` as verified.
    pub verifies_users: bool,
    /// Canonical JSON text.
    pub metadata: Option<String>,
    /// The `Idempotency-Key` header.
    pub request_key: Option<RequestKey>,
}

/// A key that is shown once, and the ledger's answer.
#[derive(Debug, Clone)]
pub struct NewKey {
    /// Show it once, do not store it.
    pub key: ApiKey,
    /// The ledger's answer.
    pub answer: CommandReply,
}

/// A namespace with its first admin's key.
#[derive(Debug, Clone)]
pub struct NewNamespace {
    /// Show it once, do not store it.
    pub key: ApiKey,
    /// The admin.
    pub admin: AgentId,
    /// The ledger's answer.
    pub answer: CommandReply,
}

/// Policies that were activated.
#[derive(Debug, Clone)]
pub struct NewPolicies {
    /// The ledger's answer.
    pub answer: CommandReply,
    /// Warnings: rules that have no effect yet, or are probably a mistake.
    pub warnings: Vec<Problem>,
    /// Names of the gates in force.
    pub gates: Vec<String>,
    /// The names of its gates in shadow mode.
    pub shadow_gates: Vec<String>,
    /// Whether the document is new.
    pub created: bool,
}

/// One policy document put or deleted.
#[derive(Debug, Clone)]
pub struct PolicyChange {
    /// The document's id: its file name without the extension.
    pub id: String,
    /// Its YAML; `None` deletes it.
    pub yaml: Option<Vec<u8>>,
    /// Refused unless this version is in force.
    pub if_version: Option<u64>,
}

impl Gate {
    /// Creates the cluster's first admin, with a key that the caller has generated and stored
    /// already, so that no crash loses it. False if there is an admin already.
    ///
    /// # Errors
    /// [`GateError::Log`].
    pub async fn bootstrap(&self, cluster_id: &str, key: &ApiKey) -> Result<bool, GateError> {
        self.bootstrap_at(types::levels::FEATURE_LEVEL, cluster_id, key).await
    }

    /// The same at an earlier feature level, as the build of that level would do it.
    ///
    /// # Errors
    /// [`GateError::Log`].
    pub async fn bootstrap_at(
        &self,
        level: u32,
        cluster_id: &str,
        key: &ApiKey,
    ) -> Result<bool, GateError> {
        let admin = self.first_of("admin", key);
        let node = self.own_node();
        let cluster_id = cluster_id.to_owned();
        let level = Some(level);
        let command = Command::Bootstrap(Bootstrap { cluster_id, admin, node, level });
        let answer = self.without_key(NamespaceId::DEFAULT, command).await?;
        Ok(answer.reply == Reply::Done)
    }

    /// Registers a principal. Without a caller only where registration is open, and only agents.
    ///
    /// # Errors
    /// [`GateError::NoKey`] if registration is not open; refusals are answers.
    pub async fn register(
        &self,
        caller: Option<&Caller>,
        principal: &NewPrincipal,
    ) -> Result<NewKey, GateError> {
        let open = caller.is_none() && self.settings().open_registration;
        if caller.is_none() && !open {
            return Err(GateError::NoKey);
        }
        if principal.verifies_users {
            caller.ok_or(GateError::NoKey)?;
        }
        for _ in 0..TRIES_MAX {
            let (key, first) = self.first_key(&principal.name);
            let principal = principal.clone();
            let sent = Command::RegisterAgent(Box::new(RegisterAgent {
                first,
                owner: principal.owner,
                framework: principal.framework,
                risk_tier: principal.risk_tier,
                role: principal.role,
                allowed_policies: principal.allowed_policies,
                allowed_destinations: principal.allowed_destinations,
                metadata: principal.metadata,
                open,
                verifies_users: principal.verifies_users.then_some(true),
            }));
            let answer = match caller {
                Some(caller) => self.command(caller, principal.request_key, sent).await?,
                None => self.without_key(NamespaceId::DEFAULT, sent).await?,
            };
            if answer.reply != Reply::IdTaken {
                return Ok(NewKey { key, answer });
            }
        }
        Err(GateError::NoFreeId)
    }

    /// Suspends, resumes or revokes a principal.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn set_status(
        &self,
        caller: &Caller,
        agent: AgentId,
        status: AgentStatus,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        let command = Command::SetAgentStatus(SetAgentStatus { agent, status });
        self.command(caller, request_key, command).await
    }

    /// Gives a principal another role.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn set_role(
        &self,
        caller: &Caller,
        agent: AgentId,
        role: Role,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        self.command(caller, request_key, Command::SetRole(SetRole { agent, role })).await
    }

    /// Rotates a principal's key; older keys remain valid for `overlap`.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn rotate_key(
        &self,
        caller: &Caller,
        agent: AgentId,
        overlap: Duration,
        request_key: Option<RequestKey>,
    ) -> Result<NewKey, GateError> {
        for _ in 0..TRIES_MAX {
            let key = ApiKey::draw();
            let command = Command::RotateKey(RotateKey {
                agent,
                key: KeyId(self.ids.next()),
                key_hash: key.hash(),
                overlap_ms: u64::try_from(overlap.as_millis()).unwrap_or(u64::MAX),
            });
            let answer = self.command(caller, request_key, command).await?;
            if answer.reply != Reply::IdTaken {
                return Ok(NewKey { key, answer });
            }
        }
        Err(GateError::NoFreeId)
    }

    /// Creates a namespace with its first admin; with a lifetime, a temporary one. If an
    /// `Idempotency-Key` replays the first answer, ignore key and admin: the first ones are valid.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn create_namespace(
        &self,
        caller: &Caller,
        name: String,
        lifetime_ms: Option<u64>,
        request_key: Option<RequestKey>,
    ) -> Result<NewNamespace, GateError> {
        for _ in 0..TRIES_MAX {
            let (key, admin) = self.first_key("admin");
            let (agent, name) = (admin.agent, name.clone());
            let command = match lifetime_ms {
                None => Command::CreateNamespace(Box::new(CreateNamespace { name, admin })),
                Some(lifetime_ms) => {
                    let create = CreateTemporaryNamespace { name, admin, lifetime_ms };
                    Command::CreateTemporaryNamespace(Box::new(create))
                }
            };
            let answer = self.command(caller, request_key, command).await?;
            if answer.reply != Reply::IdTaken {
                return Ok(NewNamespace { key, admin: agent, answer });
            }
        }
        Err(GateError::NoFreeId)
    }

    /// Removes a temporary namespace.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn remove_namespace(
        &self,
        caller: &Caller,
        name: String,
    ) -> Result<CommandReply, GateError> {
        self.command(caller, None, Command::RemoveNamespace(name)).await
    }

    /// Replaces the complete set of policies.
    ///
    /// # Errors
    /// [`GateError::InvalidPolicy`] with every problem found; refusals are answers.
    pub async fn apply_policies(
        &self,
        caller: &Caller,
        files: Vec<SourceFile>,
        if_version: Option<u64>,
        origin: Option<String>,
    ) -> Result<NewPolicies, GateError> {
        self.apply_policies_with(caller, files, if_version, origin, MissingMembers::Refuse).await
    }

    /// The same, with a choice about rules whose groups have too few members.
    ///
    /// # Errors
    /// As [`Gate::apply_policies`].
    pub async fn apply_policies_with(
        &self,
        caller: &Caller,
        files: Vec<SourceFile>,
        if_version: Option<u64>,
        origin: Option<String>,
        missing: MissingMembers,
    ) -> Result<NewPolicies, GateError> {
        caller.need(Role::may_administer, "admin")?;
        let sources: Vec<policy_compiler::SourceFile> = files
            .iter()
            .map(|file| policy_compiler::SourceFile {
                name: file.name.clone(),
                bytes: file.bytes.clone(),
            })
            .collect();
        // A hostile document can take long to compile, so this never runs on a request thread.
        let compiled = self.pool().large(move || policy_compiler::compile(&sources)).await?;
        let mut compiled = compiled.map_err(GateError::InvalidPolicy)?;
        let (problems, _) = self.review_policies(caller.namespace, &mut compiled, missing).await?;
        if !problems.is_empty() {
            return Err(GateError::InvalidPolicy(problems));
        }
        let gates = compiled.set.gates.iter().map(|gate| gate.name.clone()).collect();
        let shadow_gates = compiled.set.shadow_gates.iter().map(|gate| gate.name.clone()).collect();
        let command = Command::ApplyPolicies(Box::new(ApplyPolicies {
            if_version,
            sources: files,
            compiled: compiled.set,
            origin,
        }));
        let answer = self.command(caller, None, command).await?;
        Ok(NewPolicies { answer, warnings: compiled.warnings, gates, shadow_gates, created: false })
    }

    /// Returns the problems for which this cluster would refuse compiled policies, and what it
    /// would forget with them. Without problems, it adds the warnings that depend on the cluster.
    ///
    /// # Errors
    /// [`GateError`] if the ledger cannot be read.
    pub async fn review_policies(
        &self,
        namespace: NamespaceId,
        Compiled { set, warnings }: &mut Compiled,
        missing: MissingMembers,
    ) -> Result<(Vec<Problem>, Vec<String>), GateError> {
        let found = self.beyond_groups(namespace, set, missing).await?;
        let (history, losses) = self.history_warnings(namespace, set)?;
        warnings.extend(found.warnings);
        if found.problems.is_empty() {
            warnings.extend(self.beyond_people(namespace, set)?);
            warnings.extend(history);
            let in_force = self.engines.in_force(self.log.as_ref(), namespace)?;
            warnings.extend(set.lookups.iter().filter_map(|lookup| {
                lookup_warning(set, lookup, in_force.destination(&lookup.destination))
            }));
        }
        Ok((found.problems, losses))
    }

    /// Puts or deletes one document of the active set.
    ///
    /// # Errors
    /// As [`Gate::apply_policies`], and [`GateError::NotFound`] when there is nothing to delete.
    pub async fn change_policy(
        &self,
        caller: &Caller,
        change: PolicyChange,
    ) -> Result<NewPolicies, GateError> {
        caller.need(Role::may_administer, "admin")?;
        for _ in 0..TRIES_MAX {
            let (current, _) =
                self.look(|state, _| match query::policy_head(state, caller.namespace)? {
                    Some(head) => Ok(query::policy_source(state, caller.namespace, head.version)?),
                    None => Ok(None),
                })?;
            let version = current.as_ref().map_or(0, |row: &PolicySourceRow| row.head.version);
            let mut files = current.map(|row| row.files).unwrap_or_default();
            let before = files.len();
            files.retain(|file| !is_document(&file.name, &change.id));
            let existed = files.len() < before;
            match &change.yaml {
                Some(bytes) => files
                    .push(SourceFile { name: format!("{}.yaml", change.id), bytes: bytes.clone() }),
                None if !existed => return Err(GateError::NotFound("no such policy")),
                None => {}
            }
            let if_version = Some(change.if_version.unwrap_or(version));
            let mut applied = self.apply_policies(caller, files, if_version, None).await?;
            applied.created = !existed;
            let moved = matches!(
                applied.answer.reply,
                Reply::Refused(ledger::forms::Refusal::VersionMismatch { .. })
            );
            if !moved || change.if_version.is_some() {
                return Ok(applied);
            }
        }
        Err(GateError::PolicyMoving)
    }

    fn first_key(&self, name: &str) -> (ApiKey, FirstKey) {
        let key = ApiKey::draw();
        let first = self.first_of(name, &key);
        (key, first)
    }

    fn first_of(&self, name: &str, key: &ApiKey) -> FirstKey {
        FirstKey {
            agent: AgentId(self.ids.next()),
            name: name.to_owned(),
            key: KeyId(self.ids.next()),
            key_hash: key.hash(),
        }
    }
}

/// Whether a file contains the document with this id.
fn is_document(file_name: &str, id: &str) -> bool {
    file_name.rsplit_once('.').is_some_and(|(stem, _)| stem == id)
}
