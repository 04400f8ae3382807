//! The file of named contexts. A context is the endpoints of one gate with the credentials for it.
//!
//! Invariant: only its owner can read the file, and no error quotes a value from it.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::{env, io};

use client::{Endpoint, TlsFiles};
use serde::{Deserialize, Serialize};

use crate::failure::Failure;
use crate::files::{self, Readable};
use crate::output::harmless;
use crate::shell;

const FILE_BYTES_MAX: usize = 1024 * 1024;

/// The content of the file.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Contexts {
    /// The name of the context in use.
    pub current: Option<String>,
    /// All contexts, by name.
    pub contexts: BTreeMap<String, Context>,
}

/// The values of the connection options of the same names.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Context {
    /// The addresses of the gate, separated by commas.
    pub endpoint: String,
    /// The API key.
    pub key: Option<String>,
    /// The certificate authorities to trust.
    pub ca_file: Option<PathBuf>,
    /// The certificate for mutual TLS.
    pub client_certificate: Option<PathBuf>,
    /// Its private key.
    pub client_key: Option<PathBuf>,
}

impl Contexts {
    /// Reads the file. Without a file, or without a home directory, there are no contexts.
    pub fn load() -> Result<Self, Failure> {
        let Some(path) = location().filter(|path| path.exists()) else {
            return Ok(Self::default());
        };
        let (name, unread) = (path.display(), |error: io::Error| Failure::usage(error.to_string()));
        if fs::metadata(&path).map_err(unread)?.permissions().mode() & 0o077 != 0 {
            return Err(Failure::usage(format!("{name} is accessible to other users"))
                .next(format!("protect the keys in it with: chmod 600 {}", shell::path(&path))));
        }
        Self::parse(&files::read(&path, FILE_BYTES_MAX).map_err(unread)?).map_err(|what| {
            Failure::usage(format!("{name}:{what}"))
                .next("correct the file, or remove it and run `qgate context set` again")
        })
    }

    /// Changes the file atomically. It stays as it was if `change` fails.
    pub fn update(change: impl FnOnce(&mut Self) -> Result<(), Failure>) -> Result<Self, Failure> {
        let path = location().ok_or_else(|| {
            Failure::usage("there is no directory for contexts").next("set HOME or XDG_CONFIG_HOME")
        })?;
        let unsaved = |error| Failure::refused(format!("cannot save the contexts: {error}"));
        // Without the lock, one of two concurrent commands would lose its change.
        let _lock = lock(&path).map_err(unsaved)?;
        let mut contexts = Self::load()?;
        change(&mut contexts)?;
        contexts.save(&path).map_err(unsaved)?;
        Ok(contexts)
    }

    /// The context of this name, or a failure if there is none.
    pub fn get(&self, name: &str) -> Result<&Context, Failure> {
        self.contexts.get(name).ok_or_else(|| {
            Failure::usage(format!("there is no context named `{}`", harmless(name)))
                .next("see `qgate context list`, or create it with `qgate context set`")
        })
    }

    fn parse(bytes: &[u8]) -> Result<Self, String> {
        let text = types::text::decode(bytes).map_err(|fault| format!(" {fault}"))?;
        if text.trim().is_empty() {
            return Ok(Self::default());
        }
        // The strict parser refuses a duplicate name, of which serde would keep the last.
        payloads::json::parse_str(&text)
            .map_err(|error| format!("{}:{}: {}", error.line, error.column, error.message))?;
        serde_json::from_str(&text).map_err(|error| {
            let (line, column, message) = (error.line(), error.column(), error.to_string());
            // Other messages quote the value, which may be a key.
            let is_of_field =
                message.starts_with("unknown field") || message.starts_with("missing field");
            let what = message.split(" at line ").next().filter(|_| is_of_field);
            format!("{line}:{column}: {}", what.unwrap_or("this value has the wrong type"))
        })
    }

    fn save(&self, path: &Path) -> io::Result<()> {
        let text = serde_json::to_string_pretty(self)? + "\n";
        if path.exists() {
            return files::rewrite(path, text.as_bytes());
        }
        files::replace(path, text.as_bytes(), Readable::Owner)
    }
}

impl Context {
    /// The parsed addresses of the gate.
    pub fn endpoints(&self) -> Result<Vec<Endpoint>, Failure> {
        Ok(Endpoint::list(&self.endpoint).map_err(client::Error::from)?)
    }

    /// Returns the first of its endpoints that `other` does not have.
    pub fn endpoint_outside(&self, other: &Self) -> Result<Option<Endpoint>, Failure> {
        let known = other.endpoints().unwrap_or_default();
        Ok(self.endpoints()?.into_iter().find(|endpoint| !known.contains(endpoint)))
    }

    /// The files for `https` endpoints.
    pub fn tls(&self) -> TlsFiles {
        let with_key = |certificate: &PathBuf| {
            (certificate.clone(), self.client_key.as_ref().unwrap_or(certificate).clone())
        };
        TlsFiles {
            ca: self.ca_file.clone(),
            identity: self.client_certificate.as_ref().map(with_key),
        }
    }
}

/// The XDG specification says to ignore a relative path.
fn location() -> Option<PathBuf> {
    let directory = |name| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let base = directory("XDG_CONFIG_HOME").or_else(|| Some(directory("HOME")?.join(".config")))?;
    Some(base.join("qgate/contexts.json"))
}

fn lock(path: &Path) -> io::Result<File> {
    files::make_private_dir(&path.with_file_name(""))?;
    let file = File::create(path.with_extension("lock"))?;
    file.lock()?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_cause_without_quoting_a_key() {
        let cases = [
            (r#"{"contexts": {"a": "secret"}}"#, "wrong type"),
            (r#"{"contexts": {"a": {"key": "secret"}}}"#, "missing field `endpoint`"),
            (r#"{"contexts": {"a": {"token": "secret"}}}"#, "unknown field `token`"),
            (r#"{"contexts": {"a": {"key": secret}}}"#, "1:28"),
            (r#"{"contexts": {"a": {"endpoint": "x"}, "a": {"endpoint": "y"}}}"#, "1:"),
        ];
        for (text, expected) in cases {
            let error = Contexts::parse(text.as_bytes()).err().expect(text);
            assert!(error.contains(expected) && !error.contains("secret"), "{error}");
        }
    }
}
