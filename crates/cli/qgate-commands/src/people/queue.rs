//! `qgate queue`: held intents by kind, and one decision on many of them.
//!
//! Promise: a decision is about exactly the intents that were listed; `--selection` carries that
//! from one command to the next.

use clap::{Args, Subcommand};
use client::{Client, Error, Page, ReleasedForm, Request, TypedBody};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::names;
use qgate_terminal::output::{Column, Output, cell, filled, harmless, json as print_json, note};
use serde_json::{Value, json};
use types::limits::{PAGE_ROWS_MAX, SELECTION_MAX};
use types::words::shortened;
use types::{Digest, IntentId};

use super::sent::Sent;
use super::{confirm, id};
use crate::intent::changes;
use crate::people::queue_amounts::{amount_line, change_lines, outliers};
use crate::selection::SelectionArgs;

/// Characters by which a kind is shown, and which name it.
const KIND_CHARS: usize = 12;

/// Characters of a name in the list of kinds; `qgate queue show` has all.
const NAME_CHARS: usize = 40;

/// Differing fields whose values a row shows.
const FIELDS_SHOWN: usize = 3;

const KINDS: &[Column<api::QueueGroup>] = &[
    ("kind", |row| Some(row.kind.chars().take(KIND_CHARS).collect())),
    ("intents", |row| cell(&row.count)),
    ("agent", |row| Some(shortened(row.agent_name.as_deref()?, NAME_CHARS))),
    ("resource", |row| Some(shortened(&row.resource, NAME_CHARS))),
    ("operations", |row| cell(&row.operations)),
    ("held by", |row| cell(&row.rules.iter().map(|rule| &rule.rule).collect::<Vec<_>>())),
    ("outliers", |row| cell(&row.outliers)),
    ("records", |row| cell(&row.impact.records)),
    ("cleared", |row| cleared(&row.impact)),
    ("not found", |row| cell(&row.impact.missing_records)),
    ("first expires", |row| cell(&row.expires_at)),
    ("example", |row| filled(&row.sample.first()?.description.title)),
];

const MEMBERS: &[Column<Member>] = &[
    ("intent", |row| cell(&row.intent.id)),
    ("action", |row| filled(&row.intent.description.title)),
    ("changes", |row| cell(&row.intent.changes.as_ref().map(changes::in_line))),
    ("as sent", |row| cell(&row.sent)),
    ("records", |row| cell(&row.intent.impact.records)),
    ("cleared", |row| cleared(&row.intent.impact)),
    ("approvals", |row| {
        let own = if row.intent.may_confirm == Some(true) { ", you can confirm" } else { "" };
        Some(format!("{} of {}{own}", row.intent.votes, row.intent.required_approvals))
    }),
    ("as counted", |row| cell(&row.counted)),
    ("outlier", |row| cell(&outliers(&row.intent))),
    ("not approved with the rest", |row| cell(&row.left_out)),
];

const USER: Column<Member> = ("verified user", |row| cell(&row.intent.verified_user));

/// An intent with what sets it apart from the others of its kind.
struct Member {
    intent: api::QueueIntent,
    sent: Vec<String>,
    counted: Vec<String>,
    left_out: Option<String>,
}

/// The intents of one kind that a decision would cover.
#[derive(serde::Serialize)]
struct Selection {
    #[serde(flatten)]
    page: TypedBody<api::QueueIntents>,
    /// How many are left for the next decision.
    more: usize,
    #[serde(rename = "selection")]
    digest: String,
    group: TypedBody<api::QueueGroup>,
}

