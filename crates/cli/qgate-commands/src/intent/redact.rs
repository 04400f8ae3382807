//! `qgate intent redact`: erase the payload and all texts of a finished intent, or of a selection.
//!
//! Invariant: nothing is erased without confirmation, or `--yes`. A selection erases only the
//! intents that were listed, with their rollbacks and undos.

use std::collections::BTreeSet;
use std::io::IsTerminal;

use clap::Args;
use client::{Client, Error, Request, TypedBody};
use futures::future::join_all;
use policy::coverage::UNDO_RESOURCE;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{Global, intent_id};
use qgate_terminal::names::Names;
use qgate_terminal::output::{Column, Output, cell, filled, harmless, json, table_of};
use serde::Serialize;
use types::Digest;

use crate::intent::{agreed, many};
use crate::selection::{MatchArgs, SelectionArgs};

/// Intents that are listed before the question. A dry run lists all.
const SHOWN_MAX: usize = 50;
/// Hex digits of the code of a selection.
const CODE_CHARS: usize = 16;

const MATCHED: &[Column<Match>] = &[
    ("intent", |row| cell(&row.id)),
    ("phase", |row| cell(&row.phase)),
    ("agent", |row| cell(&row.agent)),
    ("created", |row| cell(&row.created_at)),
    ("action", |row| filled(&row.title)),
];

const REFUSED: &[Column<Refused>] =
    &[("not redacted", |row| cell(&row.id)), ("why", |row| cell(&row.message))];

const REDACTED: &[Column<api::Redacted>] = &[
    ("intent", |row| cell(&row.intent_id)),
    ("redacted at", |row| cell(&row.redacted.at)),
    ("by", |row| cell(&row.redacted.by)),
];

const STILL_IN: &[Column<api::RemainingCopy>] = &[
    ("still in", |row| cell(&row.place)),
    ("what", |row| cell(&row.what)),
    ("until", |row| cell(&row.until)),
    ("intents", |row| cell(&row.intents)),
];

/// Permanently erase a finished intent's payload and related data, such as its metadata, reviewers'
/// reasons and the target's responses. The intent's entries stay in the audit log. Give an intent's
/// id, or filters such as `--search`, which also search the archive. In a terminal, this asks for
/// confirmation.
#[derive(Debug, Args)]
#[command(
    group = MatchArgs::instead_of_intent().arg("outcome"),
    after_help = "Examples:\n  \
    qgate intent redact int_2c2846cac3071a90 --reason 'erasure request 17'\n  \
    qgate intent redact --search ada@example.com --reason 'erasure request 17'\n\n\
    With filters, the command lists the intents that it could not redact, and then exits with 1."
)]
pub(crate) struct RedactArgs {
    /// Id of the intent, e.g. int_2c2846cac3071a90
    #[arg(value_name = "INTENT", value_parser = intent_id, required_unless_present = "filter",
        conflicts_with_all = ["dry_run", "selection"])]
    intent: Option<String>,
    /// Reason for the erasure, e.g. 'erasure request 17'. It stays in the audit log, so do not
    /// quote the erased data
    #[arg(long, value_name = "TEXT", required_unless_present = "dry_run")]
    reason: Option<String>,
    #[command(flatten)]
    filters: SelectionArgs,
    /// List all matching intents and their selection code, without erasing them
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation, but only if the same intents match as when `--dry-run` printed this
    /// code, e.g. 9f2c41d07be35a68
    #[arg(long, value_name = "CODE")]
    selection: Option<String>,
    /// Erase without asking for confirmation
    #[arg(long, conflicts_with = "selection")]
    yes: bool,
}

/// A selected intent.
#[derive(Serialize)]
struct Match {
    id: String,
    phase: api::Phase,
    agent: Option<String>,
    created_at: String,
    title: String,
}

#[derive(Serialize)]
struct Refused {
    id: String,
    code: Option<String>,
    message: String,
}

