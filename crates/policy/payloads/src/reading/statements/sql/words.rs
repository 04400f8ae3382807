//! The keywords and functions that the gate knows. Each list is sorted and in lower case.

/// Whether a word is in a list, in any case.
pub(super) fn has(list: &[&str], word: &str) -> bool {
    let lower = || word.bytes().map(|byte| byte.to_ascii_lowercase());
    list.binary_search_by(|known| known.bytes().cmp(lower())).is_ok()
}

/// Keywords that are a name only in quotes, after a dot or after `AS`.
#[rustfmt::skip]
pub(super) const RESERVED: &[&str] = &[
    "alter", "case", "create", "dbcc", "delete", "deny", "drop", "exec", "execute", "for", "from",
    "grant", "insert", "into", "kill", "merge", "not", "reconfigure", "restore", "revert", "revoke",
    "select", "set", "setuser", "shutdown", "table", "update", "updatetext", "use", "waitfor",
    "where", "writetext",
];

/// Names that are an alias only after `AS`: they start a clause, a hint or a statement.
#[rustfmt::skip]
pub(super) const NO_ALIASES: &[&str] = &[
    "backup", "begin", "break", "checkpoint", "close", "commit", "continue", "deallocate",
    "declare", "do", "for", "force", "go", "goto", "holdlock", "if", "ignore", "lock", "on", "open",
    "print", "raiserror", "refresh", "replace", "return", "rollback", "save", "throw", "truncate",
    "use", "while",
];

/// The first words of the statements that are neither queries nor writes of rows.
#[rustfmt::skip]
pub(super) const VERBS: &[&str] = &[
    "alter", "analyze", "attach", "begin", "call", "close", "comment", "commit", "copy", "create",
    "deallocate", "declare", "deny", "discard", "drop", "end", "exec", "execute", "fetch", "flush",
    "grant", "kill", "listen", "lock", "notify", "pragma", "prepare", "refresh", "release",
    "rename", "reset", "revoke", "rollback", "savepoint", "set", "start", "truncate", "use",
    "vacuum", "waitfor",
];

/// Words that name no table after `ON` or `TABLE`, as in `ON DELETE CASCADE`.
#[rustfmt::skip]
pub(super) const NO_TABLES: &[&str] = &[
    "all", "column", "commit", "conflict", "database", "delete", "function", "in", "schema",
    "sequence", "update",
];

/// SQLite's pragmas that describe a table.
pub(super) const PRAGMAS: &[&str] =
    &["foreign_key_list", "index_list", "table_info", "table_xinfo"];

/// Harmless built-in functions that return any number of rows.
#[rustfmt::skip]
pub(super) const ROW_FUNCTIONS: &[&str] = &[
    "generate_series", "generate_subscripts", "json_array_elements", "json_array_elements_text",
    "json_each", "json_each_text", "json_object_keys", "json_tree", "jsonb_array_elements",
    "jsonb_array_elements_text", "jsonb_each", "jsonb_each_text", "jsonb_object_keys",
    "jsonb_path_query", "pragma_table_info", "regexp_matches", "regexp_split_to_table",
    "string_split", "string_to_table", "unnest",
];

