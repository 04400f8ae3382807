//! The issuers of a node, from the sections `oidc` and `workload_issuers` of its configuration.
//!
//! Invariant: the sections are checked without contacting anybody, and no issuer is named twice, so
//! exactly one set of keys and rules applies to a token.

use std::collections::BTreeMap;
use std::sync::Arc;

use node::Egress;
use oidc::{Issuer, Issuers, Provider, SECRET_NAMESPACE, WorkloadSettings};
use outbound::{AddressRule, Roots, check_url};
use qgate_terminal::failure::Failure;
use types::limits::WORKLOAD_ISSUERS_MAX;

use crate::config::{Config, egress};

/// Characters of the name of an issuer for workloads.
const NAME_CHARS_MAX: usize = 64;

/// Refuses sections that cannot work with the rest of the configuration.
pub(super) fn check(config: &Config) -> Result<(), String> {
    let mut sections = BTreeMap::new();
    if let Some(settings) = &config.oidc {
        settings
            .check()
            .and_then(|()| check_address(config, "issuer", &settings.issuer))
            .and_then(|()| check_secret(config, "client_secret", settings.secret_name()))
            .map_err(|what| format!("oidc.{what}"))?;
        sections.insert(&settings.issuer, "oidc".to_owned());
    }
    if config.workload_issuers.len() > WORKLOAD_ISSUERS_MAX {
        return Err(format!("workload_issuers: at most {WORKLOAD_ISSUERS_MAX} are allowed"));
    }
    for (name, settings) in &config.workload_issuers {
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_".contains(letter);
        if !(1..=NAME_CHARS_MAX).contains(&name.len()) || !name.chars().all(is_plain) {
            return Err(format!(
                "workload_issuers: {name:?} is not a name of 1 to {NAME_CHARS_MAX} letters, \
                 digits, `-` and `_`"
            ));
        }
        let section = format!("workload_issuers.{name}");
        check_workloads(config, settings).map_err(|what| format!("{section}.{what}"))?;
        if let Some(other) = sections.insert(&settings.issuer, section.clone()) {
            return Err(format!(
                "{section}.issuer is also `{other}.issuer`, so their tokens cannot be told apart; \
                 merge the two, or give each issuer a name of its own"
            ));
        }
    }
    Ok(())
}

/// The configured issuers.
///
/// # Errors
/// A `ca_file` that cannot be used.
pub(crate) fn issuers(config: &Config, outward: &Egress) -> Result<Arc<Issuers>, Failure> {
    let provider = config.oidc.clone().map(|settings| {
        let (client, secrets) = outward.client();
        Provider::new(settings, client, secrets)
    });
    let mut workloads = Vec::new();
    for (name, settings) in &config.workload_issuers {
        let (client, secrets) = match &settings.ca_file {
            None => outward.client(),
            Some(file) => egress::with_file(Roots::none(), &config.base.join(file))
                .map(|roots| outward.client_trusting(roots))
                .map_err(|why| Failure::usage(format!("workload_issuers.{name}.ca_file: {why}")))?,
        };
        workloads.push(Issuer::for_workloads(name, settings.clone(), client, secrets));
    }
    Ok(Arc::new(Issuers { provider, workloads }))
}

/// As the configuration writes them.
pub(super) fn to_yaml(config: &Config) -> String {
    // JSON is YAML.
    let section = |settings| format!("oidc: {}\n", serde_json::json!(settings));
    let mut text = config.oidc.as_ref().map(section).unwrap_or_default();
    if !config.workload_issuers.is_empty() {
        let issuers = serde_json::json!(config.workload_issuers);
        text.push_str(&format!("workload_issuers: {issuers}\n"));
    }
    text
}

fn check_workloads(config: &Config, settings: &WorkloadSettings) -> Result<(), String> {
    settings.check()?;
    match &settings.jwks_url {
        Some(url) => check_address(config, "jwks_url", url)?,
        None => check_address(config, "issuer", &settings.issuer)?,
    }
    check_secret(config, "credential", settings.secret_name())
}

fn check_address(config: &Config, key: &str, url: &str) -> Result<(), String> {
    // A fault of the rule itself is reported with `outbound`.
    let Ok(addresses) = AddressRule::new(&config.outbound.allow) else { return Ok(()) };
    check_url(url, &addresses).map_err(|why| format!("{key}: {why} (`outbound.allow`)"))
}

