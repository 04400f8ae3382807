//! Plain words for the details of entries whose JSON would be too long for a table.

use serde::Deserialize;

use crate::audit::entries::members;

#[derive(Deserialize)]
struct ShadowObjection {
    outcome: String,
    rules: Vec<ShadowRule>,
}

#[derive(Deserialize)]
struct ShadowRule {
    gate: Option<String>,
    rule: String,
}

#[derive(Deserialize)]
struct RefusedAction {
    route: String,
    status: u16,
    cause: String,
    legal_hold_id: Option<String>,
    limited_until: Option<String>,
}

/// The details of an entry in words; `None` for the kinds whose details are shown as JSON.
pub(super) fn details(kind: &str, metadata: &serde_json::value::RawValue) -> Option<String> {
    match kind {
        "shadow_objected" => members(metadata).ok().map(shadow_objection),
        "action_refused" => members(metadata).ok().map(refused_action),
        _ => None,
    }
}

fn shadow_objection(ShadowObjection { outcome, rules }: ShadowObjection) -> String {
    let verb = match outcome.as_str() {
        "hold" => "held it",
        "block" => "blocked it",
        "duplicate" => "refused it as a duplicate",
        _ => "stopped it",
    };
    let rules = rules.into_iter().map(|ShadowRule { gate, rule }| match gate {
        Some(gate) => format!("{rule} in {gate}"),
        None => rule,
    });
    let rules = rules.collect::<Vec<_>>().join(", ");
    let rules = if rules.is_empty() { rules } else { format!(": {rules}") };
    format!("not enforced; would have {verb}{rules}")
}

fn refused_action(action: RefusedAction) -> String {
    let RefusedAction { route, status, cause, legal_hold_id, limited_until } = action;
    let hold = legal_hold_id.map(|id| format!(" {id}")).unwrap_or_default();
    let limit = limited_until.map(|time| format!("; further ones are not recorded until {time}"));
    format!("{route}: {status} {cause}{hold}{}", limit.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use serde_json::value::to_raw_value;

    use super::*;

    #[test]
    fn objections_and_refusals_are_told_in_words() {
        let rules = json!([{ "gate": "crm", "rule": "block_when" }, { "rule": "unreadable" }]);
        let refused = json!({ "route": "GET /a", "status": 403, "cause": "forbidden" });
        let mut last = refused.clone();
        last["limited_until"] = json!("noon");
        let cases = [
            (
                "shadow_objected",
                json!({ "outcome": "block", "rules": rules }),
                Some("not enforced; would have blocked it: block_when in crm, unreadable"),
            ),
            ("action_refused", refused.clone(), Some("GET /a: 403 forbidden")),
            (
                "action_refused",
                last,
                Some("GET /a: 403 forbidden; further ones are not recorded until noon"),
            ),
            ("action_refused", json!({}), None),
            ("frozen", refused, None),
        ];
        for (kind, metadata, expected) in cases {
            assert_eq!(details(kind, &to_raw_value(&metadata).unwrap()).as_deref(), expected);
        }
    }
}
