//! What `qgate destination …`, `qgate channel …` and `qgate sink …` have in common: documents by
//! name.
//!
//! Invariant: what is sent was read here first by the code that the gate reads it with, so that a
//! mistake names the caller's own file, line and column.

use std::io::Read;
use std::path::Path;

use clap::Args;
use client::{Client, Method, Page, Request};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::files;
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, cell, harmless, json as print_json, line, note};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use types::limits::SETTING_BYTES_MAX;
use yaml_reader::Problem;

use crate::policy::sources::shown;
use crate::policy::warn;
use crate::setting_dry_run::DryRun;

const SAVED: &[Column<api::DocumentSaved>] = &[
    ("name", |row| cell(&row.name)),
    ("kind", |row| cell(&row.kind)),
    ("promise", |row| cell(&row.promise)),
    ("version", |row| cell(&row.version)),
    ("changed", |row| cell(&row.changed)),
    ("digest", |row| cell(&row.digest)),
];

const DELETED: &[Column<api::DocumentDeleted>] = &[
    ("name", |row| cell(&row.name)),
    ("deleted", |row| cell(&row.deleted)),
    ("version", |row| cell(&row.version)),
    ("changed", |row| cell(&row.changed)),
];

/// One kind of document.
pub(crate) struct Kind {
    /// The route's last fixed segment, which is also the member of a list.
    pub(crate) route: &'static str,
    /// Every problem of a document.
    pub(crate) problems: fn(&str, &[u8]) -> Vec<Problem>,
}

// The options of `put` and `delete`. A doc comment would replace their help texts.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct ChangeArgs {
    /// Make the change only if the version that `list` prints is still this number, e.g. 3
    #[arg(long, value_name = "N")]
    if_version: Option<u64>,
    /// Show the difference from the active definition, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
}

/// The part that the answers to all changes share.
#[derive(Deserialize)]
struct Warnings {
    #[serde(default)]
    warnings: Vec<api::Diagnostic>,
}

/// Lists the documents in force.
pub(crate) async fn list<P: Page + DeserializeOwned>(
    global: &Global,
    kind: &Kind,
    columns: &[Column<P::Row>],
) -> Outcome {
    let answer = global.client()?.get(&["v1", kind.route]).await?;
    let api::SetVersion { version, .. } = answer.read()?;
    let (mut page, output) = (answer.typed::<P>()?, global.output());
    output.rows(&page.body, page.data.rows(), columns);
    output.say(&format!("\nversion {version}, for --if-version"));
    Ok(Exit::Done)
}

/// Shows one document as it was put. `document` finds it in the answer.
pub(crate) async fn show<T: DeserializeOwned>(
    global: &Global,
    kind: &Kind,
    name: &str,
    document: fn(T) -> api::Document,
) -> Outcome {
    let request = Request::get(&["v1", kind.route, name]);
    let answer = global.client()?.fetch(request).await.map_err(|error| unknown(kind, error))?;
    if global.output().is_json() {
        print_json(&answer.body);
    } else {
        document(answer.data).yaml.lines().for_each(|text| line(&harmless(text)));
    }
    Ok(Exit::Done)
}

/// Names the command that lists the documents, where one does not exist.
fn unknown(kind: &Kind, error: client::Error) -> Failure {
    let noun = kind.route.trim_end_matches('s');
    Failure::from(error).next_if_unknown(format!("see which there are with `qgate {noun} list`"))
}

/// Puts one document.
pub(crate) async fn put(
    global: &Global,
    kind: &Kind,
    name: &str,
    file: &Path,
    ChangeArgs { if_version, dry_run }: ChangeArgs,
) -> Outcome {
    let yaml = read(file)?;
    let mut problems = (kind.problems)(name, &yaml);
    if !problems.is_empty() {
        for problem in &mut problems {
            problem.file = file.display().to_string();
            note(&shown(problem));
        }
        let count = problems.len();
        return Err(Failure::refused(format!("{count} problem(s); nothing was put"))
            .next("correct the lines above, then put it again"));
    }
    if dry_run {
        return DryRun { route: kind.route, name, yaml: Some(&yaml), if_version }
            .show(global)
            .await;
    }
    let request = Request::new(Method::Put, &["v1", kind.route, name]).yaml(yaml);
    let sent = send(&global.client()?, global, kind, request, if_version, SAVED).await;
    sent.map_err(|failure| in_file(failure, name, file))
}

/// A node knows only the document's name; its caller looks for the place in a file.
fn in_file(mut failure: Failure, name: &str, file: &Path) -> Failure {
    let called = format!("{name}.yaml:");
    if let Some(at) = failure.what.find(&called) {
        let place = format!("{}:", file.display());
        failure.what.replace_range(at..at + called.len(), &place);
    }
    failure
}

/// Deletes one document.
pub(crate) async fn delete(
    global: &Global,
    kind: &Kind,
    name: &str,
    ChangeArgs { if_version, dry_run }: ChangeArgs,
) -> Outcome {
    if dry_run {
        return DryRun { route: kind.route, name, yaml: None, if_version }.show(global).await;
    }
    let request = Request::delete(&["v1", kind.route, name]);
    send(&global.client()?, global, kind, request, if_version, DELETED).await
}

async fn send<T: DeserializeOwned>(
    client: &Client,
    global: &Global,
    kind: &Kind,
    mut request: Request,
    if_version: Option<u64>,
    columns: &[Column<T>],
) -> Outcome {
    if let Some(version) = if_version {
        request = request.header("If-Match", version.to_string());
    }
    let answer = client.fetch(request).await.map_err(|error| unknown(kind, error))?;
    global.output().answer(&answer, columns);
    if let Ok(Warnings { warnings }) = Warnings::deserialize(&answer.body) {
        warn(&warnings, &[]);
    }
    Ok(Exit::Done)
}

/// Reads one byte more than the limit, so that the parser reports the excess with its line.
fn read(file: &Path) -> Result<Vec<u8>, Failure> {
    if file != Path::new("-") {
        return files::read_start(file, SETTING_BYTES_MAX + 1)
            .map_err(|error| unread(&error.to_string()));
    }
    let mut bytes = Vec::new();
    let limit = u64::try_from(SETTING_BYTES_MAX + 1).unwrap_or(u64::MAX);
    std::io::stdin()
        .lock()
        .take(limit)
        .read_to_end(&mut bytes)
        .map_err(|error| unread(&format!("standard input: {error}")))?;
    Ok(bytes)
}

fn unread(what: &str) -> Failure {
    Failure::usage(what).next("name a YAML file that can be read, or - for standard input")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_shown_in_the_callers_own_file() {
        let cases = [
            (
                "400 invalid_destination: a.x.yaml:3:1: no",
                "400 invalid_destination: f/p.yaml:3:1: no",
            ),
            ("b.yaml:1:1: no", "b.yaml:1:1: no"),
            ("nobody answers", "nobody answers"),
        ];
        for (what, expected) in cases {
            let failure = in_file(Failure::refused(what), "a.x", Path::new("f/p.yaml"));
            assert_eq!(failure.what, expected);
        }
    }
}
