//! `qgate queue`: held intents by kind, and one decision on many of them.
//!
//! Promise: a decision is about exactly the intents that were listed; `--selection` carries that
//! from one command to the next.

use clap::{Args, Subcommand};
use client::{Client, Error, Request, Shape};
use serde_json::{Value, json};
use types::limits::{PAGE_ROWS_MAX, SELECTION_MAX};
use types::{Digest, IntentId};

use super::sent::Sent;
use super::{confirm, id};
use crate::terminal::failure::{Exit, Failure, Outcome};
use crate::terminal::global::Global;
use crate::terminal::names;
use crate::terminal::output::{Column, Output, harmless, note};

/// Characters by which a kind is shown, and which name it.
const KIND_CHARS: usize = 12;

/// Characters of a name in the list of kinds; `qgate queue show` has all.
const NAME_CHARS: usize = 40;

/// Differing fields whose values a row shows.
const FIELDS_SHOWN: usize = 3;

const KINDS: &[Column] = &[
    ("kind", &["short"]),
    ("intents", &["count"]),
    ("agent", &["agent_name"]),
    ("resource", &["resource"]),
    ("operations", &["operations"]),
    ("held by", &["held_by"]),
    ("outliers", &["outliers"]),
    ("records", &["/impact/records"]),
    ("cleared", &["/impact/cleared_fields"]),
    ("not found", &["/impact/missing_records"]),
    ("first expires", &["expires_at"]),
    ("example", &["/sample/0/title"]),
];

const MEMBERS: &[Column] = &[
    ("intent", &["id"]),
    ("action", &["title"]),
    ("as sent", &["sent"]),
    ("records", &["/impact/records"]),
    ("cleared", &["/impact/cleared_fields"]),
    ("approvals", &["approvals"]),
    ("as counted", &["shown"]),
    ("outlier", &["stands_out"]),
    ("not approved with the rest", &["left_out"]),
];

/// See `qgate queue --help`.
#[derive(Debug, Subcommand)]
pub(crate) enum QueueCommand {
    /// List held intents, grouped by kind. Intents are of one kind if they have the same agent,
    /// resource, rules, fields and operations.
    #[command(after_help = "Example: qgate queue list --mine --resource 'crm.*'")]
    List(FilterArgs),
    /// List the held intents of one kind, and show how they differ.
    #[command(after_help = "Example: qgate queue show 5041bf1f713d")]
    Show(SelectArgs),
    /// Approve up to 1,000 intents of one kind: all of them, or none if one has changed.
    #[command(
        after_help = "Example: qgate queue approve 5041bf1f713d --reason 'checked with sales'"
    )]
    Approve(DecideArgs),
    /// Reject up to 1,000 intents of one kind: all of them, or none if one has changed.
    #[command(after_help = "Example: qgate queue reject 5041bf1f713d --reason 'wrong list'")]
    Reject(DecideArgs),
}

#[derive(Debug, Args)]
pub(crate) struct FilterArgs {
    /// Show only intents of this agent, by name or id, e.g. crm-bot
    #[arg(long, value_name = "AGENT")]
    agent: Option<String>,
    /// Show only intents for this resource, by name or pattern, e.g. 'crm.*'
    #[arg(long, value_name = "NAME")]
    resource: Option<String>,
    /// Show only intents held by this rule, e.g. require_approval_over
    #[arg(long, value_name = "RULE")]
    rule: Option<String>,
    /// Show only intents that you can approve now, including as a delegate
    #[arg(long)]
    mine: bool,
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
    /// Decide without a prompt, but only if the list is unchanged since `qgate queue show` printed
    /// this selection code, e.g. 9f2c41d07be35a68
    #[arg(long, value_name = "DIGEST")]
    selection: Option<String>,
    /// Decide the intents that match now, without asking for confirmation
    #[arg(long, conflicts_with = "selection")]
    yes: bool,
    /// Also approve intents that are equal to another one, so that the action runs again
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
        QueueCommand::List(mut filter) => {
            names::resolve(&client, &mut filter.agent).await?;

            let request = || {
                Request::get(&["v1", "queue"])
                    .query_if("agent", filter.agent.clone())
                    .query_if("resource", filter.resource.clone())
                    .query_if("rule", filter.rule.clone())
                    .query("mine", filter.mine.to_string())
            };
            let mut body = all(&client, request, "groups").await?;
            if !output.is_json() {
                items(&mut body["groups"]).for_each(add_short_forms);
            }
            output.rows(&body, "groups", KINDS);
        }
        QueueCommand::Show(select) => {
            show(output, selected(&client, &select).await?, (false, None));
        }
        QueueCommand::Approve(args) => decide(&client, output, args, "approve").await?,
        QueueCommand::Reject(args) => decide(&client, output, args, "reject").await?,
    }
    Ok(Exit::Done)
}

