//! Secrets as the configuration of a node or of the HTTP proxy declares them.
//!
//! Invariant: a configuration names places, never a value.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::oauth::{Grant, TokenSource};
use crate::source::{self, SecretSource};

/// The source of a secret, and where it may be used.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("oneOf" = requiring(&["env", "file", "command", "oauth2"])))]
pub struct Secret {
    /// The environment variable that contains the value.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "String")]
    env: Option<String>,
    /// The file that contains the value.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "PathBuf")]
    file: Option<PathBuf>,
    /// A program to run, and its arguments. The program's output becomes the secret's value.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "Vec<String>", length(min = 1))]
    command: Option<Vec<String>>,
    /// Makes the secret an access token that the gate requests and renews. It requires
    /// `client_secret`, `refresh_token` or `jwt_bearer`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "OAuth2")]
    oauth2: Option<OAuth2>,
    /// The hosts that may receive the secret, with `*` as a wildcard.
    #[schemars(length(min = 1))]
    pub hosts: Vec<String>,
    /// The namespaces that may use the secret. The default is all namespaces.
    #[serde(default)]
    pub namespaces: Vec<String>,
}

/// How an access token is requested: with the client secret, unless there is a refresh token or a
/// signing key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("anyOf" = requiring(&["client_secret", "refresh_token", "jwt_bearer"])))]
#[schemars(extend("not" = { "required": ["refresh_token", "jwt_bearer"] }))]
struct OAuth2 {
    /// The URL of the token endpoint.
    #[schemars(url)]
    token_url: String,
    /// The client's id.
    client_id: String,
    /// The source of the client secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "ValueSource")]
    client_secret: Option<ValueSource>,
    /// Whether the client's credentials are sent in the request body or by Basic authentication.
    #[serde(default)]
    client_auth: ClientAuth,
    /// The scopes to request.
    #[serde(default)]
    scopes: Vec<String>,
    /// Further parameters of the token request, such as `audience`. They cannot include
    /// `assertion`, `client_id`, `client_secret`, `grant_type`, `refresh_token` or `scope`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    parameters: BTreeMap<String, String>,
    /// The source of a refresh token.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "ValueSource")]
    refresh_token: Option<ValueSource>,
    /// A signed assertion to use instead of a refresh token.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "JwtBearer")]
    jwt_bearer: Option<JwtBearer>,
}

/// Where a token request carries the client's id and secret.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
enum ClientAuth {
    #[default]
    Body,
    Basic,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
struct JwtBearer {
    /// The source of the RSA private key, in PEM format.
    key: ValueSource,
    /// The assertion's `sub` claim.
    subject: String,
    /// The assertion's `aud` claim.
    audience: String,
}

/// Where the node reads a value. Set exactly one of these keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(title = "Value source")]
#[schemars(extend("oneOf" = requiring(&["env", "file", "command"])))]
pub struct ValueSource {
    /// The environment variable that contains the value.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "String")]
    env: Option<String>,
    /// The file that contains the value.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "PathBuf")]
    file: Option<PathBuf>,
    /// A program to run, and its arguments. The program's output becomes the secret's value.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(default, with = "Vec<String>", length(min = 1))]
    command: Option<Vec<String>>,
}

/// One JSON Schema for each key, which requires that key.
fn requiring(keys: &[&str]) -> serde_json::Value {
    keys.iter().map(|key| serde_json::json!({ "required": [key] })).collect()
}

impl Secret {
    /// One that comes from `env:VARIABLE` or `file:PATH`, for these hosts.
    ///
    /// # Errors
    /// An invalid source.
    pub fn parse(source: &str, hosts: &[String]) -> Result<Self, String> {
        let (env, file) = match source.split_once(':') {
            Some(("env", name)) if !name.is_empty() => (Some(name.to_owned()), None),
            Some(("file", path)) if !path.is_empty() => {
                // Relative to where the command runs, not to the configuration that is written.
                let path = std::path::absolute(path).map_err(|error| error.to_string())?;
                (None, Some(path))
            }
            _ => return Err(format!("`{source}` is none of env:VARIABLE and file:PATH")),
        };
        let (command, oauth2, namespaces) = (None, None, Vec::new());
        Ok(Self { env, file, command, oauth2, namespaces, hosts: hosts.to_vec() })
    }

