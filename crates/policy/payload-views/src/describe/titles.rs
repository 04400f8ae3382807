//! The titles of intents whose gate declares none.
//!
//! Invariant: a statement or a command is quoted in full or summarized by its parser, and never
//! cut, because a harmless beginning could hide the rest. Only a declared amount has a currency.

use std::collections::BTreeSet;

use payloads::reading::statements::{graphql, sql};
use payloads::shell;
use policy::coverage::{ROLLBACK_TRIGGER, UNDO_RESOURCE};
use serde_json::Value;
use types::limits::{SQL_TOKENS_MAX, TITLE_VALUE_CHARS_MAX};
use types::words::counted;
use types::{PayloadKind, Proposal};

use super::Described;
use super::fields::{cut, is_field, rank, text_of};
use super::layout::{Kind, Layout, money_verb};
use crate::declared::Declared;

/// Things that a title names; it counts the others.
pub(super) const NAMED_MAX: usize = 3;
/// Characters of a value that the title of a plain call shows.
const SHORT_CHARS_MAX: usize = 40;

/// The title of an intent whose payload is not parsed.
pub(super) fn unread(intent: &Described<'_>) -> String {
    let resource = plain(&intent.proposal.destination);
    match intent.payload {
        _ if intent.is_erased => format!("Call {resource} with a payload that was erased"),
        _ if is_undo(intent.proposal) => types::name::visible(&intent.proposal.action),
        Some(_) => format!("Call {resource} with a payload that is too large to summarize"),
        None => format!("Call {resource}"),
    }
}

/// The gate writes the action of an undo, which serves as its title.
pub(super) fn is_undo(proposal: &Proposal) -> bool {
    proposal.destination == UNDO_RESOURCE
        && proposal.trigger.as_deref() == Some(ROLLBACK_TRIGGER)
        && proposal.undoes.is_none()
}

pub(super) fn default(
    proposal: &Proposal,
    payload: Option<&Value>,
    layout: &Layout<'_>,
    declared: &Declared,
) -> String {
    let resource = plain(&proposal.destination);
    if let Some(undone) = proposal.undoes {
        // A step of an undo restores the records of many writes, and names only one of them.
        return match layout.part("records").and_then(|part| part.value.as_array()).map(Vec::len) {
            Some(count @ 2..) => format!("Roll back {count} records in {resource}"),
            _ => format!("Roll back {undone} in {resource}"),
        };
    }
    let Some(payload) = payload else { return format!("Call {resource} without a payload") };
    if proposal.payload_kind == PayloadKind::Reference {
        return format!("Send the file {} to {resource}", quoted(payload));
    }
    // Records that name their own operations do what those say, whatever the resource is for.
    let records = layout.part("records").and_then(|part| part.value.as_array());
    let names_operation = |record: &Value| record["op"] == "delete" || record["op"] == "insert";
    if records.is_some_and(|all| all.iter().any(names_operation))
        && declared.amount.is_none()
        && let Some(title) = records_title(layout, &resource)
    {
        return title;
    }
    if let Some(title) = declared_title(proposal, layout, declared) {
        return title;
    }
    let value = |role| layout.part(role).map(|part| part.value);
    let text = |role| value(role).and_then(Value::as_str);
    let special = match layout.kind {
        Kind::Sql => text("statement").map(|text| sql_title(text, &declared.database)),
        Kind::Shell => shell_title(layout),
        Kind::Graphql => text("query").and_then(graphql_title),
        Kind::Http => text("method").zip(value("url")).map(|(method, url)| {
            format!("Send an HTTP {} request to {}", plain(&method.to_uppercase()), quoted(url))
        }),
        Kind::File => value("path").map(|path| format!("Write to the file {}", quoted(path))),
        Kind::Edit => Some(match value("path") {
            Some(path) => format!("Edit the file {}", quoted(path)),
            None => text("patch")
                .and_then(patch_title)
                .unwrap_or_else(|| format!("Apply a patch with {resource}")),
        }),
        Kind::Mail => mail_title(layout),
        Kind::Records => records_title(layout, &resource),
        Kind::Money => money_verb(proposal).and_then(|verb| undeclared_amount_title(verb, layout)),
        Kind::Fields => None,
    };
    special.unwrap_or_else(|| call_title(payload, layout, &resource))
}

