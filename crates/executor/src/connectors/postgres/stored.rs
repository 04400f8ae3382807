//! What a table has stored of the records that were written to it.
//!
//! Types and triggers change values. A rollback must expect the stored ones, or it would take them
//! for somebody else's edit.

use std::collections::{BTreeMap, HashMap, HashSet};

use gate::is_same;
use serde_json::{Map, Value, json};
use tokio_postgres::types::Type;
use types::limits::KEPT_AS_BYTES_MAX;
use types::{IntentId, Operation, PostgresTarget};

use super::pieces::{pieces, pieces_of};
use super::session::Session;
use super::sql::{name, quoted};
use super::table::Table;
use crate::connectors::records::{Differences, Fault, Record};

/// The columns that keep a constant default until somebody edits them. A column that a trigger
/// names, such as `updated_at`, may also change with the gate's own writes. `$1`: the table.
const PLAIN_COLUMNS: &str = "SELECT a.attname::text FROM pg_catalog.pg_attribute AS a \
     JOIN pg_catalog.pg_class AS c ON c.oid = a.attrelid AND c.relkind IN ('r', 'p') \
     JOIN pg_catalog.pg_type AS y ON y.oid = a.atttypid AND y.typdefault IS NULL \
     LEFT JOIN pg_catalog.pg_attrdef AS d ON d.adrelid = a.attrelid AND d.adnum = a.attnum \
     WHERE a.attrelid = $1::text::regclass AND a.attnum > 0 AND NOT a.attisdropped \
     AND a.attgenerated = '' AND a.attidentity = '' \
     AND pg_catalog.has_column_privilege(a.attrelid, a.attnum, 'SELECT') \
     AND coalesce(pg_catalog.pg_get_expr(d.adbin, d.adrelid) ~ '^(''|[0-9]|true|false)', true) \
     AND a.attname::text NOT IN (SELECT pg_catalog.regexp_split_to_table(\
     p.prosrc || ' ' || lower(p.prosrc) || ' ' || pg_catalog.pg_get_triggerdef(g.oid), \
     '[^[:alnum:]_]+') FROM pg_catalog.pg_trigger AS g \
     JOIN pg_catalog.pg_proc AS p ON p.oid = g.tgfoid \
     WHERE g.tgrelid = $1::text::regclass AND NOT g.tgisinternal)";

type Row = Map<String, Value>;

/// How the written rows differ from their records.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Stored {
    /// The values that differ from those that were sent, each as `id` and `fields`.
    pub kept_as: Vec<Value>,
    /// What new rows have in the plain columns that their records did not set.
    pub defaults: Map<String, Value>,
}

/// Reads rows after a write.
pub(super) struct ReadBack<'a> {
    pub(super) session: &'a Session,
    pub(super) target: &'a PostgresTarget,
    pub(super) table: &'a Table<'a>,
}