/// Harmless built-in functions that return one value, and keywords that are written like calls.
/// None of them writes, locks, waits, reads a file or runs a text as SQL.
#[rustfmt::skip]
pub(super) const FUNCTIONS: &[&str] = &[
    "abs", "acos", "age", "all", "any", "any_value", "approx_count_distinct", "array", "array_agg",
    "array_append", "array_cat", "array_length", "array_position", "array_remove", "array_to_json",
    "array_to_string", "ascii", "asin", "atan", "atan2", "avg", "bit_and", "bit_length", "bit_or",
    "bool_and", "bool_or", "btrim", "cardinality", "cast", "cbrt", "ceil", "ceiling", "char",
    "char_length", "character_length", "charindex", "chr", "coalesce", "col_description", "concat",
    "concat_ws", "convert", "convert_tz", "corr", "cos", "count", "count_big", "count_if",
    "countif", "covar_pop", "covar_samp", "cube", "cume_dist", "curdate", "current_database",
    "current_date", "current_schema", "current_time", "current_timestamp", "current_user",
    "curtime", "database", "date", "date_add", "date_bin", "date_diff", "date_format", "date_part",
    "date_sub", "date_trunc", "dateadd", "datediff", "datename", "datepart", "datetime", "day",
    "dayname", "dayofmonth", "dayofweek", "dayofyear", "decimal", "decode", "degrees", "dense_rank",
    "div", "encode", "eomonth", "every", "exists", "exp", "extract", "find_in_set", "first_value",
    "floor", "format", "format_type", "from_unixtime", "gen_random_uuid", "getdate", "getutcdate",
    "greatest", "group_concat", "grouping", "hex", "hour", "if", "ifnull", "iif", "initcap",
    "instr", "isnull", "json", "json_agg", "json_array", "json_array_length", "json_arrayagg",
    "json_build_array", "json_build_object", "json_contains", "json_extract",
    "json_extract_path_text", "json_group_array", "json_group_object", "json_length", "json_object",
    "json_object_agg", "json_objectagg", "json_query", "json_set", "json_type", "json_typeof",
    "json_unquote", "json_valid", "json_value", "jsonb_agg", "jsonb_array_length",
    "jsonb_build_array", "jsonb_build_object", "jsonb_extract_path", "jsonb_extract_path_text",
    "jsonb_object_agg", "jsonb_pretty", "jsonb_set", "jsonb_strip_nulls", "jsonb_typeof",
    "julianday", "lag", "last_day", "last_value", "lcase", "lead", "least", "left", "len", "length",
    "listagg", "ln", "locate", "log", "log10", "log2", "lower", "lpad", "ltrim", "make_date",
    "make_interval", "make_timestamp", "max", "md5", "median", "mid", "min", "minute", "mod",
    "mode", "month", "monthname", "newid", "now", "nth_value", "ntile", "nullif", "nvarchar", "nvl",
    "obj_description", "octet_length", "percent_rank", "percentile_cont", "percentile_disc",
    "pg_database_size", "pg_get_constraintdef", "pg_get_expr", "pg_get_indexdef", "pg_get_viewdef",
    "pg_indexes_size", "pg_relation_size", "pg_size_pretty", "pg_table_is_visible", "pg_table_size",
    "pg_total_relation_size", "pg_typeof", "pi", "plainto_tsquery", "position", "pow", "power",
    "printf", "quarter", "quote_ident", "quote_literal", "radians", "rand", "random", "rank",
    "regexp_extract", "regexp_like", "regexp_match", "regexp_replace", "regexp_split_to_array",
    "regexp_substr", "repeat", "replace", "reverse", "right", "rollup", "round", "row",
    "row_number", "row_to_json", "rpad", "rtrim", "safe_cast", "second", "sha1", "sha2", "sha256",
    "sign", "sin", "some", "split_part", "sqrt", "starts_with", "stddev", "stddev_pop",
    "stddev_samp", "str_to_date", "strftime", "string_agg", "string_to_array", "strpos", "substr",
    "substring", "substring_index", "sum", "sysdatetime", "tan", "time", "timestamp",
    "timestamp_trunc", "timestampadd", "timestampdiff", "timezone", "to_char", "to_date", "to_json",
    "to_jsonb", "to_number", "to_timestamp", "to_tsquery", "to_tsvector", "total", "translate",
    "trim", "trunc", "truncate", "try_cast", "try_convert", "ts_rank", "typeof", "ucase",
    "unix_timestamp", "unixepoch", "upper", "utc_timestamp", "uuid", "uuid_generate_v4", "values",
    "var_pop", "var_samp", "varchar", "variance", "version", "websearch_to_tsquery", "week",
    "weekday", "width_bucket", "year",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn searched_lists_are_sorted() {
        for list in [NO_ALIASES, ROW_FUNCTIONS, FUNCTIONS] {
            assert!(list.is_sorted(), "{list:?}");
        }
    }
}