/// A text of an agent as a part of a title: short, on one line, and without hidden characters.
pub(super) fn plain(text: &str) -> String {
    types::name::visible(&cut(text, TITLE_VALUE_CHARS_MAX).0)
}

/// The same for a value, in quotes if it could be taken for words of the title.
pub(super) fn quoted(value: &Value) -> String {
    let text = plain(&text_of(value));
    if value.is_string() && (text.is_empty() || text.contains(' ')) {
        return format!("“{}”", text.replace('”', "\\u{201d}"));
    }
    text
}

fn sql_title(text: &str, database: &sql::Database) -> String {
    let Ok(mut statements) = database.statements(text, &mut { SQL_TOKENS_MAX }) else {
        let whole = in_full(text).map(|line| format!("Run the SQL {line}"));
        return whole.unwrap_or_else(|| "Run SQL that the gate cannot parse".into());
    };
    let is_read = statements.iter().all(|statement| statement.is_read);
    statements.retain(|statement| is_read || !statement.is_read);
    let tables: BTreeSet<&String> = statements.iter().flat_map(|one| &one.tables).collect();
    let (has_tables, has_one_table) = (!tables.is_empty(), tables.len() == 1);
    let tables = listed(tables.into_iter().map(|table| plain(table)), "table");
    if is_read && has_tables {
        return format!("Read from {tables}");
    }
    if let [one] = statements.as_slice()
        && has_one_table
    {
        let scope = if one.has_where { "" } else { " without a WHERE clause" };
        match one.verb {
            "delete" => return format!("Delete rows from {tables}{scope}"),
            "update" => return format!("Update rows in {tables}{scope}"),
            "insert" => return format!("Insert rows into {tables}"),
            _ => {}
        }
    }
    if let Some(line) = in_full(text) {
        return format!("Run the SQL {line}");
    }
    // Every verb is named: there are few of them, and any one may be the dangerous one.
    let verbs: BTreeSet<String> = statements.iter().map(|one| one.verb.to_uppercase()).collect();
    let on = if has_tables { format!(" on {tables}") } else { String::new() };
    format!("Run SQL with {}{on}", joined(verbs.into_iter().collect()))
}

fn shell_title(layout: &Layout<'_>) -> Option<String> {
    let mut line = layout.part("command")?.value.as_str()?.to_owned();
    if let Some(arguments) = layout.members.and_then(shell::arguments) {
        line = format!("{} {arguments}", line.trim_end());
    }
    if let Some(line) = in_full(&line) {
        return Some(format!("Run the command {line}"));
    }
    let Ok(mut commands) = shell::commands(&[line]) else {
        return Some("Run a command that the gate cannot parse".into());
    };
    commands.sort_by_cached_key(|command| shell::marks::destructive_words(command).is_empty());
    let mut seen = BTreeSet::new();
    let programs = commands.iter().map(|command| command.program.as_str());
    let programs = programs.filter(|program| !program.is_empty() && seen.insert(*program));
    let programs = listed(programs.map(plain), "program");
    (!programs.is_empty()).then(|| format!("Run a command that uses {programs}"))
}

/// Deletions come first, because only a few files are named.
fn patch_title(patch: &str) -> Option<String> {
    let mut changes = shell::actions::patch_changes(patch).ok()?;
    changes.sort_by_key(|change| shell::FILE_ACTIONS.iter().position(|it| *it == change.action));
    let named = changes.iter().map(|one| {
        let verb = if one.action == "overwrite" { "write" } else { one.action };
        format!("{verb} {}", quoted(&one.path.into()))
    });
    Some(format!("Apply a patch: {}", listed(named, "change")))
}

