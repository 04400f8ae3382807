//! Checks that a node has the secrets that a document refers to, and may send them to its host.

use std::collections::BTreeSet;

use outbound::SecretError;
use types::destination::secret_names;

use crate::checks::{Checks, SECRETS};
use crate::connections::{RESTART, explain};
use crate::node::Context;

const OAUTH: &str = "oauth";

/// The host that would receive the secrets.
#[derive(Clone, Copy)]
pub(crate) enum Host<'h> {
    /// It is written in the document.
    Named(&'h str),
    /// It comes from a secret, so it is not shown. It is `None` if that secret is unavailable.
    Secret(Option<&'h str>),
}

/// Whether any of these texts refers to a secret.
pub(crate) fn any_in(texts: &[&str]) -> bool {
    texts.iter().any(|text| secret_names(text).next().is_some())
}

/// Checks every secret in the texts, and returns whether further checks can use them all.
pub(crate) async fn examine(
    context: &Context<'_>,
    texts: &[&str],
    host: Host<'_>,
    checks: &mut Checks,
) -> bool {
    let names: BTreeSet<&str> = texts.iter().flat_map(|text| secret_names(text)).collect();
    let known_host = match host {
        Host::Named(host) => Some(host),
        Host::Secret(host) => host,
    };
    let (mut are_available, mut tokens) = (true, Vec::new());
    for name in names {
        match context.outbound.secrets.try_sources(name, &context.namespace, known_host).await {
            Ok(token_url) => tokens.extend(token_url.map(|url| (name, url))),
            Err(error) => {
                are_available = false;
                report(context, &error, host, checks);
            }
        }
    }
    if are_available && known_host.is_some() {
        checks.pass(&[SECRETS]);
    }
    if tokens.is_empty() || !context.may_connect(checks) {
        return are_available && tokens.is_empty();
    }
    for (name, url) in tokens {
        match context.outbound.client.try_connection(url).await {
            Ok(()) => checks.skip(
                OAUTH,
                format!("the token endpoint of `{name}` is reachable, but no token was requested"),
            ),
            Err(error) => {
                let failure = explain(&error, context.shows_details, "correct `token_url`");
                let message = format!("the token endpoint of `{name}`: {}", failure.message);
                checks.fail(OAUTH, message, failure.cure);
            }
        }
    }
    false
}

/// Explains why the checks that need secrets are left out, unless a problem does.
pub(crate) fn stop_for_lack(checks: &mut Checks) {
    if !checks.has_problem() {
        checks.stop("doctor uses no OAuth token");
    }
}

pub(crate) fn report(
    context: &Context<'_>,
    error: &SecretError,
    host: Host<'_>,
    checks: &mut Checks,
) {
    let (message, cure) = match error {
        SecretError::Undeclared { name } => (
            format!("the secret `{name}` is not declared"),
            format!("add `{name}` to `secrets` {RESTART}"),
        ),
        SecretError::NotForNamespace { name, namespace } => (
            format!("the secret `{name}` is not for the namespace `{namespace}`"),
            format!("add `{namespace}` to `secrets.{name}.namespaces` {RESTART}"),
        ),
        SecretError::NotForHost { name, .. } => {
            let host = match host {
                Host::Named(host) => format!("`{host}`"),
                Host::Secret(_) => "the URL's host".to_owned(),
            };
            (
                format!("the secret `{name}` may not be sent to {host}"),
                format!("add {host} to `secrets.{name}.hosts` {RESTART}"),
            )
        }
        SecretError::Unavailable { name, reason } => (
            match context.shows_details {
                true => format!("the secret `{name}` is unavailable: {reason}"),
                false => format!("the secret `{name}` is unavailable"),
            },
            format!(
                "provide its value where `secrets.{name}` in the node's configuration reads it"
            ),
        ),
    };
    checks.fail(SECRETS, message, cure);
}
