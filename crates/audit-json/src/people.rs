//! The fields of leaves about groups, standing approvals, delegations and sessions.

use ledger::{LeafAccess, LeafPeople};
use serde_json::{Value, json};

use crate::times::iso;
use crate::votes::with_origin;

/// The same in the log of a namespace and in an intent's trail.
#[must_use]
pub fn of_people(leaf: &LeafPeople) -> Value {
    match leaf {
        LeafPeople::GroupSet(row) => {
            let members: Vec<String> = row.members.iter().map(ToString::to_string).collect();
            let mut shown = json!({ "group": row.name, "members": members, "claims": row.claims });
            if let Some(seconds) = row.claims_max_age_seconds {
                shown["claims_max_age_seconds"] = seconds.into();
            }
            shown
        }
        LeafPeople::GroupRemoved(name) => json!({ "group": name }),
        LeafPeople::StandingCreated { id, like, limits, required, .. } => json!({
            "standing_approval_id": id.to_string(), "like": like.to_string(),
            "max_intents": limits.intents, "max_records": limits.records,
            "until": iso(limits.until), "required": required,
        }),
        LeafPeople::StandingBounded(id, _, max) => json!({
            "standing_approval_id": id.to_string(), "max_total": max.map(|max| max.to_string()),
        }),
        LeafPeople::StandingApproved(id, votes, key, origin) => {
            let shown = json!({
                "standing_approval_id": id.to_string(), "votes": votes, "key_id": key.to_string(),
            });
            if origin.is_some() { with_origin(*key, *origin, shown) } else { shown }
        }
        LeafPeople::StandingRevoked(id, _) => json!({ "standing_approval_id": id.to_string() }),
        LeafPeople::StandingApplied(id, used, records) => json!({
            "standing_approval_id": id.to_string(), "use": used, "records": records,
        }),
        LeafPeople::DelegationCreated { id, to, resources, until, .. } => json!({
            "delegation_id": id.to_string(), "to": to.to_string(), "resources": resources,
            "until": iso(*until),
        }),
        LeafPeople::DelegationRevoked(id, _) => json!({ "delegation_id": id.to_string() }),
        LeafPeople::DelegationUsed(id, from) => {
            json!({ "delegation_id": id.to_string(), "on_behalf_of": from.to_string() })
        }
        LeafPeople::SlackUsed => json!({}),
        LeafPeople::Escalated(groups) => json!({ "groups": groups }),
        LeafPeople::SignedIn { key, expires_at, role, groups } => json!({
            "key_id": key.to_string(), "expires_at": expires_at.map(iso), "role": role.name(),
            "groups": groups,
        }),
        LeafPeople::Access(access) => of_access(access),
        LeafPeople::SignedOut(key) => json!({ "key_id": key.to_string() }),
    }
}

fn of_access(leaf: &LeafAccess) -> Value {
    match leaf {
        LeafAccess::Refused { cause, limited_until, .. } => {
            json!({ "cause": cause.name(), "limited_until": limited_until.map(iso) })
        }
        LeafAccess::LoggedOut(keys) => {
            json!({ "key_ids": keys.iter().map(ToString::to_string).collect::<Value>() })
        }
        LeafAccess::Redacted(entries, _) => json!({ "sequences": entries }),
    }
}
