//! Finds a server's authorization server: by the server's challenge and its metadata (RFC 9728),
//! and then the issuer's own metadata (RFC 8414, OpenID Connect Discovery).
//!
//! Invariant: a server cannot have the proxy request tokens for another server's URL, nor send it
//! to a private address or to another issuer than the configured one.

use hyper::HeaderMap;
use outbound::{Client, OutboundAnswer, OutboundRequest};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use url::Url;

use super::settings::UpstreamOAuth;
use crate::error::Error;
use crate::limits::{METADATA_BYTES_MAX, METADATA_WAIT};
use crate::listener::is_loopback;
use crate::oauth_http::{self, RESOURCE_METADATA, Reach};

const PING: &str = r#"{"jsonrpc":"2.0","id":0,"method":"ping"}"#;

/// An authorization server, and what is requested from it.
pub(super) struct Authority {
    pub(super) http: Client,
    pub(super) metadata: IssuerMetadata,
    pub(super) resource: String,
    pub(super) omits_resource: bool,
    pub(super) audience: Option<String>,
    pub(super) scopes: Vec<String>,
}

#[derive(Deserialize)]
pub(super) struct IssuerMetadata {
    pub(super) issuer: String,
    pub(super) token_endpoint: String,
    pub(super) authorization_endpoint: Option<String>,
    pub(super) registration_endpoint: Option<String>,
    pub(super) scopes_supported: Option<Vec<String>>,
    pub(super) token_endpoint_auth_methods_supported: Option<Vec<String>>,
    pub(super) code_challenge_methods_supported: Option<Vec<String>>,
    pub(super) authorization_response_iss_parameter_supported: Option<bool>,
}

#[derive(Deserialize)]
struct ResourceMetadata {
    resource: String,
    authorization_servers: Vec<String>,
    scopes_supported: Option<Vec<String>>,
}

pub(super) async fn discover(
    server: &str,
    headers: &HeaderMap,
    settings: &UpstreamOAuth,
) -> Result<Authority, Error> {
    let url = oidc::secure_url(server).map_err(|why| Error {
        what: format!("access tokens cannot be sent to the MCP server: {why}"),
        next: "correct --upstream",
    })?;
    let published = match (&settings.issuer, &settings.resource) {
        (Some(_), Some(_)) => None,
        _ => resource_metadata(&url, headers).await.map_err(|what| Error {
            what,
            next: "check --upstream, or pass --upstream-issuer and --upstream-resource",
        })?,
    };
    let next = "name the right issuer with --upstream-issuer; if the MCP server has another name \
                for it, pass that with --upstream-issuer-alias";
    let issuer =
        select_issuer(settings, published.as_ref()).map_err(|what| Error { what, next })?;
    let http = oauth_http::client(match &settings.issuer {
        Some(_) => Reach::Private,
        None if is_loopback(server) => Reach::Loopback,
        None => Reach::Public,
    });
    let metadata = issuer_metadata(&http, &issuer).await.map_err(|why| Error {
        what: format!("the authorization server {issuer:?} cannot be used: {why}"),
        next: "check that it is running; one on a private network or with another name needs \
               --upstream-issuer",
    })?;
    let (resource, scopes) = published.map(|it| (it.resource, it.scopes_supported)).unzip();
    let resource = settings.resource.clone().or(resource).unwrap_or_else(|| canonical(url));
    let scopes = match settings.scopes.is_empty() {
        true => scopes.flatten().unwrap_or_default(),
        false => settings.scopes.clone(),
    };
    let (omits_resource, audience) = (settings.omits_resource, settings.audience.clone());
    Ok(Authority { http, metadata, resource, omits_resource, audience, scopes })
}

/// The value of a parameter in a `WWW-Authenticate` header.
pub(crate) fn challenge_parameter(mut challenge: &str, name: &str) -> Option<String> {
    loop {
        let (before, rest) = challenge.split_once('=')?;
        let (value, rest) = match rest.trim_start().strip_prefix('"') {
            Some(quoted) => unquote(quoted)?,
            None => {
                let (value, rest) = rest.split_once(',').unwrap_or((rest, ""));
                (value.trim().to_owned(), rest)
            }
        };
        if before.trim_end().rsplit([' ', ',']).next()?.eq_ignore_ascii_case(name) {
            return Some(value);
        }
        challenge = rest;
    }
}

/// Sends a request with a JSON body, or a GET without one.
pub(super) async fn send(
    http: &Client,
    url: &str,
    mut headers: Vec<(String, String)>,
    body: Option<String>,
) -> Result<OutboundAnswer, String> {
    headers.push(("user-agent".into(), concat!("qgate/", env!("CARGO_PKG_VERSION")).into()));
    headers.push(("accept".into(), "application/json, text/event-stream".into()));
    headers.extend(body.as_ref().map(|_| ("content-type".into(), "application/json".into())));
    let request = OutboundRequest {
        method: if body.is_some() { "POST" } else { "GET" }.into(),
        url: url.into(),
        headers,
        body: body.unwrap_or_default().into(),
        timeout: METADATA_WAIT,
        keeps: METADATA_BYTES_MAX,
    };
    http.send(request).await.map_err(|error| error.to_string())
}