fn check_secret(config: &Config, key: &str, name: Option<&str>) -> Result<(), String> {
    let Some(name) = name else { return Ok(()) };
    let Some(secret) = config.secrets.get(name) else {
        return Err(format!("{key}: declare `{name}` under `secrets`"));
    };
    if !secret.namespaces.is_empty() && !secret.namespaces.iter().any(|one| one == SECRET_NAMESPACE)
    {
        return Err(format!("{key}: add `{SECRET_NAMESPACE}` to secrets.{name}.namespaces"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = "node: {id: 1}\ndata_dir: d\nhttp: {listen: \"127.0.0.1:4000\"}\n\
        secrets: {oidc: {env: S, hosts: [id.example]}}\n\
        oidc:\n  issuer: https://id.example\n  client_id: gate\n  \
        client_secret: ${secret:oidc}\n  redirect_urls: [https://a.gate.example/]\n  \
        roles:\n    - {when: {groups: ops}, role: reviewer}\n";

    #[test]
    #[rustfmt::skip]
    fn faults_are_named_by_their_key() {
        let (issuer, page, id) = ("https://id.example", "https://a.gate.example/", "id: gate");
        let cases = [
            (id, id,                                        ""),
            (id, "id: gate\n  audiences: [api]",            ""),
            (page, "http://localhost:4000/",                ""),
            ("groups: ops", "staff: true, level: 3",        ""),
            (issuer, "http://id.example",                   "oidc.issuer: http is for loopback"),
            (issuer, "http://127.0.0.1:9000",               "(`outbound.allow`)"),
            (issuer, "id.example",                          "oidc.issuer: the URL cannot be"),
            (issuer, "https://id.example/.well-known/x",    "oidc.issuer: write it as tokens"),
            ("${secret:oidc}", "s3cret",                    "oidc.client_secret: expected"),
            ("${secret:oidc}", "${secret:other}",           "oidc.client_secret: declare `other`"),
            ("env: S", "env: S, namespaces: [blue]",        "oidc.client_secret: add `default`"),
            (page, "http://gate.example/",                  "oidc.redirect_urls[0]: http is for"),
            (page, "https://gate.example/callback",         "oidc.redirect_urls[0]: expected the"),
            (page, "https://a.example/, http://localhost/", "oidc.redirect_urls[1]: another one"),
            (page, "",                                      "oidc.redirect_urls: name the"),
            (id, "id: gate\n  audiences: [gate]",           "oidc.audiences: the client id"),
            (id, "id: gate\n  scopes: [openid email]",      "oidc.scopes:"),
            (id, "id: gate\n  session_seconds: 59",         "oidc.session_seconds is 59"),
            (id, "id: gate\n  session_seconds: 8h",         "write 28800"),
            (id, "id: gate\n  email: maybe",                "`email` is verified or trusted or"),
            (id, "id: gate\n  audience: [api]",             "did you mean `audiences`"),
            ("groups: ops", "",                             "oidc.roles[0].when: name a claim"),
            (id, "id: gate\n  audiences: [gate]\n  accept_id_tokens: true", ""),
            ("reviewer", "reviewer, owner_claim: email",    ""),
            ("reviewer", "agent, owner_claim: a, owner: b", "oidc.roles[0].owner_claim: the rule"),
            ("reviewer", "boss",                            "`role` is one of agent, worker"),
        ];
        check_all(GOOD, &cases);
    }

    #[test]
    #[rustfmt::skip]
    fn faults_of_issuers_for_workloads_are_named_by_their_key() {
        let good = format!(
            "{GOOD}workload_issuers:\n  ci: {{issuer: \"https://ci.example\", audiences: [api], \
             roles: [{{when: {{ref: main}}, role: agent}}]}}\n"
        );
        let (issuer, more) = ("https://ci.example", "[api]");
        let github = "https://token.actions.githubusercontent.com";
        let cases = [
            (more, "[api], ca_file: ca.crt, credential: \"${secret:oidc}\"", ""),
            (issuer, "rke\", jwks_url: \"https://ci.example/keys",           ""),
            ("role: agent", "role: admin, owner: platform",                  ""),
            (issuer, "rke",                               "workload_issuers.ci.issuer: the URL"),
            (issuer, "https://id.example",                "ci.issuer is also `oidc.issuer`"),
            (issuer, "https://10.0.0.1",                  "(`outbound.allow`)"),
            (issuer, github,                              "ci.roles[0].when: anybody can get"),
            (more, "[]",                                  "ci.audiences: name the"),
            (more, "[api], jwks_url: http://ci.example",  "ci.jwks_url: http is for loopback"),
            (more, "[api], jwks_url: https://10.0.0.1",   "(`outbound.allow`)"),
            (more, "[api], credential: s3cret",           "ci.credential: expected"),
            (more, "[api], credential: \"${secret:b}\"",  "ci.credential: declare `b`"),
            (more, "[api], client_id: page",              "unknown field `client_id`"),
            ("role: agent", "role: admin",                "ci.roles[0].owner: role admin can"),
            ("role: agent", "role: agent, owner_claim: a", "ci.roles[0].owner_claim: a workload"),
            ("  ci:", "  c/i:",                           "is not a name"),
        ];
        check_all(&good, &cases);
        let rules = [
            ("ref: main", "repository_owner_id: 65",    ""),
            ("ref: main", "repository_id: \"*\"",       "anybody can get"),
            ("ref: main", "repository_owner: octo-org", "anybody can get"),
        ];
        check_all(&good.replace(issuer, github), &rules);
    }

    #[test]
    fn the_examples_of_the_manual_are_valid() {
        let start = "node: {id: 1}\ndata_dir: d\nhttp: {listen: \"127.0.0.1:4000\"}\n";
        let pages = [
            include_str!("../../../../../docs/guides/operate/sign-in.md"),
            include_str!("../../../../../docs/reference/sign-in.md"),
        ];
        let blocks = pages.iter().flat_map(|page| page.split("```yaml\n").skip(1));
        let examples: Vec<&str> = blocks
            .filter(|block| block.starts_with("oidc:") || block.starts_with("workload_issuers:"))
            .filter_map(|block| block.split("```").next())
            .collect();
        assert_eq!(examples.len(), 3);
        for example in examples {
            assert_eq!(Config::parse(&format!("{start}{example}")).err(), None, "{example}");
        }
    }

    /// Each case replaces a text in the configuration, and expects a fault or none.
    fn check_all(good: &str, cases: &[(&str, &str, &str)]) {
        for &(old, new, fault) in cases {
            match Config::parse(&good.replace(old, new)) {
                Ok(config) => {
                    assert_eq!(fault, "", "{new}");
                    assert_eq!(Config::parse(&config.to_yaml()), Ok(config));
                }
                Err(what) => {
                    assert!(!fault.is_empty() && what.contains(fault), "{new}: {what}");
                    assert!(!what.contains("s3cret"), "{what}");
                }
            }
        }
    }
}