fn graphql_title(text: &str) -> Option<String> {
    let operations = graphql::operations(text)?;
    if operations.mutations.is_empty() && !operations.has_unnamed_mutation {
        return Some("Run a GraphQL query".into());
    }
    if operations.has_unnamed_mutation {
        return Some("Run a GraphQL mutation".into());
    }
    let names: BTreeSet<String> = operations.mutations.iter().map(|name| plain(name)).collect();
    let names = listed(names.into_iter(), "mutation");
    Some(match operations.mutations.len() {
        1 => format!("Run the GraphQL mutation {names}"),
        count => format!("Run {count} GraphQL mutations: {names}"),
    })
}

/// The number as it was sent. There is no such title if the payload has a currency, beside which a
/// number of cents would read as dollars.
fn undeclared_amount_title(verb: &str, layout: &Layout<'_>) -> Option<String> {
    let amount = layout.part("amount").filter(|_| layout.part("currency").is_none())?;
    let mut title = format!("{verb} {}", quoted(amount.value));
    // A name such as `amount_cents` says something about the number.
    if let Some(name) = amount.path.last().filter(|name| !name.eq_ignore_ascii_case("amount")) {
        title = format!("{title} ({})", plain(name));
    }
    if let Some(payee) = layout.part("payee") {
        title = format!("{title} to {}", quoted(payee.value));
    }
    Some(title)
}

/// The title that follows from declared meanings, if they say more than the layout does.
fn declared_title(proposal: &Proposal, layout: &Layout<'_>, declared: &Declared) -> Option<String> {
    let resource = plain(&proposal.destination);
    let operation = declared.operation.filter(|operation| *operation != "other");
    let creates = operation.is_none_or(|operation| operation == "create");
    let mut title = if let Some(amount) = &declared.amount {
        let amount = plain(&amount.to_string());
        match (money_verb(proposal).filter(|_| creates), operation) {
            (Some(verb), _) => format!("{verb} {amount}"),
            (None, Some(operation)) => format!("Call {resource} ({operation}) with {amount}"),
            (None, None) => format!("Call {resource} with {amount}"),
        }
    } else if creates && !declared.recipients.is_empty() {
        message_title(layout, declared)
    } else if matches!(layout.kind, Kind::Fields | Kind::Mail | Kind::Money | Kind::Records) {
        let (initial, rest) = operation?.split_at_checked(1)?;
        let records = layout.part("records").and_then(|part| part.value.as_array());
        let what = records.map_or_else(|| "data".into(), |all| counted(all.len(), "record"));
        format!("{}{rest} {what} with {resource}", initial.to_ascii_uppercase())
    } else {
        return None;
    };
    let subjects = declared.subjects.iter().filter_map(|subject| match subject.ids.as_slice() {
        [] => None,
        [id] => Some(format!("{} {}", plain(&subject.name), quoted(&id.as_str().into()))),
        ids => Some(format!("{} {} ids", ids.len(), plain(&subject.name))),
    });
    let subjects = listed(subjects, "subject");
    if !subjects.is_empty() {
        title.extend([" for ", subjects.as_str()]);
    }
    Some(title)
}

fn message_title(layout: &Layout<'_>, declared: &Declared) -> String {
    let mut what = match layout.part("subject") {
        Some(subject) => format!("the email {}", quoted(subject.value)),
        None => "a message".into(),
    };
    if declared.attachments > 0 {
        what = format!("{what} with {}", counted(declared.attachments, "attachment"));
    }
    let recipients = declared.recipients.iter().map(|address| plain(address));
    format!("Send {what} to {}", listed(recipients, "recipient"))
}

fn mail_title(layout: &Layout<'_>) -> Option<String> {
    if let Some(mails) = layout.part("mails") {
        return Some(format!("Send {}", counted(mails.value.as_array()?.len(), "email")));
    }
    let parts = ["to", "cc", "bcc"].into_iter().filter_map(|role| layout.part(role));
    let recipients = parts.flat_map(|part| match part.value {
        Value::Array(items) => items.as_slice(),
        one => core::slice::from_ref(one),
    });
    let recipients = recipients.filter(|recipient| recipient.as_str() != Some(""));
    let recipients = listed(recipients.map(quoted), "recipient");
    let subject = quoted(layout.part("subject")?.value);
    (!recipients.is_empty()).then(|| format!("Send the email {subject} to {recipients}"))
}