/// What became of a selection.
#[derive(Default, Serialize)]
struct Report {
    selection: String,
    matched: Vec<Match>,
    redacted: BTreeSet<String>,
    refused: Vec<Refused>,
    /// Rollbacks and their originals that still have values of the redacted intents.
    copies: BTreeSet<String>,
    /// Whether segments of the archive have to be rewritten.
    #[serde(skip)]
    touches_archive: bool,
}

pub(crate) async fn redact(global: &Global, args: RedactArgs) -> Outcome {
    let Some(id) = &args.intent else { return redact_selection(global, &args).await };
    let output = global.output();
    if !args.yes {
        confirm(output, id, "--yes erases it without confirmation")?;
    }
    let client = global.client()?;
    let mut answer = send(&client, id, &args).await?;
    Names::new(&client, output).replace(&mut answer.data.redacted.by).await;
    output.answer(&answer, REDACTED);
    if !output.is_json() {
        output.say("\nThe gate no longer returns it. Copies remain in:\n");
        output.rows(&answer.body, &answer.data.still_in, STILL_IN);
    }
    Ok(Exit::Done)
}

async fn redact_selection(global: &Global, args: &RedactArgs) -> Outcome {
    many::refuse_idempotency_key(global)?;
    let (client, output) = (global.client()?, global.output());
    let mut report = Report::find(&client, &args.filters.resolve(&client).await?).await?;
    report.show_matches(output, if args.dry_run { usize::MAX } else { SHOWN_MAX });
    let mut ended = Ok(());
    if !args.dry_run && !report.matched.is_empty() {
        let next = format!("if that is right, run it again with --selection {}", report.selection);
        match &args.selection {
            Some(code) if *code != report.selection => {
                let what = "other intents match than when that code was shown: nothing was erased";
                return Err(Failure::refused(what).next("check them with --dry-run"));
            }
            None if !args.yes => {
                confirm(output, "these intents, their rollbacks and undos", &next)?;
            }
            _ => {}
        }
        ended = report.redact_all(&client, args).await;
        report.copies = &report.copies - &report.redacted;
        report.show_result(output);
    }
    if output.is_json() {
        json(&serde_json::json!(report));
    }
    ended?;
    if !report.refused.is_empty() {
        let what = format!("{} of the intents could not be redacted", report.refused.len());
        return Err(Failure::refused(what).next("remove the causes, then redact those intents"));
    }
    Ok(Exit::Done)
}

impl Report {
    async fn find(client: &Client, selection: &api::Selection) -> Result<Self, Failure> {
        let list = Request::get(&["v1", "intents"]).selection(selection);
        let matched = many::collect(client, list, |row| {
            let api::IntentSummary { id, phase, created_at, redacted, .. } = row.summary;
            let (agent, title) = (row.agent_name, row.description.title);
            // Text can be added after a redaction, for example by a late report.
            let has_text = redacted.is_none() || selection.search.is_some();
            has_text.then_some(Match { id, phase, agent, created_at, title })
        })
        .await?;
        let mut selection = Digest::of_joined(matched.iter().map(|one| &one.id)).to_string();
        selection.truncate(CODE_CHARS);
        Ok(Self { selection, matched, ..Self::default() })
    }

    /// Erases the matches, and then the rollbacks and undos that have copied their values.
    async fn redact_all(&mut self, client: &Client, args: &RedactArgs) -> Result<(), Failure> {
        let mut ids: Vec<String> = self.matched.iter().map(|one| one.id.clone()).collect();
        let mut seen: BTreeSet<String> = ids.iter().cloned().collect();
        let mut found = self.redact_each(client, args, &ids).await?;
        self.copies.clone_from(&found);
        while !found.is_empty() {
            ids.clear();
            for id in &found - &seen {
                let read = || client.fetch(Request::get(&["v1", "intents", &id]));
                let answer: TypedBody<api::Intent> = many::within_quota(read).await?;
                if answer.data.undoes.is_some() {
                    ids.push(id);
                } else if answer.data.summary.resource == UNDO_RESOURCE {
                    // Its other steps have only the values of other writes.
                    self.redact_each(client, args, &[id]).await?;
                }
            }
            seen.extend(found);
            found = self.redact_each(client, args, &ids).await?;
        }
        Ok(())
    }

