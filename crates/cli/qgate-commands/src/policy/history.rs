//! `qgate policy diff`: what changed between two versions of the policies.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use clap::Args;
use client::{Client, Request};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{harmless, json, line};
use serde::Serialize;
use similar::TextDiff;

/// After this time, a file's diff is completed without being minimal. The smallest diff of a long
/// list that was sorted differently could take many minutes.
const DIFF_TIME_MAX: Duration = Duration::from_secs(2);

/// Show what changed between two versions of the policies.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate policy diff\n  \
    qgate policy diff --from 3 --to 5")]
pub(crate) struct DiffArgs {
    /// The earlier version, e.g. 3. The default is the version before --to
    #[arg(long, value_name = "VERSION")]
    from: Option<u64>,
    /// The later version, e.g. 5. The default is the active version
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(u64).range(1..))]
    to: Option<u64>,
}

#[derive(Serialize)]
struct Difference {
    from: u64,
    to: u64,
    /// In the unified format; empty if nothing changed.
    diff: String,
}

/// Runs `qgate policy diff`.
pub(crate) async fn run(global: &Global, args: &DiffArgs) -> Outcome {
    let client = global.client()?;
    let to = match args.to {
        Some(version) => version,
        None => {
            client.fetch::<api::PolicyList>(Request::get(&["v1", "policies"])).await?.data.version
        }
    };
    let from = args.from.unwrap_or(to.saturating_sub(1));
    let (new, old) = (files(&client, to).await?, files(&client, from).await?);
    let diff = unified((&from.to_string(), &old), (&to.to_string(), &new));
    if global.output().is_json() {
        json(&serde_json::json!(Difference { from, to, diff }));
    } else if diff.is_empty() {
        line(&format!("no difference between versions {from} and {to}"));
    } else {
        diff.lines().for_each(|text| line(&harmless(text)));
    }
    Ok(Exit::Done)
}

/// The text of each file, by its name.
pub(crate) type Files = BTreeMap<String, String>;

/// The difference between two sets of files, each with its label, in the unified format.
pub(crate) fn unified((from, old): (&str, &Files), (to, new): (&str, &Files)) -> String {
    let mut diff = String::new();
    for name in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
        let (before, after) = (old.get(name), new.get(name));
        let title = |text: Option<&String>, label: &str| match text {
            Some(_) => format!("{label}/{name}"),
            None => "/dev/null".to_owned(),
        };
        // Otherwise an editor that saves CRLF would hide a real change among all other lines.
        let plain = |text: Option<&String>| {
            text.map_or("", |text| text.trim_start_matches('\u{feff}')).replace("\r\n", "\n")
        };
        let (old_text, new_text) = (plain(before), plain(after));
        if old_text == new_text && before.zip(after).is_some_and(|(old, new)| old != new) {
            diff.extend([name, " differs only in its line endings or its byte order mark\n"]);
        }
        let lines = TextDiff::configure().timeout(DIFF_TIME_MAX).diff_lines(&old_text, &new_text);
        let (old_title, new_title) = (title(before, from), title(after, to));
        diff.push_str(&lines.unified_diff().header(&old_title, &new_title).to_string());
    }
    diff
}

/// The files of a version. Version 0 is the state before any policy was applied.
pub(crate) async fn files(client: &Client, version: u64) -> Result<Files, Failure> {
    let mut files = BTreeMap::new();
    if version == 0 {
        return Ok(files);
    }
    let request = |path: &[&str]| Request::get(path).query("version", version.to_string());
    for id in client.fetch::<api::PolicyList>(request(&["v1", "policies"])).await?.data.policies {
        let policy = client.fetch::<api::Policy>(request(&["v1", "policies", &id])).await?.data;
        files.insert(policy.file, policy.yaml);
    }
    Ok(files)
}