    /// As the configuration writes it.
    pub fn to_yaml(&self) -> String {
        serde_json::to_string(self).expect("names, paths and lists are JSON")
    }

    /// The same for a configuration in another directory: files are no longer relative to `base`.
    #[must_use]
    pub fn anchored(mut self, base: &Path) -> Self {
        let oauth2 = self.oauth2.as_mut().into_iter().flat_map(|from| {
            let key = from.jwt_bearer.as_mut().map(|with| &mut with.key);
            from.client_secret.iter_mut().chain(from.refresh_token.iter_mut()).chain(key)
        });
        let files = oauth2.filter_map(|place| place.file.as_mut()).chain(self.file.as_mut());
        files.for_each(|file| *file = base.join(&*file));
        self
    }

    /// Its source; files are relative to `base`.
    ///
    /// # Errors
    /// The error, in words that follow the secret's name.
    pub fn source(&self, base: &Path) -> Result<SecretSource, String> {
        let place = ValueSource {
            env: self.env.clone(),
            file: self.file.clone(),
            command: self.command.clone(),
        };
        match &self.oauth2 {
            None => place.read(base).ok_or_else(|| {
                ": set its source with exactly one of `env`, `file`, `command` and \
                 `oauth2`"
                    .to_owned()
            }),
            Some(_) if place != ValueSource::NONE => {
                Err(": it comes from `oauth2` or from `env`, `file` or `command`, not both".into())
            }
            Some(from) => Ok(SecretSource::OAuth2(Box::new(from.read(base)?))),
        }
    }
}

impl OAuth2 {
    fn read(&self, base: &Path) -> Result<TokenSource, String> {
        let read = |key: &str, place: &ValueSource| {
            let fault = || format!(".oauth2.{key}: set exactly one of `env`, `file` and `command`");
            place.read(base).ok_or_else(fault)
        };
        let client_secret = match &self.client_secret {
            Some(place) => Some(read("client_secret", place)?),
            None => None,
        };
        let grant = match (&self.refresh_token, &self.jwt_bearer) {
            (Some(_), Some(_)) => {
                return Err(".oauth2: leave out `refresh_token` or `jwt_bearer`".into());
            }
            (Some(place), None) => Grant::RefreshToken(read("refresh_token", place)?),
            (None, Some(JwtBearer { key, subject, audience })) => Grant::JwtBearer {
                key: read("jwt_bearer.key", key)?,
                subject: subject.clone(),
                audience: audience.clone(),
            },
            (None, None) if client_secret.is_none() => {
                return Err(".oauth2: set how the token is requested: `client_secret`, \
                            `refresh_token` or `jwt_bearer`"
                    .into());
            }
            (None, None) => Grant::ClientCredentials,
        };
        Ok(TokenSource {
            token_url: self.token_url.clone(),
            client_id: self.client_id.clone(),
            client_secret,
            basic_auth: self.client_auth == ClientAuth::Basic,
            scopes: self.scopes.clone(),
            parameters: self.parameters.clone(),
            grant,
        })
    }
}

impl ValueSource {
    const NONE: Self = Self { env: None, file: None, command: None };

    /// Reads the value now; a file is relative to `base`.
    ///
    /// # Errors
    /// Why there is no value.
    pub async fn value(&self, base: &Path) -> Result<String, String> {
        let source = self.read(base).filter(|source| source.fault().is_none());
        let source = source.ok_or("set exactly one of `env`, `file` and `command`")?;
        Ok(source::read(&source).await?.as_str().to_owned())
    }

    /// The source, if exactly one is set. Files are relative to `base`.
    #[must_use]
    pub fn read(&self, base: &Path) -> Option<SecretSource> {
        match (&self.env, &self.file, &self.command) {
            (Some(name), None, None) => Some(SecretSource::Env(name.clone())),
            (None, Some(file), None) => Some(SecretSource::File(base.join(file))),
            (None, None, Some(words)) => Some(SecretSource::Command(words.clone())),
            _ => None,
        }
    }
}
