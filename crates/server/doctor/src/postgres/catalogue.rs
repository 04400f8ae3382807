//! Reads tables and the user's privileges from a server's catalogue.
//!
//! Tables are found by their names and not with `regclass`, which needs `USAGE` on the schema.

use executor::connectors::postgres::inspection::Inspection;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio_postgres::Error;
use types::TableName;

/// The most tables that one query describes.
pub(super) const TABLES_MAX: usize = 1_000;

const SERVER: &str = "SELECT json_build_object('user', quote_ident(current_user), \
     'database', quote_ident(current_database()), 'is_read_only', pg_is_in_recovery() \
     OR current_setting('default_transaction_read_only')::boolean)::text";

const SCHEMA: &str = "SELECT json_build_object('name', quote_ident(nspname), \
     'may_use', has_schema_privilege(oid, 'USAGE'), \
     'may_create', has_schema_privilege(oid, 'CREATE'))::text \
     FROM pg_catalog.pg_namespace WHERE nspname::text = $1[1]";

/// Is followed by a condition on the table `c` and its schema `n`.
const TABLES: &str = "SELECT json_build_object('name', format('%I.%I', n.nspname, c.relname), \
     'schema', quote_ident(n.nspname), 'may_use_schema', has_schema_privilege(n.oid, 'USAGE'), \
     'may_delete', has_table_privilege(c.oid, 'DELETE'), \
     'columns', ARRAY(SELECT json_build_object('name', a.attname, \
     'quoted', quote_ident(a.attname), 'is_generated', a.attgenerated <> '', \
     'is_settable', a.attgenerated = '' AND a.attidentity <> 'a' \
     AND (c.relkind <> 'v' OR pg_column_is_updatable(c.oid, a.attnum, true)), \
     'is_primary', EXISTS (SELECT FROM pg_catalog.pg_index AS i \
     WHERE i.indrelid = c.oid AND i.indisprimary AND a.attnum = ANY (i.indkey)), \
     'privileges', ARRAY(SELECT p FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE']) AS p \
     WHERE has_column_privilege(c.oid, a.attnum, p)), \
     'denied_sequences', ARRAY(SELECT format('%I.%I', sn.nspname, s.relname) \
     FROM pg_catalog.pg_attrdef AS f JOIN pg_catalog.pg_depend AS d \
     ON d.classid = 'pg_catalog.pg_attrdef'::regclass AND d.objid = f.oid \
     AND d.refclassid = 'pg_catalog.pg_class'::regclass \
     JOIN pg_catalog.pg_class AS s ON s.oid = d.refobjid \
     JOIN pg_catalog.pg_namespace AS sn ON sn.oid = s.relnamespace \
     WHERE f.adrelid = c.oid AND f.adnum = a.attnum AND CASE WHEN s.relkind = 'S' \
     THEN NOT has_sequence_privilege(s.oid, 'USAGE, UPDATE') ELSE false END)) \
     FROM pg_catalog.pg_attribute AS a \
     WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum))::text \
     FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace \
     WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f') AND";

/// A session, and what it knows of its server.
pub(super) struct Catalogue<'s> {
    pub(super) session: &'s Inspection,
    pub(super) server: Server,
}

/// The names here and below are quoted for SQL, unless their comment says otherwise.
#[derive(Deserialize)]
pub(super) struct Server {
    pub(super) user: String,
    pub(super) database: String,
    pub(super) is_read_only: bool,
}

#[derive(Deserialize)]
pub(super) struct Schema {
    pub(super) name: String,
    pub(super) may_use: bool,
    pub(super) may_create: bool,
}

#[derive(Deserialize)]
pub(super) struct Table {
    /// With its schema.
    pub(super) name: String,
    pub(super) schema: String,
    pub(super) may_use_schema: bool,
    pub(super) may_delete: bool,
    pub(super) columns: Vec<Column>,
}

#[derive(Deserialize)]
pub(super) struct Column {
    /// Not quoted.
    pub(super) name: String,
    pub(super) quoted: String,
    pub(super) is_generated: bool,
    /// Whether an intent can give it a value.
    pub(super) is_settable: bool,
    pub(super) is_primary: bool,
    privileges: Vec<Privilege>,
    /// The sequences of its default that the user may not use.
    pub(super) denied_sequences: Vec<String>,
}

/// A privilege that can be granted on single columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum Privilege {
    Select,
    Insert,
    Update,
}

impl<'s> Catalogue<'s> {
    pub(super) async fn read(session: &'s Inspection) -> Result<Self, Unreadable> {
        let server = rows(session, SERVER, &[]).await?.pop().ok_or(Unreadable::Malformed)?;
        Ok(Self { session, server })
    }

    pub(super) async fn schema(&self, name: &str) -> Result<Option<Schema>, Unreadable> {
        Ok(rows(self.session, SCHEMA, &[name.to_owned()]).await?.pop())
    }

    pub(super) async fn table(&self, table: &TableName) -> Result<Option<Table>, Unreadable> {
        let condition = "n.nspname::text = $1[1] AND c.relname::text = $1[2]";
        Ok(self.tables(condition, &[table.schema.clone(), table.name.clone()]).await?.pop())
    }

    /// The tables that a query with these words may read.
    pub(super) async fn tables_named(&self, words: &[String]) -> Result<Vec<Table>, Unreadable> {
        let condition = "c.relname::text = ANY ($1) \
             AND (n.nspname::text = ANY ($1) OR pg_table_is_visible(c.oid))";
        self.tables(condition, words).await
    }

    /// The tables on which the user has any privilege to write, except tables of effects.
    pub(super) async fn writable_tables(
        &self,
        effects: &TableName,
    ) -> Result<Vec<Table>, Unreadable> {
        let condition = "c.relkind <> 'm' AND NOT c.relispartition \
             AND n.nspname <> 'information_schema' AND n.nspname !~ '^pg_' \
             AND c.relname::text NOT IN ($1[1], 'quorum_gate_effects') \
             AND (has_any_column_privilege(c.oid, 'INSERT, UPDATE') \
             OR has_table_privilege(c.oid, 'DELETE'))";
        self.tables(condition, std::slice::from_ref(&effects.name)).await
    }

    async fn tables(&self, condition: &str, words: &[String]) -> Result<Vec<Table>, Unreadable> {
        let query =
            format!("{TABLES} {condition} ORDER BY n.nspname, c.relname LIMIT {TABLES_MAX}");
        rows(self.session, &query, words).await
    }

    /// The cure that introduces SQL statements.
    pub(super) fn run_as_owner(&self) -> String {
        format!("run this in the database {}, as its owner or a superuser", self.server.database)
    }
}

impl Table {
    pub(super) fn column(&self, name: &str) -> Option<&Column> {
        self.columns.iter().find(|column| column.name == name)
    }

    pub(super) fn has_any(&self, privilege: Privilege) -> bool {
        self.columns.iter().any(|column| column.has(privilege))
    }
}

impl Column {
    pub(super) fn has(&self, privilege: Privilege) -> bool {
        self.privileges.contains(&privilege)
    }
}

/// Why the catalogue gave no answer.
pub(super) enum Unreadable {
    Failed(Error),
    /// The answer is not one that PostgreSQL gives.
    Malformed,
}

async fn rows<T: DeserializeOwned>(
    session: &Inspection,
    query: &str,
    words: &[String],
) -> Result<Vec<T>, Unreadable> {
    let texts = session.texts(query, words).await.map_err(Unreadable::Failed)?;
    texts.iter().map(|text| serde_json::from_str(text).map_err(|_| Unreadable::Malformed)).collect()
}
