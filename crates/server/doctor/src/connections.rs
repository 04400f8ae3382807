//! Tries the address rule, the connection and TLS, and explains which of them has failed.

use outbound::{NotSent, SendError, host_of};

use crate::checks::{ADDRESS, CONNECTION, Checks, SECRETS, TLS};
use crate::node::Context;
use crate::secrets::{self, Host};

/// The end of a cure that changes a node's configuration.
pub(crate) const RESTART: &str = "in the node's configuration, and restart the node";

/// The checks of a connection, in their order.
pub(crate) const STEPS: [&str; 3] = [ADDRESS, CONNECTION, TLS];

/// A step of a connection that has failed.
pub(crate) struct Failure {
    step: &'static str,
    pub(crate) message: String,
    pub(crate) cure: String,
}

/// Plans the checks of the secrets in `texts`, and those of a connection.
pub(crate) fn plan(texts: &[&str], has_tls: bool, checks: &mut Checks) {
    let has_secrets = secrets::any_in(texts);
    checks.plan(&[(SECRETS, has_secrets), (ADDRESS, true), (CONNECTION, true), (TLS, has_tls)]);
}

/// The same for a URL. One that begins with a secret may turn out not to use TLS.
pub(crate) fn plan_url(url: &str, texts: &[&str], checks: &mut Checks) {
    plan(texts, uses_tls(url), checks);
}

/// Checks the secrets in `texts`, and connects to the host of a URL without sending a request.
/// Returns whether a request could follow.
pub(crate) async fn examine_url(
    context: &Context<'_>,
    url: &str,
    texts: &[&str],
    checks: &mut Checks,
) -> bool {
    let literal = literal_origin(url);
    let revealed = match literal {
        Some(_) => None,
        None => Some(context.outbound.secrets.resolve_url(url, &context.namespace).await),
    };
    let origin = literal.or_else(|| Some(revealed.as_ref()?.as_ref().ok()?.expose()));
    let host_name = origin.and_then(|origin| host_of(origin).ok());
    let host = match (literal, host_name.as_deref()) {
        (Some(_), Some(host)) => Host::Named(host),
        (_, host) => Host::Secret(host),
    };
    let has_secrets = secrets::examine(context, texts, host, checks).await;
    if let Some(Err(error)) = &revealed
        && !checks.has_problem()
    {
        secrets::report(context, error, host, checks);
    }
    let Some(origin) = origin.filter(|_| context.may_connect(checks)) else { return false };
    checks.plan(&[(TLS, uses_tls(origin) && !checks.is_planned(TLS))]);
    if let Err(error) = context.outbound.client.try_connection(origin).await {
        let shows_details = context.shows_details && literal.is_some();
        let tls_cure = "use an http:// URL if the server has no TLS";
        explain(&error, shows_details, tls_cure).record(checks);
        return false;
    }
    checks.pass(&STEPS);
    if !has_secrets {
        secrets::stop_for_lack(checks);
    }
    has_secrets
}

/// Finds the step that has failed. `tls_cure` says how to choose another TLS mode.
pub(crate) fn explain(error: &SendError, shows_details: bool, tls_cure: &str) -> Failure {
    let (step, cure) = match error {
        SendError::NotSent(NotSent::Refused(refusal)) => {
            let bits = if refusal.address.is_ipv4() { 32 } else { 128 };
            let network = match shows_details {
                true => format!("`{}/{bits}`", refusal.address),
                false => "its network".to_owned(),
            };
            (ADDRESS, format!("if the host is right, add {network} to `outbound.allow` {RESTART}"))
        }
        SendError::NotSent(_) => (ADDRESS, "correct the host or the URL".to_owned()),
        SendError::NotConnected { what, .. }
            if what.contains("DNS") || what.contains("address") =>
        {
            (ADDRESS, "correct the host's name, or the node's DNS".to_owned())
        }
        SendError::NotConnected { what, detail, .. } if what.starts_with("TLS") => {
            let cure = match detail.contains("certificate") {
                true => format!(
                    "use a host name that the server's certificate has, renew the certificate, or \
                     add its CA to `outbound.ca_file` {RESTART}"
                ),
                false => tls_cure.to_owned(),
            };
            (TLS, cure)
        }
        SendError::NotConnected { what, .. } if what.contains("proxy") => {
            (CONNECTION, "check the proxy, and `outbound.proxy` in the node's configuration".into())
        }
        SendError::NotConnected { .. } | SendError::Lost(_) => {
            (CONNECTION, "start the server, correct the host or port, or open the firewall".into())
        }
    };
    let message = match error {
        SendError::NotSent(NotSent::Refused(refusal)) if shows_details => {
            format!("the node's address rule forbids {}", refusal.address)
        }
        SendError::NotConnected { to, what, detail } if shows_details => {
            // Such a detail only repeats the rest.
            let detail = if detail.contains(to.as_str()) { "" } else { detail };
            format!("{to}: {what}{detail}")
        }
        _ => error.public(),
    };
    Failure { step, message, cure }
}

impl Failure {
    pub(crate) fn new(step: &'static str, message: impl Into<String>, cure: &str) -> Self {
        Self { step, message: message.into(), cure: cure.to_owned() }
    }

    /// Records it, after the success of the steps before it.
    pub(crate) fn record(self, checks: &mut Checks) {
        let passed = STEPS.iter().take_while(|step| **step != self.step).count();
        checks.pass(&STEPS[..passed]);
        checks.fail(self.step, self.message, self.cure);
    }
}

/// The scheme, host and port of a URL or its template, unless a secret is part of them.
fn literal_origin(url: &str) -> Option<&str> {
    let authority = url.find("://")? + "://".len();
    let end = url[authority..].find(['/', '?', '#']).map_or(url.len(), |at| authority + at);
    Some(&url[..end]).filter(|origin| !origin.contains("${"))
}

fn uses_tls(url: &str) -> bool {
    url.get(.."https:".len()).is_some_and(|scheme| scheme.eq_ignore_ascii_case("https:"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn an_origin_with_a_secret_is_not_literal() {
        let cases = [
            ("https://a.example:8443/{{ record.id }}", Some("https://a.example:8443")),
            ("http://a.example?key=${secret:key}",     Some("http://a.example")),
            ("https://${secret:host}/hook",            None),
            ("${secret:url}",                          None),
            ("${secret:url}?next=https://b.example/",  None),
        ];
        for (url, expected) in cases {
            assert_eq!(literal_origin(url), expected, "{url}");
        }
    }
}
