//! Images: the values of rows, read so that they can be written back exactly.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures::TryStreamExt as _;
use ledger::forms::previews::TargetRow;
use serde_json::{Value as Json, json};
use tokio_postgres::Error;
use types::limits::SQL_READ_BYTES_MAX;

use super::session::{Session, Value};
use super::stored::{Row, parse};
use super::table::{Table, position};
use crate::connectors::records::Fault;

/// The images that one comparison keeps in memory.
pub(super) const IMAGE_BYTES_MAX: usize = 4 * SQL_READ_BYTES_MAX;

/// Some columns of one row.
pub(super) struct Image {
    /// The row's id, as the server spells it.
    pub(super) id: String,
    /// The values as a JSON object.
    pub(super) values: String,
    /// The SQL text of those that JSON does not express.
    pub(super) literals: Option<String>,
}

/// One value of an image.
#[derive(Clone, PartialEq)]
pub(super) struct Cell {
    pub(super) json: Json,
    pub(super) literal: Option<String>,
}

impl Table<'_> {
    /// The query for [`read`]. `ids` is an expression for an array of texts.
    pub(super) fn image_query(&self, ids: &str, columns: &[&str]) -> String {
        let columns: Vec<_> = columns.iter().map(|name| (*name, self.spelling(name))).collect();
        self.rows.images(ids, &columns)
    }
}

/// Returns images with the places of their ids, or `None` once the `bytes` that were read exceed
/// [`IMAGE_BYTES_MAX`].
pub(super) async fn read(
    session: &Session,
    query: &str,
    values: &[Value<'_>],
    bytes: &AtomicUsize,
) -> Result<Option<Vec<(usize, Image)>>, Fault> {
    let reading = async {
        let (mut found, mut rows) = (Vec::new(), pin!(session.stream(query, values).await?));
        while let Some(row) = rows.try_next().await? {
            let image =
                Image { id: row.try_get(1)?, values: row.try_get(2)?, literals: row.try_get(3)? };
            let more = image.values.len() + image.literals.as_ref().map_or(0, String::len);
            if bytes.fetch_add(more, Ordering::Relaxed) + more > IMAGE_BYTES_MAX {
                return Ok(None);
            }
            found.push((position(row.try_get(0)?), image));
        }
        Ok::<_, Error>(Some(found))
    };
    reading.await.map_err(|error| session.fault(&error))
}

impl Image {
    pub(super) fn cells(&self) -> BTreeMap<String, Cell> {
        let literals = self.literals.as_deref().map(parse).unwrap_or_default();
        let cell = |(name, json): (String, Json)| {
            let literal = literals.get(&name).and_then(Json::as_str).map(str::to_owned);
            (name, Cell { json, literal })
        };
        parse(&self.values).into_iter().map(cell).collect()
    }

    fn from_cells(id: &str, cells: BTreeMap<String, Cell>) -> Self {
        let (mut values, mut literals) = (Row::new(), Row::new());
        for (name, Cell { json, literal }) in cells {
            literals.extend(literal.map(|text| (name.clone(), text.into())));
            values.insert(name, json);
        }
        let literals = (!literals.is_empty()).then(|| json!(literals).to_string());
        Self { id: id.to_owned(), values: json!(values).to_string(), literals }
    }

    /// Both images of a row with only the columns that differ, and those that are `kept` anyway.
    /// `None` if there are no such columns.
    pub(super) fn differences(&self, after: &Self, kept: &[String]) -> Option<[Self; 2]> {
        if kept.is_empty() && (&self.values, &self.literals) == (&after.values, &after.literals) {
            return None;
        }
        let (mut old, mut new) = (self.cells(), after.cells());
        old.retain(|name, cell| kept.contains(name) || new.get(name) != Some(cell));
        new.retain(|name, _| old.contains_key(name));
        Some([old, new].map(|cells| Self::from_cells(&self.id, cells)))
    }
}

/// The images of one row as the ledger keeps them.
pub(super) fn target_row(id: String, before: Option<Image>, after: Option<Image>) -> TargetRow {
    let texts =
        |image: Option<Image>| image.map_or((None, None), |it| (Some(it.values), it.literals));
    let ((before, literals), (after, after_literals)) = (texts(before), texts(after));
    TargetRow { id, before, whole: None, literals, after, after_literals }
}
