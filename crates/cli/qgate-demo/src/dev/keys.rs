//! The keys of a development cluster: created once, over the API, by its first admin.
//!
//! Nobody owns them, and the three reviewers are three people, so that approvals of two count.

use std::path::Path;

use client::{Client, Error, Settings};
use qgate_terminal::failure::Failure;
use qgate_terminal::files;
use types::Role;

use crate::dev::state::DevKeys;

/// Bytes of the file with the first admin key.
const KEY_BYTES_MAX: usize = 256;

/// The names of the reviewers.
pub(crate) const REVIEWERS: [&str; 3] = ["dev-reviewer-1", "dev-reviewer-2", "dev-reviewer-3"];

/// Creates all keys of a new cluster.
///
/// # Errors
/// If the first admin key is not where the node writes it, and errors of the gate.
pub(crate) async fn make(node: Settings, admin_key_file: &Path) -> Result<DevKeys, Failure> {
    let bytes = files::read(admin_key_file, KEY_BYTES_MAX).map_err(|error| {
        Failure::refused(format!("the cluster has an admin, but its key is lost: {error}"))
            .next("start with an empty directory: name another one with --data")
    })?;
    let admin_key = String::from_utf8_lossy(&bytes).trim().to_owned();
    let admin = Client::new(node.with_key(&admin_key))?;
    let mut reviewer_keys = Vec::new();
    for name in REVIEWERS {
        reviewer_keys.push(register(&admin, name, Role::Reviewer).await?);
    }
    let reviewer_keys =
        reviewer_keys.try_into().map_err(|_| Failure::refused("three reviewers were not three"))?;
    let agent_key = register(&admin, "dev-agent", Role::Agent).await?;
    let auditor_key = register(&admin, "dev-auditor", Role::Auditor).await?;
    Ok(DevKeys { admin_key, reviewer_keys, agent_key, auditor_key })
}

/// Checks that the keys of an earlier start belong to this cluster.
///
/// # Errors
/// If they do not.
pub(crate) async fn check(node: Settings, keys: &DevKeys) -> Result<(), Failure> {
    match Client::new(node.with_key(&keys.admin_key))?.get(&["v1", "policies"]).await {
        Err(Error::Refused(refusal)) if refusal.status == 401 => {
            let what = "the keys of this directory are of another cluster than its data";
            Err(Failure::refused(what).next("start with an empty directory: name one with --data"))
        }
        other => Ok(other.map(drop)?),
    }
}

/// Registers one principal and gives its key.
///
/// # Errors
/// Errors of the gate.
pub(crate) async fn register(admin: &Client, name: &str, role: Role) -> Result<String, Failure> {
    let body = api::RegisterRequest {
        name: name.to_owned(),
        framework: Some("qgate dev".to_owned()),
        role: Some(role.name().into()),
        ..Default::default()
    };
    let answer =
        admin.post(&["v1", "agents", "register"], &body).await?.read::<api::Registered>()?;
    if answer.profile.role.as_str() != role.name() {
        return Err(Failure::refused(format!("the gate did not register {name} as {role}")));
    }
    let key = answer.api_key;
    key.ok_or_else(|| Failure::refused(format!("the key of {name} was lost; run this again")))
}
