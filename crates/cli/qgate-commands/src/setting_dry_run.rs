//! `--dry-run` for a change of a destination, a channel or a sink.
//!
//! Promise: it only reads. Documents are compared as written, so a secret appears only by its name.

use client::{Client, Request};
use policy_compiler::SourceFile;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{harmless, json, note};

use crate::policy::history::{Files, files, unified};
use crate::policy::sources::shown;

/// A change of one document that is only shown.
pub(crate) struct DryRun<'a> {
    /// The route of its kind, such as `destinations`.
    pub(crate) route: &'static str,
    pub(crate) name: &'a str,
    /// A valid document, or `None` for a deletion.
    pub(crate) yaml: Option<&'a [u8]>,
    pub(crate) if_version: Option<u64>,
}

impl DryRun<'_> {
    /// Prints the difference from the active document, and warns of look-ups that would fail.
    pub(crate) async fn show(self, global: &Global) -> Outcome {
        let Self { route, name, .. } = self;
        let (client, output) = (global.client()?, global.output());
        // The version is read first, so `--if-version` fails if the document changes in between.
        let version =
            client.fetch::<api::SetVersion>(Request::get(&["v1", route])).await?.data.version;
        if let Some(expected) = self.if_version.filter(|expected| *expected != version) {
            let what = format!("the active {route} are at version {version}, not {expected}");
            return Err(Failure::refused(what).next("repeat the dry run without --if-version"));
        }
        let old = match client.fetch::<api::Document>(Request::get(&["v1", route, name])).await {
            Ok(active) => Some(active.data.yaml),
            Err(client::Error::Refused(why)) if why.status == 404 && self.yaml.is_some() => None,
            Err(error) => return Err(error.into()),
        };
        let new = self.yaml.map(|yaml| String::from_utf8_lossy(yaml).into_owned());
        let file = |text: Option<String>| {
            Files::from_iter(text.map(|text| (format!("{name}.yaml"), text)))
        };
        let diff = unified((&version.to_string(), &file(old)), ("new", &file(new)));
        if output.is_json() {
            json(&serde_json::json!({ "version": version, "diff": diff }));
        } else if diff.is_empty() {
            output.say(&format!("The file is the same as version {version}."));
        }
        diff.lines().for_each(|text| output.say(&harmless(text)));
        if route == "destinations" {
            self.warn_of_lookups(&client).await?;
        }
        output.remark(&format!(
            "nothing was changed; to make exactly this change, replace --dry-run with \
             --if-version {version}"
        ));
        Ok(Exit::Done)
    }

    async fn warn_of_lookups(&self, client: &Client) -> Result<(), Failure> {
        let active = client.fetch::<api::PolicyList>(Request::get(&["v1", "policies"])).await?;
        let sources = files(client, active.data.version).await?.into_iter();
        let sources: Vec<_> =
            sources.map(|(name, text)| SourceFile { name, bytes: text.into_bytes() }).collect();
        let Ok(compiled) = policy_compiler::compile(&sources) else {
            note("warning: this qgate cannot read the active policies, so it checked no look-ups");
            return Ok(());
        };
        let destination = self.yaml.and_then(|yaml| documents::destination(self.name, yaml).ok());
        for lookup in compiled.set.lookups.iter().filter(|one| one.destination == self.name) {
            if let Some(warning) = gate::lookup_warning(&compiled.set, lookup, destination.as_ref())
            {
                note(&harmless(&format!("warning: {}", shown(&warning))));
            }
        }
        Ok(())
    }
}
