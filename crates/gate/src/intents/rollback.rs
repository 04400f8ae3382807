//! Rollbacks: builds the intent that restores what another one changed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use cluster_log::ReadPoint;
use ledger::{Content, Head, Read, Refusal, Reply, RequestKey, TargetRow, query};
use payload_views::diff::{changes, operation};
use payloads::Payload;
use policy::coverage::ROLLBACK_TRIGGER;
use serde_json::{Map, Value, json};
use types::limits::EXPIRES_IN_MS_DEFAULT;
use types::{IntentId, NamespaceId, Operation, PayloadKind, Proposal};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::candidate::SubmitRequest;
use crate::people::caller::{Caller, CommandReply};
use crate::read::Freshness;

/// An executed intent, with the target's rows from before.
struct Written {
    head: Head,
    content: Content,
    payload: Option<Vec<u8>>,
    rows: Vec<TargetRow>,
    /// It ran a SQL statement, of whose rows only a sample is kept.
    is_statement: bool,
    /// The result in its order's report.
    result: Option<String>,
}

impl Gate {
    /// Submits an intent that restores what another one changed. Values that others have changed
    /// since are kept.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn roll_back(
        &self,
        caller: &Caller,
        first: IntentId,
        reason: Option<String>,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        // The written and the earlier values never change once the intent has ended.
        let (written, point) = self.written(caller.namespace, first).await?;
        let refused = |refusal| {
            Ok(CommandReply {
                reply: Reply::Refused(refusal),
                index: point.index,
                term: point.term,
            })
        };
        let Some(written) = written else { return refused(Refusal::UnknownIntent { id: first }) };
        // Checked first, so that others do not learn the intent's phase.
        if !written.head.may_be_undone_by(&caller.agent) {
            return refused(Refusal::NotYours { id: first });
        }
        let nothing = Refusal::NothingWritten { id: first, phase: written.head.phase };
        if !written.head.has_written() {
            return refused(nothing);
        }
        if written.is_statement {
            return refused(Refusal::NoRows { id: first });
        }
        let has_rows = !written.rows.is_empty();
        let bytes = written.payload.as_ref().map_or(0, Vec::len);
        let destination = written.content.proposal.destination.clone();
        let payload = self.pool().run(bytes, move || written.put_back()).await?;
        // All records had their new values already.
        if has_rows && payload["records"] == json!([]) {
            return refused(nothing);
        }
        let request = SubmitRequest {
            proposal: Proposal {
                action: destination.clone(),
                destination,
                trigger: Some(ROLLBACK_TRIGGER.into()),
                policy: None,
                payload_kind: PayloadKind::Json,
                payload_digest: None,
                payload_type: None,
                record_count_claim: None,
                value_usd_micros: None,
                sensitivity_tags: Vec::new(),
                idempotency_key: None,
                on_behalf_of: None,
                on_behalf_of_verified: None,
                expires_in_ms: EXPIRES_IN_MS_DEFAULT,
                metadata: None,
                profile: None,
                peer_spelling: false,
                undoes: Some(first),
            },
            payload: Payload::Json(payload),
            metadata: reason.map(|reason| json!({ "reason": reason })),
            context: None,
            joins: false,
            claim: None,
            refuses_twins: false,
            request_key,
            body_as_sent: None,
            body_bytes: bytes,
        };
        self.submit(caller, request).await
    }

    async fn written(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
    ) -> Result<(Option<Written>, ReadPoint), GateError> {
        let read = |state: &dyn Read, _| {
            let Some(head) = query::head(state, namespace, intent)? else { return Ok(None) };
            let (content, payload) =
                query::content_and_payload(state, namespace, intent, head.revision)?;
            let preview = query::preview(state, namespace, intent)?.unwrap_or_default();
            let chunks = (preview.number, preview.rows.map_or(0, |rows| rows.chunks));
            let rows = query::all_preview_rows(state, namespace, intent, chunks)?;
            let order = match head.execution {
                Some(order) => query::order(state, namespace, order)?,
                None => None,
            };
            let result = order.and_then(|order| order.report?.result);
            let first = query::preview_rows(state, namespace, intent, (preview.number, 0))?;
            let is_statement = first.affected().is_some();
            Ok(Some(Written { head, content, payload, rows, is_statement, result }))
        };
        self.read(Freshness::default(), read).await
    }
}

impl Written {
    fn put_back(&self) -> Value {
        let payload = self.payload.as_deref().and_then(|bytes| serde_json::from_slice(bytes).ok());
        let payload: Value = payload.unwrap_or_default();
        let none = Vec::new();
        let records = payload["records"].as_array().unwrap_or(&none);
        let is_rollback = self.content.proposal.undoes.is_some();
        put_back(records, &self.rows, is_rollback, &Account::of(self.result.as_deref()))
    }
}

/// The records of the rollback: in `set` the earlier values, in `before` the written ones, which
/// the target must still have.
fn put_back(records: &[Value], rows: &[TargetRow], is_rollback: bool, account: &Account) -> Value {
    let rows = records.iter().zip(rows).enumerate();
    let back = rows.filter(|(at, _)| account.has_written(*at)).filter_map(|(_, (record, row))| {
        let left = of_record(&account.left, &record["id"]);
        if operation(record) != Operation::Update {
            return put_row_back(record, row).filter(|_| left.is_none());
        }
        let read: Map<String, Value> = serde_json::from_str(row.before.as_deref()?).ok()?;
        // A rollback replaces only values that it names itself, whatever was read before it ran.
        let before = if is_rollback { record["before"].as_object()? } else { &read };
        let kept = of_record(&account.kept_as, &record["id"]);
        let (mut set, mut wrote) = (Map::new(), Map::new());
        for change in changes(record["set"].as_object()?, Some(before)) {
            if left.is_some_and(|fields| fields.contains(change.field)) {
                continue;
            }
            set.insert(change.field.to_owned(), change.before?.clone());
            let kept = kept.and_then(|kept| kept.get(change.field)).unwrap_or(change.after);
            wrote.insert(change.field.to_owned(), kept.clone());
        }
        let id = &record["id"];
        (!set.is_empty()).then(|| json!({ "id": id, "set": set, "before": wrote }))
    });
    json!({ "records": back.collect::<Vec<_>>() })
}