/// Every page of a list, once the node has read all held intents.
async fn all(
    client: &Client,
    request: impl Fn() -> Request,
    list: &'static str,
) -> Result<Value, Failure> {
    let (mut rows, mut after, mut unsorted_before) = (Vec::new(), None, u64::MAX);
    loop {
        let request =
            request().query("limit", PAGE_ROWS_MAX.to_string()).query_if("after", after.take());
        let mut page = client.send(request.expecting(&[(list, Shape::List)])).await?.body;
        let unsorted = page["unsorted"].as_u64().unwrap_or(0);
        if rows.is_empty() && (1..unsorted_before).contains(&unsorted) {
            note(&format!("the node has {unsorted} more intents to read"));
            unsorted_before = unsorted;
            continue;
        }
        rows.extend(items(&mut page[list]).map(Value::take));
        after = page["next"].as_u64().map(|next| next.to_string());
        if after.is_none() {
            page[list] = rows.into();
            return Ok(page);
        }
    }
}

fn items(list: &mut Value) -> impl Iterator<Item = &mut Value> {
    list.as_array_mut().into_iter().flatten()
}

fn text<'v>(row: &'v Value, name: &str) -> &'v str {
    row[name].as_str().unwrap_or_default()
}

fn add_short_forms(group: &mut Value) {
    group["short"] = text(group, "kind").chars().take(KIND_CHARS).collect::<String>().into();
    for name in ["agent_name", "resource"] {
        if let Some((at, _)) = text(group, name).char_indices().nth(NAME_CHARS) {
            group[name] = format!("{}…", &text(group, name)[..at]).into();
        }
    }
    group["held_by"] = items(&mut group["rules"]).map(|rule| rule["rule"].take()).collect();
}

/// The intents that these arguments name, as many as one decision takes, with their `selection`.
async fn selected(client: &Client, select: &SelectArgs) -> Result<Value, Failure> {
    let mut kinds = all(client, || Request::get(&["v1", "queue"]), "groups").await?;
    let mut kinds =
        items(&mut kinds["groups"]).filter(|one| text(one, "kind").starts_with(&select.kind));
    let (Some(kind), None) = (kinds.next(), kinds.next()) else {
        let what =
            format!("no held intents are of kind {}, or several kinds begin so", select.kind);
        return Err(Failure::refused(what).next("qgate queue list"));
    };
    let request = || {
        let request = Request::get(&["v1", "queue", "intents"]).query("kind", text(kind, "kind"));
        request.query_if("sort", select.sort.as_deref())
    };
    let mut body = all(client, request, "intents").await?;
    let is_in = |ids: &[String], one: &Value| ids.iter().any(|id| id == text(one, "id"));
    let mut intents: Vec<Value> = items(&mut body["intents"]).map(Value::take).collect();
    let mut named = select.only.iter().chain(&select.except);
    if let Some(id) = named.find(|id| intents.iter().all(|one| one["id"] != **id)) {
        let what = format!("{id} is not held, or is of another kind");
        return Err(Failure::refused(what).next(format!("qgate intent show {id}")));
    }
    intents.retain(|one| {
        (select.only.is_empty() || is_in(&select.only, one)) && !is_in(&select.except, one)
    });
    if intents.len() > SELECTION_MAX {
        // What an approval leaves out must not fill every decision.
        intents.sort_by_cached_key(|one| {
            let delegator = one["on_behalf_of"][0]["agent_id"].as_str();
            [None, delegator].iter().all(|from| left_out(one, (false, *from)).is_some())
        });
    }
    body["more"] = intents.len().saturating_sub(SELECTION_MAX).into();
    intents.truncate(SELECTION_MAX);
    // With all that decides whether an approval leaves it out.
    let marks = [
        "id",
        "approval_digest",
        "may_approve",
        "on_behalf_of",
        "you_approved",
        "repeats",
        "rejected_before",
    ];
    let seen: Value = intents.iter().flat_map(|one| marks.map(|mark| one[mark].clone())).collect();
    body["selection"] = types::hex(&Digest::of(seen.to_string().as_bytes()).0[..16]).into();
    (body["intents"], body["group"]) = (intents.into(), kind.take());
    Ok(body)
}