    /// Returns the intents that share values with these. It stops at the first error that is not
    /// about one intent, once the open requests are answered.
    async fn redact_each(
        &mut self,
        client: &Client,
        args: &RedactArgs,
        ids: &[String],
    ) -> Result<BTreeSet<String>, Failure> {
        let (mut copies, mut failure) = (BTreeSet::new(), None);
        for part in ids.chunks(many::AT_ONCE) {
            let requests = part.iter().map(|id| many::within_quota(move || send(client, id, args)));
            let answers = join_all(requests).await;
            for (id, answer) in part.iter().cloned().zip(answers) {
                match answer {
                    Ok(answer) => {
                        self.touches_archive |=
                            answer.data.still_in.iter().any(|copy| copy.place == "archive");
                        let places = answer.data.still_in.into_iter();
                        copies.extend(places.filter_map(|place| place.intents).flatten());
                        self.redacted.insert(id);
                    }
                    Err(Error::Refused(why)) if why.is("not_over") || why.is("legal_hold") => {
                        self.refused.push(Refused { id, code: why.code, message: why.message });
                    }
                    Err(error) => failure = Some(Failure::from(error)),
                }
            }
            if failure.is_some() {
                self.copies.append(&mut copies);
                break;
            }
        }
        failure.map_or(Ok(copies), Err)
    }

    fn show_matches(&self, output: Output, shown_max: usize) {
        let count = self.matched.len();
        if count == 0 {
            return output.say("no intent matches that is not redacted already");
        }
        output.say(&table_of(&self.matched[..count.min(shown_max)], MATCHED));
        if count > shown_max {
            output.say(&format!("... {} more, which --dry-run lists", count - shown_max));
        }
        output.say(&format!("\n{count} found, selection {}", self.selection));
        output.say("Any rollbacks and undos of them have the same values, and are redacted too.");
        output.say("Intents that have not ended or are under a legal hold will not be redacted.");
    }

    fn show_result(&self, output: Output) {
        let count = self.matched.iter().filter(|one| self.redacted.contains(&one.id)).count();
        output.say(&format!("redacted {count} of {}", self.matched.len()));
        if self.redacted.len() > count {
            output
                .say(&format!("and {} of their rollbacks and undos", self.redacted.len() - count));
        }
        if !self.redacted.is_empty() {
            output.say("Running nodes rewrite their files within 24 hours. Backups keep the data.");
        }
        if self.touches_archive {
            output
                .say("The leader rewrites the archive; `qgate cluster status` shows what is left.");
        }
        for id in &self.copies {
            output.say(&format!("a rollback left a copy in {}; redact that too", harmless(id)));
        }
        if !self.refused.is_empty() {
            output.say(&format!("\n{}", table_of(&self.refused, REFUSED)));
        }
    }
}

async fn send(
    client: &Client,
    id: &str,
    args: &RedactArgs,
) -> Result<TypedBody<api::Redacted>, Error> {
    let body = api::RequiredReason { reason: args.reason.clone().unwrap_or_default() };
    client.fetch(Request::post(&["v1", "intents", id, "redact"], &body)).await
}

fn confirm(output: Output, what: &str, in_scripts: &str) -> Result<(), Failure> {
    if output.is_json() || !std::io::stdin().is_terminal() {
        let what = "no terminal to ask for confirmation: nothing was erased";
        return Err(Failure::usage(what).next(in_scripts));
    }
    let question = format!("Permanently erase payload and texts of {what}?");
    if !agreed(&question, &mut std::io::stdin().lock()) {
        return Err(Failure::refused("nothing was erased").next("say y to erase it"));
    }
    Ok(())
}