impl ReadBack<'_> {
    /// Compares records with their rows, apart from what was `left` to others.
    pub(super) async fn stored(
        &self,
        records: &[(usize, &Record)],
        left: &Differences,
    ) -> Result<Stored, Fault> {
        let left: HashSet<(&str, &str)> = left.all().map(|one| (&*one.id, &*one.field)).collect();
        let mut written = records.to_vec();
        written.retain(|(_, record)| {
            record.operation != Operation::Delete
                && !left.contains(&(record.id.as_str(), self.target.key.as_str()))
        });
        let mut differing = self.differing(&written).await?;
        let (mut kept_as, mut bytes) = (Vec::new(), 0);
        for (at, record) in &written {
            let mut fields = differing.remove(at).unwrap_or_default();
            fields.retain(|field, _| !left.contains(&(record.id.as_str(), field.as_str())));
            if !fields.is_empty() {
                let entry =
                    self.session.redactor.json(json!({ "id": record.id, "fields": fields }));
                bytes += entry.to_string().len();
                kept_as.extend((bytes <= KEPT_AS_BYTES_MAX).then_some(entry));
            }
        }
        written.retain(|(_, record)| record.operation == Operation::Insert && !record.is_rollback);
        Ok(Stored { kept_as, defaults: self.defaults(&written).await? })
    }

    /// The same for an intent that an earlier attempt has committed. Only rows that nobody has
    /// written since can tell what it stored.
    pub(super) async fn stored_earlier(
        &self,
        intent: IntentId,
        records: &[(usize, &Record)],
    ) -> Result<Stored, Fault> {
        let query = format!(
            "SELECT w.id FROM unnest($1::text[]) AS w(id) JOIN {} AS t ON t.{} = w.id::{} \
             JOIN {} AS e ON e.intent = $2 WHERE t.xmin = e.xmin",
            quoted(&self.target.table),
            name(&self.target.key),
            self.table.key_type(),
            quoted(&self.target.effects),
        );
        let ids: Vec<&str> = records.iter().map(|(_, record)| record.id.as_str()).collect();
        let intent = intent.to_string();
        let found =
            self.session.texts(&query, &[(&ids, Type::TEXT_ARRAY), (&intent, Type::TEXT)]).await?;
        let found: HashSet<String> = found.into_iter().collect();
        let mut untouched = records.to_vec();
        untouched.retain(|(_, record)| found.contains(&record.id));
        self.stored(&untouched, &Differences::default()).await
    }

    /// What the records of a rollback ask for, and the table does not have. The key stands for a
    /// whole row.
    pub(super) async fn unrestored(
        &self,
        records: &[(usize, &Record)],
    ) -> Result<Differences, Fault> {
        let (rows, mut left) = (self.differing(records).await?, Differences::default());
        for (at, record) in records {
            let row = rows.get(at);
            match record.operation {
                Operation::Update => {
                    for field in record.set.0.keys() {
                        if row.is_none_or(|differing| differing.contains_key(field)) {
                            left.add(&record.id, field);
                        }
                    }
                }
                Operation::Insert if row.is_some_and(Map::is_empty) => {}
                Operation::Delete if row.is_none() => {}
                Operation::Insert | Operation::Delete => left.add(&record.id, &self.target.key),
            }
        }
        Ok(left)
    }

    /// Removes from what a rollback has `skipped` whatever somebody had restored already.
    pub(super) async fn still_left(
        &self,
        records: &[(usize, &Record)],
        skipped: &Differences,
    ) -> Result<Differences, Fault> {
        let ids: HashSet<&str> = skipped.all().map(|one| &*one.id).collect();
        let mut affected = records.to_vec();
        affected.retain(|(_, record)| ids.contains(record.id.as_str()));
        let open = self.unrestored(&affected).await?;
        let open: HashSet<(&str, &str)> = open.all().map(|one| (&*one.id, &*one.field)).collect();
        let mut left = Differences::default();
        for one in skipped.all() {
            let is_open = |field: &str| open.contains(&(one.id.as_str(), field));
            if is_open(&one.field) || is_open(&self.target.key) {
                left.add(&one.id, &one.field);
            }
        }
        Ok(left)
    }

    /// For each record that has a row, by position, the values that are not those of its `set`.
    async fn differing(&self, records: &[(usize, &Record)]) -> Result<HashMap<usize, Row>, Fault> {
        let by_position: HashMap<usize, &Record> = records.iter().copied().collect();
        let mut rows = HashMap::with_capacity(records.len());
        for piece in pieces(records) {
            for (at, text) in self.table.current(self.session, &piece, &mut 0).await? {
                let sent = by_position[&at].set.values();
                let differs = |(field, value): &(String, Value)| {
                    sent.get(field).is_some_and(|sent| !is_same(sent, value))
                };
                rows.insert(at, parse(&text).into_iter().filter(differs).collect());
            }
        }
        Ok(rows)
    }

    async fn defaults(&self, inserts: &[(usize, &Record)]) -> Result<Row, Fault> {
        if inserts.is_empty() {
            return Ok(Row::new());
        }
        let table = quoted(&self.target.table);
        let mut plain = self.session.texts(PLAIN_COLUMNS, &[(&table, Type::TEXT)]).await?;
        plain.retain(|column| *column != self.target.key);
        let unset = pieces_of(inserts.iter().map(|&(at, record)| {
            let columns = plain.iter().filter(|column| !record.set.0.contains_key(*column));
            (columns.map(String::as_str).collect(), (at, record))
        }));
        // A column in which the rows disagree has no constant default after all.
        let mut common: BTreeMap<String, Option<Value>> = BTreeMap::new();
        for piece in &unset {
            for (_, text) in self.table.current(self.session, piece, &mut 0).await? {
                for (column, value) in parse(&text) {
                    let known = common.entry(column).or_insert_with(|| Some(value.clone()));
                    known.take_if(|known| *known != value);
                }
            }
        }
        let redacted = |(column, value): (String, Option<Value>)| {
            Some((column, self.session.redactor.json(value?)))
        };
        Ok(common.into_iter().filter_map(redacted).collect())
    }
}

fn parse(row: &str) -> Row {
    serde_json::from_str(row).unwrap_or_default()
}