/// `--repeat` and `--on-behalf-of`.
type Flags<'a> = (bool, Option<&'a str>);

/// Why an approval of the list leaves an intent out.
fn left_out(one: &Value, (repeats, delegator): Flags<'_>) -> Option<String> {
    if one["impact"]["missing_records"].as_u64().is_some_and(|missing| missing > 0) {
        Some("names records that the target does not have".into())
    } else if let Some(other) = one["rejected_before"].as_str() {
        Some(format!("equal to {other}, which was rejected"))
    } else if let Some(other) = one["repeats"].as_str().filter(|_| !repeats) {
        Some(format!("repeats {other}"))
    } else if one["you_approved"] == true {
        Some("you have approved it".into())
    } else {
        let mut delegators = one["on_behalf_of"].as_array().into_iter().flatten();
        match (delegator, one["may_approve"] == true) {
            (None, true) => None,
            (Some(id), _) if delegators.clone().any(|from| from["agent_id"] == id) => None,
            _ => Some(match delegators.next().map(|from| text(from, "agent_id")) {
                Some(id) => format!("only with --on-behalf-of {id}"),
                None => "your approval would not count".into(),
            }),
        }
    }
}

fn show(output: Output, mut body: Value, flags: Flags<'_>) {
    if output.is_json() {
        return output.fields(&body, &[]);
    }
    let group = &body["group"];
    let (agent, resource) = (text(group, "agent_name"), text(group, "resource"));
    output.say(&harmless(&format!("{agent} to {resource}")));
    for rule in group["rules"].as_array().into_iter().flatten() {
        output.say(&harmless(&format!(
            "  held by {}, e.g. {}",
            text(rule, "rule"),
            text(rule, "message")
        )));
    }
    let sent = Sent::new(body["intents"].as_array().map_or(&[], Vec::as_slice));
    sent.common().for_each(|field| output.say(&format!("  in all: {field}")));
    let same = body["same"].as_object().into_iter().flatten();
    for (field, value) in same.filter(|(field, _)| !sent.has(field)) {
        output.say(&harmless(&format!(
            "  counted in all: {field} = {}",
            value.as_str().unwrap_or_default()
        )));
    }
    for amount in body["amounts"].as_array().into_iter().flatten() {
        output.say(&harmless(&amount_line(amount)));
    }
    let mut differing: Vec<String> =
        items(&mut body["differs"]).map(|one| text(one, "field").into()).collect();
    differing.retain(|field| !sent.has(field));
    for one in items(&mut body["intents"]) {
        one["sent"] = sent.differing(one);
        let value = |field: &String| Some(format!("{field} = {}", one["values"][field].as_str()?));
        one["shown"] = differing.iter().filter_map(value).take(FIELDS_SHOWN).collect();
        one["approvals"] = format!("{} of {}", one["votes"], one["required_approvals"]).into();
        one["stands_out"] = items(&mut one["outliers"]).map(|one| outlier_words(one)).collect();
        one["left_out"] = left_out(one, flags).into();
    }
    output.say("");
    output.rows(&body, "intents", MEMBERS);
    if differing.len() > FIELDS_SHOWN {
        output.say(&harmless(&format!("also differing: {}", differing[FIELDS_SHOWN..].join(", "))));
    }
    output.say("\n`qgate intent show ID` shows the whole payload of one.");
    if body["more"] != 0 {
        output.say(&format!("{} more of this kind: left for the next decision", body["more"]));
    }
    output.say(&format!("selection {}", text(&body, "selection")));
}

/// The total and the range of one amount, over the whole kind.
fn amount_line(amount: &Value) -> String {
    let currency = amount["currency"].as_str().map(|code| format!(" ({code})")).unwrap_or_default();
    let unread = amount["unread"].as_u64().filter(|unread| *unread > 0);
    format!(
        "  {}{currency} in the whole kind: total {}, smallest {}, largest {}{}",
        text(amount, "field"),
        amount["total"].as_str().unwrap_or("unknown"),
        text(amount, "smallest"),
        text(amount, "largest"),
        if unread.is_some() { "; values that are not numbers are not included" } else { "" },
    )
}