/// The delete that undoes an insert, or the insert that undoes a delete. There is none for a
/// record that a rollback skipped, because its row had already come back or gone.
fn put_row_back(record: &Value, row: &TargetRow) -> Option<Value> {
    let id = &record["id"];
    match (operation(record), row.before.as_deref()) {
        (Operation::Insert, None) => {
            Some(json!({ "op": Operation::Delete.name(), "id": id, "before": record["set"] }))
        }
        (Operation::Delete, Some(before)) => {
            let set: Value = serde_json::from_str(before).ok()?;
            Some(json!({ "op": Operation::Insert.name(), "id": id, "set": set }))
        }
        _ => None,
    }
}

/// What an order reported to have written.
struct Account {
    /// Positions of the written records, from 1; `None` means all.
    written: Option<Vec<RangeInclusive<usize>>>,
    /// Fields that were skipped because others had changed them, by record. Only the first ones are
    /// listed: the rollback compares the rest again before it writes.
    left: BTreeMap<String, BTreeSet<String>>,
    /// Values that the target stored in another form than sent, by record.
    kept_as: BTreeMap<String, Map<String, Value>>,
}

impl Account {
    fn of(result: Option<&str>) -> Self {
        let result = result.and_then(|text| serde_json::from_str(text).ok());
        let result: Value = result.unwrap_or_default();
        // A failure has the target's answer.
        let account = result.get("answer").unwrap_or(&result);
        let place = |value: &Value| usize::try_from(value.as_u64()?).ok();
        let range = |range: &Value| Some(place(&range[0])?..=place(&range[1])?);
        let written = account["written"].as_array();
        let written = written.map(|ranges| ranges.iter().filter_map(range).collect());
        let mut left: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for one in account["left"]["fields"].as_array().into_iter().flatten() {
            let text = |name: &str| one[name].as_str().unwrap_or_default().to_owned();
            left.entry(text("id")).or_default().insert(text("field"));
        }
        let kept_as = account["kept_as"].as_array().into_iter().flatten();
        let kept_as = kept_as.filter_map(|one| {
            Some((one["id"].as_str()?.to_owned(), one["fields"].as_object()?.clone()))
        });
        Self { written, left, kept_as: kept_as.collect() }
    }

    fn has_written(&self, at: usize) -> bool {
        self.written.as_ref().is_none_or(|all| all.iter().any(|range| range.contains(&(at + 1))))
    }
}

/// Results name a record by the text of its id.
fn of_record<'a, T>(found: &'a BTreeMap<String, T>, id: &Value) -> Option<&'a T> {
    match id.as_str() {
        Some(text) => found.get(text),
        None => found.get(&id.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rollback_expects_what_the_target_made_of_a_value() {
        let records = [json!({ "id": "7", "set": { "mail": "Ann@X" } })];
        let before = Some(json!({ "mail": "bob@x" }).to_string());
        let rows = [TargetRow { id: "7".into(), before, whole: None }];
        let result = json!({ "kept_as": [{ "id": "7", "fields": { "mail": "ann@x" } }] });
        let back = put_back(&records, &rows, false, &Account::of(Some(&result.to_string())));
        let expected =
            json!({ "id": "7", "set": { "mail": "bob@x" }, "before": { "mail": "ann@x" } });
        assert_eq!(back["records"], json!([expected]));
    }

    /// Others changed `b` before the rollback ran, or seemed to.
    #[test]
    fn a_rollback_is_put_back_as_far_as_it_wrote() {
        let records = json!([
            { "id": 7, "set": { "a": "old", "b": "old" }, "before": { "a": "new", "b": "new" } },
        ]);
        let [all, but_b] = [json!(["a", "b"]), json!(["a"])];
        let left = json!({ "count": 1, "fields": [{ "id": "7", "field": "b" }] });
        let cases = [
            // The value read before, the reported result, and the restored fields.
            ("new", json!({ "records": 1 }), &all),
            ("theirs", json!({ "records": 1, "left": left }), &but_b),
            ("new", json!({ "records": 1, "left": left }), &but_b),
            ("theirs", json!({ "records": 1 }), &all),
            ("new", json!({ "written": [[1, 1]] }), &all),
            ("new", json!({ "answer": { "written": [] } }), &json!([])),
        ];
        for (read, result, expected) in cases {
            let before = Some(json!({ "a": "new", "b": read }).to_string());
            let rows = [TargetRow { id: "7".into(), before, whole: None }];
            let account = Account::of(Some(&result.to_string()));
            let back = put_back(records.as_array().unwrap(), &rows, true, &account);
            let fields = |value: &str| -> Map<String, Value> {
                let names = expected.as_array().unwrap().iter();
                names.map(|name| (name.as_str().unwrap().to_owned(), value.into())).collect()
            };
            let expected = match fields("new") {
                set if set.is_empty() => json!([]),
                set => json!([{ "id": 7, "set": set, "before": fields("old") }]),
            };
            assert_eq!(back["records"], expected, "{read}, {result}");
        }
    }
}
