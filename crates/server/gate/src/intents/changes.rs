//! The old and new values of a stored intent in short, from its preview.

use ledger::forms::Fault;
use ledger::forms::intents::{Content, Head};
use ledger::forms::previews::{PreviewRow, TargetRow, TargetRows};
use ledger::query::{self, Read};
use payload_views::changes::{ChangeSummary, ChangeTally, has_amount, is_id, may_be_fivefold};
use payload_views::diff::{needs_row, operation, record_changes, sent_changes};
use payloads::Payload;
use serde_json::{Map, Value};
use types::{NamespaceId, Operation, ValueChanges};

/// The changes that a list shows of one intent.
pub const LISTED_CHANGES_MAX: usize = 8;
/// Bytes of the largest payload that a list parses.
const LISTED_PAYLOAD_BYTES_MAX: usize = 1024 * 1024;

/// An intent whose changes are wanted.
#[derive(Clone, Copy)]
pub struct Previewed<'i> {
    /// Its head.
    pub head: &'i Head,
    /// The content of its present revision.
    pub content: &'i Content,
    /// Its payload, if that was read.
    pub payload: Option<&'i Payload>,
    /// The state of its preview.
    pub preview: Option<&'i PreviewRow>,
}

impl Previewed<'_> {
    /// The changes in the first chunk of its preview; `None` without a preview or a payload.
    /// What it reads is added to `bytes`.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn changes(
        self,
        state: &dyn Read,
        namespace: NamespaceId,
        bytes: &mut usize,
    ) -> Result<Option<ChangeSummary>, Fault> {
        let Self { head, content, .. } = self;
        let preview = self.preview.filter(|row| row.standing(head.revision).is_some());
        let (Some(preview), Some(payload), None) = (preview, self.payload, &content.redacted)
        else {
            return Ok(None);
        };
        let chunk = query::first_preview_rows(state, namespace, head.id, preview)?;
        *bytes += chunk.rows.iter().map(TargetRow::bytes).sum::<usize>();
        if chunk.affected().is_some() {
            return Ok(Some(statement_changes(&chunk, LISTED_CHANGES_MAX)));
        }
        let Payload::Json(payload) = payload else { return Ok(None) };
        let Some(records) = payload["records"].as_array() else { return Ok(None) };
        let mut tally = ChangeTally::new(LISTED_CHANGES_MAX);
        let is_rollback = content.proposal.undoes.is_some();
        for (record, row) in records.iter().zip(&chunk.rows) {
            let (operation, now) = (operation(record), fields(row.before.as_deref()));
            if now.is_none() && needs_row(operation, is_rollback) {
                continue;
            }
            let changes = sent_changes(record, operation, is_rollback, now.as_ref()).into_iter();
            let changes = changes.filter_map(|(change, stays)| (!stays).then_some(change));
            tally.add_record(&record["id"], operation, changes);
        }
        Ok(Some(tally.finish(chunk.rows.len() < records.len())))
    }
}

/// The payload of a stored intent, unless it is too large for a list: parsing takes many times its
/// size.
#[must_use]
pub fn parse_small(content: &Content, payload: &[u8]) -> Option<Payload> {
    let is_small = payload.len() <= LISTED_PAYLOAD_BYTES_MAX;
    is_small.then(|| Payload::of_stored(content.proposal.payload_kind, payload))
}

/// The changes in the sample of a statement's preview.
#[must_use]
pub fn statement_changes(preview: &TargetRows, values_max: usize) -> ChangeSummary {
    let (mut tally, none) = (ChangeTally::new(values_max), Map::new());
    let Some(statement) = preview.summary.as_ref().and_then(|one| one.statement.as_ref()) else {
        return tally.finish(true);
    };
    let operation = statement.operation;
    for (number, sampled) in (1..).zip(&preview.rows) {
        let Some(row) = fields(sampled.before.as_deref()) else { continue };
        let id = row_name(&row, &statement.key).unwrap_or_else(|| format!("Row {number}").into());
        let computed = fields(sampled.after.as_deref());
        let (set, now) = match operation {
            Operation::Insert => (&row, None),
            Operation::Update => (computed.as_ref().unwrap_or(&none), Some(&row)),
            Operation::Delete => (&none, Some(&row)),
        };
        let changes = record_changes(operation, set, None, now);
        tally.add_record(&id, operation, changes.into_iter().map(|(change, _)| change));
        if operation == Operation::Update {
            for column in statement.assigned.iter().filter(|column| !set.contains_key(*column)) {
                tally.add_unknown(&id, column, row.get(column));
            }
        }
    }
    let is_sample = preview.affected() > Some(preview.rows.len() as u64);
    let mut summary = tally.finish(is_sample);
    if is_sample && operation != Operation::Delete {
        summary.largest_percent = largest_percent(preview);
        summary.fivefold_beyond_sample = fivefold_beyond_sample(preview, &statement.assigned);
    }
    summary
}

/// The fields in which a row outside the sample may change fivefold. A preview has only the largest
/// percentage of each field, without its direction or its row, and none for what it cannot compute.
fn fivefold_beyond_sample(preview: &TargetRows, assigned: &[String]) -> Vec<String> {
    let rows: Vec<_> =
        preview.rows.iter().filter_map(|row| fields(row.before.as_deref())).collect();
    let sampled = |path: &[String]| -> Vec<&Value> {
        let Some((column, keys)) = path.split_first() else { return Vec::new() };
        let values = rows.iter().filter_map(|row| row.get(column));
        let values = values.filter_map(|value| keys.iter().try_fold(value, |at, key| at.get(key)));
        values.filter(|value| !value.is_null()).collect()
    };
    let is_doubtful = |path: &[String], changes: Option<ValueChanges>| {
        let (name, values) = (path.last().map_or("", String::as_str), sampled(path));
        let shows_amount = values.iter().any(|value| has_amount(name, value));
        !is_id(name)
            && changes.map_or(shows_amount || values.is_empty(), |one| {
                (one.has_numbers || shows_amount) && may_be_fivefold(one.largest_change_percent)
            })
    };
    let Some(overwritten) = preview.overwritten() else {
        let columns = assigned.iter().filter(|name| is_doubtful(std::slice::from_ref(name), None));
        return columns.cloned().collect();
    };
    let doubtful = overwritten.iter().filter(|field| is_doubtful(&field.path, field.changes));
    doubtful.map(|field| field.path.join(".")).collect()
}

fn largest_percent(preview: &TargetRows) -> Option<(String, u64)> {
    let percents = preview.overwritten()?.iter().filter_map(|field| {
        let percent = field.changes.as_ref().filter(|one| one.has_numbers)?.largest_change_percent;
        // The maximum stands for a change that has no percentage.
        (1..u64::MAX).contains(&percent).then(|| (field.path.join("."), percent))
    });
    percents.max_by_key(|(_, percent)| *percent)
}

fn fields(json: Option<&str>) -> Option<Map<String, Value>> {
    json?.parse().ok()
}

/// The values of a row's key, if it has one.
fn row_name(row: &Map<String, Value>, key: &[String]) -> Option<Value> {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), Into::into);
    let parts: Option<Vec<String>> = key.iter().map(|column| row.get(column).map(text)).collect();
    parts.filter(|parts| !parts.is_empty()).map(|parts| parts.join(", ").into())
}