fn outlier_words(outlier: &Value) -> String {
    let field = text(outlier, "field");
    match outlier["value"].as_str() {
        Some(value) => format!("{field} = {value} (median {})", text(outlier, "median")),
        None => format!("{field} is not a number"),
    }
}

async fn decide(
    client: &Client,
    output: Output,
    mut args: DecideArgs,
    verb: &str,
) -> Result<(), Failure> {
    names::resolve(client, &mut args.on_behalf_of).await?;
    let body = selected(client, &args.select).await?;
    let (kind, flags) = (&args.select.kind, (args.repeat, args.on_behalf_of.as_deref()));
    if args.selection.as_ref().is_some_and(|seen| body["selection"] != **seen) {
        let what = "the list has changed since it was shown: nothing was decided";
        return Err(Failure::refused(what).next(format!("qgate queue show {kind}")));
    }
    let listed = body["intents"].as_array().map_or(&[][..], Vec::as_slice);
    let decided = listed.iter().filter(|one| verb == "reject" || left_out(one, flags).is_none());
    let named = |one: &Value| {
        let (id, digest) = (&one["id"], &one["approval_digest"]);
        let mut entry = json!({ "id": id, "digest": digest, "repeat": args.repeat });
        // An older gate does not remember rejections, and would refuse the member.
        if one.get("rejected_before").is_some() {
            entry["despite_rejection"] = false.into();
        }
        entry
    };
    let intents: Vec<Value> = decided.map(named).collect();
    let (count, left) = (intents.len(), listed.len() - intents.len());
    if count == 0 {
        let what = format!("no listed intent is for you to {verb} with the rest");
        return Err(Failure::refused(what).next(format!("qgate queue show {kind} says why")));
    }
    if args.selection.is_none() && !args.yes {
        if !output.is_json() {
            show(output, body.clone(), flags);
        }
        let instead = format!("see `qgate queue show {kind}`, then give its --selection DIGEST");
        confirm(output, &format!("Do you {verb} exactly these {count}?"), &instead)?;
    }
    let mut answer = send(client, &args, verb, intents).await?;
    let sent = items(&mut answer["intents"]).count();
    let (count, left) = (sent, left + count - sent);
    if output.is_json() {
        output.fields(&answer, &[]);
    }
    let waiting = items(&mut answer["intents"]).filter(|one| one["phase"] == "held").count();
    let done = if verb == "reject" { "rejected" } else { "approved" };
    let counts = [
        (count - waiting, done),
        (waiting, "with your approval, still held for more"),
        (left, "left out"),
    ];
    for (number, what) in counts {
        if number > 0 {
            output.say(&format!("{number} {what}"));
        }
    }
    if body["more"] != 0 {
        output.say(&format!("{} more of this kind still held", body["more"]));
    }
    Ok(())
}

/// Sends a decision; again without those that repeat an intent which is approved already.
async fn send(
    client: &Client,
    args: &DecideArgs,
    verb: &str,
    mut intents: Vec<Value>,
) -> Result<Value, Failure> {
    loop {
        let decision = json!({
            "decision": verb, "intents": intents, "reason": args.reason,
            "on_behalf_of_principal": args.on_behalf_of,
        });
        let request = Request::post(&["v1", "decisions"], &decision);
        let refusal = match client.send(request.expecting(&[("intents", Shape::List)])).await {
            Err(Error::Refused(refusal)) => refusal,
            answer => return Ok(answer?.body),
        };
        let changed = refusal.body["changed"].as_array().into_iter().flatten();
        let repeats: Vec<_> =
            changed.filter(|one| one["code"] == "equal_intent_approved").collect();
        let listed = intents.len();
        intents.retain(|one| repeats.iter().all(|repeat| repeat["id"] != one["id"]));
        if intents.is_empty() || intents.len() == listed {
            return Err(Error::Refused(refusal).into());
        }
        for repeat in repeats {
            note(&harmless(&format!("{} repeats an approved intent", text(repeat, "id"))));
        }
    }
}
