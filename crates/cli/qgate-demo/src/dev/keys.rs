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
    // A request that is retried, as during an election, is answered without its key.
    let mut key = answer.api_key;
    loop {
        if let Some(key) = key {
            return Ok(key);
        }
        let path = ["v1", "agents", &answer.agent_id, "rotate-key"];
        let rotated = admin.post(&path, &api::RotateKeyRequest::default()).await?;
        key = rotated.read::<api::RotatedKey>()?.api_key;
    }
}

#[cfg(test)]
mod tests {
    use hyper::StatusCode;
    use serde_json::json;

    use super::*;
    use crate::demo::server::{Received, Server, Target, TargetResponse};

    /// A gate that answers a registration as it answers its retry: without the key.
    struct Retried;

    impl Target for Retried {
        fn take(&mut self, request: &Received) -> TargetResponse {
            let is_rotation = request.line() == "POST /v1/agents/agt_1/rotate-key";
            let answer = json!({
                "agent_id": "agt_1", "agentId": "agt_1", "name": "bot", "role": "agent",
                "status": "active", "risk_tier": "standard", "allowed_policies": [],
                "allowed_destinations": [], "created_at": "2027-01-01T00:00:00Z",
                "key_id": "key_1", "overlap_seconds": 0, "apiKey": is_rotation.then_some("new"),
            });
            (StatusCode::OK, answer)
        }
    }

    #[tokio::test]
    async fn a_key_whose_answer_was_lost_is_replaced() {
        let gate = Server::start(Retried).await.unwrap();
        let settings = Settings::new(vec![gate.url("").parse().unwrap()]);
        let admin = Client::new(settings.with_key("admin")).unwrap();
        assert_eq!(register(&admin, "bot", Role::Agent).await.unwrap(), "new");
    }
}
