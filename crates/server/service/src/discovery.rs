//! Feature discovery for clients. Lists only what is supported.

use std::collections::BTreeSet;

use gate::Freshness;
use http::HeaderValue;
use http::header::ACCESS_CONTROL_ALLOW_ORIGIN;
use ledger::forms::intents::Factor;
use ledger::query;
use policy::PolicySet;
use types::NamespaceId;
use types::limits::{
    DECISION_CLOCK_MS_MAX, DELIVERY_ATTEMPTS_MAX, DELIVERY_TIMEOUT_MS, IDEMPOTENCY_KEY_KEPT_MS,
    NONCE_MS, ORDER_MS, REQUEST_KEY_KEPT_MS,
};

use crate::access::permission::Permission;
use crate::access::principal::Principal;
use crate::compat::approval_asks::PROVIDER;
use crate::intents::view::factor;
use crate::operation::{Operation, get};
use crate::response::answer::{Answer, Answered};

/// Feature names of rules for clients, by the rules' keys in documents.
const FEATURES: &[(&str, &str)] = &[
    ("destinations", "destination_allowlist"),
    ("allowed_types", "payload_type_allowlist"),
    ("require_approval", "require_approval"),
    ("auto_approve_under", "auto_approve_under"),
    ("require_approval_over", "require_approval_over"),
    ("block_if_terms", "block_if_terms"),
    ("rate_limits", "rate_limits"),
    ("field_checks", "field_checks"),
    ("environments", "environment_overrides"),
    ("require_approval_for", "require_approval_for"),
    ("require_approvals", "require_approvals"),
    ("expires_after", "expires_after"),
    ("idempotency_key", "idempotency_key"),
    ("require_approval_if_template_error", "require_approval_if_template_error"),
    ("require_approval_if_clears", "require_approval_if_clears"),
    ("require_approval_if_changes_over", "require_approval_if_changes_over"),
    ("require_profile", "require_profile"),
];

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getFeatures", "/.well-known/gate", Permission::OPEN, well_known)
            .summary("List the features that the gate supports"),
    ]
}

/// For the active policies of namespace `default` on this node.
async fn well_known(call: Principal) -> Answered<api::Discovery> {
    let read = call.app.gate.read(Freshness::LOCAL, |state, _| {
        match query::policy_head(state, NamespaceId::DEFAULT)? {
            Some(head) => Ok(Some(state.compiled(NamespaceId::DEFAULT, head.version)?)),
            None => Ok(None),
        }
    });
    let (set, _) = read.await?;
    let factors = [factor(None), factor(Some(Factor::Link))];
    // The issuers for workloads may be internal names, and only their operators need them.
    let oidc::Issuers { provider, workloads } = &*call.app.outside.issuers;
    let settings = provider.as_ref().map(oidc::Provider::settings);
    let methods = |names: &[&str]| api::AuthMethods {
        methods: names.iter().map(ToString::to_string).collect(),
        issuer: None,
        audiences: None,
    };
    let auth = match settings.filter(|settings| !settings.audiences.is_empty()) {
        Some(oidc::Settings { issuer, audiences, .. }) => api::AuthMethods {
            issuer: Some(issuer.clone()),
            audiences: Some(audiences.clone()),
            ..methods(&["api_key", "oidc"])
        },
        None if workloads.is_empty() => methods(&["api_key"]),
        None => methods(&["api_key", "oidc"]),
    };
    let body = api::Discovery {
        gate_supported: vec!["1.0".into()],
        auth,
        approval_channels: vec!["webhook".into(), "approval_link".into(), "dashboard".into()],
        evidence_factors: factors.map(Into::into).into(),
        max_execution_ttl_sec: ORDER_MS / 1_000,
        replay_protection: api::ReplayProtection {
            idempotency_window_sec: IDEMPOTENCY_KEY_KEPT_MS / 1_000,
            idempotency_header: "Idempotency-Key".into(),
            idempotency_header_window_sec: REQUEST_KEY_KEPT_MS / 1_000,
            timestamp_tolerance_sec: DECISION_CLOCK_MS_MAX / 1_000,
            nonce_endpoint: "/v1/nonce".into(),
            nonce_ttl_sec: NONCE_MS / 1_000,
            single_use_approval_links: true,
        },
        webhooks: api::WebhookSupport {
            supported: true,
            retry_attempts: DELIVERY_ATTEMPTS_MAX,
            timeout_sec: DELIVERY_TIMEOUT_MS / 1_000,
        },
        policy_features: set.as_deref().map(features).unwrap_or_default(),
        policies_available: set.map_or(0, |set| set.documents.len()),
        action_profiles: policy_compiler::profiles::IDS.iter().map(ToString::to_string).collect(),
        legacy: api::legacy::LegacyDiscovery {
            approval_providers: vec![PROVIDER.into()],
            approval_provider_capabilities: api::legacy::ProviderFactors {
                dashboard: vec![factor(None).into()],
            },
            approval_callback_endpoint: None,
        },
    };
    let anyone = HeaderValue::from_static("*");
    Ok(Answer::ok(&body).header(ACCESS_CONTROL_ALLOW_ORIGIN, anyone))
}

/// The features that the documents of a set use.
fn features(set: &PolicySet) -> Vec<String> {
    let gates = set.gates.iter().map(|gate| &gate.rules);
    let entries = set.resources.iter().map(|entry| &entry.rules);
    let named = set.named.iter().map(|policy| &policy.rules);
    let mut used = BTreeSet::new();
    for list in gates.chain(entries).chain(named).chain(&set.default_policy) {
        used.extend(list.rules.iter().map(|rule| rule.kind.key()));
        for environment in &list.environments {
            used.insert("environments");
            used.extend(environment.rules.iter().map(|rule| rule.kind.key()));
        }
    }
    let used = FEATURES.iter().filter(|(key, _)| used.contains(key));
    used.map(|(_, feature)| (*feature).into()).collect()
}