/// The server's metadata, with the scopes of its challenge if that has any.
async fn resource_metadata(
    server: &Url,
    headers: &HeaderMap,
) -> Result<Option<ResourceMetadata>, String> {
    let unreachable = |why| format!("the MCP server's OAuth metadata cannot be read: {why}");
    let http = oauth_http::client(Reach::Private);
    let headers = headers.iter().map(|(name, value)| {
        (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into_owned())
    });
    let refusal = send(&http, server.as_str(), headers.collect(), Some(PING.into())).await;
    let refusal = refusal.map_err(unreachable)?;
    let challenge = refusal.header("www-authenticate").unwrap_or_default();
    let named = challenge_parameter(challenge, "resource_metadata");
    let found: Option<ResourceMetadata> = match named.map(|url| oidc::secure_url(&url)) {
        Some(Ok(url)) if url.origin() == server.origin() => first_document(&http, [url]).await,
        Some(Ok(url)) => first_document(&oauth_http::client(Reach::Public), [url]).await,
        Some(Err(why)) => Err(why),
        None => {
            let own = oauth_http::resource_metadata_url(server);
            first_document(&http, [own].into_iter().chain(server.join(RESOURCE_METADATA))).await
        }
    }
    .map_err(unreachable)?;
    let Some(mut found) = found else { return Ok(None) };
    if !covers(&found.resource, server) {
        let other = found.resource;
        return Err(format!("the MCP server's OAuth metadata is for another resource, {other:?}"));
    }
    if let Some(scopes) = challenge_parameter(challenge, "scope") {
        found.scopes_supported = Some(scopes.split_whitespace().map(str::to_owned).collect());
    }
    Ok(Some(found))
}

fn select_issuer(
    settings: &UpstreamOAuth,
    published: Option<&ResourceMetadata>,
) -> Result<String, String> {
    let named = published.map_or(&[][..], |published| &published.authorization_servers);
    let has_alias = settings.issuer_alias.as_ref().is_some_and(|alias| named.contains(alias));
    match (&settings.issuer, named) {
        (None, []) => Err("the MCP server publishes no OAuth metadata that names an issuer".into()),
        (Some(issuer), [_, ..]) if !named.contains(issuer) && !has_alias => {
            Err(format!("the MCP server accepts tokens of {named:?}, not of {issuer:?}"))
        }
        (Some(issuer), _) | (None, [issuer, ..]) => Ok(issuer.clone()),
    }
}

async fn issuer_metadata(http: &Client, issuer: &str) -> Result<IssuerMetadata, String> {
    let found = first_document::<IssuerMetadata>(http, oidc::metadata_urls(issuer)?).await?;
    let metadata = found.ok_or("it publishes no metadata with a token endpoint")?;
    if metadata.issuer != issuer {
        return Err(format!("its metadata names another issuer, {:?}", metadata.issuer));
    }
    let optional = [&metadata.authorization_endpoint, &metadata.registration_endpoint];
    for endpoint in optional.into_iter().flatten().chain([&metadata.token_endpoint]) {
        oidc::secure_url(endpoint).map_err(|why| format!("its endpoint {endpoint:?}: {why}"))?;
    }
    Ok(metadata)
}

/// The first of these URLs that has such a document. An outage is not taken for its absence.
async fn first_document<T: DeserializeOwned>(
    http: &Client,
    urls: impl IntoIterator<Item = Url>,
) -> Result<Option<T>, String> {
    for url in urls {
        let answer = send(http, url.as_str(), Vec::new(), None).await?;
        match (answer.status, serde_json::from_slice(&answer.body)) {
            (200, Ok(document)) => return Ok(Some(document)),
            (408 | 429 | 500.., _) => return Err(format!("{url}: {}", answer.status_line())),
            _ => {}
        }
    }
    Ok(None)
}

/// Whether a resource identifier is the server's URL, or a parent of it.
fn covers(resource: &str, server: &Url) -> bool {
    let folder = |url: &Url| format!("{}/", url.path().trim_end_matches('/'));
    Url::parse(resource).is_ok_and(|resource| {
        resource.origin() == server.origin() && folder(server).starts_with(&folder(&resource))
    })
}

/// Without the query, which may be secret.
fn canonical(mut server: Url) -> String {
    server.set_query(None);
    match server.path() {
        "/" => server.origin().ascii_serialization(),
        _ => server.into(),
    }
}

/// The text up to the closing quote, and what follows that.
fn unquote(quoted: &str) -> Option<(String, &str)> {
    let (mut value, mut rest) = (String::new(), quoted.chars());
    loop {
        match rest.next()? {
            '"' => return Some((value, rest.as_str())),
            '\\' => value.push(rest.next()?),
            letter => value.push(letter),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn a_parameter_is_found_only_outside_the_values_of_others() {
        let cases = [
            (r#"Bearer scope="a b""#,                                   Some("a b")),
            (r#"Basic realm="x", Bearer error=e,SCOPE = a"#,            Some("a")),
            (r#"Bearer error_description="no \" scope=b", scope="a""#,  Some("a")),
            (r#"Bearer old_scope="a""#,                                 None),
            (r#"Bearer scope="a"#,                                      None),
        ];
        for (challenge, expected) in cases {
            assert_eq!(challenge_parameter(challenge, "scope").as_deref(), expected, "{challenge}");
        }
    }

    #[test]
    fn metadata_must_describe_the_server_or_a_parent_of_it() {
        let server = Url::parse("https://crm.example/api/mcp").unwrap();
        for own in
            ["https://crm.example", "https://CRM.example/api", "https://crm.example/api/mcp/"]
        {
            assert!(covers(own, &server), "{own}");
        }
        for other in ["https://bank.example/api/mcp", "https://crm.example/ap", "crm.example"] {
            assert!(!covers(other, &server), "{other}");
        }
    }
}