fn records_title(layout: &Layout<'_>, resource: &str) -> Option<String> {
    let part = layout.part("records")?;
    let items = part.value.as_array()?;
    let records = counted(items.len(), "record");
    let is_update =
        |item: &Value| item["set"].is_object() && item.get("op").is_none_or(|op| op == "update");
    let is_delete = |item: &Value| item["op"] == "delete" && item.get("set").is_none();
    let count = |fits: &dyn Fn(&Value) -> bool| items.iter().filter(|item| fits(item)).count();
    let (updates, deletes) = (count(&is_update), count(&is_delete));
    let inserts = count(&|item| item["op"] == "insert");
    Some(match part.path.last().copied() {
        Some("records") if updates == items.len() => format!("Update {records} in {resource}"),
        Some("records") if deletes == items.len() => format!("Delete {records} from {resource}"),
        Some("records") if inserts == items.len() => format!("Insert {records} into {resource}"),
        Some("records") if updates + deletes + inserts == items.len() => {
            let parts = [("delete", deletes), ("insert", inserts), ("update", updates)];
            let parts = parts.iter().filter(|(_, count)| *count > 0);
            let words = joined(parts.map(|(verb, count)| format!("{verb} {count}")).collect());
            format!("{}{} of {records} in {resource}", words[..1].to_uppercase(), &words[1..])
        }
        None | Some("data" | "items" | "records" | "rows") => {
            format!("Send {records} to {resource}")
        }
        Some(name) => format!("Call {resource} with {records} in {}", plain(name)),
    })
}

/// The resource, and the first short members of the payload.
fn call_title(payload: &Value, layout: &Layout<'_>, resource: &str) -> String {
    let is_short = |value: &Value| {
        let text = text_of(value);
        text.chars().nth(SHORT_CHARS_MAX).is_none() && !text.contains('\n')
    };
    let arguments = match payload {
        Value::Object(members) if members.is_empty() => "no arguments".to_owned(),
        Value::Object(members) => {
            let mut short: Vec<_> =
                members.iter().filter(|(_, value)| is_field(value) && is_short(value)).collect();
            let has_role = |name: &str| layout.parts.iter().any(|part| part.path == [name]);
            short.sort_by_cached_key(|(name, _)| (!has_role(name), rank(name)));
            let named = short.into_iter().take(NAMED_MAX);
            let mut words: Vec<String> =
                named.map(|(name, value)| format!("{} {}", plain(name), quoted(value))).collect();
            match members.len() - words.len() {
                0 => {}
                all if words.is_empty() => words.push(counted(all, "field")),
                others => words.push(counted(others, "other field")),
            }
            joined(words)
        }
        value if is_field(value) && is_short(value) => quoted(value),
        Value::Array(items) => format!("a list of {}", counted(items.len(), "item")),
        value => format!("a text of {}", counted(text_of(value).chars().count(), "character")),
    };
    format!("Call {resource} with {arguments}")
}

/// A text that fits into a title as a whole.
fn in_full(text: &str) -> Option<String> {
    let text = text.trim_ascii();
    let fits = text.chars().nth(TITLE_VALUE_CHARS_MAX).is_none();
    (fits && !text.is_empty() && !text.contains('\n')).then(|| format!("“{}”", plain(text)))
}

/// Such as `a, b, c and 4 other tables`.
pub(super) fn listed(mut names: impl Iterator<Item = String>, thing: &str) -> String {
    let mut words: Vec<String> = names.by_ref().take(NAMED_MAX).collect();
    match names.count() {
        0 => {}
        others => words.push(counted(others, &format!("other {thing}"))),
    }
    joined(words)
}

fn joined(mut words: Vec<String>) -> String {
    let last = words.pop().unwrap_or_default();
    if words.is_empty() { last } else { format!("{} and {last}", words.join(", ")) }
}