/// See `qgate queue --help`.
#[derive(Debug, Subcommand)]
pub(crate) enum QueueCommand {
    /// List held intents, grouped by kind. Intents are of one kind if they have the same agent,
    /// resource, action, trigger, field names and operations, and were held by the same rules.
    #[command(after_help = "Example: qgate queue list --mine --resource 'crm.*'")]
    List(Box<FilterArgs>),
    /// List the held intents of one kind, and show how they differ.
    #[command(after_help = "Example: qgate queue show 5041bf1f713d")]
    Show(SelectArgs),
    /// Approve up to 1,000 similar intents at once. If any of them has changed, none is approved.
    #[command(
        after_help = "Example: qgate queue approve 5041bf1f713d --reason 'checked with sales'"
    )]
    Approve(DecideArgs),
    /// Reject up to 1,000 similar intents at once. If any of them has changed, none is rejected.
    #[command(after_help = "Example: qgate queue reject 5041bf1f713d --reason 'wrong list'")]
    Reject(DecideArgs),
}

#[derive(Debug, Args)]
pub(crate) struct FilterArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    /// Show only intents held by this rule, e.g. require_approval_over
    #[arg(long, value_name = "RULE")]
    rule: Option<String>,
    /// Show only intents that you can approve now, including as a delegate
    #[arg(long)]
    mine: bool,
    /// Show only intents that wait for `people`, a `read` of the gate or `nobody`, e.g. nobody
    #[arg(long, value_name = "KIND")]
    waiting_for: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct SelectArgs {
    /// Id of a kind (a group of similar intents), as `qgate queue list` shows it, e.g. 5041bf1f713d
    #[arg(value_name = "KIND", value_parser = kind)]
    kind: String,
    /// Include only these intents, separated by commas,
    /// e.g. int_2c2846cac3071a90,int_2c2846cac3071a91
    #[arg(long, value_name = "INTENTS", value_delimiter = ',', value_parser = id::<IntentId>)]
    only: Vec<String>,
    /// Leave out these intents, separated by commas, e.g. int_2c2846cac3071a90
    #[arg(long, value_name = "INTENTS", value_delimiter = ',', value_parser = id::<IntentId>)]
    except: Vec<String>,
    /// Sort order: `outliers`, `expires`, `oldest`, `newest`, `records`, `smallest:FIELD` or
    /// `largest:FIELD`, e.g. largest:amount
    #[arg(long, value_name = "ORDER")]
    sort: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct DecideArgs {
    #[command(flatten)]
    select: SelectArgs,
    /// Skip the confirmation, but only if the list of intents is unchanged since `qgate queue show`
    /// printed this selection code, e.g. 9f2c41d07be35a68
    #[arg(long, value_name = "DIGEST")]
    selection: Option<String>,
    /// Approve or reject the intents that match now, without asking for confirmation
    #[arg(long, conflicts_with = "selection")]
    yes: bool,
    /// When approving, include intents that repeat another intent, so that the same write happens
    /// again
    #[arg(long)]
    repeat: bool,
    /// Approve on behalf of this reviewer (name or id), who has delegated to you, e.g. rita
    #[arg(long, value_name = "AGENT")]
    on_behalf_of: Option<String>,
    /// Reason to record in the audit log, e.g. 'checked with sales'
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

fn kind(text: &str) -> Result<String, String> {
    let is_one = text.len() >= KIND_CHARS && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let expected = format!("expected the {KIND_CHARS} hex digits that `qgate queue list` shows");
    is_one.then(|| text.to_ascii_lowercase()).ok_or(expected)
}

/// Runs `qgate queue …`.
pub(crate) async fn run(global: &Global, command: QueueCommand) -> Outcome {
    let (client, output) = (global.client()?, global.output());
    match command {
        QueueCommand::List(filter) => {
            let selection = filter.selection.resolve_for_list(&client).await?;
            let request = || {
                Request::get(&["v1", "queue"])
                    .selection(&selection)
                    .query_if("rule", filter.rule.clone())
                    .query_if("waiting_for", filter.waiting_for.clone())
                    .query("mine", filter.mine.to_string())
            };
            let queue = groups(&client, request).await?;
            output.rows(&queue.body, &queue.data.groups, KINDS);
            if let Some(count) = queue.data.restricted {
                note(&format!("held intents that are restricted to other reviewers: {count}"));
            }
        }
        QueueCommand::Show(select) => {
            show(output, &selected(&client, &select).await?, (false, None));
        }
        QueueCommand::Approve(args) => decide(&client, output, args, "approve").await?,
        QueueCommand::Reject(args) => decide(&client, output, args, "reject").await?,
    }
    Ok(Exit::Done)
}

/// Every page of a list, once the node has read all held intents.
async fn all<P: Page + serde::de::DeserializeOwned>(
    client: &Client,
    request: impl Fn() -> Request,
    unsorted_and_next: fn(&P) -> (usize, Option<usize>),
) -> Result<TypedBody<P>, Failure> {
    let (mut rows, mut after, mut unsorted_before) = (Vec::new(), None, usize::MAX);
    loop {
        let request =
            request().query("limit", PAGE_ROWS_MAX.to_string()).query_if("after", after.take());
        let mut page = client.fetch(request).await?;
        let (unsorted, next) = unsorted_and_next(&page.data);
        if rows.is_empty() && (1..unsorted_before).contains(&unsorted) {
            note(&format!("the node has {unsorted} more intents to read"));
            unsorted_before = unsorted;
            continue;
        }
        rows.extend(page.take_rows());
        after = next.map(|next| next.to_string());
        if after.is_none() {
            page.set_rows(rows);
            return Ok(page);
        }
    }
}

async fn groups(
    client: &Client,
    request: impl Fn() -> Request,
) -> Result<TypedBody<api::Queue>, Failure> {
    all(client, request, |page: &api::Queue| (page.unsorted, page.next)).await
}

fn cleared(impact: &api::Impact) -> Option<String> {
    match (impact.cleared_fields, impact.changed_fields) {
        (0, None) => Some("unknown".into()),
        (cleared, None) if impact.preview == "observed" => Some(format!("at least {cleared}")),
        (cleared, _) => cell(&cleared),
    }
}

/// The intents that these arguments name, as many as one decision takes, with their `selection`.
async fn selected(client: &Client, select: &SelectArgs) -> Result<Selection, Failure> {
    let kinds = groups(client, || Request::get(&["v1", "queue"])).await?.take_rows();
    let mut kinds = kinds.into_iter().filter(|one| one.data.kind.starts_with(&select.kind));
    let (Some(kind), None) = (kinds.next(), kinds.next()) else {
        let what =
            format!("no held intents are of kind {}, or several kinds begin so", select.kind);
        return Err(Failure::refused(what).next("qgate queue list"));
    };
    let request = || {
        let request = Request::get(&["v1", "queue", "intents"]).query("kind", &kind.data.kind);
        request.query_if("sort", select.sort.as_deref())
    };
    let mut page =
        all(client, request, |page: &api::QueueIntents| (page.unsorted, page.next)).await?;
    let mut intents = page.take_rows();
    let mut named = select.only.iter().chain(&select.except);
    if let Some(id) = named.find(|id| intents.iter().all(|one| one.data.id != **id)) {
        let what = format!("{id} is not held, or is of another kind");
        return Err(Failure::refused(what).next(format!("qgate intent show {id}")));
    }
    intents.retain(|one| {
        (select.only.is_empty() || select.only.contains(&one.data.id))
            && !select.except.contains(&one.data.id)
    });
    if intents.len() > SELECTION_MAX {
        // What an approval leaves out must not fill every decision.
        intents.sort_by_cached_key(|one| {
            let delegator = one.data.on_behalf_of.first().map(|from| from.agent_id.as_str());
            [None, delegator].iter().all(|from| left_out(&one.data, (false, *from)).is_some())
        });
    }
    let more = intents.len().saturating_sub(SELECTION_MAX);
    intents.truncate(SELECTION_MAX);
    // With all that decides whether an approval leaves it out.
    let marks = |one: &api::QueueIntent| {
        [
            json!(one.id),
            json!(one.approval_digest),
            json!(one.may_approve),
            json!(one.on_behalf_of),
            json!(one.you_approved),
            json!(one.repeats),
            json!(one.rejected_before),
        ]
    };
    let seen: Value = intents.iter().flat_map(|one| marks(&one.data)).collect();
    let digest = types::hex(&Digest::of(seen.to_string().as_bytes()).0[..16]);
    page.set_rows(intents);
    Ok(Selection { page, group: kind, more, digest })
}

/// `--repeat` and `--on-behalf-of`.
type Flags<'a> = (bool, Option<&'a str>);

/// Why an approval of the list leaves an intent out.
fn left_out(one: &api::QueueIntent, (repeats, delegator): Flags<'_>) -> Option<String> {
    if one.impact.missing_records > 0 {
        Some("names records that the target does not have".into())
    } else if let Some(other) = &one.rejected_before {
        Some(format!("equal to {other}, which was rejected"))
    } else if let Some(other) = one.repeats.as_ref().filter(|_| !repeats) {
        Some(format!("repeats {other}"))
    } else if one.you_approved {
        Some("you have approved it".into())
    } else {
        let mut delegators = one.on_behalf_of.iter();
        match (delegator, one.may_approve) {
            (None, true) => None,
            (Some(id), _) if delegators.clone().any(|from| from.agent_id == id) => None,
            _ => Some(match delegators.next().map(|from| &from.agent_id) {
                Some(id) => format!("only with --on-behalf-of {id}"),
                None => "your approval would not count".into(),
            }),
        }
    }
}

fn show(output: Output, selection: &Selection, flags: Flags<'_>) {
    let Selection { page, group, more, digest } = selection;
    if output.is_json() {
        return print_json(&json!(selection));
    }
    let (list, group) = (&page.data, &group.data);
    let (agent, resource) = (group.agent_name.as_deref().unwrap_or_default(), &group.resource);
    output.say(&harmless(&format!("{agent} to {resource}")));
    for rule in &group.rules {
        let sentence = rule.sentence.as_ref().unwrap_or(&rule.message);
        output.say(&harmless(&format!("  held by {}, e.g. {sentence}", rule.rule)));
    }
    let sent = Sent::new(&list.intents);
    sent.common().for_each(|field| output.say(&format!("  in all: {field}")));
    let same = list.same.iter();
    for (field, value) in same.filter(|(field, _)| !sent.has(field)) {
        output.say(&harmless(&format!(
            "  counted in all: {field} = {}",
            value.as_str().unwrap_or_default()
        )));
    }
    for amount in &list.amounts {
        output.say(&harmless(&amount_line(amount)));
    }
    group.changes.iter().flat_map(change_lines).for_each(|line| output.say(&harmless(&line)));
    let mut differing: Vec<String> = list.differs.iter().map(|one| one.field.clone()).collect();
    differing.retain(|field| !sent.has(field));
    let member = |one: &api::QueueIntent| {
        let value =
            |field: &String| Some(format!("{field} = {}", one.values.get(field)?.as_str()?));
        Member {
            intent: one.clone(),
            sent: sent.differing(one),
            counted: differing.iter().filter_map(value).take(FIELDS_SHOWN).collect(),
            left_out: left_out(one, flags),
        }
    };
    let mut columns = MEMBERS.to_vec();
    if list.intents.iter().any(|one| one.verified_user.is_some()) {
        columns.insert(1, USER);
    }
    output.say("");
    output.rows(&page.body, &list.intents.iter().map(member).collect::<Vec<_>>(), &columns);
    if differing.len() > FIELDS_SHOWN {
        output.say(&harmless(&format!("also differing: {}", differing[FIELDS_SHOWN..].join(", "))));
    }
    output.say("\n`qgate intent show ID` shows the whole payload of one.");
    if *more != 0 {
        output.say(&format!("{more} more of this kind: left for the next decision"));
    }
    output.say(&format!("selection {digest}"));
}

async fn decide(
    client: &Client,
    output: Output,
    mut args: DecideArgs,
    verb: &str,
) -> Result<(), Failure> {
    names::resolve(client, &mut args.on_behalf_of).await?;
    let selection = selected(client, &args.select).await?;
    let (kind, flags) = (&args.select.kind, (args.repeat, args.on_behalf_of.as_deref()));
    if args.selection.as_ref().is_some_and(|seen| selection.digest != **seen) {
        let what = "the list has changed since it was shown: nothing was decided";
        return Err(Failure::refused(what).next(format!("qgate queue show {kind}")));
    }
    let listed = &selection.page.data.intents;
    let decided = listed.iter().filter(|one| verb == "reject" || left_out(one, flags).is_none());
    let named = |one: &api::QueueIntent| api::SelectedIntent {
        id: one.id.clone(),
        digest: one.approval_digest.clone(),
        repeat: Some(args.repeat),
        despite_rejection: Some(false),
    };
    let intents: Vec<_> = decided.map(named).collect();
    let (count, left) = (intents.len(), listed.len() - intents.len());
    if count == 0 {
        let what = format!("no listed intent is for you to {verb} with the rest");
        return Err(Failure::refused(what).next(format!("qgate queue show {kind} says why")));
    }
    if args.selection.is_none() && !args.yes {
        if !output.is_json() {
            show(output, &selection, flags);
        }
        let instead = format!("see `qgate queue show {kind}`, then give its --selection DIGEST");
        confirm(output, &format!("Do you {verb} exactly these {count}?"), &instead)?;
    }
    let answer = send(client, &args, verb, intents).await?;
    let sent = answer.data.intents.len();
    let (count, left) = (sent, left + count - sent);
    if output.is_json() {
        output.answer(&answer, &[]);
    }
    let waiting = answer.data.intents.iter().filter(|one| one.phase == api::Phase::Held).count();
    let done = if verb == "reject" { "rejected" } else { "approved" };
    let own = listed.iter().filter(|one| one.may_confirm == Some(true) && verb != "reject");
    let own = own.filter(|one| answer.data.intents.iter().any(|decided| decided.id == one.id));
    let confirmed = own.count();
    let counts = [
        ((count - waiting).saturating_sub(confirmed), done),
        (confirmed, "confirmed as the agent's owner"),
        (waiting, "with your approval, still held for more"),
        (left, "left out"),
    ];
    for (number, what) in counts {
        if number > 0 {
            output.say(&format!("{number} {what}"));
        }
    }
    if selection.more != 0 {
        output.say(&format!("{} more of this kind still held", selection.more));
    }
    Ok(())
}

/// Sends a decision; again without those that repeat an intent which is approved already.
async fn send(
    client: &Client,
    args: &DecideArgs,
    verb: &str,
    mut intents: Vec<api::SelectedIntent>,
) -> Result<TypedBody<api::DecidedMany>, Failure> {
    loop {
        let decision = api::DecideManyRequest {
            decision: verb.to_owned(),
            intents: intents.clone(),
            reason: args.reason.clone(),
            on_behalf_of_principal: args.on_behalf_of.clone(),
            request_changes: None,
        };
        let request = Request::post(&["v1", "decisions"], &decision.released_form());
        let refusal = match client.fetch(request).await {
            Err(Error::Refused(refusal)) => refusal,
            answer => return Ok(answer?),
        };
        let changed = refusal.details().changed.into_iter().flatten();
        let repeats: Vec<_> = changed.filter(|one| one.code == "equal_intent_approved").collect();
        let listed = intents.len();
        intents.retain(|one| repeats.iter().all(|repeat| repeat.id != one.id));
        if intents.is_empty() || intents.len() == listed {
            return Err(Error::Refused(refusal).into());
        }
        for repeat in repeats {
            note(&harmless(&format!("{} repeats an approved intent", repeat.id)));
        }
    }
}
